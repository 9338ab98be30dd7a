/**
 * Checks that writes (invariant C1) and the reads after a `sync` (C6) are linearizable, without using zxids: the generic
 * checker in check/ searches for a linearization, with its own model and only call times, return times and results.
 */
import type { History, NodeWrite, ZooKeeperInput, ZooKeeperOutput } from "../../../check/index.ts";
import { findOrder } from "../../../check/find-order.ts";
import { zookeeper } from "../../../check/models/zookeeper.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Code, codeName } from "../../../core/protocol/codes.ts";
import { readStat } from "../../../core/protocol/data.ts";
import type { MultiResult } from "../../../core/protocol/multi.ts";
import { readMultiResponse } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { bytesOf } from "../../workload/encode.ts";
import type { Call } from "../../workload/history.ts";
import type { CreateStep, MultiStep, Request, StepData } from "../../workload/steps.ts";
import type { Calls, NodeOperation } from "./synced-reads.ts";
import { fingerprintOf, syncedReadsOf } from "./synced-reads.ts";
import type { Count } from "./txns.ts";
import { hasClass } from "../../workload/steps.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

export type NodeHistory = History<ZooKeeperInput, ZooKeeperOutput>;
type CountReads = (outcome: "search with reads" | "order with reads not found in time") => void;
/** The fields that stand for a write's data. */
type DataFields = (data: StepData | undefined) => { readonly data?: string };

/** The limit on model steps; most histories take a few hundred. A search that exceeds it is undecided. */
const STEPS_MAX = 20_000;
/** Four times as many steps decide few more histories with reads, and double the time. */
const STEPS_WITH_READS_MAX = 5000;

export function searchForOrder(history: Calls, report: ReportViolation, count: Count): void {
  const writes = writesOf(history);
  if (writes === undefined) return;
  const verdict = findOrder(writes, zookeeper, { steps: STEPS_MAX });
  count(verdict.kind === "undecided" ? "order not found in time" : "search for an order");
  if (verdict.kind === "violation") report("C1", finding`the writes are not linearizable:\n${verdict.explanation}`);
}

/** Call it after {@link searchForOrder}. Reads make a search harder, so this one has its own steps. */
export function searchWithReads(history: Calls, report: ReportViolation, count: CountReads): void {
  const all = writesAndSyncedReadsOf(history);
  if (!all?.operations.some(({ input }) => input.f === "exists" || input.f === "getData")) return;
  const verdict = findOrder(all, zookeeper, { steps: STEPS_WITH_READS_MAX });
  count(verdict.kind === "undecided" ? "order with reads not found in time" : "search with reads");
  if (verdict.kind === "violation")
    report("C6", finding`the reads after a sync are not linearizable:\n${verdict.explanation}`);
}

/** A run's writes with their data, and its reads after a `sync`. Undefined if servers may remove a node of unknown name. */
export function writesAndSyncedReadsOf(history: Calls): NodeHistory | undefined {
  const removals = removalsOf(history.calls);
  if (removals === undefined) return undefined;
  const writes = writeOperationsOf(history, (data) => ({ data: fingerprintOf(bytesOf(data)) }));
  return { operations: [...writes, ...removals, ...syncedReadsOf(history, writes)], pipelined: true };
}

/** A run's writes as a history for check/. Undefined with container or TTL nodes, whose removal no client sees. */
export function writesOf(history: Calls): NodeHistory | undefined {
  if (history.calls.some((call) => partsOf(call).some(isRemovedByServers))) return undefined;
  return { operations: writeOperationsOf(history, () => ({})), pipelined: true };
}

/** A delete without a reply for each container or TTL node that may have been created. */
function removalsOf(calls: readonly Call[]): NodeOperation[] | undefined {
  const removals: NodeOperation[] = [];
  for (const call of calls) {
    for (const [i, part] of partsOf(call).entries()) {
      if (!isRemovedByServers(part)) continue;
      const output = call.answered === Infinity ? undefined : outputOf(call);
      if (output?.error !== undefined) continue;
      const path = part.mode === "persistentSequentialWithTtl" ? (output?.results?.[i] ?? output)?.path : part.path;
      if (path === undefined) return undefined;
      removals.push({ process: "servers", called: call.asked, returned: Infinity, input: { f: "delete", path } });
    }
  }
  return removals;
}

function partsOf({ request }: Call): readonly (Request | MultiStep)[] {
  return request.op === "multi" ? request.ops : [request];
}

function isRemovedByServers(part: Request | MultiStep): part is CreateStep {
  return part.op === "create" && (part.mode === "container" || part.mode?.endsWith("Ttl") === true);
}

function writeOperationsOf({ calls, connections }: Calls, dataFields: DataFields): NodeOperation[] {
  const operations: NodeOperation[] = [];
  const owners = new Set<bigint>();
  for (const call of calls) {
    if (partsOf(call).some((part) => part.op === "create" && part.mode?.startsWith("ephemeral")))
      owners.add(call.session);
    const input = inputOf(call, dataFields);
    if (input === undefined) continue;
    const returned = call.answered;
    const output = returned === Infinity ? undefined : outputOf(call);
    const order = returned === Infinity || call.zxid <= 0 ? undefined : call.zxid;
    operations.push({ process: call.client, called: call.asked, returned, input, output, order });
  }
  // An expiry has no reply, so it may take effect at any time.
  for (const owner of owners) {
    const { began } = connections.find(({ session }) => session === owner)!;
    const input: ZooKeeperInput = { f: "closeSession", session: hexOf(owner) };
    operations.push({ process: "servers", called: began, returned: Infinity, input });
  }
  return operations;
}

/** The full id: short session names are not unique. */
function hexOf(session: bigint): string {
  return BigInt.asUintN(64, session).toString(16);
}

function inputOf({ request, session }: Call, dataFields: DataFields): ZooKeeperInput | undefined {
  if (!hasClass(request, "write")) return undefined;
  const owner = hexOf(session);
  switch (request.op) {
    case "create":
    case "delete":
    case "setData":
      return partOf(request, owner, dataFields);
    case "multi":
      return { f: "multi", operations: request.ops.map((part) => partOf(part, owner, dataFields)) };
    case "closeSession":
      return { f: "closeSession", session: owner };
    // The model of check/ has no ACLs and no configuration.
    case "setACL":
    case "reconfig":
      return undefined;
    default:
      return request satisfies never;
  }
}

function partOf(part: MultiStep, owner: string, dataFields: DataFields): NodeWrite {
  const { op, path } = part;
  if (part.op === "setData") return { f: "setData", path, version: part.version ?? -1, ...dataFields(part.data) };
  if (part.op !== "create") return { f: op as "delete", path, version: part.version ?? -1 };
  const { mode = "persistent" } = part;
  return {
    f: "create",
    path,
    ...dataFields(part.data),
    sequential: mode.includes("equential"),
    ...(mode.startsWith("ephemeral") && { session: owner }),
  };
}

function outputOf({ request, err, body }: Call): ZooKeeperOutput {
  if (err !== Code.OK) return { error: codeName(err) };
  const r = new Reader(body);
  if (request.op === "create") return { path: r.string() ?? "" };
  if (request.op === "setData") return { version: readStat(r).version };
  if (request.op !== "multi") return {};
  const results = readMultiResponse(r) ?? [];
  const failed = results.findIndex((one) => one.type === OpCode.error && one.err !== Code.OK);
  if (failed < 0) return { results: results.map(resultOf) };
  return { error: codeName((results[failed] as MultiResult & { err: number }).err), failed };
}

function resultOf(result: MultiResult): ZooKeeperOutput {
  if (result.type === OpCode.create || result.type === OpCode.create2) return { path: result.path ?? "" };
  return result.type === OpCode.setData ? { version: result.stat.version } : {};
}
