/**
 * The state of the nodes once all outstanding txns are applied. New writes are validated against it (Java:
 * ZooKeeperServer.outstandingChanges and outstandingChangesForPath). It also predicts the tree digest, the quotas
 * and the size of the tree.
 *
 * Invariant: `#records[#head..]` is in zxid order, and `#newest` maps each path in it to its last record there.
 */
import { KeyedMap } from "../base/keyed-map.ts";
import { utf8Length } from "../jute/utf8.ts";
import type { Limits } from "../limits.ts";
import type { Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import type { Acl } from "../protocol/data.ts";
import type { DataTree, NodeRef } from "../tree/data-tree.ts";
import { NO_NODE, NODE_BYTES } from "../tree/data-tree.ts";
import type { AdHash } from "../tree/digest.ts";
import { countsInDigest, nodeDigest } from "../tree/digest.ts";
import { PendingQuotas } from "./pending-quotas.ts";
import type { ServerState } from "./state.ts";
import type { Totals } from "./stats.ts";
import { TreeBound } from "./tree-bound.ts";
import type { Audit } from "../verify.ts";

/** A node as it will be after the txn `zxid`. `exists` false records a delete. */
export interface ChangeRecord {
  readonly path: string;
  zxid: Zxid;
  exists: boolean;
  czxid: Zxid;
  mzxid: Zxid;
  pzxid: Zxid;
  ctime: Millis;
  mtime: Millis;
  version: number;
  /** Counts only the creates of children, as in a snapshot. */
  cversion: number;
  aversion: number;
  owner: bigint;
  childCount: number;
  dataLength: number;
  acl: readonly Acl[];
  /** This and {@link digest} are signed ints, which V8 stores without boxing. */
  digestPrefix: number;
  digest: number;
  /** There was no such node before: until {@link PendingChanges.put}, `digest` means nothing. */
  isNew: boolean;
  /** The previous record of this path, if it was still pending. */
  previous: ChangeRecord | undefined;
  /** Whether this record was added by {@link PendingChanges.put}, and whether a newer one for its path followed. */
  pending: boolean;
  superseded: boolean;
}

export class PendingChanges {
  readonly #tree: DataTree;
  readonly #digestEnabled: boolean;
  #records: ChangeRecord[] = [];
  #head = 0;
  readonly #newest = new KeyedMap<string, ChangeRecord>();
  #appliedSinceRenewal = 0;
  /** The records of nodes that have an owner, by owner, in order. */
  readonly #owned = new KeyedMap<bigint, Set<ChangeRecord>>();
  /** Sessions with a pending closeSession, and its zxid. Their ephemerals count as deleted, without a record each. */
  readonly #closing = new KeyedMap<bigint, Zxid>();
  /** The tree digest once everything pending is applied. */
  digest: AdHash;
  /** Undefined unless hard quotas are enforced. */
  quotas: PendingQuotas | undefined = undefined;
  readonly bound: TreeBound;
  readonly #totals: Totals;
  readonly #limits: Limits;

  constructor(state: ServerState) {
    const { tree, config, stats, limits, bugs } = state;
    this.bound = new TreeBound(state);
    this.#limits = limits;
    this.#totals = stats.totals;
    this.#tree = tree;
    this.#digestEnabled = config.digestEnabled;
    if (config.enforceQuota && !bugs.quotaIgnoresPending) this.quotas = new PendingQuotas(tree);
    this.digest = tree.treeDigest.copy();
  }

  /** The node as it will be, or undefined if it will not exist. Not to be changed: see {@link change}. */
  get(path: string): ChangeRecord | undefined {
    const pending = this.#newest.get(path);
    if (pending !== undefined) return pending.exists ? pending : undefined;
    return this.#fromTree(path);
  }

  #fromTree(path: string): ChangeRecord | undefined {
    const tree = this.#tree;
    const node = tree.find(path);
    if (node === NO_NODE) return undefined;
    if (this.#closing.size > 0 && tree.isSessionEphemeral(node) && this.#closing.has(tree.owner(node)))
      return undefined;
    return {
      path,
      zxid: tree.lastProcessedZxid,
      exists: true,
      czxid: tree.czxid(node),
      mzxid: tree.mzxid(node),
      pzxid: tree.pzxid(node),
      ctime: tree.ctime(node),
      mtime: tree.mtime(node),
      version: tree.version(node),
      cversion: tree.cversion(node),
      aversion: tree.aversion(node),
      owner: tree.owner(node),
      childCount: tree.childCount(node),
      dataLength: tree.dataLength(node),
      acl: tree.acl(node),
      digestPrefix: this.#digestEnabled ? tree.digestPrefixOf(node) | 0 : 0,
      digest: this.#digestEnabled ? tree.digestOf(node) | 0 : 0,
      isNew: false,
      previous: undefined,
      pending: false,
      superseded: false,
    };
  }

  /** Returns a record to modify and {@link put}: a version of `base`, from {@link get}, for the txn `zxid`. */
  change(base: ChangeRecord, zxid: Zxid): ChangeRecord {
    const record = base.pending ? copyOf(base) : base;
    record.zxid = zxid;
    return record;
  }

  /** Makes `record` the newest of its path. Its `digest` is still that of the node before, if there was one. */
  put(record: ChangeRecord): void {
    // A changed record already points to its predecessor. A new node's predecessor may be a pending delete.
    if (record.isNew) record.previous = this.#newest.get(record.path);
    if (record.previous !== undefined) record.previous.superseded = true;
    record.pending = true;
    this.#newest.set(record.path, record);
    this.#records.push(record);
    this.#totals.changesQueued++;
    if (record.owner !== 0n) this.#addOwned(record);
    if (!this.#digestEnabled || !countsInDigest(record.path)) return;
    if (!record.isNew) this.digest.subtract(record.digest >>> 0);
    record.isNew = false;
    if (!record.exists) return;
    const digest = nodeDigest(
      record.digestPrefix,
      record.czxid,
      record.mzxid,
      record.pzxid,
      record.ctime,
      record.mtime,
      record.version,
      record.cversion,
      record.aversion,
      record.owner,
    );
    record.digest = digest | 0;
    this.digest.add(digest);
  }

  /** Where {@link rollback} returns to. */
  mark(): number {
    return this.#records.length;
  }

  /** Takes back everything put since `mark`, the start of this txn (Java: PrepRequestProcessor.rollbackPendingChanges). */
  rollback(mark: number, digest: AdHash): void {
    while (this.#records.length > mark) {
      const record = this.#records.pop()!;
      const { path, previous } = record;
      if (record.owner !== 0n) this.#removeOwned(record);
      if (previous === undefined) this.#newest.delete(path);
      else {
        previous.superseded = false;
        this.#newest.set(path, previous);
      }
    }
    this.digest = digest.copy();
    this.quotas?.rollback();
    this.bound.rollback();
  }

  /** Everything up to `zxid` is in the tree now. */
  applied(zxid: Zxid): void {
    const records = this.#records;
    while (this.#head < records.length && records[this.#head]!.zxid <= zxid) {
      const record = records[this.#head++]!;
      this.#totals.changesRemoved++;
      this.#appliedSinceRenewal++;
      if (!record.superseded) this.#newest.delete(record.path);
      if (record.owner !== 0n) this.#removeOwned(record);
      // Unlinks applied records, so that they can be collected and a rollback cannot return to them.
      record.previous = undefined;
    }
    this.quotas?.applied(zxid);
    this.bound.applied(zxid);
    if (this.#closing.size > 0) this.#forgetClosed(zxid);
    if (this.#appliedSinceRenewal > this.#limits.pendingRenewalRecords) this.#renewIndex();
    if (this.#head === records.length) {
      records.length = 0;
      this.#head = 0;
    } else if (this.#head > 1024) {
      this.#records = records.slice(this.#head);
      this.#head = 0;
    }
  }

  /**
   * Marks the ephemerals of `session` as deleted by the txn `zxid`. The caller updates their parents. Returns those
   * with no pending change as `nodes` of the tree, and the others as `paths`.
   */
  deleteEphemerals(session: bigint, zxid: Zxid): { nodes: NodeRef[]; paths: string[] } {
    const tree = this.#tree;
    let nodes = this.#closing.has(session) ? [] : tree.ephemeralNodesOf(session);
    if (nodes.length === 0 && !this.#owned.has(session)) return { nodes, paths: [] };
    const changed = new KeyedMap<string, ChangeRecord>();
    for (const record of this.#owned.get(session) ?? []) changed.set(record.path, record);
    const skipped = new Set(Array.from(changed.keys(), (path) => tree.find(path)));
    if (skipped.size > 0) nodes = nodes.filter((node) => !skipped.has(node));
    if (nodes.length > 0) this.#closing.set(session, zxid);
    if (this.#digestEnabled) for (const node of nodes) this.digest.subtract(tree.digestOf(node));
    this.quotas?.onSessionClosed(session, nodes);
    for (const node of nodes) this.bound.add(-NODE_BYTES - tree.pathLength(node) - tree.dataLength(node), 0, "none");
    const paths: string[] = [];
    for (const before of changed.values()) {
      if (!before.exists) continue;
      const record = this.change(before, zxid);
      record.exists = false;
      this.put(record);
      this.quotas?.onDeleted(record.path, record.dataLength);
      this.bound.add(-nodeBytesOf(record.path, record.dataLength), 0, "none");
      paths.push(record.path);
    }
    return { nodes, paths };
  }

  /**
   * V8 rehashes a Map that has reached the old generation into old tables, and the tables it discards keep their records
   * alive until a major collection. A copy is young again. A large index is not worth the pause.
   */
  #renewIndex(): void {
    this.#appliedSinceRenewal = 0;
    this.#limits.crossed?.("pendingRenewalRecords");
    if (this.#newest.size <= this.#limits.pendingRenewalRecords) this.#newest.renew();
  }

  #forgetClosed(applied: Zxid): void {
    for (const [session, zxid] of this.#closing) {
      if (zxid > applied) return;
      this.#closing.delete(session);
    }
  }

  #addOwned(record: ChangeRecord): void {
    const records = this.#owned.get(record.owner);
    if (records === undefined) this.#owned.set(record.owner, new Set([record]));
    else records.add(record);
  }

  #removeOwned(record: ChangeRecord): void {
    const records = this.#owned.get(record.owner)!;
    records.delete(record);
    if (records.size === 0) this.#owned.delete(record.owner);
  }

  /** Forgets everything: none of it will be applied. */
  reset(): void {
    this.#records = [];
    this.#head = 0;
    this.#newest.clear();
    this.#owned.clear();
    this.#closing.clear();
    this.bound.reset();
    this.quotas &&= new PendingQuotas(this.#tree);
    this.digest = this.#tree.treeDigest.copy();
  }

  /** `lastZxid` is that of the last txn that was prepared. */
  verify(audit: Audit, lastZxid: Zxid): void {
    const applied = this.#tree.lastProcessedZxid;
    this.quotas?.verify(audit, lastZxid);
    this.bound.verify(audit, lastZxid);
    const records = this.#records.slice(this.#head);
    const newest = new Map(records.map((record) => [record.path, record]));
    for (const zxid of [...records.map((record) => record.zxid), ...this.#closing.values()])
      audit.holds(zxid > applied && zxid <= lastZxid, "a pending change belongs to an outstanding txn");
    for (const record of records)
      audit.equal("whether a pending change is superseded", record.superseded, newest.get(record.path) !== record);
    audit.sameItems("the newest pending changes by path", this.#newest.values(), newest.values());
    const owned = records.filter(({ owner }) => owner !== 0n);
    audit.sameItems(
      "the owners of pending changes",
      this.#owned.keys(),
      owned.map(({ owner }) => owner),
    );
    audit.sameItems(
      "the pending changes by owner",
      [...this.#owned.values()].flatMap((some) => [...some]),
      owned,
    );
    audit.holds(
      lastZxid > applied || this.digest.equals(this.#tree.treeDigest),
      "without outstanding txns the predicted digest is the tree's",
    );
  }
}

/** What a node adds to {@link DataTree.memoryBytes}, without its ACL. */
export function nodeBytesOf(path: string, dataLength: number): number {
  return NODE_BYTES + utf8Length(path) + dataLength;
}

/** Written out: a spread costs several times as much, and this is on the path of every write to a busy node. */
function copyOf(base: ChangeRecord): ChangeRecord {
  return {
    path: base.path,
    zxid: base.zxid,
    exists: base.exists,
    czxid: base.czxid,
    mzxid: base.mzxid,
    pzxid: base.pzxid,
    ctime: base.ctime,
    mtime: base.mtime,
    version: base.version,
    cversion: base.cversion,
    aversion: base.aversion,
    owner: base.owner,
    childCount: base.childCount,
    dataLength: base.dataLength,
    acl: base.acl,
    digestPrefix: base.digestPrefix,
    digest: base.digest,
    isNew: false,
    previous: base,
    pending: false,
    superseded: false,
  };
}
