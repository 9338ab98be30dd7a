/**
 * For the linearizability search: the calls and returns of the operations that are not yet placed in the order, sorted
 * by time. A linked list with LIFO removal and reinsertion (Wing and Gong, 1993, section 4; Lowe, 2017, section 3).
 * Answered operations are numbered first, by call. Unanswered ones have their own list, so that scans skip them.
 */
import type { Operation } from "./history.ts";

/** The sentinel of the circular list of answered operations. */
export const START = 0;

export class Timeline {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #answered: number;
  /** The sentinel of the list of unanswered calls. */
  readonly unanswered: number;

  /** The first `answered` of the `operations` got a reply. */
  constructor(operations: readonly Operation[], answered: number) {
    this.#answered = answered;
    this.unanswered = 2 * answered + 1;
    const entries = answered + operations.length + 2;
    this.#next = new Int32Array(entries);
    this.#previous = new Int32Array(entries);
    const byReturn = Array.from({ length: answered }, (_, i) => i);
    byReturn.sort((a, b) => operations[a]!.returned - operations[b]!.returned);
    let last = START;
    const append = (entry: number): void => {
      this.#next[last] = entry;
      this.#previous[entry] = last;
      last = entry;
    };
    let called = 0;
    for (const i of byReturn) {
      // Intervals that touch count as overlapping, so at equal times calls come first.
      for (; called < answered && operations[called]!.called <= operations[i]!.returned; called++)
        append(2 * called + 1);
      append(2 * i + 2);
    }
    append(START);
    last = this.unanswered;
    for (let i = answered; i < operations.length; i++) append(this.callOf(i));
    append(this.unanswered);
  }

  /** Answered operations have odd entries for calls, and the next even ones for returns. */
  callOf(operation: number): number {
    return operation < this.#answered ? 2 * operation + 1 : this.#answered + operation + 2;
  }
  isReturn(entry: number): boolean {
    return (entry & 1) === 0;
  }
  /** The operation that an entry of the answered list belongs to. */
  operationAt(entry: number): number {
    return (entry - 1) >> 1;
  }
  unansweredAt(entry: number): number {
    return entry - this.#answered - 2;
  }

  after(entry: number): number {
    return this.#next[entry]!;
  }

  /** Removes the operation's call and return. Returns the entry that now follows the place of its call. */
  lift(operation: number): number {
    const call = this.callOf(operation);
    const before = this.#previous[call]!;
    this.#unlink(call);
    if (operation < this.#answered) this.#unlink(call + 1);
    return this.#next[before]!;
  }

  /** Restores the operation that was removed last. Returns the entry after its call. */
  unlift(operation: number): number {
    const call = this.callOf(operation);
    if (operation < this.#answered) this.#relink(call + 1);
    this.#relink(call);
    return this.#next[call]!;
  }

  #unlink(entry: number): void {
    const before = this.#previous[entry]!;
    const after = this.#next[entry]!;
    this.#next[before] = after;
    this.#previous[after] = before;
  }
  #relink(entry: number): void {
    this.#next[this.#previous[entry]!] = entry;
    this.#previous[this.#next[entry]!] = entry;
  }
}
