/** Turns the calls of a {@link ZooKeeper} into events of its state machine, and their outcomes into promises. */
import type { Context } from "../actor.ts";
import type { OptionNames } from "../base/options.ts";
import { Aborts } from "./aborting.ts";
import { AHEAD, EXPECTS } from "./calls.ts";
import type { Completion, Queueing } from "./calls.ts";
import type { Client } from "./client.ts";
import { later, Pending, restack, runIn } from "./delivery.ts";
import { requireOptionNames, requireOptions } from "./errors.ts";
import type { ZooKeeperError } from "./errors.ts";
import { isFinal } from "./events.ts";
import type { HostOf, InContext } from "./host.ts";
import type { Operation } from "./operations.ts";
import type { CallOptions } from "./options.ts";
import { Repeater } from "./repeating.ts";
import type { RepeatedCall } from "./repeating.ts";

export class Dispatcher<Owner> {
  readonly aborts: Aborts = new Aborts();
  readonly #zk: Owner;
  readonly #client: Client;
  readonly #host: HostOf<Owner>;
  readonly #retry: boolean;
  readonly #repeater: Repeater;

  constructor(zk: Owner, client: Client, host: HostOf<Owner>, retry: boolean) {
    this.#zk = zk;
    this.#client = client;
    this.#host = host;
    this.#retry = retry;
    this.#repeater = new Repeater({
      client,
      submitAhead: (calls, release) => this.#submitAhead(calls, release),
      later,
    });
  }

  /** Sends the request that `build` returns. */
  request<T>(
    method: string,
    path: string | undefined,
    options: CallOptions | undefined,
    known: OptionNames<CallOptions>,
    build: () => Operation<T>,
  ): Promise<T> {
    return this.#start(method, path, options, known, build, this.#send);
  }

  /** Runs `begin`, which settles the completion that it is given. */
  promise<T>(
    method: string,
    path: string | undefined,
    options: CallOptions | undefined,
    known: OptionNames<CallOptions>,
    begin: (completion: Completion<T>) => void,
  ): Promise<T> {
    return this.#start<T, undefined>(method, path, options, known, undefined, begin);
  }

  /** A throw in `begin` means a bad argument, and rejects the promise. `work` is passed on, to save a closure per call. */
  #start<T, Work>(
    method: string,
    path: string | undefined,
    options: CallOptions | undefined,
    known: OptionNames<CallOptions>,
    work: Work,
    begin: (completion: Completion<T>, work: Work, options: CallOptions | undefined) => void,
  ): Promise<T> {
    const pending = new Pending<T>(this, this.#observe(method, path));
    let completion: Completion<T> = pending;
    try {
      if (options !== undefined) {
        requireOptions(options);
        requireOptionNames(method, options, known);
        completion = this.#abortable(completion, options);
      }
      begin(completion, work, options);
    } catch (error) {
      // oxlint-disable-next-line typescript/unbound-method -- It only names a stack frame.
      restack(error, this.#start);
      // This also unsubscribes from the signal.
      completion.reject(error as ZooKeeperError);
    }
    return pending.promise;
  }

  #observe(method: string, path: string | undefined): ((failure?: { error: unknown }) => void) | undefined {
    const ended = this.#host.callStarted?.(this.#zk, method, path);
    return ended && inContext(this.#host.captureContext?.(), ended);
  }

  #abortable<T>(completion: Completion<T>, options: CallOptions): Completion<T> {
    const signal = options?.signal;
    if (signal === undefined) return completion;
    if (signal.aborted) throw signal.reason;
    return this.aborts.completion(signal, completion);
  }

  readonly #send = <T>(
    completion: Completion<T>,
    build: () => Operation<T>,
    options: CallOptions | undefined,
  ): void => {
    const operation = build();
    if (operation.watch !== undefined) operation.watch.context = this.#host.captureContext?.();
    if ((options as { [AHEAD]?: true } | undefined)?.[AHEAD]) return this.#submit(operation, completion, "ahead");
    const expectedBytes = (options as { [EXPECTS]?: number } | undefined)?.[EXPECTS];
    if (expectedBytes !== undefined) return this.#submit({ ...operation, expectedBytes }, completion, "once");
    if (!(options?.retry ?? this.#retry)) return this.#submit(operation, completion, "once");
    const call = this.#repeater.track(operation, completion);
    this.#submit(call.operation, call, "retried");
  };

  /** Runs `f` as an event, or rejects `completion` if the client has ended. */
  run(completion: Completion<never>, path: string | undefined, f: (cx: Context) => void): void {
    // The host of a client that has ended is closed and runs nothing.
    const refusal = this.#client.refusal(path);
    // Yield first, or a caller that retries in a loop would starve the event loop.
    if (refusal !== undefined) this.#host.yield(() => completion.reject(refusal));
    else this.#host.run(f);
  }

  #submit<T>(operation: Operation<T>, completion: Completion<T>, queueing: Queueing): void {
    this.run(completion, operation.path, (cx) => this.#client.submit(cx, operation, completion, queueing));
  }

  #submitAhead(calls: readonly RepeatedCall[], release: boolean): void {
    const client = this.#client;
    if (isFinal(client.state)) return calls.forEach((call) => call.reject(client.refusal(call.operation.path)!));
    this.#host.run((cx) => {
      for (const call of calls) client.submit(cx, call.operation, call, "ahead");
      if (release) client.releaseCalls(cx);
    });
  }
}

function inContext<T>(context: InContext | undefined, f: (argument?: T) => void): (argument?: T) => void {
  return (argument) => runIn(context, () => f(argument));
}
