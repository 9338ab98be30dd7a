/**
 * Retries calls after a connection loss, in their order, and without ever applying a write twice.
 *
 * A call that has not been sent keeps its place in the client's queue. When calls in flight are lost, the client holds
 * that queue back while lost-writes.ts checks the writes among them. Then the reads and the unapplied writes are sent
 * again, ahead of the queue. The other writes reject with `outcomeUnknown`.
 */
import type { Zxid } from "../base/zxid.ts";
import { Writer } from "../jute/writer.ts";
import { requestType } from "../protocol/op-codes.ts";
import type { Completion } from "./calls.ts";
import type { Client } from "./client.ts";
import { isConnectionLost } from "./errors.ts";
import type { ZooKeeperError } from "./errors.ts";
import { changedNode, findUnapplied } from "./lost-writes.ts";
import type { Read } from "./lost-writes.ts";
import type { Operation } from "./operations.ts";

export interface RepeaterHost {
  readonly client: Client;
  /** Submits the calls `ahead`, and then calls {@link Client.releaseCalls} if `release` is set, all in one event. */
  readonly submitAhead: (calls: readonly RepeatedCall[], release: boolean) => void;
  /** Runs `f` when the event that is under way has ended: completions must not call the client. */
  readonly later: (f: () => void) => void;
}

/** A request fails after this many connection losses, because it may cause them, as with a reply that is too long. */
export const LOSSES_MAX = 5;

/** The completion of every attempt of one call. */
export class RepeatedCall implements Completion<unknown> {
  readonly operation: Operation<unknown>;
  readonly caller: Completion<unknown>;
  readonly before: Zxid;
  /** The error of the last attempt of a write, for as long as that attempt may have been applied. */
  unknownOutcome: ZooKeeperError | undefined;
  readonly #isRead: boolean;
  readonly #client: Client;
  readonly #onLost: (call: RepeatedCall) => void;
  #losses = 0;

  constructor(
    client: Client,
    operation: Operation<unknown>,
    caller: Completion<unknown>,
    onLost: (call: RepeatedCall) => void,
  ) {
    this.#isRead = requestType(operation.type)?.retry === "always" || operation.checksOnly === true;
    this.operation = this.#isRead ? operation : encodedOnce(operation);
    this.caller = caller;
    this.before = client.lastZxidSeen;
    this.#client = client;
    this.#onLost = onLost;
  }

  resolve(value: unknown): void {
    this.caller.resolve(value);
  }

  reject(error: ZooKeeperError): void {
    const isLost = isConnectionLost(error) && error.outcomeUnknown && !this.#client.over;
    const isRepeatable = this.#isRead || changedNode(this.operation) !== undefined;
    if (!isLost || !isRepeatable || ++this.#losses === LOSSES_MAX || this.withdrawn()) return this.caller.reject(error);
    if (!this.#isRead) this.unknownOutcome = error;
    this.#onLost(this);
  }

  withdrawn(): boolean {
    return this.caller.withdrawn?.() === true;
  }
}

/** The retries of one client. */
export class Repeater {
  readonly #host: RepeaterHost;
  /** The calls that one connection has lost, in order. No more can follow, because the client holds later calls back. */
  #lost: RepeatedCall[] = [];
  /** The unsettled reads that check the lost writes. */
  #reads = 0;

  constructor(host: RepeaterHost) {
    this.#host = host;
  }

  /** The caller submits the first attempt: the result's `operation`, with the result as its completion, as `retried`. */
  track<T>(operation: Operation<T>, completion: Completion<T>): RepeatedCall {
    return new RepeatedCall(this.#host.client, operation, completion, this.#onLost);
  }

  readonly #onLost = (call: RepeatedCall): void => {
    if (this.#lost.push(call) > 1) return;
    this.#host.client.holdCalls();
    this.#host.later(() => {
      const writes = this.#lost.filter(({ unknownOutcome }) => unknownOutcome !== undefined);
      findUnapplied(writes, this.#host.client, this.#read, (write) => (write.unknownOutcome = undefined));
      if (this.#reads === 0) this.#repeatLost();
    });
  };

  readonly #read: Read = <T>(operation: Operation<T>, onReply: (value: T) => void): void => {
    const { client, later, submitAhead } = this.#host;
    const submit = (call: RepeatedCall): void => later(() => submitAhead([call], false));
    const settled = (): void => {
      if (--this.#reads === 0) later(() => this.#repeatLost());
    };
    const resolve = (value: T): void => {
      onReply(value);
      settled();
    };
    this.#reads++;
    submit(new RepeatedCall(client, operation, { resolve, reject: settled }, submit));
  };

  #repeatLost(): void {
    const again: RepeatedCall[] = [];
    for (const call of this.#lost) {
      if (call.unknownOutcome !== undefined) call.caller.reject(call.unknownOutcome);
      else if (!call.withdrawn()) again.push(call);
    }
    this.#lost = [];
    this.#host.submitAhead(again, true);
  }
}

/** Every retry sends the same bytes, even if the caller changes its buffers. */
export function encodedOnce<T>(operation: Operation<T>): Operation<T> {
  let body: Uint8Array | undefined;
  return {
    ...operation,
    write(w, root) {
      if (body === undefined) {
        const own = new Writer();
        operation.write(own, root);
        body = own.take();
      }
      w.raw(body);
    },
  };
}
