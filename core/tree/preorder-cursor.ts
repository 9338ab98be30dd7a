/**
 * A preorder walk over a tree that may change between its steps. Fuzzy snapshots are written with it. A node is
 * returned after its parent. A node created after its parent was returned is skipped, because new children are linked
 * in front of those that the walk still has to visit.
 */
import { FIRST_CHILD, NEXT_SIBLING, NO_NODE, type NodeRef, type NodeTable, PARENT, ROOT } from "./node-table.ts";
import type { Audit } from "../verify.ts";

/** The open cursors of a tree, which are notified before a node is removed. */
export class CursorRegistry {
  readonly #table: NodeTable;
  readonly #cursors: PreorderCursor[] = [];

  constructor(table: NodeTable) {
    this.#table = table;
  }

  get size(): number {
    return this.#cursors.length;
  }

  open(cursor: PreorderCursor): NodeTable {
    this.#cursors.push(cursor);
    return this.#table;
  }

  close(cursor: PreorderCursor): void {
    const at = this.#cursors.indexOf(cursor);
    if (at >= 0) this.#cursors.splice(at, 1);
  }

  /** Before a leaf is unlinked. */
  onRemoving(n: NodeRef): void {
    for (const cursor of this.#cursors) cursor.onRemoving(n);
  }

  /** Before a closeSession raises a parent's pzxid by deleting `n`, which the txn does not list. */
  onUnlistedDelete(n: NodeRef): void {
    for (const cursor of this.#cursors) cursor.onUnlistedDelete?.(n);
  }

  verify(audit: Audit): void {
    audit.cursors("walks of the tree", this.#cursors.length);
    for (const cursor of this.#cursors) cursor.verify(audit);
  }
}

/** What a cursor can be opened on: the tree. */
export interface CursorSource {
  readonly cursors: CursorRegistry;
}

export class PreorderCursor {
  readonly #registry: CursorRegistry;
  readonly #table: NodeTable;
  readonly #top: NodeRef;
  #next: NodeRef;
  /** See {@link CursorRegistry.onUnlistedDelete}. It must not change the tree. */
  onUnlistedDelete: ((n: NodeRef) => void) | undefined = undefined;

  /** Walks the subtree of `top`. Registers with the tree until the walk has ended or {@link close} is called. */
  constructor(tree: CursorSource, top: NodeRef = ROOT) {
    this.#top = this.#next = top;
    this.#registry = tree.cursors;
    this.#table = tree.cursors.open(this);
  }

  next(): NodeRef {
    const n = this.#next;
    if (n === NO_NODE) {
      // The last nodes may have been removed or skipped.
      this.close();
      return NO_NODE;
    }
    // Decided now, not at the next step: a child created in between must stay unvisited, since its parent's record
    // has been taken without it.
    const child = this.#table.ref(n, FIRST_CHILD);
    this.#next = child === NO_NODE ? this.#after(n) : child;
    if (this.#next === NO_NODE) this.close();
    return n;
  }

  /** Leaves out the descendants of `n`, which {@link next} has just returned. */
  skipBelow(n: NodeRef): void {
    this.#next = this.#after(n);
  }

  close(): void {
    this.#next = NO_NODE;
    this.#registry.close(this);
  }

  onRemoving(n: NodeRef): void {
    if (n === this.#next) this.#next = this.#after(n);
  }

  /** The first node in preorder that is not below `n`. */
  #after(n: NodeRef): NodeRef {
    let at = n;
    while (at !== this.#top) {
      const sibling = this.#table.ref(at, NEXT_SIBLING);
      if (sibling !== NO_NODE) return sibling;
      at = this.#table.ref(at, PARENT);
    }
    return NO_NODE;
  }

  verify(audit: Audit): void {
    audit.holds(this.#next === NO_NODE || this.#table.usage(this.#next).count > 0, "a walk of the tree is at a node");
  }
}
