/** Tells the `onError` of each recipe on one `Sessions` that no server can be reached. */
import type { ZooKeeperError } from "../../core/client/index.ts";
import { warnOnce } from "../../core/client/options.ts";
import { giveNotice } from "./error-policy.ts";
import type { ErrorHandler as Handler } from "./error-policy.ts";

export class Outages {
  /** Each settles a promise, whose reaction runs in the async context of the subscriber. */
  readonly #waiting: Set<(error: ZooKeeperError) => void> = new Set();
  /** Several recipes may share a handler. */
  readonly #reported: WeakMap<Handler, ZooKeeperError> = new WeakMap();
  #isReported = false;
  #subscribers = 0;

  /** Returns a function that unsubscribes. */
  subscribe(onError: Handler | undefined): () => void {
    if (onError === undefined) return () => {};
    let wake: ((error: ZooKeeperError) => void) | undefined;
    const wait = (): void => {
      const next = new Promise<ZooKeeperError>((resolve) => this.#waiting.add((wake = resolve)));
      void next.then((error) => {
        if (wake === undefined) return;
        wait();
        this.#call(onError, error);
      });
    };
    wait();
    this.#subscribers++;
    return () => {
      this.#subscribers--;
      this.#waiting.delete(wake!);
      wake = undefined;
    };
  }

  /** The client has tried every server, and goes on. */
  report(error: ZooKeeperError): void {
    this.#isReported = true;
    for (const wake of this.#waiting) wake(error);
    this.#waiting.clear();
  }

  /** A client gave up after its `connectTimeout`, and another will be opened. */
  gaveUp(error: ZooKeeperError): void {
    if (this.#subscribers === 0)
      warnOnce(`The recipes have no session, and keep trying: ${error.message}`, undefined, { isOutage: true });
    else if (!this.#isReported) this.report(error);
    this.#isReported = false;
  }

  #call(onError: Handler, error: ZooKeeperError): void {
    if (this.#reported.get(onError) === error) return;
    this.#reported.set(onError, error);
    giveNotice(onError, error);
  }
}

/** `Sessions` may be a test's stand-in, with only the public methods. */
export function onOutage(sessions: { readonly outages?: Outages }, onError: Handler | undefined): () => void {
  return sessions.outages?.subscribe(onError) ?? (() => {});
}
