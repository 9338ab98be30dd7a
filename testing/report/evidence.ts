/** Chooses the requests that a report lists as the causes of a failed condition, from what the condition read. */
import { parentOf } from "../../sim/model/tree-model.ts";
import type { Operation, Operations } from "../../sim/timeline/operations.ts";
import type { Call } from "../../sim/workload/history.ts";
import { errorOf, isWrite, pathsOf } from "../../sim/workload/history.ts";
import type { KnownCauses } from "../../viewer/record/causes.ts";
import type { Evidence } from "../state/tree-reads.ts";

const REFUSED_MAX = 2;
const TIMELINE_REFUSED_MAX = 4;

/** `calls`: all requests, in order. `disconnected`: a process that failed because a request lost its connection. */
export function causesIn(
  evidence: Evidence,
  operations: Operations,
  calls: readonly Call[],
  disconnected: string | undefined,
): Pick<KnownCauses, "calls" | "serverTxns" | "ran" | "ranAt"> {
  const { at, reads, zxid, followsCommit, ran } = evidence;
  const committed = committedUpTo(zxid, operations, calls);
  const writes = reads.writesAmong(committed.filter(({ call }) => call === undefined || !errorOf(call)));
  const last = decidingWrite(writes, followsCommit ? committed.at(-1) : undefined);
  const paths = last?.call === undefined ? [] : pathsOf(last.call).filter((path) => reads.covers(path));
  const txns = [last, last && conflictingWrite(last, paths, writes), missedWrite(evidence, calls, committed)];
  const basis = last?.call && readBehind(last.call, paths, calls);
  const lost = calls.findLast(({ client, answered }) => client === disconnected && answered === Infinity);
  const failed = followsCommit || ran.length > 0 ? [] : failedWrites(evidence, operations, calls);
  return {
    calls: new Set([...txns.map((txn) => txn?.call), basis, lost, ...failed].filter((call) => call !== undefined)),
    serverTxns: txns.filter((txn) => txn !== undefined).filter(({ call }) => call === undefined),
    ran,
    ranAt: at,
  };
}

function committedUpTo(zxid: number, operations: Operations, calls: readonly Call[]): Operation[] {
  if (zxid !== Infinity) return operations.txns.filter((txn) => txn.zxid <= zxid);
  return calls.filter(({ answered }) => answered !== Infinity).map((call) => operations.ofCall(call));
}

/** `newest`: the transaction that the check followed. It names no path if it is about a session or a container. */
function decidingWrite(writes: readonly Operation[], newest: Operation | undefined): Operation | undefined {
  const isPathless = newest !== undefined && (newest.call === undefined || pathsOf(newest.call).length === 0);
  return isPathless ? newest : (writes.at(-1) ?? newest);
}

/** The write that `last` conflicts with or repeats: one to the same node, or else to a sibling. */
function conflictingWrite(last: Operation, paths: string[], writes: readonly Operation[]): Operation | undefined {
  const earlier = (test: (path: string) => boolean): Operation | undefined =>
    writes.findLast(({ zxid, call }) => zxid < last.zxid && touches(call, test));
  return earlier((path) => paths.includes(path)) ?? earlier((path) => isParent(parentOf(path), paths));
}

/** The read on which its process based a write. */
function readBehind({ client, asked }: Call, paths: readonly string[], calls: readonly Call[]): Call | undefined {
  const reads = calls.filter((call) => call.client === client && call.answered <= asked && !isWrite(call.request));
  return reads.findLast((call) => touches(call, (path) => paths.includes(path) || isParent(path, paths)));
}

/** A process that acts on a read may have missed the last write to that node, or to one of its children. */
function missedWrite({ at, ran }: Evidence, calls: readonly Call[], committed: Operation[]): Operation | undefined {
  const read = calls.findLast((call) => ran.includes(call.client) && call.answered === at && !isWrite(call.request));
  const isRead = (path: string): boolean =>
    touches(read, (one) => one === path || (one === parentOf(path) && read!.request.op.startsWith("getChildren")));
  return committed.findLast(({ call, error }) => !error && touches(call, isRead) && isWrite(call!.request));
}

/** If no step broke the condition, a write that it waits for may have been refused or lost. */
function failedWrites({ reads }: Evidence, operations: Operations, calls: readonly Call[]): Call[] {
  return calls
    .filter((call) => isWrite(call.request) && touches(call, (path) => reads.covers(path)))
    .filter((call) => (call.answered === Infinity ? operations.ofCall(call).zxid === 0 : errorOf(call) !== undefined))
    .slice(-REFUSED_MAX);
}

const touches = (call: Call | undefined, test: (path: string) => boolean): boolean =>
  call !== undefined && pathsOf(call).some(test);
const isParent = (path: string, of: readonly string[]): boolean => path !== "/" && of.map(parentOf).includes(path);

/** For the timeline, the last refusal of each process, operation and error: those on a path of interest come first. */
export function refusedAmong(calls: readonly Call[], isOfInterest: (path: string) => boolean): Call[] {
  // A missing node is an ordinary result of `exists`.
  const refused = calls
    .filter((call) => call.answered !== Infinity && errorOf(call) !== undefined && call.request.op !== "exists")
    .reverse();
  const kept = new Map<string, Call>();
  for (const call of [...refused.filter((one) => pathsOf(one).some(isOfInterest)), ...refused]) {
    const key = `${call.client} ${call.request.op} ${errorOf(call)}`;
    if (!kept.has(key) && kept.size < TIMELINE_REFUSED_MAX) kept.set(key, call);
  }
  return [...kept.values()];
}
