/**
 * The first step that the specification forbids, or the first failed recovery of a disk's copy. Either has done no harm
 * yet. With `failFast` it ends the run. Otherwise the run goes on, and the harm is the verdict if any follows.
 */
import type { Millis } from "../../core/actor.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Violation } from "./report.ts";

const STEP_RULES: ReadonlySet<string> = new Set(["A3", "D2", "D3", "I9", "Q1"]);

/** Whether the step itself is what the invariant forbids. Q2 counts a quorum; its other guards only prevent harm. */
const isHarm = (invariant: string, what: string): boolean =>
  STEP_RULES.has(invariant) || (invariant === "Q2" && what.includes("requires: a quorum "));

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

  readonly reportStep: ReportViolation = (invariant, what) =>
    isHarm(invariant, what) ? this.#run.report(invariant, what) : this.reportCopy(invariant, what);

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
