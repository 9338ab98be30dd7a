/** Aborting calls, without depending on the platform's AbortSignal. */
import { isPlainObject, warnOfUnknownOptions } from "../base/options.ts";
import { warnOnce } from "../base/warnings.ts";
import type { Completion } from "./calls.ts";
import type { ZooKeeperError } from "./errors.ts";

/** The part of `AbortSignal` that the client uses. Pass any `AbortSignal`. */
export interface AbortSignalLike {
  /** Whether it has aborted. */
  readonly aborted: boolean;
  /** What an aborted call rejects with. */
  readonly reason: unknown;
  /** Subscribes to the abort. */
  addEventListener(type: "abort", listener: () => void, options?: { readonly once?: boolean }): void;
  /** Unsubscribes. */
  removeEventListener(type: "abort", listener: () => void): void;
}

/** The option `signal`. Anything but a signal is ignored with a warning. */
export function usableSignal<Signal extends AbortSignalLike>(
  subject: string,
  options: { readonly signal?: Signal | undefined } | undefined,
): Signal | undefined {
  const signal = options?.signal ?? undefined;
  if (signal === undefined || typeof signal.addEventListener === "function") return signal;
  warnOnce(`${subject} ignores the option "signal": it is no AbortSignal, such as controller.signal.`);
  return undefined;
}

/**
 * The signal of a `close` or `release`. They refuse no argument, because a session or a lock would then be left open. As
 * listeners they get a signal's name, an error or an event, which cause no warning either.
 */
export function closingSignalOf<Signal extends AbortSignalLike>(
  subject: string,
  options: { readonly signal?: Signal | undefined } | undefined,
): Signal | undefined {
  if (isPlainObject(options) || "aborted" in Object(options)) {
    warnOfUnknownOptions(subject, options, { signal: true });
    return usableSignal(subject, options);
  }
  const signal = (options as { readonly signal?: Signal } | undefined)?.signal;
  return typeof signal?.addEventListener === "function" ? signal : undefined;
}

/** A minimal AbortController and its signal in one object, since not every runtime has `AbortController`. */
export class Withdrawal implements AbortSignalLike {
  aborted = false;
  reason: unknown;
  readonly #listeners: Set<() => void> = new Set();

  addEventListener(_type: "abort", listener: () => void): void {
    this.#listeners.add(listener);
  }
  removeEventListener(_type: "abort", listener: () => void): void {
    this.#listeners.delete(listener);
  }
  /** Only the first call has an effect. */
  abort(reason: unknown): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason;
    for (const listener of this.#listeners) listener();
    this.#listeners.clear();
  }
}

interface Watched {
  readonly waiting: Set<() => void>;
  readonly aborted: () => void;
}

/**
 * Shares one listener per signal among many waiters, because an EventTarget scans all listeners on each change. The
 * listener is removed with the last waiter, because it keeps an `AbortSignal.any` or `.timeout` signal in memory.
 */
export class Aborts {
  readonly #watched: WeakMap<AbortSignalLike, Watched> = new WeakMap();

  /** Calls `f` once when `signal` aborts. Returns a function that unsubscribes. */
  on(signal: AbortSignalLike, f: () => void): () => void {
    const watched = this.#watched.get(signal) ?? this.#listenTo(signal);
    const { waiting, aborted } = watched;
    waiting.add(f);
    return () => {
      waiting.delete(f);
      if (waiting.size > 0 || this.#watched.get(signal) !== watched) return;
      this.#watched.delete(signal);
      signal.removeEventListener("abort", aborted);
    };
  }

  /** Wraps `inner` so that it is rejected with the signal's reason if `signal` aborts first. */
  completion<T>(signal: AbortSignalLike, inner: Completion<T>): Completion<T> {
    // The application chooses the reason, so this is the only rejection that may not be a ZooKeeperError.
    const stop = this.on(signal, () => inner.reject(signal.reason as ZooKeeperError));
    return {
      resolve(value) {
        stop();
        inner.resolve(value);
      },
      reject(error) {
        stop();
        inner.reject(error);
      },
      withdrawn: () => signal.aborted,
    };
  }

  #listenTo(signal: AbortSignalLike): Watched {
    const waiting = new Set<() => void>();
    const aborted = (): void => {
      for (const f of waiting) f();
      waiting.clear();
    };
    signal.addEventListener("abort", aborted, { once: true });
    const watched = { waiting, aborted };
    this.#watched.set(signal, watched);
    return watched;
  }
}
