/** Fills a test's list of causes with further requests and watch events, and keeps it short. */
import type { Call } from "../../sim/workload/history.ts";
import type { Item } from "../recording.ts";
import { factOf, hasFact } from "./facts.ts";
import { insertInOrder } from "./insert.ts";

/** A watch event, by its process and time. */
interface WatchEvent {
  readonly lane: string;
  readonly at: number;
}
/** A call that failed in its client, at `at`, so that no server saw it. */
export interface UnsentCall extends WatchEvent {
  readonly label: string;
  readonly op: string;
  readonly path: string | undefined;
  readonly isWrite: boolean;
}
export type Candidate = Call | WatchEvent | UnsentCall;

export interface Candidates {
  /** These may displace other causes. */
  readonly first: readonly Candidate[];
  /** The most telling first. */
  readonly further: readonly Candidate[];
}

const CAUSES_MAX = 12;
const FIRST_MAX = 5;

interface Listing {
  readonly requests: ReadonlyMap<Call, Item>;
  /** These always stay. */
  readonly certain: ReadonlySet<Item>;
  /** An item, and those that are listed with it. */
  readonly withContext: (item: Item) => readonly Item[];
}

/** `items` are in order of time, and have their causes marked. May add items. */
export function markCandidates(
  items: Item[],
  { first, further }: Candidates,
  { requests, certain, withContext }: Listing,
): void {
  const unsent = new Map<string, Item>();
  const itemOf = (one: Candidate): Item[] => {
    if ("request" in one) return [requests.get(one)!];
    const { lane, at } = one;
    if (!("label" in one))
      return items.filter((item) => item.lane === lane && item.at === at && hasFact(item, "notification")).slice(0, 1);
    const key = JSON.stringify([lane, at, one.op, one.path]);
    if (!unsent.has(key))
      unsent.set(key, insertInOrder(items, { kind: "event", lane, at, label: one.label, tone: "warn" }));
    return [unsent.get(key)!];
  };
  const marked = items.filter(({ cause }) => cause === "step");
  const ranked = new Set([
    ...marked.filter((item) => item.kind !== "fault" && (certain.has(item) || item.kind === "section")),
    ...marked.filter((item) => item.kind === "fault").reverse(),
    ...[...new Set(first)].slice(0, FIRST_MAX).flatMap(itemOf),
    ...marked.filter((item) => !isRedundant(item, marked, items)),
    ...[...first, ...further].flatMap(itemOf),
    // Code that needs every change has lost this one, even if it has read the node again.
    ...marked.filter(({ kind, end }) => kind === "watch" && end === undefined),
  ]);
  for (const item of marked) item.cause = "related";
  const listed = new Set<Item>();
  for (const item of ranked) {
    if (listed.size >= CAUSES_MAX) break;
    for (const one of withContext(item)) listed.add(one);
  }
  for (const item of [...listed].slice(0, CAUSES_MAX)) item.cause = "step";
}

/** A clean close, a watch whose read is listed, or a change that its process read when it set the watch again. */
function isRedundant(item: Item, marked: readonly Item[], items: readonly Item[]): boolean {
  const { kind, lane, at, end } = item;
  if (kind !== "watch") return hasFact(item, "cleanClose");
  if (end !== undefined) return marked.some((one) => one.kind === "operation" && one.lane === lane && one.end === at);
  const path = factOf(item, "changeAfterFiring")?.path;
  const isRenewal = (one: Item): boolean => one.lane === lane && one.at >= at && factOf(one, "watch")?.path === path;
  return path !== undefined && items.some(isRenewal);
}
