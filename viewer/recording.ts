/**
 * The data that the HTML page of a run draws: plain JSON, so that any source of events can produce it.
 *
 * ```ts
 * const html = renderPage({
 *   recording: {
 *     title: "leader kill",
 *     lanes: ["server1", "client1"],
 *     items: [
 *       { kind: "role", lane: "server1", at: 0, end: 900_000, label: "leader, epoch 1", tone: "leader" },
 *       { kind: "operation", lane: "client1", at: 200_000, end: 204_000, label: "create /a: OK" },
 *     ],
 *   },
 * });
 * ```
 */
import type { Subjects } from "../sim/base/finding.ts";
export interface Recording {
  readonly title: string;
  /** Times are microseconds, unless this is set: then they are numbers in an unknown unit. */
  readonly unitless?: boolean;
  /** Hosts or processes, top to bottom. */
  readonly lanes: readonly string[];
  readonly items: readonly Item[];
  readonly violation?: RecordedViolation | undefined;
  /** Paragraphs. Without a violation, the first is the page's headline. */
  readonly verdict?: readonly string[];
  /** Why `replay` fails the run although it has no violation. */
  readonly failure?: string | undefined;
  /** What the clients suffered, in sentences. */
  readonly impact?: readonly string[] | undefined;
  /** For each sentence of `impact`, a line for each client that it concerns. */
  readonly affected?: readonly (readonly Line[])[] | undefined;
  readonly strip?: Strip | undefined;
  /** Without a violation, the page opens on the run up to `until`, with the instant `at` selected. */
  readonly opening?: { readonly until: number; readonly at: number } | undefined;
  readonly timeline?: readonly Line[];
  /** In order of time. */
  readonly states?: readonly StateChange[];
  /** Warnings, shown above the diagram. */
  readonly notes?: readonly string[];
  /** The trace hash of a simulated run, in hexadecimal. */
  readonly hash?: string;
}

export interface Line {
  readonly at: number;
  readonly text: string;
  /** The `id` of the item that it tells of. */
  readonly item?: number | undefined;
}

/** What the clients suffered, over time. Each list is in order of time. */
export interface Strip {
  /** When requests ended. */
  readonly answered: readonly number[];
  readonly failed: readonly number[];
  /** When sessions expired. */
  readonly expired: readonly number[];
  readonly outages: readonly (readonly [from: number, until: number])[];
  /** None lies within another. */
  readonly waits: readonly Wait[];
}
export type Wait = readonly [due: number, ended: number];

export interface RecordedViolation {
  readonly at: number;
  readonly title: string;
  readonly what: string;
  /** Absent in the pages of earlier releases, and in those of a history. */
  readonly invariant?: string;
  readonly subjects?: Subjects;
}

export type Kind =
  /** A server's role or a client's connection: the lane's main bar. */
  | "role"
  /** A band across the lane. */
  | "fault"
  /** Arrows to the lane `to`. Without `end` the message was not delivered. */
  | "message"
  | "heartbeat"
  /** Intervals or, without `end`, points below the main bar. */
  | "operation"
  | "watch"
  | "disk"
  | "event"
  /** A critical section, such as holding a lock. */
  | "section";

export type Tone = "leader" | "follower" | "idle" | "bad" | "warn" | "other";

export interface Item {
  readonly kind: Kind;
  readonly lane: string;
  readonly at: number;
  end?: number;
  readonly to?: string;
  label: string;
  /** A color other than its kind's. */
  tone?: Tone;
  /** The transaction that it concerns, as `epoch:counter`. */
  readonly zxid?: string;
  /** A `step` is numbered and listed as a cause of the violation; `related` is only highlighted. */
  cause?: "step" | "related";
  /** Set if a line refers to it. */
  id?: number;
  /** Further words that find it in a search: those with which the impact and the strip count it. */
  readonly keywords?: string;
}

export type Table = "status" | "tree" | "log" | "sessions";
/** From `at` on, a row of a server's table has this value. Null deletes the row. */
export type StateChange = readonly [at: number, lane: string, table: Table, key: string, value: string | null];

/** What the in-page simulator runs: the text of a scenario file, and planted bugs. */
export interface Experiment {
  readonly scenario: string;
  readonly mutants: readonly string[];
}

/** An experiment as the user has edited it, which may be invalid. */
export interface Draft extends Experiment {
  /** As typed. The scenario is then the one that this seed generates. */
  readonly seed?: string | undefined;
  /** The scenario's `calmAt` before edits of its faults postponed it. */
  readonly heal?: string | undefined;
}

export interface PageData {
  readonly recording: Recording;
  /** Absent if the run cannot be repeated in the page. */
  readonly experiment?: Experiment;
}

export const ITEMS_MAX = 200_000;

/**
 * Sorts the items. A passing run with more than `limit` loses messages, if that is enough. Any other is cut to a window
 * around the violation, or to its end.
 */
export function windowed(recording: Recording, limit: number = ITEMS_MAX): Recording {
  const all = recording.items.toSorted((a, b) => a.at - b.at);
  if (all.length <= limit) return { ...recording, items: all };
  const { violation, opening, states = [], timeline = [], notes = [] } = recording;
  const messages = all.filter(({ to }) => to !== undefined);
  const room = limit - (all.length - messages.length);
  if (violation === undefined && room >= 0) {
    const omitted = messages.slice(Math.floor(room / 2), messages.length - Math.ceil(room / 2));
    return withoutMessages({ ...recording, items: all }, omitted);
  }
  const center = firstIndex(all, ({ at }) => at > (violation?.at ?? Infinity));
  // Most of the window lies before the violation, where its causes are.
  const first = Math.max(0, Math.min(all.length - limit, center - Math.floor(limit * 0.9)));
  const [from, until] = [all[first]!.at, all[first + limit - 1]!.at];
  const earlier = all.slice(0, first).filter(({ end = -Infinity, cause }) => end > from || cause === "step");
  const initial = new Map(states.filter(([at]) => at < from).map((change) => [change.slice(1, 4).join("\0"), change]));
  const range = `${formatTime(from, recording)} to ${formatTime(until, recording)}`;
  const note = `This run has ${all.length} events, more than the limit of ${limit}. Shown: ${range}, ${violation ? "around the violation" : "the end of the run"}.`;
  return {
    ...recording,
    ...(opening && { opening: { ...opening, at: Math.max(opening.at, from) } }),
    items: [...earlier.slice(-limit), ...all.slice(first, first + limit)],
    states: [
      ...[...initial.values()].filter((change) => change[4] !== null).sort((a, b) => a[0] - b[0]),
      ...states.filter(([at]) => from <= at && at <= until),
    ],
    timeline: timeline.filter(({ at }) => from <= at && at <= until),
    notes: [...notes, note],
  };
}

function withoutMessages(recording: Recording, messages: readonly Item[]): Recording {
  const { items, notes = [] } = recording;
  const omitted = new Set(messages);
  const range = `${formatTime(messages[0]!.at, recording)} to ${formatTime(messages.at(-1)!.at, recording)}`;
  const note = `This run has ${items.length} events, too many for a page. The messages from ${range} are left out.`;
  return { ...recording, items: items.filter((item) => !omitted.has(item)), notes: [...notes, note] };
}

/** Rounds down, as a timeline does. */
export function formatTime(at: number, { unitless }: Pick<Recording, "unitless">, digits = 3): string {
  if (unitless === true) return String(Number(at.toFixed(3)));
  return `${(Math.floor(at / 10 ** (6 - digits)) / 10 ** digits).toFixed(digits)} s`;
}

/** Binary search: the first index from which `holds` is true, or the length. */
export function firstIndex<T>(sorted: ArrayLike<T>, holds: (value: T) => boolean): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(sorted[middle]!)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The cause that broke the rule. A time limit that runs out has none. */
export function violatingItemOf(items: readonly Item[], violationAt: number | undefined): Item | undefined {
  return items.findLast(({ cause, at }) => cause === "step" && at === violationAt);
}
