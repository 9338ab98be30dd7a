/** Finds the items for what locks and elections do inside: their requests and watches, which are not listed as causes. */
import type { Call } from "../../sim/workload/history.ts";
import { watchOf } from "../../sim/workload/watches.ts";
import type { Item } from "../recording.ts";
import { pathOf } from "./facts.ts";

/** Tells whether only the locks of a process have watched a node. */
export function watchesOfLocks(
  calls: Iterable<Call>,
  ofLocks: ReadonlySet<Call>,
): (process: string, path: string) => boolean {
  const isOfLock = new Map<string, boolean>();
  for (const call of calls) {
    const path = watchOf(call)?.path;
    const key = `${call.client} ${path}`;
    if (path !== undefined) isOfLock.set(key, ofLocks.has(call) && isOfLock.get(key) !== false);
  }
  return (process, path) => isOfLock.get(`${process} ${path}`) === true;
}

export function itemsOfLocks(
  items: readonly Item[],
  requests: ReadonlyMap<Call, Item>,
  ofLocks: ReadonlySet<Call>,
): Set<Item> {
  const isOfLock = watchesOfLocks(requests.keys(), ofLocks);
  const watches = items.filter((item) => item.kind === "watch" && isOfLock(item.lane, pathOf(item) ?? ""));
  return new Set([...[...ofLocks].map((call) => requests.get(call)!), ...watches]);
}
