/**
 * One client session as an event-driven state machine (Java: ZooKeeper and ClientCnxn). Calls enter through {@link
 * Client.submit}, results leave through their `Completion` callbacks, and states and watch events through a {@link
 * ClientSink}. This file has the connection, its timeouts and reconnection. exchange.ts has requests and replies,
 * and zookeeper.ts adds promises.
 *
 * A call is settled exactly once. A watch always gets an event: for the change, its removal, or the end of the session.
 */
import type { Actor, Address, ConnId, Context, Millis } from "../actor.ts";
import { SESSION_NONE, formatSession } from "../base/ids.ts";
import type { SessionId } from "../base/ids.ts";
import { Prng } from "../base/prng.ts";
import type { Zxid } from "../base/zxid.ts";
import type { Reader } from "../jute/reader.ts";
import { Code } from "../protocol/codes.ts";
import { readConnectResponse } from "../protocol/headers.ts";
import type { Addresses } from "./addresses.ts";
import { Backoff } from "./backoff.ts";
import type { Failure } from "./backoff.ts";
import { IGNORED } from "./calls.ts";
import type { Completion, Queueing } from "./calls.ts";
import type { ClientConfig, Credentials, SessionKey } from "./config.ts";
import { ZooKeeperError } from "./errors.ts";
import type { ClientState, WatchEvent, WatcherType, WatchListener } from "./events.ts";
import { Exchange } from "./exchange.ts";
import { FrameReader } from "./frames.ts";
import { HostList } from "./host-list.ts";
import { LateWrites } from "./late-writes.ts";
import { Login } from "./login.ts";
import { closeSession, keep } from "./operations.ts";
import type { Operation } from "./operations.ts";
import { PASSWORD_NONE, PING } from "./packets.ts";
import { ReadWriteSearch } from "./read-write-search.ts";
import { SessionTimes } from "./session-times.ts";
import type { InContext } from "./host.ts";
import type { Audit } from "../verify.ts";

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
  readonly #sink: ClientSink;
  readonly #backoff: Backoff;
  readonly #hosts: HostList;
  readonly #exchange: Exchange;
  readonly #search: ReadWriteSearch;
  readonly #frames: FrameReader;
  readonly #times: SessionTimes;

  #login: Login | undefined;
  /** Of the latest connection, and of the one whose lost calls are being retried. */
  #lateWrites: LateWrites | undefined;
  #heldFor: LateWrites | undefined;
  #role: ConnectionState = { kind: "new" };
  #state: ClientState = "connecting";
  #session: SessionKey;
  /** The session is new or local to a read-only server: no server with a quorum knows it. */
  #provisional: boolean;
  /** The deadline for the first connection. Infinity once there has been one. */
  #giveUpAt: Millis = Infinity;
  #everConnected = false;
  #refusedHandshakes = 0;
  #lastFailure: string | undefined;
  #closing: Completion<void>[] | undefined;
  #closeBy: Millis = Infinity;
  #haltWhenEnded = false;

  constructor(config: ClientConfig, seed: number, sink: ClientSink) {
    const prng = new Prng(seed);
    this.#config = config;
    this.#sink = sink;
    const isEager = config.delaysFailover !== true;
    this.#backoff = new Backoff(prng.fork("delays"), config.reconnectDelayMax, config.servers.length, isEager);
    this.#hosts = new HostList(config.servers, prng.fork("hosts"));
    this.#search = new ReadWriteSearch(this.#hosts);
    this.#frames = new FrameReader(config.replyBytesMax);
    this.#times = new SessionTimes(config, this.#hosts);
    this.#session = config.session ?? { id: SESSION_NONE, password: PASSWORD_NONE };
    this.#provisional = config.session === undefined;
    this.#exchange = new Exchange(config, {
      hosts: this.#hosts,
      times: this.#times,
      connected: () => (this.#role.kind === "connected" ? this.#role.conn : undefined),
      onReply: (zxid, isTxn) => this.#lateWrites?.onReply(zxid, isTxn),
      lose: (cx, why) => this.#onConnectionLost(cx, why),
      onClosed: (cx) => this.#endClosed(cx),
      onRefused: (cx) => this.#end(cx, "authFailed", Code.AUTHFAILED, "the server refused the credentials"),
      watchFired: (listener, event, context) => sink.watchFired(listener, event, context),
    });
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
  /** @internal From the end of the latest silence to the latest packet; Infinity if there was no silence. */
  get sinceSilence(): Millis {
    return this.#times.sinceSilence;
  }
  /** The highest zxid seen. Unlike Java's, it includes watch events, so a reported change is visible on any server. */
  get lastZxidSeen(): Zxid {
    return this.#exchange.lastZxidSeen;
  }
  /** Copies of the credentials from `addCredentials` that a server has accepted. */
  get addedCredentials(): Credentials[] {
    return this.#exchange.credentials.added();
  }
  get server(): Address | undefined {
    return this.#role.kind === "connected" ? this.#role.server : undefined;
  }

  /** @internal For the host, which resolves names. */
  get addresses(): Addresses {
    return this.#hosts.addresses;
  }
  /** @internal */
  get refusedHandshakes(): number {
    return this.#refusedHandshakes;
  }
  /** @internal */
  forgetZxid(): void {
    if (!this.#everConnected) this.#exchange.forgetZxid();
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

  /** Sends a request, in submission order. `queueing` says how it waits while the client is disconnected. */
  submit<T>(cx: Context, operation: Operation<T>, completion: Completion<T>, queueing: Queueing = "once"): void {
    // A retry belongs to a call that was made before `close`.
    const refusal = queueing === "ahead" && this.#role.kind !== "ended" ? undefined : this.refusal(operation.path);
    if (refusal !== undefined) return completion.reject(refusal);
    this.#exchange.send(cx, operation as Operation<unknown>, completion as Completion<unknown>, queueing);
  }

  /** @internal Sends only the requests that go `ahead`, until `releaseCalls`. A completion may call this. */
  holdCalls(): void {
    this.#exchange.calls.isHeld = true;
    this.#heldFor = this.#lateWrites;
  }

  /** @internal Whether the writes for which calls are held may yet be applied, although a `sync` does not show them. */
  get mayWriteLate(): boolean {
    return this.#heldFor?.arePossible(this.lastZxidSeen) === true;
  }

  /** @internal */
  releaseCalls(cx: Context): void {
    this.#exchange.calls.isHeld = false;
    this.#heldFor = undefined;
    if (this.#role.kind === "connected") this.#exchange.sendWaiting(cx, this.#role.conn);
  }

  /** Resolves when a server has accepted them. They are sent again on every later connection. */
  addCredentials(cx: Context, credentials: Credentials, completion: Completion<void>): void {
    const refusal = this.refusal(undefined);
    if (refusal !== undefined) return completion.reject(refusal);
    if (!this.#exchange.credentials.add(credentials, completion)) return;
    if (this.#role.kind === "connected")
      this.#exchange.transmit(cx, this.#role.conn, this.#exchange.packets.credentials(credentials));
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
    const server = this.#role.kind === "connected" ? this.#exchange.watchServer(cx) : undefined;
    this.#exchange.watching.remove(path, type, listener, server, completion);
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
    this.#exchange.transmit(
      cx,
      conn,
      this.#exchange.packets.connect(this.lastZxidSeen, sessionTimeout, session, readOnly),
    );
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
      this.#exchange.reader.reset(frame, start, end);
      if (this.#role.kind === "handshaking") this.#onConnectResponse(cx);
      else this.#exchange.onPacket(cx, owned);
      return this.#isCurrent(conn);
    });
    if (!this.#isCurrent(conn)) return;
    if (!readable) this.#onConnectionLost(cx, "a packet's length is out of bounds");
    else if (this.#frames.incomplete > 0 && this.#exchange.isOverrun(cx.now, this.#frames.incomplete))
      this.#onConnectionLost(cx, "nodes have grown while a cache read them, and their replies would delay a lock");
  }

  onClosed(cx: Context, conn: ConnId, cause: string, detail?: string): void {
    if (this.#search.owns(conn)) return this.#search.onClosed(cx);
    if (!this.#isCurrent(conn)) return;
    if (this.#role.kind === "handshaking") this.#refusedHandshakes++;
    const why = LOSS_CAUSES[cause] ?? "the server closed the connection";
    const failure = cause === "refused" || cause === "unreachable" || cause === "local" ? "down" : "rejected";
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
        const oldest = this.#config.requestTimeout === Infinity ? undefined : this.#exchange.calls.oldest();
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
    const oldest = this.#exchange.calls.oldest();
    if (oldest !== undefined && cx.now >= oldest.since + this.#config.requestTimeout) {
      this.#exchange.calls.answered(oldest.xid);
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
    if (this.#login !== undefined) return this.#continueLogin(cx, role, this.#exchange.reader);
    const response = readConnectResponse(this.#exchange.reader);
    if (this.#exchange.reader.failed) return this.#onConnectionLost(cx, "the answer to the handshake does not decode");
    if (response.timeOut <= 0) {
      const expired = "the server has expired the session";
      return this.#end(cx, "expired", Code.SESSIONEXPIRED, expired);
    }
    if (!this.#provisional && this.#session.id !== SESSION_NONE && response.sessionId !== this.#session.id) {
      // The ephemeral nodes and the locks belong to the session that was asked for.
      return this.#end(cx, "expired", Code.SESSIONEXPIRED, "the server answered with another session");
    }
    this.#session = { id: response.sessionId, password: keep(response.passwd, false) ?? PASSWORD_NONE };
    this.#lateWrites = new LateWrites(this.addresses.path, this.#provisional);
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
    this.#login = new Login(saslMechanism(this.#hosts.located), response.readOnly);
    this.#continueLogin(cx, role);
  }

  #continueLogin(cx: Context, role: Connection, reply?: Reader): void {
    const login = this.#login!;
    if (reply !== undefined && login.pending) return this.#onConnectionLost(cx, "replies are out of order");
    const step = reply === undefined ? login.step(cx.now) : login.onReply(cx.now, reply);
    if (step === undefined) return;
    if (!("ok" in step)) return this.#exchange.transmit(cx, role.conn, this.#exchange.packets.sasl(step));
    if (!step.ok) return this.#end(cx, "authFailed", Code.AUTHFAILED, `SASL login failed: ${step.reason}`);
    this.#login = undefined;
    this.#onSessionReady(cx, role, login.readOnly);
  }

  #onSessionReady(cx: Context, { conn, server }: Connection, readOnly: boolean): void {
    this.#role = { kind: "connected", conn, server };
    this.#hosts.reached(server);
    const again = this.#everConnected;
    this.#everConnected = true;
    this.#giveUpAt = Infinity;
    this.#exchange.resume(cx, conn);
    if (readOnly) this.#search.start(cx);
    this.#setState(readOnly ? "connectedReadOnly" : "connected", undefined);
    if (again) this.#exchange.watching.notifyGap();
    if (this.#closing !== undefined) this.#sendClose(cx);
  }

  #setState(state: ClientState, error: ZooKeeperError | undefined): void {
    this.#state = state;
    this.#exchange.watching.state = state;
    this.#sink.stateChanged(state, error);
  }

  /** The connection or the attempt has failed. With a `failure` other than `other`, the host has already closed it. */
  #onConnectionLost(cx: Context, why: string, failure: Failure = "other"): void {
    const role = this.#role;
    if (role.kind === "connected") cx.facts.log("warn", "connection lost", { server: role.server, why });
    if (this.#closing !== undefined) return this.#endClosed(cx);
    if (role.kind === "handshaking") this.#heldFor?.onUnanswered(this.addresses.path, failure === "other");
    this.#disconnect(cx, failure !== "other");
    this.#hosts.onFailed(failure, role.kind === "connected");
    const attempted = role.kind !== "connected" && "server" in role ? role.server : undefined;
    // An attempt without delay may come before an election has ended. It must not use up the patience of waiting
    // calls, nor the turn of a server that is up.
    const isExtra = attempted !== undefined && failure !== "other" && this.#backoff.isImmediate;
    if (isExtra && failure === "rejected") this.#hosts.prefer(attempted);
    const until = this.#backoff.next(cx.now, role.kind === "connected" ? "lost" : failure, this.#hosts.knownCount);
    if (role.kind === "connected" && this.#backoff.isImmediate) this.#hosts.skip(role.server);
    this.#role = { kind: "waiting", until: this.#hosts.isUrgentAfter(failure) ? cx.now : until };
    this.#lastFailure = why;
    this.#exchange.calls.failInFlight(Code.CONNECTIONLOSS, why);
    if (role.kind === "connected") this.#setState("connecting", undefined);
    else if (!isExtra) this.#exchange.calls.attemptFailed(why);
    if (attempted !== undefined) this.#sink.attemptFailed?.(attempted, why, this.#hosts.round, isExtra);
  }

  #moveTo(cx: Context, server: Address): void {
    if (this.#role.kind !== "connected") return;
    this.#hosts.prefer(server, "probed");
    // Subject to the backoff: a load balancer may lead to several servers, some without a quorum.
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
    this.#exchange.calls.failInFlight(errno, detail);
    this.#exchange.calls.failUnsent(errno, detail);
    this.#exchange.credentials.fail(error);
    this.#setState(state, error);
    this.#exchange.watching.notifyEnd();
    for (const completion of this.#closing ?? []) completion.resolve();
    this.#closing = undefined;
    if (this.#haltWhenEnded) cx.halt(0, "stop requested");
  }

  #sendClose(cx: Context): void {
    this.#exchange.send(cx, closeSession() as Operation<unknown>, IGNORED, "once");
  }

  /** @internal */
  verify(audit: Audit): void {
    const [{ kind }, state] = [this.#role, this.#state];
    audit.equal("whether the client is connected", state.startsWith("connected"), kind === "connected");
    audit.holds(this.#login === undefined || kind === "handshaking", "a login ends with its handshake");
    audit.equal(
      "whether a quorum is searched for",
      this.#search.deadline() !== Infinity,
      state === "connectedReadOnly",
    );
    audit.holds(!this.#everConnected || this.#giveUpAt === Infinity, "connectTimeout ends with the first connection");
    audit.holds(this.#heldFor === undefined || this.#exchange.calls.isHeld, "late writes matter while calls are held");
    this.#frames.verify(audit, kind === "connected" || kind === "handshaking");
    this.#exchange.verify(audit, state);
  }
}

const LOGIN_TIMED_OUT = "the Kerberos login timed out; check that the KDC answers";
const END_DETAILS: Readonly<Partial<Record<ClientState, string>>> = { closed: "the client is closed" };
const LOSS_CAUSES: Readonly<Record<string, string>> = {
  refused: "the server refused the connection",
  unreachable: "the server cannot be reached",
  reset: "the connection was reset",
  local: "the client cannot connect",
};
