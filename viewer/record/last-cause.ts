/** Ends the causes of a violation with the event that broke the rule. A time limit that runs out has no such event. */
import { seconds } from "../../sim/base/text.ts";
import type { ViolatingEvent } from "../../sim/run/violating-event.ts";
import type { Item } from "../recording.ts";
import { hasFact } from "./facts.ts";
import type { Probe } from "./probe.ts";

/** `items` are in order of time, and have their other causes marked. `lanes`: the hosts that can have broken the rule. */
export function markLastCause(items: Item[], event: ViolatingEvent, lanes: readonly string[], probe: Probe): void {
  const { at } = event;
  const found = itemOfAction(items, event) ?? itemAt(items, at, lanes, probe);
  if (found === undefined) return;
  found.cause = "step";
  const position = items.indexOf(found);
  for (const [i, item] of items.entries()) {
    if (item === found || item.at !== at || item.cause !== "step") continue;
    const isLater = (position >= 0 && i > position) || probe.isFollowedByFault(found);
    const isLaterFault = item.kind === "fault" && found.kind !== "fault" && isLater;
    if (isLaterFault || item.to !== undefined) item.cause = "related";
  }
  if (found.at === at) return moveToEnd(items, found);
  // A request is listed at the time at which it was sent.
  if (items.findLast(({ cause }) => cause === "step") === found) return;
  const label = `gets the reply to its request of ${seconds(found.at)} s`;
  moveToEnd(items, { kind: "event", lane: found.lane, at, label, cause: "step" });
}

function itemOfAction(items: readonly Item[], { at, action }: ViolatingEvent): Item | undefined {
  switch (action?.kind) {
    case "send":
      return items.find((item) => item.at === at && item.to === action.to && item.label === action.packet);
    case "exit":
      return items.findLast((item) => item.at === at && item.kind === "fault" && item.lane === action.host);
    case "other":
      return { kind: "event", lane: action.host, at, label: action.clause };
    default:
      return undefined;
  }
}

/** What one of the hosts did at that instant. Of several things, the one that says most. */
function itemAt(items: readonly Item[], at: number, lanes: readonly string[], probe: Probe): Item | undefined {
  const isOwn = (item: Item): boolean => item.at === at && lanes.includes(item.lane);
  const own = items.filter(isOwn);
  return (
    own.findLast((item) => item.kind === "event" || item.kind === "section" || hasFact(item, "notification")) ??
    items.findLast((item) => isAnsweredAt(item, at) && lanes.includes(item.lane)) ??
    probe.refusals.findLast(isOwn) ??
    own.findLast(({ to }) => to !== undefined) ??
    own.findLast(({ kind }) => kind === "disk") ??
    probe.diskOperations.findLast(isOwn) ??
    receiptAt(items, at, lanes) ??
    own.findLast(({ kind }) => kind === "fault")
  );
}

function isAnsweredAt({ kind, end, tone }: Item, at: number): boolean {
  return kind === "operation" && end === at && tone !== "warn";
}

function receiptAt(items: readonly Item[], at: number, lanes: readonly string[]): Item | undefined {
  const packet = items.findLast(({ to, end }) => end === at && to !== undefined && lanes.includes(to));
  if (packet?.to === undefined) return undefined;
  return { kind: "event", lane: packet.to, at, label: `receives from ${packet.lane} ${packet.label}` };
}

/** Puts the item after all others of its instant. */
function moveToEnd(items: Item[], item: Item): void {
  if (items.includes(item)) items.splice(items.indexOf(item), 1);
  items.splice(items.findLastIndex(({ at }) => at <= item.at) + 1, 0, item);
}
