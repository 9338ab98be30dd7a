/**
 * Buffers bytes that arrive in chunks of any size. A chunk is read in place and only its unread rest is copied, so
 * memory grows with the bytes that have arrived and never with a length prefix.
 */
import { allocateBytes, copyBytes } from "../base/bytes.ts";
import type { Audit } from "../verify.ts";
import { released } from "../released.ts";
const EMPTY = new Uint8Array(0);
/** Room for the rest of a short frame. */
const KEEP_ROOM = 64;
const LARGE_MIN = 8 * 1024;
const SPARES_MAX = 32;
const SPARE_BYTES_MAX = 8 * 1024 * 1024;
/** Or a slow client could hold megabytes with a few kilobytes of input. */
const OVERSIZE_MAX = 4;

/**
 * The buffers of large frames that have been read, for any connection. New ones would be zeroed and grown for each
 * frame, and their memory makes V8 collect the whole heap.
 */
const spares: Uint8Array[] = [];

/** At least `length` bytes, of no particular content. */
function takeBuffer(length: number): Uint8Array {
  if (length < LARGE_MIN) return allocateBytes(length);
  const at = spares.findLastIndex((spare) => spare.length >= length && spare.length <= OVERSIZE_MAX * length);
  return at < 0 ? new Uint8Array(length) : spares.splice(at, 1)[0]!;
}

function giveBuffer(bytes: Uint8Array): void {
  if (bytes.length < LARGE_MIN) return;
  released?.(bytes, 0, bytes.length);
  spares.push(bytes);
  let total = spares.reduce((sum, { length }) => sum + length, 0);
  while (spares.length > SPARES_MAX || total > SPARE_BYTES_MAX) total -= spares.shift()!.length;
}

export class ChunkBuffer {
  /** Unread bytes are `bytes[at..limit)`; the reader advances `at`. Valid until the next call. */
  bytes: Uint8Array = EMPTY;
  at = 0;
  limit = 0;
  /** `bytes` belongs to the caller of {@link accept}, and is valid only during the current event. */
  #borrowed = false;

  get buffered(): number {
    return this.limit - this.at;
  }

  /** Takes what arrived. Call {@link keep} before the event ends. */
  accept(chunk: Uint8Array): void {
    const left = this.limit - this.at;
    if (left === 0) {
      this.bytes = chunk;
      this.at = 0;
      this.limit = chunk.length;
      this.#borrowed = true;
      return;
    }
    const needed = left + chunk.length;
    if (this.#borrowed || this.limit + chunk.length > this.bytes.length) {
      const larger =
        this.bytes.length >= needed && !this.#borrowed ? this.bytes : takeBuffer(Math.max(needed, left * 2));
      if (larger === this.bytes) larger.copyWithin(0, this.at, this.limit);
      else copyBytes(this.bytes, this.at, this.limit, larger, 0);
      if (larger !== this.bytes && !this.#borrowed) giveBuffer(this.bytes);
      this.bytes = larger;
      this.at = 0;
      this.limit = left;
      this.#borrowed = false;
    }
    this.bytes.set(chunk, this.limit);
    this.limit += chunk.length;
  }

  /** The first four unread bytes as an int, or undefined while there are fewer. */
  peekInt(): number | undefined {
    return this.limit - this.at < 4 ? undefined : this.intAt(this.at);
  }

  /** The int at `bytes[at]`, without a bounds check. */
  intAt(at: number): number {
    const b = this.bytes;
    return (b[at]! << 24) | (b[at + 1]! << 16) | (b[at + 2]! << 8) | b[at + 3]!;
  }

  /** A view, valid until the next `accept` or `keep`. Then another connection may get its memory. */
  unread(): Uint8Array {
    return this.bytes.subarray(this.at, this.limit);
  }

  /** Copies what is left of a borrowed chunk; lets go of memory that is no longer needed. */
  keep(): void {
    if (!this.#borrowed) released?.(this.bytes, 0, this.at);
    const left = this.limit - this.at;
    if (left === 0) {
      if (!this.#borrowed) giveBuffer(this.bytes);
      this.bytes = EMPTY;
      this.at = this.limit = 0;
    } else if (this.#borrowed) {
      // Not `slice`, which on a Node Buffer returns a view.
      const kept = takeBuffer(left + KEEP_ROOM);
      copyBytes(this.bytes, this.at, this.limit, kept, 0);
      this.bytes = kept;
      this.at = 0;
      this.limit = left;
    }
    this.#borrowed = false;
  }

  /** For input that will wait: moves it out of a buffer that is much larger. Call it after {@link keep}. */
  shrink(): void {
    const left = this.limit - this.at;
    if (this.bytes.length < Math.max(LARGE_MIN, 2 * left)) return;
    const kept = allocateBytes(left);
    copyBytes(this.bytes, this.at, this.limit, kept, 0);
    giveBuffer(this.bytes);
    this.bytes = kept;
    this.at = 0;
    this.limit = left;
  }

  /** A frame may still be in use, so its buffer does not become a spare. */
  clear(): void {
    this.bytes = EMPTY;
    this.at = this.limit = 0;
    this.#borrowed = false;
  }

  /** @internal */
  verify(audit: Audit): void {
    audit.holds(!this.#borrowed || this.at === this.limit, "unread input is copied before its event ends");
  }
}
