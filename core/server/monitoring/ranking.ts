/** Keeps the few items with the highest positive scores, highest first. Of equal ones, the earlier comes first. */
export class Ranking<T> {
  readonly items: T[] = [];
  readonly #limit: number;
  readonly #scoreOf: (item: T) => number;
  #toBeat = 0;

  constructor(limit: number, scoreOf: (item: T) => number) {
    this.#limit = limit;
    this.#scoreOf = scoreOf;
  }

  admits(score: number): boolean {
    return score > this.#toBeat;
  }

  add(item: T): void {
    const score = this.#scoreOf(item);
    if (!this.admits(score)) return;
    const { items } = this;
    const at = items.findIndex((other) => this.#scoreOf(other) < score);
    items.splice(at < 0 ? items.length : at, 0, item);
    if (items.length > this.#limit) items.pop();
    if (items.length === this.#limit) this.#toBeat = this.#scoreOf(items.at(-1)!);
  }
}
