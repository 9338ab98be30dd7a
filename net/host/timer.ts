/** A resettable deadline timer. It fires at or after the instant that it was last set to, never before. */
import type { Millis } from "../../core/actor.ts";

/** The longest that setTimeout can wait. */
const TIMEOUT_MAX = 0x7fff_ffff;

/** Like `setTimeout`, which takes a delay above its maximum for 1 ms. Returns the function that cancels the call. */
export function callAfter(delay: Millis, call: () => void): () => void {
  let timer: NodeJS.Timeout;
  function wait(left: Millis): void {
    timer = left > TIMEOUT_MAX ? setTimeout(wait, TIMEOUT_MAX, left - TIMEOUT_MAX) : setTimeout(call, left);
  }
  wait(delay);
  return () => clearTimeout(timer);
}

export class Wake {
  readonly #now: () => Millis;
  readonly #due: () => void;
  #timer: NodeJS.Timeout | undefined;
  #timerAt: Millis = Infinity;
  #wanted: Millis = Infinity;

  constructor(now: () => Millis, due: () => void) {
    this.#now = now;
    this.#due = due;
  }

  /**
   * Infinity means never. A timeout that is running for an earlier instant is left alone, and restarts when it fires.
   * That is cheaper than a new timeout each time the deadline is postponed, which is the common case.
   */
  set(at: Millis): void {
    this.#wanted = at;
    if (at < this.#timerAt) this.#start(at);
  }

  stop(): void {
    this.#wanted = Infinity;
    this.#timerAt = Infinity;
    clearTimeout(this.#timer);
  }

  #start(at: Millis): void {
    clearTimeout(this.#timer);
    this.#timerAt = at;
    const delay = Math.min(Math.max(at - this.#now(), 1), TIMEOUT_MAX);
    this.#timer = setTimeout(() => this.#fired(), delay);
  }

  #fired(): void {
    this.#timerAt = Infinity;
    if (this.#wanted === Infinity) return;
    if (this.#now() < this.#wanted) return this.#start(this.#wanted);
    this.#wanted = Infinity;
    this.#due();
  }
}
