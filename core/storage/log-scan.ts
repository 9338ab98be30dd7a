/** Finds what is still readable in a damaged stretch of a log. txn-log-reader.ts reads healthy logs. */
import { adler32 } from "../base/checksums.ts";
import { TXN_DIGEST_BYTES, TXN_HEADER_BYTES, readTxn } from "../protocol/txns.ts";
import { ENTRY_END, ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES } from "./formats.ts";
import { intAt } from "./snapshot-body.ts";
import { Reader } from "../jute/reader.ts";

export interface FoundEntry {
  readonly offset: number;
  readonly payload: Uint8Array;
}

/** Every entry whose length, checksum and end byte agree. */
export function* intactEntries(bytes: Uint8Array): Generator<FoundEntry> {
  for (let offset = 0; offset + ENTRY_OVERHEAD_BYTES + TXN_HEADER_BYTES <= bytes.length; offset++) {
    const start = offset + ENTRY_PREFIX_BYTES;
    const end = start + intAt(bytes, offset + 8);
    if (end < start + TXN_HEADER_BYTES || end >= bytes.length || bytes[end] !== ENTRY_END) continue;
    if (intAt(bytes, offset) !== 0 || intAt(bytes, offset + 4) >>> 0 !== adler32(bytes, start, end)) continue;
    yield { offset, payload: bytes.subarray(start, end) };
    offset = end;
  }
}

/**
 * Whether the entry at `offset` was written whole, and its length or end byte changed later: the checksum or the
 * txn's own layout shows another end, or the end byte is wrong. An interrupted write leaves zeros, never another value.
 */
export function hasDamagedFrame(bytes: Uint8Array, offset: number): boolean {
  const stored = intAt(bytes, offset + 4) >>> 0;
  if (stored === 0) return false;
  const start = offset + ENTRY_PREFIX_BYTES;
  const claimed = start + intAt(bytes, offset + 8);
  // With a part of the txn header there, the length before it was written in full.
  const hasLength = bytes.subarray(start, start + TXN_HEADER_BYTES).some((byte) => byte !== 0);
  if (hasLength && claimed < bytes.length && bytes[claimed] !== 0) return true;
  if (hasLength && isCompleteTxn(bytes, start)) return true;
  let [sum, summed] = [1, start];
  for (
    let end = bytes.indexOf(ENTRY_END, start + TXN_HEADER_BYTES);
    end >= 0;
    end = bytes.indexOf(ENTRY_END, end + 1)
  ) {
    sum = adler32(bytes, summed, end, sum);
    summed = end;
    if (sum === stored) return true;
  }
  return false;
}

/** Whether a txn begins at `start`, and an end byte follows it or its digest. */
function isCompleteTxn(bytes: Uint8Array, start: number): boolean {
  const r = new Reader(bytes, start + TXN_HEADER_BYTES - 4);
  if (readTxn(r, r.int()) === undefined) return false;
  return bytes[r.offset] === ENTRY_END || bytes[r.offset + TXN_DIGEST_BYTES] === ENTRY_END;
}
