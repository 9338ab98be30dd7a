/**
 * The times of a generated long outage. The test has not asked for it, so once it has outlasted the ordinary fault period
 * it judges whether the code recovers, and not how long the code waits.
 */
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Strike } from "../../sim/faults/fault-log.ts";

/** A `faultPeriod` up to this is too short for the long outage. */
const PERIOD_WITHOUT_MAX: Millis = 60_000;

export class LongOutage {
  readonly #strike: Strike;
  /** The world's time at the start of the fault period, and its length. */
  readonly #from: Millis;
  readonly #period: Millis;

  constructor(strike: Strike, from: Millis, period: Millis) {
    this.#strike = strike;
    this.#from = from;
    this.#period = period;
  }

  /** Counted from the start of the fault period. A healing brings it forward. */
  get #end(): Millis {
    return Math.floor(this.#strike.until / MICROS_PER_MILLI) - this.#from;
  }

  /** Never with an explicit `faultPeriod`, at whose end all faults heal. */
  hasOutlastedPeriod(now: Millis): boolean {
    return Math.min(now - this.#from, this.#end) > this.#period;
  }

  /** A round `faultPeriod` that has room for all of it. */
  get periodWith(): Millis {
    const end = this.#strike.dueUntil / MICROS_PER_MILLI - this.#from;
    return (Math.floor(end / 10_000) + 1) * 10_000;
  }

  /** The `faultPeriod` that leaves it out, if it has lasted beyond the `ordinary` one. */
  periodWithout(ordinary: Millis): Millis | undefined {
    const period = Math.min(ordinary, PERIOD_WITHOUT_MAX);
    return this.#end > period ? period : undefined;
  }
}
