/**
 * The tree of znodes (Java: DataTree, DataNode): reads, txns and the loading of snapshots. A node is an index into
 * typed arrays (tree-state.ts), because a million JS objects would cost gigabytes and GC pauses.
 *
 * It holds nodes, ACLs, the digest, ephemerals by session and quota usage. Sessions, watches and permission checks are
 * elsewhere.
 */
import type { Millis } from "../actor.ts";
import type { BufferPool } from "../base/buffer-pool.ts";
import { type Zxid, ZXID_ZERO } from "../base/zxid.ts";
import { decodeUtf8 } from "../jute/utf8.ts";
import type { Writer } from "../jute/writer.ts";
import { ITEMS_PER_TURN } from "../limits.ts";
import { type Acl, READ_ACL_UNSAFE, type Stat } from "../protocol/data.ts";
import type { Txn, TxnHeader } from "../protocol/txns.ts";
import { OPEN_ACL_ID } from "./acl-cache.ts";
import { type ApplyResult, type TreeListener, TxnApplier } from "./apply-txn.ts";
import type { AdHash } from "./digest.ts";
import { DigestLog } from "./digest-log.ts";
import * as At from "./node-table.ts";
import { NO_NODE, type NodeRef, ROOT } from "./node-table.ts";
import { isKnownOwner, OwnerKind, ownerHigh, ownerLow, ownerOf, ttlOf } from "./owner.ts";
import { CONFIG_PATH, QUOTA_PATH, ZOOKEEPER_PATH } from "./paths.ts";
import type { CursorRegistry, CursorSource } from "./preorder-cursor.ts";
import { Quotas } from "./quotas.ts";
import type { QuotaExcess, QuotaLimits } from "./quotas.ts";
import * as read from "./read-node.ts";
import { type TreeOptions, TreeState } from "./tree-state.ts";

export { type ApplyResult, NO_LISTENER, type TreeListener } from "./apply-txn.ts";
import { BulkLoad } from "./bulk-load.ts";
import type { Audit } from "../verify.ts";
export { NO_NODE, type NodeRef } from "./node-table.ts";
export { OwnerKind } from "./owner.ts";
export type { TreeOptions } from "./tree-state.ts";

/** A node's stat as snapshots store it. Mutable, so that a loader can reuse one (Java: StatPersisted). */
export interface StatPersisted {
  czxid: Zxid;
  mzxid: Zxid;
  ctime: Millis;
  mtime: Millis;
  version: number;
  cversion: number;
  aversion: number;
  ephemeralOwner: bigint;
  pzxid: Zxid;
}

/** What a node takes beside its path and data, rounded up. */
export const NODE_BYTES = 250;
const NO_DATA = new Uint8Array(0);

export class DataTree implements CursorSource {
  /** The newest transaction whose effects are all in the tree. */
  lastProcessedZxid: Zxid = ZXID_ZERO;
  /** The first zxid (counter 0) of the newest epoch in which this tree was served. */
  servedSince: Zxid = ZXID_ZERO;

  readonly digestLog: DigestLog = new DigestLog();
  readonly #state: TreeState;
  readonly #quotas: Quotas;
  readonly #applier: TxnApplier;
  #loading = false;
  #bulk: BulkLoad | undefined;

  constructor(options: TreeOptions) {
    const state = new TreeState(options);
    this.#state = state;
    this.#quotas = new Quotas({
      find: (path) => state.find(path),
      dataOf: (n) => read.dataOf(state, n),
      replaceData: (n, data) => this.#replaceData(n, data),
      usageOf: (n) => state.nodes.usage(n),
      quotaPaths: () => read.pathsBelow(state, state.find(QUOTA_PATH)),
    });
    this.#applier = new TxnApplier(state, this.#quotas);
    this.#reservedNodesCreate();
  }

  /**
   * The zxid in replies to clients. Before an epoch's first txn, all of its servers report the epoch's start. In Java
   * only the leader does, so its client is refused by every other server and loses its session.
   */
  get shownZxid(): Zxid {
    return this.lastProcessedZxid > this.servedSince ? this.lastProcessedZxid : this.servedSince;
  }

  // ---- finding and walking

  /** `""` and `/` are the root; NO_NODE when there is no such node. */
  find(path: string): NodeRef {
    return this.#state.find(path);
  }

  /** {@link find} for a path in UTF-8, `bytes[0..length)`. */
  findBytes(bytes: Uint8Array, length: number): NodeRef {
    return length <= 1 ? this.find(decodeUtf8(bytes, 0, length)) : this.#state.index.find(bytes, length);
  }

  path(n: NodeRef): string {
    return read.pathOf(this.#state, n);
  }

  /** In bytes. */
  pathLength(n: NodeRef): number {
    return this.#state.nodes.int(n, At.PATH_LENGTH);
  }

  /** The last component; empty for the root. */
  name(n: NodeRef): string {
    return read.nameIn(this.#state, n);
  }

  parent(n: NodeRef): NodeRef {
    return this.#state.nodes.ref(n, At.PARENT);
  }

  firstChild(n: NodeRef): NodeRef {
    return this.#state.nodes.ref(n, At.FIRST_CHILD);
  }

  nextSibling(n: NodeRef): NodeRef {
    return this.#state.nodes.ref(n, At.NEXT_SIBLING);
  }

  /** Names, newest child first. */
  children(n: NodeRef): string[] {
    const names: string[] = [];
    for (let child = this.firstChild(n); child !== NO_NODE; child = this.nextSibling(child))
      names.push(this.name(child));
    return names;
  }

  childCount(n: NodeRef): number {
    return this.#state.nodes.int(n, At.CHILD_COUNT);
  }

  descendantCount(n: NodeRef): number {
    return this.#state.nodes.usage(n).count - 1;
  }

  usage(n: NodeRef): At.Usage {
    return this.#state.nodes.usage(n);
  }

  /** The nodes whose {@link DataTree.cversion} has reached 2^20. */
  get busyParents(): ReadonlySet<NodeRef> {
    return this.#state.busyParents;
  }

  /** For preorder-cursor.ts. */
  get cursors(): CursorRegistry {
    return this.#state.cursors;
  }

  // ---- stat fields as a snapshot stores them, unless noted otherwise

  czxid(n: NodeRef): Zxid {
    return this.#state.nodes.double(n, At.CZXID) as Zxid;
  }
  mzxid(n: NodeRef): Zxid {
    return this.#state.nodes.double(n, At.MZXID) as Zxid;
  }
  pzxid(n: NodeRef): Zxid {
    return this.#state.nodes.double(n, At.PZXID) as Zxid;
  }
  ctime(n: NodeRef): Millis {
    return this.#state.nodes.double(n, At.CTIME);
  }
  mtime(n: NodeRef): Millis {
    return this.#state.nodes.double(n, At.MTIME);
  }
  version(n: NodeRef): number {
    return this.#state.nodes.int(n, At.VERSION);
  }
  /** Counts only the creates of children. {@link DataTree.stat} has the cversion that clients see. */
  cversion(n: NodeRef): number {
    return this.#state.nodes.int(n, At.CVERSION);
  }
  aversion(n: NodeRef): number {
    return this.#state.nodes.int(n, At.AVERSION);
  }
  /** The stored ephemeralOwner, which also marks containers and TTL nodes. */
  owner(n: NodeRef): bigint {
    return ownerOf(this.#state.nodes.int(n, At.OWNER_HIGH), this.#state.nodes.int(n, At.OWNER_LOW));
  }
  ownerKind(n: NodeRef): OwnerKind {
    return this.#state.owners.kindOf(n);
  }
  /** Such a node may not have children. */
  isSessionEphemeral(n: NodeRef): boolean {
    return this.#state.owners.kindOf(n) === OwnerKind.session;
  }
  ttl(n: NodeRef): Millis {
    const { nodes, options } = this.#state;
    return ttlOf(nodes.int(n, At.OWNER_HIGH), nodes.int(n, At.OWNER_LOW), options);
  }

  /** What clients see. */
  stat(n: NodeRef): Stat {
    return read.statOf(this.#state, n);
  }
  /** What clients see, as jute. */
  writeStat(w: Writer, n: NodeRef): void {
    read.writeStatOf(this.#state, w, n);
  }

  // ---- data, children and ACL

  /** 0 for null data. */
  dataLength(n: NodeRef): number {
    return Math.max(0, this.#state.nodes.int(n, At.DATA_LENGTH));
  }
  isNullData(n: NodeRef): boolean {
    return this.#state.nodes.int(n, At.DATA_LENGTH) < 0;
  }
  /** A copy. */
  data(n: NodeRef): Uint8Array | null {
    return read.dataOf(this.#state, n);
  }
  /** As a jute buffer. */
  writeData(w: Writer, n: NodeRef): void {
    read.writeDataOf(this.#state, w, n);
  }
  /** As a jute vector of names, newest child first. */
  writeChildren(w: Writer, n: NodeRef): void {
    read.writeChildrenOf(this.#state, w, n);
  }
  /** As a snapshot's record, with `aclId` for its access list. */
  writeSnapshotNode(w: Writer, n: NodeRef, aclId: number): void {
    read.writeSnapshotNodeOf(this.#state, w, n, aclId);
  }

  aclId(n: NodeRef): number {
    return this.#state.nodes.int(n, At.ACL_ID);
  }
  /** Nodes with the same id give the same object. */
  acl(n: NodeRef): readonly Acl[] {
    return this.#state.acls.aclOf(this.aclId(n));
  }
  aclOf(id: number): readonly Acl[] {
    return this.#state.acls.aclOf(id);
  }
  /** The snapshot's ACL map; the open ACL of id -1 is not in it. */
  aclEntries(): [number, readonly Acl[]][] {
    return this.#state.acls.entries();
  }
  /** The same ACLs, and those that come into use before the iteration ends. */
  acls(): IterableIterator<readonly Acl[]> {
    return this.#state.acls.lists();
  }
  /** How many nodes have this ACL, not counting those with id -1. */
  aclUses(acl: readonly Acl[]): number {
    return this.#state.acls.usesOf(acl);
  }

  // ---- the whole tree

  /** The root counts once (ZooKeeper reports one more). */
  get nodeCount(): number {
    return this.#state.nodes.size;
  }
  get ephemeralCount(): number {
    return this.#state.owners.ephemeralCount;
  }
  get containerCount(): number {
    return this.#state.owners.containerCount;
  }
  /** Path and data bytes as ZooKeeper reports them: the root's second name `/` counts too. */
  get approximateDataSize(): number {
    return this.#state.pathBytes + this.#state.nodes.usage(ROOT).bytes + 1;
  }

  /** An estimate of the memory that the tree needs, with its ACLs. It falls as soon as nodes are deleted. */
  get memoryBytes(): number {
    return this.approximateDataSize + NODE_BYTES * this.nodeCount + this.aclBytes;
  }
  /** The part of that which is on the JavaScript heap. */
  get aclBytes(): number {
    return this.#state.acls.heapBytes;
  }

  /** Paths in the order of creation. */
  ephemeralsOf(session: bigint): string[] {
    return this.ephemeralNodesOf(session).map((n) => this.path(n));
  }
  /** The same in slices, newest slice first, between which the tree may change. Nodes deleted meanwhile are left out. */
  *listEphemerals(session: bigint): Generator<string> {
    const zxid = this.lastProcessedZxid;
    for (const nodes of this.#state.owners.slicesOf(session, ITEMS_PER_TURN)) {
      for (const n of nodes) {
        const isUnchanged = zxid === this.lastProcessedZxid;
        // A deleted node's record may have been used for a new node.
        if (isUnchanged || (this.#state.nodes.usage(n).count > 0 && this.czxid(n) <= zxid)) yield this.path(n);
      }
    }
  }
  ephemeralNodesOf(session: bigint): NodeRef[] {
    const nodes: NodeRef[] = [];
    const { owners } = this.#state;
    for (let n = owners.firstOf(session); n !== NO_NODE; n = owners.next(n)) nodes.push(n);
    return nodes.reverse();
  }
  sessionsWithEphemerals(): IterableIterator<bigint> {
    return this.#state.owners.sessions();
  }
  /** The tree may change during the iteration. Only one iteration of containers or TTL nodes may be in progress. */
  containers(): IterableIterator<NodeRef> {
    return this.#state.owners.containers();
  }
  ttls(): IterableIterator<NodeRef> {
    return this.#state.owners.ttls();
  }
  /** @internal How many TTL nodes this tree has ever gained and lost. */
  get ttlChanges(): { readonly added: number; readonly removed: number } {
    return this.#state.owners.ttlChanges;
  }

  // ---- digest

  /** The live sum: copy it to keep it. Stays 0 with digests off. */
  get treeDigest(): AdHash {
    return this.#state.digest;
  }
  /** @internal Whether a recorded digest is this tree's, with the paths in UTF-8 or in ASCII (ascii-digest.ts). */
  hasDigest(recorded: Pick<AdHash, "high" | "low">): boolean {
    const state = this.#state;
    return state.digest.equals(recorded) || (state.options.digest && state.asciiDigest().sum.equals(recorded));
  }
  /** @internal The same for the low 53 bits of a digest. */
  hasDigest53(recorded: number): boolean {
    const state = this.#state;
    return state.digest.to53() === recorded || (state.options.digest && state.asciiDigest().sum.to53() === recorded);
  }
  /** @internal A path whose digest depends on the charset, if there is one. Call it only after a mismatch. */
  findNonAsciiPath(): string | undefined {
    const n = this.#state.asciiDigest().findNonAscii();
    return n === NO_NODE ? undefined : this.path(n);
  }
  /** The CRC state over path and data; 0 for nodes that the digest leaves out. */
  digestPrefixOf(n: NodeRef): number {
    return this.#state.nodes.int(n, At.DIGEST_PREFIX) >>> 0;
  }
  /** The node's share of the sum; 0 for nodes that the digest leaves out. */
  digestOf(n: NodeRef): number {
    return this.#state.nodes.int(n, At.DIGEST) >>> 0;
  }

  // ---- changing

  /**
   * Never throws for what a transaction asks. The result is valid until the next call. A large value that changes its
   * length gets its memory from `pool`.
   */
  apply(header: TxnHeader, txn: Txn, listener: TreeListener, pool?: BufferPool): ApplyResult {
    this.#state.slab.pool = pool;
    const result = this.#applier.apply(header, txn, listener);
    if (header.zxid > this.lastProcessedZxid) this.lastProcessedZxid = header.zxid;
    if (this.#state.options.digest) this.digestLog.record(header.zxid, this.#state.digest);
    return result;
  }

  /** The quota that the change would exceed; deltas of 0 are not checked. */
  quotaExcess(path: string, bytesDelta: number, countDelta: number): QuotaExcess | undefined {
    return this.#quotas.excess(path, bytesDelta, countDelta);
  }

  /** By the path that has the quota. */
  get quotaLimits(): ReadonlyMap<string, QuotaLimits> {
    return this.#quotas.limits;
  }

  quotaUsage(prefix: string): At.Usage | undefined {
    return this.#quotas.usageOf(prefix);
  }

  quotaTotals(): Map<string, number> {
    return this.#quotas.totals();
  }

  /** The data of /zookeeper/config, as a view. */
  configData(): Uint8Array | undefined {
    const n = this.find(CONFIG_PATH);
    return (n === NO_NODE ? null : this.data(n)) ?? undefined;
  }

  /** Sets /zookeeper/config without a txn. */
  fillConfig(data: Uint8Array, mzxid: Zxid, mtime: Millis): void {
    const { nodes } = this.#state;
    let n = this.find(CONFIG_PATH);
    if (n === NO_NODE) n = this.#configCreate();
    this.#replaceData(n, data);
    nodes.setInt(n, At.VERSION, -1);
    nodes.setDouble(n, At.MZXID, mzxid);
    nodes.setDouble(n, At.MTIME, mtime);
  }

  /** The zxid of the last restore of a backup, or 0. It is the czxid of /zookeeper/config, which no txn sets. */
  get restoredAt(): Zxid {
    const n = this.find(CONFIG_PATH);
    return n === NO_NODE ? ZXID_ZERO : this.czxid(n);
  }

  /** Call it after {@link fillConfig}. */
  markRestored(zxid: Zxid): void {
    this.#state.nodes.setDouble(this.find(CONFIG_PATH), At.CZXID, zxid);
    this.lastProcessedZxid = zxid;
  }

  // ---- loading a snapshot

  /** Registers an entry of the snapshot's ACL map. False if it cannot be kept. */
  loadAcl(id: number, acl: readonly Acl[]): boolean {
    this.#beginLoading();
    return this.#state.acls.load(id, acl);
  }

  /**
   * Adds a node as a snapshot stores it; the root has the empty path. False if the parent is missing, or the owner or
   * the ACL id is invalid. The first call of this or {@link DataTree.loadAcl} empties the tree.
   */
  insertRaw(path: string, data: Uint8Array | null, aclId: number, stat: StatPersisted): boolean {
    this.#beginLoading();
    const high = ownerHigh(stat.ephemeralOwner);
    if (path === "/" || !isKnownOwner(high, this.#state.options)) return false;
    if (!Number.isInteger(aclId) || aclId < OPEN_ACL_ID) return false;
    const state = this.#state;
    let n: NodeRef = ROOT;
    if (path !== "") {
      if (!this.#endBulkLoad()) return false;
      state.locate(path);
      if (state.locatedParent === NO_NODE || state.located !== NO_NODE) return false;
      const acl = state.acls.useLoaded(aclId, stat.aversion);
      n = state.insert(state.locatedParent, data, acl, high, ownerLow(stat.ephemeralOwner), undefined);
    } else {
      state.setData(ROOT, data, undefined);
      state.nodes.setInt(ROOT, At.ACL_ID, state.acls.useLoaded(aclId, stat.aversion));
    }
    this.#setStat(n, stat);
    return true;
  }

  /** The same from the bytes of a node's record, much faster. False if it needs {@link DataTree.insertRaw}. */
  insertRecord(bytes: Uint8Array, view: DataView, at: number): boolean {
    return this.#bulk !== undefined && this.#bulk.add(bytes, view, at);
  }

  /** Forgets ACLs no node uses and counts the quotas' usage. False if a path occurs twice. */
  finishLoad(): boolean {
    this.#beginLoading();
    if (!this.#endBulkLoad()) return false;
    this.#loading = false;
    this.#state.forgetAsciiDigest();
    this.#state.acls.finishLoad();
    this.#quotas.setUp();
    return true;
  }

  #endBulkLoad(): boolean {
    const bulk = this.#bulk;
    this.#bulk = undefined;
    return bulk?.finish() ?? true;
  }

  #beginLoading(): void {
    if (this.#loading) return;
    this.#loading = true;
    const state = this.#state;
    let n: NodeRef = ROOT;
    while (state.nodes.size > 1) {
      while (this.firstChild(n) !== NO_NODE) n = this.firstChild(n);
      const above = this.parent(n);
      state.remove(n);
      n = above;
    }
    state.acls.clear();
    state.nodes.compactToRoot();
    if (state.options.loadsInSlices !== true) this.#bulk = new BulkLoad(state);
  }

  #setStat(n: NodeRef, stat: StatPersisted): void {
    const { nodes } = this.#state;
    nodes.setDouble(n, At.CZXID, stat.czxid);
    nodes.setDouble(n, At.MZXID, stat.mzxid);
    nodes.setDouble(n, At.PZXID, stat.pzxid);
    nodes.setDouble(n, At.CTIME, stat.ctime);
    nodes.setDouble(n, At.MTIME, stat.mtime);
    nodes.setInt(n, At.VERSION, stat.version);
    this.#state.setCversion(n, stat.cversion);
    nodes.setInt(n, At.AVERSION, stat.aversion);
    this.#state.refreshDigest(n);
  }

  // ---- the reserved nodes

  #reservedNodesCreate(): void {
    const state = this.#state;
    state.nodes.setInt(ROOT, At.ACL_ID, OPEN_ACL_ID);
    state.setData(ROOT, NO_DATA, undefined);
    state.refreshDigest(ROOT);
    this.#reservedCreate(ZOOKEEPER_PATH, OPEN_ACL_ID);
    this.#reservedCreate(QUOTA_PATH, OPEN_ACL_ID);
    this.#configCreate();
  }

  #configCreate(): NodeRef {
    if (this.find(ZOOKEEPER_PATH) === NO_NODE) this.#reservedCreate(ZOOKEEPER_PATH, OPEN_ACL_ID);
    const config = this.#reservedCreate(CONFIG_PATH, this.#state.acls.internAcl(READ_ACL_UNSAFE));
    this.#state.nodes.setInt(config, At.AVERSION, -1);
    return config;
  }

  #reservedCreate(path: string, aclId: number): NodeRef {
    const state = this.#state;
    state.locate(path);
    const n = state.insert(state.locatedParent, NO_DATA, aclId, 0, 0, undefined);
    state.refreshDigest(n);
    return n;
  }

  #replaceData(n: NodeRef, data: Uint8Array): void {
    this.#state.setData(n, data, undefined);
    this.#state.refreshDigest(n);
  }

  /** @internal */
  verify(audit: Audit): void {
    audit.holds(!this.#loading && this.#bulk === undefined, "a server's tree is loaded");
    this.#state.cursors.verify(audit);
    if (!audit.isDeep) return;
    this.#state.verify(audit);
    this.#quotas.verify(audit);
  }
}
