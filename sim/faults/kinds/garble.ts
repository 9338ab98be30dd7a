import * as v from "valibot";
import type { RealFaultKind } from "../fault-kind.ts";
import { exactly, text, whole } from "../../base/schema.ts";
import { onLink } from "../effects.ts";

/**
 * One byte is corrupted in transit, undetected by TCP's checksum. ZooKeeper has no checksum on the wire and believes a
 * changed value, so this fault suspends invariants (`waives`), and random schedules omit it. It tests malformed input.
 */
export interface Garble {
  readonly kind: "garble";
  readonly from: string;
  readonly to: string;
  /** The offset in the next segment, modulo its length. */
  readonly at: number;
}

export const garble: RealFaultKind<Garble> = {
  kind: "garble",
  about: "byte `at` of the next TCP segment is corrupted",
  schema: exactly({
    kind: v.literal("garble"),
    from: text,
    to: text,
    at: v.pipe(whole, v.minValue(0, "expected a byte that is not before the first")),
  }),
  example: { kind: "garble", from: "client1", to: "server1", at: 3 },
  traits: { targets: "links", slows: "nothing", damagesDisk: false, restarts: false, isDeferred: true },
  real: "proxy",
  waives: () => ["truth"],
  inject: (world, { from, to, at }) => world.network.garble(from, to, at),
  effect: (world, { from, to }) => onLink(world, "garbled", from, to),
  withoutEffect: "nothing was sent on that link",
  format: ({ from, to, at }) => `byte ${at} of the next segment from ${from} to ${to} is corrupted`,
};
