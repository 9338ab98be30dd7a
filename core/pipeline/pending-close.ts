/**
 * The ephemerals that an outstanding closeSession deletes, for the recount of a quota that is set before it is applied.
 * That is rare, so nothing is added up until then. No earlier txn changes these nodes, so their references stay valid.
 */
import type { Zxid } from "../base/zxid.ts";
import type { DataTree, NodeRef } from "../tree/data-tree.ts";
import { NO_NODE } from "../tree/data-tree.ts";
import type { Usage } from "../tree/node-table.ts";
import type { Audit } from "../verify.ts";

export class PendingClose {
  readonly zxid: Zxid;
  readonly #tree: DataTree;
  readonly #session: bigint;
  readonly #nodes: readonly NodeRef[];
  #byAncestor: ReadonlyMap<NodeRef, Usage> | undefined = undefined;

  constructor(tree: DataTree, zxid: Zxid, session: bigint, nodes: readonly NodeRef[]) {
    this.zxid = zxid;
    this.#tree = tree;
    this.#session = session;
    this.#nodes = nodes;
  }

  /** The growth of the subtree at `top`, which is negative. Undefined if that subtree loses nothing. */
  growthOf(top: NodeRef): Usage | undefined {
    const tree = this.#tree;
    if (tree.owner(top) === this.#session && this.#nodes.includes(top))
      return lessNode(undefined, tree.dataLength(top));
    this.#byAncestor ??= this.#addUp();
    return this.#byAncestor.get(top);
  }

  #addUp(): Map<NodeRef, Usage> {
    const tree = this.#tree;
    const growth = new Map<NodeRef, Usage>();
    for (const node of this.#nodes) {
      const bytes = tree.dataLength(node);
      for (let at = tree.parent(node); at !== NO_NODE; at = tree.parent(at))
        growth.set(at, lessNode(growth.get(at), bytes));
    }
    return growth;
  }

  verify(audit: Audit): void {
    const areOwned = this.#nodes.every((node) => this.#tree.owner(node) === this.#session);
    audit.holds(areOwned, "the nodes that a pending closeSession deletes belong to its session");
    if (this.#byAncestor === undefined) return;
    const lines = (all: ReadonlyMap<NodeRef, Usage>): string[] =>
      Array.from(all, ([node, { count, bytes }]) => `${node} ${count} ${bytes}`);
    audit.sameItems("the usage that a pending closeSession frees", lines(this.#byAncestor), lines(this.#addUp()));
  }
}

/** The growth so far, if there is any, after the deletion of one more node. */
export function lessNode(growth: Usage | undefined, bytes: number): Usage {
  return { count: (growth?.count ?? 0) - 1, bytes: (growth?.bytes ?? 0) - bytes };
}
