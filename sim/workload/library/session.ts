/**
 * Wraps one `Client` of core/client and checks it from the caller's side: each call settles once, in order and with its
 * reply (K1), and each state change has a valid cause (K3).
 */
import type { Address, CloseCause, ConnId, Context, Millis } from "../../../core/actor.ts";
import { NO_FACTS } from "../../../core/actor.ts";
import type { Completion } from "../../../core/client/calls.ts";
import { Client } from "../../../core/client/client.ts";
import type { ClientConfig, Credentials } from "../../../core/client/config.ts";
import { ZooKeeperError } from "../../../core/client/errors.ts";
import type { ClientState, WatchListener } from "../../../core/client/events.ts";
import type { Operation } from "../../../core/client/operations.ts";
import { isFinal } from "../../../core/client/events.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { callerPath, callerRequest, fullPath } from "./chroot.ts";
import { explainOutcome } from "./results.ts";
import { credentialsOf } from "../encode.ts";
import type { StepResult } from "../expect.ts";
import {
  EXPECTED_RESULT,
  expectsExpiry,
  expiredResult,
  hasExpectation,
  noteOnSession,
  NO_REPLY,
  unmetExpectation,
} from "../expect.ts";
import type { Call } from "../history.ts";
import type { Request } from "../steps.ts";
import { formatAct } from "../steps.ts";
import { watchOf } from "../watches.ts";
import type { Listener, Observation } from "./caller-log.ts";
import { Listeners } from "./listeners.ts";
import { operationOf } from "./operations.ts";
import { ReadOnlyVisit } from "../read-only-visit.ts";
import type { Settled } from "./retries.ts";
import { Retries } from "./retries.ts";
import { Sockets } from "./sockets.ts";
import { SessionFields } from "./session-fields.ts";
import type { Caller, PendingCall } from "./traffic.ts";
import { Traffic } from "./traffic.ts";
import { pathsOf } from "../history.ts";
import { finding } from "../../base/finding.ts";

/** These are called during an event, so they must not call back into the session. */
export interface SessionObserver {
  onState(state: ClientState): void;
  /** `call` is undefined if the library settled it without a request of its own. */
  onResult(call: Call | undefined): void;
  onEvent(type: number, path: string): void;
}

const LOSSES: ReadonlySet<number> = new Set([Code.CONNECTIONLOSS, Code.SESSIONEXPIRED, Code.REQUESTTIMEOUT]);

export function credentialsFor(user: string): Credentials {
  return { scheme: "digest", auth: encodeUtf8(credentialsOf(user)) };
}

export class LibrarySession {
  readonly client: Client;
  /** The packets of the latest connection attempt. */
  traffic: Traffic | undefined;
  /** The session's id, from the first connection to a server with a quorum on. */
  id: bigint | undefined;
  readonly #caller: Caller;
  /** The chroot; empty for none. */
  readonly #root: string;
  readonly #servers: ReadonlyMap<string, Address>;
  readonly #observer: SessionObserver;
  readonly #log: Observation[] = [];
  readonly #listeners: Listeners;
  readonly #fields: SessionFields;
  readonly #retries: Retries;
  readonly #sockets = new Sockets();
  /** The connect string. */
  #hosts: readonly Address[];
  /** Unsettled calls that are one request each, in order. */
  readonly #pending: PendingCall[] = [];
  /** Unsettled addAuth and removeWatches calls. The library decides what to send for them. */
  readonly #local: PendingCall[] = [];
  #state: ClientState = "connecting";
  #isClosing = false;
  /** A call was rejected with SESSIONEXPIRED that no server sent. */
  #rejectedAsExpired = false;
  #sentAt: Millis = 0;
  #dialledAt: Millis | undefined;
  #receivedAt: Millis = Infinity;

  constructor(
    config: ClientConfig,
    seed: number,
    servers: ReadonlyMap<string, Address>,
    caller: Caller,
    observer: SessionObserver,
  ) {
    this.#caller = caller;
    this.#root = config.chroot === "/" ? "" : config.chroot;
    this.#servers = servers;
    this.#observer = observer;
    this.#listeners = new Listeners(caller, this.#log);
    this.#fields = new SessionFields(
      config,
      (watch) => this.#listeners.has(watch),
      (what) => caller.report("K1", what),
    );
    this.#hosts = config.servers;
    caller.history.callers.push({ client: caller.name, observations: this.#log });
    this.client = new Client(config, seed, {
      stateChanged: (state) => this.#onState(state),
      watchFired: (listener, event) => listener(event),
    });
    this.#retries = new Retries({
      client: this.client,
      root: this.#root,
      submit: (cx, call, operation, each) =>
        this.#send(cx, call, operation, (outcome) =>
          outcome instanceof ZooKeeperError ? each.reject(outcome) : each.resolve(outcome),
        ),
      report: (request, what) => this.#reportCall(request, what),
    });
  }

  get state(): ClientState {
    return this.#state;
  }
  get isClosing(): boolean {
    return this.#isClosing;
  }
  get unsettled(): number {
    return this.#pending.length + this.#local.length;
  }

  get #now(): Millis {
    return this.#fields.now;
  }
  get #isConnected(): boolean {
    return this.#state === "connected" || this.#state === "connectedReadOnly";
  }
  /** When the oldest request in flight reaches its timeout. */
  get #overdueAt(): Millis {
    return this.#isConnected ? this.#fields.overdueAt(this.traffic!.sentAt) : Infinity;
  }

  /** Passes one event or call to the library, records its packets, and checks that no call is left hanging. */
  run(cx: Context, action: (tapped: Context) => void): void {
    this.#fields.now = cx.now;
    this.#dialledAt = undefined;
    const [tapped, before] = [this.#tap(cx), this.#state];
    action(tapped);
    if (this.#state === "connectedReadOnly" && before !== this.#state) this.#visit(tapped);
    this.#retries.resume(tapped);
    this.#checkDeadline();
    const isOver = isFinal(this.#state);
    const isConnected = this.#isConnected;
    const stuck = this.#pending.find(({ sent, queueing }) =>
      sent === undefined
        ? isConnected && (queueing === "ahead" || !this.#retries.isChecking)
        : !isConnected || sent.answered !== Infinity,
    );
    const left = stuck ?? (isOver ? (this.#pending[0] ?? this.#local[0]) : undefined);
    if (left !== undefined) this.#reportCall(left.request, `the call hangs in the state ${this.#state}`);
    if (isOver) this.#listeners.checkAllEnded();
    else if (this.#rejectedAsExpired) this.#caller.report("K3", `got SESSIONEXPIRED in the state ${this.#state}`);
    else if (this.traffic?.isExpired === true) this.#caller.report("K3", "was not told that its session has expired");
    const leak = this.#sockets.explainLeak(this.#state);
    if (leak !== undefined) this.#caller.report("K3", leak);
  }

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    const { traffic } = this;
    const deliver = (): void => this.run(cx, (tapped) => this.client.onReceived(tapped, conn, bytes));
    if (traffic?.conn !== conn) return this.#onOtherConnection(deliver, this.#sockets.findsQuorum(conn, bytes));
    // A server does not renew the session for the packets of a login.
    const isLogin = traffic.connection !== undefined && !this.#isConnected;
    traffic.decoder.received(bytes);
    if (traffic.connection !== undefined && !isLogin) this.#receivedAt = cx.now;
    deliver();
    const logsIn = this.#fields.hasLogin && this.#sockets.open.has(conn);
    if (traffic.connection !== undefined && !traffic.isOver && this.#state === "connecting" && !logsIn)
      this.#caller.report("K3", "leaves its server after a valid packet");
    if (!this.#isConnected) return;
    const watches = traffic.settledWatches;
    if (watches !== undefined) this.#listeners.checkAllSet(watches);
    const { history, name: client } = this.#caller;
    history.onHeard?.({
      client,
      session: this.client.session.id,
      server: traffic.server,
      timeout: this.#fields.timeout,
    });
  }

  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    const isOwn = this.#sockets.open.delete(conn) && conn === this.traffic?.conn;
    const deliver = (): void => this.run(cx, (tapped) => this.client.onClosed(tapped, conn, cause));
    if (isOwn) deliver();
    else this.#onOtherConnection(deliver, false);
  }

  /** The event of an earlier connection, or of one that asks for a quorum, ends the present one only if it finds a quorum. */
  #onOtherConnection(deliver: () => void, findsQuorum: boolean): void {
    const before = this.#state;
    deliver();
    if (findsQuorum) this.#caller.history.modes.add("library finds a quorum from a read-only server");
    if (findsQuorum && this.#state === before)
      this.#caller.report("K3", "stays at a read-only server, but has found a quorum");
    if (!findsQuorum && this.#state !== before)
      this.#caller.report("K3", `went from ${before} to ${this.#state} at an event of another connection`);
  }

  onDeadline(cx: Context): void {
    const [before, wasConnected, { traffic }] = [this.#state, this.#isConnected, this];
    const isOverdue = cx.now >= this.#overdueAt;
    this.run(cx, (tapped) => this.client.onDeadline(tapped));
    if (wasConnected && this.#state !== before && this.#isSilentFor(2)) {
      if (!traffic!.isReadOnly) this.#caller.history.timedOut(traffic!.connection!, cx.now - this.#receivedAt);
    } else if (isOverdue) this.#caller.history.modes.add("library's request times out");
    else if (wasConnected && this.#state === "connecting")
      this.#caller.report("K3", `leaves its server only ${cx.now - this.#receivedAt} ms after a packet`);
    if (this.#state === before && isOverdue)
      this.#caller.report("K3", "keeps a connection on which a request has timed out");
    // Only a session that has been connected to a server with a quorum expires by itself.
    if (this.#state === before && (wasConnected ? this.#isSilentFor(2) : this.id !== undefined && this.#isSilentFor(4)))
      this.#caller.report("K3", `is still ${before} after ${cx.now - this.#receivedAt} ms without a packet`);
  }

  updateServers(cx: Context, servers: readonly Address[]): void {
    this.#hosts = servers;
    this.run(cx, (tapped) => this.client.updateServers(tapped, servers, { resolve() {}, reject() {} }));
  }

  call(cx: Context, request: Request, retry: boolean): void {
    this.run(cx, (tapped) => {
      switch (request.op) {
        case "addAuth":
          return this.#addAuth(tapped, request);
        case "removeWatches": {
          const { only, settled } = this.#listeners.remove(request.path, request.type, request.oldest === true);
          const completion = this.#track(this.#local, { request }, (outcome, sent) => {
            settled(outcome === undefined);
            this.#onResult(request, sent, outcome);
          });
          return this.client.removeWatches(
            tapped,
            callerPath(this.#root, request.path),
            request.type,
            only,
            completion,
          );
        }
        case "closeSession":
          this.#isClosing = true;
          // `close` resolves even if its request fails.
          return this.client.close(
            tapped,
            this.#track(this.#pending, { request }, (_, sent) => this.#onResult(request, sent)),
          );
        default:
          return this.#submit(tapped, request, retry);
      }
    });
  }

  /** The caller drops the session without closing it, so its unsettled calls get no result. */
  abandon(): void {
    const requests = [...this.#pending, ...this.#local].map(({ request }) => request);
    for (const request of new Set([...requests, ...this.#retries.unsettled]))
      this.#endStep(request, { ...NO_REPLY, request });
  }

  #addAuth(cx: Context, request: Request & { readonly op: "addAuth" }): void {
    const caller = this.#caller;
    const { user } = request;
    if (!caller.users.includes(user)) caller.users = [...caller.users, user];
    const completion = this.#track(this.#local, { request }, (outcome, sent) => {
      if (outcome === undefined && !this.#fields.accepted.has(user))
        this.#reportCall(request, "succeeds before a server has accepted it");
      this.#onResult(request, sent, outcome);
    });
    this.client.addCredentials(cx, credentialsFor(user), completion);
  }

  #submit(cx: Context, request: Request, retry: boolean): void {
    let listener: Listener | undefined;
    const onEvent: WatchListener = (given) => {
      const event = typeof given.path === "string" ? { ...given, path: fullPath(this.#root, given.path) } : given;
      if (event.path !== given.path) this.#caller.history.modes.add("event under a chroot");
      const type = this.#listeners.onEvent(listener, event);
      if (type !== undefined) this.#observer.onEvent(type, event.path!);
    };
    const operation = operationOf(callerRequest(this.#root, request), onEvent);
    const settled: Settled = (outcome, sent) => {
      const watch = sent === undefined || sent.answered === Infinity ? undefined : watchOf({ ...sent, request });
      if (watch !== undefined)
        this.#listeners.add((listener = { ...watch, since: sent!.zxid, users: sent!.users }), onEvent);
      this.#onResult(request, sent, outcome);
    };
    if (retry) this.#retries.call(cx, request, operation, settled);
    else this.#send(cx, { request }, operation, settled);
  }

  /** The requests of a visit to a read-only server have known results. */
  #visit(cx: Context): void {
    this.#caller.history.modes.add("library at a read-only server");
    const visit: ReadOnlyVisit = new ReadOnlyVisit((nth, request) =>
      this.#send(
        cx,
        { request },
        operationOf(request, () => {}),
        (_outcome, sent) => {
          const wrong =
            sent === undefined || sent.answered === Infinity ? undefined : visit.onReply(nth, sent.zxid, sent.err);
          if (wrong !== undefined) this.#caller.report("C2", `${wrong} at a read-only server`);
        },
      ),
    );
    this.#caller.history.visited(this.#caller.name, this.traffic!.server);
  }

  /** Submits one request, and checks its outcome. */
  #send(cx: Context, call: PendingCall, operation: Operation<unknown>, settled: Settled): void {
    const completion = this.#track(this.#pending, call, (outcome, sent) => {
      const wrong = explainOutcome(outcome, sent, this.#root, this.#now >= this.#overdueAt);
      if (wrong !== undefined) this.#reportCall(call.request, wrong);
      if (sent === undefined || sent.answered === Infinity)
        this.#rejectedAsExpired ||= outcome instanceof ZooKeeperError && outcome.errno === Code.SESSIONEXPIRED;
      else if (sent.zxid > 0) this.#log.push({ kind: "result", at: sent.answered, zxid: sent.zxid });
      settled(outcome, sent);
    });
    this.client.submit(cx, operation, completion, call.queueing);
  }

  /** Keeps the call in `calls` until it settles. `check` gets its value or its error. */
  #track(calls: PendingCall[], call: PendingCall, check: Settled): Completion<unknown> {
    const { request } = call;
    const waiting = call.queueing === "ahead" ? calls.findIndex((one) => !one.sent && one.queueing !== "ahead") : -1;
    if (waiting < 0) calls.push(call);
    else calls.splice(waiting, 0, call);
    const settle = (outcome: unknown): void => {
      const { sent } = call;
      const at = calls.indexOf(call);
      if (at < 0) return this.#reportCall(request, "the call settles twice");
      if (at > 0 && sent !== undefined) this.#reportCall(request, "the call settles before an earlier one");
      calls.splice(at, 1);
      check(outcome, sent);
    };
    return { resolve: settle, reject: settle };
  }

  /** A step has ended. `outcome` is read for those that have no reply of their own. */
  #onResult(request: Request, sent: Call | undefined, outcome?: unknown): void {
    const err = outcome instanceof ZooKeeperError ? outcome.errno : Code.OK;
    const isAnswered = (request.op === "addAuth" || request.op === "removeWatches") && !LOSSES.has(err);
    const result = sent ?? { ...NO_REPLY, request, ...(isAnswered && { answered: this.#caller.history.now, err }) };
    // The library also rejects with SESSIONEXPIRED when its caller closes it.
    this.#endStep(request, result, err === Code.SESSIONEXPIRED && !this.#isClosing && expectsExpiry(request));
    if (result.answered !== Infinity) this.#observer.onResult(sent);
  }

  #onState(state: ClientState): void {
    const previous = this.#state;
    const wasConnected = this.#isConnected;
    this.#state = state;
    if (wasConnected && !this.#isConnected) this.#caller.history.disconnected(this.#caller.name);
    const wrong = this.#explainState(state, previous);
    if (wrong !== undefined) this.#caller.report("K3", `went from ${previous} to ${state}${wrong}`);
    if (this.#isConnected) this.#sentAt = this.#now;
    if (this.#isConnected && this.#fields.hasLogin) this.#caller.history.modes.add("library logs in with SASL");
    if (state === "connected") this.id = this.client.session.id;
    else this.#log.push({ kind: "disconnected" });
    this.#observer.onState(state);
  }

  #explainState(state: ClientState, previous: ClientState): string | undefined {
    if (state === previous || isFinal(previous)) return "";
    switch (state) {
      case "connecting":
        return undefined;
      case "connected":
      case "connectedReadOnly": {
        const { connection, isReadOnly, loginReplies = 0 } = this.traffic ?? {};
        const session = connection?.session;
        if (session !== this.client.session.id) return ", but no server has accepted its session";
        if (loginReplies > 0) return " before the end of its login";
        if (isReadOnly !== (state === "connectedReadOnly"))
          return `, but its server is ${isReadOnly ? "" : "not "}read-only`;
        return session === (this.id ?? session) ? undefined : " with another session";
      }
      case "expired":
        if (this.traffic?.isExpired === true || this.#isSilentFor(4)) return undefined;
        return `, but no server said so, and one was heard ${this.#now - this.#receivedAt} ms ago`;
      case "closed":
        return this.#isClosing ? undefined : ", but was not closed";
      default:
        return ", which its settings and credentials rule out";
    }
  }

  /** A ping is due after a third of the session timeout, and an attempt has its server's share of it. */
  #checkDeadline(): void {
    const { timeout } = this.#fields;
    const due = this.#isConnected
      ? Math.min(this.#sentAt + timeout / 3, this.#receivedAt + (2 * timeout) / 3, this.#overdueAt)
      : (this.#dialledAt ?? Infinity) + timeout / this.#hosts.length;
    if (!isFinal(this.#state) && this.client.deadline() > Math.floor(due) + 1)
      this.#caller.report(
        "K3",
        `is ${this.#state} with a timeout of ${timeout} ms, and would not act for ${this.client.deadline() - this.#now} ms`,
      );
  }

  /** The library drops a connection after 2/3 of the session timeout without a packet, and the session after 4/3. */
  #isSilentFor(thirds: number): boolean {
    return this.#now - this.#receivedAt >= Math.floor((this.#fields.timeout * thirds) / 3);
  }

  /** The request of `result` is a copy of `step` if the library has sent it in another form. */
  #endStep(step: Request, result: StepResult, isExpired = false): void {
    const { name: client, history, program } = this.#caller;
    const { request, answered } = result;
    history.requests?.onEnded(client, step, result);
    if ("expect" in request && answered === Infinity && !history.calls.some((call) => call.request === request))
      history.unsent.push({ client, request, at: history.now, isExpired });
    if (!hasExpectation(step)) return;
    history.checkedSteps.of(client).add(step);
    let unmet = unmetExpectation({ ...result, request: step }, program);
    if (unmet !== undefined && isExpired) unmet = unmetExpectation(expiredResult(step, history.now), program);
    if (unmet !== undefined)
      this.#caller.report(EXPECTED_RESULT, finding`${unmet}${noteOnSession(request, client, history)}`);
  }

  #reportCall(request: Request, what: string): void {
    const sent = this.#caller.history.calls.findLast((call) => call.request === request);
    const act = { request: sent, paths: pathsOf({ request }), as: formatAct(request) };
    this.#caller.report("K1", finding`${act}, and ${what}`);
  }

  /** A context that records the library's packets. It has only the members that the library uses. */
  #tap(cx: Context): Context {
    const tapped: Pick<Context, "now" | "facts" | "connect" | "send" | "close"> = {
      now: cx.now,
      facts: NO_FACTS,
      connect: (to) => {
        const [server] = [...this.#servers].find(([, address]) => address === to)!;
        const [conn, isProbe] = [cx.connect(to), this.#state === "connectedReadOnly"];
        this.#sockets.onDialled(conn, isProbe);
        if (!isProbe) this.traffic = new Traffic(conn, server, this.#caller, this.#pending, this.#fields);
        this.#dialledAt = cx.now;
        if (!this.#hosts.includes(to)) this.#caller.report("K3", `dials ${server}, which is not in its list`);
        return conn;
      },
      send: (conn, bytes, start, end) => {
        if (this.traffic?.conn === conn) this.traffic.decoder.sent(bytes.subarray(start, end));
        if (this.traffic?.conn === conn) this.#sentAt = cx.now;
        cx.send(conn, bytes, start, end);
      },
      close: (conn) => {
        this.#sockets.open.delete(conn);
        cx.close(conn);
      },
    };
    return tapped as Context;
  }
}
