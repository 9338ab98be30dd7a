/**
 * Turns the reads that follow a successful `sync` of their session into operations for check/. Each lasts from when the
 * latest such sync was sent until the read's reply. The model reads one node at a time, so a reply about several nodes
 * becomes one operation for each; reads-and-watches.ts checks that they show one state.
 */
import type { Operation, ZooKeeperInput, ZooKeeperOutput } from "../../../check/index.ts";
import { parentOf } from "../../../check/models/zookeeper-parts.ts";
import { crc32 } from "../../../core/base/checksums.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Code } from "../../../core/protocol/codes.ts";
import type { Stat } from "../../../core/protocol/data.ts";
import { readStat, readStringVector } from "../../../core/protocol/data.ts";
import type { MultiResult } from "../../../core/protocol/multi.ts";
import { readMultiResponse } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { readGetAclResponse, readGetChildren2Response, readGetDataResponse } from "../../../core/protocol/responses.ts";
import { DefaultMap } from "../../base/default-map.ts";
import type { Micros } from "../../base/time.ts";
import type { Call, ClientHistory } from "../../workload/history.ts";
import { hasClass } from "../../workload/steps.ts";

export type Calls = Pick<ClientHistory, "calls" | "connections">;
export type NodeOperation = Operation<ZooKeeperInput, ZooKeeperOutput>;

/** What a reply says about one node. */
interface Observation {
  readonly path: string;
  readonly output: ZooKeeperOutput;
}

interface Sync {
  readonly asked: Micros;
  /** An observation that is repeated after the same sync only has a longer interval, and adds nothing. */
  readonly observed: Set<string>;
}

/** For each path, the paths of the children that clients may have created. */
type Children = DefaultMap<string, Set<string>>;

const PRESENT: ZooKeeperOutput = {};
const ABSENT: ZooKeeperOutput = { error: "NONODE" };
/** Servers change the configuration and the usage of quotas without a write that the model knows. */
const SYSTEM_NODES = "/zookeeper/";

export function syncedReadsOf({ calls, connections }: Calls, writes: readonly NodeOperation[]): NodeOperation[] {
  const included = new Set(calls);
  const children = childrenOf(writes);
  const syncs = new Map<string, Sync>();
  const reads: NodeOperation[] = [];
  for (const { client, session, forgotten = 0, heard } of connections) {
    // A sync holds on later connections only because the client presents the last zxid that it has seen.
    const view = `${client} ${session} ${forgotten}`;
    for (const packet of heard) {
      if (packet.kind !== "reply" || !included.has(packet.call)) continue;
      const { call } = packet;
      if (call.request.op === "sync" && call.err === Code.OK)
        syncs.set(view, { asked: call.asked, observed: new Set() });
      const sync = syncs.get(view);
      if (sync !== undefined) reads.push(...operationsOf(call, sync, children));
    }
  }
  return reads;
}

/** Stands for a node's data, which may be large. */
export function fingerprintOf(data: Uint8Array | null): string {
  return data === null || data.length === 0 ? "" : `${data.length} bytes, CRC ${(crc32(data) >>> 0).toString(16)}`;
}

function* operationsOf(call: Call, sync: Sync, children: Children): Iterable<NodeOperation> {
  const process = `${call.client} (sync, then ${call.request.op})`;
  for (const { path, output } of observationsOf(call, children)) {
    const key = JSON.stringify([path, output]);
    if (path.startsWith(SYSTEM_NODES) || sync.observed.has(key)) continue;
    sync.observed.add(key);
    const f = output.data === undefined ? "exists" : "getData";
    yield { process, called: sync.asked, returned: call.answered, input: { f, path }, output };
  }
}

function observationsOf({ request, err, body }: Call, children: Children): Observation[] {
  if (!hasClass(request, "read")) return [];
  if (err !== Code.OK) return request.op === "multiRead" ? [] : ofError(request.path, err);
  const r = new Reader(body);
  switch (request.op) {
    case "getData":
      return [ofData(request.path, readGetDataResponse(r))];
    case "exists":
      return [ofStat(request.path, readStat(r))];
    case "getACL":
      return [ofStat(request.path, readGetAclResponse(r).stat)];
    case "getChildren":
      return ofNames(request.path, readStringVector(r), children);
    case "getChildren2": {
      const reply = readGetChildren2Response(r);
      return [ofStat(request.path, reply.stat), ...ofNames(request.path, reply.children, children)];
    }
    case "getAllChildrenNumber":
      return [{ path: request.path, output: PRESENT }];
    case "getEphemerals":
      return (readStringVector(r) ?? []).flatMap((path) => (path === null ? [] : [{ path, output: PRESENT }]));
    case "multiRead": {
      const results = readMultiResponse(r) ?? [];
      return request.paths.flatMap((path, i) => ofResult(path, results[i], children));
    }
    default:
      return request satisfies never;
  }
}

function ofResult(path: string, result: MultiResult | undefined, children: Children): Observation[] {
  if (result?.type === OpCode.getData) return [ofData(path, result)];
  if (result?.type === OpCode.getChildren) return ofNames(path, result.children, children);
  return result?.type === OpCode.error ? ofError(path, result.err) : [];
}

/** The model has no ACLs, but only a node that exists has one. Other errors say nothing about the tree. */
function ofError(path: string, err: number): Observation[] {
  if (err === Code.NONODE) return [{ path, output: ABSENT }];
  return err === Code.NOAUTH ? [{ path, output: PRESENT }] : [];
}

function ofStat(path: string, { version }: Stat): Observation {
  return { path, output: { version } };
}

function ofData(path: string, { data, stat }: { readonly data: Uint8Array | null; readonly stat: Stat }): Observation {
  return { path, output: { version: stat.version, data: fingerprintOf(data) } };
}

function ofNames(parent: string, names: readonly (string | null)[] | null, children: Children): Observation[] {
  const prefix = parent === "/" ? "" : parent;
  const listed = new Set(names?.map((name) => `${prefix}/${name}`));
  const each = Array.from(children.of(parent), (path) => ({ path, output: listed.has(path) ? PRESENT : ABSENT }));
  return [{ path: parent, output: PRESENT }, ...each];
}

/** The name of a sequential node is unknown if its create got no reply. */
function childrenOf(writes: readonly NodeOperation[]): Children {
  const children: Children = new DefaultMap(() => new Set());
  const add = (input: ZooKeeperInput, output: ZooKeeperOutput | undefined): void => {
    if (output?.error !== undefined) return;
    if (input.f === "multi") input.operations.forEach((part, i) => add(part, output?.results?.[i]));
    if (input.f !== "create") return;
    const path = input.sequential === true ? output?.path : input.path;
    if (path !== undefined && path !== "/") children.of(parentOf(path)).add(path);
  };
  for (const { input, output } of writes) add(input, output);
  return children;
}
