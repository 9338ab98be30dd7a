/**
 * The delay before the next connection attempt. It is random, so that the clients of a dead server do not reconnect all
 * at once. It grows until a connection lasts, so that overloaded servers can recover.
 */
import type { Millis } from "../actor.ts";
import type { Prng } from "../base/prng.ts";

/** The longest first delay. It is enough to spread one server's clients over the other servers. */
const FIRST_MAX: Millis = 100;

export class Backoff {
  readonly #prng: Prng;
  readonly #max: Millis;
  /** The next wait is below this. */
  #below: Millis = FIRST_MAX;
  #steadyAt: Millis = Infinity;

  constructor(prng: Prng, max: Millis) {
    this.#prng = prng;
    this.#max = Math.max(max, 1);
  }

  connected(now: Millis): void {
    this.#steadyAt = now + this.#max;
  }

  /** Called when a connection or an attempt has failed. Returns the time of the next attempt. */
  next(now: Millis): Millis {
    if (now >= this.#steadyAt) this.#below = FIRST_MAX;
    this.#steadyAt = Infinity;
    const wait = this.#prng.below(Math.min(this.#below, this.#max));
    this.#below = Math.min(2 * this.#below, this.#max);
    return now + wait;
  }
}
