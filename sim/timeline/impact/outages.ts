/**
 * Finds the periods in which no write could commit: either no leader had a quorum, or a txn waited for long and nothing
 * was committed meanwhile. No period contains a commit.
 */
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { Strike } from "../../faults/fault-log.ts";
import type { Fault } from "../../faults/table.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { Disks, RunEvent, TxnStep } from "../event-log.ts";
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
  end: Micros,
): Period[] {
  const quorum = new WriteQuorum(scenario, disks);
  const outages = new Outages(scenario, quorum);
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
  // The wait for the first leader is no outage, unless a fault falls into it.
  const firstFaultAt = strikes.find(({ at, fault }) => at < end && fault.kind !== "heal")?.at ?? Infinity;
  return outages.finish(end).filter(({ from, until }) => from > 0 || firstFaultAt < until);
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
  #withoutQuorumSince: Micros | undefined = 0;
  /** The leader's newest uncommitted txn, and since when it has had one and has committed none. */
  #waiting: { readonly zxid: number; readonly since: Micros } | undefined;

  constructor(scenario: Scenario, quorum: WriteQuorum) {
    this.#quorum = quorum;
    this.#stallLimit = stallLimitOf(scenario) * MICROS_PER_MILLI;
    this.#isStandalone = scenario.standalone === true;
    this.#steps = this.#isStandalone ? ["logged", "durable"] : ["proposed", "committed"];
  }

  on(event: RunEvent): void {
    const { leader } = this.#quorum;
    this.#quorum.on(event);
    if (this.#quorum.leader !== leader) this.#endWait(event.at);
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
    if (this.#obstacles === 0) this.#endWait(at);
  }

  checkQuorum(at: Micros): void {
    if (!this.#quorum.canCommit) this.#withoutQuorumSince ??= at;
    else if (this.#withoutQuorumSince !== undefined) {
      this.#add(this.#withoutQuorumSince, at);
      this.#withoutQuorumSince = undefined;
    }
  }

  finish(end: Micros): Period[] {
    if (this.#withoutQuorumSince !== undefined) this.#add(this.#withoutQuorumSince, Infinity);
    if (this.#waiting !== undefined && this.#isStall(this.#waiting.since, end))
      this.#add(this.#waiting.since, Infinity);
    return this.#periods;
  }

  #onCommit(at: Micros, zxid: number): void {
    const newest = this.#waiting?.zxid ?? 0;
    this.#endWait(at);
    if (newest > zxid) this.#waiting = { zxid: newest, since: at };
    if (this.#withoutQuorumSince !== undefined) {
      // ACKs that were on their way can still commit a txn.
      if (this.#isStall(this.#withoutQuorumSince, at)) this.#add(this.#withoutQuorumSince, at);
      this.#withoutQuorumSince = at;
    }
    this.#committedAt = at;
  }

  #endWait(at: Micros): void {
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
