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

export interface Call {
  readonly operation: Operation<unknown>;
  readonly completion: Completion<unknown>;
  /** No watch was requested from the server, because a persistent watch on the path reports the same changes. */
  readonly covered: boolean;
  /** When it was sent, once it has been. */
  since: Millis;
  xid: Xid;
  /** The encoded request without its xid, while there is no connection. */
  frame: Uint8Array | undefined;
  /** How many more failed connection attempts the call waits for: one for each server. */
  attemptsLeft: number;
}

const XID_MAX = 0x7fff_ffff;

export class Calls {
  readonly #inFlight: Deque<Call> = new Deque();
  readonly #unsent: Deque<Call> = new Deque();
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

  postpone(call: Call): void {
    this.#unsent.push(call);
  }

  /** The next unsent call that was not aborted. */
  takeUnsent(): Call | undefined {
    for (;;) {
      const call = this.#unsent.shift();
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

  /** An attempt to connect failed: gives up on the calls that have waited for every server. */
  attemptFailed(detail: string): void {
    for (let left = this.#unsent.length; left > 0; left--) {
      const call = this.#unsent.shift()!;
      call.attemptsLeft--;
      if (call.attemptsLeft > 0) this.#unsent.push(call);
      else reject(call, Code.CONNECTIONLOSS, detail, false);
    }
  }

  failUnsent(errno: number, detail?: string): void {
    for (let call = this.#unsent.shift(); call !== undefined; call = this.#unsent.shift()) {
      reject(call, errno, detail, false);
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
    audit.holds((isConnected ? this.#unsent : calls).length === 0, "calls are in flight just while connected");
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
