/**
 * Keeps each connection's requests in order, and applies flow control (Java: ZooKeeperServer.processPacket,
 * CommitProcessor's queues per session). A read is answered at once, unless it must wait ("is parked") behind a write
 * of its connection. Writes go to the pipeline. A `Hold` is a reason to stop parsing a connection's input, and a turn
 * is one iteration of the event loop, whose work is limited.
 */
import type { Context, Millis } from "../../actor.ts";
import { ByteArena } from "../../base/arena.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { Reader } from "../../jute/reader.ts";
import { REQUEST_WORK, TURN_WORK } from "../../limits.ts";
import { isSetWatches } from "../../pipeline/reads.ts";
import type { Reads } from "../../pipeline/reads.ts";
import type { Replies } from "../../pipeline/replies.ts";
import { Request } from "../../pipeline/request.ts";
import type { ServerState } from "../../pipeline/state.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import { Throttle } from "../../pipeline/throttle.ts";
import type { ThrottleSink } from "../../pipeline/throttle.ts";
import { Code } from "../../protocol/codes.ts";
import { OpCode, READS, WRITES } from "../../protocol/op-codes.ts";
import { readReconfigRequest } from "../../protocol/requests.ts";
import type { ClientAuth } from "./auth.ts";
import type { ClientLink, ConnectionControl } from "./connection.ts";
import { Hold } from "./connection.ts";
import type { PortServer } from "./port.ts";
import type { ClientSessions } from "./sessions.ts";
import type { Turns } from "./turns.ts";
import type { Audit } from "../../verify.ts";

/** While a connection has one of these holds, its replies are delayed if possible. */
const NO_REPLIES = Hold.drain | Hold.turn;
/** The zxid of a reply to an unknown opcode (Java: UnimplementedRequestProcessor). */
const ZXID_UNKNOWN = -1 as Zxid;

export class ClientRequests implements ThrottleSink {
  readonly #config: ServerConfig;
  readonly #stats: ServerStats;
  readonly #server: PortServer;
  readonly #replies: Replies;
  readonly #auth: ClientAuth;
  readonly #sessions: ClientSessions;
  readonly #connections: ConnectionControl;
  readonly #turns: Turns;
  readonly #heldBack = new Set<ClientLink>();
  /** Set once the server serves. No connection needs them before. */
  #state!: ServerState;
  #reads!: Reads;
  #throttle: Throttle | undefined;
  #readOnly = false;
  /** This server is a learner, so the leader prepares its writes. */
  #isLearner = false;
  readonly #waitingReader: Reader;
  readonly #arena = new ByteArena();
  #largeBytes = 0;
  readonly #largeRequests = new Map<Request, number>();

  constructor(
    config: ServerConfig,
    auth: ClientAuth,
    server: PortServer,
    stats: ServerStats,
    replies: Replies,
    sessions: ClientSessions,
    connections: ConnectionControl,
    turns: Turns,
  ) {
    this.#config = config;
    this.#auth = auth;
    this.#server = server;
    this.#stats = stats;
    this.#replies = replies;
    this.#sessions = sessions;
    this.#connections = connections;
    this.#turns = turns;
    const lengthMax = Math.min(config.juteMaxBuffer + config.juteMaxBufferExtra, 0x7fff_ffff);
    this.#waitingReader = new Reader(new Uint8Array(0), 0, 0, lengthMax);
  }

  serve(state: ServerState, reads: Reads): void {
    this.#state = state;
    this.#reads = reads;
    this.#throttle = this.#config.requestThrottleLimit > 0 ? new Throttle(state, this) : undefined;
    const { mode } = this.#server;
    this.#readOnly = mode === "read-only";
    this.#isLearner = mode === "follower" || mode === "observer";
  }

  /** Stops serving. Pending requests get no reply. */
  unserve(): void {
    this.#throttle = undefined;
    this.#heldBack.clear();
    this.#largeRequests.clear();
    this.#largeBytes = 0;
    this.#stats.inProcess = 0;
  }

  /** The connection has closed. Queued reads are dropped; writes complete without a reply. */
  forget(link: ClientLink): void {
    this.#heldBack.delete(link);
    for (let i = 0; i < link.parked.length; i++) {
      const request = link.parked.at(i)!;
      if (!request.done && isAnsweredHere(request)) this.#finish(request);
    }
    link.parked.clear();
  }

  deadline(): Millis {
    return this.#throttle?.deadline() ?? Infinity;
  }
  onDeadline(cx: Context): void {
    if (this.#throttle !== undefined && this.#throttle.deadline() <= cx.now) this.resumeHeld(cx);
  }

  // Dispatch

  /** Whether this turn has room for the request. If not, `link` is held. Consumes `reader`, which is at the header. */
  hasTurn(link: ClientLink, reader: Reader, size: number): boolean {
    reader.int();
    const type = reader.int();
    return this.#turns.admit(link, workOf(type, size) + this.#reads.estimate(type, reader));
  }

  /** `reader` stands at the request's header; `size` is the frame's. */
  onRequest(cx: Context, link: ClientLink, reader: Reader, size: number): void {
    const xid = reader.int();
    const type = reader.int();
    if (reader.failed) return this.#connections.close(cx, link, "a request's header is malformed");
    // Requests after closeSession are dropped.
    if (link.tracked!.closing) return;
    if (type === OpCode.auth || type === OpCode.sasl) this.#turns.spend(workOf(type, size));
    if (type === OpCode.auth) return this.#auth.onAuth(cx, link, xid, reader);
    if (type === OpCode.sasl) return this.#auth.onSasl(cx, link, xid, reader);
    // Auth packets do not renew the session: kazoo repeats a failing login until its session expires.
    this.#connections.touch(cx, link);
    if (!this.#auth.enforce(cx, link, xid)) return;
    if (!this.#admitLarge(size)) {
      this.#stats.count("large_requests_rejected");
      this.#state.limits.crossed?.("largeRequestMaxBytes");
      return this.#connections.close(cx, link, "too many large requests are in progress");
    }
    if (!READS.has(type) && !WRITES.has(type) && type !== OpCode.sync && type !== OpCode.closeSession) {
      cx.facts.log("warn", "closed a connection: unknown request type", { remote: link.remote, type });
      this.#reads.refuse(cx, link, xid, type, ZXID_UNKNOWN, Code.UNIMPLEMENTED);
      return this.#connections.close(cx, link, "a request has an unknown type");
    }
    if (this.#throttle !== undefined) {
      if (xid > 0) link.outstanding++;
      const request = this.#copyRequest(cx, link, xid, type, reader);
      this.#noteLarge(request, size);
      setQueued(link, request, REQUEST_WORK + size);
      this.#throttle.push(cx, request);
    } else if (this.#reads.isSliced(type, reader.remaining)) {
      this.#submit(cx, link, xid, type, reader, size);
      this.answerParked(cx, link);
    } else if (READS.has(type) && (link.parked.length === 0 || this.#state.bugs.readsOvertakeWrites)) {
      this.#turns.spend(workOf(type, size) + this.#reads.answer(cx, link, xid, type, reader, cx.now));
    } else this.#submit(cx, link, xid, type, reader, size);
    this.#limitOutstanding(link);
  }

  /** Queues a write, or a read behind a write. */
  #submit(cx: Context, link: ClientLink, xid: number, type: number, reader: Reader, size: number): void {
    if (xid > 0) link.outstanding++;
    if (READS.has(type)) this.#park(cx, link, this.#copyRequest(cx, link, xid, type, reader), size);
    else this.#dispatch(cx, link, new Request(link, link.session, xid, type, cx.now), reader, size);
  }

  /** Passes a write or a sync to the pipeline, or refuses it. */
  #dispatch(cx: Context, link: ClientLink, request: Request, body: Reader, size: number): void {
    const { type } = request;
    if (type === OpCode.closeSession && link.tracked!.local) return this.#endLocal(cx, link, request);
    const refusal = this.#refusalOf(cx, link, type, body);
    if (refusal !== Code.OK) return this.refuse(cx, request, refusal);
    // Upgrading a local session may have made the leader step down, which closes the connection.
    if (link.phase === "closing") return;
    this.#park(cx, link, request, size);
    if (type === OpCode.sync || this.#config.audit !== undefined)
      request.body ??= this.#arena.keep(body.bytes, body.offset, body.end);
    if (type === OpCode.sync) {
      this.#server.submitSync(cx, request);
      return this.#turns.spend(request.done ? workOf(type, size) : 0);
    }
    this.#turns.spend(workOf(type, size));
    if (type === OpCode.closeSession) link.hasAskedToClose = true;
    // On a leader or a standalone server, the prepare stage does this in the same event.
    if (this.#isLearner && type === OpCode.closeSession) this.#state.sessions.setClosing(link.session);
    this.#server.submitWrite(cx, request, body);
  }

  /** The error code with which a write is refused before it gets a zxid, or OK. */
  #refusalOf(cx: Context, link: ClientLink, type: number, body: Reader): number {
    if (this.#readOnly) return Code.NOTREADONLY;
    if (type === OpCode.sync) return Code.OK;
    if (this.#server.refusingWrites) return Code.NOTREADONLY;
    // reconfig is the only request that Java decodes before it assigns a zxid.
    if (type === OpCode.reconfig) {
      const copy = new Reader(body.bytes, body.offset, body.end, body.lengthMax);
      readReconfigRequest(copy);
      if (copy.failed) return Code.MARSHALLINGERROR;
    }
    return link.tracked!.local ? this.#sessions.admitLocal(cx, link, type, body) : Code.OK;
  }

  #endLocal(cx: Context, link: ClientLink, request: Request): void {
    this.#state.sessions.local.setClosing(link.session);
    link.hasAskedToClose = request.ending = true;
    if (this.#mayAnswer(link)) this.#answerHere(cx, link, request);
    else this.#park(cx, link, request, 0);
  }

  #copyRequest(cx: Context, link: ClientLink, xid: number, type: number, reader: Reader): Request {
    const request = new Request(link, link.session, xid, type, cx.now);
    request.body = this.#arena.keep(reader.bytes, reader.offset, reader.end);
    return request;
  }

  /** Queues `request`: later requests of `link` are answered after it. */
  #park(cx: Context, link: ClientLink, request: Request, size: number): void {
    this.#stats.inProcess++;
    link.parked.push(request);
    setQueued(link, request, REQUEST_WORK + size);
    if (!isAnsweredHere(request)) {
      link.inFlight++;
      if (size > link.largestWrite) link.largestWrite = size;
    } else if (request.body !== undefined) {
      request.replyBytes = Math.max(this.#estimate(request), request.type === OpCode.getData ? link.largestWrite : 0);
      link.parkedBytes += request.replyBytes;
    }
    this.#noteLarge(request, size);
    // The client may have stopped reading while the request was in the throttle.
    if ((link.holds & NO_REPLIES) !== 0) this.answerParked(cx, link);
  }

  #estimate({ type, body }: Request): number {
    return body === undefined ? 0 : this.#reads.estimate(type, this.#waitingReader.reset(body, 0, body.length));
  }

  /** A large request counts towards largeRequestMaxBytes while it is in the throttle or in process. */
  #noteLarge(request: Request, size: number): void {
    const { largeRequestThreshold } = this.#config;
    if (largeRequestThreshold < 0 || size <= largeRequestThreshold) return;
    this.#largeRequests.set(request, size);
    this.#largeBytes += size;
  }

  #finish(request: Request): void {
    this.#stats.inProcess--;
    this.#forgetLarge(request);
  }

  #forgetLarge(request: Request): void {
    const size = this.#largeRequests.get(request);
    if (size === undefined) return;
    this.#largeRequests.delete(request);
    this.#largeBytes -= size;
  }

  #admitLarge(size: number): boolean {
    const { largeRequestThreshold, largeRequestMaxBytes } = this.#config;
    if (largeRequestThreshold < 0 || size <= largeRequestThreshold) return true;
    return this.#largeBytes + size <= largeRequestMaxBytes;
  }

  // Answers

  /** A write or a sync has been answered, so the reads behind it on its connection can run. */
  onAnswered(cx: Context, request: Request): void {
    const link = request.origin as ClientLink | undefined;
    if (link === undefined) return;
    this.#finish(request);
    if (link.closed) return;
    if (request.moved) return this.#connections.close(cx, link, "the session has moved to another server");
    if (request.xid > 0) link.outstanding--;
    request.done = true;
    link.inFlight--;
    if (!this.#state.bugs.wakeUpLost || link.parked.length !== 2) this.answerParked(cx, link);
  }

  /** A write will never be durable. Its connection is closed, so that the client treats the outcome as unknown. */
  onLost(cx: Context, request: Request): void {
    const link = request.origin as ClientLink | undefined;
    if (link === undefined) return;
    this.#finish(request);
    if (!link.closed) this.#connections.close(cx, link, "a write cannot become durable");
  }

  /** Answers the queued requests of `link`, up to the first write or sync that is still in the pipeline. */
  answerParked(cx: Context, link: ClientLink): void {
    for (let next = link.parked.peek(); next !== undefined; next = link.parked.peek()) {
      if (link.phase === "closing") return;
      if (isAnsweredHere(next)) {
        // A read with a write behind it cannot wait: it must be answered before that write, and must not see it.
        if (link.inFlight === 0) {
          if (!this.#mayReply(link, next)) return this.#releaseParked(cx, link);
        } else if ((link.holds & Hold.drain) !== 0 && unsent(cx, link) > this.#state.limits.replyQueueMaxBytes) {
          this.#state.limits.crossed?.("replyQueueMaxBytes");
          return this.#closeUnread(cx, link);
        }
        if (!this.#workSlice(link, next)) continue;
        link.parkedBytes -= next.replyBytes;
        if (!next.done) this.#finish(next);
        this.#answerHere(cx, link, next);
      } else if (!next.done) break;
      setQueued(link, next, 0);
      link.parked.shift();
      if (this.#replies.size >= this.#state.limits.replyBatchBytes) this.#connections.flush(cx, link);
    }
    if (link.parked.length === 0) link.largestWrite = 0;
  }

  /** True if `request` is ready for its reply. A slice of a long one takes the rest of the turn. */
  #workSlice(link: ClientLink, request: Request): boolean {
    if (request.refusal !== Code.OK || !this.#reads.isSliced(request.type, request.body?.length ?? 0)) return true;
    this.#turns.spend(workOf(request.type, request.body!.length));
    return this.#reads.workSlice(link, request, this.#waitingReader.lengthMax);
  }

  /** Whether the connection and the turn have room for the reply to a read. If the turn has none, `link` is held. */
  #mayReply(link: ClientLink, read: Request): boolean {
    if ((link.holds & NO_REPLIES) !== 0) return false;
    if (this.#turns.hasRoom) return true;
    return this.#turns.admit(link, workOf(read.type, read.body?.length ?? 0) + this.#estimate(read));
  }

  /** Called when the connection's send queue has drained, or a later turn has room for it. */
  resume(cx: Context, link: ClientLink): void {
    this.answerParked(cx, link);
    if ((link.holds & Hold.outstanding) === 0 || this.#isOverLimit(link)) return;
    this.#heldBack.delete(link);
    link.holds &= ~Hold.outstanding;
  }

  #closeUnread(cx: Context, link: ClientLink): void {
    cx.facts.log("warn", "closed a connection: it does not read its replies", { remote: link.remote });
    this.#connections.close(cx, link, "the client does not read its replies");
  }

  /** Reads blocked by backpressure stop counting as in process, so that they do not throttle other clients. */
  #releaseParked(cx: Context, link: ClientLink): void {
    for (let i = 0; i < link.parked.length; i++) {
      const request = link.parked.at(i)!;
      if (request.done) continue;
      this.#finish(request);
      request.done = true;
      request.readyAfter = cx.now - request.receivedAt;
    }
  }

  #answerHere(cx: Context, link: ClientLink, request: Request): void {
    const { xid, type, body } = request;
    const { slow } = this.#stats;
    if (slow.isSlow(cx.now - request.receivedAt)) slow.request(cx, request, this.#server.mode);
    if (xid > 0) link.outstanding--;
    if (request.refusal !== Code.OK || request.ending) {
      this.#reads.refuse(cx, link, xid, type, this.#state.tree.shownZxid, request.refusal);
      this.#turns.spend(REQUEST_WORK);
      if (request.ending) this.#sessions.endLocal(cx, link);
      return;
    }
    this.#waitingReader.reset(body!, 0, body!.length);
    // An auth packet is handled on arrival, but must not count for a read that was sent before it.
    const { ids } = link;
    link.ids = request.ids;
    const outcome = typeof request.slices === "number" ? request.slices : undefined;
    const size = this.#reads.answer(cx, link, xid, type, this.#waitingReader, request.receivedAt, outcome);
    if (outcome === undefined) this.#turns.spend(workOf(type, body!.length) + size);
    link.ids = ids;
  }

  /** Answers `request` with the error `err`, after the earlier requests of its connection. */
  refuse(cx: Context, request: Request, err: number): void {
    this.#forgetLarge(request);
    const link = request.origin as ClientLink;
    setQueued(link, request, 0);
    if (link.closed || link.phase === "closing") return;
    request.refusal = err;
    if (this.#mayAnswer(link)) this.#answerHere(cx, link, request);
    else this.#park(cx, link, request, 0);
  }

  /** `link` has no queued request and no backpressure. */
  #mayAnswer(link: ClientLink): boolean {
    return link.parked.length === 0 && (link.holds & NO_REPLIES) === 0;
  }

  // Flow control

  /** globalOutstandingLimit: stop reading a connection that has requests in process. */
  #limitOutstanding(link: ClientLink): void {
    if (!this.#isOverLimit(link)) return;
    const { limits } = this.#state;
    if (link.queuedBytes > limits.queuedRequestBytes) limits.crossed?.("queuedRequestBytes");
    else limits.crossed?.(link.parkedBytes > limits.parkedReplyBytes ? "parkedReplyBytes" : "globalOutstandingLimit");
    link.holds |= Hold.outstanding;
    this.#heldBack.add(link);
  }

  /** Large parked reads also stop the parsing, so that no write queues behind them and they can wait for a turn. */
  #isOverLimit(link: ClientLink): boolean {
    const { parkedReplyBytes, queuedRequestBytes } = this.#state.limits;
    if (link.parkedBytes > parkedReplyBytes || link.queuedBytes > queuedRequestBytes) return true;
    return link.outstanding > 0 && this.#inProcess > this.#config.globalOutstandingLimit;
  }

  get #inProcess(): number {
    return Math.max(this.#stats.inProcess, this.#throttle?.length ?? 0);
  }

  /** After requests have left the pipeline. */
  resumeHeld(cx: Context): void {
    this.#throttle?.pump(cx);
    if (this.#heldBack.size === 0) return;
    // Copied, because a released connection may be held again at once.
    const held = [...this.#heldBack];
    for (const link of held) {
      if (this.#isOverLimit(link)) continue;
      this.#heldBack.delete(link);
      this.#connections.release(cx, link, Hold.outstanding);
    }
  }

  // Throttle

  admit(cx: Context, request: Request): void {
    this.#forgetLarge(request);
    const link = request.origin as ClientLink;
    setQueued(link, request, 0);
    // closeSession is never stale (Java: Request.isStale).
    if (link.phase === "closing" || (link.closed && request.type !== OpCode.closeSession)) return;
    // Time in the throttle is not the client's silence (Java: ZooKeeperServer.submitRequestNow).
    if (!link.closed) this.#connections.touch(cx, link);
    const body = request.body!;
    if (this.#reads.isSliced(request.type, body.length)) {
      this.#park(cx, link, request, body.length + 8);
      return this.answerParked(cx, link);
    }
    if (READS.has(request.type)) {
      if (link.parked.length === 0 && this.#mayReply(link, request)) {
        this.#answerHere(cx, link, request);
        this.#connections.applyBackpressure(cx, link);
      } else this.#park(cx, link, request, body.length + 8);
      return;
    }
    // Not the shared reader: under backpressure, parking this write answers the reads before it, which reset that one.
    const reader = new Reader(body, 0, body.length, this.#waitingReader.lengthMax);
    this.#dispatch(cx, link, request, reader, body.length + 8);
  }

  dropStale(cx: Context, request: Request): void {
    this.#stats.count("stale_requests_dropped");
    this.#forgetLarge(request);
    const link = request.origin as ClientLink;
    if (!link.closed) this.#connections.close(cx, link, "a stale request was dropped");
  }

  sessionTimeoutOf(request: Request): Millis {
    return (request.origin as ClientLink).timeout;
  }

  /** `pipeline` has the requests that the server has taken and not answered. */
  verify(audit: Audit, links: ReadonlySet<ClientLink>, pipeline: readonly Request[]): void {
    if (this.#server.serving) this.#reads.verify(audit);
    const throttled = this.#throttle?.verify(audit) ?? [];
    const submitted = new Set(pipeline.filter(({ origin }) => origin !== undefined));
    const inProcess = new Set(submitted);
    for (const link of links) {
      const parked = link.parked.toArray();
      for (const request of parked) if (isAnsweredHere(request) && !request.done) inProcess.add(request);
      if (link.phase !== "closing") this.#verifyLink(audit, link, parked, throttled, submitted);
    }
    audit.equal("the number of requests in process", this.#stats.inProcess, inProcess.size);
    audit.equal(
      "the bytes of large requests",
      this.#largeBytes,
      sumOf(this.#largeRequests.values(), (size) => size),
    );
    for (const request of this.#largeRequests.keys())
      audit.holds(
        inProcess.has(request) || throttled.includes(request),
        "a large request counts only until it is answered",
      );
    for (const link of this.#heldBack) audit.holds(links.has(link), "a connection that is held back is open");
  }

  #verifyLink(
    audit: Audit,
    link: ClientLink,
    parked: readonly Request[],
    throttled: readonly Request[],
    submitted: ReadonlySet<Request>,
  ): void {
    const writes = parked.filter((request) => !isAnsweredHere(request) && !request.done);
    const own = [...parked, ...throttled.filter(({ origin }) => origin === link)];
    const awaited = [...submitted].filter(({ origin, type }) => origin === link && type !== OpCode.createSession);
    audit.sameItems("the writes that a connection waits for", writes, awaited);
    audit.equal("the number of a connection's writes in flight", link.inFlight, writes.length);
    const unanswered = own.filter((request) => request.xid > 0 && (isAnsweredHere(request) || !request.done));
    audit.equal("the number of a connection's outstanding requests", link.outstanding, unanswered.length);
    audit.equal(
      "the bytes of a connection's parked replies",
      link.parkedBytes,
      sumOf(parked, ({ replyBytes }) => replyBytes),
    );
    audit.equal(
      "the bytes of a connection's queued requests",
      link.queuedBytes,
      sumOf(own, ({ queuedBytes }) => queuedBytes),
    );
    audit.equal("whether a connection is held back", link.isHeldFor(Hold.outstanding), this.#heldBack.has(link));
    if (parked.length === 0) audit.equal("the largest write of an idle connection", link.largestWrite, 0);
    else
      audit.holds(
        parked[0] === writes[0] || link.isHeldFor(NO_REPLIES),
        "the first queued request waits for the pipeline or for room",
      );
  }
}

/** The work of a request without its reply. Each entry of a list costs far more than copying its bytes. */
function workOf(type: number, size: number): number {
  const isWatches = isSetWatches(type);
  // A client that restores many watches sends requests of about 128 KiB. Each takes milliseconds, so one fills a turn.
  if (isWatches && size >= TURN_WORK / 16) return REQUEST_WORK + size * 16;
  const isList = isWatches || type === OpCode.multi || type === OpCode.multiRead;
  return REQUEST_WORK + size * (isList ? 8 : 1);
}

function setQueued(link: ClientLink, request: Request, bytes: number): void {
  link.queuedBytes += bytes - request.queuedBytes;
  request.queuedBytes = bytes;
}

function unsent(cx: Context, link: ClientLink): number {
  return cx.queued(link.conn) + (link.backlog?.size ?? 0);
}

export function isRead(type: number): boolean {
  return READS.has(type) || type === OpCode.sync;
}

/** Whether this class answers `request` when it reaches the head of its queue. The pipeline answers the others. */
function isAnsweredHere(request: Request): boolean {
  return request.refusal !== Code.OK || request.ending || READS.has(request.type);
}

function sumOf<T>(items: Iterable<T>, valueOf: (item: T) => number): number {
  let sum = 0;
  for (const item of items) sum += valueOf(item);
  return sum;
}
