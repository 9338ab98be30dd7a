/**
 * Keeps a deleted ephemeral in a snapshot where replay needs it.
 *
 * A closeSession raises the pzxid of each parent that loses a node. Replay does so only for the nodes that the txn lists
 * or that the tree still has, and the txn need not list all (pipeline/close-session.ts). So a snapshot that has a parent
 * from before the txn must also have one of its deleted children (ZOOKEEPER-3145). Replay then deletes that child, on
 * Apache's server too.
 *
 * Only the parents above the walk's position are affected, and only the last such txn decides a parent's pzxid. So this
 * holds at most one record for each level of the tree.
 */
import { Writer } from "../../jute/writer.ts";
import type { DataTree, NodeRef } from "../../tree/data-tree.ts";
import { NO_NODE } from "../../tree/data-tree.ts";

interface Kept {
  /** The length of the parent's path. All such parents are on one branch, so it identifies the parent. */
  readonly parentLength: number;
  /** The node's record. */
  readonly bytes: Uint8Array;
}

export class ClosedEphemerals {
  readonly #tree: DataTree;
  /** A bit for each node that the snapshot has. */
  #written = new Uint8Array(64);
  /** The deepest is last. */
  #records: Kept[] = [];

  constructor(tree: DataTree) {
    this.#tree = tree;
  }

  onWritten(node: NodeRef): void {
    if (node >> 3 >= this.#written.length) {
      const before = this.#written;
      this.#written = new Uint8Array(node >> 2);
      this.#written.set(before);
    }
    this.#written[node >> 3]! |= 1 << (node & 7);
  }

  /**
   * Call it before a closeSession deletes `node` without listing it. The node must be older than the snapshot, because a
   * newer one may have the reference of a node that was written.
   */
  onDeleting(node: NodeRef, aclId: number): void {
    const parent = this.#tree.parent(node);
    if (this.#isWritten(node) || !this.#isWritten(parent)) return;
    const w = new Writer(0);
    this.#tree.writeSnapshotNode(w, node, aclId);
    const parentLength = this.#tree.pathLength(parent);
    const others = this.#records.filter((kept) => kept.parentLength !== parentLength);
    this.#records = [...others, { parentLength, bytes: w.take() }].sort((a, b) => a.parentLength - b.parentLength);
  }

  /**
   * Writes the records that must precede `next`, or all if that is NO_NODE, and returns their number. A record waits
   * while the walk is below one of its siblings, because the fast loader needs a snapshot in preorder.
   */
  writeBefore(w: Writer, next: NodeRef): number {
    const records = this.#records;
    const least = next === NO_NODE || records.length === 0 ? 0 : this.#tree.pathLength(this.#tree.parent(next));
    let count = 0;
    for (; records.length > 0 && records.at(-1)!.parentLength >= least; count++) w.raw(records.pop()!.bytes);
    return count;
  }

  #isWritten(node: NodeRef): boolean {
    return ((this.#written[node >> 3] ?? 0) & (1 << (node & 7))) !== 0;
  }
}
