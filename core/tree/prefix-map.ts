/** A map by path that finds the longest key at or above a path, in one pass over it (Java: PathTrie). */
import { hashKey, hashText, hashTextPrefixes } from "../base/keyed-hash.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import type { Audit } from "../verify.ts";

export class PrefixMap<Value> {
  readonly #values = new KeyedMap<string, Value>();
  /** How many keys have each hash. Looking up every prefix of a deep path as a string would take quadratic time. */
  readonly #hashes = new Map<number, number>();
  readonly #hashKey = hashKey();

  constructor(entries: Iterable<readonly [string, Value]> = []) {
    for (const [prefix, value] of entries) this.set(prefix, value);
  }

  get size(): number {
    return this.#values.size;
  }

  get entries(): ReadonlyMap<string, Value> {
    return this.#values;
  }

  /** `undefined` removes the key. */
  set(prefix: string, value: Value | undefined): void {
    const before = this.size;
    if (value === undefined) this.#values.delete(prefix);
    else this.#values.set(prefix, value);
    const hash = hashText(this.#hashKey, prefix);
    const count = (this.#hashes.get(hash) ?? 0) + this.size - before;
    if (count === 0) this.#hashes.delete(hash);
    else this.#hashes.set(hash, count);
  }

  longestPrefixOf(path: string): readonly [prefix: string, value: Value] | undefined {
    if (this.size === 0) return undefined;
    const ends: number[] = [];
    for (let end = path.indexOf("/", 1); end > 0; end = path.indexOf("/", end + 1)) ends.push(end);
    ends.push(path.length);
    const hashes = hashTextPrefixes(this.#hashKey, path, ends);
    for (let i = ends.length - 1; i >= 0; i--) {
      if (!this.#hashes.has(hashes[i]!)) continue;
      const prefix = path.slice(0, ends[i]);
      const value = this.#values.get(prefix);
      if (value !== undefined) return [prefix, value];
    }
    return undefined;
  }

  verify(audit: Audit): void {
    const hashes = Array.from(this.#values.keys(), (prefix) => hashText(this.#hashKey, prefix));
    audit.sameItems("the hashes of the paths with a quota", this.#hashes.keys(), hashes);
    for (const [hash, count] of this.#hashes)
      audit.equal("the number of quotas with one hash", count, hashes.filter((other) => other === hash).length);
  }
}
