import type { Violation } from "../violation.ts";

/** A failed test. `message` holds the violation, the timeline and the replay command. */
export class SimulationError extends Error {
  override readonly name = "SimulationError";
  /** The violated property. */
  readonly violation: Violation;
  /** The seed of the failing run. */
  readonly seed: number;
  /** The path of the saved run, for `VIVARIUM_REPLAY`; undefined if no single run failed. */
  readonly file: string | undefined;

  constructor(message: string, violation: Violation, seed: number, file: string | undefined) {
    super(message, violation.error === undefined ? {} : { cause: violation.error });
    this.violation = violation;
    this.seed = seed;
    this.file = file;
  }
}
