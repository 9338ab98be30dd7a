/**
 * Interns ACLs under small ids, with reference counts (Java: ReferenceCountedACLCache). Ids are local to one tree and
 * start at 1. A snapshot's ids are mapped to local ones on load: Java's keep growing across restarts, and can exceed 32
 * bits after some years.
 */
import { KeyedMap } from "../base/keyed-map.ts";
import { type Acl, OPEN_ACL_UNSAFE } from "../protocol/data.ts";
import type { Audit } from "../verify.ts";

/** The open ACL of the nodes that the server creates itself. The same ACL from a client gets its own id. */
export const OPEN_ACL_ID = -1;
/** Ids are kept in 32 bits per node. */
const ACL_ID_MAX = 0x7fff_ffff;

/** For a node whose ACL is missing from its snapshot. It allows nothing, unless log replay restores the ACL. */
export const CLOSED_ACL: readonly Acl[] = Object.freeze([Object.freeze({ perms: 0, scheme: "world", id: "anyone" })]);

/** What the JavaScript heap holds for an interned ACL, for each of its entries, and for each character with its key. */
const [ACL_BYTES, ENTRY_BYTES, CHARACTER_BYTES] = [256, 128, 3];

interface Entry {
  readonly id: number;
  readonly acl: readonly Acl[];
  readonly key: string;
  uses: number;
}

export class AclCache {
  readonly #byId = new Map<number, Entry>();
  readonly #byKey = new KeyedMap<string, Entry>();
  /** The entry interned last: most creates in a row use the same ACL, and comparing is cheaper than a key. */
  #last: Entry | undefined;
  #lastId = 0;
  /** Invariant: the sum of {@link heapBytesOf} over all entries. */
  #heapBytes = 0;
  readonly #idMax: number;
  /** The entries by their ids in the snapshot that is being loaded. */
  readonly #loaded = new KeyedMap<number, Entry>();

  constructor(idMax: number = ACL_ID_MAX) {
    this.#idMax = idMax;
  }

  /** An estimate of what the interned ACLs take of the JavaScript heap. */
  get heapBytes(): number {
    return this.#heapBytes;
  }

  /** The id of this ACL, registered if new. Increments its reference count. */
  internAcl(acl: readonly Acl[]): number {
    const last = this.#last;
    if (last !== undefined && last.uses > 0 && isSameAcl(last.acl, acl)) {
      last.uses++;
      return last.id;
    }
    const entry = this.#entryOf(acl);
    entry.uses++;
    this.#last = entry;
    return entry.id;
  }

  /** Decrements the reference count, and removes the ACL at zero. */
  releaseAcl(id: number): void {
    const entry = this.#byId.get(id);
    if (entry === undefined || --entry.uses > 0) return;
    this.#forget(entry);
  }

  /** Returns the same array every time. An unknown id gives an ACL that allows nothing. */
  aclOf(id: number): readonly Acl[] {
    if (id === OPEN_ACL_ID) return OPEN_ACL_UNSAFE;
    return this.#byId.get(id)?.acl ?? CLOSED_ACL;
  }

  entries(): [number, readonly Acl[]][] {
    return [...this.#byId.values()].map((entry) => [entry.id, entry.acl]);
  }

  /** May be consumed while the cache changes: it then also yields the lists that were added meanwhile. */
  *lists(): IterableIterator<readonly Acl[]> {
    for (const { acl } of this.#byId.values()) yield acl;
  }

  usesOf(acl: readonly Acl[]): number {
    const last = this.#last;
    return (last !== undefined && isSameAcl(last.acl, acl) ? last : this.#byKey.get(keyOf(acl)))?.uses ?? 0;
  }

  /** Registers a snapshot's entry with no references. False if the id is invalid. */
  load(id: number, acl: readonly Acl[]): boolean {
    if (!Number.isInteger(id) || id < 1) return false;
    this.#loaded.set(id, this.#entryOf(acl));
    return true;
  }

  /**
   * The local id for a snapshot's id. Increments its reference count. No setACL gives a node {@link OPEN_ACL_ID}, so with
   * any ACL version but a first one (0, or the config node's -1) that id stands for an ACL that the snapshot lacks.
   */
  useLoaded(id: number, aversion: number): number {
    if (id === OPEN_ACL_ID && (aversion === 0 || aversion === -1)) return id;
    const entry = this.#loaded.get(id) ?? this.#entryOf(CLOSED_ACL);
    entry.uses++;
    return entry.id;
  }

  /** Called after the snapshot's last node. Drops the unused ACLs. */
  finishLoad(): void {
    this.#loaded.clear();
    for (const entry of this.#byId.values()) if (entry.uses <= 0) this.#forget(entry);
  }

  clear(): void {
    this.#byId.clear();
    this.#byKey.clear();
    this.#loaded.clear();
    this.#last = undefined;
    this.#lastId = 0;
    this.#heapBytes = 0;
  }

  #entryOf(acl: readonly Acl[]): Entry {
    const key = keyOf(acl);
    let entry = this.#byKey.get(key);
    if (entry === undefined) {
      entry = { id: this.#takeId(), acl, key, uses: 0 };
      this.#byId.set(entry.id, entry);
      this.#byKey.set(key, entry);
      this.#heapBytes += heapBytesOf(acl);
    }
    return entry;
  }

  /** Ids wrap around to the first free one, because an ACL takes a new id each time that its only node is recreated. */
  #takeId(): number {
    do this.#lastId = this.#lastId === this.#idMax ? 1 : this.#lastId + 1;
    while (this.#byId.has(this.#lastId));
    return this.#lastId;
  }

  #forget(entry: Entry): void {
    this.#byId.delete(entry.id);
    this.#byKey.delete(entry.key);
    this.#heapBytes -= heapBytesOf(entry.acl);
    if (this.#last === entry) this.#last = undefined;
  }

  /** `ids` has the ACL id of each node. */
  verify(audit: Audit, ids: readonly number[]): void {
    const uses = new Map<number, number>();
    for (const id of ids) if (id !== OPEN_ACL_ID) uses.set(id, (uses.get(id) ?? 0) + 1);
    audit.sameItems("the interned ACLs", this.#byId.keys(), uses.keys());
    audit.sameItems("the ACLs by key", this.#byKey.values(), this.#byId.values());
    for (const entry of this.#byId.values()) {
      audit.equal("the reference count of an ACL", entry.uses, uses.get(entry.id));
      audit.equal("the key of an ACL", entry.key, keyOf(entry.acl));
    }
    audit.equal(
      "the heap bytes of all ACLs",
      this.#heapBytes,
      this.#byId.values().reduce((sum, { acl }) => sum + heapBytesOf(acl), 0),
    );
    audit.holds(this.#last === undefined || this.#byId.get(this.#last.id) === this.#last, "the cached ACL is interned");
    audit.equal("the number of a loaded snapshot's ACL ids", this.#loaded.size, 0);
  }
}

export function heapBytesOf(acl: readonly Acl[]): number {
  let bytes = ACL_BYTES;
  for (const { scheme, id } of acl) bytes += ENTRY_BYTES + CHARACTER_BYTES * (scheme.length + id.length);
  return bytes;
}

export function isSameAcl(a: readonly Acl[], b: readonly Acl[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) {
    const left = a[i]!;
    const right = b[i]!;
    if (left.perms !== right.perms || left.scheme !== right.scheme || left.id !== right.id) return false;
  }
  return true;
}

/** Lengths make the parts unambiguous. A missing ACL does not share its entry with an equal one that a client has set. */
export function keyOf(acl: readonly Acl[]): string {
  if (acl === CLOSED_ACL) return "missing";
  let key = "";
  for (const { perms, scheme, id } of acl) key += `;${perms}:${scheme.length}:${scheme}:${id.length}:${id}`;
  return key;
}
