/**
 * A budget of work for each turn of the event loop, and a queue of the items that wait for the next turn. Work that has
 * begun is finished, so a turn exceeds its budget by at most one piece.
 */

/** A turn is split into at most this many shares, because each share ends with a write to a socket. */
const SHARES_MAX = 64;

export class RoundRobin<T> {
  readonly #budget: number;
  readonly #waiting = new Set<T>();
  #left: number;

  constructor(budget: number) {
    this.#budget = budget;
    this.#left = budget;
  }

  /** Stays true while the queue is not empty, so that new work does not overtake it. */
  get isSpent(): boolean {
    return this.#left <= 0;
  }
  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  get waiting(): ReadonlySet<T> {
    return this.#waiting;
  }

  spend(work: number): void {
    this.#left -= work;
  }
  wait(item: T): void {
    this.#waiting.add(item);
  }
  remove(item: T): void {
    this.#waiting.delete(item);
  }

  /** Begins a turn. `run` works until the budget {@link isSpent}, and calls {@link wait} again if it has more to do. */
  nextTurn(run: (item: T) => void): void {
    let left = this.#budget;
    const share = Math.ceil(left / Math.min(this.#waiting.size || 1, SHARES_MAX));
    for (const item of this.#waiting) {
      this.#waiting.delete(item);
      this.#left = share;
      run(item);
      left -= Math.max(1, share - this.#left);
      if (left <= 0) break;
    }
    this.#left = left;
  }
}
