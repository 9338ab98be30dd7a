/** Chooses the requests that a report lists as the causes of a failed condition, from what the condition read. */
import { pathsOf } from "../../sim/workload/history.ts";
import type { Operation, Operations } from "../../sim/timeline/operations.ts";
import type { Call } from "../../sim/workload/history.ts";
import { errorOf, isWrite } from "../../sim/workload/history.ts";
import type { KnownCauses } from "../../viewer/record/causes.ts";
import type { Evidence } from "../state/tree-reads.ts";

const REFUSED_MAX = 2;
const parentOf = (path: string): string => path.slice(0, path.lastIndexOf("/")) || "/";

/** `calls`: all requests, in order. `disconnected`: a process that failed because a request lost its connection. */
export function causesIn(
  { at, reads, zxid, followsCommit, ran }: Evidence,
  operations: Operations,
  calls: readonly Call[],
  disconnected: string | undefined,
): Omit<KnownCauses, "isComplete" | "processes" | "candidates"> {
  const committed =
    zxid === Infinity
      ? calls.filter(({ answered }) => answered !== Infinity).map((call) => operations.ofCall(call))
      : operations.txns.filter((txn) => txn.zxid <= zxid);
  const writes = reads.writesAmong(committed.filter(({ call }) => call === undefined || !errorOf(call)));
  const newest = followsCommit ? committed.at(-1) : undefined;
  // The opening or end of a session, and the removal of a container, name no path.
  const isPathless = newest !== undefined && (newest.call === undefined || pathsOf(newest.call).length === 0);
  const last = isPathless ? newest : (writes.at(-1) ?? (followsCommit ? newest : undefined));
  const paths = last?.call === undefined ? [] : pathsOf(last.call).filter((path) => reads.covers(path));
  const parents = paths.map(parentOf).filter((parent) => parent !== "/");
  const touches = (call: Call | undefined, test: (path: string) => boolean): boolean =>
    call !== undefined && pathsOf(call).some(test);

  // The write that the last one conflicts with or repeats, and the read on which the last one was based.
  const earlier = writes.filter((write) => write.zxid < (last?.zxid ?? 0));
  const conflicting =
    earlier.findLast(({ call }) => touches(call, (path) => paths.includes(path))) ??
    earlier.findLast(({ call }) => touches(call, (path) => parents.includes(parentOf(path))));
  const basis = calls.findLast(
    (call) =>
      call.client === last?.call?.client &&
      call.answered <= last.call.asked &&
      !isWrite(call.request) &&
      touches(call, (path) => paths.includes(path) || parents.includes(path)),
  );
  // If no step broke the condition, a write that it waits for may have been refused or lost.
  const failed = calls.filter(
    (call) =>
      isWrite(call.request) &&
      (call.answered === Infinity ? operations.ofCall(call).zxid === 0 : errorOf(call) !== undefined) &&
      touches(call, (path) => reads.covers(path)),
  );
  // A process that acts on a read may have missed the last write to that node, or to one of its children.
  const read = calls.findLast((call) => ran.includes(call.client) && call.answered === at && !isWrite(call.request));
  const isRead = (path: string): boolean =>
    touches(read, (one) => one === path || (one === parentOf(path) && read!.request.op.startsWith("getChildren")));
  const missed = committed.findLast(
    ({ call, error }) => error === undefined && touches(call, isRead) && isWrite(call!.request),
  );
  const lost = calls.findLast(({ client, answered }) => client === disconnected && answered === Infinity);
  const chosen = [last, conflicting, missed].filter((one): one is Operation => one !== undefined);
  return {
    calls: new Set([
      ...chosen.flatMap(({ call }) => call ?? []),
      ...[basis, lost].filter((call) => call !== undefined),
      ...(followsCommit || ran.length > 0 ? [] : failed.slice(-REFUSED_MAX)),
    ]),
    serverTxns: chosen.filter(({ call }) => call === undefined),
    ran,
    ranAt: at,
  };
}
