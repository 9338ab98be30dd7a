/**
 * Checks that stale reads are bounded (C8; ZooKeeper's timeliness guarantee). A server that receives no commits must
 * notice the partition and stop serving. No other invariant stops it from serving old data forever.
 */
import type { Millis } from "../../../core/actor.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { Call } from "../../workload/history.ts";
import { hasClass } from "../../workload/steps.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** `history`: the zxids of all txns, in order. Returns how many reads were stale. */
export function checkTimeliness(
  calls: readonly Call[],
  history: readonly number[],
  committed: ReadonlyMap<number, Micros>,
  within: Millis,
  report: ReportViolation,
): number {
  let missing = 0;
  for (const { request, client, server, asked, answered, zxid } of calls) {
    if (answered === Infinity || zxid <= 0 || !hasClass(request, "read")) continue;
    const missed = firstAfter(history, zxid);
    const since = missed === undefined ? undefined : committed.get(missed);
    if (since === undefined || since >= asked) continue;
    missing++;
    const late = Math.floor((asked - since) / MICROS_PER_MILLI);
    if (late <= within) continue;
    const what = finding`${{ server }} served ${{ host: client }} a stale read without ${{ zxid: missed! }}`;
    report("C8", finding`${what}, committed ${late} ms before the request`, answered);
  }
  return missing;
}

function firstAfter(history: readonly number[], zxid: number): number | undefined {
  let [low, high] = [0, history.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (history[middle]! <= zxid) low = middle + 1;
    else high = middle;
  }
  return history[low];
}
