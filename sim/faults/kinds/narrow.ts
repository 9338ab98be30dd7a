import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { drawDuration, pickOther, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { count, exactly, lasting, text } from "../../base/schema.ts";
import { onLink } from "../effects.ts";

/** The bandwidth from one host to another is limited, over all their connections. */
export interface Narrow {
  readonly kind: "narrow";
  readonly from: string;
  readonly to: string;
  readonly bytesPerMilli: number;
  readonly lasts: Millis;
}

export const narrow: RealFaultKind<Narrow> = {
  kind: "narrow",
  about: "bandwidth from one host to another is limited",
  schema: exactly({ kind: v.literal("narrow"), from: text, to: text, bytesPerMilli: count, lasts: lasting }),
  example: { kind: "narrow", from: "server1", to: "server2", bytesPerMilli: 5, lasts: 1000 },
  traits: { targets: "links", slows: "bandwidth", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "proxy",
  inject: (world, { from, to, bytesPerMilli, lasts }) =>
    world.after(lasts, world.network.impair(from, to, { bytesPerMilli })),
  effect: (world, { from, to }) => onLink(world, "impaired", from, to),
  withoutEffect: "nothing was sent on that link",
  format: ({ from, to, bytesPerMilli, lasts }, time) =>
    `bandwidth from ${from} to ${to} is limited to ${bytesPerMilli} bytes/ms ${formatDuration(lasts, time)}`,
  draw: (prng, { servers }) => {
    const to = pick(prng, servers);
    const from = pickOther(prng, servers, to);
    const bytesPerMilli = 1 + prng.below(prng.chance(1, 2) ? 50 : 5);
    return [{ fault: { kind: "narrow", from, to, bytesPerMilli, lasts: 3 * drawDuration(prng) } }];
  },
};
