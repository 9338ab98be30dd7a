/**
 * Yields a node's successive states as an async iterator, built on one-shot watches.
 *
 * A read and its watch are one request, so no change after the read is missed. The node is read when the consumer asks
 * for the next state, so the result is fresh. States in between are skipped, as with any watch.
 */
import { Withdrawal } from "./aborting.ts";
import type { AbortSignalLike } from "./aborting.ts";
import { isZooKeeperError } from "./errors.ts";
import { isFinal } from "./events.ts";
import type { ClientState, WatchListener } from "./events.ts";

/** How to read and watch one node. */
export interface Followed<T> {
  /** Reads the node and sets the watch. Resolves with null if the node is missing. Rejects once the signal aborts. */
  readonly read: (options: { readonly watch: WatchListener; readonly signal: AbortSignalLike }) => Promise<T | null>;
  /** A value that differs from one state to the next. */
  readonly idOf: (state: T) => number | string;
  /** Whether the watch of this state can miss a change during a reconnect. */
  readonly mayMissChange?: (state: T) => boolean;
}

/** The client and the call that follow a node. */
export interface Follower {
  readonly client: { readonly state: ClientState; onState(listener: (state: ClientState) => void): () => void };
  /** Removes the watch. */
  readonly forget: (watch: WatchListener) => void;
  readonly signal: AbortSignalLike | undefined;
  /** Calls `f` when the signal aborts. Returns a function that unsubscribes. */
  readonly onAbort: (f: () => void) => () => void;
}

/**
 * Ends when the client is closed, and waits out a lost connection. Throws when the session has expired, when the
 * application aborts, and for any other error.
 */
export function follow<T>(followed: Followed<T>, follower: Follower): AsyncIterableIterator<T | null, undefined> {
  const { client, signal } = follower;
  let changed = true;
  let stopped = false;
  let wake: () => void = () => {};
  const watch = (): void => {
    changed = true;
    wake();
  };
  const onState = (state: ClientState): void => {
    if (state !== "connecting") watch();
  };
  /** An abort signal for the read, which may wait long for a connection. */
  const readAbort = new Withdrawal();
  const abortRead = (reason: unknown): void => {
    readAbort.abort(reason);
    watch();
  };

  async function* states(): AsyncGenerator<T | null, undefined> {
    const stopListening = follower.onAbort(() => abortRead(signal!.reason));
    if (signal?.aborted === true) abortRead(signal.reason);
    let last: number | string | undefined;
    let stopWatchingClient: (() => void) | undefined;
    try {
      for (;;) {
        if (!changed) await new Promise<void>((resolve) => (wake = resolve));
        if (stopped) return undefined;
        changed = false;
        let state: T | null;
        try {
          state = await followed.read({ watch, signal: readAbort });
        } catch (error) {
          if (stopped) return undefined;
          if (readAbort.aborted) throw error;
          if (isOver(error, client.state)) return undefined;
          if (!isTransient(error, client.state)) throw error;
          // The next read waits for a connection.
          changed = true;
          continue;
        }
        if (state !== null && followed.mayMissChange?.(state) === true) stopWatchingClient ??= client.onState(onState);
        const id = state === null ? 0 : followed.idOf(state);
        if (id === last) continue;
        last = id;
        yield state;
      }
    } finally {
      stopListening();
      stopWatchingClient?.();
      follower.forget(watch);
    }
  }

  const iteration = states();
  return {
    next: () => iteration.next(),
    // A plain generator would not return before the next change.
    return: () => {
      stopped = true;
      abortRead(undefined);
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
