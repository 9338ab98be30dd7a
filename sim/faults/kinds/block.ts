import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { drawDuration, pickClient, pickOther, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, lasting, text } from "../../base/schema.ts";
import { onLink } from "../effects.ts";

/** No bytes pass from one host to the other. TCP delivers them when the fault ends. */
export interface Block {
  readonly kind: "block";
  readonly from: string;
  readonly to: string;
  readonly lasts: Millis;
}

export const block: RealFaultKind<Block> = {
  kind: "block",
  about: "traffic is blocked in one direction",
  schema: exactly({ kind: v.literal("block"), from: text, to: text, lasts: lasting }),
  example: { kind: "block", from: "server1", to: "server2", lasts: 300 },
  traits: { targets: "links", slows: "connectivity", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "proxy",
  inject(world, { from, to, lasts }) {
    const { network } = world;
    network.block(from, to);
    world.after(lasts, () => network.unblock(from, to));
  },
  effect: (world, { from, to }) => onLink(world, "blocked", from, to),
  withoutEffect: "nothing was sent on that link",
  format: ({ from, to, lasts }, time) => `traffic from ${from} to ${to} is blocked ${formatDuration(lasts, time)}`,
  draw: (prng, stage) => {
    const { servers } = stage;
    const one = pick(prng, servers);
    const other = prng.chance(1, 4) ? pickClient(prng, stage, one) : pickOther(prng, servers, one);
    const [from, to] = prng.chance(1, 2) ? [one, other] : [other, one];
    return [{ fault: { kind: "block", from, to, lasts: drawDuration(prng) } }];
  },
};
