/**
 * A persistent map in which equal maps have the same id, so comparing two tree states takes constant time and a change
 * takes a few steps. It is a binary trie over numbered keys in which each distinct subtrie exists once (hash consing).
 */

/** A part of the trie: nothing, one entry, or a fork by the next bit of the key's number. */
type Branch<Value> =
  | { readonly kind: "leaf"; readonly id: number; readonly key: number; readonly value: Value }
  | { readonly kind: "fork"; readonly id: number; readonly even: Branch<Value>; readonly odd: Branch<Value> }
  | undefined;

/** Two ids concatenated must fit in a safe integer. */
const ID_LIMIT = 2 ** 26;

/** The interning tables that all maps of one family share. */
class Family<Value> {
  readonly keys: Map<string, number> = new Map();
  /** Each key at its number. */
  readonly names: string[] = [];
  readonly #leaves: Map<string, Branch<Value>> = new Map();
  readonly #forks: Map<number, Branch<Value>> = new Map();
  readonly #textOf: (value: Value) => string;
  #ids = 0;

  constructor(textOf: (value: Value) => string) {
    this.#textOf = textOf;
  }

  leaf(key: number, value: Value): Branch<Value> {
    const text = `${key} ${this.#textOf(value)}`;
    let leaf = this.#leaves.get(text);
    if (leaf === undefined) this.#leaves.set(text, (leaf = { kind: "leaf", id: this.#nextId(), key, value }));
    return leaf;
  }

  fork(even: Branch<Value>, odd: Branch<Value>): Branch<Value> {
    // An entry is stored as near the root as possible, so each content has exactly one shape.
    if (odd === undefined && even?.kind !== "fork") return even;
    if (even === undefined && odd?.kind !== "fork") return odd;
    const pair = (even?.id ?? 0) * ID_LIMIT + (odd?.id ?? 0);
    let fork = this.#forks.get(pair);
    if (fork === undefined) this.#forks.set(pair, (fork = { kind: "fork", id: this.#nextId(), even, odd }));
    return fork;
  }

  #nextId(): number {
    if (++this.#ids === ID_LIMIT) throw new RangeError("too many different states to tell them apart");
    return this.#ids;
  }
}

export class CanonicalMap<Value> {
  readonly #family: Family<Value>;
  readonly #root: Branch<Value>;

  private constructor(family: Family<Value>, root: Branch<Value>) {
    this.#family = family;
    this.#root = root;
  }

  /** An empty map of a new family. `textOf` must be equal exactly for equal values. */
  static empty<Value>(textOf: (value: Value) => string): CanonicalMap<Value> {
    return new CanonicalMap(new Family(textOf), undefined);
  }

  /** Within a family, the id is equal exactly for equal maps. */
  get id(): number {
    return this.#root?.id ?? 0;
  }

  get(key: string): Value | undefined {
    const number = this.#family.keys.get(key);
    if (number === undefined) return undefined;
    let at = this.#root;
    for (let bits = number; at?.kind === "fork"; bits >>>= 1) at = (bits & 1) === 0 ? at.even : at.odd;
    return at?.key === number ? at.value : undefined;
  }

  /** An empty map of the same family. */
  cleared(): CanonicalMap<Value> {
    return new CanonicalMap(this.#family, undefined);
  }

  keys(): string[] {
    const keys: string[] = [];
    for (const open = [this.#root]; open.length > 0;) {
      const at = open.pop();
      if (at?.kind === "fork") open.push(at.even, at.odd);
      else if (at !== undefined) keys.push(this.#family.names[at.key]!);
    }
    return keys;
  }

  /** A copy with another value for `key`, or without it. */
  with(key: string, value: Value | undefined): CanonicalMap<Value> {
    const { keys, names } = this.#family;
    let number = keys.get(key);
    if (number === undefined) keys.set(key, (number = names.push(key) - 1));
    const leaf = value === undefined ? undefined : this.#family.leaf(number, value);
    const root = this.#replace(this.#root, number, number, 0, leaf);
    return root === this.#root ? this : new CanonicalMap(this.#family, root);
  }

  /** `bits`: the remaining bits of `key`, after `depth` have been consumed. */
  #replace(at: Branch<Value>, key: number, bits: number, depth: number, leaf: Branch<Value>): Branch<Value> {
    if (at === undefined) return leaf;
    if (at.kind === "leaf") {
      if (at.key === key) return leaf;
      if (leaf === undefined) return at;
      const isOdd = ((at.key >>> depth) & 1) === 1;
      const [even, odd] = isOdd ? [undefined, at] : [at, undefined];
      return this.#into(even, odd, key, bits, depth, leaf);
    }
    return this.#into(at.even, at.odd, key, bits, depth, leaf);
  }

  #into(
    even: Branch<Value>,
    odd: Branch<Value>,
    key: number,
    bits: number,
    depth: number,
    leaf: Branch<Value>,
  ): Branch<Value> {
    const [rest, deeper] = [bits >>> 1, depth + 1];
    if ((bits & 1) === 0) return this.#family.fork(this.#replace(even, key, rest, deeper, leaf), odd);
    return this.#family.fork(even, this.#replace(odd, key, rest, deeper, leaf));
  }
}
