/** A queue whose entries have owners, which take turns. Each owner's entries stay in order. */
export class FairQueue<Owner, T> implements Iterable<T> {
  readonly #ownerOf: (entry: T) => Owner;
  /** The owner that has waited longest is first. */
  readonly #entries: Map<Owner, Set<T>> = new Map();

  constructor(ownerOf: (entry: T) => Owner) {
    this.#ownerOf = ownerOf;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  has(entry: T): boolean {
    return this.#entries.get(this.#ownerOf(entry))?.has(entry) === true;
  }

  add(entry: T): void {
    const owner = this.#ownerOf(entry);
    this.#entries.set(owner, (this.#entries.get(owner) ?? new Set<T>()).add(entry));
  }

  /** Its owner has had its turn, and goes to the back. */
  delete(entry: T): void {
    const owner = this.#ownerOf(entry);
    const entries = this.#entries.get(owner);
    if (entries?.delete(entry) !== true) return;
    this.#entries.delete(owner);
    if (entries.size > 0) this.#entries.set(owner, entries);
  }

  /** The first entry of each owner, then the second of each, and so on. */
  *[Symbol.iterator](): Iterator<T> {
    const turns: Iterator<T>[] = [];
    for (const entries of this.#entries.values()) {
      turns.push(entries.values());
      yield turns.at(-1)!.next().value as T;
    }
    for (const turn of turns) {
      const next = turn.next();
      if (next.done === true) continue;
      turns.push(turn);
      yield next.value;
    }
  }
}
