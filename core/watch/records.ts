/**
 * A hash table of records of eight 32-bit words in chunks of typed arrays, with no JS object per record. It grows by
 * linear hashing, like the tree's path index: an insertion splits at most one bucket and allocates at most one chunk,
 * so there is never a pause to rehash or copy. Freed records are reused. The caller compares keys.
 */

/** A record's number. It is reused after the record is removed. */
export type Ref = number;
export const NONE: Ref = -1;

/** Words 0 and 1 are the table's own. The caller has words 2 to 7. */
const HASH = 0;
const HASH_NEXT = 1;

const RECORD_SHIFT = 3;
const CHUNK_SHIFT = 14;
const CHUNK_WORDS = 1 << CHUNK_SHIFT;
const CHUNK_MASK = CHUNK_WORDS - 1;
const FIRST_CHUNK_WORDS = 16;

export class Records {
  readonly #words: Int32Array[] = [new Int32Array(FIRST_CHUNK_WORDS)];
  /** Each bucket holds its first record + 1, so that fresh memory is empty buckets. */
  readonly #heads: Int32Array[] = [new Int32Array(FIRST_CHUNK_WORDS)];
  /** Records ever used; those freed since are linked through HASH_NEXT from #freed. */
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
    } else this.#freed = this.get(ref, HASH_NEXT);
    if (++this.#size > this.#mask + 1 + this.#split) this.#splitOne();
    this.set(ref, HASH, hash);
    this.#push(ref);
    return ref;
  }

  remove(ref: Ref): void {
    const bucket = this.#bucketOf(this.get(ref, HASH));
    const next = this.get(ref, HASH_NEXT);
    let before = this.#head(bucket);
    if (before === ref) this.#setHead(bucket, next);
    else {
      for (let at = this.get(before, HASH_NEXT); at !== ref; at = this.get(at, HASH_NEXT)) before = at;
      this.set(before, HASH_NEXT, next);
    }
    this.set(ref, HASH_NEXT, this.#freed);
    this.#freed = ref;
    this.#size--;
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
    let ref = this.#head(this.#split);
    this.#setHead(this.#split++, NONE);
    while (ref !== NONE) {
      const next = this.get(ref, HASH_NEXT);
      this.#push(ref);
      ref = next;
    }
    if (this.#split > this.#mask) {
      this.#mask = (this.#mask << 1) | 1;
      this.#split = 0;
    }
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
