/** Allocating and copying bytes, tuned for short ranges. */

/** Up to here a loop is faster than `set`, which has to make a view first. */
const LOOP_MAX = 32;

/** `source[start..end)` to `target[at..)`. There must be room. */
export function copyBytes(source: Uint8Array, start: number, end: number, target: Uint8Array, at: number): void {
  const length = end - start;
  if (length <= LOOP_MAX) for (let i = 0; i < length; i++) target[at + i] = source[start + i]!;
  else target.set(length === source.length ? source : source.subarray(start, end), at);
}

const POOL_BYTES = 16 * 1024;
let pool = new ArrayBuffer(0);
let poolLeft = 0;

/**
 * Zeroed bytes for short-lived use. Short ranges share a buffer, because one of their own costs ten times as much. No range
 * is given out twice, and each keeps its whole buffer alive.
 */
export function allocateBytes(length: number): Uint8Array {
  if (length > POOL_BYTES / 4) return new Uint8Array(length);
  if (length > poolLeft) pool = new ArrayBuffer((poolLeft = POOL_BYTES));
  poolLeft -= length;
  return new Uint8Array(pool, poolLeft, length);
}
