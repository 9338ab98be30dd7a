/**
 * Decides which failures a generated outage excuses. Correct code may give up in an outage that its test has not asked for,
 * so such a failure becomes a warning (run/giving-up.ts). These failures always count:
 *
 * - a verdict, a final check, and a programming error;
 * - a condition that has not read a clock, and so states no deadline;
 * - a failure of the body, once it has read ZooKeeper after a `world.settle` in or after the long outage;
 * - an ordinary error of a process that has had a reply since the long outage, unless it is a lost connection or session.
 *
 * `Excuse` lists what remains. A designed fallback and a swallowed error can be the same program, so no further rule could
 * decide the undecided failures.
 */
import type { Millis } from "../../core/actor.ts";
import {
  chainOf,
  isBug,
  isLoss,
  isPrecondition,
  isProgrammingError,
  isTimeoutOfWait,
  reportsLoss,
} from "../base/errors.ts";
import { matchKnown } from "../base/known.ts";
import type { Violation } from "../base/violation.ts";
import { DEFAULT_SESSION } from "../faults/faults.ts";
import { TEST } from "../process/simulated-process.ts";
import type { Origin } from "../runtime/origin.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import { running } from "../runtime/process-actor.ts";
import type { RunPlan } from "../state/plan.ts";
import type { RunCoverage } from "../state/run-coverage.ts";
import type { RunView } from "../state/run-view.ts";
import type { CallPoint } from "../../sim/faults/when.ts";
import { Circumstances } from "./circumstances.ts";
import { unexplainedIn } from "./explained.ts";

/** What has failed. */
export type Source =
  /** `reportViolation`, `return false`, `exclusive` or `linearizable`. */
  | { readonly kind: "verdict" }
  /** A check that is repeated throughout the run, such as `always`. */
  | { readonly kind: "condition"; readonly hasReadClock: boolean; readonly declared: Origin | undefined }
  /** A process, or the body, has thrown. */
  | { readonly kind: "process"; readonly actor: ProcessActor }
  /** The simulator has reached its limit of events. */
  | { readonly kind: "event limit" }
  /** A check at the end of the run. */
  | { readonly kind: "final" };

export const VERDICT: Source = { kind: "verdict" };
export const FINAL: Source = { kind: "final" };

export type Excuse =
  /** An outage of the ensemble explains the ordinary error of a process, or the timeout of its wait. */
  | { readonly kind: "gave up"; readonly process: string }
  /** An ordinary error in the outage for a `setTimeout` of a module, which tests from before 0.6 do not expect. */
  | { readonly kind: "gave up at timeout"; readonly process: string; readonly timer: CallPoint }
  /** Any other failure in the long outage, from the end of the ordinary fault period until the end of the recovery. */
  | { readonly kind: "undecided" };

export interface Failure {
  readonly violation: Violation;
  readonly source: Source;
  readonly excuse: Excuse | undefined;
}

interface Run extends RunView {
  readonly plan: RunPlan;
  readonly coverage: RunCoverage;
  readonly timeouts: { readonly moduleOutage: CallPoint | undefined };
  abandonedSessions(): readonly unknown[];
}

/** What the body has done since the long outage began. The time is on its own clock. */
type Body =
  | { readonly has: "not settled" }
  | { readonly has: "settled"; readonly at: Millis }
  | { readonly has: "read" };

/** Another build may reach the same failure so much earlier. */
const RECORDED_DRIFT: Millis = 1000;

export class Excuses {
  readonly #run: Run;
  #body: Body = { has: "not settled" };

  constructor(run: Run) {
    this.#run = run;
  }

  /** The end of the time in which a failure can be undecided. */
  get recoveredAt(): Millis {
    return this.#run.coverage.timing.recoveredAt(this.#run.scaled(DEFAULT_SESSION));
  }

  /** `world.settle` has returned. */
  noteSettled(): void {
    const { coverage, testActor } = this.#run;
    if (this.#body.has === "not settled" && coverage.timing.longOutage !== undefined && this.#isBodyRunning)
      this.#body = { has: "settled", at: testActor.now };
  }
  /** The state of the servers was read without a client, as with `world.tree`. */
  noteRead(): void {
    if (this.#body.has === "settled" && this.#isBodyRunning) this.#body = { has: "read" };
  }

  /** Undefined if the failure counts. Call it at the time of the failure. */
  excuseFor(violation: Violation, source: Source): Excuse | undefined {
    const { coverage, timeouts, plan } = this.#run;
    if (coverage.timing.outage === undefined && timeouts.moduleOutage === undefined) return undefined;
    // These end their run in ways of their own.
    if (isPrecondition(violation.error) || matchKnown(plan.known ?? [], violation) !== undefined) return undefined;
    switch (source.kind) {
      case "verdict":
      case "final":
        return undefined;
      case "condition":
        return source.hasReadClock ? this.#ifUndecided(violation) : undefined;
      case "event limit":
        return this.#ifUndecided(violation);
      case "process":
        return this.#excuseProcess(violation, source.actor);
    }
  }

  #excuseProcess(violation: Violation, actor: ProcessActor): Excuse | undefined {
    const { error } = violation;
    const process = actor.name;
    if (process === TEST && this.#hasBodyRead) return undefined;
    // An assertion may be about a deadline or a fallback from the time of the outage.
    if (!isBug(error) && !reportsLoss(error) && this.#hasReplyAfterOutage(actor)) {
      // An error with a loss as its cause may only pass that loss on, or may report the damage that it has done.
      return isLoss(error) ? this.#ifUndecided(violation) : undefined;
    }
    if (this.#isExplained(violation, actor)) return { kind: "gave up", process };
    return this.#ifUndecided(violation) ?? this.#ifAtModuleTimeout(error, process);
  }

  #isExplained({ error, at }: Violation, actor: ProcessActor): boolean {
    const { outage, outageUntil } = this.#run.coverage.timing;
    if (outage === undefined || at > outageUntil) return false;
    const circumstances = new Circumstances(this.#run, actor, false);
    return isBug(error)
      ? circumstances.isCutOff && chainOf(error).some(isTimeoutOfWait)
      : unexplainedIn(error, circumstances).length === 0;
  }

  #ifUndecided(violation: Violation): Excuse | undefined {
    const { at, error } = violation;
    if (this.#run.coverage.timing.longOutage?.hasOutlastedPeriod(at) !== true || at > this.recoveredAt)
      return undefined;
    return isProgrammingError(error) || this.#isRecorded(violation) ? undefined : { kind: "undecided" };
  }

  #ifAtModuleTimeout(error: unknown, process: string): Excuse | undefined {
    const timer = this.#run.timeouts.moduleOutage;
    if (timer === undefined || process === TEST || isBug(error)) return undefined;
    return { kind: "gave up at timeout", process, timer };
  }

  /** The test has asked for a saved run, and this is the failure of that run. */
  #isRecorded({ property, at }: Violation): boolean {
    const { recorded } = this.#run.plan;
    return recorded?.property === property && recorded.at <= this.recoveredAt && at >= recorded.at - RECORDED_DRIFT;
  }

  #hasReplyAfterOutage({ now, deliveries }: ProcessActor): boolean {
    const { longOutage } = this.#run.coverage.timing;
    return longOutage !== undefined && now - deliveries.repliedAt < this.#run.now - longOutage.end;
  }

  get #hasBodyRead(): boolean {
    const body = this.#body;
    return body.has === "settled" ? this.#run.testActor.deliveries.repliedAt > body.at : body.has === "read";
  }

  /** Conditions run on the body's host too. */
  get #isBodyRunning(): boolean {
    return running() === this.#run.testActor && !this.#run.backend.runtime.isObserving;
  }
}
