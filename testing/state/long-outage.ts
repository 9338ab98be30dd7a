/**
 * The times of a generated long outage. The test has not asked for it, so once it has outlasted the ordinary fault period
 * it judges whether the code recovers, and not how long the code waits.
 */
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Strike } from "../../sim/faults/fault-log.ts";
import { FAULT_PERIOD, scaled } from "../faults/faults.ts";

/** A `faultPeriod` up to this is too short for the long outage. */
const PERIOD_WITHOUT_MAX: Millis = 60_000;

/** Whether a fault that lasts for the whole period can expire the session. Servers do that at their next tick. */
export function allowsExpiry(period: Millis, session: Millis, tickTime: Millis): boolean {
  return period > session + tickTime;
}

/** The `faultPeriod` that leaves out the long outage, for a test whose default period is `ordinary`. */
export function periodWithoutOutage(ordinary: Millis): Millis {
  return Math.min(ordinary, PERIOD_WITHOUT_MAX);
}

/** A `faultPeriod` that leaves out the long outage, and in which the session can expire. Undefined if there is none. */
export function periodWithExpiry(session: Millis, tickTime: Millis): Millis | undefined {
  const usual = scaled(FAULT_PERIOD, { sessionTimeout: session });
  const period = periodWithoutOutage(Math.max(usual, session + 2 * tickTime));
  return allowsExpiry(period, session, tickTime) ? period : undefined;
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
