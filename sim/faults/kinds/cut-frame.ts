import * as v from "valibot";
import type { FaultKind } from "../fault-kind.ts";
import { count, exactly, oneOf, text } from "../../base/schema.ts";
import { known } from "../effects.ts";

/**
 * Each connection with bytes in flight from one host to the other breaks before the last `lost` of them arrive. At least
 * one byte does. `from` sees a reset. With `close`, `to` sees the end of the stream, as when a proxy closes it.
 */
export interface CutFrame {
  readonly kind: "cutFrame";
  readonly from: string;
  readonly to: string;
  readonly lost: number;
  readonly how: "reset" | "close";
}

export const cutFrame: FaultKind<CutFrame> = {
  kind: "cutFrame",
  about: "a connection breaks, and its last bytes in flight are lost",
  schema: exactly({ kind: v.literal("cutFrame"), from: text, to: text, lost: count, how: oneOf(["reset", "close"]) }),
  example: { kind: "cutFrame", from: "server1", to: "server2", lost: 3, how: "close" },
  traits: { targets: "links", slows: "nothing", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  inject({ network }, { from, to, lost, how }) {
    for (const side of network.between(from, to)) side.cutShort(lost, how);
  },
  effect: (world, { from, to }) =>
    known(
      world.network.between(from, to).some(({ outgoing }) => outgoing.tail - outgoing.arrived > 1),
      `${from}>${to}`,
    ),
  withoutEffect: "no bytes were in flight",
  format: ({ from, to, lost, how }) =>
    `connections with bytes in flight from ${from} to ${to} are ${how === "reset" ? "reset" : "closed"} ${lost} ${lost === 1 ? "byte" : "bytes"} before the end of what was sent`,
  *simpler(fault) {
    if (fault.lost > 1) yield { ...fault, lost: 1 };
  },
};
