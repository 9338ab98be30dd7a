/** Fills a test's list of causes with further requests and watch events, and keeps it short. */
import type { Call } from "../../sim/workload/history.ts";
import type { Item } from "../recording.ts";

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

/** `items` are in order of time, and have their causes marked. `certain` always stay. May add items. */
export function markCandidates(
  items: Item[],
  { first, further }: Candidates,
  requests: ReadonlyMap<Call, Item>,
  certain: ReadonlySet<Item>,
): void {
  const itemOf = (one: Candidate): Item[] => {
    if ("request" in one) return [requests.get(one)!];
    const { lane, at } = one;
    const isEvent = (item: Item): boolean =>
      item.lane === lane && item.at === at && item.label.startsWith("label" in one ? one.label : "receives ");
    if ("label" in one && !items.some(isEvent)) {
      const item: Item = { kind: "event", lane, at, label: one.label, tone: "warn" };
      items.splice(items.findLastIndex((other) => other.at <= at) + 1, 0, item);
    }
    return items.filter(isEvent).slice(0, 1);
  };
  const marked = items.filter(({ cause }) => cause === "step");
  const ranked = new Set([
    ...marked.filter((item) => certain.has(item) || item.kind === "fault" || item.kind === "section"),
    ...[...new Set(first)].slice(0, FIRST_MAX).flatMap(itemOf),
    ...marked.filter((item) => !isRedundant(item, marked, items)),
    ...[...first, ...further].flatMap(itemOf),
    // Code that needs every change has lost this one, even if it has read the node again.
    ...marked.filter(({ kind, end }) => kind === "watch" && end === undefined),
  ]);
  for (const item of marked) item.cause = "related";
  for (const item of [...ranked].slice(0, CAUSES_MAX)) item.cause = "step";
}

/** A clean close, a watch whose read is listed, or a change that its process read when it set the watch again. */
function isRedundant({ kind, lane, at, end, label }: Item, marked: readonly Item[], items: readonly Item[]): boolean {
  if (kind === "operation") return label.startsWith("closes its session: OK");
  if (kind !== "watch") return false;
  if (end !== undefined) return marked.some((one) => one.kind === "operation" && one.lane === lane && one.end === at);
  const path = /^never saw \w+ (.*) \(\S+\): the one-shot/.exec(label)?.[1];
  const isRenewal = (one: Item): boolean =>
    one.kind === "watch" && one.lane === lane && one.at >= at && `${one.label}: `.includes(` watch on ${path}: `);
  return path !== undefined && items.some(isRenewal);
}
