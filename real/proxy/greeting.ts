/** Rewrites the initial message of an election connection, so that leader election stays behind the proxy. */
import type { Address } from "../../core/actor.ts";
import { Writer } from "../../core/jute/writer.ts";
import { ASKER, asKey } from "../../core/protocol/admission-messages.ts";
import { readGreeting, writeGreeting } from "../../core/protocol/election-messages.ts";

/** Rewrites bytes in transit, buffering them until there are enough to decide. */
export type Rewriter = (chunk: Uint8Array) => Uint8Array;

const NOTHING = new Uint8Array(0);

/**
 * The initial message holds the sender's election address. A receiver with a larger id closes the connection and
 * connects back to that address, which would bypass the proxy, so it is replaced by `callback`. Other bytes pass
 * unchanged, and so does a key in place of the address.
 */
export function greetingRewriter(callback: Address): Rewriter {
  let head: Uint8Array | undefined = NOTHING;
  return (chunk) => {
    if (head === undefined) return chunk;
    const bytes = Buffer.concat([head, chunk]);
    const greeting = readGreeting(bytes);
    if (greeting === "partial") {
      head = bytes;
      return NOTHING;
    }
    head = undefined;
    if (greeting === "malformed" || greeting.id === "anonymous" || greeting.addresses.length === 0) return bytes;
    if (greeting.id >= ASKER || asKey(greeting.addresses[0]) !== undefined) return bytes;
    const out = new Writer();
    writeGreeting(out, greeting.id, callback);
    return Buffer.concat([out.bytes.subarray(0, out.length), bytes.subarray(greeting.length)]);
  };
}
