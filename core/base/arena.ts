/**
 * Keeps copies of small byte ranges in shared chunks: a Uint8Array of its own costs several times as much as the copy.
 * A chunk is freed when the last range in it is dropped. Chunks begin small, so that an idle server (a simulation makes
 * thousands) holds little.
 */
import { copyBytes } from "./bytes.ts";

// Larger chunks would come from fresh memory pages every time.
const CHUNK_FIRST = 1024;
const CHUNK_MAX = 64 * 1024;
const EMPTY = new Uint8Array(0);

export class ByteArena {
  #chunk: Uint8Array = EMPTY;
  #used = 0;

  /** A copy of `bytes[from..to)` that stays valid and unchanged. */
  keep(bytes: Uint8Array, from = 0, to: number = bytes.length): Uint8Array {
    const length = to - from;
    if (length === 0) return EMPTY;
    if (length > CHUNK_MAX / 4) return new Uint8Array(bytes.subarray(from, to));
    if (this.#used + length > this.#chunk.length) {
      const size = Math.min(CHUNK_MAX, Math.max(CHUNK_FIRST, this.#chunk.length * 2));
      this.#chunk = new Uint8Array(Math.max(size, length));
      this.#used = 0;
    }
    const start = this.#used;
    copyBytes(bytes, from, to, this.#chunk, start);
    this.#used = start + length;
    return this.#chunk.subarray(start, start + length);
  }
}
