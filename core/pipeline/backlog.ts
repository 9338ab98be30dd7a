/**
 * The output for one client connection that has not been passed to its socket yet, because the client reads slowly or
 * the server is busy. All later output for that connection queues behind it. A burst is the output added in one turn of
 * the event loop, such as the watch events of one large change.
 */
import type { ConnId, Context } from "../actor.ts";
import { copyBytes } from "../base/bytes.ts";
import { Deque } from "../base/deque.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import type { Limits } from "../limits.ts";
import type { Audit } from "../verify.ts";

/** A range of bytes that never change. Several backlogs may refer to the same bytes. */
interface Piece {
  readonly bytes: Uint8Array;
  start: number;
  end: number;
}

/** The memory overhead of a {@link Piece}. */
const PIECE_BYTES = 64;
const CHUNK_BYTES = 16 * 1024;
const NO_BYTES = new Uint8Array(0);
/** Formatting one byte of text takes about as long as copying this many bytes. */
export const TEXT_WORK = 64;

export class Backlog {
  readonly #pieces = new Deque<Piece>();
  #last: Piece | undefined;
  /** The chunk that copies go into. */
  #own: Uint8Array = NO_BYTES;
  #used = 0;
  /** Where the latest run of shared bytes ends, and its length. */
  #shared: Uint8Array = NO_BYTES;
  #sharedEnd = 0;
  #run = 0;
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
  /** The size without the largest burst, during which the client had no chance to read. It shows a slow client. */
  get arrears(): number {
    return this.#size - this.#largestBurst;
  }
  endBurst(): void {
    this.#burst = 0;
  }

  copy(bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (this.#used + length > this.#own.length) {
      this.#own = new Uint8Array(Math.max(length, Math.min(2 * this.#own.length, CHUNK_BYTES)));
      this.#used = 0;
    }
    copyBytes(bytes, start, end, this.#own, this.#used);
    this.#push(this.#own, this.#used, (this.#used += length));
  }

  /**
   * Adds bytes that never change, and that other backlogs may get too. A long run of them is kept by reference. A short
   * one is copied, because a reference would keep all of `bytes` alive.
   */
  share(bytes: Uint8Array, start: number, end: number, limits: Limits): void {
    const continues = start === (bytes === this.#shared ? this.#sharedEnd : 0);
    this.#run = (continues ? this.#run : 0) + end - start;
    this.#shared = bytes;
    this.#sharedEnd = end;
    if (this.#run <= limits.backlogSharedFrom) return this.copy(bytes, start, end);
    limits.crossed?.("backlogSharedFrom");
    this.#push(bytes, start, end);
  }

  #push(bytes: Uint8Array, start: number, end: number): void {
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

  verify(audit: Audit): void {
    const pieces = this.#pieces.toArray();
    audit.equal(
      "the size of a backlog",
      this.#size,
      pieces.reduce((sum, { start, end }) => sum + PIECE_BYTES + end - start, 0),
    );
    audit.holds(this.#last === pieces.at(-1), "a backlog grows at its last piece");
    let taken = 0;
    for (const { bytes, start, end } of pieces) {
      if (bytes !== this.#own) continue;
      audit.holds(start >= taken && end <= this.#used, "the unsent bytes of a backlog are not reused");
      taken = end;
    }
    if (this.text !== undefined) audit.mayIterate();
  }
}
