/**
 * Shortens a run's timeline: collapses repetitions, and keeps the end and the weightiest lines. `key` lines always
 * stay, then `turn` lines (milestones such as faults and new leaders), then `minor` ones.
 */
import type { Micros } from "../base/time.ts";
import type { Line } from "./interval.ts";
import type { ServerStates } from "./server-states.ts";
import { plural } from "../base/text.ts";

const LINES_MAX = 40;
const LAST_LINES = 12;
/** The longest sequence of lines whose repetition is collapsed. */
const PERIOD_MAX = 3;
const TIMES_MIN = 3;

export function abridge(lines: readonly Line[], statesAt: (at: Micros) => ServerStates): Line[] {
  const all = withoutRepetitions(lines);
  if (all.length <= LINES_MAX) return all;
  const kept = new Set(all.filter((line, i) => line.weight === "key" || i >= all.length - LAST_LINES));
  for (const weight of ["turn", "minor"] as const) {
    for (const line of all.toReversed()) if (line.weight === weight && kept.size < LINES_MAX) kept.add(line);
  }
  const short: Line[] = [];
  let omitted: Line[] = [];
  let shownStates: string | undefined;
  for (const line of all) {
    if (!kept.has(line)) {
      omitted.push(line);
      continue;
    }
    const milestones = omitted.filter(({ weight }) => weight === "turn").length;
    // In place of the omitted milestones, the servers' states after them are shown, unless the reader knows them.
    if (milestones > 0) {
      const { at } = omitted.at(-1)!;
      const states = statesAt(at).format();
      const isKnown = states === shownStates && states === statesAt(short.at(-1)!.at).format();
      shownStates = states;
      short.push({
        at,
        text: `(${plural(milestones, "event")} omitted)${isKnown ? "" : ` ${states}`}`,
        weight: "turn",
      });
    }
    omitted = [];
    short.push(line);
  }
  return short;
}

function withoutRepetitions(lines: readonly Line[]): Line[] {
  const shown: Line[] = [];
  for (let at = 0; at < lines.length;) {
    const [period, times] = repetitionAt(lines, at);
    shown.push(...lines.slice(at, at + period));
    at += period * times;
    if (times > 1) shown.push({ at: lines[at - 1]!.at, text: `(repeated ${times - 1} more times)`, weight: "turn" });
  }
  return shown;
}

/** The length of the sequence that repeats from `at`, and how often it occurs; [1, 1] if none does. */
function repetitionAt(lines: readonly Line[], at: number): readonly [period: number, times: number] {
  for (let period = 1; period <= PERIOD_MAX; period++) {
    let end = at + period;
    while (end < lines.length && isSame(lines[end]!, lines[end - period]!)) end++;
    const times = Math.floor((end - at) / period);
    if (times >= TIMES_MIN) return [period, times];
  }
  return [1, 1];
}

function isSame(one: Line, other: Line): boolean {
  return one.text === other.text && one.weight !== "key";
}
