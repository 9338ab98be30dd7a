/** Judges a test none of whose runs had a violation, by what they exercised. */
import type { Millis } from "../../core/actor.ts";
import { plural } from "../../sim/base/text.ts";
import type { Coverage, Summary } from "./coverage.ts";
import { NO_FAULT_IN_TIME } from "./coverage.ts";
import { SimulationError } from "../report/simulation-error.ts";
import type { Violation } from "../base/violation.ts";

interface Circumstances {
  readonly strict: boolean;
  readonly failOnWarning: boolean;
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
  { strict, failOnWarning, isExample, hasAllRuns, isReal, isOutOfTime }: Circumstances,
): Violation | undefined {
  const due = isExample ? coverage.unmet("sometimes") : coverage.unmet("fault", "sometimes", "assertion");
  const goal =
    (hasAllRuns ? due[0] : undefined) ?? coverage.unmet("assertion").find(({ isRequired }) => isRequired?.());
  if (goal !== undefined)
    return {
      property: goal.kind === "fault" ? "every armed fault strikes" : goal.name,
      what: coverage.describeUnmet(goal),
      at: 0,
    };
  const [warning] = hasAllRuns ? coverage.strictWarnings : isReal ? [] : coverage.notes;
  const tooShort = isOutOfTime && coverage.lacksFaults ? NO_FAULT_IN_TIME : undefined;
  const [empty] = isExample ? [] : coverage.intended.filter([coverage.whyEmpty, tooShort]);
  // Further runs could refute the other warnings.
  const other = hasAllRuns && !isExample ? coverage.summary.warnings[0] : coverage.findings.certain[0]?.text;
  const what = (strict ? (warning ?? empty) : undefined) ?? (failOnWarning ? (other ?? warning) : undefined);
  return what === undefined ? undefined : { property: "no warnings", what, at: 0 };
}

export function errorOf(failure: Violation, { runs, warnings }: Summary, seed: number): SimulationError {
  const { property, what } = failure;
  const others = warnings.filter((warning) => !warning.startsWith(what) && !what.endsWith(warning));
  // A warning may end with a command, which must stay as it is.
  const [first, ...rest] = what.split("\n");
  const headline = [`${property}: ${first} (${plural(runs, "run")})`, ...rest].join("\n");
  const text = [headline, ...others].join("\n\n");
  return new SimulationError(text, failure, seed, undefined);
}

/** How far a search got in `took` of real time. */
export function describeProgress({ runs, faults, faultPoints: { tried, seen } }: Summary, took: Millis): string {
  const points = seen === 0 ? "" : `; ${tried} of ${seen} fault points tried`;
  return `${plural(runs, "run")} with ${plural(faults, "fault")} in ${(took / 1000).toFixed(1)} s${points}.`;
}
