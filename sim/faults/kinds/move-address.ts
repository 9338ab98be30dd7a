import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { restart, formatDuration } from "../fault-kind.ts";
import { exactly, lasting, millis, text } from "../../base/schema.ts";
import { anyOf, ofRestart, onHost } from "../effects.ts";

/**
 * A server restarts on another machine, with its disk and its name. Connected peers are not told. New connections go to
 * the old address, and are refused until DNS has the new one.
 */
export interface MoveAddress {
  readonly kind: "moveAddress";
  readonly host: string;
  readonly down: Millis;
  /** How long DNS is stale after the restart. */
  readonly stale: Millis;
}

export const moveAddress: RealFaultKind<MoveAddress> = {
  kind: "moveAddress",
  about: "a server restarts at a new address, while DNS has the old one for `stale` ms",
  schema: exactly({ kind: v.literal("moveAddress"), host: text, down: millis, stale: lasting }),
  example: { kind: "moveAddress", host: "server1", down: 200, stale: 1500 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: false, restarts: true, isDeferred: false },
  waives: undefined,
  real: "SIGKILL, proxy",
  inject(world, { host, down, stale }) {
    restart(world.host(host), "everything", 0, down);
    world.after(down + stale, world.network.refuse({ host, port: undefined, how: "refused" }));
  },
  effect: (world, { host, down }) => anyOf([ofRestart(world.host(host), true, down), onHost(world, "refused", host)]),
  withoutEffect: "the host was already down, and no host tried to connect",
  format: ({ host, down, stale }, time) =>
    `${host} restarts after ${time(down)} at a new address; DNS is stale ${formatDuration(stale, time)}`,
  draw: (prng, { servers }) => {
    const stale = prng.below(prng.chance(1, 2) ? 3000 : 300);
    const fault: MoveAddress = { kind: "moveAddress", host: pick(prng, servers), down: 1 + prng.below(300), stale };
    return [{ fault }];
  },
};
