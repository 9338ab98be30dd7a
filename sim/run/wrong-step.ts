/**
 * The first step that the specification forbids, or the first failed recovery of a disk's copy. Either has done no harm
 * yet. With `failFast` it ends the run. Otherwise the run goes on, and the harm is the verdict if any follows.
 */
import type { Millis } from "../../core/actor.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { ReportStep } from "../checkers/steps/steps.ts";
import type { Violation } from "./report.ts";

/** The step itself is what these invariants forbid. Q2 only counts a quorum; its other guards prevent harm. */
const STEP_RULES: ReadonlySet<string> = new Set(["A3", "D2", "D3", "I9", "Q1"]);

interface Run {
  readonly failFast: boolean;
  readonly report: ReportViolation;
  readonly isWaived: (invariant: string, what: string) => boolean;
  readonly now: () => Millis;
  /** Ends the checks of steps and copies, whose state has no meaning after a wrong step. */
  readonly stopChecks: () => void;
}

export class WrongStep {
  first: Violation | undefined;
  readonly #run: Run;

  constructor(run: Run) {
    this.#run = run;
  }

  readonly reportStep: ReportStep = (invariant, what, countsQuorum = false) =>
    countsQuorum || STEP_RULES.has(invariant) ? this.#run.report(invariant, what) : this.reportCopy(invariant, what);

  readonly reportCopy: ReportViolation = (invariant, what) => {
    const run = this.#run;
    if (run.failFast) return run.report(invariant, what);
    if (run.isWaived(invariant, what)) return;
    this.first ??= { invariant, what, at: run.now() };
    run.stopChecks();
  };

  /** The fields of a report, given the violation that ended the run. */
  verdict(harm: Violation | undefined): { violation: Violation | undefined; wrongStep?: Violation } {
    const { first } = this;
    return harm !== undefined && first !== undefined && first.at <= harm.at
      ? { violation: harm, wrongStep: first }
      : { violation: harm ?? first };
  }
}
