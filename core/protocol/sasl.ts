/**
 * One side of a SASL authentication, independent of the mechanism and of the packets that carry its tokens. A step that
 * may block (Kerberos) runs outside the actor. Its exchange yields `STEP_PENDING`, and `SaslDriver` polls it through
 * `deadline()`, so hosts need no event for it.
 */
import type { Millis } from "../actor.ts";

/** Yields the tokens to send and is resumed with the peer's. `return(ABANDONED)` releases its resources. */
export type SaslExchange = Generator<Uint8Array, SaslResult, Uint8Array>;

/** The outcome of a SASL exchange. */
export type SaslResult =
  | {
      readonly ok: true;
      /** On the server: the client's name. */
      readonly user: string;
      /** On the server: a last token for the client. */
      readonly token?: Uint8Array;
      /** With Kerberos: the host in the client's principal, or "" if it has none. */
      readonly host?: string;
    }
  /** `reason` holds no secret. */
  | { readonly ok: false; readonly reason: string };

/** Starts the server's side with the client's first token. */
export type SaslAcceptor = (first: Uint8Array) => SaslExchange;
/** Starts the client's side towards `server`, given as `host:port`. */
export type SaslInitiator = (server: string) => SaslExchange;

export const ABANDONED: SaslResult = { ok: false, reason: "the connection was closed" };
export const EMPTY_TOKEN: Uint8Array = new Uint8Array(0);
/** The largest Kerberos ticket that Active Directory issues. */
export const SASL_TOKEN_MAX = 65_536;
/** Yielded in place of a token while a step runs in the background (Kerberos). Compared by identity; never sent. */
export const STEP_PENDING: Uint8Array = new Uint8Array(0);

const POLL_INTERVAL_MAX: Millis = 50;

/** Runs an exchange from event handlers, which cannot block: a pending step is polled with a timer. */
export class SaslDriver {
  /** When to call {@link step} again without a token. Infinity unless a step is pending. */
  pollAt: Millis = Infinity;
  readonly #exchange: SaslExchange;
  #stepStartedAt: Millis = 0;

  constructor(exchange: SaslExchange) {
    this.#exchange = exchange;
  }

  get pending(): boolean {
    return this.pollAt !== Infinity;
  }

  /** The next token to send, or the result. Undefined while the step is pending. */
  step(now: Millis, token: Uint8Array = EMPTY_TOKEN): Uint8Array | SaslResult | undefined {
    if (!this.pending) this.#stepStartedAt = now;
    const { value } = this.#exchange.next(token);
    if (value !== STEP_PENDING) {
      this.pollAt = Infinity;
      return value;
    }
    // Polling adds about a quarter to the time of a step.
    this.pollAt = now + Math.min(1 + Math.floor((now - this.#stepStartedAt) / 4), POLL_INTERVAL_MAX);
    return undefined;
  }

  dispose(): void {
    this.pollAt = Infinity;
    this.#exchange.return(ABANDONED);
  }
}
