/** Finds the entries in the bytes of a transaction log. */
import { adler32 } from "../../../core/base/checksums.ts";
import {
  ENTRY_END,
  ENTRY_OVERHEAD_BYTES,
  ENTRY_PREFIX_BYTES,
  FILE_HEADER_BYTES,
} from "../../../core/storage/disk/formats.ts";
import { intAt } from "../../../core/storage/snapshot/snapshot-body.ts";
import { zxidIn } from "../../../core/storage/log/txn-log-reader.ts";

export interface Entry {
  readonly zxid: number;
  /** The offset after the entry. */
  readonly end: number;
}

/** The entries before the first incomplete or corrupt one. */
export function readEntries(bytes: Uint8Array, at: number = FILE_HEADER_BYTES): Entry[] {
  const entries: Entry[] = [];
  while (at + ENTRY_OVERHEAD_BYTES <= bytes.length) {
    const sum = intAt(bytes, at + 4) >>> 0;
    const length = intAt(bytes, at + 8);
    const start = at + ENTRY_PREFIX_BYTES;
    const end = start + length + 1;
    if (length <= 0 || end > bytes.length || bytes[end - 1] !== ENTRY_END) break;
    if (adler32(bytes, start, start + length) !== sum) break;
    entries.push({ zxid: zxidIn(bytes, start), end });
    at = end;
  }
  return entries;
}

/** Something other than zeros follows the last intact entry, or the header is lost. */
export function isTorn(bytes: Uint8Array): boolean {
  const end = bytes[0] === 0 ? 0 : (readEntries(bytes).at(-1)?.end ?? FILE_HEADER_BYTES);
  return bytes.subarray(end).some((byte) => byte !== 0);
}

/** Entries are in order of zxid. */
export function find(entries: readonly Entry[], zxid: number): Entry | undefined {
  let low = 0;
  let high = entries.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (entries[middle]!.zxid < zxid) low = middle + 1;
    else high = middle;
  }
  return entries[low]?.zxid === zxid ? entries[low] : undefined;
}
