/** Judges a test none of whose runs had a violation, by what they exercised. */
import type { Millis } from "../core/actor.ts";
import { plural } from "../sim/base/text.ts";
import type { Coverage, Summary } from "./coverage.ts";
import { NO_FAULT_IN_TIME } from "./coverage.ts";
import { SimulationError } from "./report/simulation-error.ts";
import type { Violation } from "./violation.ts";

interface Circumstances {
  readonly strict: boolean;
  /** The test is one example of a fast-check property, and may well be an empty one. */
  readonly isExample: boolean;
  /** With fewer runs than the test asks for, a rare state may be missed by chance. */
  readonly hasAllRuns: boolean;
  /** Real servers cause warnings of their own. */
  readonly isReal: boolean;
  /** The time that `runFor` allows has passed. */
  readonly isOutOfTime: boolean;
}

export function failureOf(
  coverage: Coverage,
  { strict, isExample, hasAllRuns, isReal, isOutOfTime }: Circumstances,
): Violation | undefined {
  const [goal] = isExample ? coverage.unmet("sometimes") : coverage.unmet("fault", "sometimes", "assertion");
  if (hasAllRuns && goal !== undefined)
    return {
      property: goal.kind === "fault" ? "every armed fault strikes" : goal.name,
      what: coverage.describeUnmet(goal),
      at: 0,
    };
  const [warning] = hasAllRuns ? coverage.strictWarnings : isReal ? [] : coverage.notes;
  const tooShort = isOutOfTime && coverage.lacksFaults ? NO_FAULT_IN_TIME : undefined;
  const what = warning ?? (isExample ? undefined : (coverage.whyEmpty ?? tooShort));
  return strict && what !== undefined ? { property: "no warnings", what, at: 0 } : undefined;
}

export function errorOf(failure: Violation, { runs, warnings }: Summary, seed: number): SimulationError {
  const { property, what } = failure;
  const others = warnings.filter((warning) => !warning.startsWith(what) && !what.endsWith(warning));
  const text = [`${property}: ${what} (${plural(runs, "run")})`, ...others].join("\n\n");
  return new SimulationError(text, failure, seed, undefined);
}

/** How far a search got in `took` of real time. */
export function describeProgress({ runs, faults, faultPoints: { tried, seen } }: Summary, took: Millis): string {
  const points = seen === 0 ? "" : `; ${tried} of ${seen} fault points tried`;
  return `${plural(runs, "run")} with ${plural(faults, "fault")} in ${(took / 1000).toFixed(1)} s${points}.`;
}
