/** Tells the `onError` of each recipe on one `Sessions` that no server can be reached. */
import type { ZooKeeperError } from "../../core/client/index.ts";
import { warnOnce } from "../../core/client/options.ts";
import { Broadcast } from "../base/broadcast.ts";
import { giveNotice } from "./error-policy.ts";
import type { ErrorHandler as Handler } from "./error-policy.ts";

export class Outages {
  readonly #errors: Broadcast<ZooKeeperError> = new Broadcast();
  /** Several recipes may share a handler. */
  readonly #reported: WeakMap<Handler, ZooKeeperError> = new WeakMap();
  #isReported = false;

  /** Returns a function that unsubscribes. */
  subscribe(onError: Handler | undefined): () => void {
    if (onError === undefined) return () => {};
    return this.#errors.subscribe((error) => this.#call(onError, error));
  }

  /** The client has tried every server, and goes on. */
  report(error: ZooKeeperError): void {
    this.#isReported = true;
    this.#errors.emit(error);
  }

  /** A client gave up after its `connectTimeout`, and another will be opened. */
  gaveUp(error: ZooKeeperError): void {
    if (this.#errors.size === 0)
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
