/**
 * Records the packets of one library connection in the clients' history, as `SimClient` records its own. The caller
 * sees no xids and no zxids, and the history checkers need them. It reports requests that the caller did not make
 * (invariant K1), replies out of order (C2) and a decreasing zxid (C3).
 */
import type { Queueing } from "../../../core/client/calls.ts";
import type { ConnId, Millis } from "../../../core/actor.ts";
import { SESSION_NONE } from "../../../core/base/ids.ts";
import type { Reader } from "../../../core/jute/reader.ts";
import { decodeUtf8 } from "../../../core/jute/utf8.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { readAuthPacket, Xids } from "../../../core/protocol/headers.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import {
  readSetWatches2Request,
  readSetWatchesRequest,
  readWatchTypeRequest,
  WatcherType,
} from "../../../core/protocol/requests.ts";
import { SASL_LOGIN, typeOf, writeBody } from "../encode.ts";
import type { Call, Connection, KeepAlive, Rearmed } from "../history.ts";
import { ClientHistory } from "../history.ts";
import type { Program } from "../program.ts";
import type { Request } from "../steps.ts";
import { formatAct, WATCHER_TYPES } from "../steps.ts";
import { ServerWatches } from "./server-watches.ts";
import type { SessionFields } from "./session-fields.ts";
import { ClientDecoder } from "../../wire/client-decoder.ts";
import type { ClientPackets } from "../../wire/client-decoder.ts";
import type {
  ConnectRequest,
  ConnectResponse,
  ReplyHeader,
  RequestHeader,
  WatcherEvent,
} from "../../../core/protocol/headers.ts";
import type { Finding } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";
import type { InvariantId } from "../../base/invariants.ts";

export interface PendingCall {
  readonly request: Request;
  readonly queueing?: Queueing;
  /** The lost request of which it is a retry. */
  readonly repeats?: Call | undefined;
  sent?: Call;
}

/** The client's state that outlives a session. */
export interface Caller {
  readonly name: string;
  readonly history: ClientHistory;
  readonly program: Program;
  /** The users that the caller has authenticated as, even if the library has not told the server. */
  users: readonly string[];
  lastZxid: number;
  /** Reports a violation, with the client's name as a prefix. */
  report(invariant: InvariantId, found: Finding | string): void;
}

const scratch = new Writer();
/** A login with DIGEST-MD5 has two requests. */
const LOGIN_REPLIES = 2;

export class Traffic implements ClientPackets {
  readonly conn: ConnId;
  readonly server: string;
  readonly decoder: ClientDecoder = new ClientDecoder(this);
  /** Set once the server has accepted the session. */
  connection: Connection | undefined;
  #watches: ServerWatches | undefined;
  isExpired = false;
  /** The library must end the connection, and reads no further. */
  isOver = false;
  /** The server may lack committed txns or have uncommitted ones, so the run's history does not get its replies. */
  isReadOnly = false;
  /** The replies that the SASL login still needs. */
  loginReplies: number;
  /** When each unanswered request was sent, on the client's clock. Pings and credentials do not count. */
  readonly sentAt: Millis[] = [];
  #history: ClientHistory;
  #resume: KeepAlive | undefined;
  readonly #pings: KeepAlive[] = [];
  readonly #auths: Call[] = [];
  readonly #inFlight: (
    | Call
    | { readonly watches: Rearmed; readonly keepAlive: KeepAlive; readonly users: readonly string[] }
  )[] = [];
  readonly #caller: Caller;
  readonly #fields: SessionFields;
  readonly #pending: readonly PendingCall[];

  /** `pending`: the calls that the library must send, in order. The session keeps the list current. */
  constructor(conn: ConnId, server: string, caller: Caller, pending: readonly PendingCall[], fields: SessionFields) {
    this.#fields = fields;
    this.conn = conn;
    this.server = server;
    this.#caller = caller;
    this.#pending = pending;
    this.#history = caller.history;
    this.loginReplies = fields.hasLogin ? LOGIN_REPLIES : 0;
  }

  /** The server's watches, unless a request is in flight that may change them. */
  get settledWatches(): ServerWatches | undefined {
    const changesWatches = this.#inFlight.some((one) => "watches" in one || one.request.op === "removeWatches");
    return changesWatches || this.isOver ? undefined : this.#watches;
  }

  request({ xid, type }: RequestHeader, r: Reader): void {
    const { connection, server } = this;
    if (connection === undefined) return this.#caller.report("K1", "sent a request before its session was established");
    if ((type === OpCode.sasl) !== this.loginReplies > 0)
      return this.#caller.report(
        "K1",
        `sent a request of type ${type} ${type === OpCode.sasl ? "after" : "before"} its login`,
      );
    if (type === OpCode.sasl) return;
    const [history, { users }] = [this.#history, this.#caller];
    const identities = this.#fields.hasLogin ? [SASL_LOGIN, ...users] : users;
    const ask = (request: Request): Call => history.ask(connection, xid, type, request, identities);
    if (type !== OpCode.ping && type !== OpCode.auth) {
      this.#fields.sends(xid, users);
      this.sentAt.push(this.#fields.now);
    }
    switch (type) {
      case OpCode.ping:
        return void this.#pings.push(history.keepAlive("ping", connection.session, server));
      case OpCode.auth: {
        const auth = readAuthPacket(r).auth!;
        const user = decodeUtf8(auth, 0, auth.length).split(":")[0]!;
        this.#fields.authenticates(user);
        return void this.#auths.push(ask({ op: "addAuth", user }));
      }
      case OpCode.setWatches:
      case OpCode.setWatches2: {
        if (this.#inFlight.some((one) => "watches" in one)) history.modes.add("library's watches in several packets");
        const keepAlive = history.keepAlive("setWatches", connection.session, server);
        const watches = readRearmed(type, r);
        this.#fields.rewatches(watches);
        return void this.#inFlight.push({ watches, keepAlive, users: identities });
      }
      // The library decides which removals the server has to know of.
      case OpCode.removeWatches: {
        const { path, type: code } = readWatchTypeRequest(r);
        const name = WATCHER_TYPES.find((one) => WatcherType[one] === code)!;
        return void this.#inFlight.push(ask({ op: "removeWatches", path: path!, type: name }));
      }
      default: {
        const next = this.#pending.find(({ sent }) => sent === undefined);
        const request = next && asSent(next.request, type, r.bytes.subarray(r.offset, r.end));
        if (next !== undefined && request !== undefined) {
          if (next.repeats !== undefined) history.retry(next.repeats);
          history.requests?.onSent(this.#caller.name, next.request);
          return void this.#inFlight.push((next.sent = ask(request)));
        }
        const due = next === undefined ? "no call is waiting" : `its next call ${formatAct(next.request)}`;
        this.#caller.report("K1", `sent another request (type ${type}, xid ${xid}) although ${due}`);
      }
    }
  }

  connectRequest(request: ConnectRequest): void {
    const session = request.sessionId;
    this.#fields.connects(request);
    const { history } = this.#caller;
    if (session === SESSION_NONE) return;
    if (!history.resumed.has(session)) history.resumed.set(session, history.now);
    this.#resume = history.keepAlive("resume", session, this.server);
  }

  connectResponse(response: ConnectResponse): void {
    const { timeOut, sessionId } = response;
    const { history, name } = this.#caller;
    this.isOver = this.isExpired = timeOut <= 0;
    if (this.isExpired) return;
    this.#fields.granted(response);
    if (this.#resume !== undefined) this.#resume.answered = history.now;
    this.isReadOnly = response.readOnly;
    if (this.isReadOnly)
      this.#history = new ClientHistory(
        () => history.now,
        () => 0,
      );
    this.connection = this.#history.connected(name, sessionId, this.server);
    this.#watches = new ServerWatches(this.connection);
  }

  notification({ type, path }: WatcherEvent, { zxid }: ReplyHeader): void {
    if (this.isOver) return;
    this.#fields.received(zxid, false);
    this.connection!.heard.push({ kind: "event", at: this.#caller.history.now, zxid, type, path: path ?? "" });
  }

  reply({ xid, zxid, err }: ReplyHeader, r: Reader): void {
    if (this.isOver) return;
    const { heard } = this.connection!;
    const caller = this.#caller;
    const at = caller.history.now;
    if (this.loginReplies > 0) {
      if (err !== Code.OK) caller.report("K1", `has its valid login refused with the code ${err}`);
      return void this.loginReplies--;
    }
    if (xid === Xids.ping) {
      const ping = this.#pings.shift();
      if (ping !== undefined) ping.answered = at;
      this.#history.pingAnswered(this.connection!, zxid);
      return;
    }
    const sent = (xid === Xids.auth ? this.#auths : this.#inFlight).shift();
    if (xid !== Xids.auth) this.sentAt.shift();
    const due = sent !== undefined && "watches" in sent ? Xids.setWatches : sent?.xid;
    if (sent === undefined || due !== xid) return caller.report("C2", `got a reply to xid ${xid} instead of ${due}`);
    if (zxid > 0 && zxid < caller.lastZxid)
      caller.report("C3", finding`got a reply with zxid ${{ zxid }} after zxid ${{ zxid: caller.lastZxid }}`);
    caller.lastZxid = Math.max(caller.lastZxid, zxid);
    this.#fields.received(zxid, xid > 0);
    if ("watches" in sent) {
      sent.keepAlive.answered = at;
      const login = this.#fields.hasLogin && { login: SASL_LOGIN };
      if (err === Code.OK)
        heard.push({ kind: "rearmed", at, zxid, watches: sent.watches, users: sent.users, ...login });
      else this.isOver = true;
      return;
    }
    if (sent.request.op === "addAuth") this.#fields.accepted.add(sent.request.user);
    this.#history.answer(sent, zxid, err, r.bytes.slice(r.offset, r.end));
    heard.push({ kind: "reply", at, zxid, call: sent });
    this.isOver = sent.request.op === "closeSession";
  }
}

/** The request that `body` encodes, if it is `request`. The library leaves out a watch that a persistent one covers. */
function asSent(request: Request, type: number, body: Uint8Array): Request | undefined {
  if (typeOf(request) !== type) return undefined;
  writeBody(scratch.clear(), request);
  if (scratch.length === body.length && body.every((byte, i) => byte === scratch.bytes[i])) return request;
  return "watch" in request && request.watch ? asSent({ ...request, watch: false }, type, body) : undefined;
}

function readRearmed(type: number, r: Reader): Rearmed {
  const request =
    type === OpCode.setWatches2
      ? readSetWatches2Request(r)
      : { ...readSetWatchesRequest(r), persistentWatches: [], persistentRecursiveWatches: [] };
  return {
    seen: request.relativeZxid,
    data: request.dataWatches as string[],
    exist: request.existWatches as string[],
    child: request.childWatches as string[],
    persistent: request.persistentWatches as string[],
    recursive: request.persistentRecursiveWatches as string[],
  };
}
