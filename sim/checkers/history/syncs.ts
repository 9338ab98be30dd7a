/** Checks that a sync covers every write acknowledged before it was sent, listed in `call.known` (invariant C6). */
import { Code } from "../../../core/protocol/codes.ts";
import type { Call } from "../../workload/history.ts";
import type { Count } from "./txns.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** `isNoWrite` holds for the zxid at which an epoch began, with which the close of a local session may be answered. */
export function checkSyncs(
  calls: readonly Call[],
  isNoWrite: (zxid: number) => boolean,
  report: ReportViolation,
  count: Count,
): void {
  for (const call of calls) {
    if (call.request.op !== "sync" || call.answered === Infinity || call.err !== Code.OK) continue;
    if (call.known.length > 0) count("C6");
    for (const known of call.known) {
      if (known <= call.zxid || isNoWrite(known)) continue;
      const what = finding`${{ request: call, as: call.client }} was synced by ${{ host: call.server }} to ${{ zxid: call.zxid }} in epoch ${call.epoch}`;
      report("C6", finding`${what}; ${{ zxid: known }} had been acknowledged before`, call.answered);
    }
  }
}
