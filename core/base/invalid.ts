/**
 * A server that cannot read a snapshot takes an older one, and one that cannot understand a peer reconnects. Its log
 * line then has the field `invalid`, by which the simulator notices the fallback, whatever the message says.
 */
import type { Context } from "../actor.ts";

/** `order`: proposals and commits out of order. `digest`: a tree that lacks the digest of its txn. */
export type Invalid = "file" | "message" | "order" | "digest";

/** For a `reason` to close a connection, which is logged later without that field. Returns it. */
export function invalid(cx: Context, what: Invalid, reason: string): string {
  cx.facts.log("debug", reason, { invalid: what });
  return reason;
}
