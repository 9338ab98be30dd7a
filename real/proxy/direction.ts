/**
 * One direction of a proxied connection. It forwards bytes in order, delays them on a slow link, and holds them back
 * while the link is blocked. A blocked link also holds back the close, as a network that drops packets does.
 */
import type { Socket } from "node:net";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Rewriter } from "./greeting.ts";

export interface Link {
  readonly blocked: boolean;
  /** How many bytes may be in flight. */
  readonly window: number;
  /** The size of the pieces that are forwarded, so that a connection can break in the middle of a message. */
  readonly segment: number;
  /** Passes bytes to the taps before any fault applies. */
  tap(bytes: Uint8Array): void;
  /** The bytes have been handed to the receiver. */
  forwarded(bytes: Uint8Array): void;
  /** May corrupt the bytes. Returns their extra delay. */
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
  readonly #link: Link;
  readonly #rewrite: Rewriter | undefined;
  readonly #waiting: Waiting[] = [];
  #inFlight = 0;
  #timer: NodeJS.Timeout | undefined;
  #sinkFull = false;
  #ended = false;
  /** The source socket closed; the sink has yet to be notified. */
  #gone = false;
  #severed = false;

  constructor(source: Socket, sink: Socket, link: Link, rewrite: Rewriter | undefined) {
    this.#source = source;
    this.#sink = sink;
    this.#link = link;
    this.#rewrite = rewrite;
    source.on("data", (chunk: Buffer) => this.#received(chunk));
    source.on("end", () => {
      this.#ended = true;
      this.#runAfter(0, 0, () => void sink.end());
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
    const { blocked, window } = this.#link;
    if (blocked || this.#sinkFull || this.#inFlight >= window) this.#source.pause();
    else this.#source.resume();
    if (!this.#gone || blocked || this.#waiting.length > 0 || this.#sink.destroyed) return;
    if (this.#ended) this.#sink.destroySoon();
    else resetSocket(this.#sink);
  }

  /** Resets the source without notifying the sink. */
  sever(): void {
    this.#severed = true;
    resetSocket(this.#source);
  }
  /** Leaves the source half-open: it gets a reset when it next sends data. */
  orphan(): void {
    this.#source.removeAllListeners("data").on("data", () => resetSocket(this.#source));
  }

  #received(chunk: Buffer): void {
    this.#link.tap(chunk);
    const bytes = this.#rewrite === undefined ? chunk : this.#rewrite(chunk);
    const { segment } = this.#link;
    for (let at = 0; at < bytes.length; at += segment) this.#forward(bytes.subarray(at, at + segment));
    this.flow();
  }
  #forward(bytes: Uint8Array): void {
    this.#runAfter(this.#link.carry(bytes), bytes.length, () => {
      if (this.#sink.destroyed) return;
      if (!this.#sink.write(bytes)) this.#sinkFull = true;
      this.#link.forwarded(bytes);
    });
  }

  #runAfter(later: Micros, length: number, act: () => void): void {
    if (later === 0 && this.#waiting.length === 0) return act();
    const due = Math.max(performance.now() + later / MICROS_PER_MILLI, this.#waiting.at(-1)?.due ?? 0);
    this.#waiting.push({ due, length, act });
    this.#inFlight += length;
    if (this.#timer === undefined) this.#timer = setTimeout(() => this.#runDue(), due - performance.now());
  }

  #runDue(): void {
    this.#timer = undefined;
    // Timers may come a little early.
    const now = performance.now() + 1;
    while (this.#waiting.length > 0 && this.#waiting[0]!.due <= now) {
      const { length, act } = this.#waiting.shift()!;
      this.#inFlight -= length;
      act();
    }
    const next = this.#waiting[0];
    if (next !== undefined) this.#timer = setTimeout(() => this.#runDue(), next.due - now);
    this.flow();
  }
}

/** libuv refuses to reset a socket that is being shut down, and Node then never closes it, which keeps the process alive. */
export function resetSocket(socket: Socket | undefined): void {
  if (socket?.writableEnded && !socket.writableFinished) socket.destroy();
  else socket?.resetAndDestroy();
}
