/**
 * The registry of a client's watches (Java: ZKWatchManager). It maps a server's event to its listeners, and lists the
 * watches to set again after a reconnect. Paths are server paths, including the chroot. It also works around ZooKeeper
 * 3.8, where a connection has one watch mode per path, so that a new watch can replace ("displace") an older one.
 */
import { EventType } from "../protocol/headers.ts";
import { WatcherType as WatcherTypes } from "../protocol/requests.ts";
import { badArguments } from "./errors.ts";
import type { WatchKind, WatcherType, WatchListener } from "./events.ts";
import { parentOf } from "./paths.ts";

/** Path characters in one SetWatches packet, which stays far below the server's frame limit. */
const BATCH_CHARACTERS_MAX = 128 * 1024;

/** One listener is the common case, and a set for each would be most of the memory. */
type Listeners = WatchListener | Set<WatchListener>;

/** @internal The paths of one SetWatches request, by kind of watch. */
export interface SetWatchesBatch {
  readonly data: string[];
  readonly exist: string[];
  readonly child: string[];
  readonly persistent: string[];
  readonly persistentRecursive: string[];
}

/** What {@link WatchRegistry.planRemoval} found. */
export interface RemovalPlan {
  /** The kinds of watch to remove from this registry. Empty if there is no such watch. */
  readonly kinds: readonly WatchKind[];
  /** The types of the RemoveWatches requests to send. Often none, because other listeners remain. */
  readonly serverTypes: readonly number[];
  /** The kinds to set again on the server: their one-shot watches relied on a persistent one that is removed. */
  readonly toSetAgain: readonly WatchKind[];
}

const KINDS: readonly WatchKind[] = ["data", "exist", "child", "persistent", "persistentRecursive"];
const KINDS_OF: Readonly<Record<WatcherType, readonly WatchKind[]>> = {
  children: ["child"],
  data: ["data", "exist"],
  any: KINDS,
  persistent: ["persistent"],
  persistentRecursive: ["persistentRecursive"],
};
/** Throws `BADARGUMENTS`. */
export function requireWatcherType(type: WatcherType, path: string): void {
  if (!Object.hasOwn(KINDS_OF, type)) throw badArguments(`no such type of watch: ${String(type)}`, path);
}

export class WatchRegistry {
  readonly #batchCharacters: number;
  readonly #lists: Readonly<Record<WatchKind, Map<string, Listeners>>> = {
    data: new Map(),
    exist: new Map(),
    child: new Map(),
    persistent: new Map(),
    persistentRecursive: new Map(),
  };

  constructor(batchCharacters: number = BATCH_CHARACTERS_MAX) {
    this.#batchCharacters = batchCharacters;
  }

  add(kind: WatchKind, path: string, listener: WatchListener): void {
    const list = this.#lists[kind];
    const present = list.get(path);
    if (present === undefined) list.set(path, listener);
    else if (typeof present !== "function") present.add(listener);
    else if (present !== listener) list.set(path, new Set([present, listener]));
  }

  /** The listeners of an event, each once. Removes the one-shot watches that it triggers. */
  takeListeners(type: number, path: string): Iterable<WatchListener> {
    const triggered = new Set<WatchListener>();
    const lists = this.#lists;
    switch (type) {
      case EventType.nodeCreated:
      case EventType.nodeDataChanged:
        take(lists.data, path, triggered);
        take(lists.exist, path, triggered);
        break;
      case EventType.nodeChildrenChanged:
        take(lists.child, path, triggered);
        break;
      case EventType.nodeDeleted:
        take(lists.data, path, triggered);
        take(lists.exist, path, triggered);
        take(lists.child, path, triggered);
        break;
    }
    addAll(lists.persistent.get(path), triggered);
    // Recursive watches get no child events: the child's own event reports the change.
    if (type !== EventType.nodeChildrenChanged && lists.persistentRecursive.size > 0) {
      for (let at: string | undefined = path; at !== undefined; at = parentOf(at)) {
        addAll(lists.persistentRecursive.get(at), triggered);
      }
    }
    return triggered;
  }

  has(path: string, listener: WatchListener): boolean {
    return KINDS.some((kind) => includes(this.#lists[kind].get(path), listener));
  }

  isWatched(path: string): boolean {
    return KINDS.some((kind) => this.#lists[kind].has(path));
  }

  /**
   * Whether a watch that the server has just set may have replaced others on its path. A 3.8 server has one table for
   * data and one for children. Each keeps only the last mode set on a path, and addWatch writes to both.
   */
  displacesOthers(kind: WatchKind, path: string): boolean {
    const { child, persistent, persistentRecursive } = this.#lists;
    if (kind === "persistentRecursive") return child.has(path);
    if (kind !== "persistent" && persistent.has(path)) return true;
    return kind !== "child" && persistentRecursive.has(path);
  }

  /**
   * Whether persistent watches already report every event of a one-shot watch on the path. `leaving`: the kinds that
   * the server has been asked to remove.
   */
  covers(kind: WatchKind, path: string, leaving: readonly WatchKind[] = []): boolean {
    const { persistent, persistentRecursive } = this.#lists;
    if (kind === "persistent" || kind === "persistentRecursive") return false;
    // If a path has both persistent modes, 3.8 keeps the recursive one, which gets no child events.
    const staysPersistent = persistent.has(path) && !leaving.includes("persistent");
    if (kind === "child") return staysPersistent && !persistentRecursive.has(path);
    return staysPersistent || (persistentRecursive.has(path) && !leaving.includes("persistentRecursive"));
  }

  /** The listeners of persistent watches, or of those on `path`. */
  persistentListeners(path?: string): Iterable<WatchListener> {
    return this.#listenersOf(["persistent", "persistentRecursive"], path);
  }

  takeAll(): Iterable<WatchListener> {
    const all = this.#listenersOf(KINDS);
    for (const kind of KINDS) this.#lists[kind].clear();
    return all;
  }

  /** Without a `listener`, plans the removal of all listeners. */
  planRemoval(path: string, type: WatcherType, listener: WatchListener | undefined): RemovalPlan {
    const kinds = KINDS_OF[type].filter((kind) => includes(this.#lists[kind].get(path), listener));
    const emptied = (kind: WatchKind): boolean => {
      const present = this.#lists[kind].get(path);
      if (present === undefined) return true;
      const leaves = kinds.includes(kind);
      return leaves && (listener === undefined || typeof present === "function" || present.size === 1);
    };
    if (kinds.length === 0) return { kinds, serverTypes: [], toSetAgain: [] };
    if (KINDS.every(emptied)) return { kinds, serverTypes: [WatcherTypes.any], toSetAgain: [] };
    const serverTypes: number[] = [];
    for (const kind of ["persistent", "persistentRecursive"] as const) {
      if (kinds.includes(kind) && emptied(kind)) serverTypes.push(WatcherTypes[kind]);
    }
    const staying = KINDS.filter((kind) => !emptied(kind));
    const uncovers = serverTypes.length > 0 && staying.some((kind) => !kind.startsWith("persistent"));
    // 3.8 keeps one mode per path and table, so removing a one-shot watch would remove a persistent one too. A one-shot
    // watch that is left behind costs only one ignored event.
    if (emptied("persistent") && emptied("persistentRecursive")) {
      if (emptied("child") && kinds.includes("child")) serverTypes.push(WatcherTypes.children);
      if (emptied("data") && emptied("exist") && (kinds.includes("data") || kinds.includes("exist"))) {
        serverTypes.push(WatcherTypes.data);
      }
    }
    return { kinds, serverTypes, toSetAgain: uncovers ? staying : [] };
  }

  /** Returns the removed listeners with their kinds. */
  remove(path: string, kinds: readonly WatchKind[], listener: WatchListener | undefined): [WatchKind, WatchListener][] {
    const removed: [WatchKind, WatchListener][] = [];
    for (const kind of kinds) {
      const list = this.#lists[kind];
      const present = list.get(path);
      if (!includes(present, listener)) continue;
      if (listener === undefined || typeof present === "function" || present!.size === 1) {
        list.delete(path);
        const all = new Set<WatchListener>();
        addAll(present, all);
        for (const each of all) removed.push([kind, each]);
      } else {
        (present as Set<WatchListener>).delete(listener);
        removed.push([kind, listener]);
      }
    }
    return removed;
  }

  /** The SetWatches requests for all watches, or for those on the path `only` and of the given `kinds`. */
  batches(only?: string, kinds: readonly WatchKind[] = KINDS): SetWatchesBatch[] {
    const batches: SetWatchesBatch[] = [];
    let batch: SetWatchesBatch | undefined;
    let characters = 0;
    const add = (kind: WatchKind, path: string): void => {
      if (batch === undefined || characters + path.length > this.#batchCharacters) {
        batch = { data: [], exist: [], child: [], persistent: [], persistentRecursive: [] };
        batches.push(batch);
        characters = 0;
      }
      batch[kind].push(path);
      characters += path.length;
    };
    // Servers set recursive watches last, and on 3.8 those take the place of a child watch.
    const displaced: string[] = [];
    for (const kind of kinds) {
      for (const path of only === undefined ? this.#lists[kind].keys() : [only]) {
        if (!this.#lists[kind].has(path)) continue;
        if (kind === "child" && this.#lists.persistentRecursive.has(path)) displaced.push(path);
        else add(kind, path);
      }
    }
    batch = undefined;
    for (const path of displaced) add("child", path);
    return batches;
  }

  #listenersOf(kinds: readonly WatchKind[], only?: string): Set<WatchListener> {
    const all = new Set<WatchListener>();
    for (const kind of kinds) {
      if (only !== undefined) addAll(this.#lists[kind].get(only), all);
      else for (const listeners of this.#lists[kind].values()) addAll(listeners, all);
    }
    return all;
  }
}

function take(list: Map<string, Listeners>, path: string, into: Set<WatchListener>): void {
  const present = list.get(path);
  if (present === undefined) return;
  list.delete(path);
  addAll(present, into);
}

function addAll(listeners: Listeners | undefined, into: Set<WatchListener>): void {
  if (listeners === undefined) return;
  if (typeof listeners === "function") into.add(listeners);
  else for (const listener of listeners) into.add(listener);
}

function includes(listeners: Listeners | undefined, listener: WatchListener | undefined): boolean {
  if (listeners === undefined) return false;
  if (listener === undefined) return true;
  return typeof listeners === "function" ? listeners === listener : listeners.has(listener);
}
