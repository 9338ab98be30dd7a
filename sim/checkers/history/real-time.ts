/**
 * Checks that zxid order respects real time (C1): a write sent after another was acknowledged has a higher zxid.
 * linearizable.ts checks the same writes without using zxids.
 */
import type { Call } from "../../workload/history.ts";
import type { Count } from "./txns.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

export function checkRealTime(
  calls: readonly Call[],
  zxidOf: (call: Call) => number | undefined,
  report: ReportViolation,
  count: Count,
): void {
  // `calls` is sorted by send time.
  const done = calls.filter((call) => call.answered !== Infinity && zxidOf(call) !== undefined);
  done.sort((a, b) => a.answered - b.answered);
  let next = 0;
  let newest = 0;
  for (const call of calls) {
    for (; next < done.length && done[next]!.answered < call.asked; next++) newest = Math.max(newest, done[next]!.zxid);
    const zxid = zxidOf(call);
    if (zxid === undefined || newest === 0) continue;
    count("C1");
    if (zxid > newest) continue;
    const what = finding`xid ${{ request: call }} of ${{ host: call.client }} was sent after ${{ zxid: newest }} was acknowledged`;
    report("C1", finding`${what}, but was ordered as ${{ zxid }}`, call.answered);
  }
}
