import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { RunEvent } from "../../sim/timeline/event-log.ts";
import type { Impact } from "../../sim/timeline/impact/impact.ts";
import type { Item, Recording } from "../recording.ts";

/** The scenario's own part of a run, at its first fault, or else at its last instant at which no log write is under way. */
export function openingOf(items: readonly Item[], impact: Impact, events: readonly RunEvent[]): Recording["opening"] {
  // The closing checks begin at `impact.until`.
  const until = Math.round(impact.until * MICROS_PER_MILLI) - 1;
  const fault = events.find((one) => one.kind === "fault" && one.fault.kind !== "heal" && one.at <= until);
  if (fault !== undefined) return { until, at: fault.at };
  let at = until;
  for (const { kind, tone, at: from, end = from } of items.toSorted((a, b) => (b.end ?? 0) - (a.end ?? 0))) {
    if (kind === "disk" && tone !== "bad" && from <= at && at < end) at = from - 1;
  }
  return { until, at };
}
