/**
 * A hash table of records of eight 32-bit words in chunks of typed arrays, with no JS object per record. It grows by
 * linear hashing, like the tree's path index: an insertion splits at most one bucket and allocates at most one chunk,
 * so there is never a pause to rehash or copy. Freed records are reused, or returned by
 * {@link Records.compact}. The caller compares keys.
 */
import type { Audit } from "../verify.ts";
import { released } from "../released.ts";

/** A record's number. It is reused after the record is removed. */
export type Ref = number;
export const NONE: Ref = -1;

/** Words 0 and 1 are the table's own. The caller has words 2 to 7. */
const HASH = 0;
const HASH_NEXT = 1;
/** A freed record has this as its HASH_NEXT, and is in a doubly linked list through the next two words. */
const FREE = -2;
const PREVIOUS_FREE = 2;
const NEXT_FREE = 3;

/** A record and its bucket. */
export const RECORD_BYTES = 36;
/** The work of a step of compaction that moves no record. Moving one counts as 1. */
const SMALL_STEP = 1 / 8;

const RECORD_SHIFT = 3;
const CHUNK_SHIFT = 14;
const CHUNK_WORDS = 1 << CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_WORDS - 1;
const FIRST_CHUNK_WORDS = 16;

export class Records {
  readonly #words: Int32Array[] = [new Int32Array(FIRST_CHUNK_WORDS)];
  /** Each bucket holds its first record + 1, so that fresh memory is empty buckets. */
  readonly #heads: Int32Array[] = [new Int32Array(FIRST_CHUNK_WORDS)];
  /** Records below this number are in use, or in the list that begins with #freed. */
  #used = 0;
  #freed: Ref = NONE;
  #size = 0;
  /** Buckets below #split use one bit more than #mask. */
  #split = 0;
  #mask = FIRST_CHUNK_WORDS - 1;

  get size(): number {
    return this.#size;
  }

  /** Bytes held from the runtime, used or not. */
  get reservedBytes(): number {
    return [...this.#words, ...this.#heads].reduce((sum, chunk) => sum + chunk.byteLength, 0);
  }

  get(ref: Ref, word: number): number {
    return this.#words[ref >>> (CHUNK_SHIFT - RECORD_SHIFT)]![((ref << RECORD_SHIFT) & CHUNK_MASK) + word]!;
  }

  set(ref: Ref, word: number, value: number): void {
    this.#words[ref >>> (CHUNK_SHIFT - RECORD_SHIFT)]![((ref << RECORD_SHIFT) & CHUNK_MASK) + word] = value;
  }

  /** The first record with `hash`; {@link nextAlike} gives the others. */
  firstWith(hash: number): Ref {
    return this.#seek(this.#head(this.#bucketOf(hash)), hash);
  }

  nextAlike(ref: Ref): Ref {
    return this.#seek(this.get(ref, HASH_NEXT), this.get(ref, HASH));
  }

  /** A new record. The caller's words have unspecified contents. */
  insert(hash: number): Ref {
    let ref = this.#freed;
    if (ref === NONE) {
      ref = this.#used++;
      makeRoom(this.#words, ref * (1 << RECORD_SHIFT));
    } else this.#unlinkFree(ref);
    if (++this.#size > this.#mask + 1 + this.#split) this.#splitOne();
    this.set(ref, HASH, hash);
    this.#push(ref);
    return ref;
  }

  remove(ref: Ref): void {
    this.#unlink(ref);
    const at = (ref << RECORD_SHIFT) & CHUNK_MASK;
    released?.(this.#words[ref >>> (CHUNK_SHIFT - RECORD_SHIFT)]!, at, at + (1 << RECORD_SHIFT));
    this.set(ref, HASH_NEXT, FREE);
    this.set(ref, PREVIOUS_FREE, NONE);
    this.set(ref, NEXT_FREE, this.#freed);
    if (this.#freed !== NONE) this.set(this.#freed, PREVIOUS_FREE, ref);
    this.#freed = ref;
    this.#size--;
  }

  rehash(ref: Ref, hash: number): void {
    this.#unlink(ref);
    this.set(ref, HASH, hash);
    this.#push(ref);
  }

  /** More than `slack` records, and more than a fifth of all, are free. */
  isSparse(slack: number): boolean {
    const free = this.#used - this.#size;
    return free > slack && 5 * free > this.#used;
  }

  /**
   * Moves the last records into the first free ones, and returns the chunks and buckets that are then unused. It yields
   * the work of each step, and the table may change between steps. `onMoved` must correct every reference to a record,
   * and returns its work.
   */
  *compact(onMoved: (from: Ref, to: Ref) => number): Generator<number> {
    for (let hole = 0; hole < this.#used && this.#size < this.#used;) {
      const last = this.#used - 1;
      if (this.get(last, HASH_NEXT) === FREE) {
        this.#unlinkFree(last);
        releaseRoom(this.#words, --this.#used * (1 << RECORD_SHIFT));
      } else if (this.get(hole, HASH_NEXT) !== FREE) hole++;
      else {
        this.#unlinkFree(hole);
        this.#unlink(last);
        for (let word = 0; word < 1 << RECORD_SHIFT; word++) this.set(hole, word, this.get(last, word));
        this.#push(hole);
        releaseRoom(this.#words, --this.#used * (1 << RECORD_SHIFT));
        yield onMoved(last, hole);
      }
      yield SMALL_STEP;
    }
    while (this.#mask + 1 + this.#split > Math.max(FIRST_CHUNK_WORDS, this.#used)) {
      this.#mergeOne();
      yield SMALL_STEP;
    }
  }

  #unlinkFree(ref: Ref): void {
    const previous = this.get(ref, PREVIOUS_FREE);
    const next = this.get(ref, NEXT_FREE);
    if (previous === NONE) this.#freed = next;
    else this.set(previous, NEXT_FREE, next);
    if (next !== NONE) this.set(next, PREVIOUS_FREE, previous);
  }

  #unlink(ref: Ref): void {
    const bucket = this.#bucketOf(this.get(ref, HASH));
    const next = this.get(ref, HASH_NEXT);
    let before = this.#head(bucket);
    if (before === ref) this.#setHead(bucket, next);
    else {
      for (let at = this.get(before, HASH_NEXT); at !== ref; at = this.get(at, HASH_NEXT)) before = at;
      this.set(before, HASH_NEXT, next);
    }
  }

  /** The most records in one bucket, for tests. */
  longestChain(): number {
    let longest = 0;
    for (let bucket = 0; bucket <= this.#mask + this.#split; bucket++) {
      let length = 0;
      for (let ref = this.#head(bucket); ref !== NONE; ref = this.get(ref, HASH_NEXT)) length++;
      longest = Math.max(longest, length);
    }
    return longest;
  }

  #seek(from: Ref, hash: number): Ref {
    let ref = from;
    while (ref !== NONE && this.get(ref, HASH) !== hash) ref = this.get(ref, HASH_NEXT);
    return ref;
  }

  #bucketOf(hash: number): number {
    const bucket = hash & this.#mask;
    return bucket < this.#split ? hash & ((this.#mask << 1) | 1) : bucket;
  }

  #head(bucket: number): Ref {
    return this.#heads[bucket >>> CHUNK_SHIFT]![bucket & CHUNK_MASK]! - 1;
  }

  #setHead(bucket: number, ref: Ref): void {
    this.#heads[bucket >>> CHUNK_SHIFT]![bucket & CHUNK_MASK] = ref + 1;
  }

  #push(ref: Ref): void {
    const bucket = this.#bucketOf(this.get(ref, HASH));
    this.set(ref, HASH_NEXT, this.#head(bucket));
    this.#setHead(bucket, ref);
  }

  #splitOne(): void {
    makeRoom(this.#heads, this.#mask + 1 + this.#split);
    this.#redistribute(this.#split++);
    if (this.#split > this.#mask) {
      this.#mask = (this.#mask << 1) | 1;
      this.#split = 0;
    }
  }

  /** Undoes the last split. */
  #mergeOne(): void {
    if (this.#split === 0) {
      this.#mask >>= 1;
      this.#split = this.#mask + 1;
    }
    const last = this.#mask + this.#split--;
    this.#redistribute(last);
    releaseRoom(this.#heads, last);
  }

  #redistribute(bucket: number): void {
    let ref = this.#head(bucket);
    this.#setHead(bucket, NONE);
    while (ref !== NONE) {
      const next = this.get(ref, HASH_NEXT);
      this.#push(ref);
      ref = next;
    }
  }

  /** `live` are the records that the caller's lists reach. */
  verify(audit: Audit, live: readonly Ref[]): void {
    const chained: Ref[] = [];
    let isPlaced = true;
    for (let bucket = 0; bucket <= this.#mask + this.#split; bucket++) {
      for (let ref = this.#head(bucket); ref !== NONE && chained.length <= this.#used; ref = this.get(ref, HASH_NEXT)) {
        isPlaced &&= this.#bucketOf(this.get(ref, HASH)) === bucket;
        chained.push(ref);
      }
    }
    audit.holds(isPlaced, "a record of the watch table is in the bucket of its hash");
    audit.sameItems("the hashed records of the watch table", chained, live);
    audit.equal("the number of records in the watch table", this.#size, live.length);
    let free = 0;
    for (let ref = this.#freed, previous = NONE; ref !== NONE; previous = ref, ref = this.get(ref, NEXT_FREE), free++)
      audit.holds(
        this.get(ref, HASH_NEXT) === FREE && this.get(ref, PREVIOUS_FREE) === previous,
        "free records are linked both ways",
      );
    audit.equal("the number of free records in the watch table", free, this.#used - this.#size);
  }
}

/** Room for the first unused word, `at`. The first chunk doubles until it is full-sized: a simulation has thousands. */
function makeRoom(chunks: Int32Array[], at: number): void {
  if (at >= CHUNK_WORDS) {
    if ((at & CHUNK_MASK) === 0) chunks.push(new Int32Array(CHUNK_WORDS));
  } else if (at === chunks[0]!.length) {
    const larger = new Int32Array(2 * at);
    larger.set(chunks[0]!);
    chunks[0] = larger;
  }
}

/** Drops the last chunk if the first unused word, `at`, is its first. The first chunk stays. */
function releaseRoom(chunks: Int32Array[], at: number): void {
  if (at >= CHUNK_WORDS && (at & CHUNK_MASK) === 0) chunks.pop();
}
