/**
 * Stores each znode as a record of 128 bytes in chunks of typed arrays, with no JS object. A record is two cache lines,
 * and the first holds the fields that a look-up and a tree walk read. A full-sized chunk is never moved, so growing
 * copies at most one chunk. tree-state.ts maintains the fields.
 */
import type { Brand } from "../actor.ts";
import { invariant } from "../invariant.ts";
import type { Audit } from "../verify.ts";
import { released } from "../released.ts";

/** A node, as its record's number. Reused after the node is gone: do not keep one across a mutation of the tree. */
export type NodeRef = Brand<number, "NodeRef">;
export const NO_NODE: NodeRef = -1 as NodeRef;
/** The root's record is the first and is never freed. */
export const ROOT: NodeRef = 0 as NodeRef;

/* Words of 32 bits within a record. */
export const HASH = 0;
export const HASH_NEXT = 1;
export const PATH_BLOCK = 2;
export const PATH_LENGTH = 3;
export const PARENT = 4;
export const FIRST_CHILD = 5;
export const NEXT_SIBLING = 6;
export const PREVIOUS_SIBLING = 7;
export const CHILD_COUNT = 8;
export const DATA_BLOCK = 9;
/** -1 for null data. */
export const DATA_LENGTH = 10;
export const ACL_ID = 11;
export const VERSION = 12;
export const CVERSION = 13;
export const AVERSION = 14;
export const FLAGS = 15;
export const OWNER_HIGH = 16;
export const OWNER_LOW = 17;
export const DIGEST_PREFIX = 18;
export const DIGEST = 19;
/** Links among the nodes of one owner: a session's ephemerals, the containers, the TTL nodes. */
export const OWNER_NEXT = 30;
export const OWNER_PREVIOUS = 31;

/* Doubles within a record (words 20 to 29). */
export const CZXID = 10;
export const MZXID = 11;
export const PZXID = 12;
export const CTIME = 13;
export const MTIME = 14;

/** The number of nodes and data bytes in a subtree, including its root. */
export interface Usage {
  readonly count: number;
  readonly bytes: number;
}

const RECORD_WORDS_SHIFT = 5;
const RECORD_DOUBLES_SHIFT = 4;
const CHUNK_SHIFT = 13;
const CHUNK_RECORDS = 1 << CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_RECORDS - 1;
const FIRST_CHUNK_RECORDS = 8;

export class NodeTable {
  readonly #words: Int32Array[] = [];
  readonly #doubles: Float64Array[] = [];
  /** Two numbers per node: the {@link Usage} of its subtree. Both are 0 for a free record. */
  readonly #usages: Float64Array[] = [];
  #capacity = 0;
  /** Records ever used; those freed since are linked through HASH_NEXT from #freed. */
  #used = 0;
  #freed: number = NO_NODE;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  int(n: NodeRef, word: number): number {
    return this.#words[n >>> CHUNK_SHIFT]![((n & CHUNK_MASK) << RECORD_WORDS_SHIFT) + word]!;
  }

  setInt(n: NodeRef, word: number, value: number): void {
    this.#words[n >>> CHUNK_SHIFT]![((n & CHUNK_MASK) << RECORD_WORDS_SHIFT) + word] = value;
  }

  ref(n: NodeRef, word: number): NodeRef {
    return this.#words[n >>> CHUNK_SHIFT]![((n & CHUNK_MASK) << RECORD_WORDS_SHIFT) + word]! as NodeRef;
  }

  double(n: NodeRef, field: number): number {
    return this.#doubles[n >>> CHUNK_SHIFT]![((n & CHUNK_MASK) << RECORD_DOUBLES_SHIFT) + field]!;
  }

  setDouble(n: NodeRef, field: number, value: number): void {
    this.#doubles[n >>> CHUNK_SHIFT]![((n & CHUNK_MASK) << RECORD_DOUBLES_SHIFT) + field] = value;
  }

  /** For writing many fields: the record's chunk, valid until the next {@link allocate}. See `firstWordOf`. */
  wordsOf(n: NodeRef): Int32Array {
    return this.#words[n >>> CHUNK_SHIFT]!;
  }
  doublesOf(n: NodeRef): Float64Array {
    return this.#doubles[n >>> CHUNK_SHIFT]!;
  }
  firstWordOf(n: NodeRef): number {
    return (n & CHUNK_MASK) << RECORD_WORDS_SHIFT;
  }

  /** Forgets the freed records of a table that holds only the root, so that the next ones are numbered from 1. */
  compactToRoot(): void {
    invariant(this.#size === 1, "only the root is left");
    for (const [i, words] of this.#words.entries()) words.fill(0, i === 0 ? 1 << RECORD_WORDS_SHIFT : 0);
    this.#used = 1;
    this.#freed = NO_NODE;
  }

  usage(n: NodeRef): Usage {
    const usages = this.#usages[n >>> CHUNK_SHIFT]!;
    const at = (n & CHUNK_MASK) << 1;
    return { count: usages[at]!, bytes: usages[at + 1]! };
  }

  /** Adds to the subtree totals of `n` and of all its ancestors. */
  addUsage(n: NodeRef, count: number, bytes: number): void {
    for (let above = n; above !== NO_NODE; above = this.ref(above, PARENT)) {
      const usages = this.#usages[above >>> CHUNK_SHIFT]!;
      const at = (above & CHUNK_MASK) << 1;
      usages[at]! += count;
      usages[at + 1]! += bytes;
    }
  }

  /** A record with links of NO_NODE and everything else 0. */
  allocate(): NodeRef {
    let n = this.#freed as NodeRef;
    const isFresh = n === NO_NODE;
    if (isFresh) {
      if (this.#used === this.#capacity) this.#grow();
      n = this.#used++ as NodeRef;
    } else {
      this.#freed = this.int(n, HASH_NEXT);
    }
    this.#size++;
    const words = this.#words[n >>> CHUNK_SHIFT]!;
    const base = (n & CHUNK_MASK) << RECORD_WORDS_SHIFT;
    if (!isFresh) for (let i = 0; i < 1 << RECORD_WORDS_SHIFT; i++) words[base + i] = 0;
    words[base + HASH_NEXT] = NO_NODE;
    words[base + PARENT] = NO_NODE;
    words[base + FIRST_CHILD] = NO_NODE;
    words[base + NEXT_SIBLING] = NO_NODE;
    words[base + PREVIOUS_SIBLING] = NO_NODE;
    words[base + OWNER_NEXT] = NO_NODE;
    words[base + OWNER_PREVIOUS] = NO_NODE;
    return n;
  }

  release(n: NodeRef): void {
    released?.(this.wordsOf(n), this.firstWordOf(n), this.firstWordOf(n) + (1 << RECORD_WORDS_SHIFT));
    this.setInt(n, HASH_NEXT, this.#freed);
    this.#freed = n;
    this.#size--;
  }

  /** The first chunk doubles until it is full-sized; then whole chunks are added. */
  #grow(): void {
    const inFirst = this.#capacity < CHUNK_RECORDS;
    const records = inFirst ? Math.max(FIRST_CHUNK_RECORDS, this.#capacity * 2) : CHUNK_RECORDS;
    const buffer = new ArrayBuffer(records << (RECORD_WORDS_SHIFT + 2));
    const words = new Int32Array(buffer);
    const usages = new Float64Array(records << 1);
    if (!inFirst) {
      this.#words.push(words);
      this.#usages.push(usages);
      this.#doubles.push(new Float64Array(buffer));
      this.#capacity += records;
      return;
    }
    const old = this.#words[0];
    if (old !== undefined) {
      words.set(old);
      usages.set(this.#usages[0]!);
    }
    this.#words[0] = words;
    this.#usages[0] = usages;
    this.#doubles[0] = new Float64Array(buffer);
    this.#capacity = records;
  }

  verify(audit: Audit, nodes: readonly NodeRef[]): void {
    audit.equal("the number of nodes", this.#size, nodes.length);
    let free = 0;
    for (let n = this.#freed as NodeRef; n !== NO_NODE && free <= this.#used; n = this.ref(n, HASH_NEXT), free++) {
      const { count, bytes } = this.usage(n);
      audit.holds(count === 0 && bytes === 0, "a free node record has no usage");
    }
    audit.equal("the number of free node records", free, this.#used - nodes.length);
  }
}
