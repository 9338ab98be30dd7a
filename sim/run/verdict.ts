/**
 * Decides whether a run has failed, and of what. The first violation that no exception covers ends the run. A wrong
 * step is one that the specification forbids, or a failed recovery of a disk's copy, and has done no harm yet. With
 * `failFast` it ends the run too. Otherwise the run goes on, and the harm is the verdict if any follows.
 */
import type { Finding, ReportViolation, Subjects } from "../base/finding.ts";
import type { InvariantId } from "../base/invariants.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { ReportStep } from "../checkers/steps/steps.ts";
import type { Circumstances, Exception } from "../checkers/waivers/exceptions.ts";
import { EXCEPTIONS, mustHold, PER_SERVER } from "../checkers/waivers/exceptions.ts";
import type { WaivedViolation, Waivers } from "../faults/waivers.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Report, Violation } from "./report.ts";

/** The step itself is what these invariants forbid. Q2 only counts a quorum; its other guards prevent harm. */
const STEP_RULES: readonly InvariantId[] = ["A3", "D2", "D3", "I9", "Q1"];

interface Run extends Pick<Scenario, "strict" | "failFast"> {
  readonly now: () => Micros;
  /** Absent if no exception applies to the run. */
  readonly circumstancesAt?: (invariant: InvariantId, subjects: Subjects) => Circumstances;
  /** Ends the checks of steps and copies, whose state has no meaning after a wrong step. */
  readonly stopChecks?: () => void;
}

export class Verdict {
  readonly #run: Run;
  #violation: Violation | undefined;
  #wrongStep: Violation | undefined;
  #latent: Violation | undefined;
  /** A violation that has ended the run, although an exception covers it. */
  #stall: Violation | undefined;
  /** The first violation of each invariant that an exception has covered. */
  readonly #excused = new Map<InvariantId, WaivedViolation>();

  constructor(run: Run) {
    this.#run = run;
  }

  get isOver(): boolean {
    return this.#violation !== undefined;
  }
  /** The ensemble could not go on, through no fault of its servers. */
  get hasStalled(): boolean {
    return this.#stall !== undefined;
  }

  readonly report: ReportViolation = (invariant, found, when = this.#run.now()) => {
    if (this.isOver) return;
    const exception = this.#exceptionFor(invariant, found);
    if (exception !== undefined && !exception.endsRun) return;
    this.#violation = violationOf(invariant, found, when);
    if (exception !== undefined) this.#stall = this.#violation;
  };

  readonly reportStep: ReportStep = (invariant, found, countsQuorum = false) =>
    (countsQuorum || STEP_RULES.includes(invariant) ? this.report : this.reportWrongStep)(invariant, found);

  readonly reportWrongStep: ReportViolation = (invariant, found) => {
    if (this.#run.failFast === true) return this.report(invariant, found);
    if (this.isOver || this.#exceptionFor(invariant, found) !== undefined) return;
    this.#wrongStep ??= violationOf(invariant, found, this.#run.now());
    this.#run.stopChecks?.();
  };

  /** Wrong state that has done no harm yet. The run and its checks go on, and it is the verdict if they find nothing. */
  readonly reportLatent: ReportViolation = (invariant, found) => {
    this.#latent ??= violationOf(invariant, found, this.#run.now());
  };

  /** Runs the checks of the final history. They also follow a violation of liveness, because they may show its cause. */
  checkHistory(check: (hasStalled: boolean) => void): void {
    const stalled = this.#violation;
    if (stalled !== undefined && stalled.invariant !== "L1" && stalled !== this.#stall) return;
    this.#violation = undefined;
    check(stalled !== undefined);
    this.#violation ??= stalled;
  }

  /**
   * The fields of the run's report. In a strict run, the violation of a server's own disk that a waiver covers counts
   * only if nothing else fails: it merely shows the fault, and would hide what the ensemble loses by it.
   */
  result(): Pick<Report, "violation" | "wrongStep"> {
    const [first] = this.#run.strict === true ? this.#excused.values() : [];
    const deferred = first && { ...first, at: Math.floor(this.#run.now() / MICROS_PER_MILLI) };
    const [harm, wrongStep] = [this.#violation === this.#stall ? deferred : this.#violation, this.#wrongStep];
    return harm && wrongStep && wrongStep.at <= harm.at
      ? { violation: harm, wrongStep }
      : { violation: harm ?? wrongStep ?? this.#latent };
  }

  /** The waivers, each with the violations that it covers. */
  withExcused({ givesUp }: Waivers): Waivers {
    const all = this.#run.strict === true ? [] : [...this.#excused.values()];
    return {
      givesUp: givesUp.map((one) => {
        const excused = all.filter(({ invariant }) => !mustHold({ givesUp: [one] }, invariant));
        return excused.length === 0 ? one : { ...one, excused };
      }),
    };
  }

  #exceptionFor(invariant: InvariantId, found: Finding): Exception | undefined {
    const [{ strict = false, circumstancesAt }, { subjects }] = [this.#run, found];
    if (circumstancesAt === undefined) return undefined;
    const reported = { ...circumstancesAt(invariant, subjects), invariant, subjects };
    const exception = EXCEPTIONS.find(({ invariants, waiver, applies = () => true, evenIfStrict }) => {
      if (!invariants.includes(invariant) || (strict && !evenIfStrict && !PER_SERVER.includes(invariant))) return false;
      if (waiver === undefined) return applies(reported, []);
      return reported.givesUp.some(
        ({ what, hosts }) => what === waiver && (!reported.voters || applies(reported, hosts)),
      );
    });
    const isListed = exception?.waiver !== undefined || (exception !== undefined && invariant === "R4" && !strict);
    if (isListed && !this.#excused.has(invariant))
      this.#excused.set(invariant, { invariant, what: found.text, subjects });
    return exception;
  }
}

function violationOf(invariant: InvariantId, { text, subjects }: Finding, when: Micros): Violation {
  return { invariant, what: text, at: Math.floor(when / MICROS_PER_MILLI), subjects };
}
