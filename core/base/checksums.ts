/**
 * The two checksums of the disk format (Java: java.util.zip.Adler32 and CRC32). Both can be computed piece by piece.
 * Every write passes through them, so they are tuned for speed.
 */
export const ADLER_BASE = 65521;
/** The longest run after which neither half can have passed 2^32, whatever the bytes. */
const ADLER_RUN = 5552;
const ADLER_BLOCK = 64;
/** From here on reading words pays for making a view. */
const VIEW_BYTES_MIN = 512;

/** Continues the unsigned checksum `running` over all of `bytes`. */
export type Checksum = (bytes: Uint8Array, running: number) => number;
let hostAdler32: Checksum | undefined;
let hostCrc32: Checksum | undefined;

/** A host's faster functions for long inputs. They must give the same results, so they may be set at any time. */
export function setChecksums(adler: Checksum | undefined, crc: Checksum | undefined): void {
  [hostAdler32, hostCrc32] = [adler, crc];
}

/** Adler-32 of `bytes[start..end)`, continuing from `running` (1 at the beginning). Unsigned. */
export function adler32(bytes: Uint8Array, start = 0, end: number = bytes.length, running = 1): number {
  if (end - start < VIEW_BYTES_MIN) return adler32Bytes(bytes, start, end, running);
  if (hostAdler32 !== undefined) return hostAdler32(bytes.subarray(start, end), running >>> 0);
  const blocksEnd = end - ((end - start) % ADLER_BLOCK);
  return adler32Bytes(bytes, blocksEnd, end, adler32Blocks(viewOf(bytes), start, blocksEnd, running));
}

/** Sums even and odd bytes in two lanes of 16 bits each, which a block is too short to overflow. */
function adler32Blocks(view: DataView, start: number, end: number, running: number): number {
  let a = running & 0xffff;
  let b = running >>> 16;
  for (let at = start; at < end;) {
    let even = 0;
    let odd = 0;
    let earlier = 0;
    for (const stop = at + ADLER_BLOCK; at < stop; at += 8) {
      const first = view.getInt32(at, true);
      const second = view.getInt32(at + 4, true);
      earlier = (earlier + even + odd) | 0;
      even = (even + (first & 0xff00ff)) | 0;
      odd = (odd + ((first >>> 8) & 0xff00ff)) | 0;
      earlier = (earlier + even + odd) | 0;
      even = (even + (second & 0xff00ff)) | 0;
      odd = (odd + ((second >>> 8) & 0xff00ff)) | 0;
    }
    const within = 4 * (even & 0xffff) + 3 * (odd & 0xffff) + 2 * (even >>> 16) + (odd >>> 16);
    b = (b + ADLER_BLOCK * a + 4 * ((earlier & 0xffff) + (earlier >>> 16)) + within) % ADLER_BASE;
    a = (a + (even & 0xffff) + (odd & 0xffff) + (even >>> 16) + (odd >>> 16)) % ADLER_BASE;
  }
  return (b << 16) | a;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

function adler32Bytes(bytes: Uint8Array, start: number, end: number, running: number): number {
  let a = running & 0xffff;
  let b = running >>> 16;
  let at = start;
  while (at < end) {
    const stop = Math.min(at + ADLER_RUN, end);
    const unrolled = stop - 7;
    for (; at < unrolled; at += 8) {
      a = (a + bytes[at]!) | 0;
      b = (b + a) | 0;
      a = (a + bytes[at + 1]!) | 0;
      b = (b + a) | 0;
      a = (a + bytes[at + 2]!) | 0;
      b = (b + a) | 0;
      a = (a + bytes[at + 3]!) | 0;
      b = (b + a) | 0;
      a = (a + bytes[at + 4]!) | 0;
      b = (b + a) | 0;
      a = (a + bytes[at + 5]!) | 0;
      b = (b + a) | 0;
      a = (a + bytes[at + 6]!) | 0;
      b = (b + a) | 0;
      a = (a + bytes[at + 7]!) | 0;
      b = (b + a) | 0;
    }
    for (; at < stop; at++) {
      a = (a + bytes[at]!) | 0;
      b = (b + a) | 0;
    }
    a = (a >>> 0) % ADLER_BASE;
    b = (b >>> 0) % ADLER_BASE;
  }
  return ((b << 16) | a) >>> 0;
}

/** Sixteen tables of 256, one after the other: table k advances a byte past k further bytes. */
const CRC_TABLES: Int32Array = makeCrcTables();

function makeCrcTables(): Int32Array {
  const tables = new Int32Array(16 * 256);
  for (let n = 0; n < 256; n++) {
    let crc = n;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 0 ? crc >>> 1 : (crc >>> 1) ^ 0xedb88320;
    tables[n] = crc;
  }
  for (let n = 256; n < tables.length; n++) {
    const shorter = tables[n - 256]!;
    tables[n] = (shorter >>> 8) ^ tables[shorter & 0xff]!;
  }
  return tables;
}

/** CRC-32 (IEEE) of `bytes[start..end)`, continuing from `state`, which is itself a CRC (0 at the beginning). Unsigned. */
export function crc32(bytes: Uint8Array, start = 0, end: number = bytes.length, state = 0): number {
  if (end - start >= VIEW_BYTES_MIN)
    return hostCrc32?.(bytes.subarray(start, end), state >>> 0) ?? crc32Words(viewOf(bytes), start, end, state) >>> 0;
  const t = CRC_TABLES;
  let crc = ~state;
  let at = start;
  for (const unrolled = end - 15; at < unrolled; at += 16) {
    crc =
      t[0xf00 + ((crc ^ bytes[at]!) & 0xff)]! ^
      t[0xe00 + (((crc >>> 8) ^ bytes[at + 1]!) & 0xff)]! ^
      t[0xd00 + (((crc >>> 16) ^ bytes[at + 2]!) & 0xff)]! ^
      t[0xc00 + ((crc >>> 24) ^ bytes[at + 3]!)]! ^
      t[0xb00 + bytes[at + 4]!]! ^
      t[0xa00 + bytes[at + 5]!]! ^
      t[0x900 + bytes[at + 6]!]! ^
      t[0x800 + bytes[at + 7]!]! ^
      t[0x700 + bytes[at + 8]!]! ^
      t[0x600 + bytes[at + 9]!]! ^
      t[0x500 + bytes[at + 10]!]! ^
      t[0x400 + bytes[at + 11]!]! ^
      t[0x300 + bytes[at + 12]!]! ^
      t[0x200 + bytes[at + 13]!]! ^
      t[0x100 + bytes[at + 14]!]! ^
      t[bytes[at + 15]!]!;
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ t[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}

/** {@link crc32} for a caller that has a view, which reads four bytes at once. Signed: such a number is never boxed. */
export function crc32Words(view: DataView, start: number, end: number, state: number): number {
  if (end - start >= VIEW_BYTES_MIN && hostCrc32 !== undefined)
    return hostCrc32(new Uint8Array(view.buffer, view.byteOffset + start, end - start), state >>> 0) | 0;
  const t = CRC_TABLES;
  let crc = ~state;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    const a = crc ^ view.getInt32(at, true);
    const b = view.getInt32(at + 4, true);
    crc =
      t[0x700 + (a & 0xff)]! ^
      t[0x600 + ((a >>> 8) & 0xff)]! ^
      t[0x500 + ((a >>> 16) & 0xff)]! ^
      t[0x400 + (a >>> 24)]! ^
      (t[0x300 + (b & 0xff)]! ^ t[0x200 + ((b >>> 8) & 0xff)]! ^ t[0x100 + ((b >>> 16) & 0xff)]! ^ t[b >>> 24]!);
  }
  if (at + 4 <= end) {
    const a = crc ^ view.getInt32(at, true);
    crc = t[0x300 + (a & 0xff)]! ^ t[0x200 + ((a >>> 8) & 0xff)]! ^ t[0x100 + ((a >>> 16) & 0xff)]! ^ t[a >>> 24]!;
    at += 4;
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ t[(crc ^ view.getUint8(at)) & 0xff]!;
  return ~crc;
}
