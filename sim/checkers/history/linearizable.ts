/**
 * Checks that writes are linearizable (invariant C1) without using zxids: the generic checker in check/ searches for a
 * linearization, with its own model and only call times, return times and results.
 */
import type { History, NodeWrite, Operation, ZooKeeperInput, ZooKeeperOutput } from "../../../check/index.ts";
import { findOrder } from "../../../check/find-order.ts";
import { zookeeper } from "../../../check/models/zookeeper.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Code, codeName } from "../../../core/protocol/codes.ts";
import { readStat } from "../../../core/protocol/data.ts";
import type { MultiResult } from "../../../core/protocol/multi.ts";
import { readMultiResponse } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { Call, ClientHistory } from "../../workload/history.ts";
import type { MultiStep } from "../../workload/steps.ts";
import type { Count } from "./txns.ts";
import { hasClass } from "../../workload/steps.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

type Calls = Pick<ClientHistory, "calls" | "connections">;
type Write = Operation<ZooKeeperInput, ZooKeeperOutput>;

/** The limit on model steps; most histories take a few hundred. A search that exceeds it is undecided. */
const STEPS_MAX = 20_000;

export function searchForOrder(history: Calls, report: ReportViolation, count: Count): void {
  const writes = writesOf(history);
  if (writes === undefined) return;
  const verdict = findOrder(writes, zookeeper, { steps: STEPS_MAX });
  count(verdict.kind === "undecided" ? "order not found in time" : "search for an order");
  if (verdict.kind === "violation") report("C1", finding`the writes are not linearizable:\n${verdict.explanation}`);
}

/** A run's writes as a history for check/. Undefined with container or TTL nodes, whose removal no client sees. */
export function writesOf({ calls, connections }: Calls): History<ZooKeeperInput, ZooKeeperOutput> | undefined {
  const operations: Write[] = [];
  const owners = new Set<bigint>();
  for (const call of calls) {
    const { request } = call;
    const parts = request.op === "multi" ? request.ops : [request];
    for (const part of parts) {
      if (part.op !== "create" || part.mode === undefined) continue;
      if (part.mode === "container" || part.mode.endsWith("Ttl")) return undefined;
      if (part.mode.startsWith("ephemeral")) owners.add(call.session);
    }
    const input = inputOf(call);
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
  return { operations, pipelined: true };
}

/** The full id: short session names are not unique. */
function hexOf(session: bigint): string {
  return BigInt.asUintN(64, session).toString(16);
}

function inputOf({ request, session }: Call): ZooKeeperInput | undefined {
  if (!hasClass(request, "write")) return undefined;
  const owner = hexOf(session);
  switch (request.op) {
    case "create":
    case "delete":
    case "setData":
      return partOf(request, owner);
    case "multi":
      return { f: "multi", operations: request.ops.map((part) => partOf(part, owner)) };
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

function partOf(part: MultiStep, owner: string): NodeWrite {
  const { op, path } = part;
  if (part.op !== "create") return { f: op as "delete", path, version: part.version ?? -1 };
  const { mode = "persistent" } = part;
  return {
    f: "create",
    path,
    sequential: mode.endsWith("equential"),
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
