/**
 * Registers and removes watches, and turns the server's notifications into events for the application's listeners
 * (Java: ClientCnxn's EventThread and WatchDeregistration). On a ZooKeeper 3.8 server a new watch replaces others on
 * its path, so a one-shot watch is not sent if a persistent watch already reports its events (it is "covered").
 */
import type { Zxid } from "../base/zxid.ts";
import { Code } from "../protocol/codes.ts";
import { EventType } from "../protocol/headers.ts";
import { WatcherType as WatcherTypes } from "../protocol/requests.ts";
import type { Completion } from "./calls.ts";
import { ZooKeeperError } from "./errors.ts";
import type { ClientState, WatchEvent, WatchEventType, WatcherType, WatchKind, WatchListener } from "./events.ts";
import type { Operation } from "./operations.ts";
import { CONFIG_NODE } from "./paths.ts";
import type { Chroot } from "./paths.ts";
import { WatchRegistry } from "./watches.ts";
import type { SetWatchesBatch } from "./watches.ts";
import type { InContext } from "./host.ts";
import { WatchContexts } from "./watch-contexts.ts";
import type { Audit } from "../verify.ts";
import { isFinal } from "./events.ts";

export type FireWatch = (listener: WatchListener, event: WatchEvent, context?: InContext) => void;
/** The watch requests to the connected server. */
export interface WatchServer {
  /** Whether a request that sets a watch on the path is in flight. */
  mayWatch(path: string): boolean;
  /** Sends a RemoveWatches request of a type. `path`: as the application knows it. */
  forget(path: string, serverPath: string, type: number, completion: Completion<unknown>): void;
  /** Sends SetWatches requests for one path. */
  setAgain(serverPath: string, batches: readonly SetWatchesBatch[]): void;
}

const EVENT_NAMES: ReadonlyMap<number, WatchEventType> = new Map<number, WatchEventType>([
  [EventType.nodeCreated, "nodeCreated"],
  [EventType.nodeDeleted, "nodeDeleted"],
  [EventType.nodeDataChanged, "nodeDataChanged"],
  [EventType.nodeChildrenChanged, "nodeChildrenChanged"],
]);
const REMOVED = {
  data: "dataWatchRemoved",
  exist: "dataWatchRemoved",
  child: "childWatchRemoved",
  persistent: "persistentWatchRemoved",
  persistentRecursive: "persistentWatchRemoved",
} as const;

export class Watching {
  /** The state that events carry. The client keeps it current. */
  state: ClientState = "connecting";
  readonly #registry: WatchRegistry;
  /** RemoveWatches requests in flight, with the kinds of persistent watch that each removes. */
  readonly #removals: Map<string, Set<readonly WatchKind[]>> = new Map();
  readonly #contexts: WatchContexts = new WatchContexts();
  readonly #root: Chroot;
  readonly #fireWatch: FireWatch;

  constructor(root: Chroot, fireWatch: FireWatch, batchCharacters?: number) {
    this.#registry = new WatchRegistry(batchCharacters);
    this.#root = root;
    this.#fireWatch = fireWatch;
  }

  /**
   * Registers the watch that `operation` has set, if it is still `wanted`. Returns the server path if all watches there
   * must be set again, because this one may have displaced others or its covering watch is gone.
   */
  wasSet(operation: Operation<unknown>, nodeMissing: boolean, wanted: boolean, covered: boolean): string | undefined {
    const watch = operation.watch!;
    const serverPath = this.#serverPath(operation);
    if (wanted) this.#registry.add(nodeMissing ? "exist" : watch.kind, serverPath, watch.listener);
    if (wanted && watch.context !== undefined) this.#contexts.set(watch.listener, serverPath, watch.context);
    const { kind } = watch;
    const disturbed = covered
      ? !this.#registry.covers(kind, serverPath)
      : this.#registry.displacesOthers(kind, serverPath);
    return disturbed ? serverPath : undefined;
  }

  /** Whether a persistent watch reports every event of the operation's watch, which on 3.8 would replace it. */
  covers(operation: Operation<unknown>): boolean {
    if (operation.watch === undefined) return false;
    const serverPath = this.#serverPath(operation);
    return this.#registry.covers(operation.watch.kind, serverPath, this.#leaving(serverPath));
  }

  /** Removes the watch of an aborted call, unless on 3.8 the path's other watches would go with it. */
  removeAborted(operation: Operation<unknown>, server: WatchServer): void {
    const serverPath = this.#serverPath(operation);
    if (this.#registry.isWatched(serverPath) || server.mayWatch(operation.path!)) return;
    server.forget(operation.path!, serverPath, WatcherTypes.any, { resolve() {}, reject() {} });
  }

  /** Ignores unknown event types. */
  notified(type: number, serverPath: string, zxid: Zxid): void {
    const name = EVENT_NAMES.get(type);
    if (name === undefined) return;
    const listeners = this.#registry.takeListeners(type, serverPath);
    this.#fire(listeners, name, this.#root.toClient(serverPath), zxid > 0 ? zxid : undefined, serverPath);
    for (const listener of listeners) this.#forgetContext(listener, serverPath);
  }

  /** The SetWatches requests for a new connection, or for one path. */
  batches(serverPath?: string, kinds?: readonly WatchKind[]): SetWatchesBatch[] {
    return this.#registry.batches(serverPath, kinds);
  }

  /** Sends persistent watches a `none` event: they may have missed changes before they were set again. */
  notifyGap(serverPath?: string): void {
    this.#fire(this.#registry.persistentListeners(serverPath), "none", undefined, undefined, serverPath);
  }

  /** The session is over, and with it every watch. */
  notifyEnd(): void {
    this.#fire(this.#registry.takeAll(), "none", undefined, undefined);
  }

  /** Without `listener`, removes all listeners. Without `server` there is no connection, so no server has the watch. */
  remove(
    path: string,
    type: WatcherType,
    listener: WatchListener | undefined,
    server: WatchServer | undefined,
    completion: Completion<void>,
  ): void {
    // The path of the config node may mean the node under the chroot, or the real one outside it.
    let serverPath = this.#root.toServer(path);
    let plan = this.#registry.planRemoval(serverPath, type, listener);
    if (plan.kinds.length === 0 && path === CONFIG_NODE) {
      serverPath = path;
      plan = this.#registry.planRemoval(serverPath, type, listener);
    }
    const { kinds, serverTypes, toSetAgain } = plan;
    if (kinds.length === 0) return completion.reject(new ZooKeeperError(Code.NOWATCHER, path));
    const finish = (refused: ZooKeeperError | undefined): void => {
      const removed = this.#registry.remove(serverPath, kinds, listener);
      for (const [kind, gone] of removed) this.#fire([gone], REMOVED[kind], path, undefined, serverPath);
      for (const [, gone] of removed) this.#forgetContext(gone, serverPath);
      // The watch may have fired meanwhile, and its listener then has the event.
      if (removed.length === 0 && refused !== undefined) completion.reject(refused);
      else completion.resolve();
    };
    // A removal would also drop a watch that another call is setting. An unused watch is harmless.
    if (server === undefined || serverTypes.length === 0 || server.mayWatch(path)) return finish(undefined);
    // A refusal is harmless: 3.8 does not know every type, and events without a listener are dropped.
    let left = serverTypes.length;
    let refused: ZooKeeperError | undefined;
    const isTaken = (kind: "persistent" | "persistentRecursive"): boolean =>
      serverTypes.includes(WatcherTypes.any) || serverTypes.includes(WatcherTypes[kind]);
    const removal = (["persistent", "persistentRecursive"] as const).filter(isTaken);
    const removals = this.#removals.get(serverPath) ?? new Set();
    this.#removals.set(serverPath, removals.add(removal));
    const settled = (error: ZooKeeperError | undefined): void => {
      refused ??= error;
      if (--left > 0) return;
      removals.delete(removal);
      if (removals.size === 0) this.#removals.delete(serverPath);
      finish(refused);
    };
    const each: Completion<unknown> = { resolve: () => settled(undefined), reject: settled };
    for (const serverType of serverTypes) server.forget(path, serverPath, serverType, each);
    // Sent without waiting for the removal, so that no reply shows a change before the one-shot watches are set again.
    const leaving = this.#leaving(serverPath);
    const staying = toSetAgain.filter((kind) => !leaving.includes(kind));
    server.setAgain(serverPath, this.#registry.batches(serverPath, staying));
  }

  #leaving(serverPath: string): WatchKind[] {
    return [...(this.#removals.get(serverPath) ?? [])].flat();
  }

  #serverPath({ path, absolute }: Operation<unknown>): string {
    return absolute === true ? path! : this.#root.toServer(path!);
  }

  #fire(
    listeners: Iterable<WatchListener>,
    type: WatchEventType,
    path: string | undefined,
    zxid: Zxid | undefined,
    serverPath?: string,
  ): void {
    let event: WatchEvent | undefined;
    for (const listener of listeners) {
      event ??= { type, state: this.state, path, zxid };
      this.#fireWatch(listener, event, this.#contexts.get(listener, serverPath));
    }
  }

  #forgetContext(listener: WatchListener, serverPath: string): void {
    if (!this.#registry.has(serverPath, listener)) this.#contexts.delete(listener, serverPath);
  }

  /** @internal `removals`: the RemoveWatches in flight. */
  verify(audit: Audit, state: ClientState, removals: number): void {
    const sizes = Array.from(this.#removals.values(), ({ size }) => size);
    audit.holds(
      !sizes.includes(0) && sizes.reduce((a, b) => a + b, 0) <= removals,
      "a removal of watches is in flight",
    );
    audit.equal("the state in watch events", this.state, state);
    audit.holds(!isFinal(state) || this.batches().length === 0, "watches end with the client");
  }
}
