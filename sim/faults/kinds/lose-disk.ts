import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { exactly, lasting, text } from "../../base/schema.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { restart } from "../fault-kind.ts";
import { anyOf, known, ofRestart } from "../effects.ts";

/** A server restarts with its configuration and myid, but an empty disk. Checkers allow the data loss (`waives`). */
export interface LoseDisk {
  readonly kind: "loseDisk";
  readonly host: string;
  readonly down: Millis;
}

export const loseDisk: RealFaultKind<LoseDisk> = {
  kind: "loseDisk",
  about: "a server loses its disk and rejoins with an empty one",
  schema: exactly({ kind: v.literal("loseDisk"), host: text, down: lasting }),
  example: { kind: "loseDisk", host: "server1", down: 500 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: true, restarts: true, isDeferred: false },
  waives: () => ["memory"],
  real: "SIGKILL, files",
  inject(world, { host: name, down }) {
    const host = world.host(name);
    host.disk.replace(new Map());
    restart(host, "nothing", 0, down);
  },
  effect: (world, { host, down }) =>
    anyOf([ofRestart(world.host(host), true, down), known(world.host(host).disk.names().length > 0, host)]),
  withoutEffect: "the host was already down, with an empty disk",
  format: ({ host, down }, time) =>
    `${host} loses its disk${down === Infinity ? "" : ` and comes back after ${time(down)} with an empty one`}`,
  draw: (prng, { servers }) => [{ fault: { kind: "loseDisk", host: pick(prng, servers), down: 1 + prng.below(3000) } }],
};
