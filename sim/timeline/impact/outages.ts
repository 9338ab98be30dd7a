/**
 * Finds the periods in which no write could commit: either no leader had a quorum, or commits stalled until the leader
 * or the clients gave up. Any other stall is only slow. No period contains a commit.
 */
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { Strike } from "../../faults/fault-log.ts";
import type { Fault } from "../../faults/table.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { Disks, RunEvent, TxnStep } from "../event-log.ts";
import type { StalledWrites } from "./stalled-writes.ts";
import type { QuorumState } from "./write-quorum.ts";
import { stallLimitOf, WriteQuorum } from "./write-quorum.ts";

/** `until` is Infinity if the period has not ended. */
export interface Period {
  readonly from: Micros;
  readonly until: Micros;
}

/** `events` are those up to `end`. */
export function outagesOf(
  scenario: Scenario,
  events: readonly RunEvent[],
  strikes: readonly Strike[],
  disks: Disks,
  writes: StalledWrites,
  end: Micros,
): Period[] {
  const quorum = new WriteQuorum(scenario, disks);
  const outages = new Outages(scenario, quorum, writes);
  const changes = strikes
    .filter(({ at, until }) => until > at)
    .flatMap(({ at, until, fault }) => [
      { at, fault, change: 1 },
      { at: until, fault, change: -1 },
    ]);
  const all = [...events, ...changes.filter(({ at }) => at <= end)].sort((a, b) => a.at - b.at);
  for (const [i, one] of all.entries()) {
    if ("change" in one) outages.onFault(one.at, one.fault, one.change);
    else outages.on(one);
    if (all[i + 1]?.at !== one.at) outages.checkQuorum(one.at);
  }
  // The wait for the first leader is no outage, unless a fault falls into it, or the run gives up on it.
  const firstFaultAt = strikes.find(({ at, fault }) => at < end && fault.kind !== "heal")?.at ?? Infinity;
  const isPastCalm = end > scenario.calmAt * MICROS_PER_MILLI;
  return outages
    .finish(end)
    .filter(({ from, until }) => from > 0 || firstFaultAt < until || (until === Infinity && isPastCalm));
}

class Outages {
  readonly #quorum: WriteQuorum;
  readonly #stallLimit: Micros;
  /** The first and the last step of a txn. */
  readonly #steps: readonly [TxnStep, TxnStep];
  readonly #periods: Period[] = [];
  readonly #isStandalone: boolean;
  /** How many faults make a standalone server discard the txns that it cannot log. */
  #obstacles = 0;
  #committedAt: Micros = -1;
  readonly #writes: StalledWrites;
  /** Since when no quorum has been present, and the worst state in that time. */
  #withoutQuorum: { readonly since: Micros; worst: QuorumState } | undefined = { since: 0, worst: "absent" };
  /** The leader's newest uncommitted txn, and since when it has had one and has committed none. */
  #waiting: { readonly zxid: number; readonly since: Micros } | undefined;

  constructor(scenario: Scenario, quorum: WriteQuorum, writes: StalledWrites) {
    this.#writes = writes;
    this.#quorum = quorum;
    this.#stallLimit = stallLimitOf(scenario) * MICROS_PER_MILLI;
    this.#isStandalone = scenario.standalone === true;
    this.#steps = this.#isStandalone ? ["logged", "durable"] : ["proposed", "committed"];
  }

  on(event: RunEvent): void {
    const { leader } = this.#quorum;
    this.#quorum.on(event);
    if (this.#quorum.leader !== leader) this.#abandonWait(event.at);
    if (event.kind !== "txn" || event.host !== leader) return;
    const [first, last] = this.#steps;
    if (event.step === first) this.#waiting = { zxid: event.zxid, since: this.#waiting?.since ?? event.at };
    if (event.step === last) this.#onCommit(event.at, event.zxid);
  }

  /** A fault begins (1) or ends (-1). */
  onFault(at: Micros, fault: Fault, change: number): void {
    this.#quorum.onFault(fault, change);
    if (!this.#isStandalone || fault.kind !== "diskFull") return;
    this.#obstacles += change;
    if (this.#obstacles === 0) this.#abandonWait(at);
  }

  checkQuorum(at: Micros): void {
    const { state } = this.#quorum;
    if (state !== "present") {
      this.#withoutQuorum ??= { since: at, worst: state };
      if (state === "absent") this.#withoutQuorum.worst = state;
    } else if (this.#withoutQuorum !== undefined) {
      const { since, worst } = this.#withoutQuorum;
      const isOnlySlow = worst === "delayed" && this.#writes.haveOutlasted(at) && !this.#failsWrites(since, at);
      if (!isOnlySlow) this.#add(since, at);
      this.#withoutQuorum = undefined;
    }
  }

  finish(end: Micros): Period[] {
    if (this.#withoutQuorum !== undefined) this.#add(this.#withoutQuorum.since, Infinity);
    if (this.#waiting !== undefined && this.#failsWrites(this.#waiting.since, end))
      this.#add(this.#waiting.since, Infinity);
    return this.#periods;
  }

  #onCommit(at: Micros, zxid: number): void {
    const waiting = this.#waiting;
    if (waiting !== undefined && this.#failsWrites(waiting.since, at)) this.#add(waiting.since, at);
    this.#waiting = waiting !== undefined && waiting.zxid > zxid ? { zxid: waiting.zxid, since: at } : undefined;
    if (this.#withoutQuorum !== undefined) {
      // ACKs that were on their way can still commit a txn. A delayed quorum that commits is only slow.
      const { since, worst } = this.#withoutQuorum;
      if (worst === "absent" ? this.#isStall(since, at) : this.#failsWrites(since, at)) this.#add(since, at);
      this.#withoutQuorum = { since: at, worst: this.#quorum.state };
    }
    this.#committedAt = at;
  }

  #failsWrites(from: Micros, until: Micros): boolean {
    return this.#writes.haveFailed(from, until, this.#stallLimit);
  }

  /** The leader will not commit the txns that wait. */
  #abandonWait(at: Micros): void {
    if (this.#waiting !== undefined && this.#isStall(this.#waiting.since, at)) this.#add(this.#waiting.since, at);
    this.#waiting = undefined;
  }

  #isStall(from: Micros, until: Micros): boolean {
    return until - from >= this.#stallLimit;
  }

  /** Periods are added in the order of their ends. Those that overlap, or touch without a commit, become one. */
  #add(from: Micros, until: Micros): void {
    const last = this.#periods.at(-1);
    if (last !== undefined && (last.until > from || (last.until === from && from !== this.#committedAt))) {
      this.#periods.pop();
      this.#add(Math.min(last.from, from), until);
    } else if (until > from) this.#periods.push({ from, until });
  }
}
