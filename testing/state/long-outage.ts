/**
 * The times of a generated long outage. The test has not asked for it, so once it has outlasted the ordinary fault period
 * it judges whether the code recovers, and not how long the code waits.
 */
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Strike } from "../../sim/faults/fault-log.ts";

/** A `faultPeriod` up to this is too short for the long outage. */
const PERIOD_WITHOUT_MAX: Millis = 60_000;

/** The `faultPeriod` that leaves out the long outage, for a test whose default period is `ordinary`. */
export function periodWithoutOutage(ordinary: Millis): Millis {
  return Math.min(ordinary, PERIOD_WITHOUT_MAX);
}

export interface FaultPeriod {
  readonly length: Millis;
  /** The default for the test's session timeout. A period that the search has chosen has later faults, not longer ones. */
  readonly ordinary: Millis;
  readonly isExplicit: boolean;
}

export class LongOutage {
  readonly #strike: Strike;
  /** The world's time at the start of the fault period. */
  readonly #from: Millis;
  readonly #period: FaultPeriod;

  constructor(strike: Strike, from: Millis, period: FaultPeriod) {
    this.#strike = strike;
    this.#from = from;
    this.#period = period;
  }

  /** In the world's time. A healing brings it forward. */
  get end(): Millis {
    return Math.floor(this.#strike.until / MICROS_PER_MILLI);
  }

  hasOutlastedPeriod(now: Millis): boolean {
    const { length, ordinary, isExplicit } = this.#period;
    const limit = Math.min(this.#from + length, this.#strike.at / MICROS_PER_MILLI + ordinary);
    return !isExplicit && Math.min(now, this.end) > limit;
  }

  /** A round `faultPeriod` that has room for all of it. */
  get periodWith(): Millis {
    const end = this.#strike.dueUntil / MICROS_PER_MILLI - this.#from;
    return (Math.floor(end / 10_000) + 1) * 10_000;
  }

  /** The `faultPeriod` that leaves it out, if it has lasted beyond that. */
  get periodWithout(): Millis | undefined {
    const period = periodWithoutOutage(this.#period.ordinary);
    return this.end > this.#from + period ? period : undefined;
  }
}
