import { allocateBytes, copyBytes } from "../../../core/base/bytes.ts";
import type { Micros } from "../../base/time.ts";

const BUFFER_INITIAL = 256;
const VIEWS_LENGTH_MAX = 128;
const NO_BYTES = new Uint8Array(0);

/** Bytes in flight that arrive together. */
export interface Segment {
  readonly arrival: Micros;
  length: number;
}

/** One direction of a connection: the bytes that were sent and not yet read. Offsets count from the buffer's start. */
export class Pipe {
  bytes: Uint8Array = NO_BYTES;
  /** `head <= arrived <= handed <= tail`: read by the receiver; at its host; given to the network; sent by the actor. */
  head = 0;
  arrived = 0;
  handed = 0;
  tail = 0;
  /** No segment arrives before the one sent earlier. */
  lastArrival: Micros = 0;
  /** The last segment while it is in flight, if later bytes may join it. */
  joinable: Segment | undefined;
  /** The sender closed; a FIN follows the last byte. */
  finishing = false;
  finSent = false;
  finArrived = false;
  /** Cached views from offset 0, by length. Most messages are short and find the buffer empty. */
  #views: Uint8Array[] = [];

  /** Valid until the bytes are consumed. */
  view(start: number, end: number): Uint8Array {
    if (start !== 0 || end > VIEWS_LENGTH_MAX) return this.bytes.subarray(start, end);
    return (this.#views[end] ??= this.bytes.subarray(0, end));
  }

  push(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (this.tail + length > this.bytes.length) this.#makeRoom(length);
    copyBytes(source, start, end, this.bytes, this.tail);
    this.tail += length;
  }

  #makeRoom(length: number): void {
    const held = this.tail - this.head;
    let size = Math.max(this.bytes.length, BUFFER_INITIAL);
    while (size < held + length) size *= 2;
    // Moving within the same buffer pays only when most of it is free again.
    const target = size === this.bytes.length && held > size >> 1 ? size * 2 : size;
    if (target === this.bytes.length) this.bytes.copyWithin(0, this.head, this.tail);
    else {
      const bytes = allocateBytes(target);
      copyBytes(this.bytes, this.head, this.tail, bytes, 0);
      this.bytes = bytes;
      this.#views = [];
    }
    this.arrived -= this.head;
    this.handed -= this.head;
    this.tail -= this.head;
    this.head = 0;
  }
}
