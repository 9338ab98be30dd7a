/** The watched paths of one index, each stored once as UTF-8 in a slab, in the order in which they came to be watched. */
import type { HashKey } from "../base/keyed-hash.ts";
import { hashBytes, hashKey, hashPrefixes } from "../base/keyed-hash.ts";
import { decodeUtf8, encodeUtf8Into } from "../jute/utf8.ts";
import { Slab } from "../tree/slab.ts";
import { RecordLists } from "./record-lists.ts";
import { NONE, Records } from "./records.ts";
import type { Ref } from "./records.ts";
import type { Audit } from "../verify.ts";

/** A path to look up: `bytes[0..length)`. It is reused, so that a list of watches needs no string for each. */
export class PathKey {
  bytes: Uint8Array = new Uint8Array(512);
  length = 0;
  #hash = 0;
  /** The key that {@link #hash} was computed with, if it was. */
  #hashKey: HashKey | undefined = undefined;
  /** The string that it was last set to. The watchers of one node ask for the same path one after another. */
  #text: string | undefined = undefined;

  setText(path: string): this {
    if (path === this.#text) return this;
    if (3 * path.length > this.bytes.length) this.bytes = new Uint8Array(4 * path.length);
    this.length = encodeUtf8Into(path, this.bytes, 0);
    this.#hashKey = undefined;
    this.#text = path;
    return this;
  }

  /** Malformed UTF-8 becomes U+FFFD, as in the path of any other request. */
  setBytes(source: Uint8Array, start: number, length: number): this {
    if (length > this.bytes.length) this.bytes = new Uint8Array(2 * length);
    const { bytes } = this;
    let seen = 0;
    for (let i = 0; i < length; i++) seen |= bytes[i] = source[start + i]!;
    this.#text = undefined;
    if (seen >= 0x80) return this.setText(decodeUtf8(source, start, start + length));
    this.length = length;
    this.#hashKey = undefined;
    return this;
  }

  hashWith(key: HashKey): number {
    if (key !== this.#hashKey) this.#hash = hashBytes((this.#hashKey = key), this.bytes, this.length);
    return this.#hash;
  }

  get text(): string {
    return this.#text ?? decodeUtf8(this.bytes, 0, this.length);
  }
}

const SLASH = 0x2f;
const AUDITED_KEY = new PathKey();

/* Words of a path's record. */
const BLOCK = 2;
const LENGTH = 3;
const FIRST_WATCH = 4;
const PREVIOUS = 5;
const NEXT = 6;

export class WatchedPaths {
  readonly #hashKey = hashKey();
  readonly #records = new Records();
  readonly #order = new RecordLists(this.#records, PREVIOUS, NEXT);
  readonly #slab = new Slab();
  /** The path that has been watched for longest. */
  first: Ref = NONE;

  get size(): number {
    return this.#records.size;
  }
  get reservedBytes(): number {
    return this.#records.reservedBytes + this.#slab.reservedBytes;
  }

  find(key: PathKey): Ref {
    let path = this.#records.firstWith(key.hashWith(this.#hashKey));
    while (path !== NONE && !this.isPrefix(path, key, key.length)) path = this.#records.nextAlike(path);
    return path;
  }

  /**
   * The watched paths that may be ancestors of `key`, deepest first: those with the hash of one, and that ancestor's
   * length. {@link isPrefix} decides. A look-up for each ancestor would take quadratic time.
   */
  candidatesAbove(key: PathKey): [path: Ref, length: number][] {
    const lengths = key.length > 1 ? [1] : [];
    for (let at = 2; at < key.length; at++) if (key.bytes[at] === SLASH) lengths.push(at);
    const hashes = hashPrefixes(this.#hashKey, key.bytes, lengths);
    const found: [Ref, number][] = [];
    for (let i = lengths.length - 1; i >= 0; i--) {
      for (let path = this.#records.firstWith(hashes[i]!); path !== NONE; path = this.#records.nextAlike(path))
        found.push([path, lengths[i]!]);
    }
    return found;
  }

  /** Adds a path that {@link find} does not find. */
  add(key: PathKey): Ref {
    const records = this.#records;
    const path = records.insert(key.hashWith(this.#hashKey));
    records.set(path, BLOCK, this.#slab.store(key.bytes, 0, key.length));
    records.set(path, LENGTH, key.length);
    records.set(path, FIRST_WATCH, NONE);
    this.first = this.#order.append(this.first, path);
    return path;
  }

  remove(path: Ref): void {
    this.first = this.#order.remove(this.first, path);
    this.#slab.free(this.#records.get(path, BLOCK));
    this.#records.remove(path);
  }

  firstWatch(path: Ref): Ref {
    return this.#records.get(path, FIRST_WATCH);
  }
  setFirstWatch(path: Ref, watch: Ref): void {
    this.#records.set(path, FIRST_WATCH, watch);
  }

  length(path: Ref): number {
    return this.#records.get(path, LENGTH);
  }

  text(path: Ref): string {
    const block = this.#records.get(path, BLOCK);
    const at = this.#slab.offset(block);
    return decodeUtf8(this.#slab.page(block), at, at + this.#records.get(path, LENGTH));
  }

  /** See {@link RecordLists.map}. */
  map<T>(read: (path: Ref) => T): Generator<T> {
    return this.#order.map(this, read);
  }

  isSparse(slack: number): boolean {
    return this.#records.isSparse(slack) || this.#slab.isSparse;
  }

  /** See {@link Records.compact}. `onMoved` gets a path's new number. */
  *compact(onMoved: (path: Ref) => number): Generator<number> {
    const records = this.#records;
    yield* records.compact((from, to) => {
      this.first = this.#order.onMoved(this.first, from, to);
      return onMoved(to);
    });
    yield* this.map((path) => {
      const length = records.get(path, LENGTH);
      const block = records.get(path, BLOCK);
      const moved = this.#slab.relocate(block, length);
      records.set(path, BLOCK, moved);
      return moved === block ? 1 / 8 : 1 + length / 1024;
    });
  }

  /** Whether `path` is the first `length` bytes of the key. */
  isPrefix(path: Ref, { bytes }: PathKey, length: number): boolean {
    if (this.#records.get(path, LENGTH) !== length) return false;
    const block = this.#records.get(path, BLOCK);
    const page = this.#slab.page(block);
    const at = this.#slab.offset(block);
    for (let i = 0; i < length; i++) if (page[at + i] !== bytes[i]) return false;
    return true;
  }

  /** Returns the paths. */
  verify(audit: Audit): Ref[] {
    const records = this.#records;
    const paths = this.#order.verifyList(audit, this.first);
    this.#order.verify(audit, paths);
    records.verify(audit, paths);
    this.#slab.verify(
      audit,
      paths.map((path) => [records.get(path, BLOCK), this.length(path)]),
    );
    for (const path of paths)
      audit.holds(this.find(AUDITED_KEY.setText(this.text(path))) === path, "a watched path is found by its bytes");
    return paths;
  }
}
