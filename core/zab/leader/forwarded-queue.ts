/**
 * Bounds the bytes of one learner's writes that are not yet committed and durable at the leader. The leader must keep
 * reading that learner for its ACKs, so the excess waits here. A Vivarium learner bounds its own writes, and so has an
 * excess only while the leader's disk lags. Apache's learners bound only the number of their requests.
 *
 * Requests keep their order, because SYNC has no id. A REVALIDATE waits behind the requests of its session. Otherwise a
 * write from a connection that its client has left would find that its learner owns the session again.
 */
import type { Context } from "../../actor.ts";
import { Deque } from "../../base/deque.ts";
import type { SessionId } from "../../base/ids.ts";
import { KeyedMap } from "../../base/keyed-map.ts";
import type { Limits } from "../../limits.ts";
import { WriteBudget } from "../../pipeline/write-budget.ts";
import type { Audit } from "../../verify.ts";

export interface Forwarded {
  readonly session: SessionId;
  /** It waits while the budget is full. The others wait only for what is before them. */
  readonly isWrite: boolean;
  /** Returns a reason if the connection must be closed. */
  readonly take: (cx: Context) => string | undefined;
}

export class ForwardedQueue {
  readonly budget: WriteBudget;
  readonly #queue = new Deque<Forwarded>();
  /** How many entries each session has. */
  readonly #sessions = new KeyedMap<SessionId, number>();

  /** The budget has room for a learner's small and large writes. */
  constructor(limits: Limits) {
    this.budget = new WriteBudget(2 * limits.writesInFlightBytes);
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  has(session: SessionId): boolean {
    return this.#sessions.has(session);
  }

  push(entry: Forwarded): void {
    this.#queue.push(entry);
    this.#sessions.set(entry.session, (this.#sessions.get(entry.session) ?? 0) + 1);
  }

  /** The oldest entry, if it may be taken now. */
  shiftDue(): Forwarded | undefined {
    const entry = this.#queue.peek();
    if (entry === undefined || (entry.isWrite && this.budget.isFull)) return undefined;
    this.#queue.shift();
    const left = this.#sessions.get(entry.session)! - 1;
    if (left > 0) this.#sessions.set(entry.session, left);
    else this.#sessions.delete(entry.session);
    return entry;
  }

  verify(audit: Audit): void {
    const sessions = Map.groupBy(this.#queue.toArray(), ({ session }) => session);
    audit.sameItems("the sessions with forwarded requests that wait", this.#sessions.keys(), sessions.keys());
    for (const [session, { length }] of sessions)
      audit.equal("the number of a session's forwarded requests that wait", this.#sessions.get(session), length);
    audit.holds(
      this.isEmpty || (this.#queue.peek()!.isWrite && this.budget.isFull),
      "forwarded requests wait only behind a write that has no room",
    );
  }
}
