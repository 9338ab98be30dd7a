/**
 * What is selected in a run: an event, or else just an instant. It lives in the address, as `at` and `event`. That is the
 * index of an item, or "t" and the index of a line of the timeline. `run` has the trace hash of the run that they refer to.
 */
import type { Item, Line, Recording } from "../recording.ts";
import { violatingItemOf } from "../recording.ts";
import type { Address } from "./address.ts";

export interface Selection {
  readonly at: number;
  readonly item?: Item | undefined;
  /** Set if it was chosen in the timeline, where several lines may tell of one item. */
  readonly line?: Line | undefined;
}

/** A row of a list. */
export type Entry = Item | Line;

export const NO_SELECTION: Address = { run: undefined, event: undefined, at: undefined };

/** The time of the user's latest selection, even if that was in the run before an edit. */
export function chosenTimeIn({ at = "" }: Address): number | undefined {
  return at !== "" && Number.isFinite(Number(at)) ? Number(at) : undefined;
}

export function selectionIn(address: Address, recording: Recording): Selection | undefined {
  const { run, event = "" } = address;
  if (run !== undefined && run !== recording.hash) return undefined;
  const [, isLine, index] = /^(t?)(\d+)$/.exec(event) ?? [];
  const entry = index === undefined ? undefined : (isLine ? recording.timeline : recording.items)?.[Number(index)];
  const time = chosenTimeIn(address) ?? entry?.at;
  if (time === undefined) return undefined;
  return { ...(entry && selectionOf(entry, recording)), at: time };
}

export function selectionOf(entry: Entry, recording: Recording): Selection {
  if ("kind" in entry) return { at: entry.at, item: entry };
  const item = entry.item === undefined ? undefined : recording.items.find(({ id }) => id === entry.item);
  return { at: entry.at, item, line: entry };
}

export function addressOf({ at, item, line }: Selection, { items, timeline = [], hash }: Recording): Address {
  const lineIndex = line === undefined ? -1 : timeline.indexOf(line);
  const itemIndex = item === undefined ? -1 : items.indexOf(item);
  const event = lineIndex >= 0 ? `t${lineIndex}` : itemIndex >= 0 ? String(itemIndex) : undefined;
  return { run: hash, event, at: String(at) };
}

/** The event that broke the rule, or else the first fault. */
export function firstSelection({ violation, opening, timeline = [], items }: Recording): Selection {
  if (violation !== undefined) return { at: violation.at, item: violatingItemOf(items, violation.at) };
  const at = opening?.at ?? timeline.at(-1)?.at ?? items.at(-1)?.at ?? 0;
  return { at, item: opening && items.find((item) => item.kind === "fault" && item.at === at) };
}

/** The index of the selected row; -1 if this list does not have it. */
export function indexIn(entries: readonly Entry[], { at, item, line }: Selection): number {
  const own = line === undefined ? -1 : entries.indexOf(line);
  if (own >= 0 || item === undefined) return own;
  const isOfItem = (entry: Entry): boolean =>
    entry === item || (!("kind" in entry) && entry.item !== undefined && entry.item === item.id);
  // A request has a line for each stage, and a violation has one after that of its event.
  const atThen = entries.findIndex((entry) => isOfItem(entry) && entry.at === at);
  return atThen >= 0 ? atThen : entries.findIndex(isOfItem);
}
