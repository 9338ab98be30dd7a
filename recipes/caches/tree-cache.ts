import { closingSignalOf } from "../../core/client/aborting.ts";
import type { AbortSignalLike } from "../../core/client/aborting.ts";
import { Deque } from "../../core/client/calls.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { NodeData, WatchEvent, ZooKeeper } from "../../core/client/index.ts";
import { retry } from "../base/retry.ts";
import type { AcquireOptions } from "../base/require.ts";
import { childPath, nodeName, parentPath } from "../base/paths.ts";
import { perClient } from "../base/per-client.ts";
import { callbackOf, signalOf } from "../base/require.ts";
import type { Sessions } from "../sessions/sessions.ts";
import { callSafely } from "../sessions/error-policy.ts";
import { KeepAlive } from "../sessions/keep-alive.ts";
import type { KeepAliveOptions } from "../sessions/keep-alive.ts";
import { PacedReads, readChildren, readData } from "../sessions/paced-reads.ts";
import { Signal, unlessAborted } from "../base/waiting.ts";
import { requirePath } from "../../core/client/paths.ts";
import { requireOptionNames } from "../../core/client/errors.ts";
import { warnOnce } from "../../core/client/options.ts";

/** Options of a {@link TreeCache}. */
export interface TreeCacheOptions<Bytes extends Uint8Array = Uint8Array> extends KeepAliveOptions {
  /** Called after each change. `node` is undefined when the node is gone. */
  readonly onChange?: ((path: string, node: NodeData<Bytes> | undefined) => void) | undefined;
}

/** Nodes that are read at the same time. */
const READS_MAX = 128;
/** The same for paced reads, which take two round trips. */
const PACED_READS_MAX = 512;

/** Paths to read: whole subtrees, and single nodes. */
interface PendingReads {
  readonly trees: Set<string>;
  readonly nodes: Set<string>;
  /** How many have left `nodes`, which they do in order. */
  taken: number;
}

/** By root. Each function resolves when its cache has read the changes reported so far, or has stopped following. */
const cachesOf = perClient<Set<(path: string) => Promise<boolean>>>();

/**
 * Resolves when this client's caches of `path` have a write whose outcome it has learned: the event, or the gap after
 * a lost reply, comes before that outcome. Undefined if there is no such cache. The result is false if a cache has reason
 * to doubt that the node exists.
 */
export function untilCached(zk: ZooKeeper, path: string): Promise<boolean> | undefined {
  const [caches, waits] = [cachesOf(zk), [] as Promise<boolean>[]];
  for (let root = path; caches.size > 0; root = parentPath(root)) {
    for (const catchUp of caches.get(root) ?? []) waits.push(catchUp(path));
    if (root === "/") break;
  }
  return waits.length === 0 ? undefined : Promise.all(waits).then((results) => results.every(Boolean));
}

/**
 * A local copy of a subtree, like Curator's CuratorCache. It uses one persistent watch, so it needs ZooKeeper 3.6.
 *
 * The cache converges on the servers' state, except for unreadable nodes and their descendants; ACL changes fire no
 * watch. It may lag and skip states, but a node never goes back to an older one. It reads everything again after a
 * reconnect, and keeps its contents while there is no session. It has each resolved change of a `PersistentNode` on the
 * same `Sessions`.
 *
 * Once its session has asked for a lock, the cache paces its reads, so that the lock's heartbeats are not delayed.
 */
export class TreeCache<Bytes extends Uint8Array = Uint8Array> implements AsyncDisposable {
  /** The root of the cached subtree. */
  readonly path: string;
  readonly #options: TreeCacheOptions;
  readonly #onError: KeepAliveOptions["onError"];
  readonly #keepAlive: KeepAlive<Bytes>;
  readonly #nodes: Map<string, NodeData<Bytes>> = new Map();
  readonly #children: Map<string, Set<string>> = new Map();
  #complete = false;

  /** Starts to load `path`, which need not exist. Await `ready` before the first read. */
  constructor(sessions: Sessions<Bytes>, path: string, options: TreeCacheOptions<Bytes> = {}) {
    requirePath(path);
    this.path = path;
    requireOptionNames("TreeCache", options, { onError: true, onChange: true });
    this.#options = options as TreeCacheOptions;
    this.#onError = callbackOf("TreeCache", options, "onError");
    callbackOf("TreeCache", options, "onChange");
    this.#keepAlive = new KeepAlive(`the cache of ${path}`, sessions, { onError: this.#onError }, (zk, signal) =>
      this.#follow(zk, signal),
    );
  }

  /** The cached node, or undefined if it is missing or unreadable. The child fields of `stat` may be stale. */
  get(path: string): NodeData<Bytes> | undefined {
    return this.#nodes.get(path);
  }

  /** The names of a node's cached children, in no particular order. */
  children(path: string): string[] {
    return [...(this.#children.get(path) ?? [])];
  }

  /** A live view of all cached nodes, by path. */
  get nodes(): ReadonlyMap<string, NodeData<Bytes>> {
    return this.#nodes;
  }

  /**
   * Resolves when the subtree is loaded, or reloaded after a reconnect. It does not wait for single changes in flight.
   * Rejects with the signal's reason.
   */
  async ready(options?: AcquireOptions): Promise<void> {
    const signal = signalOf("TreeCache.ready", options);
    while (!this.#complete) await this.#keepAlive.changed(signal);
  }

  /** Stops following changes. The cached nodes stay readable. */
  close(options?: AcquireOptions): Promise<void> {
    return unlessAborted(this.#keepAlive.close(), closingSignalOf("TreeCache.close", options));
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #follow(zk: ZooKeeper<Bytes>, signal: AbortSignalLike): Promise<void> {
    const due: PendingReads = { trees: new Set(), nodes: new Set(), taken: 0 };
    let wakeup = new Signal();
    let watched = false;
    const onEvent = ({ type, path = this.path }: WatchEvent): void => {
      // Closing the cache removes the watch, which is not a gap.
      if (signal.aborted) return;
      // The application removed all watches on the path.
      const isRemoved = type === "persistentWatchRemoved";
      if (isRemoved) watched = false;
      // Events may have been missed.
      const isGap = type === "none" || isRemoved;
      if (isGap) this.#complete = false;
      (isGap ? due.trees : due.nodes).add(path);
      wakeup.notify();
    };
    const waiting = new Deque<{ readonly taken: number; readonly resolve: () => void }>();
    const catchUp = (path: string): Promise<boolean> => {
      wakeup.notify();
      const taken = due.taken + due.nodes.size;
      const isCurrent = (): boolean => this.#nodes.has(path) && !due.nodes.has(path);
      return new Promise((resolve) => waiting.push({ taken, resolve: () => resolve(isCurrent()) }));
    };
    const caches = cachesOf(zk).get(this.path) ?? new Set();
    cachesOf(zk).set(this.path, caches.add(catchUp));
    this.#complete = false;
    due.trees.add(this.path);
    try {
      for (;;) {
        // Subtrees first: that work is finite, while changes may never stop.
        while (due.trees.size > 0) {
          if (!watched) {
            watched = true;
            await retry(() => zk.addWatch(this.path, "persistentRecursive", onEvent, { signal }));
          }
          await this.#readSome(zk, due, signal);
        }
        if (!this.#complete) {
          this.#complete = true;
          this.#keepAlive.notify();
        }
        while ((waiting.peek()?.taken ?? Infinity) <= due.taken) waiting.shift()!.resolve();
        wakeup = new Signal();
        if (due.nodes.size > 0) await this.#readSome(zk, due, signal);
        else await wakeup.wait(signal);
      }
    } finally {
      caches.delete(catchUp);
      if (caches.size === 0) cachesOf(zk).delete(this.path);
      while (waiting.length > 0) waiting.shift()!.resolve();
      zk.removeWatches(this.path, onEvent, "persistentRecursive").catch(() => {});
    }
  }

  async #readSome(zk: ZooKeeper<Bytes>, pending: PendingReads, signal: AbortSignalLike): Promise<void> {
    const { trees, nodes } = pending;
    const deep = trees.size > 0;
    const due = deep ? trees : nodes;
    const batch: string[] = [];
    const readsMax = PacedReads.of(zk) === undefined ? READS_MAX : PACED_READS_MAX;
    for (const path of due) {
      due.delete(path);
      if (batch.push(path) === readsMax) break;
    }
    if (!deep) pending.taken += batch.length;
    const reads = await Promise.all(batch.map((path) => read(zk, this.path, path, deep, signal)));
    for (const [index, path] of batch.entries()) {
      const { node, names } = reads[index] ?? {};
      if (node === undefined) this.#remove(path);
      // Events arrive even under an unreadable parent. Cache the node only if its parent is cached.
      else if (path !== this.path && !this.#nodes.has(parentPath(path))) trees.add(parentPath(path));
      else {
        this.#store(path, node);
        if (names === undefined) continue;
        // A linear search among 100,000 names would block for longer than a session timeout.
        const present = new Set(names);
        for (const name of this.children(path)) if (!present.has(name)) this.#remove(childPath(path, name));
        for (const name of names) trees.add(childPath(path, name));
      }
    }
  }

  #store(path: string, node: NodeData<Bytes>): void {
    const known = this.#nodes.get(path);
    this.#nodes.set(path, node);
    if (path !== this.path) {
      const parent = parentPath(path);
      const siblings = this.#children.get(parent);
      if (siblings === undefined) this.#children.set(parent, new Set([nodeName(path)]));
      else siblings.add(nodeName(path));
    }
    // An ensemble that has lost its data uses the same zxids again.
    if (known?.stat.mzxid !== node.stat.mzxid || known.stat.mtime !== node.stat.mtime) this.#emit(path, node);
  }

  #remove(path: string): void {
    for (const name of this.children(path)) this.#remove(childPath(path, name));
    this.#children.delete(path);
    this.#children.get(parentPath(path))?.delete(nodeName(path));
    if (this.#nodes.delete(path)) this.#emit(path, undefined);
  }

  #emit(path: string, node: NodeData<Bytes> | undefined): void {
    if (typeof this.#options.onChange === "function")
      callSafely(this.#onError, () => this.#options.onChange?.(path, node));
  }
}

/** A node, and with `deep` its children's names. Undefined if it is missing or unreadable. */
async function read<Bytes extends Uint8Array>(
  zk: ZooKeeper<Bytes>,
  root: string,
  path: string,
  deep: boolean,
  signal: AbortSignalLike,
): Promise<{ readonly node: NodeData<Bytes>; readonly names?: string[] } | undefined> {
  try {
    const node = await retry(() => readData(zk, path, { signal }));
    if (!deep) return { node };
    const { numChildren } = node.stat;
    return { node, names: numChildren === 0 ? [] : await retry(() => readChildren(zk, path, numChildren, { signal })) };
  } catch (error) {
    if (path === root && isZooKeeperError(error, "NOAUTH"))
      warnOnce(
        `The ACL of ${root} does not let this client read it, so a TreeCache, Services or GroupMember finds nothing there.`,
      );
    if (isZooKeeperError(error, "NONODE", "NOAUTH")) return undefined;
    throw error;
  }
}
