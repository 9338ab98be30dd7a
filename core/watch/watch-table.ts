/**
 * All watches of one server, and which of them a change triggers (Java: DataTree's two WatchManagers and its calls of
 * triggerWatch, with the modes of 3.9). It decides the order of events, and that a connection gets one event for one
 * change. A {@link Watcher} sends the events; catch-up.ts restores watches after a reconnect.
 *
 * Without any watches, an event costs two comparisons.
 */
import { Deque } from "../base/deque.ts";
import type { Zxid } from "../base/zxid.ts";
import { invariant } from "../invariant.ts";
import type { Bugs } from "../mutants.ts";
import { NO_BUGS } from "../mutants.ts";
import { EventType } from "../protocol/headers.ts";
import { WatcherType } from "../protocol/requests.ts";
import { NONE } from "./records.ts";
import { WatchIndex, WatchMode, WatcherRecord, watchBytes } from "./watch-index.ts";
import type { Notifier, Watcher } from "./watch-index.ts";
import { PathKey } from "./watched-paths.ts";
import type { Audit } from "../verify.ts";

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

/** A recursive watch is a data watch only: it never gets NodeChildrenChanged. A persistent one is in both tables. */
export type WatchKind = "data" | "child" | "persistent" | "recursive";

/** Shared by all tables. It is set again after any call that leaves this file. */
const KEY = new PathKey();

export class WatchTable {
  readonly #data: WatchIndex;
  readonly #child: WatchIndex;
  readonly #bugs: Bugs;
  readonly #max: number;
  readonly #bytesMax: number;
  readonly #records = new Map<Watcher, WatcherRecord>();
  readonly #delivery: Delivery;
  /** Unfinished removals of the watches of closed connections. */
  readonly #leftovers = new Deque<Iterator<void>>();
  #compaction: Iterator<number> | undefined;

  /** The watches that one connection may have, as {@link count} counts them, and their bytes; 0 = no limit. */
  constructor(check: ReadCheck, bugs: Bugs = NO_BUGS, max: number = 0, bytesMax: number = 0) {
    const consumed = bugs.oneShotStays ? 0 : WatchMode.standard | (bugs.persistentUsedUp ? WatchMode.persistent : 0);
    this.#data = new WatchIndex("data", consumed);
    this.#child = new WatchIndex("child", consumed);
    this.#bugs = bugs;
    this.#max = max > 0 ? max : Infinity;
    this.#bytesMax = bytesMax > 0 ? bytesMax : Infinity;
    this.#delivery = new Delivery(check);
  }

  /** True if there are no watches, so callers may skip preparing an event. */
  get isEmpty(): boolean {
    return this.#data.size === 0 && this.#child.size === 0;
  }

  /** The watch of exists and getData. Like the next two, it returns false and sets nothing if it exceeds the limit. */
  addData(path: string, watcher: Watcher): boolean {
    return this.#add(path, watcher, "data");
  }
  /** The watch of getChildren and getChildren2. */
  addChild(path: string, watcher: Watcher): boolean {
    return this.#add(path, watcher, "child");
  }
  /** addWatch. */
  addPersistent(path: string, watcher: Watcher, recursive: boolean): boolean {
    return this.#add(path, watcher, recursive ? "recursive" : "persistent");
  }
  /** A watch of setWatches. The client already relies on it, so the limits do not apply. Returns {@link bytesOf}. */
  restore(key: PathKey, watcher: Watcher, kind: WatchKind): number {
    const record = this.#recordOf(watcher);
    this.#set(record, key, kind);
    return record.bytes;
  }

  #add(path: string, watcher: Watcher, kind: WatchKind): boolean {
    const record = this.#recordOf(watcher);
    const key = KEY.setText(path);
    const bytes = watchBytes(key.length);
    if (record.size + 2 > this.#max || record.bytes + 2 * bytes > this.#bytesMax) {
      const inData = kind !== "child" && this.#data.modesOf(record, key) === 0;
      const inChild = (kind === "child" || kind === "persistent") && this.#child.modesOf(record, key) === 0;
      const added = Number(inData) + Number(inChild);
      if (added > 0 && (record.size + added > this.#max || record.bytes + added * bytes > this.#bytesMax)) return false;
    }
    this.#set(record, key, kind);
    return true;
  }

  /** Removes as many bytes of leftovers as it adds, or clients that reconnect could add watches faster than they go. */
  #set(record: WatcherRecord, key: PathKey, kind: WatchKind): void {
    const before = this.#data.bytes + this.#child.bytes;
    this.#insert(record, key, kind);
    while (this.hasLeftovers && this.#data.bytes + this.#child.bytes > before) this.removeLeftovers(1);
  }

  #insert(record: WatcherRecord, key: PathKey, kind: WatchKind): void {
    switch (kind) {
      case "data":
        return this.#data.add(record, key, WatchMode.standard);
      case "child":
        return this.#child.add(record, key, WatchMode.standard);
      case "recursive":
        if (this.#bugs.recursiveHearsChildren) this.#child.add(record, key, WatchMode.persistent);
        return this.#data.add(record, key, WatchMode.recursive);
      case "persistent":
        this.#data.add(record, key, WatchMode.persistent);
        return this.#child.add(record, key, WatchMode.persistent);
    }
  }

  /** removeWatches. False when there was nothing to remove: the answer is then NOWATCHER. */
  remove(path: string, watcher: Watcher, type: WatcherType): boolean {
    invariant(!this.#delivery.busy, "watches stay as they are while an event is delivered");
    const record = this.#records.get(watcher);
    if (record === undefined) return false;
    const key = KEY.setText(path);
    switch (type) {
      case WatcherType.children:
        return this.#child.remove(record, key, WatchMode.standard);
      case WatcherType.data:
        return this.#data.remove(record, key, WatchMode.standard);
      case WatcherType.persistentRecursive:
        return this.#data.remove(record, key, WatchMode.recursive);
      case WatcherType.persistent: {
        const data = this.#data.remove(record, key, WatchMode.persistent);
        return this.#child.remove(record, key, WatchMode.persistent) || data;
      }
      case WatcherType.any: {
        const data = this.#data.remove(record, key);
        return this.#child.remove(record, key) || data;
      }
    }
  }

  /** checkWatches: whether {@link remove} would find anything. Other connections' watches do not count. */
  has(path: string, watcher: Watcher, type: WatcherType): boolean {
    const record = this.#records.get(watcher);
    if (record === undefined) return false;
    const key = KEY.setText(path);
    const data = this.#data.modesOf(record, key);
    const child = this.#child.modesOf(record, key);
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
      this.#delivery.removedWatchers.push([record, atOnce]);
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

  /** Whether {@link tidy} has work for the same `max`. */
  needsTidying(max: number): boolean {
    return this.hasLeftovers || this.#compaction !== undefined || this.#sparseIndex(max) !== undefined;
  }

  /** Removes leftovers, or else returns free memory to the runtime. Either handles about `max` watches. */
  tidy(max: number): void {
    if (this.hasLeftovers) return this.removeLeftovers(max);
    this.#compaction ??= this.#sparseIndex(max)?.compact();
    for (let work = 0; work < max && this.#compaction !== undefined;) {
      const step = this.#compaction.next();
      if (step.done === true) this.#compaction = undefined;
      else work += step.value;
    }
  }

  #sparseIndex(slack: number): WatchIndex | undefined {
    return this.#data.isSparse(slack) ? this.#data : this.#child.isSparse(slack) ? this.#child : undefined;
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
  countOf(watcher: Watcher): number {
    return this.#records.get(watcher)?.size ?? 0;
  }
  /** The bytes that count for a connection's limit. */
  bytesOf(watcher: Watcher): number {
    return this.#records.get(watcher)?.bytes ?? 0;
  }
  /** The memory that the table holds, used or not (mntr: watch_memory_bytes). */
  get reservedBytes(): number {
    return this.#data.reservedBytes + this.#child.reservedBytes;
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
   * An iteration that is given up must be ended with `return`.
   */
  *dataByPath(): Iterable<readonly [path: string, watchers: readonly Watcher[]]> {
    for (const [path, records] of this.#data.byPath()) {
      const watchers = records.filter((record) => !record.left).map((record) => record.watcher);
      if (watchers.length > 0) yield [path, watchers];
    }
  }
  /** Every watch, for the testing kit. */
  *entries(): Iterable<readonly [watcher: Watcher, path: string, kind: "data" | "children"]> {
    for (const record of this.#records.values()) {
      for (const path of this.#data.pathsOf(record)) yield [record.watcher, path, "data"];
      for (const path of this.#child.pathsOf(record)) yield [record.watcher, path, "children"];
    }
  }
  /** Data watches by watcher, for wchc. */
  *dataByWatcher(): Iterable<readonly [watcher: Watcher, paths: Iterable<string>]> {
    for (const record of first(this.#records.size, this.#records.values())) {
      if (record.data.size > 0) yield [record.watcher, this.#data.pathsOf(record)];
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

  #forget(record: WatcherRecord, atOnce: number): void {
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
    const watched = this.#data.find(KEY.setText(path));
    if (watched === NONE && this.#data.recursive === 0) return;
    delivery.begin(type, path, zxid, acl);
    if (watched !== NONE) this.#data.fire(watched, delivery);
    if (this.#data.recursive > 0) this.#fireAncestors(path, delivery);
    this.#finish();
  }

  /** Recursive watches on `path`'s ancestors up to `/`. On `path` itself they fired with all others. */
  #fireAncestors(path: string, delivery: Delivery): void {
    this.#data.fireAbove(path, KEY, delivery);
  }

  #fireChildrenChanged(path: string, zxid: Zxid, parentAcl: number): void {
    this.#delivery.next();
    const end = path.lastIndexOf("/");
    this.#fireChild(EventType.nodeChildrenChanged, end <= 0 ? "/" : path.slice(0, end), zxid, parentAcl);
  }

  #fireChild(type: number, path: string, zxid: Zxid, acl: number): void {
    const watched = this.#child.find(KEY.setText(path));
    if (watched === NONE) return;
    this.#delivery.begin(type, path, zxid, acl);
    this.#child.fire(watched, this.#delivery);
    this.#finish();
  }

  #finish(): void {
    const { removedWatchers } = this.#delivery;
    this.#delivery.busy = false;
    if (removedWatchers.length === 0) return;
    for (const [record, atOnce] of removedWatchers) this.#forget(record, atOnce);
    removedWatchers.length = 0;
  }

  /** @internal `watchers` are the connections that have not closed. */
  verify(audit: Audit, watchers: ReadonlySet<Watcher>): void {
    audit.holds(
      !this.#delivery.busy && this.#delivery.removedWatchers.length === 0,
      "a watch event is delivered within one event",
    );
    for (const [watcher, { left }] of this.#records)
      audit.holds(watchers.has(watcher) && !left, "a watcher's connection is open");
    if (this.#compaction !== undefined) audit.mayIterate();
    if (!audit.isDeep) return;
    const records = [...this.#records.values()];
    const others = [...this.#data.verify(audit, records), ...this.#child.verify(audit, records)];
    const isRemoving = others.every(({ left }) => left) && others.length <= this.#leftovers.length;
    audit.holds(isRemoving, "the watches of a closed connection are being removed");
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
  readonly removedWatchers: [record: WatcherRecord, atOnce: number][] = [];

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

  isDue(record: WatcherRecord): boolean {
    return record.lastEvent !== this.#event && !record.left;
  }

  notify(record: WatcherRecord): void {
    if (!this.isDue(record)) return;
    record.lastEvent = this.#event;
    if (this.#open || this.#check.mayRead(record.watcher, this.#acl)) {
      record.watcher.watchFired(this.#type, this.#path, this.#zxid);
    }
  }
}
