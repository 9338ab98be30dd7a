/** Overwrites bytes that were only lent, or that were released, which exposes code that keeps a view of them. */

/** Negative as an int, and invalid as UTF-8. A byte array takes its last byte. */
const POISON = 0xa5a5a5a5 | 0;

export function poison(memory: Uint8Array | Int32Array, start: number, end: number): void {
  if (end > start) memory.fill(POISON, start, end);
}
