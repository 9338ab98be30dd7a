/**
 * A part of a request renews its session when the server reads it, and again when the server ends backpressure. That
 * stops with the connection, which the server closes if the rest does not come.
 */
import type { Millis } from "../../../core/actor.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { ClientDecoder } from "../../wire/client-decoder.ts";
import type { TappedEnd } from "../../wire/tap.ts";

/** A server closes a silent connection after one session timeout, but rounds that up and extends it after a stall. */
const SILENT_TIMEOUTS_MAX = 2;

/** No event reports a read or a close, so each counts from the first question that follows it. */
export class PartialRequest {
  readonly #decoder: ClientDecoder;
  readonly #serverEnd: TappedEnd;
  readonly #now: () => Micros;
  #received: number | undefined = 0;
  #readAt: Micros = 0;
  #closedAt: Micros = Infinity;

  constructor(decoder: ClientDecoder, serverEnd: TappedEnd, now: () => Micros) {
    this.#decoder = decoder;
    this.#serverEnd = serverEnd;
    this.#now = now;
  }

  get isClosed(): boolean {
    return this.#serverEnd.open === false;
  }

  /** The latest time at which it can have renewed its session, which was granted `timeout`. -Infinity if there is none. */
  renewsUntil(timeout: Millis): Micros {
    if (!this.#decoder.isMidRequest) return -Infinity;
    const { received, open } = this.#serverEnd;
    if (received !== this.#received) this.#readAt = this.#now();
    this.#received = received;
    if (open === false) this.#closedAt = Math.min(this.#closedAt, this.#now());
    const closeDueAt = this.#readAt + SILENT_TIMEOUTS_MAX * timeout * MICROS_PER_MILLI;
    return Math.min(this.#closedAt, closeDueAt);
  }
}
