/**
 * Forwards a learner's writes, syncs and session revalidations to the leader, and matches the answers to them (Java:
 * Learner.request, FollowerRequestProcessor, CommitProcessor's queue of local writes, Follower.pendingSyncs,
 * LearnerZooKeeperServer.pendingRevalidations).
 *
 * Nothing is sent twice to one leader. If the connection to it breaks, a request's outcome is unknown. The next epoch's
 * history shows it (server/clients/held.ts), or else the client loses its own connection.
 */
import type { Context, Millis } from "../../actor.ts";
import { ByteArena } from "../../base/arena.ts";
import { Deque } from "../../base/deque.ts";
import { formatSession } from "../../base/ids.ts";
import type { SessionId } from "../../base/ids.ts";
import { KeyedMap } from "../../base/keyed-map.ts";
import type { Reader } from "../../jute/reader.ts";
import { Writer } from "../../jute/writer.ts";
import type { InFlight, Request } from "../../pipeline/request.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import { writeRequestPacket, writeRevalidate } from "../../protocol/quorum-packets.ts";
import type { TxnHeader } from "../../protocol/txns.ts";
import type { Audit } from "../../verify.ts";

const NO_BYTES = new Uint8Array(0);

type ValidityAnswer = (cx: Context, valid: boolean) => void;

export class Forwarding {
  /** Where packets for the leader are gathered. */
  readonly #out: Writer;
  /**
   * Forwarded writes that have not been proposed yet, by session. The leader proposes a session's writes in order,
   * including those that fail.
   */
  readonly #writes = new KeyedMap<SessionId, Deque<Request>>();
  /** SYNC carries no id, and answers the oldest. */
  readonly #syncs = new Deque<Request>();
  /** By session, which may have two pending. After a failover there can be one for each client. */
  readonly #validations = new KeyedMap<SessionId, ValidityAnswer[]>();
  readonly #scratch = new Writer(4);
  readonly #arena = new ByteArena();

  constructor(out: Writer) {
    this.#out = out;
  }

  /** `body` is valid during the call only. Its unread bytes go to the leader unchanged. */
  write(request: Request, body: Reader): void {
    // Only the request shows which creates of a multi are answered with a Stat, so it is kept.
    if (request.type === OpCode.multi) {
      request.body ??= this.#arena.keep(body.bytes, body.offset, body.end);
    }
    this.#send(request, body.bytes, body.offset, body.end);
    this.#remember(request);
  }

  createSession(request: Request, timeout: Millis): void {
    const w = this.#scratch.clear();
    w.int(timeout);
    this.#send(request, w.bytes, 0, w.length);
    this.#remember(request);
  }

  sync(request: Request): void {
    const body = request.body ?? NO_BYTES;
    this.#send(request, body, 0, body.length);
    this.#syncs.push(request);
  }

  revalidate(session: SessionId, timeout: Millis, answer: ValidityAnswer): void {
    writeRevalidate(this.#out, session, timeout);
    const asked = this.#validations.get(session);
    if (asked === undefined) this.#validations.set(session, [answer]);
    else asked.push(answer);
  }

  /**
   * Removes and returns the local request that became this txn; undefined if the txn came from another server. Call it
   * for txns in zxid order.
   */
  match(header: TxnHeader): Request | undefined {
    const queue = this.#writes.get(header.clientId);
    if (queue === undefined) return undefined;
    const request = queue.peek();
    // An expiry's closeSession and a createSession both have cxid 0, and must not be confused.
    const isOurs =
      request !== undefined &&
      request.xid === header.cxid &&
      (request.type === OpCode.createSession) === (header.type === OpCode.createSession);
    if (isOurs) queue.shift();
    // At once, because no txn shows the end of a local session.
    if (queue.length === 0) this.#writes.delete(header.clientId);
    return isOurs ? request : undefined;
  }

  /** The sync that the leader's SYNC answers; undefined when none is waiting. */
  takeSync(): Request | undefined {
    return this.#syncs.shift();
  }

  /** The leader's answer to {@link revalidate}. */
  onRevalidated(cx: Context, session: SessionId, valid: boolean): void {
    const asked = this.#validations.get(session);
    if (asked === undefined) {
      return cx.facts.log("debug", "ignoring a REVALIDATE reply that was not requested", {
        session: formatSession(session),
      });
    }
    const answer = asked.shift()!;
    if (asked.length === 0) this.#validations.delete(session);
    answer(cx, valid);
  }

  #send(request: Request, body: Uint8Array, start: number, end: number): void {
    writeRequestPacket(this.#out, request.session, request.xid, request.type, body, start, end, request.ids);
  }

  #remember(request: Request): void {
    let queue = this.#writes.get(request.session);
    if (queue === undefined) {
      queue = new Deque();
      this.#writes.set(request.session, queue);
    }
    queue.push(request);
  }

  /** Returns the number of writes that were not proposed yet. */
  verify(audit: Audit, { requests, revalidations }: InFlight): number {
    const before = requests.length;
    for (const queue of this.#writes.values()) {
      audit.holds(queue.length > 0, "a session is listed only while it has forwarded writes");
      for (const request of queue.toArray()) requests.push(request);
    }
    const writes = requests.length - before;
    for (const request of this.#syncs.toArray()) requests.push(request);
    for (const [session, answers] of this.#validations) {
      audit.holds(answers.length > 0, "a session is listed only while it is revalidated");
      revalidations.push(session);
    }
    return writes;
  }
}
