import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { formatDuration } from "../fault-kind.ts";
import { exactly, lasting, text } from "../../base/schema.ts";
import { onLink } from "../effects.ts";

/**
 * Segments from one host to the other are lost at random. TCP sends them again, and later bytes wait for them.
 *
 * A lost segment is sent again after 200 ms. That time doubles with each further loss, and the sixth attempt always
 * arrives. A SYN is never lost.
 */
export interface Lossy {
  readonly kind: "lossy";
  readonly from: string;
  readonly to: string;
  readonly percent: number;
  readonly lasts: Millis;
}

const PERCENT = 'expected a percentage above 0 and below 100; the fault "block" stops all traffic';

export const lossy: RealFaultKind<Lossy> = {
  kind: "lossy",
  about: "a link loses `percent` of its segments, which TCP sends again",
  schema: exactly({
    kind: v.literal("lossy"),
    from: text,
    to: text,
    percent: v.pipe(v.number(PERCENT), v.gtValue(0, PERCENT), v.ltValue(100, PERCENT)),
    lasts: lasting,
  }),
  example: { kind: "lossy", from: "server1", to: "server2", percent: 30, lasts: 1000 },
  traits: { targets: "links", slows: "connectivity", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "proxy",
  inject: (world, { from, to, percent, lasts }) =>
    world.after(lasts, world.network.impair(from, to, { loss: percent / 100 })),
  effect: (world, { from, to }) => onLink(world, "lost", from, to),
  withoutEffect: "no segment was lost",
  format: ({ from, to, percent, lasts }, time) =>
    `${percent}% of the segments from ${from} to ${to} are lost ${formatDuration(lasts, time)}`,
};
