import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { restart, formatDuration } from "../fault-kind.ts";
import { exactly, lasting, millis, text } from "../../base/schema.ts";

/**
 * A server is started on another machine, with its disk and its name. Whoever was connected is not told; whoever
 * connects is led to the old address, where nobody listens, until the name has got round.
 */
export interface MoveAddress {
  readonly kind: "moveAddress";
  readonly host: string;
  readonly down: Millis;
  /** From when the server runs again. */
  readonly stale: Millis;
}

export const moveAddress: RealFaultKind<MoveAddress> = {
  kind: "moveAddress",
  about: "a server restarts at a new address while DNS still has the old one",
  schema: exactly({ kind: v.literal("moveAddress"), host: text, down: millis, stale: lasting }),
  example: { kind: "moveAddress", host: "server1", down: 200, stale: 1500 },
  real: "SIGKILL, proxy",
  hostsOf: ({ host }) => [host],
  strike(world, { host, down, stale }) {
    restart(world.host(host), "everything", 0, down);
    world.after(down + stale, world.network.refuse({ host, port: undefined, how: "refused" }));
  },
  tell: ({ host, down, stale }) =>
    `${host} restarts after ${down} ms at a new address; DNS is stale ${formatDuration(stale)}`,
  draw: (prng, { servers }) => {
    const stale = prng.below(prng.chance(1, 2) ? 3000 : 300);
    const fault: MoveAddress = { kind: "moveAddress", host: pick(prng, servers), down: 1 + prng.below(300), stale };
    return [{ fault }];
  },
};
