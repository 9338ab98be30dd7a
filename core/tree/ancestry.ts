/**
 * Estimates from the stats of sampled nodes whether one tree is a later state of another. A learner uses this heuristic
 * to decide whether to keep its old files when the leader's snapshot replaces them, if nothing else shows whether the
 * two histories have diverged. It walks the whole tree, so it is only for a server that is not serving.
 */
import type { Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import type { DataTree, NodeRef } from "./data-tree.ts";
import { NO_NODE } from "./data-tree.ts";
import { CONFIG_PATH } from "./paths.ts";
import { PreorderCursor } from "./preorder-cursor.ts";

/** The sample has this many of a tree's first nodes, and as many of its newest. */
const SAMPLE_NODES = 32;

interface SampledNode {
  readonly path: string;
  readonly czxid: Zxid;
  readonly ctime: Millis;
  readonly mzxid: Zxid;
  readonly mtime: Millis;
  readonly creates: number;
}

/** A sample of a tree's nodes, which outlives the tree. */
export class TreeSample {
  readonly #committed: Zxid;
  readonly #nodes: readonly SampledNode[];

  /** Txns after `committed` may legitimately be dropped, so only earlier changes must appear in a later tree. */
  constructor(tree: DataTree, committed: Zxid) {
    this.#committed = committed;
    const changedAt = (n: NodeRef): Zxid => (tree.mzxid(n) <= committed ? tree.mzxid(n) : tree.czxid(n));
    const newestOf = (nodes: NodeRef[]): NodeRef[] =>
      nodes.sort((a, b) => changedAt(b) - changedAt(a)).slice(0, SAMPLE_NODES);
    const first: NodeRef[] = [];
    let newest: NodeRef[] = [];
    for (const n of nodesOf(tree)) {
      if (tree.czxid(n) === 0 || tree.isSessionEphemeral(n) || isBuiltIn(tree, n)) continue;
      if (first.length < SAMPLE_NODES) first.push(n);
      if (tree.czxid(n) <= committed && newest.push(n) > 8 * SAMPLE_NODES) newest = newestOf(newest);
    }
    const sampled = new Set([...first, ...newestOf(newest).flatMap((n) => [n, tree.parent(n)])]);
    this.#nodes = Array.from(sampled, (n) => ({
      path: tree.path(n),
      czxid: tree.czxid(n),
      ctime: tree.ctime(n),
      mzxid: tree.mzxid(n),
      mtime: tree.mtime(n),
      creates: this.#createsUnder(tree, n),
    }));
  }

  /** True if `later` has at least one of the sampled nodes, and later txns can explain every difference. */
  isAncestorOf(later: DataTree): boolean {
    const hasRelative = this.#nodes.some((node) => node.czxid > 0 && findSame(later, node) !== NO_NODE);
    return this.#nodes.length === 0 || (hasRelative && this.#nodes.every((node) => this.#isExplained(later, node)));
  }

  #isExplained(later: DataTree, node: SampledNode): boolean {
    const committed = this.#committed;
    if (node.czxid > committed) return true;
    const n = findSame(later, node);
    if (n === NO_NODE) return hasChangeAbove(later, node.path, committed);
    if (this.#createsUnder(later, n) < node.creates) return false;
    if (node.mzxid > committed || later.mzxid(n) > committed) return true;
    return later.mzxid(n) === node.mzxid && later.mtime(n) === node.mtime;
  }

  /** How many children were ever created under `n`, minus present ones that may be uncommitted. It never decreases. */
  #createsUnder(tree: DataTree, n: NodeRef): number {
    let creates = tree.cversion(n);
    for (let child = tree.firstChild(n); child !== NO_NODE; child = tree.nextSibling(child))
      if (tree.czxid(child) > this.#committed) creates--;
    return creates;
  }
}

/** Whether a stat in the tree has a zxid above `zxid`. A changed ACL or a deletion may leave no such trace. */
export function hasChangeAfter(tree: DataTree, zxid: Zxid): boolean {
  let newest = 0;
  for (const n of nodesOf(tree)) if (!isBuiltIn(tree, n)) newest = Math.max(newest, tree.mzxid(n), tree.pzxid(n));
  return newest > zxid;
}

function* nodesOf(tree: DataTree): Generator<NodeRef> {
  const cursor = new PreorderCursor(tree);
  for (let n = cursor.next(); n !== NO_NODE; n = cursor.next()) yield n;
}

/** /zookeeper/config, whose stat changes without a txn. */
function isBuiltIn(tree: DataTree, n: NodeRef): boolean {
  return tree.version(n) === -1 && tree.path(n) === CONFIG_PATH;
}

function findSame(tree: DataTree, { path, czxid, ctime }: SampledNode): NodeRef {
  const n = tree.find(path);
  return n !== NO_NODE && tree.czxid(n) === czxid && tree.ctime(n) === ctime ? n : NO_NODE;
}

/** Whether `path` can have been deleted after `zxid`: the nearest node that is left has changed its children since. */
function hasChangeAbove(tree: DataTree, path: string, zxid: Zxid): boolean {
  let above = path;
  do above = above.slice(0, above.lastIndexOf("/")) || "/";
  while (tree.find(above) === NO_NODE);
  return tree.pzxid(tree.find(above)) > zxid;
}
