/** The promise API over the client's state machine in client.ts, for any transport (Java: ZooKeeper). */
/// <reference lib="esnext.disposable" preserve="true" />
import type { Actor, Address, Millis } from "../actor.ts";
import { warnOnce } from "../base/warnings.ts";
import type { Acl, Stat } from "../protocol/data.ts";
import { closingSignalOf, usableSignal } from "./aborting.ts";
import type { AbortSignalLike } from "./aborting.ts";
import { DELAYS_FAILOVER } from "./backoff.ts";
import { Client } from "./client.ts";
import type { Credentials, SessionKey } from "./config.ts";
import { decoded, decoderOf } from "./decoding.ts";
import type { Decode } from "./decoding.ts";
import { later, rethrowToCaller, runIn } from "./delivery.ts";
import { noteCreate } from "./creates.ts";
import { Dispatcher } from "./dispatcher.ts";
import { badArguments, isZooKeeperError, requireOptionNames } from "./errors.ts";
import type { ZooKeeperError } from "./errors.ts";
import { isFinal } from "./events.ts";
import type { AddWatchMode, ClientState, WatcherType, WatchListener } from "./events.ts";
import { isCounterFull } from "./counters.ts";
import { follow } from "./following.ts";
import type { Followed } from "./following.ts";
import type { HostOf } from "./host.ts";
import { parseConnectString } from "./hosts.ts";
import { Lifecycle } from "./lifecycle.ts";
import { Membership } from "./membership.ts";
import { notifyOpener } from "./opener.ts";
import * as operations from "./operations.ts";
import type {
  ClientInfo,
  Created,
  Data,
  NodeAcl,
  NodeChildren,
  NodeData,
  Operation,
  ReconfigOptions,
} from "./operations.ts";
import { CALL_OPTIONS, CLIENT_OPTIONS, configOf, credentialsOf } from "./options.ts";
import type {
  AsText,
  CallOptions,
  ClientOptions,
  CreateCallOptions,
  DeleteOptions,
  EncodingOption,
  VersionOption,
  WatchOption,
} from "./options.ts";
import { createWithParents } from "./parents.ts";
import { CONFIG_NODE, requirePath } from "./paths.ts";
import { deleteSubtree } from "./subtree.ts";
import { Transaction } from "./transaction-builder.ts";
import { multi, multiRead } from "./transactions.ts";
import type { ReadOperation, ReadResult, WriteOperation, WriteResult } from "./transactions.ts";
import { requireWatcherType } from "./watches.ts";
import { encodedOnce } from "./repeating.ts";

/** Receives each new state. An error that it throws becomes an unhandled rejection; the client continues. */
export type StateListener = (state: ClientState) => void;

/** Runs the actor of a {@link ZooKeeper} on a transport. */
export interface ClientHost extends HostOf<ZooKeeper> {}

/**
 * A client with one session. Get one from `connect` or `open`. It reconnects by itself.
 *
 * The calls that succeed take effect in the order in which they were made, with or without `retry`. The exceptions are
 * `recursive` calls, `addAuth` and the removal of watches, whose comments say how.
 *
 * Methods that return a promise never throw. They reject with a {@link ZooKeeperError}: `BADARGUMENTS` before anything
 * is sent, `CONNECTIONLOSS` (check `outcomeUnknown`), `SESSIONEXPIRED` once the client has ended, `NOAUTH` if an ACL
 * forbids the call, or a code that the method names. Reads come from the connected server, which may lag: see `sync`.
 *
 * `Bytes` is the type of the data that it reads: `Buffer` with the option `buffers`.
 *
 * In a connect string, an IPv6 address stands in brackets. `dns-srv://` takes one name and no port, and a name such as
 * `_zookeeper._tcp.example.com` needs no prefix. The client follows the record's priorities and weights, and keeps its
 * last answer while a lookup fails or is slow. TLS and Kerberos use the name of the record's target.
 */
export class ZooKeeper<Bytes extends Uint8Array = Uint8Array> {
  readonly #client: Client;
  readonly #host: ClientHost;
  readonly #lifecycle: Lifecycle<ZooKeeper>;
  readonly #calls: Dispatcher<ZooKeeper>;
  readonly #chroot: string;
  readonly #toBuffer: Decode | undefined;
  readonly #membership: Membership | undefined;
  /** @internal For the recipes, which bundle reads. */
  readonly replyBytesMax: number;

  /**
   * Starts to connect to `hosts`, `host[:port][,…][/chroot]`; calls wait for the connection. `seed` drives the order of
   * servers and the backoff, and `start` runs the actor. Throws `BADARGUMENTS`.
   */
  constructor(hosts: string, options: ClientOptions, seed: number, start: (actor: Actor) => ClientHost) {
    requireOptionNames("The ZooKeeper client", options, CLIENT_OPTIONS);
    const config = { ...configOf(hosts, options), delaysFailover: Reflect.get(options, DELAYS_FAILOVER) === true };
    const lifecycle = new Lifecycle<ZooKeeper>(this, () => this.#host);
    this.#lifecycle = lifecycle;
    this.#chroot = config.chroot;
    this.replyBytesMax = config.replyBytesMax;
    this.#client = new Client(config, seed, {
      stateChanged: (state, error) => lifecycle.stateChanged(state, error),
      attemptFailed: (server, why, servers, isExtra) => lifecycle.attemptFailed(server, why, servers, isExtra),
      // In order with the promises of calls: a reply's continuation runs before a listener of a later event.
      watchFired: (listener, event, context) => later(() => runIn(context, () => listener(event))),
    });
    this.#host = start(this.#client);
    this.#calls = new Dispatcher<ZooKeeper>(this, this.#client, this.#host, options.retry ?? false);
    this.#toBuffer = options.buffers ? this.#host.toBuffer : undefined;
    if (options.buffers && !this.buffers) warnOnce('The option "buffers" is ignored: the host has no toBuffer.');
    if (options.onState !== undefined) this.onState(options.onState);
    this.#membership = options.followReconfig
      ? new Membership(config.servers, this.#host.secure === true, this.#host.resolved)
      : undefined;
    if (this.#membership !== undefined) void this.#followReconfig(this.#membership);
    const signal = usableSignal("The ZooKeeper client", options);
    const isSuccessor = notifyOpener(this, options, this.#client);
    if (signal !== undefined && !this.over) lifecycle.connectUnless(signal, isSuccessor, () => this.#abandon());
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
  /** The latest of the `silences` ended at least this long ago; Infinity if there was none. */
  get sinceSilence(): Millis {
    return this.#client.sinceSilence;
  }
  /** The highest zxid seen in a reply or event. The client refuses servers that are behind it. */
  get lastZxidSeen(): number {
    return this.#client.lastZxidSeen;
  }
  /** The connected server as `host:port`; undefined while disconnected. */
  get server(): Address | undefined {
    return this.#client.server;
  }

  /** The connect string's chroot; `/` for none. */
  get chroot(): string {
    return this.#chroot;
  }
  /** Whether reads return Buffers. */
  get buffers(): boolean {
    return this.#toBuffer !== undefined;
  }

  /** Resolves with the first connection; rejects when the client ends without one. */
  connected(): Promise<void> {
    return this.#lifecycle.connected;
  }

  /** Calls `listener` with every new state. Returns a function that unsubscribes. */
  onState(listener: StateListener): () => void {
    return this.#lifecycle.states.add(listener, this.#host.captureContext?.());
  }

  /**
   * Calls `listener` each time the client has failed to reach any server, with a `CONNECTIONLOSS` error that gives the
   * causes. The client keeps trying. Returns a function that unsubscribes.
   */
  onUnreachable(listener: (error: ZooKeeperError) => void): () => void {
    return this.#lifecycle.unreachable.add(listener, this.#host.captureContext?.());
  }

  /** Whether the state is final or `close` was called. All further calls reject. */
  get over(): boolean {
    return this.#client.over;
  }

  /** Calls `listener` inside `close`, while the session still holds its nodes. Returns a function that unsubscribes. */
  onClosing(listener: () => void): () => void {
    return this.#lifecycle.closing.add(listener, this.#host.captureContext?.());
  }

  /**
   * Creates a node and resolves with its path, which has a ten-digit suffix in sequential modes. Rejects with
   * `NODEEXISTS`, `NONODE` if the parent is missing and `recursive` is not set, or `NOCHILDRENFOREPHEMERALS`. If
   * `recursive` has to create parents, the call takes several requests, and later calls may take effect before it.
   *
   * All missing parents must fit in one request. A missing chroot is created too, but only if the chroot's parent
   * exists. It is no error if another client creates a parent first, or if the reply about the parents is lost.
   * Creating the node itself can fail in the same ways as without `recursive`.
   */
  create(path: string, data?: Data, options?: CreateCallOptions): Promise<string> {
    return this.#create("create", path, data, options, operations.create);
  }

  /** As `create`, and also returns the new node's stat. */
  create2(path: string, data?: Data, options?: CreateCallOptions): Promise<Created> {
    return this.#create("create2", path, data, options, operations.create2);
  }

  /**
   * Deletes a node. Rejects with `NONODE`, `BADVERSION` or `NOTEMPTY`.
   *
   * With `recursive` the call takes several requests, so later calls may take effect before it. These rules then apply:
   *
   * - The call deletes nothing if the node's version differs from the option `version`, or if the parent's ACL forbids
   *   deleting the node.
   * - The call refuses to delete `/`, `/zookeeper`, `/zookeeper/quota` and `/zookeeper/config`. These are paths on the
   *   server, so a client with a chroot can delete its own `/`.
   * - Other clients may change the subtree during the call. The call skips nodes that they have deleted, and deletes
   *   nodes that they have created. If the subtree is still not empty after 1,000 attempts, the call rejects with
   *   `NOTEMPTY`.
   * - The call goes on after a lost connection, even without `retry`. If the reply to the final delete is lost and
   *   another client creates the node again, the call does not delete the new node.
   */
  delete(path: string, options?: DeleteOptions): Promise<void> {
    if (options?.recursive === true) return this.#deleteSubtree(path, options);
    // The text "false", as from an environment variable, must not delete a subtree.
    if (options?.recursive) warnOnce('delete ignores the option "recursive", because it is neither true nor false.');
    return this.#calls.request("delete", path, options, CALL_OPTIONS.delete, () =>
      operations.remove(path, options?.version),
    );
  }

  /** The node's stat, or null if it is missing. `watch` fires when it is created, deleted or its data is set. */
  exists(path: string, options?: WatchOption): Promise<Stat | null> {
    return this.#calls.request("exists", path, options, CALL_OPTIONS.watch, () =>
      operations.exists(path, options?.watch),
    );
  }

  /** The node's data and stat. `watch` fires on a set or delete. Rejects with `NONODE`, and then sets no watch. */
  getData(path: string, options: WatchOption & AsText): Promise<NodeData<string>>;
  /** As above, with the data as bytes. */
  getData(path: string, options?: WatchOption): Promise<NodeData<Bytes>>;
  getData(path: string, options?: WatchOption & EncodingOption): Promise<NodeData<Bytes | string>> {
    return this.#calls.request("getData", path, options, CALL_OPTIONS.watchData, () =>
      this.#decoded(operations.getData(path, options?.watch), options),
    );
  }

  /** Replaces the node's data and resolves with the new stat. Rejects with `NONODE` or `BADVERSION`. */
  setData(path: string, data: Data, options?: VersionOption): Promise<Stat> {
    return this.#calls.request("setData", path, options, CALL_OPTIONS.version, () =>
      operations.setData(path, data, options?.version),
    );
  }

  /** The node's ACL and stat. Rejects with `NONODE`. */
  getACL(path: string, options?: CallOptions): Promise<NodeAcl> {
    return this.#calls.request("getACL", path, options, CALL_OPTIONS.call, () => operations.getACL(path));
  }

  /**
   * Replaces the ACL. `version` is compared with `stat.aversion`. Rejects with `NONODE`, `BADVERSION` or `INVALIDACL`.
   */
  setACL(path: string, acl: readonly Acl[], options?: VersionOption): Promise<Stat> {
    return this.#calls.request("setACL", path, options, CALL_OPTIONS.version, () =>
      operations.setACL(path, acl, options?.version),
    );
  }

  /** The children's names, unordered. `watch` fires when they change or the node is deleted. Rejects with `NONODE`. */
  getChildren(path: string, options?: WatchOption): Promise<string[]> {
    return this.#calls.request("getChildren", path, options, CALL_OPTIONS.watch, () =>
      operations.getChildren(path, options?.watch),
    );
  }

  /** As `getChildren`, and also returns the parent's stat. */
  getChildren2(path: string, options?: WatchOption): Promise<NodeChildren> {
    return this.#calls.request("getChildren2", path, options, CALL_OPTIONS.watch, () =>
      operations.getChildren2(path, options?.watch),
    );
  }

  /** Counts the descendants at any depth. Rejects with `NONODE`. */
  getAllChildrenNumber(path: string, options?: CallOptions): Promise<number> {
    return this.#calls.request("getAllChildrenNumber", path, options, CALL_OPTIONS.call, () =>
      operations.getAllChildrenNumber(path),
    );
  }

  /** This session's ephemeral nodes whose path begins with `prefix`. */
  getEphemerals(prefix?: string, options?: CallOptions): Promise<string[]> {
    return this.#calls.request("getEphemerals", prefix, options, CALL_OPTIONS.call, () =>
      operations.getEphemerals(prefix),
    );
  }

  /**
   * Waits until the server has applied all committed writes, so that the next read is linearizable. With a leader that
   * runs Apache, that read can be stale just after a failover.
   */
  sync(path: string, options?: CallOptions): Promise<void> {
    return this.#calls.request("sync", path, options, CALL_OPTIONS.call, () => operations.sync(path));
  }

  /** Applies all of `writes` atomically, or none: a failed operation rejects with a {@link TransactionError}. */
  multi(writes: readonly WriteOperation[], options?: CallOptions): Promise<WriteResult[]> {
    return this.#calls.request("multi", undefined, options, CALL_OPTIONS.call, () => {
      const operation = multi(writes);
      for (const write of writes) if (write.type === "create") noteCreate(this, write.path, write.data);
      return operation;
    });
  }

  /** Several reads in one request; each succeeds or fails alone. */
  multiRead(reads: readonly ReadOperation[], options: CallOptions & AsText): Promise<ReadResult<string>[]>;
  /** As above, with the data as bytes. */
  multiRead(reads: readonly ReadOperation[], options?: CallOptions): Promise<ReadResult<Bytes>[]>;
  multiRead(
    reads: readonly ReadOperation[],
    options?: CallOptions & EncodingOption,
  ): Promise<ReadResult<Bytes | string>[]> {
    return this.#calls.request("multiRead", undefined, options, CALL_OPTIONS.data, () =>
      this.#decoded(multiRead(reads), options),
    );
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
    return this.#calls.request("addWatch", path, options, CALL_OPTIONS.call, () =>
      operations.addWatch(path, mode, listener),
    );
  }

  /**
   * Removes the watches of `listener` on `path`. Rejects with `NOWATCHER` if it has none of this type. It does not wait
   * for earlier calls, so await the call that sets the watch.
   */
  removeWatches(
    path: string,
    listener: WatchListener,
    type: WatcherType = "any",
    options?: CallOptions,
  ): Promise<void> {
    return this.#removeWatches(path, type, { listener }, options);
  }

  /** As `removeWatches`, for all of this client's listeners. Rejects with `NOWATCHER` if there are none. */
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
  watch(path: string, options?: CallOptions): AsyncIterableIterator<Stat | null, undefined> {
    requireOptionNames("watch", options, CALL_OPTIONS.call);
    return this.#follow<Stat>(path, options?.signal, {
      read: (each) => this.exists(path, each),
      idOf: (stat) => stat.mzxid,
    });
  }

  /** As {@link ZooKeeper.watch}, with the node's data. */
  watchData(path: string, options: CallOptions & AsText): AsyncIterableIterator<NodeData<string> | null, undefined>;
  /** As above, with the data as bytes. */
  watchData(path: string, options?: CallOptions): AsyncIterableIterator<NodeData<Bytes> | null, undefined>;
  watchData(
    path: string,
    options?: CallOptions & EncodingOption,
  ): AsyncIterableIterator<NodeData<Bytes | string> | null, undefined> {
    requireOptionNames("watchData", options, CALL_OPTIONS.data);
    const text = { encoding: options?.encoding } as AsText;
    const read = this.#orMissing(path, (each) => this.getData(path, { ...each, ...text }));
    return this.#follow(path, options?.signal, { read, idOf: ({ stat }) => stat.mzxid });
  }

  /** As {@link ZooKeeper.watch}, yielding the children's names whenever one is added or removed. */
  watchChildren(path: string, options?: CallOptions): AsyncIterableIterator<NodeChildren | null, undefined> {
    requireOptionNames("watchChildren", options, CALL_OPTIONS.call);
    const read = this.#orMissing(path, (each) => this.getChildren2(path, each));
    return this.#follow(path, options?.signal, {
      read,
      // If the counter is full, a create changes only the number of children.
      idOf: ({ stat }) => `${stat.pzxid} ${stat.numChildren}`,
      mayMissChange: ({ stat }) => isCounterFull(stat),
    });
  }

  /**
   * Adds credentials to this and all later connections. If they are refused, the client ends with `AUTHFAILED`. They also
   * apply to earlier calls that still wait for a connection or a retry.
   */
  addAuth(scheme: string, auth: Data, options?: CallOptions): Promise<void> {
    return this.#calls.promise("addAuth", undefined, options, CALL_OPTIONS.call, (completion) => {
      const credentials = credentialsOf(scheme, auth);
      this.#calls.run(completion, undefined, (cx) => this.#client.addCredentials(cx, credentials, completion));
    });
  }

  /** The credentials from `addAuth` that a server has accepted, in the form of the `auth` option. */
  addedAuth(): Credentials[] {
    return this.#client.addedCredentials;
  }

  /**
   * Replaces the list of servers. If the current server is not in it, the session and its watches move to another one, and
   * calls in flight reject with `CONNECTIONLOSS`. The chroot may be left out, but cannot change. With `followReconfig`,
   * the members remain as fallbacks.
   */
  updateServerList(hosts: string): Promise<void> {
    return this.#calls.promise("updateServerList", undefined, undefined, CALL_OPTIONS.call, (completion) => {
      const { servers, chroot } = parseConnectString(hosts);
      if (hosts.includes("/") && chroot !== this.#chroot)
        throw badArguments(`the chroot cannot change from ${this.#chroot} to ${chroot}`);
      this.#calls.run(completion, undefined, (cx) => this.#client.updateServers(cx, servers, completion));
      this.#learn(this.#membership?.given(servers));
    });
  }

  /** The identities that the server has authenticated for this connection. */
  whoAmI(options?: CallOptions): Promise<ClientInfo[]> {
    return this.#calls.request("whoAmI", undefined, options, CALL_OPTIONS.call, () => operations.whoAmI());
  }

  /** Reads `/zookeeper/config`, the ensemble's configuration, regardless of the chroot. */
  getConfig(options: WatchOption & AsText): Promise<NodeData<string>>;
  /** As above, with the data as bytes. */
  getConfig(options?: WatchOption): Promise<NodeData<Bytes>>;
  getConfig(options?: WatchOption & EncodingOption): Promise<NodeData<Bytes | string>> {
    return this.#calls.request("getConfig", CONFIG_NODE, options, CALL_OPTIONS.watchData, () =>
      this.#decoded(operations.getConfig(options?.watch), options),
    );
  }

  /**
   * Changes the membership and resolves with the new configuration. Rejects with `RECONFIGDISABLED`,
   * `RECONFIGINPROGRESS`, `NEWCONFIGNOQUORUM` or `BADVERSION`.
   */
  reconfig(options: ReconfigOptions & CallOptions & AsText): Promise<NodeData<string>>;
  /** As above, with the data as bytes. */
  reconfig(options: ReconfigOptions & CallOptions): Promise<NodeData<Bytes>>;
  reconfig(options: ReconfigOptions & CallOptions & EncodingOption): Promise<NodeData<Bytes | string>> {
    return this.#calls.request("reconfig", CONFIG_NODE, options, CALL_OPTIONS.reconfig, () =>
      this.#decoded(operations.reconfig(options), options),
    );
  }

  /**
   * Closes the session after the calls already made, which deletes its ephemeral nodes. While disconnected it resolves
   * at once, and the nodes stay until the session expires. It is safe to call twice. If `signal` aborts first, the client
   * drops its connection without waiting for the server, and this rejects with the signal's reason.
   */
  close(options?: Pick<CallOptions, "signal">): Promise<void> {
    const signal = closingSignalOf("close", options);
    const closed = new Promise<void>((resolve, reject) => {
      if (isFinal(this.state)) return resolve();
      if (!this.over) this.#lifecycle.closing.drain();
      const giveUp = (): void => {
        reject(signal!.reason as Error);
        this.#abandon();
      };
      if (signal?.aborted === true) return giveUp();
      const stop = signal ? this.#calls.aborts.on(signal, giveUp) : undefined;
      this.#host.run((cx) => this.#client.close(cx, { resolve: () => resolve(stop?.()), reject }));
    });
    return closed.then(undefined, rethrowToCaller);
  }

  /** {@link ZooKeeper.close}, for `await using zk = await connect(…)`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #abandon(): void {
    if (!isFinal(this.state)) this.#host.run((cx) => this.#client.abandon(cx));
  }

  #decoded<T>(operation: Operation<unknown>, options: EncodingOption | undefined): Operation<T> {
    return decoded(operation, decoderOf(options?.encoding) ?? this.#toBuffer);
  }

  #create<T>(
    method: string,
    path: string,
    data: Data | undefined,
    options: CreateCallOptions | undefined,
    build: (path: string, data: Data | undefined, options: CreateCallOptions | undefined) => Operation<T>,
  ): Promise<T> {
    const request = (each: () => Operation<T>): Promise<T> =>
      this.#calls.request(method, path, options, CALL_OPTIONS.create, () => {
        const operation = each();
        noteCreate(this, path, data);
        return operation;
      });
    if (!options?.recursive) return request(() => build(path, data, options));
    let operation: Operation<T> | undefined;
    return createWithParents(this, path, options, () =>
      request(() => (operation ??= encodedOnce({ ...build(path, data, options), recursive: true }))),
    );
  }

  async #deleteSubtree(path: string, options: DeleteOptions): Promise<void> {
    requireOptionNames("delete", options, CALL_OPTIONS.delete);
    await deleteSubtree(this, path, { signal: options.signal, version: options.version });
  }

  /** Runs until the client ends. */
  async #followReconfig(membership: Membership): Promise<void> {
    const read: Followed<NodeData<string>>["read"] = (each) => this.getConfig({ ...each, encoding: "utf8" });
    // Every read counts as a change, since `membership` compares the members themselves.
    let reads = 0;
    try {
      for await (const config of this.#follow(CONFIG_NODE, undefined, { read, idOf: () => ++reads })) {
        const servers = membership.configured(config?.data ?? "");
        if (servers === undefined || this.over) continue;
        this.#host.log?.("info", "the members have changed", { servers: servers.join() });
        this.#learn(servers);
      }
    } catch (error) {
      if (!this.over) warnOnce(`The client no longer follows reconfigurations: ${(error as Error).message}`);
    }
  }

  #learn(servers: readonly Address[] | undefined): void {
    if (servers === undefined || this.over) return;
    this.#host.run((cx) => this.#client.updateServers(cx, servers, { resolve() {}, reject() {} }, true));
  }

  #removeWatches(
    path: string,
    type: WatcherType,
    only: { readonly listener: WatchListener } | undefined,
    options: CallOptions | undefined,
  ): Promise<void> {
    return this.#calls.promise<void>(
      only === undefined ? "removeAllWatches" : "removeWatches",
      path,
      options,
      CALL_OPTIONS.call,
      (completion) => {
        requirePath(path);
        requireWatcherType(type, path);
        if (only !== undefined) operations.requireListener(only.listener, path);
        this.#calls.run(completion, path, (cx) =>
          this.#client.removeWatches(cx, path, type, only?.listener, completion),
        );
      },
    );
  }

  #follow<T>(
    path: string,
    signal: AbortSignalLike | undefined,
    followed: Followed<T>,
  ): AsyncIterableIterator<T | null, undefined> {
    return follow(followed, {
      client: this,
      // Refused when the watch has been used up, or the client has ended.
      forget: (watch) => void this.removeWatches(path, watch).catch(() => {}),
      signal,
      onAbort: (f) => (signal === undefined ? () => {} : this.#calls.aborts.on(signal, f)),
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
}
