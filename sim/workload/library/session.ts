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
import { isFinal } from "../../../core/client/events.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { callerPath, callerRequest, fullPath } from "./chroot.ts";
import { explainOutcome } from "./results.ts";
import { credentialsOf } from "../encode.ts";
import type { StepResult } from "../expect.ts";
import { EXPECTED_RESULT, unmetExpectation } from "../expect.ts";
import type { Call } from "../history.ts";
import type { Request } from "../steps.ts";
import { formatAct } from "../steps.ts";
import { watchOf } from "../watches.ts";
import type { Listener, Observation } from "./caller-log.ts";
import { Listeners } from "./listeners.ts";
import { operationOf } from "./operations.ts";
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

const NO_REPLY = { answered: Infinity, err: Code.OK, body: new Uint8Array(0) };

export function credentialsFor(user: string): Credentials {
  return { scheme: "digest", auth: encodeUtf8(credentialsOf(user)) };
}

export class LibrarySession {
  readonly client: Client;
  /** The packets of the latest connection attempt. */
  traffic: Traffic | undefined;
  /** The session's id, from the first connection on. */
  id: bigint | undefined;
  readonly #caller: Caller;
  /** The chroot; empty for none. */
  readonly #root: string;
  readonly #servers: ReadonlyMap<string, Address>;
  readonly #observer: SessionObserver;
  readonly #log: Observation[] = [];
  readonly #listeners: Listeners;
  readonly #fields: SessionFields;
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
  #now: Millis = 0;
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

  /** Passes one event or call to the library, records its packets, and checks that no call is left hanging. */
  run(cx: Context, action: (tapped: Context) => void): void {
    this.#now = cx.now;
    this.#dialledAt = undefined;
    action(this.#tap(cx));
    this.#checkDeadline();
    const isOver = isFinal(this.#state);
    const isConnected = this.#state === "connected";
    const stuck = this.#pending.find(({ sent }) =>
      sent === undefined ? isConnected : !isConnected || sent.answered !== Infinity,
    );
    const left = stuck ?? (isOver ? (this.#pending[0] ?? this.#local[0]) : undefined);
    if (left !== undefined) this.#reportCall(left.request, `the call hangs in the state ${this.#state}`);
    if (isOver) this.#listeners.checkAllEnded();
    else if (this.#rejectedAsExpired) this.#caller.report("K3", `got SESSIONEXPIRED in the state ${this.#state}`);
    else if (this.traffic?.isExpired === true) this.#caller.report("K3", "was not told that its session has expired");
  }

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    const { traffic } = this;
    if (traffic?.conn === conn) {
      traffic.decoder.received(bytes);
      if (traffic.connection !== undefined) this.#receivedAt = cx.now;
    }
    this.run(cx, (tapped) => this.client.onReceived(tapped, conn, bytes));
    if (traffic?.conn === conn && traffic.connection !== undefined && !traffic.isOver && this.#state === "connecting")
      this.#caller.report("K3", "leaves its server after a valid packet");
    if (traffic?.conn !== conn || this.#state !== "connected") return;
    const watches = traffic.settledWatches;
    if (watches !== undefined) this.#listeners.checkAllSet(watches);
    const { history, name: client } = this.#caller;
    history.onHeard?.({ client, session: this.id!, server: traffic.server, timeout: this.#fields.timeout });
  }

  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.run(cx, (tapped) => this.client.onClosed(tapped, conn, cause));
  }

  onDeadline(cx: Context): void {
    const [before, connection] = [this.#state, this.traffic?.connection];
    this.run(cx, (tapped) => this.client.onDeadline(tapped));
    if (before === "connected" && this.#state !== before && this.#isSilentFor(2))
      this.#caller.history.timedOut(connection!, cx.now - this.#receivedAt);
    else if (before === "connected" && this.#state === "connecting")
      this.#caller.report("K3", `leaves its server only ${cx.now - this.#receivedAt} ms after a packet`);
    if (this.#state === before && this.#isSilentFor(before === "connected" ? 2 : 4))
      this.#caller.report("K3", `is still ${before} after ${cx.now - this.#receivedAt} ms without a packet`);
  }

  updateServers(cx: Context, servers: readonly Address[]): void {
    this.#hosts = servers;
    this.run(cx, (tapped) => this.client.updateServers(tapped, servers, { resolve() {}, reject() {} }));
  }

  call(cx: Context, request: Request): void {
    this.run(cx, (tapped) => {
      switch (request.op) {
        case "addAuth":
          return this.#addAuth(tapped, request);
        case "removeWatches": {
          const { only, settled } = this.#listeners.remove(request.path, request.type, request.oldest === true);
          const completion = this.#track(this.#local, request, (outcome) => settled(outcome === undefined));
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
            this.#track(this.#pending, request, () => {}),
          );
        default:
          return this.#submit(tapped, request);
      }
    });
  }

  /** The caller drops the session without closing it, so its unsettled calls get no result. */
  abandon(): void {
    for (const { request } of [...this.#pending, ...this.#local]) this.#checkExpected({ ...NO_REPLY, request });
  }

  #addAuth(cx: Context, request: Request & { readonly op: "addAuth" }): void {
    const caller = this.#caller;
    const { user } = request;
    if (!caller.users.includes(user)) caller.users = [...caller.users, user];
    const isAccepted = ({ session, request: sent, answered }: Call): boolean =>
      session === this.id && sent.op === "addAuth" && sent.user === user && answered !== Infinity;
    const completion = this.#track(this.#local, request, (outcome) => {
      if (outcome === undefined && !caller.history.calls.some(isAccepted))
        this.#reportCall(request, "succeeds before a server has accepted it");
    });
    this.client.addCredentials(cx, credentialsFor(user), completion);
  }

  #submit(cx: Context, request: Request): void {
    let listener: Listener | undefined;
    const onEvent: WatchListener = (given) => {
      const event = typeof given.path === "string" ? { ...given, path: fullPath(this.#root, given.path) } : given;
      if (event.path !== given.path) this.#caller.history.modes.add("event under a chroot");
      const type = this.#listeners.onEvent(listener, event);
      if (type !== undefined) this.#observer.onEvent(type, event.path!);
    };
    const operation = operationOf(callerRequest(this.#root, request), onEvent);
    const completion = this.#track(this.#pending, request, (outcome, sent) => {
      const wrong = explainOutcome(outcome, sent, this.#root);
      if (wrong !== undefined) this.#reportCall(request, wrong);
      if (sent === undefined || sent.answered === Infinity) {
        this.#rejectedAsExpired ||= outcome instanceof ZooKeeperError && outcome.errno === Code.SESSIONEXPIRED;
        return;
      }
      if (sent.zxid > 0) this.#log.push({ kind: "result", at: sent.answered, zxid: sent.zxid });
      const watch = watchOf({ ...sent, request });
      if (watch !== undefined)
        this.#listeners.add((listener = { ...watch, since: sent.zxid, users: sent.users }), onEvent);
    });
    this.client.submit(cx, operation, completion);
  }

  /** Keeps the call in `calls` until it settles. `check` gets its value or its error. */
  #track(
    calls: PendingCall[],
    request: Request,
    check: (outcome: unknown, sent: Call | undefined) => void,
  ): Completion<unknown> {
    const call: PendingCall = { request };
    calls.push(call);
    const settle = (outcome: unknown): void => {
      const { sent } = call;
      const at = calls.indexOf(call);
      if (at < 0) return this.#reportCall(request, "the call settles twice");
      if (at > 0 && sent !== undefined) this.#reportCall(request, "the call settles before an earlier one");
      calls.splice(at, 1);
      check(outcome, sent);
      const err = outcome instanceof ZooKeeperError ? outcome.errno : Code.OK;
      const isLost = calls === this.#pending || err === Code.CONNECTIONLOSS || err === Code.SESSIONEXPIRED;
      const result = sent ?? { ...NO_REPLY, request, ...(!isLost && { answered: this.#caller.history.now, err }) };
      this.#checkExpected(result);
      if (result.answered !== Infinity) this.#observer.onResult(sent);
    };
    return { resolve: settle, reject: settle };
  }

  #onState(state: ClientState): void {
    const previous = this.#state;
    this.#state = state;
    const wrong = this.#explainState(state, previous);
    if (wrong !== undefined) this.#caller.report("K3", `went from ${previous} to ${state}${wrong}`);
    if (state === "connected") [this.id, this.#sentAt] = [this.client.session.id, this.#now];
    else this.#log.push({ kind: "disconnected" });
    this.#observer.onState(state);
  }

  #explainState(state: ClientState, previous: ClientState): string | undefined {
    if (state === previous || isFinal(previous)) return "";
    switch (state) {
      case "connecting":
        return undefined;
      case "connected": {
        const session = this.traffic?.connection?.session;
        if (session !== this.client.session.id) return ", but no server has accepted its session";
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
    const due =
      this.#state === "connected"
        ? Math.min(this.#sentAt + timeout / 3, this.#receivedAt + (2 * timeout) / 3)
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

  #checkExpected(result: StepResult): void {
    const unmet = unmetExpectation(result);
    if (unmet !== undefined) this.#caller.report(EXPECTED_RESULT, unmet);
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
        this.traffic = new Traffic(cx.connect(to), server, this.#caller, this.#pending, this.#fields);
        this.#dialledAt = cx.now;
        if (!this.#hosts.includes(to)) this.#caller.report("K3", `dials ${server}, which is not in its list`);
        return this.traffic.conn;
      },
      send: (conn, bytes, start, end) => {
        if (this.traffic?.conn === conn) this.traffic.decoder.sent(bytes.subarray(start, end));
        this.#sentAt = cx.now;
        cx.send(conn, bytes, start, end);
      },
      close: (conn) => cx.close(conn),
    };
    return tapped as Context;
  }
}
