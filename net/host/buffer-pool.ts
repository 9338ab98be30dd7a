/**
 * A pool of socket write buffers in a few fixed sizes. Most buffers return after one turn of the event loop, because
 * the kernel takes the whole write at once. The pool keeps thousands of small ones, for bursts to thousands of
 * connections.
 */
const SIZES = [1024, 8 * 1024, 64 * 1024, 512 * 1024, 1024 * 1024, 2048 * 1024, 4096 * 1024] as const;
const POOLED_MAX = [4096, 512, 64, 8, 4, 2, 2] as const;

export class Chunks {
  readonly #free: Buffer[][] = SIZES.map(() => []);

  /** At least `length` bytes, of no particular content. */
  take(length: number): Buffer {
    for (let i = 0; i < SIZES.length; i++) {
      if (length <= SIZES[i]!) return this.#free[i]!.pop() ?? Buffer.allocUnsafeSlow(SIZES[i]!);
    }
    return Buffer.allocUnsafeSlow(2 ** Math.ceil(Math.log2(length)));
  }

  /** The caller must not use `chunk` again. */
  give(chunk: Buffer): void {
    for (let i = 0; i < SIZES.length; i++) {
      if (chunk.length !== SIZES[i]!) continue;
      const free = this.#free[i]!;
      if (free.length < POOLED_MAX[i]!) free.push(chunk);
      return;
    }
  }
}
