/**
 * A Map for keys that a client or a peer chooses. V8 seeds its hash of most strings. But it hashes a long string by its
 * length, and numbers, bigints and strings of digits without a secret, so a Map of such keys can take quadratic time.
 * Here each of those keys is found by a keyed hash, and an object stands for it in the Map. The order is a Map's.
 */
import { hashKey, hashNumber, hashText } from "./keyed-hash.ts";
import type { Audit } from "../verify.ts";

type Key = string | number | bigint;

interface Slot<K> {
  readonly key: K;
  readonly hash: number;
  next: Slot<K> | undefined;
}

/** V8 reads the characters of a string up to 16,383. This leaves a margin for other versions. */
const SEEDED_LENGTH_MAX = 4096;
const BUCKETS_MIN = 4;

export class KeyedMap<K extends Key, V> implements Map<K, V> {
  readonly #hashKey = hashKey();
  #values = new Map<string | Slot<K>, V>();
  /** Their number is a power of two. */
  #buckets: (Slot<K> | undefined)[] = emptyBuckets(BUCKETS_MIN);
  #slots = 0;
  /** The slot that was found last. Requests come in runs of one session, and comparing is cheaper than hashing. */
  #last: Slot<K> | undefined;

  constructor(entries: Iterable<readonly [K, V]> = []) {
    for (const [key, value] of entries) this.set(key, value);
  }

  get size(): number {
    return this.#values.size;
  }

  get(key: K): V | undefined {
    if (isSeeded(key)) return this.#values.get(key);
    const slot = this.#find(key);
    return slot && this.#values.get(slot);
  }

  has(key: K): boolean {
    return isSeeded(key) ? this.#values.has(key) : this.#find(key) !== undefined;
  }

  set(key: K, value: V): this {
    this.#values.set(isSeeded(key) ? key : this.#slotFor(key), value);
    return this;
  }

  getOrInsert(key: K, value: V): V {
    return this.#values.getOrInsert(isSeeded(key) ? key : this.#slotFor(key), value);
  }

  getOrInsertComputed(key: K, compute: (key: K) => V): V {
    // The slot is made afterwards, because `compute` may throw or change this map.
    if (!this.has(key)) this.set(key, compute(key));
    return this.get(key)!;
  }

  delete(key: K): boolean {
    if (isSeeded(key)) return this.#values.delete(key);
    const slot = this.#find(key);
    if (slot === undefined) return false;
    this.#last = undefined;
    const bucket = slot.hash & (this.#buckets.length - 1);
    let before = this.#buckets[bucket]!;
    if (before === slot) this.#buckets[bucket] = slot.next;
    else {
      while (before.next !== slot) before = before.next!;
      before.next = slot.next;
    }
    if (8 * --this.#slots < this.#buckets.length) this.#resize(this.#buckets.length / 2);
    return this.#values.delete(slot);
  }

  clear(): void {
    this.#values.clear();
    this.#buckets = emptyBuckets(BUCKETS_MIN);
    this.#slots = 0;
    this.#last = undefined;
  }

  /** Moves the entries to a new Map, in V8's young generation. No iteration may be in progress. */
  renew(): void {
    this.#values = new Map(this.#values);
  }

  *entries(): MapIterator<[K, V]> {
    for (const [held, value] of this.#values) yield [typeof held === "string" ? (held as K) : held.key, value];
  }
  *keys(): MapIterator<K> {
    for (const held of this.#values.keys()) yield typeof held === "string" ? (held as K) : held.key;
  }
  values(): MapIterator<V> {
    return this.#values.values();
  }
  [Symbol.iterator](): MapIterator<[K, V]> {
    return this.entries();
  }
  forEach(visit: (value: V, key: K, map: Map<K, V>) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }
  get [Symbol.toStringTag](): string {
    return "KeyedMap";
  }

  /** The most keys in one bucket, for tests. */
  longestChain(): number {
    const lengthOf = (slot: Slot<K> | undefined): number => (slot === undefined ? 0 : 1 + lengthOf(slot.next));
    return this.#buckets.reduce((longest, first) => Math.max(longest, lengthOf(first)), 0);
  }

  #hash(key: Key): number {
    return typeof key === "string" ? hashText(this.#hashKey, key) : hashNumber(this.#hashKey, key);
  }

  #find(key: K): Slot<K> | undefined {
    if (this.#last !== undefined && this.#last.key === key) return this.#last;
    const hash = this.#hash(key);
    let slot = this.#buckets[hash & (this.#buckets.length - 1)];
    while (slot !== undefined && (slot.hash !== hash || slot.key !== key)) slot = slot.next;
    return (this.#last = slot);
  }

  #slotFor(key: K): Slot<K> {
    const known = this.#find(key);
    if (known !== undefined) return known;
    if (++this.#slots > this.#buckets.length) this.#resize(2 * this.#buckets.length);
    const slot: Slot<K> = { key, hash: this.#hash(key), next: undefined };
    this.#push(slot);
    return (this.#last = slot);
  }

  #push(slot: Slot<K>): void {
    const bucket = slot.hash & (this.#buckets.length - 1);
    slot.next = this.#buckets[bucket];
    this.#buckets[bucket] = slot;
  }

  #resize(count: number): void {
    if (count < BUCKETS_MIN) return;
    const old = this.#buckets;
    this.#buckets = emptyBuckets(count);
    for (let slot of old) {
      while (slot !== undefined) {
        const { next } = slot;
        this.#push(slot);
        slot = next;
      }
    }
  }

  verify(audit: Audit): void {
    const slots: Slot<K>[] = [];
    for (let slot of this.#buckets) for (; slot !== undefined; slot = slot.next) slots.push(slot);
    audit.equal("the number of a keyed map's slots", this.#slots, slots.length);
    audit.sameItems<unknown>(
      "a keyed map's slots",
      slots,
      [...this.#values.keys()].filter((held) => typeof held !== "string"),
    );
    audit.holds(this.#last === undefined || this.#values.has(this.#last), "a keyed map's cached slot is in the map");
  }
}

function isSeeded(key: Key): key is string {
  if (typeof key !== "string" || key.length > SEEDED_LENGTH_MAX) return false;
  return key.length === 0 || key.charCodeAt(0) < 0x30 || key.charCodeAt(0) > 0x39;
}

function emptyBuckets(count: number): undefined[] {
  // oxlint-disable-next-line unicorn/no-new-array -- Array.from takes ten times as long
  return new Array<undefined>(count).fill(undefined);
}
