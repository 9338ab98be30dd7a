import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Impact } from "../../sim/timeline/impact/impact.ts";
import type { Outcome } from "../../sim/timeline/impact/outcomes.ts";
import { hasFailed } from "../../sim/timeline/impact/outcomes.ts";
import type { Strip, Wait } from "../recording.ts";

/** The data of the strip that draws a run's impact. */
export function stripOf({ expiredSessions, outages }: Impact, outcomes: readonly Outcome[]): Strip {
  const byEnd = outcomes.toSorted((a, b) => a.ended - b.ended);
  return {
    answered: byEnd.filter(({ result }) => result === "answered").map(({ ended }) => ended),
    failed: byEnd.filter(hasFailed).map(({ ended }) => ended),
    expired: expiredSessions.map(({ at }) => Math.round(at * MICROS_PER_MILLI)),
    outages: outages.map(({ at, lasted }) => [at * MICROS_PER_MILLI, (at + lasted) * MICROS_PER_MILLI]),
    waits: outermostWaits(outcomes),
  };
}

/** A wait that lies within another is never the longest. */
function outermostWaits(outcomes: readonly Outcome[]): Wait[] {
  const waits: Wait[] = [];
  let reached = 0;
  for (const { due, ended } of outcomes.toSorted((a, b) => a.due - b.due || b.ended - a.ended)) {
    if (ended <= Math.max(reached, due)) continue;
    waits.push([due, ended]);
    reached = ended;
  }
  return waits;
}
