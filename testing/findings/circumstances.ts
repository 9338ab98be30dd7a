/** What had happened to a process, and to the hosts around it, when an error ended it. */
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Strike } from "../../sim/faults/fault-log.ts";
import { formatEffect } from "../../sim/faults/table.ts";
import type { RunView } from "../state/run-view.ts";
import type { Loss, Situation, Turn } from "../runtime/deliveries.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import { TIMEOUT_MIN } from "../runtime/process-actor.ts";
import { POLL_MAX } from "../runtime/timers.ts";
import type { RunCoverage } from "../state/run-coverage.ts";
import { TEST } from "../process/simulated-process.ts";

type Run = RunView & { readonly coverage: RunCoverage; abandonedSessions(): readonly unknown[] };
type TimerTurn = Extract<Turn, { kind: "timer" }>;

/** The time to elect a leader and to connect again. */
const RECOVERY: Millis = 500;
const LOSSES: Readonly<Record<Loss["kind"], string>> = {
  connection: "it lost its connection to ZooKeeper",
  session: "its session expired",
  peer: "it lost a connection to another process",
  lock: "a recipe reported a loss",
};

const toMillis = (time: number): Millis => Math.floor(time / MICROS_PER_MILLI);

export class Circumstances {
  readonly actor: ProcessActor;
  /** The process is handling SIGTERM. */
  readonly isStopping: boolean;
  readonly #run: Run;

  constructor(run: Run, actor: ProcessActor, isStopping: boolean) {
    this.#run = run;
    this.actor = actor;
    this.isStopping = isStopping;
  }

  get hasFaults(): boolean {
    return this.#run.coverage.hasFaults;
  }
  /** Since its start, the process has had a loss, or has been told to stop. */
  get wasDisturbed(): boolean {
    return this.actor.deliveries.lastLoss !== undefined || this.isStopping || this.isReplyOverdue;
  }
  /** A generated outage of the ensemble, or the recovery from it, is under way, and the process has had no reply in it. */
  get isCutOff(): boolean {
    const { outage, outageUntil } = this.#run.coverage.timing;
    if (outage === undefined || this.#run.now > outageUntil || this.actor.name === TEST) return false;
    return this.actor.now - this.actor.deliveries.repliedAt >= this.#run.now - toMillis(outage.at) - POLL_MAX;
  }
  get isReplyOverdue(): boolean {
    return this.actor.calls.hasWaited(TIMEOUT_MIN / 2);
  }
  get hasJustResumed(): boolean {
    return Math.abs(this.#run.now - toMillis(this.actor.host.resumedAt)) <= POLL_MAX;
  }
  /** In this turn the process has read a wall clock that was set back, and has not caught up yet. */
  get hasReadEarlierTime(): boolean {
    const { name, now, readings } = this.actor;
    const isBehind = ({ fault, at }: Strike): boolean =>
      fault.kind === "stepWall" && fault.host === name && this.#run.now <= toMillis(at) - fault.by;
    return readings.wallReadAt === now && this.#strikes.some(isBehind);
  }

  /** The situation in which `error` arose, as far as the runtime knows. */
  originOf(error: unknown): Situation {
    const { deliveries } = this.actor;
    return deliveries.aborts.get(error) ?? deliveries;
  }

  /** For how long nothing had been disturbed when the timer fired. Any host counts, since processes wait for each other. */
  calmBefore(timer: TimerTurn): Millis {
    const firedAt = this.#run.now - (this.actor.now - timer.at);
    const expiryDelay = this.#expiryDelay;
    const ends = this.#strikes
      .filter(({ at }) => toMillis(at) <= firedAt)
      .map((one) => this.#endOfEffects(one, expiryDelay));
    return Math.max(0, firedAt - ends.reduce((a, b) => Math.max(a, b), -Infinity));
  }

  /** The facts for a warning, as in "40 ms after its session expired". */
  describe(error: unknown): string {
    const { turn } = this.originOf(error);
    if (turn.kind === "timer" && (turn.isLimit || turn.delay >= TIMEOUT_MIN)) {
      const calm = Math.round(Math.min(turn.delay, this.calmBefore(turn)));
      const timer = `${turn.isLimit ? "time limit" : "timer"} of ${turn.delay} ms`;
      if (calm > 0) return `after a ${timer}, in whose last ${calm} ms no fault delayed anything`;
    }
    if (this.isStopping) return "while it handled SIGTERM";
    const { now, deliveries } = this.actor;
    const { lastLoss } = deliveries;
    if (lastLoss !== undefined) return `${Math.round(now - lastLoss.at)} ms after ${LOSSES[lastLoss.kind]}`;
    const last = this.#strikes.findLast(({ fault }) => this.#run.coverage.hits.has(fault));
    if (last === undefined) return "without having lost a connection";
    return `${this.#run.now - toMillis(last.at)} ms after the fault "${formatEffect(last.fault)}"`;
  }

  get #strikes(): readonly Strike[] {
    return this.#run.backend.faultLog.strikes;
  }

  /** A session that its client has given up in an outage keeps its nodes for up to a whole timeout afterwards. */
  get #expiryDelay(): Millis {
    const run = this.#run;
    if (run.backend.expiries === 0 && run.abandonedSessions().length === 0) return 0;
    return Math.max(0, ...run.supervisors.flatMap(({ sessions }) => [...sessions.values()]));
  }

  #endOfEffects({ fault, at, until }: Strike, expiryDelay: Millis): Millis {
    const run = this.#run;
    const end = toMillis(until);
    if (fault.kind === "heal" || fault.kind === "drift" || fault.kind === "stepWall") return -Infinity;
    if (fault.kind === "slow") return end + fault.by;
    if (!("host" in fault) || !run.clients.includes(fault.host)) return end + RECOVERY + expiryDelay;
    if (fault.kind !== "crash" && fault.kind !== "stop") return end;
    // The nodes of a process stay until its session expires. Its own exit is logged as a crash too.
    const session = Math.max(0, ...run.supervisorOf(fault.host).sessions.values());
    return Math.max(run.coverage.hits.has(fault) || end < Infinity ? end : 0, toMillis(at) + session) + RECOVERY;
  }
}
