/**
 * Records, for the diagram of a simulated run, what only a simulation can show: packets, and each server's memory and
 * disk. It reads the servers' own trees, so that a bug which makes them diverge is visible, and takes durability from
 * the simulated disks (`DiskTruth`), not from the servers' claims.
 */
import { Reader } from "../../core/jute/reader.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import type { SessionTracker } from "../../core/session/tracker.ts";
import type { DataTree } from "../../core/tree/data-tree.ts";
import { crc32 } from "../../core/base/checksums.ts";
import { NO_NODE } from "../../core/tree/node-table.ts";
import { formatSession, formatZxid } from "../../sim/base/names.ts";
import type { DiskTruth } from "../../sim/checkers/disk-truth.ts";
import type { Simulator } from "../../sim/faults/simulator.ts";
import { formatData } from "../../sim/timeline/operations.ts";
import type { Item, StateChange, Table } from "../recording.ts";
import { recordMessages } from "./messages.ts";
import type { Observer } from "../../sim/faults/fact-listener.ts";
import type { DiskOutcome, Refusal, RoleName, SyncMode } from "../../core/actor.ts";
import type { FaultEvent } from "../../sim/timeline/event-log.ts";
import type { DiskRequest } from "../../sim/world/disk/disk.ts";

interface Memory {
  readonly tree: DataTree;
  readonly sessions: SessionTracker;
}
interface Server extends Record<Table, Map<string, string>> {
  readonly name: string;
  readonly logged: Set<number>;
  /** Log writes that are not durable yet, by zxid. */
  readonly pending: Map<number, Item>;
  leader?: string;
  /** The zxid of a SNAP that has not replaced the log yet. */
  incoming?: number | undefined;
}

/** A larger tree is not walked after every txn: only the nodes that the txn names are read. */
const WALKED_MAX = 100;

export class Probe implements Observer {
  readonly items: Item[] = [];
  /** These two are drawn only as the event that broke a rule. A read of the disk breaks none. */
  readonly diskOperations: Item[] = [];
  readonly refusals: Item[] = [];
  /** Log entries and sessions are keyed by their decimal zxid and id. */
  readonly states: StateChange[] = [];
  readonly #servers = new Map<string, Server>();
  /** Servers whose memory changed in the current event, with the txns applied. 0 stands for any other change. */
  readonly #changed = new Map<Server, number[]>();
  readonly #followedByFault = new Set<Item>();
  readonly #world: Simulator;
  readonly #disks: DiskTruth;

  /** Call it before the run starts. It changes nothing in the run. */
  constructor(world: Simulator, truth: DiskTruth) {
    this.#world = world;
    this.#disks = truth;
    recordMessages(world, this.items);
    world.hear(this);
    world.trace.listen(() => {
      for (const [server, zxids] of this.#changed) this.#readMemory(server, zxids);
      this.#changed.clear();
    });
  }

  get now(): number {
    return this.#world.now;
  }

  /** The hosts and links on which the fault has had an effect. An ignored fsync has none until power fails. */
  affectedBy({ at, fault }: FaultEvent): readonly string[] | undefined {
    if (fault.kind === "lyingSync" && !this.#world.host(fault.host).disk.lostSyncedData) return [];
    return this.#world.faultLog.strikes.find((one) => one.at === at && one.fault === fault)?.effect?.();
  }

  /** Whether a fault struck after this item of the probe, in the same instant. */
  isFollowedByFault(item: Item): boolean {
    return this.#followedByFault.has(item);
  }

  onFault(): void {
    for (const items of [this.items, this.diskOperations, this.refusals]) {
      const firstOfInstant = items.findLastIndex(({ at }) => at < this.now) + 1;
      for (const item of items.slice(firstOfInstant)) this.#followedByFault.add(item);
    }
  }

  onRefused(host: string, _what: Refusal, detail: string): void {
    this.refusals.push({ kind: "event", lane: host, at: this.now, label: `reports "${detail}"` });
  }

  onLogged(host: string, zxid: number): void {
    const server = this.#server(host);
    this.#installSnapshot(server);
    const id = formatZxid(zxid);
    const label = `logs ${id}: not durable`;
    const item: Item = { kind: "disk", lane: host, at: this.now, end: Infinity, label, tone: "bad", zxid: id };
    this.items.push(item);
    server.logged.add(zxid);
    server.pending.set(zxid, item);
    this.#set(server, "log", String(zxid), "not durable");
  }

  onApplied(host: string, zxid: number): void {
    const server = this.#server(host);
    this.#changed.set(server, [...(this.#changed.get(server) ?? []), zxid]);
  }

  onRole(host: string, role: RoleName): void {
    if (role === "looking") this.#server(host).incoming = undefined;
    this.onApplied(host, 0);
  }

  onAdopted(host: string): void {
    this.#installSnapshot(this.#server(host));
    this.onApplied(host, 0);
  }

  onRecovered(host: string, zxid: number): void {
    this.#truncate(this.#server(host), zxid);
    this.onApplied(host, 0);
  }

  onElected(host: string, leader: number): void {
    this.#server(host).leader = `server${leader}`;
  }

  onSynced(host: string, how: SyncMode, zxid: number): void {
    const server = this.#server(host);
    server.incoming = how === "snap" ? zxid : undefined;
    if (how === "trunc") this.#truncate(server, zxid);
  }

  onDiskOp(host: string, { verb, name }: DiskRequest, { kind }: DiskOutcome): void {
    const label = `${kind === "failed" ? "fails at" : "completes"} the ${verb} of ${name}`;
    if (verb !== "readAt") this.diskOperations.push({ kind: "event", lane: host, at: this.now, label });
    this.#readDisk(host);
  }

  #readDisk(host: string): void {
    const server = this.#server(host);
    for (const [zxid, item] of server.pending) {
      if (!this.#disks.holds(host, zxid)) break;
      server.pending.delete(zxid);
      this.#set(server, "log", String(zxid), "durable");
      if (item.end !== Infinity) continue;
      Object.assign(item, { end: this.now, label: `logs ${item.zxid}` });
      delete item.tone;
    }
    for (const file of ["acceptedEpoch", "currentEpoch"] as const) {
      const epoch = this.#disks.epochOf(host, file);
      if (epoch >= 0) this.#set(server, "status", file, String(epoch));
    }
    const snapshot = this.#disks.snapshotOf(host);
    this.#set(server, "status", "snapshot", snapshot > 0 ? formatZxid(snapshot) : null);
  }

  onExit(host: string): void {
    const server = this.#servers.get(host);
    if (server === undefined) return;
    for (const item of server.pending.values()) item.end = Math.min(item.end!, this.now);
    server.incoming = undefined;
    this.#readDisk(host);
    this.#readMemory(server, [0]);
  }

  #installSnapshot(server: Server): void {
    const { incoming, leader = "" } = server;
    if (incoming === undefined) return;
    server.incoming = undefined;
    this.#truncate(server, 0);
    for (const zxid of this.#servers.get(leader)?.logged ?? []) {
      if (zxid > incoming) continue;
      server.logged.add(zxid);
      this.#set(server, "log", String(zxid), "in snapshot");
    }
  }

  #truncate(server: Server, last: number): void {
    for (const zxid of server.logged) {
      if (zxid <= last) continue;
      const item = server.pending.get(zxid);
      if (item !== undefined) item.end = Math.min(item.end!, this.now);
      server.logged.delete(zxid);
      server.pending.delete(zxid);
      this.#set(server, "log", String(zxid), null);
    }
  }

  #readMemory(server: Server, zxids: readonly number[]): void {
    const actor = this.#world.host(server.name).actor as
      | { database: Memory | undefined }
      | { state: Memory | undefined }
      | undefined;
    const { tree, sessions } = (actor && ("database" in actor ? actor.database : actor.state)) ?? {};
    this.#set(
      server,
      "status",
      "last applied",
      tree && tree.lastProcessedZxid >= 0 ? formatZxid(tree.lastProcessedZxid) : null,
    );
    const open = new Map(Array.from(sessions?.committed() ?? [], ([id, timeout]) => [String(id), `${timeout} ms`]));
    for (const id of new Set([...server.sessions.keys(), ...open.keys()]))
      this.#set(server, "sessions", id, open.get(id) ?? null);
    const named = server.tree.size > WALKED_MAX ? this.#pathsOf(zxids) : undefined;
    for (const path of named ?? new Set([...server.tree.keys(), ...(tree ? walk(tree) : [])])) {
      this.#set(server, "tree", path, tree ? describeNode(tree, path) : null);
    }
  }

  /** Undefined if any node may have changed. */
  #pathsOf(zxids: readonly number[]): string[] | undefined {
    const paths: string[] = [];
    for (const zxid of zxids) {
      const payload = this.#disks.payloads.get(zxid);
      const txn = payload && readTxnEntry(new Reader(payload))?.txn;
      if (txn === undefined || txn.type === OpCode.closeSession) return undefined;
      for (const part of txn.type === OpCode.multi ? txn.txns : [txn]) if ("path" in part) paths.push(part.path);
    }
    return paths;
  }

  #set(server: Server, table: Table, key: string, value: string | null): void {
    if ((server[table].get(key) ?? null) === value) return;
    if (value === null) server[table].delete(key);
    else server[table].set(key, value);
    this.states.push([this.now, server.name, table, key, value]);
  }

  #server(name: string): Server {
    let server = this.#servers.get(name);
    if (server === undefined) {
      const tables = { status: new Map(), tree: new Map(), log: new Map(), sessions: new Map() };
      this.#servers.set(name, (server = { name, ...tables, logged: new Set(), pending: new Map() }));
    }
    return server;
  }
}

function walk(tree: DataTree): string[] {
  const paths = [""];
  for (const path of paths) for (const name of tree.children(tree.find(path || "/"))) paths.push(`${path}/${name}`);
  return paths.with(0, "/");
}

/** Null for a missing node, and for a built-in one that was never written. */
function describeNode(tree: DataTree, path: string): string | null {
  const node = tree.find(path);
  if (node === NO_NODE || tree.mzxid(node) === 0) return null;
  const data = tree.data(node);
  const shown = formatData(data);
  return [
    `v${tree.version(node)} at ${formatZxid(tree.mzxid(node))}`,
    data?.length && (shown.startsWith('"') ? shown : `${shown} #${(crc32(data, 0, data.length) >>> 16).toString(16)}`),
    tree.aversion(node) > 0 && `ACL v${tree.aversion(node)}`,
    tree.isSessionEphemeral(node) && `owner ${formatSession(tree.owner(node))}`,
  ]
    .filter(Boolean)
    .join(", ");
}
