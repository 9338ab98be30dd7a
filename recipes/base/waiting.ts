/** Abortable waits. */
import { Aborts } from "../../core/client/aborting.ts";
import type { AbortSignalLike } from "../../core/client/aborting.ts";
import { isCounterFull } from "../../core/client/counters.ts";
import { unsettled } from "../../core/client/delivery.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Stat, ZooKeeper } from "../../core/client/index.ts";
import { retry } from "./retry.ts";

/** Shares one listener per signal, because Node warns above ten. */
export const ABORTS: Aborts = new Aborts();

export function throwIfAborted(signal: AbortSignalLike | undefined): void {
  if (signal?.aborted === true) throw signal.reason;
}

/** Rejects with the signal's reason as soon as it aborts. `undo` receives a result that arrives afterwards. */
export function unlessAborted<T>(
  promise: Promise<T>,
  signal: AbortSignalLike | undefined,
  undo: (late: T) => void = () => {},
): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error);
    const stop = signal.aborted ? undefined : ABORTS.on(signal, abort);
    const settle = (value: T): Promise<never> => {
      stop?.();
      if (signal.aborted) {
        abort();
        undo(value);
      } else resolve(value);
      return unsettled();
    };
    const fail = (error: unknown): Promise<never> => {
      stop?.();
      reject(error as Error);
      return unsettled();
    };
    if (signal.aborted) abort();
    void promise.then(settle, fail).then(resolve);
  });
}

/** A one-shot event. Pass `notify` as a watch, which also fires when the session ends, then `wait`. */
export class Signal {
  #notified = false;
  #waiting: Set<() => void> | undefined;
  readonly notify = (): void => {
    this.#notified = true;
    for (const wake of this.#waiting ?? []) wake();
    this.#waiting = undefined;
  };

  /** Whether a `wait` is pending. */
  get awaited(): boolean {
    return (this.#waiting?.size ?? 0) > 0;
  }

  /** Resolves once notified. An abort rejects with the signal's reason and removes the waiter. */
  wait(signal: AbortSignalLike | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) return reject(signal.reason as Error);
      if (this.#notified) return resolve();
      const waiting = (this.#waiting ??= new Set());
      if (signal === undefined) return void waiting.add(resolve);
      const stop = ABORTS.on(signal, () => {
        waiting.delete(wake);
        reject(signal.reason as Error);
      });
      const wake = (): void => resolve(stop());
      waiting.add(wake);
    });
  }
}

/** A one-shot watch that wakes `wakeup`. Call `remove` when the wait is over. */
export function watchFor(
  zk: ZooKeeper,
  path: string,
  wakeup: Signal,
): { readonly watch: () => void; readonly remove: () => void } {
  let hasFired = false;
  const watch = (): void => {
    hasFired = true;
    wakeup.notify();
  };
  return { watch, remove: () => void (hasFired || zk.removeWatches(path, watch).catch(() => {})) };
}

/** Waits for a watch. If it is a child watch that may miss a create under `parent`, a reconnect also ends the wait. */
export async function waitForWatch(
  zk: ZooKeeper,
  wakeup: Signal,
  parent: Stat | undefined,
  signal?: AbortSignalLike,
): Promise<void> {
  const unsubscribe = parent !== undefined && isCounterFull(parent) ? zk.onState(wakeup.notify) : undefined;
  try {
    await wakeup.wait(signal);
  } finally {
    unsubscribe?.();
  }
}

interface ChangeOptions {
  readonly signal?: AbortSignalLike | undefined;
  /** Lets the caller end the wait early. */
  readonly wakeup?: Signal;
  readonly zxid?: number;
}

/**
 * Resolves with true when the node is deleted or changed, or the session ends. Resolves with false at once if the node
 * was created after `zxid`, and so only shares the name. Rejects with the signal's reason.
 */
export async function waitForChange(zk: ZooKeeper, path: string, options: ChangeOptions): Promise<boolean> {
  const { signal, wakeup = new Signal(), zxid = Infinity } = options;
  const { watch, remove } = watchFor(zk, path, wakeup);
  try {
    // Not `exists`: its watch would leak if the node is already deleted.
    const { stat } = await retry(() => zk.getData(path, { watch }));
    try {
      if (stat.czxid > zxid) return false;
      await wakeup.wait(signal);
    } finally {
      remove();
    }
  } catch (error) {
    if (!isZooKeeperError(error, "NONODE")) throw error;
  }
  return true;
}
