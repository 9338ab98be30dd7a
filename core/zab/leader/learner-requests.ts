/**
 * Handles the packets that a synced learner sends for its clients: forwarded writes and syncs, session revalidations
 * and touches (Java: LearnerHandler.run, cases REQUEST, REVALIDATE and PING; Leader.revalidateSession,
 * LearnerSyncRequest). Writes beyond a learner's bound wait in forwarded-queue.ts. Each method returns a reason if the connection must be closed.
 */
import type { Context, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { invalid } from "../../base/invalid.ts";
import { Reader } from "../../jute/reader.ts";
import type { ServerState } from "../../pipeline/state.ts";
import { Request } from "../../pipeline/request.ts";
import { OpCode, WRITES } from "../../protocol/op-codes.ts";
import type { Touch } from "../../protocol/quorum-packets.ts";
import {
  REQUEST_HEAD_BYTES,
  readRequestHead,
  readRevalidate,
  readTouches,
  writeRevalidateReply,
} from "../../protocol/quorum-packets.ts";
import type { Audit } from "../../verify.ts";
import type { Broadcast } from "./broadcast.ts";
import { ForwardedQueue } from "./forwarded-queue.ts";
import type { LearnerLink } from "./learner-link.ts";
import type { LearnerTable } from "./learner-table.ts";
import { awaitsEarlierAnswers, revalidationWaits } from "./revalidation.ts";

const NO_BYTES = new Uint8Array(0);

export class LearnerRequests {
  readonly #state: ServerState;
  readonly #broadcast: Broadcast;
  readonly #table: LearnerTable;
  readonly #reader: Reader;
  readonly #queues = new Map<LearnerLink, ForwardedQueue>();

  constructor(state: ServerState, broadcast: Broadcast, table: LearnerTable) {
    this.#state = state;
    this.#broadcast = broadcast;
    this.#table = table;
    const { juteMaxBuffer, juteMaxBufferExtra } = state.config;
    this.#reader = new Reader(NO_BYTES, 0, 0, juteMaxBuffer + juteMaxBufferExtra);
  }

  onRequest(cx: Context, link: LearnerLink): string | undefined {
    const { data, authinfo } = link.stream;
    if (data === null || data.length < REQUEST_HEAD_BYTES) return invalid(cx, "message", "its request is cut short");
    const body = this.#reader.reset(data, 0, data.length);
    const { session, cxid, type } = readRequestHead(body);
    const request = new Request(undefined, session, cxid, type, cx.now);
    request.ids = authinfo;
    request.owner = link.owner;
    const queue = this.#queueOf(link);
    const isWrite = WRITES.has(type);
    if (queue.isEmpty && !(isWrite && queue.budget.isFull)) {
      if (isWrite) queue.budget.charge(request, data.length);
      return this.submit(cx, link, request, body);
    }
    this.#enqueue(link, request, new Uint8Array(data.subarray(body.offset)));
    this.#state.sessions.heardThrough(link.owner, session, cx.now);
    return undefined;
  }

  #queueOf(link: LearnerLink): ForwardedQueue {
    let queue = this.#queues.get(link);
    if (queue === undefined) this.#queues.set(link, (queue = new ForwardedQueue(this.#state.limits)));
    return queue;
  }

  #enqueue(link: LearnerLink, request: Request, body: Uint8Array): void {
    const queue = this.#queueOf(link);
    const isWrite = WRITES.has(request.type);
    this.#state.limits.crossed?.("forwardedWriteWaits");
    if (isWrite) this.#state.stats.count("write_waits_count");
    const take = (then: Context): string | undefined => {
      if (isWrite) queue.budget.charge(request, REQUEST_HEAD_BYTES + body.length);
      return this.submit(then, link, request, this.#reader.reset(body, 0, body.length));
    };
    queue.push({ session: request.session, isWrite, take });
  }

  /** Takes the requests that have waited for room. `refuse` closes a connection. */
  resume(cx: Context, refuse: (link: LearnerLink, problem: string) => void): void {
    for (const [link, queue] of this.#queues) {
      // A proposal may end the role, and a refusal closes the link.
      while (link.isLive && this.#broadcast.ending === undefined) {
        const next = queue.shiftDue();
        if (next === undefined) break;
        const problem = next.take(cx);
        if (problem !== undefined) refuse(link, problem);
      }
    }
  }

  /** Drops the requests that wait. They have had no effect, and the learner disconnects their clients. */
  forget(link: LearnerLink): void {
    this.#queues.delete(link);
  }

  /** Only planted/zab-requests.ts makes requests wait for a time. */
  deadline(): Millis {
    return Infinity;
  }
  onDeadline(_cx: Context): void {}

  protected submit(cx: Context, link: LearnerLink, request: Request, body: Reader): string | undefined {
    const { session, type } = request;
    switch (type) {
      case OpCode.sync:
        this.#broadcast.barriers.add(cx, { kind: "sync", link });
        return undefined;
      case OpCode.createSession: {
        const timeout = body.int();
        if (body.failed || timeout < 0) return invalid(cx, "message", "it asks for a session without a timeout");
        // Tracked at once, so that the client's next request finds the session before this txn is applied.
        this.#state.sessions.ensure(session, timeout, cx.now);
        this.#state.sessions.setOwner(session, link.owner);
        this.#broadcast.prepare.prepareCreateSession(cx, request, timeout);
        return undefined;
      }
      default:
        this.#broadcast.prepare.prepare(cx, request, body);
        // This must follow `prepare`, which makes this learner the owner of a session that has none.
        if (!this.#state.bugs.requestsNotHeard) this.#state.sessions.heardThrough(link.owner, session, cx.now);
        return undefined;
    }
  }

  onRevalidate(cx: Context, link: LearnerLink): string | undefined {
    const asked = readRevalidate(link.stream.data);
    if (asked === undefined) return invalid(cx, "message", "its REVALIDATE packet cannot be decoded");
    const queue = this.#queueOf(link);
    // Apache's follower needs its answers in order: see revalidation.ts.
    if (queue.has(asked.id) || (!link.isVivarium && !queue.isEmpty))
      queue.push({ session: asked.id, isWrite: false, take: (then) => this.#revalidate(then, link, asked) });
    else this.#revalidate(cx, link, asked);
    return undefined;
  }

  #revalidate(cx: Context, link: LearnerLink, { id, timeout }: Touch): undefined {
    const reopen = ({ now }: Context): boolean =>
      this.#state.sessions.reopen(id, Math.max(0, timeout), link.owner, now);
    const wait = (answer: (then: Context) => void): void =>
      this.#broadcast.barriers.add(cx, { kind: "revalidation", link, session: id, answer });
    if (revalidationWaits(this.#state, id)) {
      // The session may be valid by then, if it was local to another server.
      wait((then) => this.#reply(then, link, id, reopen(then)));
      return undefined;
    }
    // Decided now, because a close that is proposed during the wait may never be committed.
    const valid = reopen(cx);
    if (awaitsEarlierAnswers(link)) wait((then) => this.#reply(then, link, id, valid));
    else this.#reply(cx, link, id, valid);
    return undefined;
  }

  #reply(cx: Context, link: LearnerLink, id: SessionId, valid: boolean): void {
    const w = this.#table.packet();
    this.#state.stats.count("revalidate_count");
    writeRevalidateReply(w, id, valid);
    this.#table.send(cx, link, w);
  }

  onPing(cx: Context, link: LearnerLink): string | undefined {
    const touches = readTouches(link.stream.data);
    if (touches === undefined) return invalid(cx, "message", "its list of sessions is malformed");
    this.#broadcast.barriers.rounds.onAnswer(link, link.stream.zxid);
    const { sessions, bugs } = this.#state;
    if (bugs.touchesIgnored) return undefined;
    const share = bugs.sessionExpiresEarly ? 0.5 : 1;
    for (const { id, timeout } of touches) sessions.touchFromLearner(id, timeout * share, cx.now);
    return undefined;
  }

  verify(audit: Audit, unreleased: readonly Request[]): void {
    for (const [link, queue] of this.#queues) {
      audit.holds(link.isLive, "only a connected learner has forwarded requests that wait");
      queue.verify(audit);
      // planted/zab-requests.ts has a queue of its own.
      if (this.deadline() !== Infinity) continue;
      audit.equal("the bytes of a learner's writes in flight", queue.budget.bytes, queue.budget.bytesOf(unreleased));
    }
  }
}
