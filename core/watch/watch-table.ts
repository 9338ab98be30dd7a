/**
 * All watches of one server, and which of them a change triggers (Java: DataTree's two WatchManagers and its calls of
 * triggerWatch, with the modes of 3.9). It decides the order of events, and that a connection gets one event for one
 * change. A {@link Watcher} sends the events; catch-up.ts restores watches after a reconnect.
 *
 * Without any watches, an event costs two comparisons. `bugs` switches on deliberate bugs, for tests.
 */
import { Deque } from "../base/deque.ts";
import type { Zxid } from "../base/zxid.ts";
import { invariant } from "../invariant.ts";
import type { Bugs } from "../mutants.ts";
import { NO_BUGS } from "../mutants.ts";
import { EventType } from "../protocol/headers.ts";
import { WatcherType } from "../protocol/requests.ts";
import { WatchIndex, WatchMode, WatcherRecord } from "./watch-index.ts";
import type { Notifier, Watch, Watcher } from "./watch-index.ts";

export type { Watcher } from "./watch-index.ts";

export { WatcherType } from "../protocol/requests.ts";

export function isWatcherType(value: number): value is WatcherType {
  return Number.isInteger(value) && value >= WatcherType.children && value <= WatcherType.persistentRecursive;
}

/** The zxid of an event that no txn caused. */
export const ZXID_NONE: Zxid = -1 as Zxid;

/** The ACL check before an event is delivered. `acl` is the id of the changed node's ACL in the tree's cache. */
export interface ReadCheck {
  /** True with skipACL, or if `world:anyone` may read. Called once per event, to save the check for each watcher. */
  anyoneMayRead(acl: number): boolean;
  mayRead(watcher: Watcher, acl: number): boolean;
}
export const READ_ALL: ReadCheck = { anyoneMayRead: () => true, mayRead: () => true };

export class WatchTable {
  readonly #data: WatchIndex;
  readonly #child: WatchIndex;
  readonly #bugs: Bugs;
  readonly #records = new Map<Watcher, WatcherRecord>();
  readonly #delivery: Delivery;
  /** Unfinished removals of the watches of closed connections. */
  readonly #leftovers = new Deque<Iterator<void>>();

  constructor(check: ReadCheck, bugs: Bugs = NO_BUGS) {
    const consumed = bugs.oneShotStays ? 0 : WatchMode.standard | (bugs.persistentUsedUp ? WatchMode.persistent : 0);
    this.#data = new WatchIndex("data", consumed);
    this.#child = new WatchIndex("child", consumed);
    this.#bugs = bugs;
    this.#delivery = new Delivery(check);
  }

  /** True if there are no watches, so callers may skip preparing an event. */
  get isEmpty(): boolean {
    return this.#data.size === 0 && this.#child.size === 0;
  }

  /** The watch of exists and getData. */
  addData(path: string, watcher: Watcher): void {
    this.#data.add(this.#recordOf(watcher), path, WatchMode.standard);
  }
  /** The watch of getChildren and getChildren2. */
  addChild(path: string, watcher: Watcher): void {
    this.#child.add(this.#recordOf(watcher), path, WatchMode.standard);
  }
  /** addWatch. A recursive watch is a data watch only: it never gets NodeChildrenChanged. */
  addPersistent(path: string, watcher: Watcher, recursive: boolean): void {
    const record = this.#recordOf(watcher);
    if (recursive) {
      if (this.#bugs.recursiveHearsChildren) this.#child.add(record, path, WatchMode.persistent);
      return this.#data.add(record, path, WatchMode.recursive);
    }
    this.#data.add(record, path, WatchMode.persistent);
    this.#child.add(record, path, WatchMode.persistent);
  }

  /** removeWatches. False when there was nothing to remove: the answer is then NOWATCHER. */
  remove(path: string, watcher: Watcher, type: WatcherType): boolean {
    invariant(!this.#delivery.busy, "watches stay as they are while an event is delivered");
    const record = this.#records.get(watcher);
    if (record === undefined) return false;
    switch (type) {
      case WatcherType.children:
        return this.#child.remove(record, path, WatchMode.standard);
      case WatcherType.data:
        return this.#data.remove(record, path, WatchMode.standard);
      case WatcherType.persistentRecursive:
        return this.#data.remove(record, path, WatchMode.recursive);
      case WatcherType.persistent: {
        const data = this.#data.remove(record, path, WatchMode.persistent);
        return this.#child.remove(record, path, WatchMode.persistent) || data;
      }
      case WatcherType.any: {
        const data = this.#data.remove(record, path);
        return this.#child.remove(record, path) || data;
      }
    }
  }

  /** checkWatches: whether {@link remove} would find anything. Other connections' watches do not count. */
  has(path: string, watcher: Watcher, type: WatcherType): boolean {
    const record = this.#records.get(watcher);
    if (record === undefined) return false;
    const data = this.#data.modesOf(record, path);
    const child = this.#child.modesOf(record, path);
    switch (type) {
      case WatcherType.children:
        return (child & WatchMode.standard) !== 0;
      case WatcherType.data:
        return (data & WatchMode.standard) !== 0;
      case WatcherType.persistentRecursive:
        return (data & WatchMode.recursive) !== 0;
      case WatcherType.persistent:
        return ((data | child) & WatchMode.persistent) !== 0;
      case WatcherType.any:
        return (data | child) !== 0;
    }
  }

  /**
   * Removes all watches of a closed connection. It must be called for every watcher that ever set one. Called from
   * within `watchFired`, it takes effect after the current event, and the watcher gets nothing more. Watches beyond the
   * first `atOnce` are left to {@link removeLeftovers}, and are counted until then.
   */
  removeWatcher(watcher: Watcher, atOnce: number = Infinity): void {
    const record = this.#records.get(watcher);
    if (record === undefined) return;
    record.left = true;
    if (this.#delivery.busy) {
      this.#delivery.removedWatchers.push(record);
      return;
    }
    this.#forget(record, atOnce);
  }

  get hasLeftovers(): boolean {
    return this.#leftovers.length > 0;
  }

  removeLeftovers(max: number): void {
    for (let i = 0; i < max && this.hasLeftovers; i++) if (this.#leftovers.peek()!.next().done) this.#leftovers.shift();
  }

  /** `acl` and `parentAcl` are the ACL ids of the new node and of its parent. */
  onCreated(path: string, zxid: Zxid, acl: number, parentAcl: number): void {
    if (this.#data.size !== 0) this.#fireData(EventType.nodeCreated, path, zxid, acl);
    if (this.#child.size !== 0) this.#fireChildrenChanged(path, zxid, parentAcl);
  }

  onDataChanged(path: string, zxid: Zxid, acl: number): void {
    if (this.#data.size !== 0) this.#fireData(EventType.nodeDataChanged, path, zxid, acl);
  }

  /** `acl` is the id of the node's last ACL. */
  onDeleted(path: string, zxid: Zxid, acl: number, parentAcl: number): void {
    if (this.#data.size !== 0) this.#fireData(EventType.nodeDeleted, path, zxid, acl);
    else this.#delivery.next();
    if (this.#child.size === 0) return;
    // Still the same event: a connection that got it for a data watch does not get it again for a child watch.
    this.#fireChild(EventType.nodeDeleted, path, zxid, acl);
    this.#fireChildrenChanged(path, zxid, parentAcl);
  }

  /** Data and child watches together, one per connection and path (mntr: watch_count). */
  get count(): number {
    return this.#data.size + this.#child.size;
  }
  /** The number of data watches. `wchs` counts no others. */
  get dataWatches(): number {
    return this.#data.size;
  }
  get dataPaths(): number {
    return this.#data.paths;
  }
  get dataWatchers(): number {
    return this.#data.watchers;
  }

  /**
   * Data watches by path, for wchp: in the order in which paths came to be watched, watchers likewise. The table may
   * change during this iteration and that of {@link dataByWatcher}. Every watch that stays throughout is listed.
   */
  *dataByPath(): Iterable<readonly [path: string, watchers: readonly Watcher[]]> {
    for (const head of first(this.#data.paths, this.#data.heads())) {
      const watchers: Watcher[] = [];
      let watch: Watch = head;
      do {
        if (!watch.record.left) watchers.push(watch.record.watcher);
        watch = watch.next;
      } while (watch !== head);
      if (watchers.length > 0) yield [head.path, watchers];
    }
  }
  /** Every watch, for the testing kit. */
  *entries(): Iterable<readonly [watcher: Watcher, path: string, kind: "data" | "children"]> {
    for (const record of this.#records.values()) {
      for (const path of this.#data.ofWatcher(record)?.keys() ?? []) yield [record.watcher, path, "data"];
      for (const path of this.#child.ofWatcher(record)?.keys() ?? []) yield [record.watcher, path, "children"];
    }
  }
  /** Data watches by watcher, for wchc. */
  *dataByWatcher(): Iterable<readonly [watcher: Watcher, paths: Iterable<string>]> {
    for (const record of first(this.#records.size, this.#records.values())) {
      const own = this.#data.ofWatcher(record);
      if (own !== undefined && own.size > 0) yield [record.watcher, first(own.size, own.keys())];
    }
  }

  #recordOf(watcher: Watcher): WatcherRecord {
    invariant(!this.#delivery.busy, "watches stay as they are while an event is delivered");
    let record = this.#records.get(watcher);
    if (record === undefined) {
      record = new WatcherRecord(watcher);
      this.#records.set(watcher, record);
    }
    return record;
  }

  #forget(record: WatcherRecord, atOnce = Infinity): void {
    this.#records.delete(record.watcher);
    for (const index of [this.#data, this.#child]) {
      const removal = index.removeWatcher(record);
      let removed = 0;
      while (removed < atOnce && !removal.next().done) removed++;
      if (removed === atOnce) this.#leftovers.push(removal);
    }
  }

  #fireData(type: number, path: string, zxid: Zxid, acl: number): void {
    const delivery = this.#delivery;
    delivery.next();
    const head = this.#data.head(path);
    if (head === undefined && this.#data.recursive === 0) return;
    delivery.begin(type, path, zxid, acl);
    if (head !== undefined) this.#data.fire(head, delivery);
    if (this.#data.recursive > 0) this.#fireAncestors(path, delivery);
    this.#finish();
  }

  /** Recursive watches on `path`'s ancestors up to `/`. On `path` itself they fired with all others. */
  #fireAncestors(path: string, delivery: Delivery): void {
    for (let end = path.lastIndexOf("/"); end >= 0 && path.length > 1; end = path.lastIndexOf("/", end - 1)) {
      const head = this.#data.head(end === 0 ? "/" : path.slice(0, end));
      if (head !== undefined) this.#data.fireRecursive(head, delivery);
      if (end === 0) return;
    }
  }

  #fireChildrenChanged(path: string, zxid: Zxid, parentAcl: number): void {
    this.#delivery.next();
    const end = path.lastIndexOf("/");
    this.#fireChild(EventType.nodeChildrenChanged, end <= 0 ? "/" : path.slice(0, end), zxid, parentAcl);
  }

  #fireChild(type: number, path: string, zxid: Zxid, acl: number): void {
    const head = this.#child.head(path);
    if (head === undefined) return;
    // The table's own string: `path` may be a slice that would keep the whole txn alive in a queue.
    this.#delivery.begin(type, head.path, zxid, acl);
    this.#child.fire(head, this.#delivery);
    this.#finish();
  }

  #finish(): void {
    const { removedWatchers } = this.#delivery;
    this.#delivery.busy = false;
    if (removedWatchers.length === 0) return;
    for (const record of removedWatchers) this.#forget(record);
    removedWatchers.length = 0;
  }
}

/** A map's iterator also visits new entries, so without a limit it might never end. */
function* first<T>(count: number, items: Iterable<T>): Generator<T> {
  let left = count;
  for (const item of items) {
    if (left-- === 0) return;
    yield item;
  }
}

/** The event being delivered. One object, reused, so that firing allocates nothing. */
class Delivery implements Notifier {
  readonly #check: ReadCheck;
  /** Numbers the events, so that a watcher gets each once. A NodeDeleted for both tables is one event. */
  #event = 0;
  #type = 0;
  #path = "";
  #zxid: Zxid = ZXID_NONE;
  #acl = 0;
  #open = true;
  busy = false;
  /** The watchers that were removed during this delivery. */
  readonly removedWatchers: WatcherRecord[] = [];

  constructor(check: ReadCheck) {
    this.#check = check;
  }

  next(): void {
    this.#event++;
  }

  begin(type: number, path: string, zxid: Zxid, acl: number): void {
    invariant(!this.busy, "one event is delivered at a time");
    this.busy = true;
    this.#type = type;
    this.#path = path;
    this.#zxid = zxid;
    this.#acl = acl;
    this.#open = this.#check.anyoneMayRead(acl);
  }

  notify(record: WatcherRecord): void {
    if (record.lastEvent === this.#event || record.left) return;
    record.lastEvent = this.#event;
    if (this.#open || this.#check.mayRead(record.watcher, this.#acl)) {
      record.watcher.watchFired(this.#type, this.#path, this.#zxid);
    }
  }
}
