/**
 * One direction of a proxied connection. What comes in at one socket goes out at the other, in order: late where the way
 * is slow or narrow, not at all while it is blocked. Then not even the end of the connection gets through, as in a network
 * that loses packets.
 */
import type { Socket } from "node:net";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Rewriter } from "./greeting.ts";

/** What the network makes of bytes that pass now. */
export interface Passage {
  readonly blocked: boolean;
  /** Bytes that may be under way. */
  readonly window: number;
  /** Bytes that pass together: when a connection breaks, a part has arrived. */
  readonly segment: number;
  /** Passes bytes to the taps before any fault applies. */
  hear(bytes: Uint8Array): void;
  /** The bytes have been handed to the receiver. */
  forwarded(bytes: Uint8Array): void;
  /** May change the bytes. Returns how much longer they take than usual. */
  carry(bytes: Uint8Array): Micros;
}

interface Waiting {
  /** On the clock of `performance.now()`. */
  readonly due: number;
  readonly length: number;
  readonly act: () => void;
}

export class Direction {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #passage: Passage;
  readonly #rewrite: Rewriter | undefined;
  readonly #waiting: Waiting[] = [];
  #underWay = 0;
  #timer: NodeJS.Timeout | undefined;
  #sinkFull = false;
  #ended = false;
  /** The source socket closed; the sink has yet to be notified. */
  #gone = false;
  #severed = false;

  constructor(source: Socket, sink: Socket, passage: Passage, rewrite: Rewriter | undefined) {
    this.#source = source;
    this.#sink = sink;
    this.#passage = passage;
    this.#rewrite = rewrite;
    source.on("data", (chunk: Buffer) => this.#received(chunk));
    source.on("end", () => {
      this.#ended = true;
      this.#pass(0, 0, () => void sink.end());
    });
    source.on("close", () => {
      this.#gone = !this.#severed;
      this.flow();
    });
    sink.on("drain", () => {
      this.#sinkFull = false;
      this.flow();
    });
  }

  /** Forwards or stalls, according to the current faults. */
  flow(): void {
    const { blocked, window } = this.#passage;
    if (blocked || this.#sinkFull || this.#underWay >= window) this.#source.pause();
    else this.#source.resume();
    if (!this.#gone || blocked || this.#waiting.length > 0 || this.#sink.destroyed) return;
    if (this.#ended) this.#sink.destroySoon();
    else resetSocket(this.#sink);
  }

  /** The source's kernel forgets the connection and says so to its process alone. */
  sever(): void {
    this.#severed = true;
    resetSocket(this.#source);
  }
  /** The other side's kernel has forgotten the connection: the source hears so when it next says something. */
  orphan(): void {
    this.#source.removeAllListeners("data").on("data", () => resetSocket(this.#source));
  }

  #received(chunk: Buffer): void {
    this.#passage.hear(chunk);
    const bytes = this.#rewrite === undefined ? chunk : this.#rewrite(chunk);
    const { segment } = this.#passage;
    for (let at = 0; at < bytes.length; at += segment) this.#carry(bytes.subarray(at, at + segment));
    this.flow();
  }
  #carry(bytes: Uint8Array): void {
    this.#pass(this.#passage.carry(bytes), bytes.length, () => {
      if (this.#sink.destroyed) return;
      if (!this.#sink.write(bytes)) this.#sinkFull = true;
      this.#passage.forwarded(bytes);
    });
  }

  #pass(later: Micros, length: number, act: () => void): void {
    if (later === 0 && this.#waiting.length === 0) return act();
    const due = Math.max(performance.now() + later / MICROS_PER_MILLI, this.#waiting.at(-1)?.due ?? 0);
    this.#waiting.push({ due, length, act });
    this.#underWay += length;
    if (this.#timer === undefined) this.#timer = setTimeout(() => this.#arrive(), due - performance.now());
  }

  #arrive(): void {
    this.#timer = undefined;
    // Timers may come a little early.
    const now = performance.now() + 1;
    while (this.#waiting.length > 0 && this.#waiting[0]!.due <= now) {
      const { length, act } = this.#waiting.shift()!;
      this.#underWay -= length;
      act();
    }
    const next = this.#waiting[0];
    if (next !== undefined) this.#timer = setTimeout(() => this.#arrive(), next.due - now);
    this.flow();
  }
}

/** libuv refuses to reset a socket that is being shut down, and Node then never closes it, which keeps the process alive. */
export function resetSocket(socket: Socket | undefined): void {
  if (socket?.writableEnded && !socket.writableFinished) socket.destroy();
  else socket?.resetAndDestroy();
}
