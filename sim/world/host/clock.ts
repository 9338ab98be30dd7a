/**
 * The clocks of one process: a monotonic clock that may drift, and a wall clock that may also be wrong or be stepped.
 * Both differ from virtual time, which exposes an actor that compares the clocks of two processes.
 */
import type { Millis } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";

/** A host's monotonic and wall clocks. */
export interface ClockProfile {
  /** Parts per million that the process's clocks run fast (negative: slow). */
  readonly drift: number;
  /** The monotonic time at the start of the run. Real clocks count from boot. */
  readonly monotonicOrigin: Millis;
  /** The wall time at the start of the run. */
  readonly wallOrigin: Millis;
  /** A timer fires this much late at most. */
  readonly timerSlack: Micros;
}

/** The default wall time at the start of a run: 2024-02-29T12:00:00Z. */
export const WALL_ORIGIN: Millis = 1_709_208_000_000;

/** A clock without drift or timer slack. */
export const STEADY_CLOCK: ClockProfile = Object.freeze({
  drift: 0,
  monotonicOrigin: 1000,
  wallOrigin: WALL_ORIGIN,
  timerSlack: 0,
});

/** Twelve days, which fit into 32 bits with room for the run. */
const ORIGIN_BITS = 30;

/** A real process's monotonic clock counts from its start, and an actor may be started at any time after that. */
export function drawOrigin(prng: Prng): Millis {
  return prng.below(2 ** prng.below(ORIGIN_BITS + 1));
}

const PER_MILLION = 1_000_000;
/** Time advances, however many faults slow a clock down. */
const SLOWEST = -900_000;

export class Clock {
  readonly #profile: ClockProfile;
  #origin: Millis;
  #wallSteps: Millis = 0;
  #drift: number;
  driftAdded = 0;
  /** When the drift last changed, in virtual time and by this clock. */
  #since: Micros = 0;
  #elapsedSince: Micros = 0;

  constructor(profile: ClockProfile) {
    this.#profile = profile;
    this.#origin = profile.monotonicOrigin;
    this.#drift = Math.max(SLOWEST, profile.drift);
  }

  monotonic(now: Micros): Millis {
    return this.#origin + this.#elapsed(now);
  }

  wall(now: Micros): Millis {
    return this.#profile.wallOrigin + this.#elapsed(now) + this.#wallSteps;
  }

  /** @internal Makes the monotonic clock show `origin` now, for a new process. */
  restart(now: Micros, origin: Millis): void {
    this.#origin = origin - this.#elapsed(now);
  }

  /** Steps the wall clock, either way. */
  stepWall(by: Millis): void {
    this.#wallSteps += by;
  }

  /** Adds `by` parts per million to the rate, from `now` on. */
  drift(now: Micros, by: number): void {
    this.#elapsedSince = this.#local(now);
    this.#since = now;
    this.driftAdded += by;
    this.#drift = Math.max(SLOWEST, this.#profile.drift + this.driftAdded);
  }

  /** The first virtual time at which the monotonic clock shows `deadline` or more. */
  whenMonotonic(deadline: Millis): Micros {
    if (deadline === Infinity) return Infinity;
    const elapsed = (deadline - this.#origin) * MICROS_PER_MILLI - this.#elapsedSince;
    if (elapsed <= 0) return this.#since;
    if (this.#drift === 0) return this.#since + elapsed;
    let at = this.#since + Math.floor((elapsed / (PER_MILLION + this.#drift)) * PER_MILLION);
    // The division rounds down, and a deadline must never fire early.
    while (this.monotonic(at) < deadline) at++;
    return at;
  }

  #elapsed(now: Micros): Millis {
    return Math.floor(this.#local(now) / MICROS_PER_MILLI);
  }
  #local(now: Micros): Micros {
    const passed = now - this.#since;
    return this.#elapsedSince + passed + (this.#drift === 0 ? 0 : Math.floor((passed * this.#drift) / PER_MILLION));
  }
}
