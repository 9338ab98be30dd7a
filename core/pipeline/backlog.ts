/** Output for one connection that the host has not been given yet. Everything later for that connection queues behind it. */
import type { ConnId, Context } from "../actor.ts";
import { Deque } from "../base/deque.ts";
import { encodeUtf8 } from "../jute/utf8.ts";

/** A range of bytes that never change. Several backlogs may refer to the same bytes. */
interface Piece {
  readonly bytes: Uint8Array;
  start: number;
  end: number;
}

/** The memory of a {@link Piece}. */
const PIECE_BYTES = 64;
/** Formatting a byte of text takes about as long as copying so many. */
export const TEXT_WORK = 8;

export class Backlog {
  readonly #pieces = new Deque<Piece>();
  #last: Piece | undefined;
  /** The rest of a long answer to a four-letter word. It is produced as it is sent. */
  text: Iterator<string> | undefined;
  /** The connection closes once this is sent, so nothing more is added. */
  sealed = false;
  #size = 0;
  #burst = 0;
  #largestBurst = 0;

  get isEmpty(): boolean {
    return this.#pieces.length === 0 && this.text === undefined;
  }
  get size(): number {
    return this.#size;
  }
  /** Its size without the largest burst: a client has no chance to read during a burst. */
  get arrears(): number {
    return this.#size - this.#largestBurst;
  }
  endBurst(): void {
    this.#burst = 0;
  }

  /** Keeps a reference to `bytes`. */
  push(bytes: Uint8Array, start: number, end: number): void {
    if (this.sealed) return;
    let added = end - start;
    if (this.#last?.bytes === bytes && this.#last.end === start) this.#last.end = end;
    else {
      this.#pieces.push((this.#last = { bytes, start, end }));
      added += PIECE_BYTES;
    }
    this.#size += added;
    this.#burst += added;
    if (this.#burst > this.#largestBurst) this.#largestBurst = this.#burst;
  }

  /** Sends about `bytesMax` bytes or fewer. Returns the work done. */
  sendSome(cx: Context, conn: ConnId, bytesMax: number): number {
    const piece = this.#pieces.peek();
    if (piece === undefined) return this.#sendText(cx, conn, bytesMax);
    const length = Math.min(piece.end - piece.start, bytesMax);
    cx.send(conn, piece.bytes, piece.start, (piece.start += length));
    this.#size -= length;
    if (piece.start === piece.end) {
      this.#pieces.shift();
      this.#size -= PIECE_BYTES;
      if (piece === this.#last) this.#last = undefined;
    }
    return length + PIECE_BYTES;
  }

  #sendText(cx: Context, conn: ConnId, bytesMax: number): number {
    let text = "";
    while (this.text !== undefined && text.length * TEXT_WORK < bytesMax) {
      const next = this.text.next();
      if (next.done === true) this.text = undefined;
      else text += next.value;
    }
    if (text !== "") cx.send(conn, encodeUtf8(text));
    return text.length * TEXT_WORK;
  }
}
