/** Marks the causes of a failed test, from what the testing kit knows about its violation. */
import type { Subjects } from "../../sim/base/finding.ts";
import type { Operations } from "../../sim/timeline/operations.ts";
import type { Call } from "../../sim/workload/history.ts";
import type { Item } from "../recording.ts";
import { markCandidates } from "./candidates.ts";
import type { KnownCauses, MissedWatch } from "./causes.ts";
import { markCauses, markKnownCauses } from "./causes.ts";
import type { Commit } from "./commits.ts";
import { formatUnanswered, isLate, lateCommitItem } from "./commits.ts";
import { factOf } from "./facts.ts";
import { insertInOrder } from "./insert.ts";
import { itemsOfLocks } from "./lock-requests.ts";
import { nameDeletedNodes, requestLabel } from "./requests.ts";
import type { Change } from "./watches.ts";

export interface FailedRun {
  /** In order of time. */
  readonly items: Item[];
  readonly requests: ReadonlyMap<Call, Item>;
  /** The intervals that had not ended with the run. */
  readonly open: ReadonlySet<Item>;
  readonly operations: Operations;
  readonly commits: ReadonlyMap<number, Commit>;
  readonly changes: readonly Change[];
  readonly servers: readonly string[];
  /** The time of the violation, its subjects, and its lanes. */
  readonly at: number;
  readonly subjects: Subjects;
  readonly named: readonly string[];
}

/** May add items. */
export function markTestCauses(run: FailedRun, known: KnownCauses): void {
  const { items, requests } = run;
  const hidden = itemsOfLocks(items, requests, known.ofLocks);
  const others = items.filter((item) => !hidden.has(item));
  const old = new Set(others);
  markAmong({ ...run, items: others }, known);
  // An added item goes before the same item as among the others.
  for (const [i, item] of [...others.entries()].reverse()) {
    if (old.has(item)) continue;
    const next = others[i + 1];
    if (next?.at === item.at) items.splice(items.indexOf(next), 0, item);
    else insertInOrder(items, item);
  }
}

function markAmong(run: FailedRun, known: KnownCauses): void {
  const { items, requests, open, servers, at, subjects, named } = run;
  const blamed = [...known.calls].map((call) => requests.get(call)!);
  markKnownCauses(items, at, known, blamed, named, open, servers);
  for (const missed of known.missed) markMissed(run, missed);
  if (known.error !== undefined) insertInOrder(items, { ...known.error, kind: "event", tone: "bad", cause: "step" });
  const certain = new Set(items.filter(({ cause }) => cause === "step"));
  if (!known.isComplete) markCauses(items, at, subjects, [...new Set([...named, ...known.processes])], servers);
  for (const missed of known.missed) unmarkUnseen(items, missed);
  const calls = new Map([...requests].map(([call, item]) => [item, call]));
  const errors = errorsOfExits(items);
  const withContext = (item: Item): Item[] => {
    const call = calls.get(item);
    if (call !== undefined) return [item, ...lateCommitOf(run, call)];
    const error = errors.get(item);
    return error === undefined ? [item] : [error, item];
  };
  markCandidates(items, known.candidates, { requests, certain, withContext });
  for (const [call, item] of requests) if (item.cause === "step") describeOutcome(run, call, item);
}

function markMissed({ items, requests }: FailedRun, { request, at, label }: MissedWatch): void {
  requests.get(request)!.cause = "step";
  insertInOrder(items, { kind: "event", lane: request.client, at, label, tone: "bad", cause: "step" });
}

/** The marks of the two changes would repeat the entry of the missed node. */
function unmarkUnseen(items: readonly Item[], { request, zxids }: MissedWatch): void {
  for (const item of items) {
    const isUnseen = item.kind === "watch" && item.tone === "bad" && item.lane === request.client;
    if (isUnseen && zxids.includes(item.zxid ?? "")) item.cause = "related";
  }
}

/** The error behind each marked exit, unless an earlier one of its process had the same. */
function errorsOfExits(items: readonly Item[]): Map<Item, Item> {
  const errors = new Map<Item, Item>();
  const lastLabels = new Map<string, string>();
  for (const exit of items) {
    const error = exit.cause === "step" ? factOf(exit, "injected")?.error : undefined;
    if (error === undefined || lastLabels.get(exit.lane) === error.label) continue;
    lastLabels.set(exit.lane, error.label);
    errors.set(exit, error);
  }
  return errors;
}

/** Undefined unless the request was committed before the violation. */
function commitOf({ operations, commits, at }: FailedRun, call: Call): Commit | undefined {
  const commit = commits.get(operations.ofCall(call).zxid);
  return commit !== undefined && commit.at <= at ? commit : undefined;
}

/** A request is listed at the time of its call, so a late commit needs an entry of its own. */
function lateCommitOf(run: FailedRun, call: Call): Item[] {
  const commit = commitOf(run, call);
  const request = run.requests.get(call)!;
  if (commit === undefined || !isLate(commit, request)) return [];
  const operation = run.operations.ofCall(call);
  const item = lateCommitItem(run.items, operation, commit, request);
  if (operation.closes !== undefined) nameDeletedNodes([item], run.changes);
  return [item];
}

function describeOutcome(run: FailedRun, call: Call, item: Item): void {
  const operation = run.operations.ofCall(call);
  const commit = commitOf(run, call);
  if (call.answered === Infinity && commit !== undefined)
    item.label = requestLabel(call, operation.zxid, formatUnanswered(operation, commit, item));
  if (operation.closes !== undefined) nameDeletedNodes([item], run.changes);
}
