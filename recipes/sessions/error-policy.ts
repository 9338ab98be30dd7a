/**
 * What becomes of an error in a recipe that runs in the background.
 *
 * | Source                     | With `onError`                                    | Without             |
 * | -------------------------- | ------------------------------------------------- | ------------------- |
 * | a callback                 | reported, and the recipe is not affected          | unhandled rejection |
 * | the function of `Sessions` | reported, and retried after a pause               | the recipe ends     |
 * | a request                  | the same, but a wrong argument ends the recipe    | the recipe ends     |
 * | an outage                  | reported in each round of servers, and waited out | a warning           |
 *
 * An error from `onError` itself is one without a handler, except for a notice that it only rethrows.
 */
import type { AbortSignalLike } from "../../core/client/aborting.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Acl } from "../../core/client/index.ts";
import { currentOwner } from "../base/instants.ts";
import { Signal } from "../base/waiting.ts";

export type ErrorHandler = (error: unknown) => unknown;

function deliver(onError: ErrorHandler, error: unknown, isNotice = false): unknown {
  currentOwner()?.recorder?.onError(error, isNotice);
  return onError(error);
}

/** Calls `call` without awaiting it. `onFailure` receives what it throws or rejects with. */
function catching(call: () => unknown, onFailure: ErrorHandler): void {
  try {
    const result = call() as Partial<PromiseLike<unknown>> | undefined;
    if (typeof result?.then === "function") void Promise.resolve(result).catch(onFailure);
  } catch (error) {
    // In a promise, so that an error of the handler does not reach the recipe.
    void new Promise((resolve) => resolve(onFailure(error)));
  }
}

/** Calls an application's callback, whose errors must not stop the recipe. */
export function callSafely(onError: ErrorHandler | undefined, call: () => unknown): void {
  catching(call, (error) => (onError ? deliver(onError, error) : Promise.reject(error as Error)));
}

/** Calls a callback that was given the recipe's `signal`. Throws or rejects as it does, unless that abort is the cause. */
export function exceptAbort(signal: AbortSignal, call: () => unknown): unknown {
  const rethrow = (error: unknown): void => {
    if (!signal.aborted || !isCausedBy(error, signal.reason)) throw error;
  };
  try {
    const result = call() as Partial<PromiseLike<unknown>> | undefined;
    return typeof result?.then === "function" ? Promise.resolve(result).catch(rethrow) : result;
  } catch (error) {
    return rethrow(error);
  }
}

/** `fetch` rejects with the reason, and Node's modules with an AbortError whose cause it is. Some libraries drop the cause. */
function isCausedBy(error: unknown, reason: unknown, depth = 8): boolean {
  const { name, code, cause } = (error ?? {}) as { name?: unknown; code?: unknown; cause?: unknown };
  if (error === reason) return true;
  if (cause === undefined) return name === "AbortError" || code === "ERR_CANCELED";
  return depth > 0 && isCausedBy(cause, reason, depth - 1);
}

/** Reports an error that is dealt with elsewhere, so a handler that rethrows it does not end the process. */
export function giveNotice(onError: ErrorHandler, error: unknown): void {
  catching(
    () => deliver(onError, error, true),
    (thrown) => thrown === error || Promise.reject(thrown as Error),
  );
}

/** What the policy needs of a recipe's options. */
export interface PolicyOptions {
  readonly onError: ErrorHandler | undefined;
  readonly acl?: readonly Acl[] | undefined;
}

/** Whether every retry would fail too. An ACL with the scheme `auth` becomes valid with `addAuth`. */
function isWrongArgument(error: unknown, acl: PolicyOptions["acl"]): boolean {
  if (isZooKeeperError(error, "INVALIDACL")) return acl?.some(({ scheme }) => scheme === "auth") !== true;
  return isZooKeeperError(error, "BADARGUMENTS");
}

interface OpenFailure {
  readonly error: unknown;
  /** Every attempt fails like this, unless the application changes what the function returns. */
  readonly isLasting: boolean;
  /** The handlers that have received it without throwing. Several recipes may share one. */
  readonly handledBy: Set<ErrorHandler | undefined>;
}

/** Milliseconds between attempts. It does not grow, so that a recipe is back soon after a long fault. */
export const PAUSE = 1000;

/** The policy for the recipes of one `Sessions`. */
export class ErrorPolicy {
  readonly #onError: ErrorHandler | undefined;
  #openFailure: OpenFailure | undefined;
  #pause: { readonly over: Signal; readonly timer: ReturnType<typeof setTimeout> } | undefined;

  /** `onError` is that of the `Sessions`. */
  constructor(onError?: ErrorHandler) {
    this.#onError = onError;
  }

  /** An attempt to open a session has failed. The recipes that wait for it get the error next. */
  openFailed(error: unknown, isLasting: boolean): void {
    const onError = this.#onError;
    const { handledBy } = (this.#openFailure = { error, isLasting, handledBy: new Set() });
    if (onError === undefined) return;
    giveNotice(() => {
      const result = onError(error);
      handledBy.add(onError);
      return result;
    }, error);
  }

  /**
   * Reports the error that has stopped a recipe's task, and returns whether to retry. Throws if no handler takes it.
   * `hasCaller`: a call waits that rejects with a server's refusal, such as `NOAUTH`.
   */
  report(error: unknown, { onError, acl }: PolicyOptions, hasCaller = false): boolean {
    const handledBy = this.#openFailure?.error === error ? this.#openFailure?.handledBy : undefined;
    if (handledBy?.has(onError ?? this.#onError) !== true) {
      if (onError === undefined) throw error;
      deliver(onError, error);
      handledBy?.add(onError);
    }
    if (handledBy !== undefined) {
      if (this.#openFailure!.isLasting) return !hasCaller && onError !== undefined;
      // Other codes come from the function's own requests, such as one for a password.
      return !(hasCaller && isZooKeeperError(error, "AUTHFAILED", "BADARGUMENTS"));
    }
    if (hasCaller && isZooKeeperError(error) && error.code !== "SESSIONEXPIRED") return false;
    return !isWrongArgument(error, acl);
  }

  /** Resolves when it is time to retry, or on an abort. The recipes share a pause, and so their next attempt to open. */
  async pause(signal: AbortSignalLike | undefined): Promise<void> {
    const pause = (this.#pause ??= { over: new Signal(), timer: setTimeout(() => this.endPause(), PAUSE) });
    await pause.over.wait(signal).catch(() => pause === this.#pause && !pause.over.awaited && this.endPause());
  }

  endPause(): void {
    clearTimeout(this.#pause?.timer);
    this.#pause?.over.notify();
    this.#pause = undefined;
  }
}

/** `Sessions` may be a test's stand-in, with only the public methods. */
export function policyOf(sessions: { readonly errors?: ErrorPolicy }): ErrorPolicy {
  return sessions.errors ?? new ErrorPolicy();
}
