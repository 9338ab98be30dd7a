/** Runs a recipe's background task in each session, until it is closed. */
import { Withdrawal } from "../../core/client/aborting.ts";
import type { AbortSignalLike } from "../../core/client/aborting.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { currentOwner } from "../base/instants.ts";
import { acrossSessions, requireSessions } from "./sessions.ts";
import type { Sessions } from "./sessions.ts";
import { Signal, throwIfAborted } from "../base/waiting.ts";
import { policyOf } from "./error-policy.ts";
import type { PolicyOptions } from "./error-policy.ts";
import { onOutage } from "./outages.ts";

/**
 * Options of the recipes that work in the background.
 *
 * Even with `onError`, a recipe ends on an argument that can never work, such as an empty ACL. A candidate also ends
 * while `elected` or `run` is waiting, if a server refuses it or if `Sessions` has no way to open a session.
 *
 * While a recipe retries a refused request, its `ready` and `setData` wait. If `onElected` rejects because
 * `term.signal` has aborted, that is not an error.
 */
export interface KeepAliveOptions {
  /**
   * Receives what `onChange` or the function of `Sessions` throws or rejects with, and errors that a new session cannot
   * fix, such as `NOAUTH`. The recipe retries every second, but ends on a wrong argument. Without a handler they are
   * unhandled rejections, and all but those of `onChange` end the recipe.
   * It also receives a `CONNECTIONLOSS` with the causes each time that no server could be reached.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

export class KeepAlive<Bytes extends Uint8Array = Uint8Array> {
  readonly #what: string;
  /** An AbortController with a listener takes a kilobyte, and a process may have thousands of recipes. */
  readonly #closing: Withdrawal = new Withdrawal();
  readonly #ended: Promise<void>;
  readonly #unsubscribe: () => void;
  #changed: Signal | undefined;

  /** `what` names the recipe in errors. `task` runs until its session ends or its signal aborts. */
  constructor(
    what: string,
    sessions: Sessions<Bytes>,
    options: PolicyOptions,
    task: (zk: ZooKeeper<Bytes>, signal: AbortSignalLike) => Promise<void>,
  ) {
    requireSessions(sessions);
    this.#what = what;
    currentOwner()?.recorder?.onBackground();
    this.#unsubscribe = onOutage(sessions, options.onError);
    this.#ended = this.#run(sessions, options, task).catch((error: unknown) => {
      // Reject the waiters, which would otherwise hang.
      this.#stop(error);
      throw error;
    });
  }

  /** Whether the task has been told to stop, or has failed. */
  get closed(): boolean {
    return this.#closing.aborted;
  }

  /** Waits for `notify`. Rejects with the signal's reason, and when this object or its `Sessions` is closed. */
  async changed(signal: AbortSignalLike | undefined): Promise<void> {
    if (!this.closed) await (this.#changed ??= new Signal()).wait(signal);
    throwIfAborted(this.#closing);
  }

  notify(): void {
    this.#changed?.notify();
    this.#changed = undefined;
  }

  /** Resolves when the task has stopped. */
  async close(): Promise<void> {
    this.#stop(new Error(`${this.#what} is closed`));
    await this.#ended;
  }

  #stop(reason: unknown): void {
    if (this.closed) return;
    this.#unsubscribe();
    this.#closing.abort(reason);
    this.notify();
  }

  async #run(
    sessions: Sessions<Bytes>,
    options: PolicyOptions,
    task: (zk: ZooKeeper<Bytes>, signal: AbortSignalLike) => Promise<void>,
  ): Promise<void> {
    const signal = this.#closing;
    while (!signal.aborted) {
      try {
        await acrossSessions(sessions, signal, (zk) => task(zk, signal));
      } catch (error) {
        if (sessions.closed) this.#stop(error);
        if (signal.aborted) return;
        if (!policyOf(sessions).report(error, options)) return this.#stop(error);
      }
      await policyOf(sessions).pause(signal);
    }
  }
}
