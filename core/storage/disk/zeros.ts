/** Finds the ends of runs of zeros. A log is padded with 64 MiB of them, so they are compared a block at a time. */
const BLOCK_WORDS = 8;
const BLOCK_BYTES: number = 4 * BLOCK_WORDS;

/** The offset of the first non-zero byte from `at` on; the length if there is none. */
export function firstFilled(bytes: Uint8Array, at: number): number {
  const { length, byteOffset } = bytes;
  for (const stop = at + BLOCK_BYTES + (-(byteOffset + at) & 3); at < stop; at++) {
    if (at >= length) return length;
    if (bytes[at] !== 0) return at;
  }
  const words = new Int32Array(bytes.buffer, byteOffset + at, (length - at) >> 2);
  let i = 0;
  for (const last = words.length - BLOCK_WORDS; i <= last; i += BLOCK_WORDS) {
    const low = words[i]! | words[i + 1]! | words[i + 2]! | words[i + 3]!;
    if ((low | words[i + 4]! | words[i + 5]! | words[i + 6]! | words[i + 7]!) !== 0) break;
  }
  at += 4 * i;
  while (at < length && bytes[at] === 0) at++;
  return at;
}

/** Where the zeros at the end of `bytes` begin, `from` at the earliest. */
export function filledEnd(bytes: Uint8Array, from: number = 0): number {
  let end = from;
  for (let at = firstFilled(bytes, from); at < bytes.length; at = firstFilled(bytes, end)) {
    end = bytes.indexOf(0, at);
    if (end < 0) return bytes.length;
  }
  return end;
}
