/**
 * One table of watches: pairs of a path and a connection, each with a set of modes (Java: WatchManager with its
 * WatchStats). watch-table.ts has two of these, for data and for children, and routes events to them.
 *
 * Each pair is one object, linked into the list of its path and entered in the map of its watcher, so adding, firing
 * and removing a watch take constant time.
 */
import type { Zxid } from "../base/zxid.ts";
import { invariant } from "../invariant.ts";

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

/** The table's record of one connection, from its first watch until it closes. */
export class WatcherRecord {
  readonly watcher: Watcher;
  /** The number of the last event that it was sent or denied, so that it gets each change once. */
  lastEvent = 0;
  left = false;
  data: Map<string, Watch> | undefined = undefined;
  child: Map<string, Watch> | undefined = undefined;

  constructor(watcher: Watcher) {
    this.watcher = watcher;
  }
}

/** One watcher's watch on one path; a node of the path's circular list. */
export class Watch {
  readonly record: WatcherRecord;
  readonly path: string;
  modes: number;
  previous: Watch = this;
  next: Watch = this;

  constructor(record: WatcherRecord, path: string, mode: number) {
    this.record = record;
    this.path = path;
    this.modes = mode;
  }
}

/** Delivers the current event to one watcher, once. */
export interface Notifier {
  notify(record: WatcherRecord): void;
}

export class WatchIndex {
  readonly #kind: "data" | "child";
  readonly #kept: number;
  /** The oldest watch of each watched path. */
  readonly #heads = new Map<string, Watch>();
  #size = 0;
  #watchers = 0;
  #recursive = 0;

  /** `consumed`: the modes of watch that an event removes. Only a planted bug changes the default. */
  constructor(kind: "data" | "child", consumed: number = WatchMode.standard) {
    this.#kind = kind;
    this.#kept = ANY_MODE & ~consumed;
  }

  /** Pairs of path and watcher, whatever their modes. */
  get size(): number {
    return this.#size;
  }
  /** Paths with at least one watcher. */
  get paths(): number {
    return this.#heads.size;
  }
  /** Watchers with at least one path. */
  get watchers(): number {
    return this.#watchers;
  }
  /** Pairs in recursive mode: while there are none, events need not look at ancestors. */
  get recursive(): number {
    return this.#recursive;
  }

  head(path: string): Watch | undefined {
    return this.#heads.get(path);
  }
  heads(): Iterable<Watch> {
    return this.#heads.values();
  }
  ofWatcher(record: WatcherRecord): ReadonlyMap<string, Watch> | undefined {
    return this.#kind === "data" ? record.data : record.child;
  }

  add(record: WatcherRecord, path: string, mode: number): void {
    const own = this.#mapOf(record);
    const before = own.get(path);
    if (before !== undefined) {
      if ((mode & ~before.modes & WatchMode.recursive) !== 0) this.#recursive++;
      before.modes |= mode;
      return;
    }
    const head = this.#heads.get(path);
    // The first watcher's string serves all of them: a thousand clients do not keep a thousand copies.
    const watch = new Watch(record, head === undefined ? path : head.path, mode);
    if (head === undefined) this.#heads.set(path, watch);
    else link(watch, head);
    if (own.size === 0) this.#watchers++;
    own.set(watch.path, watch);
    this.#size++;
    if (mode === WatchMode.recursive) this.#recursive++;
  }

  modesOf(record: WatcherRecord, path: string): number {
    return this.ofWatcher(record)?.get(path)?.modes ?? 0;
  }

  /** Removes `modes` from one pair, and the pair with its last mode. Returns whether any of them was set. */
  remove(record: WatcherRecord, path: string, modes: number = ANY_MODE): boolean {
    const watch = this.ofWatcher(record)?.get(path);
    if (watch === undefined || (watch.modes & modes) === 0) return false;
    if ((watch.modes & modes & WatchMode.recursive) !== 0) this.#recursive--;
    watch.modes &= ~modes;
    if (watch.modes === 0) {
      this.#unlink(watch);
      this.#forget(watch);
    }
    return true;
  }

  /** Removes the watches of `record`, one for each step. The table may change between steps. */
  *removeWatcher(record: WatcherRecord): Generator<void> {
    for (const watch of this.ofWatcher(record)?.values() ?? []) {
      if ((watch.modes & WatchMode.recursive) !== 0) this.#recursive--;
      this.#unlink(watch);
      this.#forget(watch);
      yield;
    }
  }

  /**
   * Notifies every watcher in `head`'s list and removes the one-shot watches, in one pass. The list is inconsistent
   * until it returns, so `notifier` must not call back into this table.
   */
  fire(head: Watch, notifier: Notifier): void {
    let kept: Watch | undefined;
    let first: Watch | undefined;
    let watch = head;
    do {
      const next = watch.next;
      notifier.notify(watch.record);
      watch.modes &= this.#kept;
      if (watch.modes === 0) this.#forget(watch);
      else {
        if (kept === undefined) first = watch;
        else {
          kept.next = watch;
          watch.previous = kept;
        }
        kept = watch;
      }
      watch = next;
    } while (watch !== head);
    if (first === undefined || kept === undefined) {
      this.#heads.delete(head.path);
      return;
    }
    kept.next = first;
    first.previous = kept;
    if (first !== head) this.#heads.set(head.path, first);
  }

  /** Notifies the recursive watchers in `head`'s list of an event below their path. No watch is removed. */
  fireRecursive(head: Watch, notifier: Notifier): void {
    let watch = head;
    do {
      if ((watch.modes & WatchMode.recursive) !== 0) notifier.notify(watch.record);
      watch = watch.next;
    } while (watch !== head);
  }

  #mapOf(record: WatcherRecord): Map<string, Watch> {
    if (this.#kind === "data") return (record.data ??= new Map());
    return (record.child ??= new Map());
  }

  #forget(watch: Watch): void {
    const own = this.#mapOf(watch.record);
    own.delete(watch.path);
    if (own.size === 0) this.#watchers--;
    this.#size--;
    invariant(this.#size >= 0 && this.#watchers >= 0, "a watch is forgotten once");
  }

  #unlink(watch: Watch): void {
    if (watch.next === watch) {
      this.#heads.delete(watch.path);
      return;
    }
    watch.previous.next = watch.next;
    watch.next.previous = watch.previous;
    if (this.#heads.get(watch.path) === watch) this.#heads.set(watch.path, watch.next);
  }
}

/** Puts `watch` at the end of the list that begins with `head`. */
function link(watch: Watch, head: Watch): void {
  const last = head.previous;
  last.next = watch;
  watch.previous = last;
  watch.next = head;
  head.previous = watch;
}
