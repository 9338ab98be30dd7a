/**
 * Reference model of the data tree (Java: DataTree), against which every recovered or replicated state is compared. It
 * applies a log's txns sequentially, with one object per node and no caches. It need not be idempotent, because it
 * always replays a log from the beginning.
 */
import { crc32 } from "../../core/base/checksums.ts";
import { epochOf } from "../../core/base/zxid.ts";
import { CONTAINER_OWNER } from "../../core/tree/owner.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import type { Acl } from "../../core/protocol/data.ts";
import { OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from "../../core/protocol/data.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type {
  CreateContainerTxn,
  CreateTtlTxn,
  CreateTxn,
  SubTxn,
  TxnEntry,
  TxnHeader,
} from "../../core/protocol/txns.ts";
import { utf8Length } from "../../core/jute/utf8.ts";
import type { DataTree } from "../../core/tree/data-tree.ts";
import { NO_NODE } from "../../core/tree/data-tree.ts";
import { CONFIG_PATH } from "../../core/tree/paths.ts";
import { intAfter, isCounterFull, versionAfter } from "./counter-model.ts";
import { dataOf } from "./quota-model.ts";
import type { Finding, Mention } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

export interface ModelNode {
  data: Uint8Array | null;
  acl: readonly Acl[];
  /** As stored: 0, a session, container, or TTL. */
  owner: bigint;
  czxid: number;
  mzxid: number;
  pzxid: number;
  ctime: number;
  mtime: number;
  version: number;
  /** As stored: creates of children only. */
  cversion: number;
  aversion: number;
  readonly children: Set<string>;
}

export type Change = "created" | "changed" | "deleted";

const FIELDS = [
  "data",
  "acl",
  "owner",
  "version",
  "cversion",
  "aversion",
  "czxid",
  "mzxid",
  "pzxid",
  "ctime",
  "mtime",
] as const;
type Field = (typeof FIELDS)[number];
type Value = ModelNode[Field];

const EMPTY = new Uint8Array(0);
const TTL_TOP = 0xff00_0000_0000_0000n;

export class TreeModel {
  /** By path; the root is `/`. */
  readonly nodes: Map<string, ModelNode> = new Map();
  readonly sessions: Map<bigint, number> = new Map();
  lastZxid = 0;
  /** The last txn that created, changed or deleted each path, or one of its children. */
  readonly #changedBy: Map<string, number> = new Map();
  readonly #onChange: (path: string, change: Change, node: ModelNode) => void;

  constructor(onChange: (path: string, change: Change, node: ModelNode) => void = () => {}) {
    this.#onChange = onChange;
    for (const path of ["/", "/zookeeper", "/zookeeper/quota"]) this.nodes.set(path, freshNode(EMPTY, OPEN_ACL_UNSAFE));
    this.nodes.set("/zookeeper/config", { ...freshNode(EMPTY, READ_ACL_UNSAFE), aversion: -1 });
    this.nodes.get("/")!.children.add("zookeeper");
    this.nodes.get("/zookeeper")!.children.add("quota").add("config");
  }

  /** Applies the next txn. Returns why it is invalid in this state, or undefined. `room`: as for `listsRightly`. */
  apply({ header, txn }: TxnEntry, room?: number): Finding | undefined {
    // Counters are consecutive within an epoch. A later epoch may start at any counter.
    const follows = header.zxid === this.lastZxid + 1 || epochOf(header.zxid) > epochOf(this.lastZxid as Zxid);
    if (!follows) return finding`zxid ${{ zxid: header.zxid }} follows ${{ zxid: this.lastZxid }}`;
    this.lastZxid = header.zxid;
    switch (txn.type) {
      case OpCode.createSession:
        if (this.sessions.has(header.clientId)) return finding`the session already exists`;
        this.sessions.set(header.clientId, txn.timeOut);
        return undefined;
      case OpCode.closeSession:
        return this.#closeSession(header, txn.paths, room);
      case OpCode.multi: {
        if (txn.txns.some((sub) => sub.type === OpCode.error)) return undefined;
        for (const sub of txn.txns) {
          const wrong = this.#applySub(header, sub);
          if (wrong !== undefined) return wrong;
        }
        return undefined;
      }
      default:
        return this.#applySub(header, txn);
    }
  }

  /** A copy that reports no changes. */
  clone(): TreeModel {
    const copy = new TreeModel();
    copy.restore(this, this.lastZxid);
    copy.nodes.set(CONFIG_PATH, copyNode(this.nodes.get(CONFIG_PATH)!));
    return copy;
  }

  /** Takes the nodes and sessions of `backup`, as of `zxid`. The configuration stays, and no change is reported. */
  restore(backup: TreeModel, zxid: number): void {
    const config = { ...this.nodes.get(CONFIG_PATH)!, czxid: zxid };
    this.nodes.clear();
    for (const [path, node] of backup.nodes) this.nodes.set(path, path === CONFIG_PATH ? config : copyNode(node));
    this.sessions.clear();
    for (const [id, timeout] of backup.sessions) this.sessions.set(id, timeout);
    this.lastZxid = zxid;
    for (const path of [...this.#changedBy.keys(), ...this.nodes.keys()]) this.#changedBy.set(path, zxid);
  }

  /** Whether a node is ephemeral: owned by a session, and neither a container nor a TTL node. */
  isEphemeral({ owner }: ModelNode): boolean {
    return (
      this.sessions.has(owner) ||
      (owner !== 0n && owner !== CONTAINER_OWNER && BigInt.asUintN(64, owner) >> 40n !== 0xff_0000n)
    );
  }

  descendants(path: string): number {
    let count = 0;
    for (const name of this.nodes.get(path)?.children ?? []) {
      count += 1 + this.descendants(path === "/" ? `/${name}` : `${path}/${name}`);
    }
    return count;
  }

  /** The first difference to a server's tree, if any. `ignored`: a node that servers write to without a txn. */
  difference(tree: DataTree, ignored?: string): Finding | undefined {
    for (const [path, node] of this.nodes) {
      if (path === ignored) continue;
      const n = tree.find(path);
      if (n === NO_NODE) return finding`${{ path }} is missing${this.#lastChangeOf(path)}`;
      const data = dataOf(this, path, node);
      const expected = data === node.data ? node : { ...node, data };
      for (const field of FIELDS) {
        const found = tree[field](n);
        if (isSame(found, expected[field])) continue;
        const values = finding`${formatField(field, found)}, not ${formatField(field, expected[field])}`;
        return finding`the ${field} of ${{ path }} is ${values}${this.#lastChangeOf(path)}`;
      }
      const name = tree.childCount(n) > node.children.size && tree.children(n).find((one) => !node.children.has(one));
      const extra = typeof name === "string" ? `${path === "/" ? "" : path}/${name}` : undefined;
      if (extra !== undefined) return finding`${{ path: extra }} should not exist${this.#lastChangeOf(extra)}`;
    }
    const count = tree.descendantCount(tree.find("/"));
    if (count !== this.nodes.size - 1) return finding`/ has ${count} descendants, not ${this.nodes.size - 1}`;
    return this.#wrongGauge(tree);
  }

  /** The first difference to a server's sessions and their timeouts. */
  sessionDifference(found: Iterable<readonly [bigint, number]>): Finding | undefined {
    const sessions = new Map(found);
    for (const id of new Set([...this.sessions.keys(), ...sessions.keys()])) {
      const [timeout, expected] = [sessions.get(id), this.sessions.get(id)];
      if (timeout === expected) continue;
      if (timeout !== undefined && expected !== undefined)
        return finding`the timeout of session ${{ session: id }} is ${timeout}, not ${expected}`;
      return finding`session ${{ session: id }} ${timeout === undefined ? "is missing" : "should not exist"}`;
    }
    return undefined;
  }

  #lastChangeOf(path: string): Finding | "" {
    const zxid = this.#changedBy.get(path);
    return zxid === undefined ? "" : finding` (last changed by ${{ zxid }})`;
  }

  /** A server keeps these metrics incrementally, so they are compared with a count from scratch. */
  #wrongGauge(tree: DataTree): Finding | undefined {
    const ephemerals = [...this.nodes.values()].filter((node) => this.isEphemeral(node)).length;
    if (tree.ephemeralCount !== ephemerals)
      return finding`ephemerals_count is ${tree.ephemeralCount}, not ${ephemerals}`;
    let bytes = 0;
    for (const path of this.nodes.keys()) bytes += utf8Length(path) + (tree.data(tree.find(path))?.length ?? 0);
    if (tree.approximateDataSize !== bytes)
      return finding`approximate_data_size is ${tree.approximateDataSize}, not ${bytes}`;
    return undefined;
  }

  #applySub(header: TxnHeader, txn: SubTxn): Finding | undefined {
    if ("path" in txn && txn.type !== OpCode.check) this.#changedBy.set(txn.path, header.zxid);
    switch (txn.type) {
      case OpCode.create:
      case OpCode.create2:
        return this.#create(header, txn, txn.ephemeral ? header.clientId : 0n);
      case OpCode.createContainer:
        return this.#create(header, txn, CONTAINER_OWNER);
      case OpCode.createTTL:
        return this.#create(header, txn, BigInt.asIntN(64, TTL_TOP | BigInt(txn.ttl)));
      case OpCode.delete:
      case OpCode.deleteContainer:
        return this.#delete(header, txn.path);
      case OpCode.setData:
      case OpCode.reconfig: {
        const node = this.nodes.get(txn.path);
        if (node === undefined) return finding`setData of missing node ${{ path: txn.path }}`;
        // A configuration's version is its zxid, so the node's version is -1 (Java: PrepRequestProcessor).
        const expected = txn.type === OpCode.reconfig ? -1 : versionAfter(node.version);
        if (txn.version !== expected) return finding`setData of ${{ path: txn.path }} skips a version`;
        node.data = copyOf(txn.data);
        node.version = txn.version;
        node.mzxid = header.zxid;
        node.mtime = header.time;
        this.#onChange(txn.path, "changed", node);
        return undefined;
      }
      case OpCode.setACL: {
        const node = this.nodes.get(txn.path);
        if (node === undefined) return finding`setACL of missing node ${{ path: txn.path }}`;
        if (txn.version !== versionAfter(node.aversion))
          return finding`setACL of ${{ path: txn.path }} skips a version`;
        node.acl = txn.acl;
        node.aversion = txn.version;
        return undefined;
      }
      case OpCode.check:
      case OpCode.error:
        return undefined;
      default:
        return txn satisfies never;
    }
  }

  #create(header: TxnHeader, txn: CreateTxn | CreateContainerTxn | CreateTtlTxn, owner: bigint): Finding | undefined {
    const parent = this.nodes.get(parentOf(txn.path));
    if (parent === undefined) return finding`create of ${{ path: txn.path }} without its parent`;
    if (this.nodes.has(txn.path)) return finding`create of existing node ${{ path: txn.path }}`;
    if (owner !== 0n && owner === header.clientId && !this.sessions.has(owner)) {
      return finding`create of ${{ path: txn.path }} by an unknown session`;
    }
    if (txn.parentCVersion !== intAfter(parent.cversion))
      return finding`create of ${{ path: txn.path }} skips a cversion of its parent`;
    this.#changedBy.set(parentOf(txn.path), header.zxid);
    if (!isCounterFull(parent.cversion)) {
      parent.cversion = txn.parentCVersion;
      parent.pzxid = header.zxid;
    }
    const { zxid, time } = header;
    const stat = { owner, czxid: zxid, mzxid: zxid, pzxid: zxid, ctime: time, mtime: time };
    const node = { ...freshNode(copyOf(txn.data), txn.acl), ...stat };
    this.nodes.set(txn.path, node);
    parent.children.add(nameOf(txn.path));
    this.#onChange(txn.path, "created", node);
    return undefined;
  }

  #delete(header: TxnHeader, path: string): Finding | undefined {
    const node = this.nodes.get(path);
    if (node === undefined) return finding`delete of missing node ${{ path }}`;
    if (node.children.size > 0) return finding`delete of ${{ path }}, which has children`;
    this.nodes.delete(path);
    this.#changedBy.set(path, header.zxid).set(parentOf(path), header.zxid);
    const parent = this.nodes.get(parentOf(path))!;
    parent.pzxid = header.zxid;
    parent.children.delete(nameOf(path));
    this.#onChange(path, "deleted", node);
    return undefined;
  }

  #closeSession(header: TxnHeader, paths: readonly string[] | undefined, room?: number): Finding | undefined {
    // A session may be closed and expire at the same time. The second closeSession has no effect.
    this.sessions.delete(header.clientId);
    const owned = [...this.nodes].filter(([, node]) => node.owner === header.clientId).map(([path]) => path);
    if (paths !== undefined && !listsRightly(paths, owned.sort(byUnit), room)) {
      return finding`closeSession deletes ${paths.join()} and not ${owned.join()}`;
    }
    for (const path of owned) this.#delete(header, path);
    return undefined;
  }
}

/**
 * A closeSession lists all ephemeral nodes if they fit in `room`, by default jute.maxbuffer. Otherwise it lists one for each
 * parent, until the next does not fit. Without `room`, either form is right.
 */
function listsRightly(listed: readonly string[], owned: readonly string[], room: number | undefined): boolean {
  if (listed.toSorted(byUnit).join() === owned.join()) return true;
  const [all, parents] = [new Set(owned), new Set(listed.map(parentOf))];
  if (parents.size < listed.length || !listed.every((path) => all.has(path))) return false;
  if (room === undefined) return true;
  const bytesOf = (paths: readonly string[]): number => paths.reduce((sum, path) => sum + 4 + utf8Length(path), 0);
  const left = room - bytesOf(listed);
  const omitted = owned.filter((path) => !parents.has(parentOf(path)));
  return bytesOf(owned) > room && (omitted.length === 0 || omitted.some((path) => bytesOf([path]) > left));
}

function freshNode(data: Uint8Array | null, acl: readonly Acl[]): ModelNode {
  const stat = { czxid: 0, mzxid: 0, pzxid: 0, ctime: 0, mtime: 0, version: 0, cversion: 0, aversion: 0 };
  return { data, acl, owner: 0n, ...stat, children: new Set() };
}

function copyNode(node: ModelNode): ModelNode {
  return { ...node, children: new Set(node.children) };
}

function isSame(one: Value, other: Value): boolean {
  if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) return one === other;
  if (one instanceof Uint8Array) return one.length === other.length && one.every((byte, i) => byte === other[i]);
  return formatField("acl", one) === formatField("acl", other);
}

function formatField(field: Field, value: Value): Mention | string {
  if (value instanceof Uint8Array) return `${value.length} bytes with the CRC ${crc32(value, 0, value.length)}`;
  if (typeof value === "object" && value !== null) return formatAcl(value);
  return field.endsWith("zxid") ? { zxid: Number(value) } : String(value);
}

export function formatAcl(acl: readonly Acl[]): string {
  return acl.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`).join();
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
export function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf("/")));
}
export function ancestorsOf(path: string): string[] {
  const ancestors: string[] = [];
  for (let at = path; at.length > 1;) ancestors.push((at = parentOf(at)));
  return ancestors;
}
function copyOf(data: Uint8Array | null): Uint8Array | null {
  return data === null ? null : data.slice();
}
function byUnit(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
