/**
 * A server keeps one copy of each encoded txn, its payload. The data of the decoded txn may be views of it.
 * base/buffer-pool.ts says how long both are valid.
 */
import type { Context } from "../actor.ts";
import type { ByteArena } from "../base/arena.ts";
import { Reader } from "../jute/reader.ts";
import type { Txn } from "../protocol/txns.ts";
import { TXN_HEADER_BYTES } from "../protocol/txns.ts";

/** Copies `bytes[0..length)`: to the host's pool if it is large, and else to `arena`. */
export function keepPayload({ pool }: Context, arena: ByteArena, bytes: Uint8Array, length: number): Uint8Array {
  if (pool === undefined || length < pool.largeFrom) return arena.keep(bytes, 0, length);
  return pool.keep(bytes.subarray(0, length));
}

/** Replaces the data of a create or a setData with the same bytes in `payload`, its encoding. */
export function shareData(txn: Txn, payload: Uint8Array): void {
  if (!("data" in txn)) return;
  // In every such record, the data follows the path.
  const r = new Reader(payload, TXN_HEADER_BYTES);
  const pathBytes = r.int();
  r.offset += pathBytes;
  (txn as { data: Uint8Array | null }).data = r.buffer();
}
