/**
 * An attempt is code whose failed assertions its caller handles: the callback of a wait, or of `toThrow`. Node's async
 * context tells its assertions from those that other code makes meanwhile.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { types } from "node:util";
import { RUNNING } from "../platform/context.ts";

const CURRENT = new AsyncLocalStorage<Attempt>();
let syncDepth = 0;

export class Attempt {
  hasAsserted = false;
  readonly #process = RUNNING.getStore();
  readonly #outer = CURRENT.getStore();
  #isOver = false;

  /** The attempts to which the running code belongs. A timer or a process that an attempt has left behind has none. */
  static get current(): Attempt[] {
    const attempts = [];
    for (let one = CURRENT.getStore(); one !== undefined; one = one.#outer)
      if (!one.#isOver && one.#process === RUNNING.getStore()) attempts.push(one);
    return attempts;
  }

  /** The attempt lasts until `body` returns, or until its promise settles. */
  run<T>(body: () => T): T {
    const end = (): void => void (this.#isOver = true);
    let result: T | undefined;
    try {
      return (result = CURRENT.run(this, body));
    } finally {
      if (types.isPromise(result)) result.then(end, end);
      else end();
    }
  }
}

/** The caller must handle a rejection of the result. */
export function attempt<T>(body: () => T): T {
  return new Attempt().run(body);
}

/** For synchronous code. It needs no async context, which slows down every later promise. */
export function attemptSync<T>(body: () => T): T {
  syncDepth++;
  try {
    return body();
  } finally {
    syncDepth--;
  }
}

export function isInAttempt(): boolean {
  return syncDepth > 0 || Attempt.current.length > 0;
}
