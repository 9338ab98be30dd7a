/** A map that creates a missing value on first use. */
export class DefaultMap<Key, Value> extends Map<Key, Value> {
  readonly #create: (key: Key) => Value;

  constructor(create: (key: Key) => Value) {
    super();
    this.#create = create;
  }

  of(key: Key): Value {
    let value = this.get(key);
    if (value === undefined) this.set(key, (value = this.#create(key)));
    return value;
  }
}
