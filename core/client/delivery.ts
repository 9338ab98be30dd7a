/**
 * Passes results and events to the application, in the order in which the client learned of them.
 *
 * Each takes one extra microtask. A call needs it to learn its caller from V8's async stack trace, which only a promise
 * reaction can see. So a stack is captured only on failure, where capturing one at each call would double its cost.
 */
import type { Completion } from "./calls.ts";
import { ZooKeeperError } from "./errors.ts";
import type { InContext } from "./host.ts";

/** Runs `f` as late as the continuation of a call that is settled now. A throw becomes an unhandled rejection. */
export function later(f: () => void): void {
  batch = undefined;
  void Promise.resolve().then().then(f);
}

/** Successes of one client that follow each other. They share their microtask, which saves a promise per call. */
let batch: Pending<unknown>[] | undefined;

/** The promise of one call. */
export class Pending<T> implements Completion<T> {
  readonly #client: object;
  readonly #onEnded: ((failure?: { error: unknown }) => void) | undefined;
  #resolve!: (value: T) => void;
  #reject!: (error: unknown) => void;
  #isSettled = false;
  #value: T | undefined;
  readonly promise: Promise<T>;

  /** `onEnded` is called before the caller continues. */
  constructor(client: object, onEnded: ((failure?: { error: unknown }) => void) | undefined) {
    this.#client = client;
    this.#onEnded = onEnded;
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  resolve(value: T): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#value = value;
    if (batch !== undefined && batch[0]!.#client === this.#client) batch.push(this as Pending<unknown>);
    else void Promise.resolve((batch = [this as Pending<unknown>])).then(Pending.#deliver);
  }

  reject(error: unknown): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    batch = undefined;
    const fail = (): Promise<never> => {
      restack(error, fail);
      this.#onEnded?.({ error });
      this.#reject(error);
      return unsettled();
    };
    void Promise.resolve().then(fail).then(this.#resolve);
  }

  static #deliver(this: void, calls: readonly Pending<unknown>[]): void {
    if (batch === calls) batch = undefined;
    for (const call of calls) {
      call.#onEnded?.();
      call.#resolve(call.#value);
    }
  }
}

/**
 * V8's async stack trace leads from `handler` in `source.then(handler).then(resolve)` to those who await the promise of
 * `resolve`. A handler that settles that promise itself returns this, so that `resolve` is never called.
 */
export function unsettled(): Promise<never> {
  return new Promise(() => {});
}

/** Runs `f` now. A throw becomes an unhandled rejection. */
function atOnce(f: () => void): void {
  void new Promise<void>((resolve) => resolve(f()));
}

/** Runs `f` in `context`, if the host captured one. */
export function runIn(context: InContext | undefined, f: () => void): void {
  if (context === undefined) f();
  else context(f);
}

const V8 = Error as { captureStackTrace?(error: object, above: unknown): void };
const restacked: WeakSet<object> = new WeakSet();

/** Replaces the stack of a client's error, once, with the callers of the running function `above`. */
export function restack(error: unknown, above: (...args: never[]) => unknown): void {
  if (!(error instanceof ZooKeeperError) || restacked.has(error)) return;
  restacked.add(error);
  V8.captureStackTrace?.(error, above);
}

/** A rejection handler that gives the error the stack of the functions that await it. */
export function rethrowToCaller(error: unknown): never {
  restack(error, rethrowToCaller);
  throw error;
}

/** The listeners of one kind of event, each with the async context that registered it. */
export class Listeners<T> {
  readonly #contexts: Map<(event: T) => void, InContext | undefined> = new Map();

  /** Returns a function that unsubscribes. */
  add(listener: (event: T) => void, context: InContext | undefined): () => void {
    this.#contexts.set(listener, context);
    return () => void this.#contexts.delete(listener);
  }

  /** Calls each listener in a microtask of its own. */
  emit(event: T): void {
    for (const [listener, context] of this.#contexts) {
      // An earlier listener may have unsubscribed this one.
      void Promise.resolve().then(() => this.#contexts.has(listener) && runIn(context, () => listener(event)));
    }
  }

  /** Calls and removes each listener now, so that one that causes the event again is not called twice. */
  drain(event: T): void {
    for (const [listener, context] of this.#contexts) {
      this.#contexts.delete(listener);
      atOnce(() => runIn(context, () => listener(event)));
    }
  }
}
