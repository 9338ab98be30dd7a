import * as v from "valibot";
import type { RealFaultKind } from "../fault-kind.ts";
import { exactly, text, whole } from "../../base/schema.ts";

/**
 * Bits of one byte flip between two hosts, and TCP's checksum misses it. ZooKeeper has no checksum of its own on the wire,
 * so a changed value is believed: this is for seeing what a receiver makes of malformed input, and no schedule is drawn
 * with it.
 */
export interface Garble {
  readonly kind: "garble";
  readonly from: string;
  readonly to: string;
  /** Which byte of the next segment, counted round and round. */
  readonly at: number;
}

export const garble: RealFaultKind<Garble> = {
  kind: "garble",
  about: "one byte is corrupted in transit",
  schema: exactly({
    kind: v.literal("garble"),
    from: text,
    to: text,
    at: v.pipe(whole, v.minValue(0, "expected a byte that is not before the first")),
  }),
  example: { kind: "garble", from: "client1", to: "server1", at: 3 },
  real: "proxy",
  costs: () => ["truth"],
  hostsOf: ({ from, to }) => [from, to],
  strike: (world, { from, to, at }) => world.network.garble(from, to, at),
  tell: ({ from, to, at }) => `byte ${at} of the next segment from ${from} to ${to} is corrupted`,
};
