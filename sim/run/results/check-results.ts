/** Checks what the clients have seen against the committed history, of an ensemble or of a standalone server. */
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import type { ReportViolation } from "../../base/finding.ts";
import type { Health } from "../../checkers/health.ts";
import type { Checked } from "../../checkers/history/check-history.ts";
import { checkHistory } from "../../checkers/history/check-history.ts";
import type { Terms } from "../../checkers/history/expiry.ts";
import { checkExpiry } from "../../checkers/history/expiry.ts";
import { checkRestores } from "../../checkers/history/restores.ts";
import { checkSessionMoves } from "../../checkers/history/session-moves.ts";
import type { Staleness } from "../../checkers/history/timeliness.ts";
import { checkTimeliness } from "../../checkers/history/timeliness.ts";
import type { HistoryOptions } from "../../checkers/history/txns.ts";
import { checkListeners } from "../../checkers/library/listeners.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { Admin, RestoreCall } from "../../workload/admin.ts";
import type { Call, ClientHistory } from "../../workload/history.ts";
import type { Observation } from "../../workload/library/caller-log.ts";

/** The requests of a run. */
export interface Workload {
  readonly scenario: Scenario;
  readonly history: ClientHistory;
  readonly admin: Admin;
}

/** What the servers have committed so far, and the rules that apply to it. */
export interface Committed {
  /** The zxids of the txns and the restores, in order. */
  readonly chain: readonly number[];
  readonly txns: readonly TxnEntry[];
  /** Whether the restore, which its server has stored as `zxid`, is in the history. */
  readonly tookEffect: (zxid: number, restore: RestoreCall) => boolean;
  readonly rules: Omit<HistoryOptions, "restored" | "report">;
  readonly terms: Terms;
  readonly health: Health;
  readonly staleness: Staleness;
}

export interface CheckedResults extends Checked {
  /** A listener was set before a restore, so its check has ended there. */
  readonly hasOldListener: boolean;
}

/** It only reads, so it can be called at any time. A request without a reply so far may or may not have taken effect. */
export function checkResults(workload: Workload, committed: Committed, report: ReportViolation): CheckedResults {
  const { scenario, history, admin } = workload;
  const { chain, txns, terms, health, staleness } = committed;
  const restored = checkRestores(admin.restores, withoutLocalCloses(history.calls, txns), committed.tookEffect, report);
  const options = { ...committed.rules, restored, report };
  const checked = checkHistory(history, txns, options);
  const premises = new Map(checked.premises)
    .set("B1", admin.restores.length)
    .set("K2", checkListeners(history.callers, txns, options))
    .set("C8", checkTimeliness(history.calls, chain, terms.committed, staleness, report))
    .set("end of a silent session", checkExpiry(txns, history, terms, health, scenario, report));
  checkSessionMoves(txns, history, terms, report);
  const lastRestore = restored.at(-1)?.zxid ?? -Infinity;
  const isOld = (one: Observation): boolean => one.kind === "set" && one.listener.since < lastRestore;
  const hasOldListener = history.callers.some(({ observations }) => observations.some(isOld));
  return { model: checked.model, premises, hasOldListener };
}

/** The close of a local session has no txn. */
function withoutLocalCloses(calls: readonly Call[], txns: readonly TxnEntry[]): Call[] {
  const isLogged = ({ session, zxid }: Call): boolean =>
    txns.some(({ header }) => header.zxid === zxid && header.clientId === session);
  return calls.filter((call) => call.request.op !== "closeSession" || isLogged(call));
}
