/**
 * One client session as an event-driven state machine (Java: ZooKeeper and ClientCnxn). Calls enter through {@link
 * Client.submit}, results leave through their `Completion` callbacks, and states and watch events through a {@link
 * ClientSink}. This file has the connection, its timeouts and reconnection; zookeeper.ts adds promises.
 *
 * A call is settled exactly once. A watch always gets an event: for the change, its removal, or the end of the session.
 */
import type { Actor, Address, ConnId, Context, Millis } from "../actor.ts";
import { SESSION_NONE, formatSession } from "../base/ids.ts";
import type { SessionId, Xid } from "../base/ids.ts";
import { Prng } from "../base/prng.ts";
import { ZXID_ZERO } from "../base/zxid.ts";
import type { Zxid } from "../base/zxid.ts";
import { Reader } from "../jute/reader.ts";
import type { Writer } from "../jute/writer.ts";
import { Code } from "../protocol/codes.ts";
import { readConnectResponse, readWatcherEvent, Xids } from "../protocol/headers.ts";
import { OpCode } from "../protocol/op-codes.ts";
import { Backoff } from "./backoff.ts";
import type { Failure } from "./backoff.ts";
import { Calls } from "./calls.ts";
import type { Call, Completion } from "./calls.ts";
import type { ClientConfig, Credentials, SessionKey } from "./config.ts";
import { CredentialStore } from "./credentials.ts";
import { badArguments, ZooKeeperError } from "./errors.ts";
import type { ClientState, WatchEvent, WatcherType, WatchListener } from "./events.ts";
import { FrameReader } from "./frames.ts";
import { HostList } from "./host-list.ts";
import { Login } from "./login.ts";
import { closeSession, keep, removeWatches, setWatches } from "./operations.ts";
import type { Operation, Reply } from "./operations.ts";
import { LENGTH_BYTES, numberPacket, PacketWriter, PASSWORD_NONE, PING } from "./packets.ts";
import { Chroot } from "./paths.ts";
import { ReadWriteSearch } from "./read-write-search.ts";
import { Renewals } from "./renewals.ts";
import { SessionTimes } from "./session-times.ts";
import type { SetWatchesBatch } from "./watches.ts";
import { Watching } from "./watching.ts";
import type { WatchServer } from "./watching.ts";
import type { InContext } from "./host.ts";

/** Receives a {@link Client}'s notifications during an event. Its methods must not throw or call the client. */
export interface ClientSink {
  /** The state changed. `error` gives the reason for a final state. */
  stateChanged(state: ClientState, error: ZooKeeperError | undefined): void;
  /** A watch fired: call `listener` with `event` after the current event. */
  watchFired(listener: WatchListener, event: WatchEvent, context?: InContext): void;
  /** An attempt to connect failed. `servers`: the attempts in a round of all. `isExtra`: it is no part of a round. */
  attemptFailed?(server: Address, why: string, servers: number, isExtra?: boolean): void;
}

type ConnectionState =
  | { readonly kind: "new" }
  | { readonly kind: "waiting"; readonly until: Millis }
  | { readonly kind: "connecting" | "handshaking"; readonly conn: ConnId; readonly server: Address; until: Millis }
  | { readonly kind: "connected"; readonly conn: ConnId; readonly server: Address }
  | { readonly kind: "ended" };

interface Connection {
  readonly conn: ConnId;
  readonly server: Address;
}

/** The session as a state machine without I/O or promises. Applications use {@link ZooKeeper}, which wraps it. */
export class Client implements Actor {
  readonly #config: ClientConfig;
  readonly #root: Chroot;
  readonly #sink: ClientSink;
  readonly #backoff: Backoff;
  readonly #hosts: HostList;
  readonly #calls: Calls = new Calls();
  readonly #watching: Watching;
  readonly #renewals: Renewals = new Renewals();
  readonly #credentials: CredentialStore;
  readonly #search: ReadWriteSearch;
  readonly #frames: FrameReader;
  readonly #times: SessionTimes;
  readonly #reader: Reader = new Reader(new Uint8Array(0));
  readonly #packets: PacketWriter = new PacketWriter();

  readonly #reply: { -readonly [K in keyof Reply]: Reply[K] };

  #login: Login | undefined;
  #role: ConnectionState = { kind: "new" };
  #state: ClientState = "connecting";
  #session: SessionKey;
  /** The session is new or local to a read-only server: no server with a quorum knows it. */
  #provisional: boolean;
  /** The highest zxid in a reply to the application. */
  #lastZxid: Zxid;
  /** The highest zxid in a watch event or a reply to setWatches. */
  #eventZxid: Zxid = ZXID_ZERO;
  /** The deadline for the first connection. Infinity once there has been one. */
  #giveUpAt: Millis = Infinity;
  #everConnected = false;
  #lastFailure: string | undefined;
  #closing: Completion<void>[] | undefined;
  #closeBy: Millis = Infinity;
  #haltWhenEnded = false;

  constructor(config: ClientConfig, seed: number, sink: ClientSink) {
    const prng = new Prng(seed);
    this.#config = config;
    this.#root = new Chroot(config.chroot);
    this.#sink = sink;
    this.#watching = new Watching(
      this.#root,
      (listener, event, context) => sink.watchFired(listener, event, context),
      config.watchBatchCharacters,
    );
    this.#reply = { reader: this.#reader, root: this.#root, owned: false };
    const isEager = config.delaysFailover !== true;
    this.#backoff = new Backoff(prng.fork("delays"), config.reconnectDelayMax, config.servers.length, isEager);
    this.#hosts = new HostList(config.servers, prng.fork("hosts"));
    this.#credentials = new CredentialStore(config.credentials);
    this.#search = new ReadWriteSearch(this.#hosts);
    this.#frames = new FrameReader(config.replyBytesMax);
    this.#times = new SessionTimes(config, this.#hosts);
    this.#session = config.session ?? { id: SESSION_NONE, password: PASSWORD_NONE };
    this.#provisional = config.session === undefined;
    this.#lastZxid = config.lastZxidSeen;
  }

  get state(): ClientState {
    return this.#state;
  }
  /** Id 0 before the first connection. */
  get session(): SessionKey {
    return this.#session;
  }
  /** The negotiated timeout, or the requested one before the first connection. */
  get sessionTimeout(): Millis {
    return this.#times.timeout;
  }
  /** How often the server was silent for so long that the session was in danger. */
  get silences(): number {
    return this.#times.silences;
  }
  /** The highest zxid seen. Unlike Java's, it includes watch events, so a reported change is visible on any server. */
  get lastZxidSeen(): Zxid {
    return newer(this.#eventZxid, this.#lastZxid);
  }
  /** Copies of the credentials from `addCredentials` that a server has accepted. */
  get addedCredentials(): Credentials[] {
    return this.#credentials.added();
  }
  get server(): Address | undefined {
    return this.#role.kind === "connected" ? this.#role.server : undefined;
  }

  /** The client has ended, or is about to: every call is refused. */
  get over(): boolean {
    return this.#role.kind === "ended" || this.#closing !== undefined;
  }

  /** The error for a call after the client has ended. Never CONNECTIONLOSS, so that retry loops stop. */
  refusal(path: string | undefined): ZooKeeperError | undefined {
    if (!this.over) return undefined;
    const errno = this.#state === "authFailed" ? Code.AUTHFAILED : Code.SESSIONEXPIRED;
    const detail = this.#role.kind === "ended" ? END_DETAILS[this.#state] : "the client is closing";
    return new ZooKeeperError(errno, path, detail);
  }

  /** Sends a request, in submission order. While disconnected, it waits until each server has been tried once. */
  submit<T>(cx: Context, operation: Operation<T>, completion: Completion<T>): void {
    const refusal = this.refusal(operation.path);
    if (refusal !== undefined) return completion.reject(refusal);
    this.#send(cx, operation as Operation<unknown>, completion as Completion<unknown>);
  }

  /** Resolves when a server has accepted them. They are sent again on every later connection. */
  addCredentials(cx: Context, credentials: Credentials, completion: Completion<void>): void {
    const refusal = this.refusal(undefined);
    if (refusal !== undefined) return completion.reject(refusal);
    if (!this.#credentials.add(credentials, completion)) return;
    if (this.#role.kind === "connected") this.#transmit(cx, this.#role.conn, this.#packets.credentials(credentials));
  }

  /** Replaces the server list. A connection to a server that is not in it is dropped; the session continues. */
  updateServers(cx: Context, servers: readonly Address[], completion: Completion<void>, isLearned = false): void {
    const refusal = this.refusal(undefined);
    if (refusal !== undefined) return completion.reject(refusal);
    this.#hosts.replace(servers, isLearned);
    const role = this.#role;
    if ("server" in role && !servers.includes(role.server))
      this.#onConnectionLost(cx, "the server was removed from the list");
    completion.resolve();
  }

  /** Removes the watches of `listener`, or of all listeners. Rejects with NOWATCHER if there are none. */
  removeWatches(
    cx: Context,
    path: string,
    type: WatcherType,
    listener: WatchListener | undefined,
    completion: Completion<void>,
  ): void {
    const refusal = this.refusal(path);
    if (refusal !== undefined) return completion.reject(refusal);
    const server = this.#role.kind === "connected" ? this.#watchServer(cx) : undefined;
    this.#watching.remove(path, type, listener, server, completion);
  }

  /** As {@link ZooKeeper.close}. */
  close(cx: Context, completion: Completion<void>): void {
    if (this.#role.kind === "ended") return completion.resolve();
    if (this.#closing !== undefined) {
      this.#closing.push(completion);
      return;
    }
    this.#closing = [completion];
    this.#closeBy = cx.now + this.#times.timeout;
    if (this.#role.kind === "connected") this.#sendClose(cx);
    else if (this.#role.kind !== "handshaking") this.#endClosed(cx);
  }

  /** Ends the client without waiting for a server. Its session is left to expire. */
  abandon(cx: Context): void {
    const role = this.#role;
    if (role.kind === "ended") return;
    if ("conn" in role) cx.close(role.conn, 0);
    this.#role = { kind: "waiting", until: Infinity };
    this.#endClosed(cx);
  }

  onStarted(cx: Context): void {
    // A host may run calls before it starts the actor, and one may have been `close`.
    if (this.#role.kind === "ended") return;
    this.#giveUpAt = cx.now + this.#config.connectTimeout;
    this.#dial(cx);
  }

  onConnected(cx: Context, conn: ConnId): void {
    if (this.#search.owns(conn)) return this.#search.onConnected(cx, conn);
    const role = this.#role;
    if (role.kind !== "connecting" || role.conn !== conn) return;
    this.#role = { kind: "handshaking", conn, server: role.server, until: cx.now + this.#times.attempt };
    const { sessionTimeout, readOnly } = this.#config;
    // A session created by a read-only server cannot be resumed on another server.
    const session = this.#provisional ? undefined : this.#session;
    this.#transmit(cx, conn, this.#packets.connect(this.lastZxidSeen, sessionTimeout, session, readOnly));
  }

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    if (this.#search.owns(conn)) {
      const found = this.#search.onReceived(cx, bytes);
      if (found !== undefined) this.#moveTo(cx, found);
      return;
    }
    if (!this.#isCurrent(conn)) return;
    if (this.#role.kind === "connected") this.#times.heard(cx.now);
    const readable = this.#frames.push(bytes, (frame, start, end, owned) => {
      this.#reader.reset(frame, start, end);
      if (this.#role.kind === "handshaking") this.#onConnectResponse(cx);
      else this.#onPacket(cx, owned);
      return this.#isCurrent(conn);
    });
    if (!readable && this.#isCurrent(conn)) this.#onConnectionLost(cx, "a packet's length is out of bounds");
  }

  onClosed(cx: Context, conn: ConnId, cause: string, detail?: string): void {
    if (this.#search.owns(conn)) return this.#search.onClosed(cx);
    if (!this.#isCurrent(conn)) return;
    const why = LOSS_CAUSES[cause] ?? "the server closed the connection";
    const failure = cause === "refused" || cause === "unreachable" ? "down" : "rejected";
    this.#onConnectionLost(cx, detail === undefined ? why : `${why}: ${detail}`, failure);
  }

  onDeadline(cx: Context): void {
    const role = this.#role;
    if (role.kind === "connected") return this.#onConnectedDeadline(cx, role.conn);
    if (role.kind === "new" || role.kind === "ended") return;
    if (cx.now >= this.#expireAt()) {
      return this.#end(cx, "expired", Code.SESSIONEXPIRED, "no server responded within the session timeout");
    }
    if (cx.now >= this.#giveUpAt || cx.now >= this.#closeBy) {
      if (this.#closing !== undefined) return this.#endClosed(cx);
      const silent = "server" in role ? `${role.server} does not answer` : "no server responds";
      const why = this.#login?.pending ? LOGIN_TIMED_OUT : (this.#lastFailure ?? silent);
      return this.#end(cx, "closed", Code.CONNECTIONLOSS, `no server could be reached in time; ${why}`);
    }
    if (cx.now < role.until) {
      if (role.kind === "handshaking" && cx.now >= this.#pollAt()) this.#continueLogin(cx, role);
    } else if (role.kind === "waiting") this.#dial(cx);
    else this.#onConnectionLost(cx, this.#login?.pending ? LOGIN_TIMED_OUT : `${role.server} did not answer in time`);
  }

  onStopRequested(cx: Context): void {
    this.#haltWhenEnded = true;
    this.close(cx, IGNORED);
    if (this.#role.kind === "ended") cx.halt(0, "stop requested");
  }

  deadline(): Millis {
    const role = this.#role;
    switch (role.kind) {
      case "connected": {
        const oldest = this.#config.requestTimeout === Infinity ? undefined : this.#calls.oldest();
        const request = oldest === undefined ? Infinity : oldest.since + this.#config.requestTimeout;
        return Math.min(this.#times.nextAt, this.#search.deadline(), request, this.#closeBy);
      }
      case "waiting":
      case "connecting":
      case "handshaking":
        return Math.min(role.until, this.#giveUpAt, this.#closeBy, this.#expireAt(), this.#pollAt());
      default:
        return Infinity;
    }
  }

  // A client accepts no connections and keeps nothing on disk.
  onAccepted(): void {}
  onDrained(): void {}
  onDiskDone(): void {}

  #isCurrent(conn: ConnId): boolean {
    const role = this.#role;
    return (
      (role.kind === "connected" || role.kind === "handshaking" || role.kind === "connecting") && role.conn === conn
    );
  }

  #expireAt(): Millis {
    return this.#config.expireLocally && this.#everConnected && !this.#provisional ? this.#times.expireAt : Infinity;
  }

  #pollAt(): Millis {
    return this.#login?.pollAt ?? Infinity;
  }

  #dial(cx: Context): void {
    const server = this.#hosts.next();
    const conn = cx.connect(server);
    this.#role = { kind: "connecting", conn, server, until: cx.now + this.#times.attempt };
  }

  #onConnectedDeadline(cx: Context, conn: ConnId): void {
    if (cx.now >= this.#closeBy) return this.#endClosed(cx);
    if (cx.now >= this.#times.silentAt) return this.#onConnectionLost(cx, "the server stopped responding");
    const oldest = this.#calls.oldest();
    if (oldest !== undefined && cx.now >= oldest.since + this.#config.requestTimeout) {
      this.#calls.answered(oldest.xid);
      oldest.completion.reject(new ZooKeeperError(Code.REQUESTTIMEOUT, oldest.operation.path, undefined, true));
      return this.#onConnectionLost(cx, "a request was not answered in time");
    }
    this.#search.onDeadline(cx);
    if (cx.now >= this.#times.pingAt) {
      cx.send(conn, PING);
      this.#times.sent(cx.now);
    }
  }

  #onConnectResponse(cx: Context): void {
    const role = this.#role;
    if (role.kind !== "handshaking") return;
    if (this.#login !== undefined) return this.#continueLogin(cx, role, this.#reader);
    const response = readConnectResponse(this.#reader);
    if (this.#reader.failed) return this.#onConnectionLost(cx, "the answer to the handshake does not decode");
    if (response.timeOut <= 0) {
      const expired = "the server has expired the session";
      return this.#end(cx, "expired", Code.SESSIONEXPIRED, expired);
    }
    this.#session = { id: response.sessionId, password: keep(response.passwd, false) ?? PASSWORD_NONE };
    if (!response.readOnly) this.#provisional = false;
    this.#times.negotiated(response.timeOut, cx.now);
    this.#backoff.connected(cx.now);
    cx.facts.log("info", "session established", {
      server: role.server,
      session: formatSession(response.sessionId as SessionId),
      timeout: response.timeOut,
    });
    const { saslMechanism } = this.#config;
    if (saslMechanism === undefined) return this.#onSessionReady(cx, role, response.readOnly);
    this.#login = new Login(saslMechanism(role.server), response.readOnly);
    this.#continueLogin(cx, role);
  }

  #continueLogin(cx: Context, role: Connection, reply?: Reader): void {
    const login = this.#login!;
    if (reply !== undefined && login.pending) return this.#onConnectionLost(cx, "replies are out of order");
    const step = reply === undefined ? login.step(cx.now) : login.onReply(cx.now, reply);
    if (step === undefined) return;
    if (!("ok" in step)) return this.#transmit(cx, role.conn, this.#packets.sasl(step));
    if (!step.ok) return this.#end(cx, "authFailed", Code.AUTHFAILED, `SASL login failed: ${step.reason}`);
    this.#login = undefined;
    this.#onSessionReady(cx, role, login.readOnly);
  }

  /** Sends credentials first, since watches and requests need them. Watches precede requests, so no event is late. */
  #onSessionReady(cx: Context, { conn, server }: Connection, readOnly: boolean): void {
    this.#role = { kind: "connected", conn, server };
    this.#hosts.reached(server);
    const again = this.#everConnected;
    this.#everConnected = true;
    this.#giveUpAt = Infinity;
    for (const credentials of this.#credentials.startOver())
      this.#transmit(cx, conn, this.#packets.credentials(credentials));
    const relativeZxid = this.#lastZxid;
    this.#renewals.reset();
    for (const batch of this.#watching.batches()) {
      this.#send(cx, setWatches(relativeZxid, batch), IGNORED, Xids.setWatches);
    }
    for (let call = this.#calls.takeUnsent(); call !== undefined; call = this.#calls.takeUnsent()) {
      this.#sendPostponed(cx, conn, call);
    }
    if (readOnly) this.#search.start(cx);
    this.#setState(readOnly ? "connectedReadOnly" : "connected", undefined);
    if (again) this.#watching.notifyGap();
    if (this.#closing !== undefined) this.#sendClose(cx);
  }

  #onPacket(cx: Context, owned: boolean): void {
    const r = this.#reader;
    const xid = r.int();
    const zxid = r.zxid();
    const err = r.int();
    if (r.failed) return this.#onConnectionLost(cx, "a reply is shorter than its header");
    if (xid === Xids.notification) return this.#onNotification(cx, zxid);
    if (xid === Xids.ping) return;
    if (xid === Xids.auth) return this.#onAuthReply(cx, err);
    const call = this.#calls.answered(xid);
    if (call === undefined) return this.#onConnectionLost(cx, "replies are out of order");
    if (Number.isSafeInteger(zxid)) {
      // Later setWatches requests must still report the changes made since the last zxid that the application saw.
      if (call.xid === Xids.setWatches) this.#eventZxid = newer(this.#eventZxid, zxid);
      else this.#lastZxid = newer(this.#lastZxid, zxid);
    }
    this.#settle(cx, call, err, owned);
  }

  #settle(cx: Context, call: Call, err: number, owned: boolean): void {
    const { operation, completion } = call;
    if (err !== Code.OK) {
      const missing = err === Code.NONODE ? operation.whenMissing : undefined;
      if (missing !== undefined) {
        this.#onWatchSet(cx, call, true);
        completion.resolve(missing.value);
      } else {
        completion.reject(new ZooKeeperError(err, operation.path, causeOf(err, operation)));
      }
      if (call.xid === Xids.setWatches) this.#onConnectionLost(cx, "the server did not set the watches again");
      // A read-only server cannot close a session, so the session is left to expire.
      if (operation.type === OpCode.closeSession) this.#endClosed(cx);
      return;
    }
    this.#reply.owned = owned;
    const value = operation.read(this.#reply);
    if (this.#reader.failed) {
      completion.reject(new ZooKeeperError(Code.MARSHALLINGERROR, operation.path, "the reply does not decode", true));
      return this.#onConnectionLost(cx, "a reply does not decode");
    }
    this.#onWatchSet(cx, call, false);
    if (value instanceof ZooKeeperError) completion.reject(value);
    else completion.resolve(value);
    if (operation.type === OpCode.closeSession) this.#endClosed(cx);
  }

  #onWatchSet(cx: Context, { operation, completion, covered }: Call, nodeMissing: boolean): void {
    const wanted = completion.withdrawn?.() !== true;
    const disturbed = this.#watching.wasSet(operation, nodeMissing, wanted, covered);
    if (disturbed !== undefined) this.#setAgain(cx, disturbed, this.#watching.batches(disturbed));
    else if (!wanted && operation.type === OpCode.addWatch) {
      this.#watching.removeAborted(operation.path!, this.#watchServer(cx));
    } else if (operation.watch?.kind === "child") {
      // On 3.8 a recursive watch that is being set again replaces this child watch, so that is set again too. This
      // waits for the reply: had the call failed, the server would report the missing node as deleted.
      const path = this.#root.toServer(operation.path!);
      if (this.#renewals.displacesChildWatch(path)) this.#setAgain(cx, path, this.#watching.batches(path, ["child"]));
    }
  }

  /** Sets a path's watches again, since a 3.8 server lets one watch replace another. On 3.9 it is needless. */
  #setAgain(cx: Context, serverPath: string, batches: readonly SetWatchesBatch[]): void {
    const seen = this.#lastZxid;
    const reject = (): void => this.#renewals.settled();
    const resolve = (): void => {
      this.#renewals.settled();
      if (this.lastZxidSeen > seen) this.#watching.notifyGap(serverPath);
    };
    for (const batch of batches) {
      this.#renewals.sent(serverPath, batch);
      this.#send(cx, setWatches(seen, batch), { resolve, reject }, Xids.setWatches);
    }
  }

  /** An event's zxid is not used for setWatches, because other events of the same change may have been lost. */
  #onNotification(cx: Context, zxid: Zxid): void {
    const { type, path } = readWatcherEvent(this.#reader);
    if (this.#reader.failed || path === null) return this.#onConnectionLost(cx, "a notification does not decode");
    if (Number.isSafeInteger(zxid)) this.#eventZxid = newer(this.#eventZxid, zxid);
    if (!this.#renewals.isRepeated(type, path, zxid > 0)) this.#watching.notified(type, path, zxid);
  }

  #onAuthReply(cx: Context, err: number): void {
    if (err !== Code.OK) return this.#end(cx, "authFailed", Code.AUTHFAILED, "the server refused the credentials");
    if (!this.#credentials.accepted()) this.#onConnectionLost(cx, "replies are out of order");
  }

  #setState(state: ClientState, error: ZooKeeperError | undefined): void {
    this.#state = state;
    this.#watching.state = state;
    this.#sink.stateChanged(state, error);
  }

  /** The connection or the attempt has failed. With a `failure` other than `other`, the host has already closed it. */
  #onConnectionLost(cx: Context, why: string, failure: Failure = "other"): void {
    const role = this.#role;
    if (role.kind === "connected") cx.facts.log("warn", "connection lost", { server: role.server, why });
    if (this.#closing !== undefined) return this.#endClosed(cx);
    this.#disconnect(cx, failure !== "other");
    const attempted = role.kind !== "connected" && "server" in role ? role.server : undefined;
    // An attempt without delay may come before an election has ended. It must not use up the patience of waiting
    // calls, nor the turn of a server that is up.
    const isExtra = attempted !== undefined && failure !== "other" && this.#backoff.isImmediate;
    if (isExtra && failure === "rejected") this.#hosts.prefer(attempted);
    const until = this.#backoff.next(cx.now, role.kind === "connected" ? "lost" : failure, this.#hosts.knownCount);
    if (role.kind === "connected" && this.#backoff.isImmediate) this.#hosts.skip(role.server);
    this.#role = { kind: "waiting", until: this.#hosts.isUrgentAfter(failure) ? cx.now : until };
    this.#lastFailure = why;
    this.#calls.failInFlight(Code.CONNECTIONLOSS, why);
    if (role.kind === "connected") this.#setState("connecting", undefined);
    else if (!isExtra) this.#calls.attemptFailed(why);
    if (attempted !== undefined) this.#sink.attemptFailed?.(attempted, why, this.#hosts.round, isExtra);
  }

  #moveTo(cx: Context, server: Address): void {
    if (this.#role.kind !== "connected") return;
    this.#hosts.prefer(server);
    // Subject to the backoff: the name may resolve to several servers, some without a quorum.
    this.#onConnectionLost(cx, "another server has a quorum");
  }

  #disconnect(cx: Context, closed: boolean): void {
    const role = this.#role;
    if (!closed && (role.kind === "connected" || role.kind === "connecting" || role.kind === "handshaking")) {
      cx.close(role.conn);
    }
    this.#search.stop(cx);
    this.#frames.reset();
    this.#login?.dispose();
    this.#login = undefined;
  }

  #endClosed(cx: Context): void {
    this.#end(cx, "closed", Code.SESSIONEXPIRED, END_DETAILS.closed);
  }

  #end(cx: Context, state: ClientState, errno: number, detail: string | undefined): void {
    this.#disconnect(cx, false);
    const error = new ZooKeeperError(errno, undefined, detail);
    this.#role = { kind: "ended" };
    this.#calls.failInFlight(errno, detail);
    this.#calls.failUnsent(errno, detail);
    this.#credentials.fail(error);
    this.#setState(state, error);
    this.#watching.notifyEnd();
    for (const completion of this.#closing ?? []) completion.resolve();
    this.#closing = undefined;
    if (this.#haltWhenEnded) cx.halt(0, "stop requested");
  }

  #send(cx: Context, operation: Operation<unknown>, completion: Completion<unknown>, xid?: Xid): void {
    const covered = this.#watching.covers(operation);
    const packet = this.#packets.request(operation, this.#root, covered);
    const length = packet.length - LENGTH_BYTES;
    if (length > this.#config.requestBytesMax && xid !== Xids.setWatches) {
      const limit = `${this.#config.requestBytesMax} (requestBytesMax of clients, jute.maxbuffer of servers)`;
      return completion.reject(badArguments(`the request has ${length} bytes, the limit is ${limit}`, operation.path));
    }
    const frame: Uint8Array | undefined = undefined;
    const attemptsLeft = this.#hosts.round;
    const call: Call = { operation, completion, covered, since: cx.now, xid: 0, frame, attemptsLeft };
    const role = this.#role;
    if (role.kind === "connected") {
      this.#packets.number(this.#calls.sent(call, xid));
      return this.#transmit(cx, role.conn, packet);
    }
    // Encoded now, because the caller may change its buffers before there is a connection.
    call.frame = packet.take();
    this.#calls.postpone(call);
  }

  #sendPostponed(cx: Context, conn: ConnId, call: Call): void {
    // The persistent watch that covered it has been removed meanwhile.
    if (call.covered && !this.#watching.covers(call.operation)) return this.#send(cx, call.operation, call.completion);
    const frame = call.frame!;
    call.frame = undefined;
    call.since = cx.now;
    numberPacket(frame, this.#calls.sent(call));
    cx.send(conn, frame);
    this.#times.sent(cx.now);
  }

  #watchServer(cx: Context): WatchServer {
    return {
      mayWatch: (path) => this.#calls.mayWatch(path),
      forget: (path, serverPath, type, each) => this.#send(cx, removeWatches(path, serverPath, type), each),
      setAgain: (serverPath, batches) => this.#setAgain(cx, serverPath, batches),
    };
  }

  #sendClose(cx: Context): void {
    this.#send(cx, closeSession() as Operation<unknown>, IGNORED);
  }

  #transmit(cx: Context, conn: ConnId, packet: Writer): void {
    cx.send(conn, packet.bytes, 0, packet.length);
    this.#times.sent(cx.now);
  }
}

function newer(a: Zxid, b: Zxid): Zxid {
  return a > b ? a : b;
}

/** What an error code means for this request, if that is more than its name says. */
function causeOf(err: number, { missing, watch }: Operation<unknown>): string | undefined {
  if (err === Code.NONODE) return missing;
  return err === Code.SYSTEMERROR && watch !== undefined ? WATCH_REFUSED : undefined;
}

const IGNORED: Completion<unknown> = { resolve() {}, reject() {} };

const LOGIN_TIMED_OUT = "the Kerberos login timed out; check that the KDC answers";
const WATCH_REFUSED = "the watch was not set; this client may have reached the server's maxWatchesPerConnection";
const END_DETAILS: Readonly<Partial<Record<ClientState, string>>> = { closed: "the client is closed" };
const LOSS_CAUSES: Readonly<Record<string, string>> = {
  refused: "the server refused the connection",
  unreachable: "the server cannot be reached",
  reset: "the connection was reset",
};
