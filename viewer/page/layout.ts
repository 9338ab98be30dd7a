/**
 * Lays out the diagram of a run. Each host has a horizontal lane: a main bar for its role, and rows below for its other
 * items (events and intervals). The layout depends on the filters but not on zoom or pan, so a frame only has to paint.
 */
import type { Item, Kind, Recording } from "../recording.ts";
import type { Axis } from "./axis.ts";
import { compressedAxis, LINEAR } from "./axis.ts";
import type { StripRow } from "./strip.ts";
import { stripRowsOf } from "./strip.ts";

export interface Lane {
  readonly name: string;
  /** Rows below the main bar. */
  rows: number;
}
export interface Shape {
  readonly item: Item;
  /** Axis positions. */
  readonly from: number;
  readonly until: number;
  readonly lane: number;
  /** The lane that a message goes to. */
  readonly target: number;
  /** -1 is the main bar. */
  row: number;
  /** The item's number in the list of the violation's causes, or 0. */
  readonly step: number;
}
export interface Layout {
  readonly axis: Axis;
  readonly strip: readonly StripRow[];
  readonly lanes: readonly Lane[];
  /** In order of time. */
  readonly shapes: readonly Shape[];
  /** Axis positions of the whole run, and of the first screen. */
  readonly whole: Span;
  readonly opening: Span;
}
export type Span = readonly [from: number, until: number];

const ROOMY_LANES = 4;
const STRIP_ROWS_PER_LANE = 3;
/** Kinds below the main bar, top to bottom, with the most rows that each may take with few lanes and with many. */
const TRACKS: readonly (readonly [Kind, number, number])[] = [
  ["event", 1, 1],
  ["section", 2, 2],
  ["operation", 3, 2],
  ["disk", 3, 1],
  ["watch", 3, 2],
];

export function stepsOf({ items }: Recording): Item[] {
  return items.filter(({ cause }) => cause === "step");
}

/** `hidden` has kinds, and lanes as "@name". */
export function isShown(item: Item, hidden: readonly string[]): boolean {
  const { lane, to = lane } = item;
  return isOfShownKind(item, hidden) && !hidden.includes(`@${lane}`) && !hidden.includes(`@${to}`);
}

/** Heartbeats are hidden by default, but one may have broken the rule. */
function isOfShownKind({ kind, cause }: Item, hidden: readonly string[]): boolean {
  return !hidden.includes(kind) || (kind === "heartbeat" && cause === "step");
}

/** `kept` is shown with its lanes, although it is hidden. */
export function layOut(recording: Recording, hidden: readonly string[], linear: boolean, kept?: Item): Layout {
  const lanes = recording.lanes
    .filter((name) => !hidden.includes(`@${name}`) || name === kept?.lane || name === kept?.to)
    .map((name) => ({ name, rows: 0 }));
  const index = new Map(lanes.map(({ name }, i) => [name, i]));
  const items = recording.items.filter(
    (item) => (item === kept || isOfShownKind(item, hidden)) && index.has(item.lane) && index.has(item.to ?? item.lane),
  );
  const axis = linear ? LINEAR : compressedAxis(items, recording.violation?.at);
  const steps = stepsOf(recording);
  const shapes = items.map((item): Shape => ({
    item,
    from: axis.position(item.at),
    until: axis.position(item.end ?? item.at),
    lane: index.get(item.lane)!,
    target: index.get(item.to ?? item.lane)!,
    row: -1,
    step: item.cause === "step" ? steps.indexOf(item) + 1 : 0,
  }));
  const strip = stripRowsOf(recording.strip);
  const isCrowded = lanes.length + Math.floor(strip.length / STRIP_ROWS_PER_LANE) > ROOMY_LANES;
  for (const [kind, most, crowded] of TRACKS) {
    const ends = lanes.map((): number[] => []);
    for (const shape of shapes) {
      if (shape.item.kind !== kind) continue;
      const rows = ends[shape.lane]!;
      const free = rows.findIndex((end) => end <= shape.from);
      const row = free >= 0 ? free : Math.min(rows.length, (isCrowded ? crowded : most) - 1);
      rows[row] = Math.max(rows[row] ?? -Infinity, shape.until);
      shape.row = lanes[shape.lane]!.rows + row;
    }
    lanes.forEach((lane, i) => (lane.rows += ends[i]!.length));
  }
  const start = shapes[0]?.from ?? 0;
  const whole = padded(
    start,
    shapes.reduce((max, { until }) => Math.max(max, until), start),
  );
  const { violation } = recording;
  const first = steps.find(({ at }) => at < (violation?.at ?? 0));
  const ownEnd = axis.position(recording.opening?.until ?? -Infinity);
  const ownPart = ownEnd > start ? padded(start, ownEnd, 0.002) : whole;
  const opening = violation
    ? padded(first ? axis.position(first.at) : start, axis.position(violation.at), 0.26)
    : ownPart;
  return { axis, strip, lanes, shapes, whole, opening };
}

/** `after` is the margin on the right, where the labels of the last causes go. */
function padded(from: number, until: number, after = 0.03): Span {
  const width = until > from ? until - from : 10;
  return [from - width * 0.04, from + width * (1 + after)];
}

export function zoomed([from, until]: Span, factor: number, around = 0.5): Span {
  const width = Math.min(1e18, Math.max(0.01, (until - from) * factor));
  const fixed = from + (until - from) * around;
  return [fixed - width * around, fixed + width * (1 - around)];
}

export function panned([from, until]: Span, screens: number): Span {
  return [from + (until - from) * screens, until + (until - from) * screens];
}

/** An item in a sentence, for lists, tooltips and search. */
export function describe({ kind, lane, to, end, label }: Item): string {
  if (to !== undefined) return `${lane} → ${to}: ${label}${end === undefined ? " (not delivered)" : ""}`;
  return kind === "fault" ? label : `${lane} ${label}`;
}
