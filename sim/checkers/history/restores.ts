/**
 * Checks that a restore from a backup takes effect at most once, consistently with its reply, and undoes no write that
 * was sent after it had ended (invariant B1).
 */
import type { RestoreCall } from "../../workload/admin.ts";
import type { Call } from "../../workload/history.ts";
import { isWrite } from "../../workload/history.ts";
import { REFUSALS_WITHOUT_TXN } from "./writes.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";
import type { Restored } from "./txns.ts";

export function checkRestores(
  restores: readonly RestoreCall[],
  calls: readonly Call[],
  tookEffect: (zxid: number, restore: RestoreCall) => boolean,
  report: ReportViolation,
): Restored[] {
  const restored: Restored[] = [];
  for (const restore of restores) {
    const { client, server, backup, stored, outcome, ended } = restore;
    const subject = finding`${{ host: client }}'s restore at ${{ host: server }}`;
    if (stored.length > 1)
      report("B1", finding`${subject} was stored twice, as ${{ zxid: stored[0]! }} and ${{ zxid: stored[1]! }}`);
    const zxid = stored.find((each) => tookEffect(each, restore));
    if (zxid === undefined) {
      if (outcome?.kind === "restored") report("B1", finding`${subject} succeeded, but is not in the history`, ended);
      continue;
    }
    restored.push({ zxid, backup });
    if (outcome?.kind === "refused" || outcome?.kind === "failed")
      report("B1", finding`${subject} was answered "${outcome.reason}", but took effect as ${{ zxid }}`, ended);
    // A lagging server gives its own zxid with a refusal, which no restore can undo.
    const undone = calls.find(
      (call) =>
        call.asked > ended &&
        call.zxid > 0 &&
        call.zxid < zxid &&
        isWrite(call.request) &&
        !REFUSALS_WITHOUT_TXN.has(call.err),
    );
    if (undone === undefined) continue;
    const write = finding`${{ host: undone.client }}'s write ${{ zxid: undone.zxid }}`;
    report("B1", finding`${subject} undid ${write}, which was sent after the restore had ended`, undone.answered);
  }
  return restored.sort((a, b) => a.zxid - b.zxid);
}
