/**
 * Makes calls with the library's `retry` option, and checks how each ends (K1). Every attempt, and every read by which the
 * library decides about one, is checked as a call of its own. The history checkers find a write that was applied twice.
 */
import type { Context } from "../../../core/actor.ts";
import type { Completion, Queueing } from "../../../core/client/calls.ts";
import type { Client } from "../../../core/client/client.ts";
import { isZooKeeperError } from "../../../core/client/errors.ts";
import type { Operation } from "../../../core/client/operations.ts";
import { LOSSES_MAX, Repeater } from "../../../core/client/repeating.ts";
import type { RepeatedCall } from "../../../core/client/repeating.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { Call } from "../history.ts";
import { mayChangeTree } from "../history.ts";
import type { Request } from "../steps.ts";
import { fullPath } from "./chroot.ts";
import type { PendingCall } from "./traffic.ts";

/** Gets the value or the error of a call, and its request if that went out. */
export type Settled = (outcome: unknown, sent: Call | undefined) => void;

interface RetrySession {
  readonly client: Client;
  /** The chroot; empty for none. */
  readonly root: string;
  submit(cx: Context, call: PendingCall, operation: Operation<unknown>, completion: Completion<unknown>): void;
  report(request: Request, what: string): void;
}

/** What has become of one call so far. */
interface Attempts {
  readonly request: Request;
  /** The last attempt that was sent, and the outcome of the last attempt. */
  sent?: Call | undefined;
  last?: unknown;
  losses: number;
  isSubmitted: boolean;
}

export class Retries {
  /** The unsettled calls, in the order in which they were made. */
  readonly #calls = new Map<RepeatedCall, Attempts>();
  readonly #later: ((cx: Context) => void)[] = [];
  readonly #session: RetrySession;
  readonly #repeater: Repeater;
  /** The unsettled reads by which the library checks lost writes. */
  #reads = 0;

  constructor(session: RetrySession) {
    this.#session = session;
    this.#repeater = new Repeater({
      client: session.client,
      later: (f) => void this.#later.push(f),
      submitAhead: (calls, release) =>
        void this.#later.push((cx) => {
          for (const call of calls) this.#submit(cx, call, "ahead");
          if (release) session.client.releaseCalls(cx);
        }),
    });
  }

  get unsettled(): readonly Request[] {
    return Array.from(this.#calls.values(), ({ request }) => request);
  }

  /** The library checks lost writes, so later calls must wait. */
  get isChecking(): boolean {
    return this.#reads > 0;
  }

  /** Call it at the end of each event: the library goes on from there. */
  resume(cx: Context): void {
    while (this.#later.length > 0) this.#later.shift()!(cx);
    if (this.isChecking) return;
    for (const { request, isSubmitted } of this.#calls.values())
      if (!isSubmitted) this.#session.report(request, "the call is neither retried nor settled");
  }

  call(cx: Context, request: Request, operation: Operation<unknown>, settled: Settled): void {
    const { client } = this.#session;
    const attempts: Attempts = { request, losses: 0, isSubmitted: false };
    const wrong = (what: string): void => this.#session.report(request, what);
    const settle = (outcome: unknown): void => {
      const { sent, last, losses } = attempts;
      if (!this.#calls.delete(call)) return wrong("the call settles twice");
      if (outcome !== last) wrong("the call does not settle as its last attempt did");
      const isLost = isZooKeeperError(outcome, "CONNECTIONLOSS", "REQUESTTIMEOUT");
      const mayBeApplied = isLost && outcome.outcomeUnknown && mayChangeTree(request);
      if (isLost && !mayBeApplied && !client.over && losses < LOSSES_MAX) wrong("the call is not retried");
      if (losses > LOSSES_MAX) wrong(`the request is sent ${losses} times`);
      settled(outcome, sent);
    };
    const resolve = (value: unknown): void => {
      const [oldest] = this.#calls.keys();
      if (this.#calls.has(call) && oldest !== call) wrong("the call overtakes one that is being retried");
      settle(value);
    };
    const call = this.#repeater.track(operation, { resolve, reject: settle });
    this.#calls.set(call, attempts);
    this.#submit(cx, call, "retried");
  }

  /** A request by which the library checks lost writes. */
  #checkOf({ type, path: relative = "/" }: Operation<unknown>): Request {
    const path = fullPath(this.#session.root, relative);
    if (type === OpCode.multi) return { op: "multi", ops: [{ op: "check", path }] };
    return { op: type === OpCode.sync ? "sync" : "exists", path };
  }

  #submit(cx: Context, call: RepeatedCall, queueing: Queueing): void {
    const { operation } = call;
    const attempts = this.#calls.get(call);
    const request = attempts?.request ?? this.#checkOf(operation);
    const pending: PendingCall = { request, queueing, repeats: attempts?.sent };
    const note = (outcome: unknown): void => {
      if (attempts === undefined) return void this.#reads--;
      attempts.isSubmitted = false;
      attempts.last = outcome;
      attempts.sent = pending.sent ?? attempts.sent;
      attempts.losses += Number(pending.sent !== undefined);
    };
    if (attempts === undefined) this.#reads++;
    else attempts.isSubmitted = true;
    this.#session.submit(cx, pending, operation, {
      resolve: (value) => (note(value), call.resolve(value)),
      reject: (error) => (note(error), call.reject(error)),
    });
  }
}
