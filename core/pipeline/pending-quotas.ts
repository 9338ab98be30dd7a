/**
 * The quotas as they will be once all outstanding txns are applied. So a write gets the result that it would get if it
 * waited for all earlier ones. Java checks against the applied txns only, and pipelined writes exceed its limits.
 *
 * The `on…` methods predict those of tree/quotas.ts. A server has this only with `enforceQuota`.
 */
import { Deque } from "../base/deque.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import type { Zxid } from "../base/zxid.ts";
import type { DataTree, NodeRef } from "../tree/data-tree.ts";
import { NO_NODE } from "../tree/data-tree.ts";
import type { Usage } from "../tree/node-table.ts";
import { QUOTA_PATH } from "../tree/paths.ts";
import { PrefixMap } from "../tree/prefix-map.ts";
import type { QuotaExcess, QuotaLimits } from "../tree/quotas.ts";
import { LIMITS, STATS, excessOf, formatQuota, limitedPath, parseLimits, parseUsage } from "../tree/quotas.ts";
import type { Audit } from "../verify.ts";
import { lessNode, PendingClose } from "./pending-close.ts";

const NOTHING: Usage = { count: 0, bytes: 0 };

/** What a quota's stats node will say. */
type Stats = Usage | "deleted" | "unchanged";

/** A path with pending changes at or below it. Paths without a quota are kept too, because the next txn may set one. */
class Subtree {
  readonly parent: Subtree | undefined;
  readonly name: string;
  children: KeyedMap<string, Subtree> | undefined = undefined;
  /** The number of those changes, and the nodes and bytes that they add. */
  changes = 0;
  count = 0;
  bytes = 0;
  stats: Stats = "unchanged";

  constructor(parent: Subtree | undefined, name: string) {
    this.parent = parent;
    this.name = name;
  }
}

interface Change {
  readonly zxid: Zxid;
  readonly at: Subtree;
  growth: Usage;
}

export class PendingQuotas {
  readonly #tree: DataTree;
  readonly #limits: PrefixMap<QuotaLimits>;
  readonly #root = new Subtree(undefined, "");
  /** In zxid order. */
  readonly #changes = new Deque<Change>();
  /** In zxid order too. The subtrees do not count their nodes. */
  readonly #closes = new Deque<PendingClose>();
  /** The txn that is being prepared, and the steps that take it back. */
  #zxid: Zxid;
  readonly #undo: (() => void)[] = [];

  constructor(tree: DataTree) {
    this.#tree = tree;
    this.#limits = new PrefixMap(tree.quotaLimits);
    this.#zxid = tree.lastProcessedZxid;
  }

  /** Like {@link DataTree.quotaExcess}. */
  quotaExcess(path: string, bytes: number, count: number): QuotaExcess | undefined {
    const quota = this.#limits.longestPrefixOf(path);
    if (quota === undefined) return undefined;
    const [prefix, limits] = quota;
    const used = this.#usageOf(prefix);
    return used && excessOf(prefix, limits, used, { count, bytes });
  }

  begin(zxid: Zxid): void {
    this.#zxid = zxid;
    this.#undo.length = 0;
  }

  onCreated(path: string, data: Uint8Array | null): void {
    const limited = limitedPath(path, LIMITS);
    if (limited !== undefined) this.#setLimits(limited, parseLimits(data));
    const counted = limitedPath(path, STATS);
    if (counted !== undefined) this.#setStats(counted, this.#recount(counted));
    this.#onUsageChanged(path, { count: 1, bytes: data?.length ?? 0 });
  }

  onDeleted(path: string, bytes: number): void {
    this.#forgetQuotaNode(path);
    this.#onUsageChanged(path, { count: -1, bytes: -bytes });
  }

  /**
   * Like {@link onDeleted} for each of `nodes`, which have no pending change. There may be very many, so this records
   * one change for each quota, and none for a node. A closeSession is never rolled back.
   */
  onSessionClosed(session: bigint, nodes: readonly NodeRef[]): void {
    if (nodes.length === 0) return;
    const tree = this.#tree;
    this.#closes.push(new PendingClose(tree, this.#zxid, session, nodes));
    const byQuota = new KeyedMap<string, Usage>();
    for (const node of this.#mayAffectQuotas(nodes)) {
      const path = tree.path(node);
      this.#forgetQuotaNode(path);
      const prefix = this.#limits.longestPrefixOf(path)?.[0];
      if (prefix !== undefined) byQuota.set(prefix, lessNode(byQuota.get(prefix), tree.dataLength(node)));
    }
    for (const [prefix, growth] of byQuota) this.#grow(prefix, growth);
  }

  /** Leaves out the nodes that neither are under a quota nor define one, if that is cheaper than building their paths. */
  #mayAffectQuotas(nodes: readonly NodeRef[]): readonly NodeRef[] {
    if (this.#limits.size > nodes.length) return nodes;
    const tree = this.#tree;
    const paths = [QUOTA_PATH, ...this.#limits.entries.keys()];
    const tops = new Set(paths.map((path) => tree.find(path)));
    return nodes.filter((node) => isWithin(tree, node, tops));
  }

  /** Does nothing unless `path` is that of a limits or stats node. */
  #forgetQuotaNode(path: string): void {
    const limited = limitedPath(path, LIMITS);
    if (limited !== undefined) this.#setLimits(limited, undefined);
    const counted = limitedPath(path, STATS);
    if (counted !== undefined) this.#setStats(counted, "deleted");
  }

  onDataChanged(path: string, data: Uint8Array | null, bytesBefore: number): void {
    const limited = limitedPath(path, LIMITS);
    if (limited !== undefined) this.#setLimits(limited, parseLimits(data));
    const counted = limitedPath(path, STATS);
    if (counted !== undefined) this.#setStats(counted, parseUsage(data));
    const bytes = (data?.length ?? 0) - bytesBefore;
    if (bytes !== 0) this.#onUsageChanged(path, { count: 0, bytes });
  }

  /** Takes back everything since {@link begin}. */
  rollback(): void {
    for (const step of this.#undo.splice(0).reverse()) step();
  }

  /** Everything up to `zxid` is in the tree now. */
  applied(zxid: Zxid): void {
    for (let next = this.#changes.peek(); next !== undefined && next.zxid <= zxid; next = this.#changes.peek()) {
      this.#changes.shift();
      addUpwards(next.at, -1, -next.growth.count, -next.growth.bytes);
    }
    while ((this.#closes.peek()?.zxid ?? Infinity) <= zxid) this.#closes.shift();
  }

  #onUsageChanged(path: string, growth: Usage): void {
    this.#record(path, growth);
    const prefix = this.#limits.longestPrefixOf(path)?.[0];
    if (prefix !== undefined) this.#grow(prefix, growth);
  }

  #grow(prefix: string, growth: Usage): void {
    const used = this.#usageOf(prefix);
    if (used !== undefined) this.#setStats(prefix, sum(used, growth));
  }

  #usageOf(prefix: string): Usage | undefined {
    const stats = this.#find(prefix)?.stats ?? "unchanged";
    if (stats === "unchanged") return this.#tree.quotaUsage(prefix);
    return stats === "deleted" ? undefined : stats;
  }

  #recount(prefix: string): Usage {
    const top = this.#tree.find(prefix);
    return sum(top === NO_NODE ? NOTHING : this.#usageAfterCloses(top), this.#find(prefix) ?? NOTHING);
  }

  #usageAfterCloses(top: NodeRef): Usage {
    let usage = this.#tree.usage(top);
    for (const close of this.#closes.toArray()) usage = sum(usage, close.growthOf(top) ?? NOTHING);
    return usage;
  }

  #setLimits(prefix: string, limits: QuotaLimits | undefined): void {
    const before = this.#limits.entries.get(prefix);
    this.#limits.set(prefix, limits);
    this.#undo.push(() => this.#limits.set(prefix, before));
  }

  #setStats(prefix: string, stats: Stats): void {
    // The record keeps the subtree until this txn is applied.
    const subtree = this.#record(prefix, NOTHING);
    const before = subtree.stats;
    subtree.stats = stats;
    this.#undo.push(() => (subtree.stats = before));
  }

  #record(path: string, growth: Usage): Subtree {
    let at = this.#root;
    for (const name of namesOf(path)) at = childOf(at, name);
    const change: Change = { zxid: this.#zxid, at, growth };
    this.#changes.push(change);
    addUpwards(at, 1, growth.count, growth.bytes);
    this.#undo.push(() => {
      addUpwards(at, 0, -growth.count, -growth.bytes);
      change.growth = NOTHING;
    });
    return at;
  }

  #find(path: string): Subtree | undefined {
    let at: Subtree | undefined = this.#root;
    for (const name of namesOf(path)) at = at?.children?.get(name);
    return at;
  }

  /** `lastZxid` is that of the last txn that was prepared. */
  verify(audit: Audit, lastZxid: Zxid): void {
    const applied = this.#tree.lastProcessedZxid;
    const changes = this.#changes.toArray();
    const closes = this.#closes.toArray();
    for (const { zxid } of [...changes, ...closes])
      audit.holds(zxid > applied && zxid <= lastZxid, "a pending change of usage belongs to an outstanding txn");
    for (const close of closes) close.verify(audit);
    const total = changes.reduce((before, { growth }) => sum(before, growth), NOTHING);
    audit.equal("the number of pending changes of usage", this.#root.changes, changes.length);
    audit.equal("the nodes that pending changes add", this.#root.count, total.count);
    audit.equal("the bytes that pending changes add", this.#root.bytes, total.bytes);
    this.#limits.verify(audit);
    if (lastZxid > applied) return;
    audit.equal("the changed subtrees without outstanding txns", this.#root.children?.size ?? 0, 0);
    const lines = (all: ReadonlyMap<string, QuotaLimits>): string[] =>
      Array.from(all, ([prefix, limits]) => `${prefix} ${formatQuota(limits)}`);
    audit.sameItems("the predicted limits of quotas", lines(this.#limits.entries), lines(this.#tree.quotaLimits));
  }
}

function isWithin(tree: DataTree, node: NodeRef, tops: ReadonlySet<NodeRef>): boolean {
  for (let at = node; at !== NO_NODE; at = tree.parent(at)) if (tops.has(at)) return true;
  return false;
}

function namesOf(path: string): string[] {
  return path.slice(1).split("/");
}

function childOf(parent: Subtree, name: string): Subtree {
  parent.children ??= new KeyedMap();
  const known = parent.children.get(name);
  if (known !== undefined) return known;
  const child = new Subtree(parent, name);
  parent.children.set(name, child);
  return child;
}

/** Also removes the subtrees that have no change left. */
function addUpwards(from: Subtree, changes: number, count: number, bytes: number): void {
  for (let at: Subtree | undefined = from; at !== undefined; at = at.parent) {
    at.changes += changes;
    at.count += count;
    at.bytes += bytes;
    if (at.changes === 0) at.parent?.children?.delete(at.name);
  }
}

function sum(a: Usage, b: Usage): Usage {
  return { count: a.count + b.count, bytes: a.bytes + b.bytes };
}
