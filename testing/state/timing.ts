/** Measures how one run uses time: how long its jobs work, and which timers its processes wait for. */
import type { Millis } from "../../core/actor.ts";
import type { CallPoint } from "../../sim/faults/when.ts";
import { POLL_MAX } from "../runtime/timers.ts";
import { TEST } from "../process/simulated-process.ts";
import { durationOf } from "../faults/written-faults.ts";
import type { FaultPeriod, LongOutage } from "./long-outage.ts";
import type { RunView } from "./run-view.ts";
import type { Fault } from "../../sim/faults/table.ts";
import type { Strike } from "../../sim/faults/fault-log.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";

/** The faults that have struck, and those that the test has not written. */
type Faults = { readonly hits: Iterable<Fault>; readonly generated: { has(fault: Fault): boolean } };

/** After an outage, the time for a client that the code has abandoned to connect. */
const RECOVERY: Millis = 2000;
const BACKOFF_FACTOR_MAX = 5;

export interface Timeout {
  readonly when: CallPoint;
  readonly role: string;
  readonly delay: Millis;
  /** The world's time when it was set. */
  readonly at: Millis;
  readonly isAfterFault: boolean;
  /** The call that it limits; empty if it was only cancelled. */
  readonly call: string;
  /** The hosts that its process waits for. */
  readonly peers: readonly string[];
}

export interface PendingTimer {
  /** The role of the process that set it. */
  readonly role: string;
  readonly delay: Millis;
  /** The process is a service, so the run does not wait for the timer. */
  readonly isOfService: boolean;
}

/** Times count from the start of the fault period. */
export class Timing {
  /** When the body and all jobs had finished. With services, not before the end of the fault period. */
  workedFor: Millis = 0;
  /** When the last process was first started. */
  lastStart: Millis = 0;
  hasServices = false;
  /** The periodic timers, and those that keep a process running, at the healing and at the end of the run. */
  readonly timers: PendingTimer[] = [];
  /** The other timers of services: one-time timers on which their code has called `unref`. */
  readonly backgroundTimers: PendingTimer[] = [];
  /** The test may expect faults to have healed after the default period, so a longer one could fail it wrongly. */
  countsOnHealing = false;
  /** The world's time at the start of the fault period. */
  from: Millis = 0;
  /** Before any fault prolongs it. */
  period: FaultPeriod = { length: Infinity, ordinary: Infinity, isExplicit: false };
  /** The world's time until which a generated fault may last, if the test has set a period. */
  generatedUntil: Millis = 0;
  /** The world's time when the faults first healed. */
  firstHealedAt: Millis = Infinity;
  /** The timeouts that processes set until then. */
  readonly timeouts: Map<CallPoint, Timeout> = new Map();
  /** The generated outage of the ensemble. */
  outage: Strike | undefined;
  /** Set if that is the long outage, and not a restart of all servers. */
  longOutage: LongOutage | undefined;
  /** The world's time when the generated outages, and the recovery from them, will be over. */
  outageUntil: Millis = 0;
  /** The same, without the timers that a process has set after a server had answered it again. */
  #recoveryUntil: Millis = 0;
  #lastDeadline: Millis = 0;

  processStarted(now: Millis): void {
    this.lastStart = now - this.from;
  }
  outageEnds(at: Millis): void {
    this.outageUntil = Math.max(this.outageUntil, at + RECOVERY);
    this.#recoveryUntil = Math.max(this.#recoveryUntil, at + RECOVERY);
  }
  /** When the recovery from the long outage ends. After an early healing, an attempt to connect may take a `session`. */
  recoveredAt(session: Millis): Millis {
    return Math.min(this.#recoveryUntil, this.firstHealedAt + session + RECOVERY);
  }
  /** Backoff grows with the outage of the ensemble, so recovery includes the timers that were set since it began. */
  allowForBackoff({ now, supervisors, backend }: RunView): boolean {
    if (this.outage === undefined) return false;
    const age = Math.ceil(now - this.outage.at / MICROS_PER_MILLI);
    for (const { process, sessions } of supervisors.filter((one) => one.process.actor!.alive)) {
      const actor = process.actor!;
      // A client without timeouts of its own waits for TCP, whose delays double.
      const isStale = [...sessions.keys()].some((id) => actor.sessions.isConnected(id) && !backend.mayHaveSession(id));
      if (isStale || actor.calls.hasWaited(RECOVERY)) this.outageEnds(now + age);
      const sinceEnd = now - (this.longOutage?.end ?? now);
      const isBack = actor.now - actor.deliveries.repliedAt < sinceEnd;
      for (const { at, delay, every } of actor.timers) {
        const left = Math.ceil(at - actor.now);
        if (every || delay - left > age || delay > BACKOFF_FACTOR_MAX * age) continue;
        if (isBack && delay - left < sinceEnd) this.outageUntil = Math.max(this.outageUntil, now + left + RECOVERY);
        else this.outageEnds(now + left);
      }
    }
    return this.outageUntil > now;
  }
  /** The body waits for a condition with a time limit of its own choice. */
  bodyWaitsUntil(deadline: Millis): void {
    this.#lastDeadline = Math.max(this.#lastDeadline, deadline);
  }

  /** The body sleeps or has set a time limit, so it may expect the faults to have healed. */
  isBodyTimed({ now, testActor }: RunView): boolean {
    const sleeps = [...testActor.timers].some(({ ref, delay }) => ref && delay > POLL_MAX);
    return sleeps || this.#lastDeadline > now;
  }

  noteTimers(runner: RunView): void {
    for (const { process, role, isService } of runner.supervisors) {
      if (role === TEST || !process.actor!.alive || (process.ended && !isService)) continue;
      for (const { delay, ref, every, isBackground } of process.actor!.timers) {
        if (ref || every !== undefined) this.timers.push({ role, delay, isOfService: isService });
        else if (isService && isBackground === true) this.backgroundTimers.push({ role, delay, isOfService: true });
      }
    }
  }

  /** Called when the body and all jobs have finished. */
  noteEnd(runner: RunView & { readonly coverage: Faults }, defaultPeriod: Millis): void {
    this.workedFor = runner.now - this.from;
    this.hasServices = runner.supervisors.some(({ isService }) => isService);
    const { timers, now } = runner.testActor;
    const waitedUntil = Math.max(this.#lastDeadline, runner.now - (now - timers.wokeAt)) - this.from;
    const { hits, generated } = runner.coverage;
    // A body that sleeps only to start a process later checks nothing at a set time.
    this.countsOnHealing =
      waitedUntil > Math.max(defaultPeriod - 1, this.lastStart + 1) ||
      runner.healedAt - this.from < defaultPeriod ||
      [...hits].some((fault) => !generated.has(fault) && durationOf(fault, runner.clients) > defaultPeriod);
  }
}
