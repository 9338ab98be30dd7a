/** The rows of the strip above a run's lanes. Each row measures one kind of impact over any period. */
import { formatLength, grouped, plural } from "../../sim/base/text.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Strip, Tone, Wait } from "../recording.ts";
import { firstIndex } from "../recording.ts";

/** In milliseconds. The ordinary latency of a run without long waits does not fill the row. */
const WAIT_SCALE_MIN = 500;

export interface StripRow {
  /** Has the figure for the whole run. */
  readonly title: string;
  readonly tone: Tone;
  /** The value of a bar of full height. Absent: the largest one on screen. */
  readonly scale?: number;
  readonly measure: (from: number, until: number) => number;
  readonly describe: (value: number) => string;
}

/** An empty row is left out, so that the lanes of a small run keep their room. */
export function stripRowsOf(strip: Strip | undefined): StripRow[] {
  if (strip === undefined) return [];
  return [
    ...countRow(strip.answered, "request", "answered", "leader"),
    ...countRow(strip.failed, "request", "failed", "bad"),
    ...waitRow(strip.waits),
    ...countRow(strip.expired, "session", "expired", "other"),
  ];
}

function countRow(times: readonly number[], noun: string, verb: string, tone: Tone): StripRow[] {
  if (times.length === 0) return [];
  const before = (limit: number): number => firstIndex(times, (time) => time >= limit);
  return [
    {
      title: `${grouped(times.length)} ${verb}`,
      tone,
      measure: (from, until) => before(until) - before(from),
      describe: (count) => `${plural(count, noun)} ${verb}`,
    },
  ];
}

function waitRow(waits: readonly Wait[]): StripRow[] {
  if (waits.length === 0) return [];
  const measure = (from: number, until: number): number => {
    const first = firstIndex(waits, ([, ended]) => ended >= from);
    const end = firstIndex(waits, ([due]) => due >= until);
    const longest = waits.slice(first, end).reduce((most, [due, ended]) => Math.max(most, ended - due), 0);
    return longest / MICROS_PER_MILLI;
  };
  const longest = measure(0, Infinity);
  return [
    {
      title: `wait ≤ ${formatLength(longest)}`,
      tone: "warn",
      scale: Math.max(longest, WAIT_SCALE_MIN),
      measure,
      describe: (wait) => `The longest wait under way at this time takes ${formatLength(wait)} in all`,
    },
  ];
}
