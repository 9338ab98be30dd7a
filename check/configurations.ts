/**
 * The visited set of the linearizability search: pairs of the operations already placed in the order and the resulting
 * state (Lowe, 2017, section 4.2). Operations are numbered in call order, so the placed ones are nearly a prefix, and
 * an entry stores only the words of the bit set that are neither full nor empty: about twenty bytes. An operation is
 * "definite" if it got a reply, and "unknown" if not.
 */
import { willAllocate } from "./memory.ts";

const FULL = -1;
const SLOTS_FIRST = 64;
const WORDS_FIRST = 512;
/** An entry's header: hash, state, indices of the first and last stored word, and unknown operations in a row. */
const HEAD_WORDS = 5;

export class Configurations {
  /** One bit for each operation. The unknown operations start at a new word. */
  readonly #placed: Int32Array;
  readonly #definiteWords: number;
  /** All words before this one are full. */
  #low = 0;
  /** All words after this one are empty, up to those of the unknown outcomes. */
  #high = 0;
  /** The hash of the set, updated with each bit (Zobrist hashing). */
  #hash = 0;
  /** Open addressing: where an entry begins in the words, plus one; 0 is a free slot. */
  #slots: Int32Array = new Int32Array(SLOTS_FIRST);
  #words: Int32Array = new Int32Array(WORDS_FIRST);
  #used = 0;
  #count = 0;

  constructor(definite: number, unknown: number) {
    this.#definiteWords = (definite + 31) >> 5;
    this.#placed = new Int32Array(this.#definiteWords + ((unknown + 31) >> 5));
  }

  /** The bit of the nth operation of unknown outcome. */
  unknownBit(n: number): number {
    return this.#definiteWords * 32 + n;
  }

  has(bit: number): boolean {
    return ((this.#placed[bit >> 5]! >>> (bit & 31)) & 1) === 1;
  }

  place(bit: number): void {
    const word = bit >> 5;
    this.#placed[word]! |= 1 << (bit & 31);
    if (word >= this.#definiteWords) return;
    this.#hash ^= mix(bit + 1);
    if (word > this.#high) this.#high = word;
  }

  unplace(bit: number): void {
    const word = bit >> 5;
    this.#placed[word]! &= ~(1 << (bit & 31));
    if (word >= this.#definiteWords) return;
    this.#hash ^= mix(bit + 1);
    if (word < this.#low) this.#low = word;
  }

  /** Records a visit whose last `inRow` operations are unknown. False if an earlier visit already covers it. */
  enter(state: number, inRow: number): boolean {
    const placed = this.#placed;
    const last = this.#definiteWords - 1;
    while (this.#low < last && placed[this.#low] === FULL) this.#low++;
    while (this.#high > this.#low && placed[this.#high] === 0) this.#high--;
    if (this.#high < this.#low) this.#high = this.#low;
    const hash = mix(this.#hash ^ Math.imul(state + 1, 0x9e3779b1));
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (let at = this.#slots[slot]!; at !== 0; at = this.#slots[slot]!) {
      if (this.#covers(at - 1, hash, state, inRow)) return false;
      slot = (slot + 1) & mask;
    }
    this.#slots[slot] = this.#used + 1;
    this.#append(hash, state, inRow);
    if (++this.#count * 2 > this.#slots.length) this.#grow();
    return true;
  }

  #covers(at: number, hash: number, state: number, inRow: number): boolean {
    const words = this.#words;
    if (words[at] !== hash || words[at + 1] !== state) return false;
    if (words[at + 2] !== this.#low || words[at + 3] !== this.#high || words[at + 4]! > inRow) return false;
    const placed = this.#placed;
    let from = at + HEAD_WORDS;
    for (let i = this.#low; i <= this.#high; i++) if (words[from++] !== placed[i]) return false;
    // A visit that used a subset of these unanswered operations already covered this one.
    for (let i = this.#definiteWords; i < placed.length; i++) if ((words[from++]! & ~placed[i]!) !== 0) return false;
    return true;
  }

  #append(hash: number, state: number, inRow: number): void {
    const placed = this.#placed;
    const length = HEAD_WORDS + (this.#high - this.#low + 1) + (placed.length - this.#definiteWords);
    willAllocate(4 * length);
    if (this.#used + length > this.#words.length) {
      const words = new Int32Array(Math.max(this.#words.length * 2, this.#used + length));
      words.set(this.#words);
      this.#words = words;
    }
    const words = this.#words;
    let at = this.#used;
    words[at++] = hash;
    words[at++] = state;
    words[at++] = this.#low;
    words[at++] = this.#high;
    words[at++] = inRow;
    for (let i = this.#low; i <= this.#high; i++) words[at++] = placed[i]!;
    for (let i = this.#definiteWords; i < placed.length; i++) words[at++] = placed[i]!;
    this.#used = at;
  }

  #grow(): void {
    const old = this.#slots;
    const slots = new Int32Array(old.length * 4);
    const mask = slots.length - 1;
    for (const at of old) {
      if (at === 0) continue;
      let slot = this.#words[at - 1]! & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = at;
    }
    this.#slots = slots;
  }
}

/** The finalizer of splitmix32. */
export function mix(word: number): number {
  let z = word | 0;
  z = Math.imul(z ^ (z >>> 16), 0x21f0aaad);
  z = Math.imul(z ^ (z >>> 15), 0x735a2d97);
  return z ^ (z >>> 15);
}
