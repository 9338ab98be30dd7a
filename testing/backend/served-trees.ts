/**
 * Tracks the committed tree of the simulated ensemble. Only serving servers count, because the log of any other may be
 * truncated. While none serves, the last served tree is used.
 */
import type { DataTree } from "../../core/tree/data-tree.ts";
import type { NodeSeen } from "../base/tree.ts";
import { isBelow, subtreeOf } from "../base/tree.ts";
import type { Observer } from "../../sim/faults/fact-listener.ts";
import type { RoleName } from "../../core/actor.ts";

interface TreeCopy {
  readonly zxid: number;
  readonly nodes: ReadonlyMap<string, NodeSeen>;
}

const NOTHING: TreeCopy = { zxid: -1, nodes: new Map() };

export class ServedTrees implements Observer {
  readonly #treeOf: (server: string) => DataTree | undefined;
  readonly #onChange: () => void;
  /** The tree of each server that is serving. */
  readonly #served: Map<string, DataTree> = new Map();
  /** The newest tree of a server that stopped serving. Dropped when a new leader, which has all commits, starts. */
  #kept: TreeCopy = NOTHING;
  /** The highest zxid seen so far. */
  #newest = 0;

  constructor(treeOf: (server: string) => DataTree | undefined, onChange: () => void) {
    this.#treeOf = treeOf;
    this.#onChange = onChange;
  }

  get newest(): number {
    return this.#newest;
  }

  /** The subtree at `below`, by path. */
  see(below: string): ReadonlyMap<string, NodeSeen> {
    const trees = [...this.#served.values()];
    const newest = trees.toSorted((a, b) => b.lastProcessedZxid - a.lastProcessedZxid)[0];
    if (newest !== undefined && newest.lastProcessedZxid >= this.#kept.zxid) return subtreeOf(newest, below);
    return new Map([...this.#kept.nodes].filter(([path]) => isBelow(path, below)));
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    this.#changeRole(host, role, epoch);
    this.onApplied(host);
  }
  onApplied(host: string): void {
    const zxid = this.#served.get(host)?.lastProcessedZxid ?? 0;
    if (zxid <= this.#newest) return;
    this.#newest = zxid;
    this.#onChange();
  }
  onExit(host: string): void {
    this.#stopServing(host);
  }

  #changeRole(host: string, role: RoleName, epoch: number): void {
    this.#stopServing(host);
    const tree = this.#treeOf(host);
    // A read-only server also serves uncommitted transactions from its log.
    if (tree === undefined || epoch === 0 || role === "readonly") return;
    this.#served.set(host, tree);
    if (role === "leading") this.#kept = NOTHING;
  }
  /** Copies the tree before the server applies uncommitted transactions to it. */
  #stopServing(host: string): void {
    const tree = this.#served.get(host);
    this.#served.delete(host);
    if (tree === undefined || tree.lastProcessedZxid <= this.#kept.zxid) return;
    this.#kept = { zxid: tree.lastProcessedZxid, nodes: subtreeOf(tree, "/") };
  }
}
