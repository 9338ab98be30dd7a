/** Checks that a leader with a healthy quorum commits, whatever is wrong with the other servers (invariant L7). */
import type { Millis } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { epochOf } from "../../../core/base/zxid.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { ReportViolation } from "../../base/report-violation.ts";
import type { Electorate } from "../../ensemble/electorate.ts";
import { formatZxid } from "../../base/names.ts";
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
