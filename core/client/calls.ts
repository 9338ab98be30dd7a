/**
 * The calls of an application that have not been settled: those in flight, in the order of their replies, and those
 * still waiting for a connection (Java: ClientCnxn's pendingQueue and outgoingQueue). Every call is settled once.
 */
import type { Millis } from "../actor.ts";
import type { Xid } from "../base/ids.ts";
import { Deque } from "../base/deque.ts";
import { Code } from "../protocol/codes.ts";
import { ZooKeeperError } from "./errors.ts";
import type { Operation } from "./operations.ts";
import type { Audit } from "../verify.ts";

/** Receives the outcome of a {@link Client} call. Its methods must not throw or call the client. */
export interface Completion<T> {
  resolve(value: T): void;
  reject(error: ZooKeeperError): void;
  /** True if the caller has aborted: an unsent request is dropped, and no watch is registered. */
  withdrawn?(): boolean;
}

/**
 * How a request waits while it cannot be sent.
 *
 * - `once`: behind the earlier calls, until each server has been tried once.
 * - `retried`: behind the earlier calls, until the session ends.
 * - `ahead`: before all calls of the other two kinds, until the session ends. It is sent even while those are held back.
 */
export type Queueing = "once" | "retried" | "ahead";

/** The key of a call's option that sends it `ahead`, and only once. It is for a request that changes nothing. */
export const AHEAD: unique symbol = Symbol.for("vivarium.ahead");

/**
 * The key of a read's option that gives the greatest length expected of its reply. If a longer reply is still arriving
 * after a twelfth of the session timeout, the client reconnects, because all later replies wait behind it.
 */
export const EXPECTS: unique symbol = Symbol.for("vivarium.expects");

export interface Call {
  readonly operation: Operation<unknown>;
  readonly completion: Completion<unknown>;
  /** No watch was requested from the server, because a persistent watch on the path reports the same changes. */
  readonly covered: boolean;
  /** When it was sent, once it has been. */
  since: Millis;
  xid: Xid;
  /** The encoded request without its xid, while it waits. */
  frame: Uint8Array | undefined;
  /** How many more failed connection attempts the call waits for: one for each server, or Infinity. */
  attemptsLeft: number;
}

const XID_MAX = 0x7fff_ffff;

export class Calls {
  /** Earlier calls may be retried, so only requests that go `ahead` are sent. */
  isHeld = false;
  readonly #inFlight: Deque<Call> = new Deque();
  readonly #unsent: Deque<Call> = new Deque();
  readonly #unsentAhead: Deque<Call> = new Deque();
  /** For each path, the last call in flight that sets a watch. */
  readonly #watching: Map<string | undefined, Call> = new Map();
  #lastXid: Xid;

  constructor(lastXid: Xid = 0) {
    this.#lastXid = lastXid;
  }

  /** Numbers a call that is being sent. Pass `xid` for a request with a reserved xid. */
  sent(call: Call, xid: Xid = this.nextXid()): Xid {
    call.xid = xid;
    this.#inFlight.push(call);
    if (call.operation.watch !== undefined) this.#watching.set(call.operation.path, call);
    return xid;
  }

  /** Counts from 1, and wraps after 2^31-1, because negative xids are reserved. */
  nextXid(): Xid {
    this.#lastXid = this.#lastXid === XID_MAX ? 1 : this.#lastXid + 1;
    return this.#lastXid;
  }

  postpone(call: Call, queueing: Queueing): void {
    (queueing === "ahead" ? this.#unsentAhead : this.#unsent).push(call);
  }

  /** The next unsent call that was not aborted, and is not held back. */
  takeUnsent(): Call | undefined {
    for (;;) {
      const call = this.#unsentAhead.shift() ?? (this.isHeld ? undefined : this.#unsent.shift());
      if (call?.completion.withdrawn?.() !== true) return call;
    }
  }

  /** The call that a reply answers, or undefined if replies are out of order. */
  answered(xid: Xid): Call | undefined {
    return this.#inFlight.peek()?.xid === xid ? this.#shift() : undefined;
  }

  /** Whether the server has been asked to watch a path, and has not answered yet. */
  mayWatch(path: string): boolean {
    return this.#watching.has(path);
  }

  oldest(): Call | undefined {
    return this.#inFlight.peek();
  }

  /** Rejects the calls in flight with `outcomeUnknown`. */
  failInFlight(errno: number, detail?: string): void {
    for (let call = this.#shift(); call !== undefined; call = this.#shift()) {
      reject(call, errno, detail, true);
    }
  }

  /** An attempt to connect failed: gives up on the calls that have waited for every server, or were aborted. */
  attemptFailed(detail: string): void {
    for (let left = this.#unsent.length; left > 0; left--) {
      const call = this.#unsent.shift()!;
      call.attemptsLeft--;
      if (call.attemptsLeft > 0 && call.completion.withdrawn?.() !== true) this.#unsent.push(call);
      else reject(call, Code.CONNECTIONLOSS, detail, false);
    }
  }

  failUnsent(errno: number, detail?: string): void {
    for (const queue of [this.#unsentAhead, this.#unsent]) {
      for (let call = queue.shift(); call !== undefined; call = queue.shift()) reject(call, errno, detail, false);
    }
  }

  #shift(): Call | undefined {
    const call = this.#inFlight.shift();
    if (call?.operation.watch !== undefined && this.#watching.get(call.operation.path) === call)
      this.#watching.delete(call.operation.path);
    return call;
  }

  /** @internal Returns the calls in flight. */
  verify(audit: Audit, isConnected: boolean): Call[] {
    const calls = this.#inFlight.toArray();
    const watching = new Map(calls.filter((call) => call.operation.watch).map((call) => [call.operation.path, call]));
    audit.sameItems("the calls that set watches", this.#watching.values(), watching.values());
    const sendable = this.#unsentAhead.length + (this.isHeld ? 0 : this.#unsent.length);
    audit.holds((isConnected ? sendable : calls.length) === 0, "calls are in flight just while connected");
    const checks = calls.length + this.#unsentAhead.length;
    audit.holds(!this.isHeld || checks > 0, "calls are held back only while lost writes are checked");
    return calls;
  }
}

function reject(call: Call, errno: number, detail: string | undefined, outcomeUnknown: boolean): void {
  call.completion.reject(new ZooKeeperError(errno, call.operation.path, detail, outcomeUnknown));
}

// For the recipes, which import nothing of core but the client.
export { Deque };

/** For a request that the client makes on its own. */
export const IGNORED: Completion<unknown> = { resolve() {}, reject() {} };
