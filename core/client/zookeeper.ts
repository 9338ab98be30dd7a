/** The promise API over the client's state machine in client.ts, for any transport (Java: ZooKeeper). */
/// <reference lib="esnext.disposable" preserve="true" />
import type { Actor, Address, Context, Millis } from "../actor.ts";
import type { Acl, Stat } from "../protocol/data.ts";
import { Aborts } from "./aborting.ts";
import type { AbortSignalLike } from "./aborting.ts";
import { Client } from "./client.ts";
import type { Completion } from "./calls.ts";
import type { Credentials, SessionKey } from "./config.ts";
import { badArguments, isZooKeeperError, requireOptions } from "./errors.ts";
import type { ZooKeeperError } from "./errors.ts";
import { isFinal } from "./events.ts";
import type { AddWatchMode, ClientState, WatcherType, WatchListener } from "./events.ts";
import { follow } from "./following.ts";
import type { Followed } from "./following.ts";
import { parseConnectString } from "./hosts.ts";
import * as operations from "./operations.ts";
import type {
  ClientInfo,
  Created,
  CreateOptions,
  Data,
  NodeAcl,
  NodeChildren,
  NodeData,
  Operation,
  ReconfigOptions,
} from "./operations.ts";
import { configOf, credentialsOf } from "./options.ts";
import type { CallOptions, ClientOptions, VersionOption, WatchOption } from "./options.ts";
import { requirePath } from "./paths.ts";
import { submitRepeatedly } from "./repeating.ts";
import type { Repeater } from "./repeating.ts";
import { requireWatcherType } from "./watches.ts";
import { multi, multiRead } from "./transactions.ts";
import type { ReadOperation, ReadResult, WriteOperation, WriteResult } from "./transactions.ts";

/** Runs one client's actor on a transport. */
export interface ClientHost {
  /** Runs `f` as an event of the actor. Never called during another one. */
  run(f: (cx: Context) => void): void;
  /** Releases the host's resources. No more events will be run. */
  close(): void;
  /** Runs `f` in a later turn of the event loop, even after {@link ClientHost.close}. */
  yield(f: () => void): void;
}

/** Receives each new state. An error that it throws becomes an unhandled rejection; the client continues. */
export type StateListener = (state: ClientState) => void;

/**
 * A client with one session. Get one from `connect` or `open`. It reconnects by itself, and calls execute in order.
 *
 * Methods that return a promise never throw. They reject with a {@link ZooKeeperError}: `BADARGUMENTS` before anything
 * is sent, `CONNECTIONLOSS` (check `outcomeUnknown`), `SESSIONEXPIRED` once the client has ended, `NOAUTH` if an ACL
 * forbids the call, or a code that the method names. Reads come from the connected server, which may lag: see `sync`.
 */
export class ZooKeeper {
  readonly #client: Client;
  readonly #host: ClientHost;
  readonly #stateListeners: Set<StateListener> = new Set();
  readonly #closeListeners: Set<() => void> = new Set();
  readonly #connected: Promise<void>;
  readonly #aborts: Aborts = new Aborts();
  readonly #chroot: string;
  readonly #retry: boolean;
  readonly #repeater: Repeater;

  /**
   * Starts to connect to `hosts`, `host[:port][,…][/chroot]`; calls wait for the connection. `seed` drives the order of
   * servers and the backoff, and `start` runs the actor. Throws `BADARGUMENTS`.
   */
  constructor(hosts: string, options: ClientOptions, seed: number, start: (actor: Actor) => ClientHost) {
    this.#retry = options.retry ?? false;
    if (options.onState !== undefined) this.#stateListeners.add(options.onState);
    let settle: Completion<void> | undefined;
    this.#connected = new Promise<void>((resolve, reject) => (settle = { resolve, reject }));
    // Awaiting the connection is optional: every call reports the failure too.
    this.#connected.catch(() => {});
    const stateChanged = (state: ClientState, error: ZooKeeperError | undefined): void => {
      if (error !== undefined) settle!.reject(error);
      else if (state !== "connecting") settle!.resolve();
      later(() => this.#onState(state));
    };
    // In order with the promises of calls: a reply's continuation runs before a listener of a later event.
    const watchFired: ConstructorParameters<typeof Client>[2]["watchFired"] = (listener, event) =>
      later(() => listener(event));
    const config = configOf(hosts, options);
    this.#chroot = config.chroot;
    this.#client = new Client(config, seed, { stateChanged, watchFired });
    this.#repeater = { client: this.#client, submit: (operation, each) => this.#submit(operation, each), later };
    this.#host = start(this.#client);
  }

  /** The current connection state. */
  get state(): ClientState {
    return this.#client.state;
  }
  /** The id and password, for the `session` option of another client. The id is 0 before the first connection. */
  get session(): SessionKey {
    return this.#client.session;
  }
  /** The negotiated timeout in milliseconds; the requested one before the first connection. */
  get sessionTimeout(): Millis {
    return this.#client.sessionTimeout;
  }
  /**
   * How often a connection resumed after a silence of over 2/5 of the timeout. The session may then be about to expire.
   */
  get silences(): number {
    return this.#client.silences;
  }
  /** The highest zxid seen in a reply or event. The client refuses servers that are behind it. */
  get lastZxidSeen(): number {
    return this.#client.lastZxidSeen;
  }
  /** The connected server as `host:port`; undefined while disconnected. */
  get server(): Address | undefined {
    return this.#client.server;
  }

  /** Resolves with the first connection; rejects when the client ends without one. */
  connected(): Promise<void> {
    return this.#connected;
  }

  /** Calls `listener` with every new state. Returns a function that unsubscribes. */
  onState(listener: StateListener): () => void {
    this.#stateListeners.add(listener);
    return () => void this.#stateListeners.delete(listener);
  }

  /** Whether the state is final or `close` was called. All further calls reject. */
  get over(): boolean {
    return this.#client.over;
  }

  /** Calls `listener` inside `close`, while the session still holds its nodes. Returns a function that unsubscribes. */
  onClosing(listener: () => void): () => void {
    this.#closeListeners.add(listener);
    return () => void this.#closeListeners.delete(listener);
  }

  /**
   * Creates a node and resolves with its path, which has a ten-digit suffix in sequential modes. Rejects with
   * `NODEEXISTS`, `NONODE` if the parent is missing, or `NOCHILDRENFOREPHEMERALS`.
   */
  create(path: string, data?: Data, options?: CreateOptions & CallOptions): Promise<string> {
    return this.#call(() => operations.create(path, data, options), options);
  }

  /** As `create`, and also returns the new node's stat. */
  create2(path: string, data?: Data, options?: CreateOptions & CallOptions): Promise<Created> {
    return this.#call(() => operations.create2(path, data, options), options);
  }

  /** Deletes a node. Rejects with `NONODE`, `BADVERSION` or `NOTEMPTY`. */
  delete(path: string, options?: VersionOption): Promise<void> {
    return this.#call(() => operations.remove(path, options?.version), options);
  }

  /** The node's stat, or null if it is missing. `watch` fires when it is created, deleted or its data is set. */
  exists(path: string, options?: WatchOption): Promise<Stat | null> {
    return this.#call(() => operations.exists(path, options?.watch), options);
  }

  /** The node's data and stat. `watch` fires on a set or delete. Rejects with `NONODE`, and then sets no watch. */
  getData(path: string, options?: WatchOption): Promise<NodeData> {
    return this.#call(() => operations.getData(path, options?.watch), options);
  }

  /** Replaces the node's data and resolves with the new stat. Rejects with `NONODE` or `BADVERSION`. */
  setData(path: string, data: Data, options?: VersionOption): Promise<Stat> {
    return this.#call(() => operations.setData(path, data, options?.version), options);
  }

  /** The node's ACL and stat. Rejects with `NONODE`. */
  getACL(path: string, options?: CallOptions): Promise<NodeAcl> {
    return this.#call(() => operations.getACL(path), options);
  }

  /**
   * Replaces the ACL. `version` is compared with `stat.aversion`. Rejects with `NONODE`, `BADVERSION` or `INVALIDACL`.
   */
  setACL(path: string, acl: readonly Acl[], options?: VersionOption): Promise<Stat> {
    return this.#call(() => operations.setACL(path, acl, options?.version), options);
  }

  /** The children's names, unordered. `watch` fires when they change or the node is deleted. Rejects with `NONODE`. */
  getChildren(path: string, options?: WatchOption): Promise<string[]> {
    return this.#call(() => operations.getChildren(path, options?.watch), options);
  }

  /** As `getChildren`, and also returns the parent's stat. */
  getChildren2(path: string, options?: WatchOption): Promise<NodeChildren> {
    return this.#call(() => operations.getChildren2(path, options?.watch), options);
  }

  /** Counts the descendants at any depth. Rejects with `NONODE`. */
  getAllChildrenNumber(path: string, options?: CallOptions): Promise<number> {
    return this.#call(() => operations.getAllChildrenNumber(path), options);
  }

  /** This session's ephemeral nodes whose path begins with `prefix`. */
  getEphemerals(prefix?: string, options?: CallOptions): Promise<string[]> {
    return this.#call(() => operations.getEphemerals(prefix), options);
  }

  /** Waits until the server has applied all that the leader had committed, so that the next read is not stale. */
  sync(path: string, options?: CallOptions): Promise<void> {
    return this.#call(() => operations.sync(path), options);
  }

  /** Applies all of `writes` atomically, or none: a failed operation rejects with a {@link TransactionError}. */
  multi(writes: readonly WriteOperation[], options?: CallOptions): Promise<WriteResult[]> {
    return this.#call(() => multi(writes), options);
  }

  /** Several reads in one request; each succeeds or fails alone. */
  multiRead(reads: readonly ReadOperation[], options?: CallOptions): Promise<ReadResult[]> {
    return this.#call(() => multiRead(reads), options);
  }

  /** Starts a builder for `multi`. Nothing is sent before its `commit`. */
  transaction(): Transaction {
    return new Transaction((writes, options) => this.multi(writes, options));
  }

  /**
   * Calls `listener` on every change of the node, which need not exist, until the watch is removed.
   * `persistentRecursive` also covers all descendants, but reports no `nodeChildrenChanged`. Needs ZooKeeper 3.6.
   */
  addWatch(path: string, mode: AddWatchMode, listener: WatchListener, options?: CallOptions): Promise<void> {
    return this.#call(() => operations.addWatch(path, mode, listener), options);
  }

  /** Removes the watches of `listener` on `path`. Rejects with `NOWATCHER` if it has none of this type. */
  removeWatches(
    path: string,
    listener: WatchListener,
    type: WatcherType = "any",
    options?: CallOptions,
  ): Promise<void> {
    return this.#removeWatches(path, type, { listener }, options);
  }

  /** Removes this client's watches of `type` on `path`, for all listeners. Rejects with `NOWATCHER` if there are none. */
  removeAllWatches(path: string, type: WatcherType = "any", options?: CallOptions): Promise<void> {
    return this.#removeWatches(path, type, undefined, options);
  }

  /**
   * Yields the node's stat now and after each create, delete or set: `for await (const stat of zk.watch(path))`. Yields
   * null while the node is missing.
   *
   * Each value is read on demand, so a slow consumer skips states, and consecutive values differ. The iteration
   * survives reconnects and ends on `close`. It throws `SESSIONEXPIRED`, the signal's reason, or a read's error, such
   * as `NOAUTH`.
   */
  watch(path: string, { signal }: CallOptions = {}): AsyncIterableIterator<Stat | null, undefined> {
    return this.#follow<Stat>(
      path,
      signal,
      (options) => this.exists(path, options),
      (stat) => stat.mzxid,
    );
  }

  /** As {@link ZooKeeper.watch}, with the node's data. */
  watchData(path: string, { signal }: CallOptions = {}): AsyncIterableIterator<NodeData | null, undefined> {
    const read = this.#orMissing(path, (options) => this.getData(path, options));
    return this.#follow(path, signal, read, ({ stat }) => stat.mzxid);
  }

  /** As {@link ZooKeeper.watch}, yielding the children's names whenever one is added or removed. */
  watchChildren(path: string, { signal }: CallOptions = {}): AsyncIterableIterator<NodeChildren | null, undefined> {
    const read = this.#orMissing(path, (options) => this.getChildren2(path, options));
    return this.#follow(path, signal, read, ({ stat }) => stat.pzxid);
  }

  /** Adds credentials to this and all later connections. If they are refused, the client ends with `AUTHFAILED`. */
  addAuth(scheme: string, auth: Data, options?: CallOptions): Promise<void> {
    return this.#promise(options, (completion) => {
      const credentials = credentialsOf(scheme, auth);
      this.#run(completion, undefined, (cx) => this.#client.addCredentials(cx, credentials, completion));
    });
  }

  /** The credentials from `addAuth` that a server has accepted, in the form of the `auth` option. */
  addedAuth(): Credentials[] {
    return this.#client.addedCredentials;
  }

  /**
   * Replaces the list of servers. If the current server is not in it, the session and its watches move to another one, and
   * calls in flight reject with `CONNECTIONLOSS`. The chroot may be left out, but cannot change.
   */
  updateServerList(hosts: string): Promise<void> {
    return this.#promise(undefined, (completion) => {
      const { servers, chroot } = parseConnectString(hosts);
      if (hosts.includes("/") && chroot !== this.#chroot)
        throw badArguments(`the chroot cannot change from ${this.#chroot} to ${chroot}`);
      this.#run(completion, undefined, (cx) => this.#client.updateServers(cx, servers, completion));
    });
  }

  /** The identities that the server has authenticated for this connection. */
  whoAmI(options?: CallOptions): Promise<ClientInfo[]> {
    return this.#call(() => operations.whoAmI(), options);
  }

  /** Reads `/zookeeper/config`, the ensemble's configuration, regardless of the chroot. */
  getConfig(options?: WatchOption): Promise<NodeData> {
    return this.#call(() => operations.getConfig(options?.watch), options);
  }

  /**
   * Changes the membership and resolves with the new configuration. Rejects with `RECONFIGDISABLED`,
   * `RECONFIGINPROGRESS`, `NEWCONFIGNOQUORUM` or `BADVERSION`.
   */
  reconfig(options: ReconfigOptions & CallOptions): Promise<NodeData> {
    return this.#call(() => operations.reconfig(options), options);
  }

  /**
   * Closes the session after the calls already made, which deletes its ephemeral nodes. While disconnected it resolves
   * at once, and the nodes stay until the session expires. It is safe to call twice.
   */
  close(): Promise<void> {
    return new Promise((resolve, reject) => {
      if (isFinal(this.state)) return resolve();
      if (!this.over) this.#notifyClosing();
      this.#host.run((cx) => this.#client.close(cx, { resolve, reject }));
    });
  }

  /** Each listener once: it may close the client as well. */
  #notifyClosing(): void {
    for (const listener of this.#closeListeners) {
      this.#closeListeners.delete(listener);
      atOnce(listener);
    }
  }

  /** {@link ZooKeeper.close}, for `await using zk = await connect(…)`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #call<T>(build: () => Operation<T>, options?: CallOptions): Promise<T> {
    return this.#promise<T>(options, (completion) => {
      const operation = build();
      if (options?.retry ?? this.#retry) submitRepeatedly(this.#repeater, operation, completion);
      else this.#submit(operation, completion);
    });
  }

  #submit<T>(operation: Operation<T>, completion: Completion<T>): void {
    this.#run(completion, operation.path, (cx) => this.#client.submit(cx, operation, completion));
  }

  #removeWatches(
    path: string,
    type: WatcherType,
    only: { readonly listener: WatchListener } | undefined,
    options: CallOptions | undefined,
  ): Promise<void> {
    return this.#promise<void>(options, (completion) => {
      requirePath(path);
      requireWatcherType(type, path);
      if (only !== undefined) operations.requireListener(only.listener, path);
      this.#run(completion, path, (cx) => this.#client.removeWatches(cx, path, type, only?.listener, completion));
    });
  }

  /** A throw in `begin` means a bad argument, and rejects the promise. */
  #promise<T>(options: CallOptions | undefined, begin: (completion: Completion<T>) => void): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      requireOptions(options);
      const signal = options?.signal;
      if (signal === undefined) return begin({ resolve, reject });
      if (signal.aborted) return reject(signal.reason as Error);
      const completion = this.#aborts.completion(signal, { resolve, reject });
      try {
        begin(completion);
      } catch (error) {
        // This also unsubscribes from the signal.
        completion.reject(error as ZooKeeperError);
      }
    });
  }

  #run(completion: Completion<never>, path: string | undefined, f: (cx: Context) => void): void {
    // The host of a client that has ended is closed and runs nothing.
    const refusal = this.#client.refusal(path);
    // Yield first, or a caller that retries in a loop would starve the event loop.
    if (refusal !== undefined) this.#host.yield(() => completion.reject(refusal));
    else this.#host.run(f);
  }

  #follow<T>(
    path: string,
    signal: AbortSignalLike | undefined,
    read: Followed<T>["read"],
    changedAt: (state: T) => number,
  ): AsyncIterableIterator<T | null, undefined> {
    return follow({
      read,
      changedAt,
      clientState: () => this.state,
      // Refused when the watch has been used up, or the client has ended.
      forget: (watch) => void this.removeWatches(path, watch).catch(() => {}),
      signal,
      onAbort: (f) => (signal === undefined ? () => {} : this.#aborts.on(signal, f)),
    });
  }

  /** A read of a missing node sets no watch: only `exists` can watch for its creation. */
  #orMissing<T>(path: string, read: Followed<T>["read"]): Followed<T>["read"] {
    return async (options) => {
      for (;;) {
        try {
          return await read(options);
        } catch (error) {
          if (!isZooKeeperError(error, "NONODE")) throw error;
        }
        if ((await this.exists(path, options)) === null) return null;
      }
    };
  }

  #onState(state: ClientState): void {
    for (const listener of this.#stateListeners) {
      // An earlier listener may have unsubscribed this one.
      later(() => this.#stateListeners.has(listener) && listener(state));
    }
    if (isFinal(state)) this.#host.close();
  }
}

/** Collects operations for one atomic `multi`. Get one from {@link ZooKeeper.transaction}. */
export class Transaction {
  readonly #operations: WriteOperation[] = [];
  readonly #commit: ZooKeeper["multi"];

  constructor(commit: ZooKeeper["multi"]) {
    this.#commit = commit;
  }

  /** Adds a create. */
  create(path: string, data: Data = null, options: CreateOptions = {}): this {
    return this.#add({ ...options, type: "create", path, data }, options);
  }
  /** Adds a delete. */
  delete(path: string, options?: VersionOption): this {
    return this.#add({ type: "delete", path, version: options?.version }, options);
  }
  /** Adds a write of the node's data. */
  setData(path: string, data: Data, options?: VersionOption): this {
    return this.#add({ type: "setData", path, data, version: options?.version }, options);
  }
  /** Adds a condition: the transaction fails unless the node exists, with `version` if that is given. */
  check(path: string, options?: VersionOption): this {
    return this.#add({ type: "check", path, version: options?.version }, options);
  }

  /** Sends the operations and resolves with their results in order. Rejects as {@link ZooKeeper.multi}. */
  commit(options?: CallOptions): Promise<WriteResult[]> {
    return this.#commit(this.#operations, options);
  }

  #add(operation: WriteOperation, options: CreateOptions | VersionOption | undefined): this {
    requireOptions(options, operation.path);
    this.#operations.push(operation);
    return this;
  }
}

/** Runs `f` as a microtask. A throw becomes an unhandled rejection. */
function later(f: () => void): void {
  void Promise.resolve().then(f);
}

/** As {@link later}, but now. */
function atOnce(f: () => void): void {
  void new Promise<void>((resolve) => resolve(f()));
}
