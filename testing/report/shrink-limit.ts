/** How long a failure is shrunk. The default counts simulated work, so that a seed shrinks alike on any machine. */
import type { Millis } from "../../core/actor.ts";
import type { Outcome } from "../run/run.ts";

/** In events of the simulator. */
const WORK_MAX = 100_000;
/** A start of a process may load all its modules again. */
const EVENTS_PER_START = 200;

export class ShrinkLimit {
  readonly #shrinkFor: Millis | undefined;
  #until: number | undefined;
  #work = 0;

  /** `shrinkFor`: real time, from the first use on, in place of the default. */
  constructor(shrinkFor: Millis | undefined) {
    this.#shrinkFor = shrinkFor;
  }

  /** Counts a run that shrinking has made. */
  readonly spend = (outcome: Outcome): Outcome => {
    this.#work += outcome.events + outcome.coverage.starts * EVENTS_PER_START;
    return outcome;
  };

  get isReached(): boolean {
    if (this.#shrinkFor === undefined) return this.#work >= WORK_MAX;
    const now = performance.now();
    return now >= (this.#until ??= now + this.#shrinkFor);
  }
}
