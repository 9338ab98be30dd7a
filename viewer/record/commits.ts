/** Finds when each transaction was committed, and dates the listed writes that were committed late. */
import { formatZxid } from "../../sim/base/names.ts";
import { seconds } from "../../sim/base/text.ts";
import type { RunEvent } from "../../sim/timeline/event-log.ts";
import type { Operation } from "../../sim/timeline/operations.ts";
import { TOGETHER } from "../../sim/timeline/span.ts";
import type { Item } from "../recording.ts";
import { insertInOrder } from "./insert.ts";

export interface Commit {
  readonly at: number;
  readonly host: string;
}

/** By zxid. Committing a zxid, or establishing an epoch on it, also commits its predecessors in the same epoch. */
export function commitsOf(
  events: readonly RunEvent[],
  payloads: ReadonlyMap<number, unknown>,
  standalone: boolean,
): Map<number, Commit> {
  const commits = new Map<number, Commit>();
  for (const event of events) {
    if (event.kind !== "txn" && event.kind !== "established") continue;
    if (event.kind === "txn" && event.step !== (standalone ? "durable" : "committed")) continue;
    const commit = { at: event.at, host: event.host };
    for (let zxid: number = event.zxid; payloads.has(zxid) && !commits.has(zxid); zxid--) commits.set(zxid, commit);
  }
  return commits;
}

/** The commit came well after the call, or after the client had moved to another connection. */
export function isLate(commit: Commit, request: Item): boolean {
  return commit.at - request.at > TOGETHER || commit.at > (request.end ?? Infinity);
}

/** The result of a write that has no reply. The servers commit a refusal as a transaction too. */
export function formatUnanswered({ error }: Operation, commit: Commit, request: Item): string {
  const outcome = error === undefined ? "committed" : `refused with ${error}`;
  return isLate(commit, request) ? `no reply, ${outcome} at ${seconds(commit.at)}` : `${outcome}, without a reply`;
}

/** Names the write in the item of its commit. Adds that item if the write was committed with a later one. */
export function lateCommitItem(items: Item[], { zxid, what, error }: Operation, commit: Commit, request: Item): Item {
  const name = formatZxid(zxid);
  const isCommit = ({ kind, lane, at, zxid: own }: Item): boolean =>
    kind === "event" && lane === commit.host && at === commit.at && own === name;
  const item =
    items.find(isCommit) ??
    insertInOrder(items, { kind: "event", lane: commit.host, at: commit.at, label: "", zxid: name });
  const refusal = error === undefined ? "" : ` as a failure (${error})`;
  item.label = `commits ${name}${refusal}, sent at ${seconds(request.at)}: ${what}`;
  return item;
}
