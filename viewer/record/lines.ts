/** Ties the lines of a timeline to the items of the diagram, so that a line and its item are selected together. */
import { formatZxid } from "../../sim/base/names.ts";
import type { RunEvent } from "../../sim/timeline/event-log.ts";
import type { About, Line as TimelineLine } from "../../sim/timeline/interval.ts";
import { subjectOf } from "../../sim/timeline/line-subjects.ts";
import { clauseOf } from "../../sim/timeline/timeline.ts";
import type { Call } from "../../sim/workload/history.ts";
import type { Item, Line } from "../recording.ts";
import { firstIndex, violatingItemOf } from "../recording.ts";
import { factOf } from "./facts.ts";

interface Recorded {
  /** In order of time, with their causes marked. */
  readonly items: readonly Item[];
  readonly byEvent: ReadonlyMap<RunEvent, Item>;
  readonly byCall: ReadonlyMap<Call, Item>;
  /** In microseconds. A timeline knows only the millisecond. */
  readonly violationAt: number | undefined;
}

export function linesOf(lines: readonly TimelineLine[], { items, byEvent, byCall, violationAt }: Recorded): Line[] {
  const commits = new Map(items.flatMap((item) => (item.kind === "event" && item.zxid ? [[item.zxid, item]] : [])));
  const itemOf = (subject: About["subject"]): Item | undefined => {
    if (subject === undefined) return undefined;
    if ("kind" in subject) return numberedBand(items, byEvent.get(subject)) ?? clientItemOf(items, subject);
    return subject.call === undefined ? commits.get(formatZxid(subject.zxid)) : byCall.get(subject.call);
  };
  return lines.map((line) => {
    const subject = subjectOf(line);
    if (subject !== "violation") return lineAbout(items, itemOf(subject), line.at, clauseOf(line));
    return lineAbout(items, violatingItemOf(items, violationAt), violationAt!, clauseOf(line));
  });
}

/** A fault has a band on each of its hosts, and at most one of them is listed as a cause. */
function numberedBand(items: readonly Item[], item: Item | undefined): Item | undefined {
  const fault = item && factOf(item, "injected");
  if (fault === undefined) return item;
  return itemsAt(items, item!.at).find((band) => band.cause === "step" && factOf(band, "injected") === fault) ?? item;
}

/** Gives `item` an id, if it has none yet. */
export function lineAbout(items: readonly Item[], item: Item | undefined, at: number, text: string): Line {
  if (item === undefined) return { at, text };
  item.id ??= items.indexOf(
    item,
    firstIndex(items, (other) => other.at >= item.at),
  );
  return { at, text, item: item.id };
}

/** The log makes a client's events anew for each reader, so they are found by their time and lane. */
function clientItemOf(items: readonly Item[], event: RunEvent): Item | undefined {
  const lane = "connection" in event ? event.connection.client : "host" in event ? event.host : undefined;
  const own = itemsAt(items, event.at).filter((item) => item.lane === lane);
  if (event.kind === "told") return own.find((item) => factOf(item, "notification")?.path === event.event.path);
  return own.find(({ kind }) => kind === "event" || kind === "role");
}

function itemsAt(items: readonly Item[], at: number): Item[] {
  return items.slice(
    firstIndex(items, (item) => item.at >= at),
    firstIndex(items, (item) => item.at > at),
  );
}
