import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { drawDuration, pickClient, pickOther, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, lasting, millis, text } from "../../base/schema.ts";
import { onLink } from "../effects.ts";

/** The latency from one host to the other rises by `by`. Segments keep their order. */
export interface Slow {
  readonly kind: "slow";
  readonly from: string;
  readonly to: string;
  readonly by: Millis;
  /** Jitter: up to this much more, skewed towards small values. */
  readonly tail?: Millis;
  readonly lasts: Millis;
}

export const slow: RealFaultKind<Slow> = {
  kind: "slow",
  about: "latency rises `by` so many ms, with up to `tail` more of jitter",
  schema: exactly({
    kind: v.literal("slow"),
    from: text,
    to: text,
    by: millis,
    tail: v.exactOptional(millis),
    lasts: lasting,
  }),
  example: { kind: "slow", from: "server1", to: "server2", by: 40, tail: 500, lasts: 1000 },
  traits: { targets: "links", slows: "latency", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "proxy",
  inject(world, { from, to, by, tail = 0, lasts }) {
    const impairment = { by: by * MICROS_PER_MILLI, tail: tail * MICROS_PER_MILLI };
    world.after(lasts, world.network.impair(from, to, impairment));
  },
  effect: (world, { from, to, by, tail = 0 }) => (by + tail > 0 ? onLink(world, "impaired", from, to) : () => []),
  withoutEffect: "it delayed no segment",
  format({ from, to, by, tail = 0, lasts }, time) {
    const longer = tail === 0 ? time(by) : by === 0 ? `up to ${time(tail)}` : time(by, by + tail);
    return `latency from ${from} to ${to} rises by ${longer} ${formatDuration(lasts, time)}`;
  },
  draw: (prng, stage) => {
    const { servers } = stage;
    const to = pick(prng, servers);
    const from = prng.chance(1, 5) ? pickClient(prng, stage, to) : pickOther(prng, servers, to);
    const by = 5 + prng.below(prng.chance(1, 2) ? 1500 : 100);
    const lasts = 3 * drawDuration(prng);
    const even: Slow = { kind: "slow", from, to, by, lasts };
    return [{ fault: prng.chance(1, 3) ? { ...even, by: 0, tail: by } : even }];
  },
  *simpler(fault) {
    const { tail = 0, ...even } = fault;
    if (tail > 0) yield { ...even, by: fault.by + tail };
  },
};
