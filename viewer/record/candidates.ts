/** Fills a test's list of causes with further requests, watch events and events of recipes, and keeps it short. */
import type { RunEvent } from "../../sim/timeline/event-log.ts";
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

/** An event of a recipe. */
export interface RecipeCause {
  readonly event: RunEvent;
  /** Added to its label, such as how often it recurs. */
  readonly remark?: string;
}

export interface Candidates {
  /** These may displace other causes. */
  readonly first: readonly Candidate[];
  /** The most telling first. */
  readonly further: readonly Candidate[];
  /** What the recipes' `onError` received, the most telling first. */
  readonly errors: readonly RecipeCause[];
  /** An error that only reports an outage, which the faults already tell. */
  readonly outage: readonly RecipeCause[];
  /** Who has gained, lost or waits for a lock, the most telling first. */
  readonly locks: readonly RecipeCause[];
}

const CAUSES_MAX = 12;
const FIRST_MAX = 5;
/** So many events of recipes come before the further requests. */
const FIRST_ERRORS_MAX = 2;
const FIRST_LOCKS_MAX = 3;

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
  { first, further, errors, outage, locks }: Candidates,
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
  const ofRecipes = new Map(items.map((item) => [factOf(item, "recipe")?.event, item]));
  const itemsOf = (causes: readonly RecipeCause[]): Item[] => causes.map(({ event }) => ofRecipes.get(event)!);
  const marked = items.filter(({ cause }) => cause === "step");
  const ranked = new Set([
    ...marked.filter((item) => item.kind !== "fault" && (certain.has(item) || item.kind === "section")),
    ...marked.filter((item) => item.kind === "fault").reverse(),
    ...itemsOf(errors.slice(0, 1)),
    ...[...new Set(first)].slice(0, FIRST_MAX).flatMap(itemOf),
    ...marked.filter((item) => !isRedundant(item, marked, items)),
    ...itemsOf([...errors.slice(0, FIRST_ERRORS_MAX), ...locks.slice(0, FIRST_LOCKS_MAX)]),
    ...[...first, ...further].flatMap(itemOf),
    ...itemsOf([...locks, ...errors, ...outage]),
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
  for (const { event, remark = "" } of [...errors, ...outage, ...locks]) ofRecipes.get(event)!.label += remark;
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
