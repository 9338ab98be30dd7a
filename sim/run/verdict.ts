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
import type { Circumstances, Exception, Reported } from "../checkers/waivers/exceptions.ts";
import { EXCEPTIONS, mustHold, PER_SERVER } from "../checkers/waivers/exceptions.ts";
import type { WaivedViolation, Waivers } from "../faults/waivers.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Report, Violation } from "./report.ts";
import { withViolatingEvent } from "./violating-event.ts";

/** The step itself is what these invariants forbid. Q2 only counts a quorum; its other guards prevent harm. */
const STEP_RULES: readonly InvariantId[] = ["A3", "D2", "D3", "I9", "Q1"];

interface Run extends Pick<Scenario, "strict" | "failFast"> {
  readonly now: () => Micros;
  /** False while a phase or a final check looks at the state between events. Absent where no event is known. */
  readonly isRunning?: () => boolean;
  /** Absent if no exception applies to the run. */
  readonly circumstancesAt?: (invariant: InvariantId, subjects: Subjects) => Circumstances;
  /** Ends the checks of steps and copies, whose state has no meaning after a wrong step. */
  readonly stopChecks?: () => void;
}

export class Verdict {
  readonly #run: Run;
  readonly #isStrict: boolean;
  #violation: Violation | undefined;
  #wrongStep: Violation | undefined;
  #latent: Violation | undefined;
  /** A violation that has ended the run, although an exception covers it. */
  #stall: Violation | undefined;
  /** The first violation of each invariant that an exception has covered. */
  readonly #excused = new Map<InvariantId, WaivedViolation>();

  constructor(run: Run) {
    this.#run = run;
    this.#isStrict = run.strict === true;
  }

  get isOver(): boolean {
    return this.#violation !== undefined;
  }
  /** The ensemble could not go on, through no fault of its servers. */
  get hasStalled(): boolean {
    return this.#stall !== undefined;
  }

  readonly report: ReportViolation = (invariant, found, when) => {
    if (this.isOver) return;
    const exception = this.#excuse(invariant, found);
    if (exception !== undefined && !exception.endsRun) return;
    this.#violation = this.#violationOf(invariant, found, when);
    if (exception !== undefined) this.#stall = this.#violation;
  };

  /** Ends the run, whatever its faults have waived. */
  readonly reportUnexcused: ReportViolation = (invariant, found, when) => {
    this.#violation ??= this.#violationOf(invariant, found, when);
  };

  readonly reportStep: ReportStep = (invariant, found, countsQuorum = false) => {
    if (countsQuorum || STEP_RULES.includes(invariant)) this.report(invariant, found);
    else this.reportWrongStep(invariant, found);
  };

  readonly reportWrongStep: ReportViolation = (invariant, found) => {
    if (this.#run.failFast === true) return this.report(invariant, found);
    if (this.isOver || this.#excuse(invariant, found) !== undefined) return;
    this.#wrongStep ??= this.#violationOf(invariant, found);
    this.#run.stopChecks?.();
  };

  /** Wrong state that has done no harm yet. The run and its checks go on, and it is the verdict if they find nothing. */
  readonly reportLatent: ReportViolation = (invariant, found) => {
    this.#latent ??= this.#violationOf(invariant, found);
  };

  /** Runs the checks of the final history. They also follow a violation of liveness, because they may show its cause. */
  checkHistory(check: (hasStalled: boolean) => void): void {
    const stalled = this.#violation;
    if (stalled !== undefined && stalled.invariant !== "L1" && stalled !== this.#stall) return;
    this.#violation = undefined;
    check(stalled !== undefined);
    this.#violation ??= stalled;
  }

  /** Runs a check that applies even to an ensemble that has stalled through no fault of its servers. */
  checkUnlessFailed(check: () => void): void {
    if (this.#unexcusedViolation() === undefined) this.checkHistory(check);
  }

  /** The fields of the run's report. Harm comes before a wrong step, and that before latent wrong state. */
  result(): Pick<Report, "violation" | "wrongStep"> {
    const harm = this.#unexcusedViolation() ?? this.#deferredViolation();
    const wrongStep = this.#wrongStep;
    if (harm === undefined) return { violation: wrongStep ?? this.#latent };
    if (wrongStep !== undefined && wrongStep.at <= harm.at) return { violation: harm, wrongStep };
    return { violation: harm };
  }

  /** The waivers, each with the violations that it covers. */
  withExcused({ givesUp }: Waivers): Waivers {
    const all = this.#isStrict ? [] : [...this.#excused.values()];
    return {
      givesUp: givesUp.map((one) => {
        const excused = all.filter(({ invariant }) => !mustHold({ givesUp: [one] }, invariant));
        return excused.length === 0 ? one : { ...one, excused };
      }),
    };
  }

  /** `when`: the time of the violating event, if that is over. V1 is an audit after a sample of the events. */
  #violationOf(invariant: InvariantId, found: Finding, when?: Micros): Violation {
    const at = when ?? this.#run.now();
    const violation = { invariant, what: found.text, at: toMillis(at), subjects: found.subjects };
    const isInEvent = this.#run.isRunning?.() === true && invariant !== "V1";
    const hasEvent = isInEvent || when !== undefined || found.action !== undefined;
    return hasEvent ? withViolatingEvent(violation, found, at) : violation;
  }

  #unexcusedViolation(): Violation | undefined {
    return this.#violation === this.#stall ? undefined : this.#violation;
  }

  /**
   * In a strict run, the violation of a server's own disk that a waiver covers counts only if nothing else fails: it
   * merely shows the fault, and would hide what the ensemble loses by it.
   */
  #deferredViolation(): Violation | undefined {
    if (!this.#isStrict) return undefined;
    const first = this.#excused.values().next().value;
    return first && { ...first, at: toMillis(this.#run.now()) };
  }

  /** Returns the first exception that covers the violation, and notes the violation if the report is to list it. */
  #excuse(invariant: InvariantId, { text, subjects }: Finding): Exception | undefined {
    const circumstances = this.#run.circumstancesAt?.(invariant, subjects);
    if (circumstances === undefined) return undefined;
    const reported: Reported = { ...circumstances, invariant, subjects };
    const exception = EXCEPTIONS.find((one) => this.#allows(one, invariant) && covers(one, reported));
    if (exception !== undefined && this.#lists(exception) && !this.#excused.has(invariant))
      this.#excused.set(invariant, { invariant, what: text, subjects });
    return exception;
  }

  /** A strict run still excuses a server's own disk at first; see `#deferredViolation`. */
  #allows({ evenIfStrict }: Exception, invariant: InvariantId): boolean {
    return !this.#isStrict || evenIfStrict === true || PER_SERVER.includes(invariant);
  }

  #lists({ waiver, isListed }: Exception): boolean {
    return waiver !== undefined || (isListed === true && !this.#isStrict);
  }
}

function covers({ invariants, waiver, applies = () => true }: Exception, reported: Reported): boolean {
  if (!invariants.includes(reported.invariant)) return false;
  if (waiver === undefined) return applies(reported, []);
  const holdsForEveryServer = reported.voters === undefined;
  return reported.givesUp.some(
    ({ what, hosts }) => what === waiver && (holdsForEveryServer || applies(reported, hosts)),
  );
}

function toMillis(time: Micros): number {
  return Math.floor(time / MICROS_PER_MILLI);
}
