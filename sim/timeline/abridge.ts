/**
 * Shortens a run's timeline: collapses repetitions, and keeps the end and the weightiest lines. `key` lines always
 * stay, then faults, then what clients suffered, then `turn` lines (milestones such as restarts), then `minor` ones.
 *
 * In any timeline, a line whose events span more than 50 ms ends with `until`. Where a run makes many requests, they
 * are counted instead of listed. The requests that the violation names are always listed.
 */
import type { Micros } from "../base/time.ts";
import type { Topic, TopicLine as Line } from "./interval.ts";
import type { ServerStates } from "./server-states.ts";
import { covering } from "./span.ts";
import { plural } from "../base/text.ts";

const LINES_MAX = 40;
const LAST_LINES = 12;
const FAULTS_MAX = LINES_MAX - LAST_LINES;
/** The longest sequence of lines whose repetition is collapsed. */
const PERIOD_MAX = 3;
const TIMES_MIN = 3;
/** In order of importance. */
const TOPIC_RANKS: readonly (readonly Topic[])[] = [
  ["expiry", "election", "check"],
  ["unanswered", "timeout", "leader"],
];
/** How many lines at the end always stay. Those of a failed run lead up to its violation. */
const ENDING_LINES = { failed: LAST_LINES, passed: 1 } as const;

/** `faults`: the lines of injected faults, each with its kind. */
export function abridge(
  lines: readonly Line[],
  faults: ReadonlyMap<Line, string>,
  statesAt: (at: Micros) => ServerStates,
  outcome: "failed" | "passed" = "failed",
): Line[] {
  const all = withoutRepetitions(lines);
  if (all.length <= LINES_MAX) return all;
  const kept = linesToKeep(all, faults, recurrencesIn(all, new Set(lines)), ENDING_LINES[outcome]);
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
      const lost = omitted.filter((one) => faults.has(one)).length;
      const including = lost === 0 ? "" : `, including ${plural(lost, "fault")}`;
      short.push({
        at,
        text: `(${plural(milestones, "event")} omitted${including})${isKnown ? "" : ` ${states}`}`,
        weight: "turn",
      });
    }
    omitted = [];
    short.push(line);
  }
  return short;
}

/**
 * The later lines of a loop without a fixed period, such as a client's attempts at random servers. They would displace
 * the beginning of the loop. A line that is not `original` counts repetitions, and goes with the line before it.
 */
function recurrencesIn(all: readonly Line[], original: ReadonlySet<Line>): Set<Line> {
  const byText = new Map<string, Line[]>();
  for (const line of all) {
    if (!byText.has(line.text)) byText.set(line.text, []);
    byText.get(line.text)!.push(line);
  }
  const later = new Set([...byText.values()].flatMap((same) => (same.length > LAST_LINES ? same.slice(1) : [])));
  for (const [i, line] of all.entries()) if (!original.has(line) && later.has(all[i - 1]!)) later.add(line);
  return later;
}

function linesToKeep(
  all: readonly Line[],
  faults: ReadonlyMap<Line, string>,
  recurrences: ReadonlySet<Line>,
  endingLines: number,
): Set<Line> {
  const newestFirst = all.toReversed();
  const struck = newestFirst.filter((line) => faults.has(line));
  // The first fault of each kind stays, so that a fault which repeats does not hide another.
  const kept = new Set(new Map(struck.map((line) => [faults.get(line), line])).values());
  for (const line of struck) if (kept.size < FAULTS_MAX) kept.add(line);
  // Requests get no line as long as a fault has none.
  const eligible = kept.size === struck.length ? newestFirst : newestFirst.filter(({ weight }) => weight !== "minor");
  for (const [i, line] of eligible.entries()) if (line.weight === "key" || i < endingLines) kept.add(line);
  const firstExpiry = all.find(({ topic }) => topic === "expiry");
  if (firstExpiry !== undefined) kept.add(firstExpiry);
  for (const topics of TOPIC_RANKS) {
    const byTopic = topics.map((topic) => all.filter((line) => line.topic === topic));
    // The topics of one rank take turns, so that a frequent one does not hide another.
    for (let i = 0; i < LINES_MAX; i++) {
      for (const line of byTopic.flatMap((lines) => lines[i] ?? [])) if (kept.size < LINES_MAX) kept.add(line);
    }
  }
  for (const weight of ["turn", "minor"] as const) {
    for (const line of eligible)
      if (line.weight === weight && !recurrences.has(line) && kept.size < LINES_MAX) kept.add(line);
    // Each lesser line would split a run of omitted lines, and so add another note.
    if (eligible.some((line) => line.weight === weight && !kept.has(line))) break;
  }
  return kept;
}

function withoutRepetitions(lines: readonly Line[]): Line[] {
  const shown: Line[] = [];
  for (let at = 0; at < lines.length;) {
    const [period, times] = repetitionAt(lines, at);
    shown.push(...lines.slice(at, at + period));
    const { until } = covering(lines.slice(at, at + period * times));
    at += period * times;
    if (times > 1)
      shown.push({ at: lines[at - 1]!.at, until, text: `(repeated ${times - 1} more times)`, weight: "turn" });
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
