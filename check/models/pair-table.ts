import { mix } from "../configurations.ts";

/** V8 allocates a typed array of this length cheaply, and most tables stay small. */
const LENGTH_FIRST = 16;

/** Numbers distinct pairs of 32-bit integers from 1, in about 24 bytes each. */
export class PairTable {
  /** Each pair at twice its number. */
  #pairs: Int32Array = new Int32Array(LENGTH_FIRST);
  /** Open addressing: the number of a pair, or 0 in a free slot. */
  #slots: Int32Array = new Int32Array(LENGTH_FIRST);
  #count = 0;

  /** `index` is 0 or 1. */
  member(pair: number, index: number): number {
    return this.#pairs[2 * pair + index]!;
  }

  numberOf(first: number, second: number): number {
    if (2 * (this.#count + 1) === this.#pairs.length) this.#grow();
    const slot = this.#slotOf(first, second);
    if (this.#slots[slot] !== 0) return this.#slots[slot]!;
    const pair = ++this.#count;
    this.#slots[slot] = pair;
    this.#pairs[2 * pair] = first;
    this.#pairs[2 * pair + 1] = second;
    return pair;
  }

  #slotOf(first: number, second: number): number {
    const mask = this.#slots.length - 1;
    for (let slot = mix(mix(first) + second) & mask; ; slot = (slot + 1) & mask) {
      const pair = this.#slots[slot]!;
      if (pair === 0 || (this.member(pair, 0) === first && this.member(pair, 1) === second)) return slot;
    }
  }

  #grow(): void {
    const pairs = new Int32Array(2 * this.#pairs.length);
    pairs.set(this.#pairs);
    // An allocation may fail, and the table of a model's initial state is used again after that.
    this.#slots = new Int32Array(pairs.length);
    this.#pairs = pairs;
    for (let pair = 1; pair <= this.#count; pair++)
      this.#slots[this.#slotOf(this.member(pair, 0), this.member(pair, 1))] = pair;
  }
}
