/** Items by a key, each group in the order of insertion. */
export class Groups<Key, Item> {
  readonly #groups = new Map<Key, Item[]>();

  get size(): number {
    return this.#groups.size;
  }

  get(key: Key): readonly Item[] {
    return this.#groups.get(key) ?? NONE;
  }

  add(key: Key, item: Item): void {
    const group = this.#groups.get(key);
    if (group === undefined) this.#groups.set(key, [item]);
    else group.push(item);
  }

  remove(key: Key, isRemoved: (item: Item) => boolean): void {
    const rest = this.get(key).filter((item) => !isRemoved(item));
    if (rest.length === 0) this.#groups.delete(key);
    else this.#groups.set(key, rest);
  }
}

const NONE: readonly never[] = [];
