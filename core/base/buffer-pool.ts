/**
 * Reuses buffers, because the bytes of each new one count towards V8's next major collection. A host has one pool for
 * its actor. It holds the actor's large txns, the tree's large values that change their length, and the host's own writes
 * to sockets and files.
 *
 * The rule for release: a buffer is released by its last holder, and is reused only after the effects that refer to it.
 * For a txn, that holder is a member's committed log, or the apply step of a standalone server. So any code may keep a
 * txn until it is applied, but may use an applied txn only within one event. A buffer that is never released is left to
 * the garbage collector.
 */
import { released } from "../released.ts";

/** Shorter txns share the chunks of a `ByteArena`. */
const LARGE_FROM = 16 * 1024;
/**
 * The spare buffers together. One buffer may have an eighth of this. Values of mixed lengths keep spares of some forty
 * sizes, which must leave room for those of the host's writes.
 */
export const SPARE_BYTES_MAX: number = 64 * 1024 * 1024;
/** A spare that was not needed for a whole period of so many milliseconds is dropped. */
export const TRIM_PERIOD: number = 2000;

/** The spare buffers of one size, the longest unused first. */
interface Spares {
  readonly buffers: Uint8Array[];
  /** So many of them were not taken in this period. */
  unused: number;
}

export class BufferPool {
  /** The length from which a txn is worth {@link keep}. */
  readonly largeFrom: number;
  readonly #spares = new Map<number, Spares>();
  #spareBytes = 0;
  /** The buffer of each copy that is not yet released. */
  readonly #kept = new WeakMap<Uint8Array, Uint8Array>();
  readonly #releasedInEvent: Uint8Array[] = [];
  #trimAt = 0;

  constructor(largeFrom: number = LARGE_FROM) {
    this.largeFrom = largeFrom;
  }

  get spareBytes(): number {
    return this.#spareBytes;
  }

  // For the actor

  /** A copy that stays unchanged until the end of the event that releases it. */
  keep(bytes: Uint8Array): Uint8Array {
    const buffer = this.take(bytes.length);
    buffer.set(bytes);
    const copy = buffer.subarray(0, bytes.length);
    this.#kept.set(copy, buffer);
    return copy;
  }

  /** Whether `bytes` is a large result of {@link keep}, so that a reference to it lasts for this event. */
  has(bytes: Uint8Array): boolean {
    return bytes.length >= this.largeFrom && this.#kept.has(bytes);
  }

  /** Ignores bytes that this pool does not have. */
  release(copy: Uint8Array): void {
    if (!this.has(copy)) return;
    this.#releasedInEvent.push(this.#kept.get(copy)!);
    this.#kept.delete(copy);
  }

  // For the host

  /** The event's effects are applied or discarded. */
  endEvent(now: number): void {
    while (this.#releasedInEvent.length > 0) this.give(this.#releasedInEvent.pop()!);
    if (now < this.#trimAt) return;
    this.#trimAt = now + TRIM_PERIOD;
    for (const [size, spares] of this.#spares) {
      this.#spareBytes -= size * spares.buffers.splice(0, spares.unused).length;
      spares.unused = spares.buffers.length;
    }
  }

  /** At least `length` bytes and at most an eighth more, of no particular content. */
  take(length: number): Uint8Array {
    const step = 1 << Math.max(0, 28 - Math.clz32(length));
    const size = Math.ceil(length / step) * step;
    const spares = this.#spares.get(size);
    if (spares === undefined || spares.buffers.length === 0) return new Uint8Array(size);
    this.#spareBytes -= size;
    spares.unused = Math.min(spares.unused, spares.buffers.length - 1);
    return spares.buffers.pop()!;
  }

  /** Releases a result of {@link take}. Only its holder has read it, so it may be reused at once. */
  give(buffer: Uint8Array): void {
    const size = buffer.length;
    released?.(buffer, 0, size);
    if (size === 0 || size > SPARE_BYTES_MAX / 8 || this.#spareBytes + size > SPARE_BYTES_MAX) return;
    this.#spareBytes += size;
    const spares = this.#spares.get(size);
    if (spares === undefined) this.#spares.set(size, { buffers: [buffer], unused: 0 });
    else spares.buffers.push(buffer);
  }
}
