/**
 * Lists the ephemerals of each session, the containers and the TTL nodes (Java: DataTree's ephemerals, containers and
 * ttls). Each list is doubly linked through fields of the nodes' records in the node table, newest first.
 */
import { KeyedMap } from "../base/keyed-map.ts";
import {
  NO_NODE,
  type NodeRef,
  type NodeTable,
  OWNER_HIGH,
  OWNER_LOW,
  OWNER_NEXT,
  OWNER_PREVIOUS,
} from "./node-table.ts";
import { OwnerKind, type OwnerOptions, ownerKindOf, ownerOf } from "./owner.ts";
import type { Audit } from "../verify.ts";

export class OwnerLists {
  readonly #table: NodeTable;
  readonly #options: OwnerOptions;
  readonly #sessions = new KeyedMap<bigint, NodeRef>();
  #firstContainer: NodeRef = NO_NODE;
  #firstTtl: NodeRef = NO_NODE;
  /** The next node of the iteration of containers or TTL nodes that is in progress. */
  #cursor: NodeRef = NO_NODE;
  /** The next node of each iteration of {@link slicesOf} that is in progress. */
  readonly #sliceCursors: { at: NodeRef }[] = [];
  ephemeralCount = 0;
  containerCount = 0;
  readonly ttlChanges: { added: number; removed: number } = { added: 0, removed: 0 };

  constructor(table: NodeTable, options: OwnerOptions) {
    this.#table = table;
    this.#options = options;
  }

  kindOf(n: NodeRef): OwnerKind {
    return ownerKindOf(this.#table.int(n, OWNER_HIGH), this.#table.int(n, OWNER_LOW), this.#options);
  }

  add(n: NodeRef): void {
    const kind = this.kindOf(n);
    if (kind === OwnerKind.none) return;
    if (kind === OwnerKind.session) this.ephemeralCount++;
    if (kind === OwnerKind.container) this.containerCount++;
    if (kind === OwnerKind.ttl) this.ttlChanges.added++;
    const first = this.#first(n, kind);
    this.#table.setInt(n, OWNER_NEXT, first);
    this.#table.setInt(n, OWNER_PREVIOUS, NO_NODE);
    if (first !== NO_NODE) this.#table.setInt(first, OWNER_PREVIOUS, n);
    this.#setFirst(n, kind, n);
  }

  remove(n: NodeRef): void {
    const kind = this.kindOf(n);
    if (kind === OwnerKind.none) return;
    if (kind === OwnerKind.session) this.ephemeralCount--;
    if (kind === OwnerKind.container) this.containerCount--;
    if (kind === OwnerKind.ttl) this.ttlChanges.removed++;
    const next = this.#table.ref(n, OWNER_NEXT);
    const previous = this.#table.ref(n, OWNER_PREVIOUS);
    if (this.#cursor === n) this.#cursor = next;
    for (const cursor of this.#sliceCursors) if (cursor.at === n) cursor.at = next;
    if (next !== NO_NODE) this.#table.setInt(next, OWNER_PREVIOUS, previous);
    if (previous !== NO_NODE) this.#table.setInt(previous, OWNER_NEXT, next);
    else this.#setFirst(n, kind, next);
  }

  sessions(): IterableIterator<bigint> {
    return this.#sessions.keys();
  }

  /** A session's newest ephemeral; follow {@link OwnerLists.next} from there. */
  firstOf(session: bigint): NodeRef {
    return this.#sessions.get(session) ?? NO_NODE;
  }

  next(n: NodeRef): NodeRef {
    return this.#table.ref(n, OWNER_NEXT);
  }

  /**
   * A session's ephemerals in slices of `size`, the newest slice first and each oldest first. The list may change between
   * slices. An iteration that is given up must be ended with `return`.
   */
  *slicesOf(session: bigint, size: number): Generator<NodeRef[]> {
    const cursor = { at: this.firstOf(session) };
    this.#sliceCursors.push(cursor);
    try {
      while (cursor.at !== NO_NODE) {
        const nodes: NodeRef[] = [];
        for (; cursor.at !== NO_NODE && nodes.length < size; cursor.at = this.next(cursor.at)) nodes.push(cursor.at);
        yield nodes.reverse();
      }
    } finally {
      this.#sliceCursors.splice(this.#sliceCursors.indexOf(cursor), 1);
    }
  }

  *containers(): IterableIterator<NodeRef> {
    yield* this.#from(this.#firstContainer);
  }

  *ttls(): IterableIterator<NodeRef> {
    yield* this.#from(this.#firstTtl);
  }

  *#from(first: NodeRef): IterableIterator<NodeRef> {
    for (let n = first; n !== NO_NODE; n = this.#cursor) {
      this.#cursor = this.next(n);
      yield n;
    }
  }

  #owner(n: NodeRef): bigint {
    return ownerOf(this.#table.int(n, OWNER_HIGH), this.#table.int(n, OWNER_LOW));
  }

  #first(n: NodeRef, kind: OwnerKind): NodeRef {
    if (kind === OwnerKind.container) return this.#firstContainer;
    if (kind === OwnerKind.ttl) return this.#firstTtl;
    return this.firstOf(this.#owner(n));
  }

  #setFirst(n: NodeRef, kind: OwnerKind, first: NodeRef): void {
    if (kind === OwnerKind.container) this.#firstContainer = first;
    else if (kind === OwnerKind.ttl) this.#firstTtl = first;
    else if (first === NO_NODE) this.#sessions.delete(this.#owner(n));
    else this.#sessions.set(this.#owner(n), first);
  }

  verify(audit: Audit, nodes: readonly NodeRef[]): void {
    const listed: NodeRef[] = [];
    for (const first of [this.#firstContainer, this.#firstTtl, ...this.#sessions.values()]) {
      let previous = NO_NODE;
      for (let n = first; n !== NO_NODE && listed.length <= nodes.length; previous = n, n = this.next(n)) {
        audit.holds(this.#first(n, this.kindOf(n)) === first, "a node is in the list of its owner");
        audit.holds(this.#table.ref(n, OWNER_PREVIOUS) === previous, "the list of an owner is linked both ways");
        listed.push(n);
      }
    }
    const owned = nodes.filter((n) => this.kindOf(n) !== OwnerKind.none);
    const ephemerals = owned.filter((n) => this.kindOf(n) === OwnerKind.session);
    audit.sameItems("the nodes in the lists of owners", listed, owned);
    audit.sameItems(
      "the sessions with ephemerals",
      this.#sessions.keys(),
      ephemerals.map((n) => this.#owner(n)),
    );
    audit.equal("the number of ephemerals", this.ephemeralCount, ephemerals.length);
    const containers = owned.filter((n) => this.kindOf(n) === OwnerKind.container);
    audit.equal("the number of containers", this.containerCount, containers.length);
    audit.cursors("lists of ephemerals", this.#sliceCursors.length);
    for (const at of [this.#cursor, ...this.#sliceCursors.map((cursor) => cursor.at)])
      audit.holds(at === NO_NODE || owned.includes(at), "a cursor in the list of an owner is at a node");
  }
}
