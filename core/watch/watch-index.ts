/**
 * One table of watches: pairs of a path and a connection, each with a set of modes (Java: WatchManager with its
 * WatchStats). watch-table.ts has two of these, for data and for children, and routes events to them.
 *
 * Each pair is a record outside the JavaScript heap, in a hash table and in the lists of its path and of its watcher.
 * Adding, firing and removing a watch take constant time, and leave nothing for the garbage collector to walk.
 */
import { hashKey, hashNumber } from "../base/keyed-hash.ts";
import type { Zxid } from "../base/zxid.ts";
import { RecordLists } from "./record-lists.ts";
import { NONE, RECORD_BYTES, Records } from "./records.ts";
import type { Ref } from "./records.ts";
import { WatchedPaths } from "./watched-paths.ts";
import type { PathKey } from "./watched-paths.ts";
import type { Audit } from "../verify.ts";

/** A connection that holds watches. Compared by identity. */
export interface Watcher {
  /**
   * `type` is an EventType. `zxid` is the causing txn's, or {@link ZXID_NONE} for an event from setWatches. It must not
   * set or remove single watches, but may call {@link WatchTable.removeWatcher}.
   */
  watchFired(type: number, path: string, zxid: Zxid): void;
}

/** Bit flags: one pair may have all three modes, as in ZooKeeper 3.9. Version 3.8 kept only the last one set. */
export const WatchMode = { standard: 1, persistent: 2, recursive: 4 } as const;
const ANY_MODE = 7;

/* Words of a watch's record. */
const PATH = 2;
/** The id of its {@link OwnWatches}, and below that the modes. */
const OWNER = 3;
const MODE_BITS = 3;
const PREVIOUS_OF_PATH = 4;
const NEXT_OF_PATH = 5;
const PREVIOUS_OF_OWNER = 6;
const NEXT_OF_OWNER = 7;

/** The memory that a watch counts for: its record, its path's record and the path, even if others share the last two. */
export function watchBytes(pathLength: number): number {
  return 2 * RECORD_BYTES + pathLength;
}

/** The table's record of one connection, from its first watch until it closes. */
export class WatcherRecord {
  readonly watcher: Watcher;
  /** The number of the last event that it was sent or denied, so that it gets each change once. */
  lastEvent = 0;
  left = false;
  readonly data: OwnWatches = new OwnWatches(this);
  readonly child: OwnWatches = new OwnWatches(this);

  constructor(watcher: Watcher) {
    this.watcher = watcher;
  }

  /** Its data and child watches together. */
  get size(): number {
    return this.data.size + this.child.size;
  }
  get bytes(): number {
    return this.data.bytes + this.child.bytes;
  }
}

/** The list of one connection's watches in one index. */
export class OwnWatches {
  readonly record: WatcherRecord;
  /** How its watches refer to it. Valid while it has any. */
  id = -1;
  /** The keyed hash of {@link id}. */
  hash = 0;
  first: Ref = NONE;
  size = 0;
  /** See {@link watchBytes}. */
  bytes = 0;

  constructor(record: WatcherRecord) {
    this.record = record;
  }
}

/** Delivers the current event to one watcher, once. */
export interface Notifier {
  notify(record: WatcherRecord): void;
  /** False if {@link notify} would do nothing. */
  isDue(record: WatcherRecord): boolean;
}

export class WatchIndex {
  readonly #kind: "data" | "child";
  readonly #kept: number;
  readonly #hashKey = hashKey();
  readonly #paths = new WatchedPaths();
  readonly #watches = new Records();
  readonly #ofPath = new RecordLists(this.#watches, PREVIOUS_OF_PATH, NEXT_OF_PATH);
  readonly #ofOwner = new RecordLists(this.#watches, PREVIOUS_OF_OWNER, NEXT_OF_OWNER);
  /** The lists that are not empty, by id. */
  readonly #owners: (OwnWatches | undefined)[] = [];
  readonly #freeIds: number[] = [];
  #recursive = 0;
  #bytes = 0;

  /** `consumed`: the modes of watch that an event removes. Only a planted bug changes the default. */
  constructor(kind: "data" | "child", consumed: number = WatchMode.standard) {
    this.#kind = kind;
    this.#kept = ANY_MODE & ~consumed;
  }

  /** Pairs of path and watcher, whatever their modes. */
  get size(): number {
    return this.#watches.size;
  }
  /** Paths with at least one watcher. */
  get paths(): number {
    return this.#paths.size;
  }
  /** Watchers with at least one path. */
  get watchers(): number {
    return this.#owners.length - this.#freeIds.length;
  }
  /** Pairs in recursive mode: while there are none, events need not look at ancestors. */
  get recursive(): number {
    return this.#recursive;
  }
  /** See {@link watchBytes}. */
  get bytes(): number {
    return this.#bytes;
  }
  /** Bytes held outside the heap, used or not. */
  get reservedBytes(): number {
    return this.#paths.reservedBytes + this.#watches.reservedBytes;
  }

  /** The watched path, or NONE. Valid until the index changes. */
  find(key: PathKey): Ref {
    return this.#paths.find(key);
  }

  /** Each path with its watchers, oldest first. See {@link RecordLists.map}. */
  byPath(): Generator<readonly [path: string, records: readonly WatcherRecord[]]> {
    return this.#paths.map((path) => {
      const records: WatcherRecord[] = [];
      const first = this.#paths.firstWatch(path);
      for (let at = first; at !== NONE; at = this.#ofPath.after(first, at)) records.push(this.#ownerOf(at).record);
      return [this.#paths.text(path), records];
    });
  }

  /** Oldest first. See {@link RecordLists.map}. */
  pathsOf(record: WatcherRecord): Generator<string> {
    return this.#ofOwner.map(this.#own(record), (watch) => this.#paths.text(this.#watches.get(watch, PATH)));
  }

  add(record: WatcherRecord, key: PathKey, mode: number): void {
    const own = this.#own(record);
    let path = this.#paths.find(key);
    const before = this.#findWatch(own, path);
    if (before !== NONE) return this.#setModes(before, this.#modes(before) | mode);
    if (path === NONE) path = this.#paths.add(key);
    if (own.size++ === 0) this.#register(own);
    this.#charge(own, watchBytes(key.length));
    const watch = this.#watches.insert(hashPair(own, path));
    this.#watches.set(watch, PATH, path);
    this.#watches.set(watch, OWNER, (own.id << MODE_BITS) | mode);
    this.#paths.setFirstWatch(path, this.#ofPath.append(this.#paths.firstWatch(path), watch));
    own.first = this.#ofOwner.append(own.first, watch);
    if (mode === WatchMode.recursive) this.#recursive++;
  }

  modesOf(record: WatcherRecord, key: PathKey): number {
    const watch = this.#findWatch(this.#own(record), this.#paths.find(key));
    return watch === NONE ? 0 : this.#modes(watch);
  }

  /** Removes `modes` from one pair, and the pair with its last mode. Returns whether any of them was set. */
  remove(record: WatcherRecord, key: PathKey, modes: number = ANY_MODE): boolean {
    const watch = this.#findWatch(this.#own(record), this.#paths.find(key));
    if (watch === NONE || (this.#modes(watch) & modes) === 0) return false;
    this.#setModes(watch, this.#modes(watch) & ~modes);
    return true;
  }

  /** Removes the watches of `record`, one for each step. The table may change between steps. */
  *removeWatcher(record: WatcherRecord): Generator<void> {
    const own = this.#own(record);
    while (own.first !== NONE) yield this.#setModes(own.first, 0);
  }

  /** Notifies every watcher of `path` and removes the one-shot watches. `notifier` must not change this table. */
  fire(path: Ref, notifier: Notifier): void {
    for (let watch = this.#paths.firstWatch(path); watch !== NONE;) {
      const next = this.#ofPath.after(this.#paths.firstWatch(path), watch);
      notifier.notify(this.#ownerOf(watch).record);
      this.#setModes(watch, this.#modes(watch) & this.#kept);
      watch = next;
    }
  }

  /** Notifies the recursive watchers of `path` of an event below it. No watch is removed. */
  fireRecursive(path: Ref, notifier: Notifier): void {
    const first = this.#paths.firstWatch(path);
    for (let watch = first; watch !== NONE; watch = this.#ofPath.after(first, watch)) {
      if ((this.#modes(watch) & WatchMode.recursive) !== 0) notifier.notify(this.#ownerOf(watch).record);
    }
  }

  /** Notifies the recursive watchers of the ancestors of `path`, deepest first. `key` is for its own use. */
  fireAbove(path: string, key: PathKey, notifier: Notifier): void {
    for (const [above, length] of this.#paths.candidatesAbove(key.setText(path))) {
      // The bytes are compared last, so that one watcher of all ancestors costs one comparison.
      if (this.#hasDueRecursive(above, notifier) && this.#paths.isPrefix(above, key.setText(path), length))
        this.fireRecursive(above, notifier);
    }
  }

  #hasDueRecursive(path: Ref, notifier: Notifier): boolean {
    const first = this.#paths.firstWatch(path);
    for (let watch = first; watch !== NONE; watch = this.#ofPath.after(first, watch)) {
      if ((this.#modes(watch) & WatchMode.recursive) !== 0 && notifier.isDue(this.#ownerOf(watch).record)) return true;
    }
    return false;
  }

  /** Whether {@link compact} is worth its work: more than `slack` records, or many bytes of paths, are free. */
  isSparse(slack: number): boolean {
    return this.#watches.isSparse(slack) || this.#paths.isSparse(slack);
  }

  /** Returns free memory to the runtime, and changes no order. See {@link Records.compact}. */
  *compact(): Generator<number> {
    const paths = this.#paths;
    const watches = this.#watches;
    // Paths come first: their numbers must be dense before the watches' buckets become fewer.
    yield* paths.compact((path) => {
      const first = paths.firstWatch(path);
      let work = 1;
      for (let watch = first; watch !== NONE; watch = this.#ofPath.after(first, watch), work++) {
        watches.set(watch, PATH, path);
        watches.rehash(watch, hashPair(this.#ownerOf(watch), path));
      }
      return work;
    });
    yield* watches.compact((from, to) => {
      const path = watches.get(to, PATH);
      const own = this.#ownerOf(to);
      paths.setFirstWatch(path, this.#ofPath.onMoved(paths.firstWatch(path), from, to));
      own.first = this.#ofOwner.onMoved(own.first, from, to);
      return 1;
    });
  }

  #charge(own: OwnWatches, bytes: number): void {
    own.bytes += bytes;
    this.#bytes += bytes;
  }

  #own(record: WatcherRecord): OwnWatches {
    return this.#kind === "data" ? record.data : record.child;
  }

  #register(own: OwnWatches): void {
    const id = this.#freeIds.pop() ?? this.#owners.length;
    if (id !== own.id) own.hash = hashNumber(this.#hashKey, (own.id = id));
    this.#owners[id] = own;
  }

  #ownerOf(watch: Ref): OwnWatches {
    return this.#owners[this.#watches.get(watch, OWNER) >>> MODE_BITS]!;
  }

  #modes(watch: Ref): number {
    return this.#watches.get(watch, OWNER) & ANY_MODE;
  }

  #findWatch(own: OwnWatches, path: Ref): Ref {
    if (path === NONE || own.size === 0) return NONE;
    // With the owner, the hash determines the path.
    let watch = this.#watches.firstWith(hashPair(own, path));
    while (watch !== NONE && this.#ownerOf(watch) !== own) watch = this.#watches.nextAlike(watch);
    return watch;
  }

  /** A watch without modes is removed, and so is a path without watches. */
  #setModes(watch: Ref, modes: number): void {
    const word = this.#watches.get(watch, OWNER);
    if (((word ^ modes) & WatchMode.recursive) !== 0) this.#recursive += (modes & WatchMode.recursive) !== 0 ? 1 : -1;
    if (modes !== 0) return this.#watches.set(watch, OWNER, (word & ~ANY_MODE) | modes);
    const path = this.#watches.get(watch, PATH);
    const own = this.#ownerOf(watch);
    this.#charge(own, -watchBytes(this.#paths.length(path)));
    const first = this.#ofPath.remove(this.#paths.firstWatch(path), watch);
    if (first === NONE) this.#paths.remove(path);
    else this.#paths.setFirstWatch(path, first);
    own.first = this.#ofOwner.remove(own.first, watch);
    if (--own.size === 0) {
      this.#owners[own.id] = undefined;
      this.#freeIds.push(own.id);
    }
    this.#watches.remove(watch);
  }

  /** `records` are those of the open connections. Returns the other records that still have watches here. */
  verify(audit: Audit, records: readonly WatcherRecord[]): WatcherRecord[] {
    const watches: Ref[] = [];
    for (const path of this.#paths.verify(audit)) {
      const ofPath = this.#ofPath.verifyList(audit, this.#paths.firstWatch(path));
      audit.holds(ofPath.length > 0, "a watched path has a watch");
      for (const watch of ofPath) {
        const isFound =
          this.#watches.get(watch, PATH) === path && this.#findWatch(this.#ownerOf(watch), path) === watch;
        audit.holds(
          isFound && this.#modes(watch) !== 0,
          "a watch has a mode, and is found by its path and its watcher",
        );
        watches.push(watch);
      }
    }
    this.#watches.verify(audit, watches);
    this.#ofPath.verify(audit, watches);
    this.#ofOwner.verify(audit, watches);
    const bytesOf = (some: readonly Ref[]): number =>
      some.reduce((sum, watch) => sum + watchBytes(this.#paths.length(this.#watches.get(watch, PATH))), 0);
    const owners = this.#owners.filter((own) => own !== undefined);
    const owned = [...new Set([...owners, ...records.map((record) => this.#own(record))])].flatMap((own) => {
      const list = this.#ofOwner.verifyList(audit, own.first);
      audit.holds(
        list.every((watch) => this.#ownerOf(watch) === own),
        "a watch is in the list of its watcher",
      );
      audit.equal("the number of a connection's watches", own.size, list.length);
      audit.equal("the bytes of a connection's watches", own.bytes, bytesOf(list));
      audit.holds((this.#owners[own.id] === own) === own.size > 0, "a watcher has an id while it has watches");
      return list;
    });
    audit.sameItems("the watches in the lists of watchers", owned, watches);
    audit.sameItems(
      "the free ids of watchers",
      this.#freeIds,
      [...this.#owners.keys()].filter((id) => !this.#owners[id]),
    );
    audit.equal("the bytes of all watches", this.#bytes, bytesOf(watches));
    const recursive = watches.filter((watch) => (this.#modes(watch) & WatchMode.recursive) !== 0);
    audit.equal("the number of recursive watches", this.#recursive, recursive.length);
    const open = new Set(records);
    return owners.map(({ record }) => record).filter((record) => !open.has(record));
  }
}

/** The path is added unmixed: a connection that sets many watches then uses neighbouring buckets, which are cached. */
function hashPair(own: OwnWatches, path: Ref): number {
  return (path + own.hash) | 0;
}
