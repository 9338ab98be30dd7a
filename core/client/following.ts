/**
 * A node's state as an async iterator, built on one-shot watches.
 *
 * A read and its watch are one request, so no change after the read is missed. The read is made when the consumer asks
 * for the next state, so its result is never older than that. States in between are skipped, as with any watch.
 */
import { Withdrawal } from "./aborting.ts";
import type { AbortSignalLike } from "./aborting.ts";
import { isZooKeeperError } from "./errors.ts";
import { isFinal } from "./events.ts";
import type { ClientState, WatchListener } from "./events.ts";

/** How to read and watch one node. */
export interface Followed<T> {
  /** null: there is no such node. The request that reads sets the watch. Rejects with the signal's reason once it aborts. */
  readonly read: (options: { readonly watch: WatchListener; readonly signal: AbortSignalLike }) => Promise<T | null>;
  /** The zxid of the change that brought this state about. */
  readonly changedAt: (state: T) => number;
  readonly clientState: () => ClientState;
  /** The watch is not wanted any more. */
  readonly forget: (watch: WatchListener) => void;
  /** The application's signal. */
  readonly signal: AbortSignalLike | undefined;
  /** Calls `f` when the signal aborts. Returns a function that unsubscribes. */
  readonly onAbort: (f: () => void) => () => void;
}

/**
 * Ends when the client is closed, and waits out a lost connection. Throws when the session has expired, when the
 * application aborts, and for any other error.
 */
export function follow<T>(followed: Followed<T>): AsyncIterableIterator<T | null, undefined> {
  let changed = true;
  let stopped = false;
  let wake: () => void = () => {};
  const watch = (): void => {
    changed = true;
    wake();
  };
  /** Aborts a read, which may wait long for a connection. */
  const withdrawal = new Withdrawal();
  const withdraw = (reason: unknown): void => {
    withdrawal.abort(reason);
    watch();
  };

  async function* states(): AsyncGenerator<T | null, undefined> {
    const { signal } = followed;
    const stopListening = followed.onAbort(() => withdraw(signal!.reason));
    if (signal?.aborted === true) withdraw(signal.reason);
    let last: number | undefined;
    try {
      for (;;) {
        if (!changed) await new Promise<void>((resolve) => (wake = resolve));
        if (stopped) return undefined;
        changed = false;
        let state: T | null;
        try {
          state = await followed.read({ watch, signal: withdrawal });
        } catch (error) {
          if (stopped) return undefined;
          if (withdrawal.aborted) throw error;
          if (isOver(error, followed.clientState())) return undefined;
          if (!isTransient(error, followed.clientState())) throw error;
          // The next read waits for a connection.
          changed = true;
          continue;
        }
        const changedAt = state === null ? 0 : followed.changedAt(state);
        if (changedAt === last) continue;
        last = changedAt;
        yield state;
      }
    } finally {
      stopListening();
      followed.forget(watch);
    }
  }

  const iteration = states();
  return {
    next: () => iteration.next(),
    // A plain generator would not return before the next change.
    return: () => {
      stopped = true;
      withdraw(undefined);
      return iteration.return(undefined);
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

/** The application has closed the client, or is about to. */
function isOver(error: unknown, state: ClientState): boolean {
  return isZooKeeperError(error, "SESSIONEXPIRED") && state !== "expired";
}

function isTransient(error: unknown, state: ClientState): boolean {
  return !isFinal(state) && isZooKeeperError(error, "CONNECTIONLOSS", "REQUESTTIMEOUT");
}
