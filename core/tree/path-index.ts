/**
 * A hash table from a path's UTF-8 bytes to its node (Java: NodeHashMapImpl). It uses linear hashing, with chains
 * linked through the nodes' records in the node table. Every insertion splits at most one bucket, so a large tree never
 * pauses to rehash.
 */
import { hashBytes, hashKey } from "../base/keyed-hash.ts";
import { invariant } from "../invariant.ts";
import { HASH, HASH_NEXT, NO_NODE, type NodeRef, type NodeTable, PATH_BLOCK, PATH_LENGTH } from "./node-table.ts";
import type { Slab } from "./slab.ts";
import type { Audit } from "../verify.ts";

const CHUNK_SHIFT = 13;
const CHUNK_BUCKETS = 1 << CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_BUCKETS - 1;
const FIRST_BUCKETS = 8;

export class PathIndex {
  readonly #table: NodeTable;
  readonly #slab: Slab;
  readonly #hashKey = hashKey();
  /** Each bucket holds its first node + 1, so that fresh memory is empty buckets. */
  readonly #chunks: Int32Array[] = [new Int32Array(FIRST_BUCKETS)];
  #buckets = FIRST_BUCKETS;
  /** Buckets below #split use one bit more than #mask. */
  #split = 0;
  #mask = FIRST_BUCKETS - 1;
  #size = 0;

  constructor(table: NodeTable, slab: Slab) {
    this.#table = table;
    this.#slab = slab;
  }

  hashOf(path: Uint8Array, length: number): number {
    return hashBytes(this.#hashKey, path, length);
  }

  find(path: Uint8Array, length: number): NodeRef {
    const table = this.#table;
    const hash = this.hashOf(path, length);
    const bucket = this.#bucketOf(hash);
    let n = (this.#chunks[bucket >>> CHUNK_SHIFT]![bucket & CHUNK_MASK]! - 1) as NodeRef;
    while (n !== NO_NODE) {
      if (table.int(n, HASH) === hash && table.int(n, PATH_LENGTH) === length && this.#equals(n, path, length))
        return n;
      n = table.ref(n, HASH_NEXT);
    }
    return NO_NODE;
  }

  /** Adds a node whose path is in its record, and which is not in the index. */
  insert(n: NodeRef, path: Uint8Array, length: number): void {
    this.#size++;
    if (this.#size > this.#buckets) this.#splitOne();
    const hash = this.hashOf(path, length);
    this.#table.setInt(n, HASH, hash);
    this.#push(this.#bucketOf(hash), n);
  }

  /**
   * Indexes all nodes but the root after a bulk load: they are numbered from 1, and have their hashes. The chains are
   * built in separate arrays, which fit the CPU cache better than the records do. False if a path occurs twice.
   */
  build(): boolean {
    invariant(this.#size === 0, "an index is built from nothing");
    const table = this.#table;
    this.#size = table.size - 1;
    const buckets = (this.#buckets = Math.max(FIRST_BUCKETS, this.#size));
    this.#mask = (1 << (31 - Math.clz32(buckets))) - 1;
    this.#split = buckets - this.#mask - 1;
    const heads = new Int32Array(buckets < CHUNK_BUCKETS ? 2 * (this.#mask + 1) : (buckets + CHUNK_MASK) & ~CHUNK_MASK);
    /** Two for each node: its hash, and the next of its chain. */
    const links = new Int32Array(2 * table.size);
    for (let n = 1 as NodeRef; n < table.size; n++) {
      const bucket = this.#bucketOf((links[2 * n] = table.int(n, HASH)));
      table.setInt(n, HASH_NEXT, (links[2 * n + 1] = heads[bucket]! - 1));
      heads[bucket] = n + 1;
    }
    this.#chunks.length = 0;
    for (let at = 0; at < heads.length; at += CHUNK_BUCKETS) this.#chunks.push(heads.subarray(at, at + CHUNK_BUCKETS));
    return !this.#hasDuplicate(links);
  }

  #hasDuplicate(links: Int32Array): boolean {
    for (let n = 1; 2 * n < links.length; n++) {
      for (let other = links[2 * n + 1]!; other >= 0; other = links[2 * other + 1]!) {
        if (links[2 * other] === links[2 * n] && this.#samePath(n as NodeRef, other as NodeRef)) return true;
      }
    }
    return false;
  }

  #samePath(n: NodeRef, other: NodeRef): boolean {
    const block = this.#table.int(other, PATH_BLOCK);
    const length = this.#table.int(other, PATH_LENGTH);
    const path = this.#slab.page(block).subarray(this.#slab.offset(block));
    return this.#table.int(n, PATH_LENGTH) === length && this.#equals(n, path, length);
  }

  remove(n: NodeRef): void {
    const table = this.#table;
    const bucket = this.#bucketOf(table.int(n, HASH));
    const next = table.ref(n, HASH_NEXT);
    this.#size--;
    let before = this.#head(bucket);
    if (before === n) return this.#setHead(bucket, next);
    for (let at = table.ref(before, HASH_NEXT); at !== n; at = table.ref(at, HASH_NEXT)) before = at;
    table.setInt(before, HASH_NEXT, next);
  }

  /** The most nodes in one bucket, for tests. */
  longestChain(): number {
    let longest = 0;
    for (let bucket = 0; bucket < this.#buckets; bucket++) {
      let length = 0;
      for (let n = this.#head(bucket); n !== NO_NODE; n = this.#table.ref(n, HASH_NEXT)) length++;
      longest = Math.max(longest, length);
    }
    return longest;
  }

  #bucketOf(hash: number): number {
    const bucket = hash & this.#mask;
    return bucket < this.#split ? hash & ((this.#mask << 1) | 1) : bucket;
  }

  #head(bucket: number): NodeRef {
    return (this.#chunks[bucket >>> CHUNK_SHIFT]![bucket & CHUNK_MASK]! - 1) as NodeRef;
  }

  #setHead(bucket: number, n: NodeRef): void {
    this.#chunks[bucket >>> CHUNK_SHIFT]![bucket & CHUNK_MASK] = n + 1;
  }

  #push(bucket: number, n: NodeRef): void {
    this.#table.setInt(n, HASH_NEXT, this.#head(bucket));
    this.#setHead(bucket, n);
  }

  #splitOne(): void {
    this.#makeRoom();
    const table = this.#table;
    const from = this.#split;
    let n = this.#head(from);
    this.#setHead(from, NO_NODE);
    this.#buckets++;
    this.#split++;
    while (n !== NO_NODE) {
      const next = table.ref(n, HASH_NEXT);
      this.#push(this.#bucketOf(table.int(n, HASH)), n);
      n = next;
    }
    if (this.#split > this.#mask) {
      this.#mask = (this.#mask << 1) | 1;
      this.#split = 0;
    }
  }

  /** Room for bucket number #buckets: the first chunk doubles until it is full-sized. */
  #makeRoom(): void {
    const last = this.#chunks[this.#chunks.length - 1]!;
    if (this.#buckets >= CHUNK_BUCKETS) {
      if ((this.#buckets & CHUNK_MASK) === 0) this.#chunks.push(new Int32Array(CHUNK_BUCKETS));
    } else if (this.#buckets === last.length) {
      const larger = new Int32Array(last.length * 2);
      larger.set(last);
      this.#chunks[0] = larger;
    }
  }

  #equals(n: NodeRef, path: Uint8Array, length: number): boolean {
    const block = this.#table.int(n, PATH_BLOCK);
    const page = this.#slab.page(block);
    const at = this.#slab.offset(block);
    for (let i = 0; i < length; i++) if (page[at + i] !== path[i]) return false;
    return true;
  }

  /** `nodes` are all but the root. */
  verify(audit: Audit, nodes: readonly NodeRef[]): void {
    const table = this.#table;
    let chained = 0;
    for (let bucket = 0; bucket < this.#buckets; bucket++)
      for (let n = this.#head(bucket); n !== NO_NODE && chained <= nodes.length; n = table.ref(n, HASH_NEXT)) chained++;
    audit.equal("the number of nodes in the path index", chained, nodes.length);
    audit.equal("the size of the path index", this.#size, nodes.length);
    for (const n of nodes) {
      const block = table.int(n, PATH_BLOCK);
      const path = this.#slab.page(block).subarray(this.#slab.offset(block));
      audit.holds(this.find(path, table.int(n, PATH_LENGTH)) === n, "the path index finds each node");
    }
  }
}
