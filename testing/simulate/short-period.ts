/** Words the note for a test whose `faultPeriod` is too short for an expiry. */
import { tickTimeOf } from "../backend/server-settings.ts";
import { CLIENT_FAULTS } from "../faults/faults.ts";
import type { Owners } from "../state/expiry-room.ts";
import { allowsExpiry, periodFor, periodWithExpiry, withoutNode } from "../state/expiry-room.ts";
import type { RunOptions } from "../state/plan.ts";
import { warning } from "../warnings/warning.ts";
import type { Warning } from "../warnings/warning.ts";

/** Undefined unless the test sets a period, and lets the kit generate faults that are meant to expire a session. */
export function describeShortPeriod(options: RunOptions, owners: Owners): Warning | undefined {
  const period = options.faultPeriod;
  const kinds: readonly unknown[] = options.faults ?? CLIENT_FAULTS;
  const tickTime = tickTimeOf(options);
  const { last } = owners;
  const mayExpire = kinds.includes("partition") || kinds.includes("pause");
  if (!mayExpire || period === undefined || owners.sessions.size === 0 || allowsExpiry(period, last, tickTime))
    return undefined;

  const needed = periodWithExpiry(owners.all, tickTime);
  const ofNode = {
    period,
    role: last.role,
    time: last.at,
    granted: last.session,
    needed: needed ?? periodFor(owners.all, tickTime),
  };
  const granted = [...owners.sessions].find((session) => !allowsExpiry(period, withoutNode(session), tickTime));
  if (granted === undefined)
    return warning(needed === undefined ? "node-outlasts-any-period" : "node-outlasts-period", ofNode);

  if (needed !== undefined) return warning("session-outlasts-period", { period, granted, needed });
  const isWarmUpToBlame = periodWithExpiry([owners.longestSession], tickTime) !== undefined;
  return warning("session-outlasts-any-period", { period, granted, role: isWarmUpToBlame ? last.role : undefined });
}
