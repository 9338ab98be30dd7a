/** Checks that a leader with a healthy quorum commits (invariant L7), and that a healthy ensemble answers (L8). */
import type { Millis } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { epochOf } from "../../../core/base/zxid.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { ReportViolation } from "../../base/report-violation.ts";
import type { Electorate } from "../../ensemble/electorate.ts";
import { formatZxid } from "../../base/names.ts";
import type { Timeout } from "../../workload/history.ts";
import type { Health } from "../health.ts";
import type { Terms } from "./expiry.ts";

/** The time allowed for the oldest outstanding proposal. */
const COMMITS_WITHIN: Millis = 500;

/** `electorates`: every configuration of the run. Returns how many proposals were checked. */
export function checkProgress(
  { leaders, proposed, committed }: Terms,
  health: Health,
  electorates: readonly Electorate[],
  report: ReportViolation,
): number {
  const servers = [...new Set(electorates.flatMap(({ voters }) => voters))];
  for (const [zxid, proposedAt] of proposed) {
    const from = Math.max(proposedAt, proposed.has(zxid - 1) ? (committed.get(zxid - 1) ?? Infinity) : 0);
    const period = { from, to: from + COMMITS_WITHIN * MICROS_PER_MILLI };
    const epoch = epochOf(zxid as Zxid);
    const leader = leaders.get(epoch)?.host;
    if (leader === undefined || (committed.get(zxid) ?? Infinity) <= period.to) continue;
    const healthy = servers.filter((host) => health.isHealthy(host, leader, epoch, period, true));
    if (!healthy.includes(leader) || !electorates.every((voters) => voters.isQuorum(new Set(healthy)))) continue;
    const quorum = `although no fault affected ${healthy.join(", ")}`;
    report("L7", `${leader} did not commit ${formatZxid(zxid)} within ${COMMITS_WITHIN} ms, ${quorum}`, period.to);
  }
  return proposed.size;
}

/** `isThrottled`: a server has held requests back, because as many were in process as a setting allows. */
export function checkAnswers(
  timeouts: readonly Timeout[],
  terms: Terms,
  isThrottled: boolean,
  health: Health,
  servers: readonly string[],
  report: ReportViolation,
): void {
  for (const timeout of timeouts) {
    const { client, server, from, to } = timeout;
    if (!health.isUndisturbed(servers, timeout) || isBehindBacklog(terms, timeout, isThrottled)) continue;
    report(
      "L8",
      `${server} left ${client} without a reply for ${(to - from) / MICROS_PER_MILLI} ms, although nothing failed`,
      to,
    );
  }
}

/** Whether the leader was still committing earlier requests in the last quarter of the wait: it was only overloaded. */
function isBehindBacklog({ proposed, committed }: Terms, { from, to }: Timeout, isThrottled: boolean): boolean {
  const late = to - (to - from) / 4;
  return [...committed].some(
    ([zxid, at]) => late <= at && at <= to && (isThrottled || (proposed.get(zxid) ?? Infinity) <= from),
  );
}
