/** Sorts the protocol events of all server processes by one clock after a run, for the checkers. */
import { Reader } from "../../core/jute/reader.ts";
import type { TxnEntry } from "../../core/protocol/txns.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import { Agreement } from "../../sim/checkers/agreement.ts";
import type { Checker } from "../../sim/checkers/checker.ts";
import { Following } from "../../sim/checkers/following.ts";
import { OneLeader } from "../../sim/checkers/one-leader.ts";
import { CrashRecovery } from "../../sim/checkers/recovery.ts";
import type { Micros } from "../../sim/base/time.ts";
import { checkHistory, rulesOf } from "../../sim/checkers/history/check-history.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import type { ClientHistory } from "../../sim/workload/history.ts";
import type { Logs } from "./txn-logs.ts";
import { monotonicMicros } from "../servers/messages.ts";
import type { Observer } from "../../sim/faults/fact-listener.ts";
import type { ReportViolation } from "../../sim/base/finding.ts";
import { finding } from "../../sim/base/finding.ts";

interface Event {
  readonly at: Micros;
  readonly deliver: (observer: Observer) => void;
}

export interface CheckInput {
  readonly scenario: Scenario;
  /** Its times count from `began`. */
  readonly history: ClientHistory;
  readonly logs: Logs;
  readonly began: Micros;
  /** The last zxid to check. */
  readonly tip: number;
  readonly report: ReportViolation;
}

export interface Checked {
  /** How many checks were made, by invariant. */
  readonly premises: ReadonlyMap<string, number>;
  readonly txns: readonly TxnEntry[];
}

export class OrderedEvents {
  readonly #events: Event[] = [];
  #end: Micros = Infinity;
  /** When each server made which epoch its currentEpoch. */
  readonly #adopted: { readonly at: Micros; readonly host: string; readonly epoch: number }[] = [];

  /** `at`: by the monotonic clock that all processes share. */
  add(at: Micros, deliver: Event["deliver"]): void {
    if (at < this.#end) this.#events.push({ at, deliver });
  }
  /** Ignores all later events, such as the servers' shutdown. */
  close(): void {
    this.#end = monotonicMicros();
  }

  /** Delivers the events in order. `at` gets each event's time first, counted from `began`; earlier events get 0. */
  deliver(began: Micros, observers: readonly Observer[], at: (instant: Micros) => void): void {
    this.#events.sort((one, other) => one.at - other.at);
    for (const event of this.#events) {
      at(Math.max(0, event.at - began));
      for (const observer of observers) event.deliver(observer);
    }
  }

  /** Checks the events against each other, the logs and the client history, but not against disks or memory. */
  check({ scenario, history, logs, began, tip, report }: CheckInput): Checked {
    const agreement = new Agreement(report, scenario.ensemble.initialCounter);
    const following = new Following(report, agreement);
    // The checkers that need no access to disks or memory, in order of dependency.
    const checkers: readonly Checker[] = [
      new OneLeader(report),
      agreement,
      following,
      new CrashRecovery(report, agreement),
    ];
    let now: Micros = 0;
    const epochs: Observer = { onAdopted: (host, epoch) => void this.#adopted.push({ at: now, host, epoch }) };
    this.deliver(began, [...checkers, epochs], (instant) => (now = instant));
    const premises = new Map(checkers.map(({ name, premises: times }) => [name, times]));
    const chain = agreement.historyUpTo(tip, logs.payloads);
    if (chain === undefined) {
      report("I6", finding`the history up to ${{ zxid: tip }} cannot be reconstructed`);
      return { premises, txns: [] };
    }
    this.#assignSyncEpochs(history);
    const txns = chain.map((zxid): TxnEntry => readTxnEntry(new Reader(logs.payloads.get(zxid)!))!);
    const checked = checkHistory(history, txns, { ...rulesOf(scenario), report });
    for (const [name, times] of checked.premises) premises.set(name, times);
    return { premises, txns };
  }

  /**
   * Assigns each sync the epoch that its server had when it was sent. The server may be in a later one by the time of
   * the reply, and sync guarantees nothing about that one.
   */
  #assignSyncEpochs(history: ClientHistory): void {
    for (const call of history.calls) {
      if (call.request.op !== "sync") continue;
      const before = this.#adopted.findLast(({ host, at }) => host === call.server && at <= call.asked);
      call.epoch = before?.epoch ?? 0;
    }
  }
}
