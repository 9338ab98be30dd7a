/**
 * Finds what is still readable in a damaged part of a transaction log. An entry is an Adler-32 checksum (8 bytes), a
 * length (4 bytes), the txn, and a fixed end byte. txn-log-reader.ts reads healthy logs.
 */
import { adler32 } from "../../base/checksums.ts";
import { Reader } from "../../jute/reader.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import type { Txn } from "../../protocol/txns.ts";
import { TXN_DIGEST_BYTES, TXN_HEADER_BYTES, readTxn } from "../../protocol/txns.ts";
import { ENTRY_END, ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES } from "../disk/formats.ts";
import { intAt } from "../snapshot/snapshot-body.ts";
import { firstFilled } from "../disk/zeros.ts";

/** Whether a txn begins with a path and a value that a client chose. */
const WITH_VALUE: Readonly<Record<number, boolean>> = {
  [OpCode.create]: true,
  [OpCode.create2]: true,
  [OpCode.createContainer]: true,
  [OpCode.createTTL]: true,
  [OpCode.setData]: true,
  [OpCode.reconfig]: false,
} satisfies Record<Extract<Txn, { data: unknown }>["type"], boolean>;

export interface FoundEntry {
  readonly offset: number;
  readonly payload: Uint8Array;
}

/** Every entry from `from` on whose length, checksum and end byte agree. */
export function* intactEntries(bytes: Uint8Array, from: number = 0): Generator<FoundEntry> {
  for (let offset = from; offset + ENTRY_OVERHEAD_BYTES + TXN_HEADER_BYTES <= bytes.length; offset++) {
    offset = skipZeros(bytes, offset);
    const start = offset + ENTRY_PREFIX_BYTES;
    const end = start + intAt(bytes, offset + 8);
    if (end < start + TXN_HEADER_BYTES || end >= bytes.length || bytes[end] !== ENTRY_END) continue;
    if (intAt(bytes, offset) !== 0 || intAt(bytes, offset + 4) >>> 0 !== adler32(bytes, start, end)) continue;
    yield { offset, payload: bytes.subarray(start, end) };
    offset = end;
  }
}

/** The first place from `at` on where an entry could begin, going by its length, which is never zero. */
export function skipZeros(bytes: Uint8Array, at: number): number {
  return intAt(bytes, at + 8) === 0 ? Math.max(at, firstFilled(bytes, at + 8) - ENTRY_PREFIX_BYTES) : at;
}

/**
 * The end of the client-supplied values in the unreadable entry at `offset`, as far as its fields agree with its
 * length. Bytes before that which look like an entry are part of a value.
 */
export function valuesEnd(bytes: Uint8Array, offset: number): number {
  const end = offset + ENTRY_PREFIX_BYTES + intAt(bytes, offset + 8);
  let at = offset + ENTRY_PREFIX_BYTES + TXN_HEADER_BYTES;
  const type = intAt(bytes, at - 4);
  const isMulti = type === OpCode.multi;
  if (!isMulti && WITH_VALUE[type] !== true) return offset;
  // The buffers are a path and a value, or else the operations of a multi, each preceded by its type.
  let buffers = isMulti ? intAt(bytes, at) : 2;
  if (isMulti) at += 4;
  for (; buffers > 0; buffers--) {
    const start = at + (isMulti ? 8 : 4);
    const length = intAt(bytes, start - 4);
    if (length < 0 || start + length > end || start > bytes.length) break;
    at = start + length;
  }
  return at <= end ? at : offset;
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
  return hasIntactPayload(bytes, offset);
}

/** Whether the checksum at `offset` is that of the bytes up to some end byte, whatever the length says. */
export function hasIntactPayload(bytes: Uint8Array, offset: number): boolean {
  const stored = intAt(bytes, offset + 4) >>> 0;
  const start = offset + ENTRY_PREFIX_BYTES;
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
