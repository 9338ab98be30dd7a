/**
 * Makes calls with the library's `retry` option, and checks how each ends (K1). Every attempt, and every read by which the
 * library decides about one, is checked as a call of its own. The history checkers find a write that was applied twice.
 */
import type { Context } from "../../../core/actor.ts";
import type { Completion } from "../../../core/client/calls.ts";
import type { Client } from "../../../core/client/client.ts";
import { isZooKeeperError } from "../../../core/client/errors.ts";
import type { Operation } from "../../../core/client/operations.ts";
import { LOSSES_MAX, submitRepeatedly } from "../../../core/client/repeating.ts";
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

export class Retries {
  /** The unsettled calls, each with the number of its unsettled requests. */
  readonly #calls = new Map<{ readonly request: Request }, number>();
  readonly #later: ((cx: Context) => void)[] = [];
  readonly #session: RetrySession;

  constructor(session: RetrySession) {
    this.#session = session;
  }

  get unsettled(): readonly Request[] {
    return Array.from(this.#calls.keys(), ({ request }) => request);
  }

  /** Call it at the end of each event: the library goes on from there. */
  resume(cx: Context): void {
    while (this.#later.length > 0) this.#later.shift()!(cx);
    for (const [{ request }, waiting] of this.#calls)
      if (waiting === 0) this.#session.report(request, "the call is neither retried nor settled");
  }

  call(request: Request, operation: Operation<unknown>, settled: Settled): void {
    const { client, root } = this.#session;
    const key = { request };
    const count = (by: number): void => void (this.#calls.has(key) && this.#calls.set(key, this.#calls.get(key)! + by));
    let own: Operation<unknown> | undefined;
    /** The last attempt that was sent, and the outcome of the last attempt. */
    let sent: Call | undefined;
    let last: unknown;
    let losses = 0;
    const submit = (given: Operation<unknown>, completion: Completion<unknown>): void => {
      const isOwn = given === (own ??= given);
      const read = { op: given.type === OpCode.sync ? "sync" : "exists", path: fullPath(root, given.path!) } as const;
      const call: PendingCall = isOwn ? { request, repeats: sent } : { request: read };
      const note = (outcome: unknown): void => {
        count(-1);
        if (isOwn) [last, sent, losses] = [outcome, call.sent ?? sent, losses + Number(call.sent !== undefined)];
      };
      const each: Completion<unknown> = {
        resolve: (value) => (note(value), completion.resolve(value)),
        reject: (error) => (note(error), completion.reject(error)),
      };
      count(1);
      this.#later.push((cx) => {
        const refusal = client.refusal(given.path);
        if (refusal === undefined) this.#session.submit(cx, call, given, each);
        else each.reject(refusal);
      });
    };
    const settle = (outcome: unknown): void => {
      const wrong = (what: string): void => this.#session.report(request, what);
      if (!this.#calls.delete(key)) return wrong("the call settles twice");
      if (outcome !== last) wrong("the call does not settle as its last attempt did");
      const isLost = isZooKeeperError(outcome, "CONNECTIONLOSS", "REQUESTTIMEOUT");
      const mayBeApplied = isLost && outcome.outcomeUnknown && mayChangeTree(request);
      if (isLost && !mayBeApplied && !client.over && losses < LOSSES_MAX) wrong("the call is not retried");
      if (losses > LOSSES_MAX) wrong(`the request is sent ${losses} times`);
      settled(outcome, sent);
    };
    this.#calls.set(key, 0);
    const repeater = { client, submit, later: (f: () => void): void => void this.#later.push(f) };
    submitRepeatedly(repeater, operation, { resolve: settle, reject: settle });
  }
}
