import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { exactly, millis, text } from "../../base/schema.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { restart } from "../fault-kind.ts";
import { onHost } from "../effects.ts";

/**
 * A disk is copied, as for a backup. After `age`, the server is killed and restarts from the copy, unless all faults
 * have healed by then. The checkers allow that loss of data (`waives` "memory").
 */
export interface OldDisk {
  readonly kind: "oldDisk";
  readonly host: string;
  readonly age: Millis;
  readonly down: Millis;
}

export const oldDisk: RealFaultKind<OldDisk> = {
  kind: "oldDisk",
  about: "a disk is copied, and `age` ms later its server restarts from the copy",
  schema: exactly({ kind: v.literal("oldDisk"), host: text, age: millis, down: millis }),
  example: { kind: "oldDisk", host: "server1", age: 800, down: 100 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: false, restarts: true, isDeferred: false },
  waives: () => ["memory"],
  real: "SIGKILL, files",
  inject(world, { host: name, age, down }) {
    const host = world.host(name);
    const copy = host.disk.copy();
    world.after(age, () => {
      host.disk.replace(copy);
      restart(host, "nothing", 0, down);
    });
  },
  effect: (world, { host }) => onHost(world, "disk replaced", host),
  withoutEffect: "the faults healed before the restart",
  format: ({ host, age, down }, time) =>
    `${host}'s disk is copied; ${time(age)} later it is killed, and restarts from the copy after ${time(down)}`,
  draw: (prng, { servers }) => {
    const age = 1 + prng.below(prng.chance(1, 2) ? 3000 : 300);
    return [{ fault: { kind: "oldDisk", host: pick(prng, servers), age, down: 1 + prng.below(500) } }];
  },
};
