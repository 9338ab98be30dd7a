/**
 * Queues requests while too many are in the pipeline (Java: RequestThrottler). Off unless request_throttle_max_requests
 * is set. One FIFO queue for all connections.
 */
import type { Context, Millis } from "../actor.ts";
import { Deque } from "../base/deque.ts";
import { Code } from "../protocol/codes.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { Request } from "./request.ts";
import type { ServerState } from "./state.ts";
import type { Audit } from "../verify.ts";

export interface ThrottleSink {
  admit(cx: Context, request: Request): void;
  /** The request is stale and is dropped. Its connection is closed, so that no later request overtakes it. */
  dropStale(cx: Context, request: Request): void;
  /** The request waited too long. It is answered with `err`, and not executed. */
  refuse(cx: Context, request: Request, err: number): void;
  sessionTimeoutOf(request: Request): Millis;
}

export class Throttle {
  readonly #state: ServerState;
  readonly #next: ThrottleSink;
  readonly #queue = new Deque<Request>();
  #stalledUntil: Millis = Infinity;

  constructor(state: ServerState, next: ThrottleSink) {
    this.#state = state;
    this.#next = next;
  }

  get length(): number {
    return this.#queue.length;
  }

  /** Oldest first. */
  get requests(): Request[] {
    return this.#queue.toArray();
  }

  /** `request.body` must be its own copy. */
  push(cx: Context, request: Request): void {
    this.#queue.push(request);
    this.pump(cx);
  }

  deadline(): Millis {
    return this.#stalledUntil;
  }

  /** Call when requests have left the pipeline, and at {@link deadline}. */
  pump(cx: Context): void {
    const { requestThrottleLimit: limit, requestThrottleStallTime: stall } = this.#state.config;
    while (this.#queue.length > 0) {
      if (this.#state.stats.inProcess >= limit) {
        this.#state.limits.crossed?.("requestThrottleLimit");
        this.#stalledUntil = cx.now + stall;
        return;
      }
      this.#pass(cx, this.#queue.shift()!);
    }
    this.#stalledUntil = Infinity;
  }

  #pass(cx: Context, request: Request): void {
    const { requestThrottleDropStale: dropStale, throttledOpWaitTime } = this.#state.config;
    if (dropStale && this.#isStale(cx, request)) return this.#next.dropStale(cx, request);
    const waited = cx.now - request.receivedAt;
    request.queuedFor = waited;
    if (throttledOpWaitTime > 0 && waited > throttledOpWaitTime && !isExempt(request.type)) {
      this.#state.stats.count("throttled_ops");
      this.#state.limits.crossed?.("throttledOpWaitTime");
      return this.#next.refuse(cx, request, Code.THROTTLEDOP);
    }
    this.#next.admit(cx, request);
  }

  #isStale(cx: Context, request: Request): boolean {
    if (request.type === OpCode.closeSession) return false;
    const { requestStaleConnectionCheck: byConnection, requestStaleLatencyCheck: byLatency } = this.#state.config;
    if (byConnection && request.origin?.closed === true) return true;
    return byLatency && cx.now - request.receivedAt > this.#next.sessionTimeoutOf(request);
  }

  /** Returns the queued requests. */
  verify(audit: Audit): Request[] {
    audit.holds(this.#queue.length === 0 || this.#stalledUntil !== Infinity, "a throttle with requests has a deadline");
    return this.#queue.toArray();
  }
}

function isExempt(type: number): boolean {
  return type === OpCode.ping || type === OpCode.createSession || type === OpCode.closeSession;
}
