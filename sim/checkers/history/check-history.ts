/**
 * Checks the clients' replies and watch events against the final transaction history, in one pass. For each txn it
 * first checks all observations of the preceding state, and then the txn against its request.
 */
import type { Millis } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { counterOf, epochOf } from "../../../core/base/zxid.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import { CONTAINER_OWNER } from "../../../core/tree/owner.ts";
import type { Micros } from "../../base/time.ts";
import { statOf } from "../../model/reply-model.ts";
import { parentOf, TreeModel } from "../../model/tree-model.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { ClientHistory } from "../../workload/history.ts";
import type { MultiStep, Step } from "../../workload/steps.ts";
import { searchForOrder, searchWithReads } from "./linearizable.ts";
import { ReadsAndWatches } from "./reads-and-watches.ts";
import { checkRealTime } from "./real-time.ts";
import { RestoredModel } from "./restored-model.ts";
import { checkSyncs } from "./syncs.ts";
import type { HistoryOptions } from "./txns.ts";
import { PREMISES, isRefused } from "./txns.ts";
import { Writes } from "./writes.ts";
import { finding } from "../../base/finding.ts";

export interface Checked {
  readonly model: TreeModel;
  /** How many checks were made, by invariant. */
  readonly premises: ReadonlyMap<string, number>;
}

/** What a server may count for the configuration and the ACLs: with only the open one, and with all that steps can name. */
const [TREE_SLACK, TREE_SLACK_WITH_ACLS] = [1400, 8192];

export function rulesOf({ config, ensemble, faults, limits, clients }: Scenario): Omit<HistoryOptions, "report"> {
  const hasAcls = (): boolean => clients.some(({ steps }) => steps.some(hasOwnAcl));
  const { maxTreeBytes: bytes = 0 } = config;
  return {
    treeBound: bytes === 0 ? undefined : { bytes, slack: hasAcls() ? TREE_SLACK_WITH_ACLS : TREE_SLACK },
    skipAcl: config.skipAcl ?? false,
    extendedTypes: config.extendedTypesEnabled ?? false,
    enforceQuota: config.enforceQuota ?? false,
    clocksJump: faults.some(({ fault }) => fault.kind === "stepWall"),
    neverUsedMax: config.containerMaxNeverUsedInterval ?? 0,
    localSessions: ensemble.localSessionsEnabled ?? false,
    limitsMultiRead: limits?.multiReadReplyMaxBytes !== undefined,
    closeSessionPathBytes: limits?.closeSessionPathBytes ?? config.juteMaxBuffer,
    firstCounter: ensemble.initialCounter ?? 0,
  };
}

function hasOwnAcl(step: Step | MultiStep): boolean {
  return step.op === "multi" ? step.ops.some(hasOwnAcl) : "acl" in step && step.acl !== "open";
}

/** `txns`: the final history in order, from the first one on. */
export function checkHistory(history: ClientHistory, txns: readonly TxnEntry[], options: HistoryOptions): Checked {
  const { report } = options;
  const premises = new Map<string, number>(PREMISES.map((name) => [name, 0]));
  const count = (invariant: string, times = 1): void => {
    premises.set(invariant, (premises.get(invariant) ?? 0) + times);
  };
  let zxid = 0;
  const model: TreeModel = new TreeModel((path, change, node) => {
    const parent = model.nodes.get(parentOf(path));
    if (change !== "deleted") writes.stats.push(statOf(path, node, model));
    reads.onChange(path, change, zxid, node.acl, parent?.acl ?? node.acl);
  });
  const reads = new ReadsAndWatches(history.connections, model, options, count);
  const globalSessions = new Set<bigint>();
  const mayBeLocal = (session: bigint): boolean =>
    options.localSessions || beginningOf(session, history) >= (options.diskFaultAt ?? Infinity);
  const isLocal = (session: bigint): boolean => !globalSessions.has(session) && mayBeLocal(session);
  const writes = new Writes(history.calls, model, options, count, isLocal);
  const { restored = [] } = options;
  const restores = new RestoredModel(model, restored);
  const advanceTo = (next: number): void => restores.advanceTo(next, (limit) => reads.checkUntil(limit));
  for (const entry of txns) {
    const { header } = entry;
    advanceTo(header.zxid);
    reads.checkUntil(header.zxid);
    ({ zxid } = header);
    if (header.type === OpCode.createSession) globalSessions.add(header.clientId);
    if (isFromClosedSession(entry, model) && !isLocal(header.clientId)) {
      report("E1", finding`${{ zxid }} belongs to closed session ${{ session: header.clientId }}`);
    }
    // A restore can undo a write, which the library then rightly sends again.
    writes.before(entry, restored.every((restore) => restore.zxid < zxid) ? history.retried : undefined);
    if (entry.txn.type === OpCode.deleteContainer) {
      count("removal by servers");
      const early = explainReaping(entry.txn.path, header.time, model, options);
      if (early !== undefined)
        report("data model", finding`${{ zxid }} removes ${{ path: entry.txn.path }}, which ${early}`);
    }
    const wrong = model.apply(entry, options.closeSessionPathBytes ?? DEFAULT_SERVER_CONFIG.juteMaxBuffer);
    if (wrong !== undefined) report("E1", finding`the history is inconsistent at ${{ zxid }}: ${wrong}`);
    writes.after(entry);
  }
  advanceTo(Infinity);
  reads.checkUntil(Infinity);
  writes.end();
  checkRealTime(history.calls, writes.zxidOf, report, count);
  // The linearizability search starts from an empty tree, so it stops at the first restore.
  const epoch = restored[0] === undefined ? Infinity : epochOf(restored[0].zxid as Zxid);
  const searched = { calls: history.calls.filter((call) => call.epoch < epoch), connections: history.connections };
  searchForOrder(searched, report, count);
  const isNoWrite = (known: number): boolean =>
    counterOf(known as Zxid) === options.firstCounter && txns.every(({ header }) => header.zxid !== known);
  checkSyncs(history.calls, isNoWrite, report, count);
  searchWithReads(searched, report, count);
  return { model, premises };
}

/** When its client heard of the session. The sessions of probes are not recorded. */
function beginningOf(session: bigint, { connections }: ClientHistory): Micros {
  return connections.find((one) => one.session === session)?.began ?? -Infinity;
}

/** Why a server must not remove this container or TTL node yet; undefined if it may (Java: ContainerManager). */
function explainReaping(
  path: string,
  now: Millis,
  model: TreeModel,
  { clocksJump, neverUsedMax }: HistoryOptions,
): string | undefined {
  const node = model.nodes.get(path);
  if (node === undefined) return "does not exist";
  if (node.children.size > 0) return "has children";
  const age = now - node.mtime;
  if (node.owner === CONTAINER_OWNER) {
    const isOver = neverUsedMax > 0 && (clocksJump || age > neverUsedMax);
    return node.cversion > 0 || isOver ? undefined : "never had a child";
  }
  const ttl = Number(BigInt.asUintN(40, node.owner));
  if (node.owner === 0n || model.isEphemeral(node)) return "is not a container";
  return clocksJump || age > ttl ? undefined : `has ${ttl} ms to live and is ${age} ms old`;
}

/** After a session has ended, only a closeSession or a refused request may still carry its id. */
function isFromClosedSession(entry: TxnEntry, model: TreeModel): boolean {
  const { clientId, type } = entry.header;
  if (clientId === 0n || type === OpCode.createSession || type === OpCode.closeSession) return false;
  return !model.sessions.has(clientId) && !isRefused(entry);
}
