/**
 * A simulated client. It runs its program's steps, keeps its session alive across servers, sets its watches again after
 * a reconnect, and records its requests and replies. It implements the wire protocol itself, so that its history does
 * not depend on core/client. It reports replies out of order (invariant C2), a decreasing zxid (C3) and a wrong expiry
 * (E2).
 */
import type { ConnId, Context, Millis } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import { SESSION_NONE } from "../../core/base/ids.ts";
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Writer } from "../../core/jute/writer.ts";
import {
  readConnectResponse,
  readReplyHeader,
  readWatcherEvent,
  writeConnectRequest,
  writeRequestHeader,
  Xids,
} from "../../core/protocol/headers.ts";
import { Code } from "../../core/protocol/codes.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { ConnectRequest } from "../../core/protocol/headers.ts";
import type { Dialect } from "./dialect.ts";
import { splitWatches } from "./dialect.ts";
import { connectRequestOf, explainAcceptance, modesOf, writeSetWatches } from "./handshake.ts";
import { typeOf, writeBody } from "./encode.ts";
import { EXPECTED_RESULT, expectsExpiry, hasExpectation, noteOnSession, unmetExpectation } from "./expect.ts";
import { ExpiredSession } from "./expired-session.ts";
import type { Call, Connection, KeepAlive, Rearmed } from "./history.ts";
import { FATAL_XID } from "./misbehaviours.ts";
import type { SideConnections } from "./side-connections.ts";
import type { Program } from "./program.ts";
import { ReadOnlyVisit } from "./read-only-visit.ts";
import type { ScenarioClient, ScenarioClientOptions } from "./scenario-client.ts";
import type { Act, MisbehaveStep, Request } from "./steps.ts";
import { ClientWatches } from "./watches.ts";
import type { Finding } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { InvariantId } from "../base/invariants.ts";

export interface SimClientOptions extends ScenarioClientOptions {
  readonly readOnly: boolean;
  readonly dialect?: Dialect | undefined;
  /** The least and the greatest session timeout that the servers grant. Absent: any is accepted. */
  readonly timeouts?: readonly [least: Millis, most: Millis];
}

export const RECONNECT_DELAY: Millis = 30;
const FRAME_MAX = 4 * 1024 * 1024;
const NO_PASSWORD = new Uint8Array(16);

export class SimClient implements ScenarioClient {
  readonly #options: SimClientOptions;
  readonly #frames: FrameBuffer = new FrameBuffer(FRAME_MAX);
  readonly #out: Writer = new Writer();
  readonly #expiredSession: ExpiredSession;
  #program: Program;
  /** This process's clock at the start of the simulation. */
  #origin: Millis = 0;
  #wasStarted = false;
  #watches: ClientWatches = new ClientWatches();
  #users: readonly string[] = [];
  #nextServer: string | undefined;
  #server = "";
  #conn: ConnId | undefined;
  #connection: Connection | undefined;
  /** The session is connected and accepts requests. */
  #ready = false;
  #session: SessionId = SESSION_NONE;
  #password: Uint8Array = NO_PASSWORD;
  /** The session's password before that one. */
  #oldPassword: Uint8Array | undefined;
  #timeout: Millis = 0;
  /** The newest zxid in a reply, and in a watch event. */
  #lastZxid = 0;
  #eventZxid = 0;
  #xid = 0;
  #sent: Call[] = [];
  /** The unanswered setWatches requests, oldest first. */
  #restoringWatches: Rearmed[] = [];
  /** The users when those were sent. */
  #restoringUsers: readonly string[] = [];
  #connectRequest: ConnectRequest | undefined;
  /** The password that the next attempt to resume the session sends. */
  #sends: "present" | "wrong" | "old" = "present";
  /** The session's old password was refused. That is news only if the session turns out to be alive. */
  #wasOldRefused = false;
  /** How often it has forgotten the zxids that it saw. */
  #forgotten = 0;
  /** The unanswered keep-alives on this connection, oldest first. */
  #keepAlives: KeepAlive[] = [];
  /** Set while connected to a read-only server. The program waits meanwhile. */
  #readOnlyCheck: ReadOnlyVisit | undefined;
  #receivedAt: Millis = 0;
  #sentAt: Millis = 0;
  /** When the last packet in its session arrived. */
  #servedAt: Millis = 0;
  #wakeAt: Millis = 0;
  /** The range of the next reconnect delay, before `reconnectDelayMax` caps it. */
  #backoff: Millis = RECONNECT_DELAY;
  answered = 0;
  eventsReceived = 0;
  expired = 0;
  readonly pauseMax: Millis = Infinity;

  constructor(options: SimClientOptions) {
    this.#options = options;
    this.#program = options.program;
    this.#expiredSession = new ExpiredSession(options);
  }

  get session(): SessionId {
    return this.#session;
  }
  get server(): string {
    return this.#server;
  }
  get side(): SideConnections | undefined {
    return this.#options.side;
  }
  get timeout(): Millis {
    return this.#timeout;
  }
  get settled(): boolean {
    return this.#ready && this.#sent.length === 0 && this.#program.done;
  }
  setProgram(program: Program): void {
    this.#program = program;
  }
  wake(cx: Context): void {
    if (this.#conn !== undefined) this.#runDueSteps(cx);
  }

  /** After a restart the client continues its program with a new session. */
  onStarted(cx: Context): void {
    if (this.#wasStarted) {
      this.#expiredSession.isInUse = false;
      this.#forgetSession();
      return this.#onDisconnected(cx, false);
    }
    this.#wasStarted = true;
    this.#origin = cx.now;
    this.#wakeAt = cx.now;
  }
  onAccepted(): void {}
  onDrained(): void {}
  onDiskDone(): void {}
  onStopRequested(cx: Context): void {
    cx.halt(0, "asked to");
  }
  deadline(): Millis {
    return Math.min(this.#wakeAt, Math.ceil(this.#expiredSession.dueAt(this.#program) + this.#origin));
  }

  onConnected(cx: Context): void {
    const { resumed, now } = this.#options.history;
    if (!resumed.has(this.#session)) resumed.set(this.#session, now);
    if (this.#session === SESSION_NONE) this.#sends = "present";
    else if (this.#sends !== "wrong") this.#noteSent("resume");
    const { sessionTimeout, readOnly, dialect = {} } = this.#options;
    const wrong = this.#password.map((byte, i) => (i === 15 ? byte ^ 1 : byte));
    const password = { present: this.#password, wrong, old: this.#oldPassword! }[this.#sends];
    const lastZxid = Math.max(this.#lastZxid, this.#eventZxid);
    this.#connectRequest = connectRequestOf(
      { session: this.#session, password, lastZxid, sessionTimeout, readOnly },
      dialect,
    );
    writeConnectRequest(this.#begin(), this.#connectRequest);
    this.#receivedAt = cx.now;
    this.#finish(cx);
  }

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    if (conn !== this.#conn) return;
    this.#receivedAt = cx.now;
    this.#frames.accept(bytes);
    while (this.#conn === conn && this.#frames.next() === "frame") {
      const { start, end } = this.#frames;
      this.#onFrame(cx, new Reader(this.#frames.bytes, start, end));
    }
    this.#frames.keep();
    if (this.#timeout > 0) this.#servedAt = cx.now;
    const { history, name: client } = this.#options;
    if (this.#timeout > 0)
      history.onHeard?.({ client, session: this.#session, server: this.#server, timeout: this.#timeout });
    this.#runDueSteps(cx);
  }

  onClosed(cx: Context, conn: ConnId): void {
    if (conn === this.#conn) this.#onDisconnected(cx, false);
  }

  onDeadline(cx: Context): void {
    this.#expiredSession.rejectDueSteps(this.#program, cx.now - this.#origin);
    if (this.#conn === undefined) return this.#connect(cx);
    const waits = !this.#ready || this.#sent.length > 0 || this.#sentAt > this.#receivedAt;
    const silence = cx.now - this.#receivedAt;
    if (!waits || silence <= this.#readTimeout) return this.#runDueSteps(cx);
    if (this.#connection !== undefined) this.#options.history.timedOut(this.#connection, silence);
    this.#disconnect(cx);
  }

  /** Two thirds of the session timeout, as in Java's client. */
  get #readTimeout(): Millis {
    return Math.floor(((this.#timeout || this.#options.sessionTimeout) * 2) / 3);
  }

  #connect(cx: Context): void {
    const { servers, prng, readOnly, sessionTimeout } = this.#options;
    // A read-only server resumes no global session. Java's client drops the session after this time, and is then
    // served.
    if (readOnly && this.#session !== SESSION_NONE && cx.now - this.#servedAt > (4 * sessionTimeout) / 3) {
      this.#forgetSession();
      this.#expiredSession.isInUse = true;
      this.#program.onLost?.(true, cx.now - this.#origin);
    }
    this.#server = this.#nextServer ?? [...servers.keys()][prng.below(servers.size)]!;
    this.#nextServer = undefined;
    this.#conn = cx.connect(servers.get(this.#server)!);
    this.#receivedAt = cx.now;
    this.#wakeAt = cx.now + this.#readTimeout + 1;
  }

  /** Runs the steps that are due, and sets the next deadline. */
  #runDueSteps(cx: Context): void {
    const { pipeline, history, name } = this.#options;
    const now = cx.now - this.#origin;
    this.#expiredSession.rejectDueSteps(this.#program, now);
    let step = this.#program.next();
    while (this.#ready && step !== undefined && step.at <= now && this.#sent.length < pipeline) {
      // After a long pause the connection may be closed already. Only a handshake tells whether the session is alive.
      if (expectsExpiry(step) && cx.now - this.#sentAt > this.#timeout) return this.#disconnect(cx);
      this.#expiredSession.isInUse = false;
      this.#program.taken(now);
      history.requests?.onTaken(name, step, now);
      this.#runStep(cx, step);
      step = this.#program.next();
    }
    if (this.#conn === undefined) return;
    // Ping after a third of the timeout without a request.
    const pingAt = this.#sentAt + this.#timeout / 3;
    if (this.#ready && cx.now >= pingAt) this.#ping(cx);
    const waits = !this.#ready || this.#sent.length > 0 || this.#sentAt > this.#receivedAt;
    let next = waits ? this.#receivedAt + this.#readTimeout + 1 : Infinity;
    if (this.#ready) next = Math.min(next, this.#sentAt + this.#timeout / 3);
    if (this.#ready && step !== undefined && this.#sent.length < pipeline) {
      next = Math.min(next, step.at + this.#origin);
    }
    this.#wakeAt = Math.ceil(Math.max(next, cx.now + 1));
  }

  #runStep(cx: Context, act: Act): void {
    switch (act.op) {
      case "reconnect":
        this.#nextServer = this.#options.servers.has(act.to ?? "") ? act.to : undefined;
        this.#disconnect(cx);
        if (act.wrongPassword === true) this.#sends = "wrong";
        else if (act.oldPassword === true && this.#oldPassword !== undefined) this.#sends = "old";
        return;
      case "abandon":
        this.#forgetSession();
        return this.#disconnect(cx);
      case "misbehave":
        return this.#misbehave(cx, act);
      case "backup":
      case "restore":
        return this.#options.admin?.ask(act.op, this.#options.name, this.#server);
      default:
        return this.#request(cx, act);
    }
  }

  #misbehave(cx: Context, step: MisbehaveStep): void {
    const { side } = this.#options;
    if (side === undefined || step.own !== true) return side?.take(cx, step, this.#server);
    this.#options.history.misbehaves(this.#options.name, step.how, this.#server);
    for (const { bytes } of side.fatalPacketsOf(step)) cx.send(this.#conn!, bytes);
    this.#sentAt = cx.now;
    // If the server does not close the connection, the client times out (L8).
    this.#ready = false;
  }

  #request(cx: Context, request: Request): void {
    const type = typeOf(request);
    const xid = request.op === "addAuth" ? Xids.auth : (this.#options.dialect?.firstXid ?? 1) + this.#xid++;
    if (request.op === "addAuth" && !this.#users.includes(request.user)) this.#users = [...this.#users, request.user];
    this.#sent.push(this.#options.history.ask(this.#connection!, xid, type, request, this.#users));
    this.#options.history.requests?.onSent(this.#options.name, request);
    this.#send(cx, xid, request);
    // No request may follow a closeSession.
    if (request.op === "closeSession") this.#ready = false;
  }

  #send(cx: Context, xid: number, request: Request): void {
    const out = this.#begin();
    writeRequestHeader(out, xid, typeOf(request));
    writeBody(out, request);
    this.#finish(cx);
  }

  #onFrame(cx: Context, r: Reader): void {
    if (this.#timeout === 0) return this.#onConnectResponse(cx, r);
    const { xid, zxid, err } = readReplyHeader(r);
    if (xid === Xids.ping) return this.#onPingReply(zxid);
    if (xid === FATAL_XID) return;
    if (this.#readOnlyCheck !== undefined) {
      const wrong = this.#readOnlyCheck.onReply(xid, zxid, err);
      if (wrong !== undefined) this.#report("C2", `${wrong} at a read-only server`);
      return;
    }
    const { history } = this.#options;
    const { heard } = this.#connection!;
    const at = history.now;
    if (xid === Xids.notification) {
      const { type, path } = readWatcherEvent(r);
      heard.push({ kind: "event", at, zxid, type, path: path ?? "" });
      this.eventsReceived++;
      this.#eventZxid = Math.max(this.#eventZxid, zxid);
      this.#watches.onEvent(type, path ?? "");
      return this.#program.onEvent?.(type, path ?? "", cx.now - this.#origin);
    }
    if (xid === Xids.setWatches && this.#restoringWatches.length > 0) {
      // A throttled request has set no watch, so the client starts over.
      if (err === Code.THROTTLEDOP) return this.#disconnect(cx);
      heard.push({ kind: "rearmed", at, zxid, watches: this.#restoringWatches.shift()!, users: this.#restoringUsers });
      this.#noteAnswered("setWatches");
      // The reply says that nothing changed up to this zxid, so no server behind it may serve this client from now on.
      this.#lastZxid = Math.max(this.#lastZxid, zxid);
      return;
    }
    // As in Java, an auth packet is answered at once, ahead of pending requests (limit: auth-order).
    const [call] = this.#sent.splice(xid === Xids.auth ? this.#sent.findIndex((sent) => sent.xid === xid) : 0, 1);
    if (call?.xid !== xid)
      return this.#report(
        "C2",
        finding`got a reply to xid ${{ request: call && { ...call, xid }, as: `${xid}` }} instead of ${call ? { request: call } : "none"}`,
      );
    // A request that fails before it becomes a txn is answered with the server's last zxid, or with none.
    if (zxid > 0 && zxid < this.#lastZxid)
      this.#report("C3", finding`got a reply with zxid ${{ zxid }} after zxid ${{ zxid: this.#lastZxid }}`);
    this.#lastZxid = Math.max(this.#lastZxid, zxid);
    this.answered++;
    history.answer(call, zxid, err, r.bytes.slice(r.offset, r.end));
    heard.push({ kind: "reply", at, zxid, call });
    this.#endStep(call);
    this.#watches.onReply(call);
    this.#program.onReply?.(call, cx.now - this.#origin);
    if (call.request.op !== "closeSession" || err !== 0) return;
    this.#forgetSession();
    this.#disconnect(cx);
  }

  #onConnectResponse(cx: Context, r: Reader): void {
    this.#backoff = RECONNECT_DELAY;
    const response = readConnectResponse(r);
    const { timeOut, sessionId, passwd, readOnly } = response;
    const { history, name, timeouts = [timeOut, timeOut] } = this.#options;
    if (this.#sends === "old" && timeOut <= 0) {
      this.#wasOldRefused = true;
      return this.#disconnect(cx);
    }
    if (this.#sends === "wrong") {
      if (timeOut > 0) this.#report("P1", "resumed its session with a wrong password");
      history.modes.add("wrong password");
      return this.#disconnect(cx);
    }
    if (timeOut <= 0) {
      if (readOnly) this.#report("E2", "had its session expired by a server without a quorum");
      if (this.#session !== SESSION_NONE) {
        this.expired++;
        this.#expiredSession.isInUse = true;
      }
      this.#forgetSession();
      cx.close(this.#conn!);
      return this.#onDisconnected(cx, true);
    }
    const wrong = explainAcceptance(this.#connectRequest!, response, timeouts);
    if (wrong !== undefined) this.#report("P1", wrong);
    for (const mode of modesOf(this.#connectRequest!, response, this.#options.sessionTimeout)) history.modes.add(mode);
    const resumed = this.#session !== SESSION_NONE;
    if (resumed && this.#session !== sessionId) this.#report("C2", "had its session resumed as another one");
    if (readOnly) {
      // A read-only session cannot be resumed, so its id is not kept.
      this.#timeout = timeOut;
      this.#options.history.visited(this.#options.name, this.#server);
      this.#readOnlyCheck = new ReadOnlyVisit((xid, request) => this.#send(cx, xid, request));
      return;
    }
    this.#noteAnswered("resume");
    this.#session = sessionId;
    if (this.#wasOldRefused) history.modes.add("old password refused");
    if (resumed && String(passwd) !== String(this.#password)) this.#oldPassword = this.#password;
    this.#password = passwd === null ? NO_PASSWORD : passwd.slice();
    this.#timeout = timeOut;
    this.#ready = true;
    this.#connection = history.connected(name, sessionId, this.#server, this.#forgotten);
    // Authentication ends with the connection, so client libraries repeat it first.
    for (const user of this.#users) this.#request(cx, { op: "addAuth", user });
    this.#restoreWatches(cx);
    this.#program.onSession?.(sessionId, resumed, cx.now - this.#origin);
  }

  #restoreWatches(cx: Context): void {
    const { dialect = {}, history } = this.#options;
    const { watchesSince, watchesPerPacket = Infinity } = dialect;
    const newest = watchesSince === "event" ? Math.max(this.#lastZxid, this.#eventZxid) : this.#lastZxid;
    const watches = this.#watches.toRearm(watchesSince === "zero" ? 0 : newest);
    if (watches === undefined) return;
    this.#restoringWatches = splitWatches(watches, watchesPerPacket);
    this.#restoringUsers = this.#users;
    for (const packet of this.#restoringWatches) {
      this.#noteSent("setWatches");
      if (writeSetWatches(this.#begin(), packet, dialect) === OpCode.setWatches) history.modes.add("setWatches");
      this.#finish(cx);
    }
    if (this.#restoringWatches.length > 1) history.modes.add("watches in several packets");
    if (watches.seen !== this.#lastZxid)
      history.modes.add(watchesSince === "zero" ? "watches since zxid 0" : "watches since an event");
  }

  #noteSent(kind: KeepAlive["kind"]): void {
    this.#keepAlives.push(this.#options.history.keepAlive(kind, this.#session, this.#server));
  }
  #noteAnswered(kind: KeepAlive["kind"]): void {
    const at = this.#keepAlives.findIndex((one) => one.kind === kind);
    if (at >= 0) this.#keepAlives.splice(at, 1)[0]!.answered = this.#options.history.now;
  }

  #onPingReply(zxid: number): void {
    this.#noteAnswered("ping");
    const connection = this.#readOnlyCheck === undefined ? this.#connection : undefined;
    if (connection !== undefined) this.#options.history.pingAnswered(connection, zxid);
  }

  #ping(cx: Context): void {
    this.#noteSent("ping");
    writeRequestHeader(this.#begin(), Xids.ping, OpCode.ping);
    this.#finish(cx);
  }

  /** Starts a frame. {@link #finish} fills in its length and sends it. */
  #begin(): Writer {
    this.#out.clear();
    this.#out.int(0);
    return this.#out;
  }
  #finish(cx: Context): void {
    this.#out.patchInt(0, this.#out.length - 4);
    cx.send(this.#conn!, this.#out.bytes, 0, this.#out.length);
    this.#sentAt = cx.now;
  }

  #disconnect(cx: Context): void {
    cx.close(this.#conn!);
    this.#onDisconnected(cx, false);
  }

  #onDisconnected(cx: Context, expired: boolean): void {
    if (this.#timeout > 0) this.#options.history.disconnected(this.#options.name);
    this.#conn = undefined;
    this.#connection = undefined;
    this.#ready = false;
    this.#timeout = 0;
    for (const call of this.#sent) this.#endStep(call);
    this.#sent = [];
    this.#keepAlives = [];
    this.#restoringWatches = [];
    this.#sends = "present";
    this.#readOnlyCheck = undefined;
    this.#frames.clear();
    this.#wakeAt = cx.now + this.#nextReconnectDelay();
    this.#program.onLost?.(expired, cx.now - this.#origin);
  }

  #nextReconnectDelay(): Millis {
    const { prng, reconnectDelayMax = RECONNECT_DELAY } = this.#options;
    const range = Math.min(this.#backoff, reconnectDelayMax);
    this.#backoff = 2 * range;
    return prng.below(range);
  }

  #forgetSession(): void {
    this.#session = SESSION_NONE;
    this.#password = NO_PASSWORD;
    this.#oldPassword = undefined;
    this.#wasOldRefused = false;
    this.#xid = 0;
    this.#watches = new ClientWatches();
    if (this.#options.dialect?.forgetsZxid !== true || this.#lastZxid === 0) return;
    this.#lastZxid = this.#eventZxid = 0;
    this.#forgotten++;
    this.#options.history.modes.add("new session from zxid 0");
  }

  #endStep(call: Call): void {
    const { name, history } = this.#options;
    history.requests?.onEnded(name, call.request, call);
    if (!hasExpectation(call.request)) return;
    history.checkedSteps.of(name).add(call.request);
    const unmet = unmetExpectation(call, this.#options.program);
    if (unmet !== undefined)
      this.#report(EXPECTED_RESULT, finding`${unmet}${noteOnSession(call.request, name, history)}`);
  }

  #report(invariant: InvariantId, found: Finding | string): void {
    this.#options.report(invariant, finding`${{ host: this.#options.name }} ${found}`);
  }
}
