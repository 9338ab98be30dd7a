/**
 * Checks that stale reads are bounded (C8; ZooKeeper's timeliness guarantee). A server that receives no commits must
 * notice the partition and stop serving. No other invariant stops it from serving old data forever.
 */
import type { Millis } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { epochOf } from "../../../core/base/zxid.ts";
import type { StaleReadLimits } from "../../scenario/bounds.ts";
import type { Terms } from "./expiry.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { Call } from "../../workload/history.ts";
import { hasClass } from "../../workload/steps.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** For how long a read may lack the txn `missed`, which was committed at `since`. */
export type Staleness = (read: Call, missed: number, since: Micros) => Millis;

export function allowedStaleness(terms: Terms, limits: StaleReadLimits): Staleness {
  return ({ server, epoch, asked }, missed, since) => {
    if (epochOf(missed as Zxid) === epoch && terms.committedByProposer.has(missed)) return limits.silence;
    // The server's leader has been replaced, and must notice that first (limit: deposed-leader).
    const leader = terms.leaders.get(epoch)?.host;
    const joins = [...terms.unfinishedJoins].filter((join) => join.leader === leader && join.at < asked);
    const joining = Math.max(0, ...joins.map(({ at }) => (at - since) / MICROS_PER_MILLI + limits.joining));
    return joining + limits.silence + (server === leader ? 0 : limits.learner);
  };
}

/** `history`: the zxids of all txns, in order. Returns how many reads were stale. */
export function checkTimeliness(
  calls: readonly Call[],
  history: readonly number[],
  committed: ReadonlyMap<number, Micros>,
  within: Staleness,
  report: ReportViolation,
): number {
  let missing = 0;
  // A txn that servers only recovered has no time of commit, so the next one counts.
  const timed = history.filter((zxid) => committed.has(zxid));
  for (const call of calls) {
    const { request, client, server, asked, answered, zxid } = call;
    if (answered === Infinity || zxid <= 0 || !hasClass(request, "read")) continue;
    const missed = firstAfter(timed, zxid);
    const since = missed === undefined ? undefined : committed.get(missed);
    if (missed === undefined || since === undefined || since >= asked) continue;
    missing++;
    const late = Math.floor((asked - since) / MICROS_PER_MILLI);
    if (late <= within(call, missed, since)) continue;
    const what = finding`${{ server }} served ${{ host: client }} a stale read without ${{ zxid: missed }}`;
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
