/** The result of replaying one scenario, and the sentence that states it. */
import { invariantOf, labelOf } from "../../sim/base/invariants.ts";
import { plural, seconds } from "../../sim/base/text.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Waiver, Waivers } from "../../sim/faults/waivers.ts";
import type { Violation } from "../../sim/run/report.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { EXPECTED_RESULT } from "../../sim/workload/expect.ts";
import { formatFault } from "../../sim/faults/table.ts";
import { formatUnmetFaults } from "../../sim/run/account-notes.ts";
import type { departuresOf } from "../../sim/run/account-notes.ts";
import { uncheckedResultsIn } from "../../sim/run/results/unchecked.ts";
import type { Impact } from "../../sim/timeline/impact/impact.ts";
import type { ReplayOptions } from "./options.ts";

export const EXIT_CODES = { passed: 0, skipped: 0, failed: 1, error: 2, interrupted: 130 } as const;

/** These are fields of `replay --json`. A scenario that did not run to its end has only the first two. */
export interface Result {
  readonly status: keyof typeof EXIT_CODES;
  /** For people. */
  readonly verdict: string;
  /** Checks were relaxed, or a part of the scenario did not happen as written. */
  readonly partial?: boolean;
  readonly name?: string;
  readonly seed?: number;
  readonly hash?: string | undefined;
  readonly violation?: Violation | undefined;
  /** An expectation that was not met in a real run that left a fault out. */
  readonly skippedExpectation?: Violation | undefined;
  readonly waivers?: Waivers["givesUp"];
  readonly unmetFaults?: readonly { readonly index: number; readonly outcome: string; readonly fault: string }[];
  readonly leftOut?: readonly string[];
  readonly impact?: Impact | undefined;
}

export interface FinishedRun {
  readonly scenario: Scenario;
  readonly violation: Violation | undefined;
  readonly skippedExpectation?: Violation | undefined;
  readonly hash?: number;
  readonly waived?: Waivers | undefined;
  /** The ensemble did not recover, because too many servers were damaged. */
  readonly stalled?: boolean;
  readonly uncheckedSteps?: readonly string[] | undefined;
  /** The faults that did not happen as written. */
  readonly departures: ReturnType<typeof departuresOf>;
  /** A sentence for each part of the scenario that real servers skipped or weakened. */
  readonly leftOut?: readonly string[];
  /** Real servers have left out a fault of a written scenario. With departures, it is skipped instead of passing. */
  readonly isIncomplete?: boolean;
}

export function resultOf(run: FinishedRun, requireFaults: boolean): Result {
  const { scenario, violation, skippedExpectation, hash, leftOut = [] } = run;
  const limits = limitsOf(run);
  return {
    ...verdictOf(run, limits, requireFaults),
    partial: limits.length > 0,
    name: scenario.name,
    seed: scenario.seed,
    hash: hash?.toString(16),
    violation,
    skippedExpectation,
    waivers: waiversOf(run),
    unmetFaults: unmetFaultsOf(run).map(({ index, outcome, entry }) => ({ index, outcome, fault: formatFault(entry) })),
    leftOut,
  };
}

function verdictOf(
  run: FinishedRun,
  limits: readonly string[],
  requireFaults: boolean,
): Pick<Result, "status" | "verdict"> {
  const { violation, skippedExpectation } = run;
  const skip = skippedExpectation && `real servers left a fault out, and ${formatViolated(skippedExpectation)}`;
  const failure = violation === undefined ? requireFaults && (skip ?? formatUnmet(run)) : formatViolated(violation);
  if (failure !== false) return { status: "failed", verdict: `Failed: ${failure}.` };
  if (skip !== undefined) return { status: "skipped", verdict: `Skipped: ${skip}.` };
  if (run.isIncomplete && run.departures.length > 0)
    return { status: "skipped", verdict: `Skipped: the invariants held, but ${limits.join("; ")}.` };
  return { status: "passed", verdict: limits.length === 0 ? "Passed." : `Passed, but ${limits.join("; ")}.` };
}

/** What to do about faults that did not happen, and the options that tell more about a run that passed only in part. */
export function hintsOn({ status, unmetFaults = [], waivers = [] }: Result, { verbose }: ReplayOptions): string[] {
  if (status === "failed" && unmetFaults.length > 0)
    return ['Correct these faults in the scenario. If it does not need one, write "optional": true beside its "when".'];
  if (status !== "passed" && status !== "skipped") return [];
  return [
    ...(status === "skipped" || unmetFaults.length > 0
      ? ["This run is no test of the whole scenario. With --require-faults it fails."]
      : []),
    ...(!verbose && waivers.some(relaxes) ? ["--verbose lists the relaxed checks, and --strict enforces them."] : []),
  ];
}

/** The waiver `uptime` lets a server exit, and suspends no invariant. */
function relaxes({ what }: Waiver): boolean {
  return what !== "uptime";
}

function waiversOf({ scenario, waived }: FinishedRun): readonly Waiver[] {
  return scenario.strict === true ? [] : (waived?.givesUp ?? []);
}

function formatViolated({ invariant, at }: Violation): string {
  const when = `at ${seconds(at * MICROS_PER_MILLI)} s`;
  if (invariant === EXPECTED_RESULT) return `an expectation of the scenario is not met ${when}`;
  return `${invariantOf(invariant) === undefined ? invariant : `a violation of ${labelOf(invariant)}`} ${when}`;
}

/** A violation ends a run, so its faults may have had no time to act. */
function unmetFaultsOf({ violation, departures }: FinishedRun): FinishedRun["departures"] {
  return violation === undefined ? departures : [];
}

function formatUnmet(run: FinishedRun): string | false {
  const unmetFaults = unmetFaultsOf(run);
  return unmetFaults.length > 0 && formatUnmetFaults(unmetFaults.length);
}

function limitsOf(run: FinishedRun): string[] {
  const { stalled, leftOut = [] } = run;
  const relaxed = waiversOf(run).filter(relaxes);
  const unchecked = uncheckedResultsIn(run.uncheckedSteps);
  return [
    relaxed.length > 0 && "some checks were relaxed, because the faults destroy or corrupt data",
    relaxed.some(({ what }) => what === "durability") && "committed writes may be lost",
    unchecked !== undefined && `the run did not check ${unchecked}`,
    stalled === true && "the ensemble did not recover",
    formatUnmet(run),
    leftOut.length > 0 && `real servers skipped or weakened ${plural(leftOut.length, "part")} of the scenario`,
  ].filter((clause) => clause !== false);
}
