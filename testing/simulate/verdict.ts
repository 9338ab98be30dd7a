/** Judges a test none of whose runs had a violation, by what they exercised. */
import type { Millis } from "../../core/actor.ts";
import { plural } from "../../sim/base/text.ts";
import type { Coverage, Summary } from "./coverage.ts";
import { SimulationError } from "../report/simulation-error.ts";
import type { Level, Warning } from "../warnings/warning.ts";
import type { Goal } from "../state/run-coverage.ts";
import { warning, withId } from "../warnings/warning.ts";
import { shortList } from "../warnings/collect.ts";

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

/** Throws if the test fails. */
export function judge(coverage: Coverage, circumstances: Circumstances, seed: number): void {
  const { warnings } = coverage;
  const goal = failingGoal(coverage, circumstances);
  const failure = goal === undefined ? failingWarning(coverage, circumstances) : coverage.describeUnmet(goal);
  if (failure === undefined) return;
  const { id, text: what } = failure;
  const property = goal === undefined ? "no warnings" : id === "never-struck" ? "every armed fault strikes" : goal.name;
  const option = circumstances.failOnWarning ? "failOnWarning" : "strict";
  const title = goal === undefined ? `A warning fails this test, because of ${option}` : property;
  const text = `${title}: ${what.replace(/$/m, ` (${plural(coverage.summary.runs, "run")})`)}`;
  const others = shortList(warnings).filter((other) => !what.endsWith(other.text));
  // `intended` does not excuse such a goal, so its id is of no use.
  const message = [goal === undefined ? withId({ id, text }) : text, ...others.map(withId)].join("\n\n");
  throw new SimulationError(message, { property, what, at: 0 }, seed, undefined);
}

function failingGoal(coverage: Coverage, { isExample, hasAllRuns }: Circumstances): Goal | undefined {
  const [due] = coverage.unmet("never-reached", ...(isExample ? [] : (["never-struck", "never-asserted"] as const)));
  return (hasAllRuns ? due : undefined) ?? coverage.unmet("never-asserted").find(({ isRequired }) => isRequired?.());
}

function failingWarning(coverage: Coverage, circumstances: Circumstances): Warning | undefined {
  const { strict, failOnWarning, isExample, hasAllRuns, isReal, isOutOfTime } = circumstances;
  const firstOf = (levels: Partial<Record<Level, boolean>>): Warning | undefined =>
    coverage.warnings.find(({ level }) => levels[level]);
  const serious = firstOf({ unsound: hasAllRuns || !isReal, untested: hasAllRuns });
  const tooShort = isOutOfTime && coverage.lacksFaults ? warning("no-fault-in-time", {}) : undefined;
  const [empty] = isExample ? [] : coverage.intended.filter([coverage.whyEmpty, tooShort]);
  const isFinal = hasAllRuns && !isExample;
  const other = firstOf({ slip: true, advice: isFinal, suspicion: isFinal });
  return (strict ? (serious ?? empty) : undefined) ?? (failOnWarning ? (serious ?? other) : undefined);
}

/** How far a search got in `took` of real time. */
export function describeProgress({ runs, faults, faultPoints: { tried, seen } }: Summary, took: Millis): string {
  const points = seen === 0 ? "" : `; ${tried} of ${seen} fault points tried`;
  return `${plural(runs, "run")} with ${plural(faults, "fault")} in ${(took / 1000).toFixed(1)} s${points}.`;
}
