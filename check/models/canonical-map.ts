/**
 * A persistent map in which equal maps have the same id, so comparing two tree states takes constant time and a change
 * takes a few steps. It is a binary trie over numbered keys in which each distinct subtrie exists once (hash consing).
 */
import { PairTable } from "./pair-table.ts";
import { willAllocate } from "../memory.ts";

/** A part of the trie: nothing (0), one entry (negative), or a fork by the next bit of the key's number (positive). */
type Branch = number;
const NOTHING: Branch = 0;

interface Entry<Value> {
  readonly key: number;
  readonly value: Value;
}

/** The interning tables that all maps of one family share. */
class Family<Value> {
  readonly keys: Map<string, number> = new Map();
  /** Each key at its number. */
  readonly names: string[] = [];
  readonly forks: PairTable = new PairTable();
  readonly #leaves: Map<string, Branch> = new Map();
  readonly #entries: Entry<Value>[] = [];
  readonly #textOf: (value: Value) => string;

  constructor(textOf: (value: Value) => string) {
    this.#textOf = textOf;
  }

  leaf(key: number, value: Value): Branch {
    const text = `${key} ${this.#textOf(value)}`;
    willAllocate(2 * text.length);
    let leaf = this.#leaves.get(text);
    if (leaf === undefined) this.#leaves.set(text, (leaf = -this.#entries.push({ key, value })));
    return leaf;
  }

  entryOf(leaf: Branch): Entry<Value> {
    return this.#entries[-leaf - 1]!;
  }

  fork(even: Branch, odd: Branch): Branch {
    // An entry is stored as near the root as possible, so each content has exactly one shape.
    if (odd === NOTHING && !isFork(even)) return even;
    if (even === NOTHING && !isFork(odd)) return odd;
    return this.forks.numberOf(even, odd);
  }
}

function isFork(branch: Branch): boolean {
  return branch > 0;
}

export class CanonicalMap<Value> {
  readonly #family: Family<Value>;
  readonly #root: Branch;

  private constructor(family: Family<Value>, root: Branch) {
    this.#family = family;
    this.#root = root;
  }

  /** An empty map of a new family. `textOf` must be equal exactly for equal values. */
  static empty<Value>(textOf: (value: Value) => string): CanonicalMap<Value> {
    return new CanonicalMap(new Family(textOf), NOTHING);
  }

  /** Within a family, the id is equal exactly for equal maps. */
  get id(): number {
    return this.#root;
  }

  get(key: string): Value | undefined {
    const number = this.#family.keys.get(key);
    if (number === undefined) return undefined;
    let at = this.#root;
    for (let bits = number; isFork(at); bits >>>= 1) at = this.#family.forks.member(at, bits & 1);
    if (at === NOTHING) return undefined;
    const entry = this.#family.entryOf(at);
    return entry.key === number ? entry.value : undefined;
  }

  /** An empty map of the same family. */
  cleared(): CanonicalMap<Value> {
    return new CanonicalMap(this.#family, NOTHING);
  }

  keys(): string[] {
    const { forks, names } = this.#family;
    const keys: string[] = [];
    for (const open = [this.#root]; open.length > 0;) {
      const at = open.pop()!;
      if (isFork(at)) open.push(forks.member(at, 0), forks.member(at, 1));
      else if (at !== NOTHING) keys.push(names[this.#family.entryOf(at).key]!);
    }
    return keys;
  }

  /** A copy with another value for `key`, or without it. */
  with(key: string, value: Value | undefined): CanonicalMap<Value> {
    willAllocate(256 + 2 * key.length);
    const { keys, names } = this.#family;
    let number = keys.get(key);
    if (number === undefined) keys.set(key, (number = names.push(key) - 1));
    const leaf = value === undefined ? NOTHING : this.#family.leaf(number, value);
    const root = this.#replace(this.#root, number, number, 0, leaf);
    return root === this.#root ? this : new CanonicalMap(this.#family, root);
  }

  /** `bits`: the remaining bits of `key`, after `depth` have been consumed. */
  #replace(at: Branch, key: number, bits: number, depth: number, leaf: Branch): Branch {
    if (at === NOTHING) return leaf;
    const { forks } = this.#family;
    if (isFork(at)) return this.#into(forks.member(at, 0), forks.member(at, 1), key, bits, depth, leaf);
    const present = this.#family.entryOf(at).key;
    if (present === key) return leaf;
    if (leaf === NOTHING) return at;
    const isOdd = ((present >>> depth) & 1) === 1;
    return this.#into(isOdd ? NOTHING : at, isOdd ? at : NOTHING, key, bits, depth, leaf);
  }

  #into(even: Branch, odd: Branch, key: number, bits: number, depth: number, leaf: Branch): Branch {
    const [rest, deeper] = [bits >>> 1, depth + 1];
    if ((bits & 1) === 0) return this.#family.fork(this.#replace(even, key, rest, deeper, leaf), odd);
    return this.#family.fork(even, this.#replace(odd, key, rest, deeper, leaf));
  }
}
