/**
 * Notices that this server did not run: a long event, a pause of the garbage collector, a stopped process. Its clients
 * could not be heard during that time, so it must not count towards their timeouts.
 */
import type { Millis } from "../../actor.ts";

/** Timers are this late on a healthy machine. */
const LATENESS_MIN: Millis = 50;

export class StallDetector {
  /** A little longer than the time between a leader's pings, so that a member needs no timer of its own. */
  readonly #interval: Millis;
  readonly #gapMax: Millis;
  #lastEventAt: Millis = 0;

  constructor(tickTime: Millis) {
    this.#interval = Math.ceil(0.6 * tickTime);
    this.#gapMax = Math.max(tickTime, this.#interval + LATENESS_MIN);
  }

  /** A server that runs has an event by then. */
  deadline(): Millis {
    return this.#lastEventAt + this.#interval;
  }

  /** Call it first in every event. Returns how long the server has stalled, or 0. */
  onEvent(now: Millis): Millis {
    const gap = now - this.#lastEventAt;
    this.#lastEventAt = now;
    return gap > this.#gapMax ? gap - this.#interval : 0;
  }
}
