/**
 * Bounds the bytes of one learner's writes that are not yet committed and durable at the leader. The leader must keep
 * reading that learner for its ACKs, so the excess waits here. A Vivarium learner bounds its own writes, and so has an
 * excess only while the leader's disk lags. Apache's learners bound only the number of their requests.
 *
 * Requests keep their order, because SYNC has no id.
 */
import { Deque } from "../../base/deque.ts";
import type { Limits } from "../../limits.ts";
import type { Request } from "../../pipeline/request.ts";
import { WriteBudget } from "../../pipeline/write-budget.ts";
import { WRITES } from "../../protocol/op-codes.ts";
import type { Audit } from "../../verify.ts";

export interface Forwarded {
  readonly request: Request;
  /** Undefined for a write that the leader had no memory for. */
  readonly body: Uint8Array | undefined;
  /** The moves of its session when it arrived. */
  readonly moves: number;
}

export class ForwardedQueue {
  readonly budget: WriteBudget;
  readonly #queue = new Deque<Forwarded>();
  /** Invariant: the sum of the bodies that wait. */
  bytes = 0;

  /** The budget has room for a learner's small and large writes. */
  constructor(limits: Limits) {
    this.budget = new WriteBudget(2 * limits.writesInFlightBytes);
  }

  get oldest(): Request | undefined {
    return this.#queue.peek()?.request;
  }

  /** A write waits while the budget is full. Other requests wait only for those before them. */
  hasRoomFor({ type }: Request): boolean {
    return !this.budget.isFull || !WRITES.has(type);
  }

  push(entry: Forwarded): void {
    this.#queue.push(entry);
    this.bytes += entry.body?.length ?? 0;
  }

  /** The oldest entry, if it may be taken now. */
  shiftDue(): Forwarded | undefined {
    const { oldest } = this;
    if (oldest === undefined || !this.hasRoomFor(oldest)) return undefined;
    const entry = this.#queue.shift()!;
    this.bytes -= entry.body?.length ?? 0;
    return entry;
  }

  verify(audit: Audit): void {
    const { oldest } = this;
    const bytes = this.#queue.toArray().reduce((sum, { body }) => sum + (body?.length ?? 0), 0);
    audit.equal("the bytes of forwarded requests that wait", this.bytes, bytes);
    audit.holds(
      oldest === undefined || !this.hasRoomFor(oldest),
      "forwarded requests wait only behind a write that has no room",
    );
  }
}
