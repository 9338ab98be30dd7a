/** Runs a recipe's background task in each session, until it is closed. */
import { Withdrawal } from "../core/client/aborting.ts";
import type { AbortSignalLike } from "../core/client/aborting.ts";
import type { ZooKeeper } from "../core/client/index.ts";
import { acrossSessions, requireSessions } from "./sessions.ts";
import type { Sessions } from "./sessions.ts";
import { Signal, throwIfAborted, unlessAborted } from "./waiting.ts";
import { onOutage } from "./outages.ts";

/** Options of the recipes that work in the background. */
export interface KeepAliveOptions {
  /**
   * Receives errors that a new session cannot fix, such as `NOAUTH`, and errors thrown by `onChange`. The recipe
   * retries every second. Without a handler they are unhandled rejections, and the first kind stops the recipe.
   * It also receives a `CONNECTIONLOSS` with the causes each time that no server could be reached.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

const PAUSE = 1000;

/** Calls an application's callback, whose errors must not stop the recipe. */
export function callSafely({ onError }: KeepAliveOptions, call: () => void): void {
  try {
    call();
  } catch (error) {
    if (onError === undefined) void Promise.reject(error as Error);
    else onError(error);
  }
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
    options: KeepAliveOptions,
    task: (zk: ZooKeeper<Bytes>, signal: AbortSignalLike) => Promise<void>,
  ) {
    requireSessions(sessions);
    this.#what = what;
    this.#unsubscribe = onOutage(sessions, options.onError);
    this.#ended = this.#run(sessions, options.onError, task).catch((error: unknown) => {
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
    onError: KeepAliveOptions["onError"],
    task: (zk: ZooKeeper<Bytes>, signal: AbortSignalLike) => Promise<void>,
  ): Promise<void> {
    const signal = this.#closing;
    while (!signal.aborted) {
      try {
        await acrossSessions(sessions, signal, (zk) => task(zk, signal));
      } catch (error) {
        if (sessions.closed) this.#stop(error);
        if (signal.aborted) return;
        if (onError === undefined) throw error;
        onError(error);
      }
      let timer: ReturnType<typeof setTimeout> | undefined;
      await unlessAborted(new Promise((resolve) => (timer = setTimeout(resolve, PAUSE))), signal).catch(() => {});
      clearTimeout(timer);
    }
  }
}
