/** The client's ping, read and expiry deadlines, derived from the session timeout (Java: ClientCnxn). */
import type { Millis } from "../actor.ts";
import type { ClientConfig } from "./config.ts";
import type { HostList } from "./host-list.ts";

const PING_INTERVAL_MAX: Millis = 10_000;
/** The ping is sent this much before half of the read timeout is over. */
const PING_MARGIN: Millis = 1000;

/** A silence longer than this fraction of the session timeout suggests a pause: ping replies come more often. */
const LONG_SILENCE = 2 / 5;

/** The session timeout allows at least this many connection attempts, since one name may stand for several servers. */
const ATTEMPTS_MIN = 3;

export class SessionTimes {
  /** The session timeout, as negotiated. */
  timeout: Millis;
  /** How often the server sent nothing for longer than {@link LONG_SILENCE}. */
  silences = 0;
  readonly #hosts: Pick<HostList, "attemptsPerTimeout">;
  /** Silence after which the connection is given up: early enough to reach another server in time. */
  #silence: Millis = 0;
  #pingAfter: Millis = 0;
  #lastHeard: Millis = 0;
  #lastSent: Millis = 0;
  #silenceEndedAt: Millis = -Infinity;

  constructor(config: ClientConfig, hosts: Pick<HostList, "attemptsPerTimeout">) {
    this.#hosts = hosts;
    this.timeout = config.sessionTimeout;
    this.#derive();
  }

  /** The timeout of one step of connecting, so that every server is tried within the session timeout. */
  get attempt(): Millis {
    return Math.max(Math.floor(this.timeout / Math.max(this.#hosts.attemptsPerTimeout, ATTEMPTS_MIN)), 1);
  }

  negotiated(timeout: Millis, now: Millis): void {
    this.timeout = timeout;
    this.#derive();
    // The server restarted the timeout when it got the request. A paused client reads the response much later.
    if (now - this.#lastSent > timeout * LONG_SILENCE) this.#endSilence(now);
    this.#lastHeard = now;
    this.#lastSent = now;
  }

  heard(now: Millis): void {
    if (now - this.#lastHeard > this.timeout * LONG_SILENCE) this.#endSilence(now);
    this.#lastHeard = now;
  }
  sent(now: Millis): void {
    this.#lastSent = now;
  }

  /** From the end of the latest silence to the latest packet; Infinity if there was no silence. */
  get sinceSilence(): Millis {
    return this.#lastHeard - this.#silenceEndedAt;
  }
  get silentAt(): Millis {
    return this.#lastHeard + this.#silence;
  }
  get pingAt(): Millis {
    return this.#lastSent + this.#pingAfter;
  }
  get nextAt(): Millis {
    return Math.min(this.#lastHeard + this.#silence, this.#lastSent + this.#pingAfter);
  }
  /** When the session must be over on any server. */
  get expireAt(): Millis {
    return this.#lastHeard + Math.floor((this.timeout * 4) / 3);
  }

  #endSilence(now: Millis): void {
    this.silences++;
    this.#silenceEndedAt = now;
  }

  #derive(): void {
    this.#silence = Math.max(Math.floor((this.timeout * 2) / 3), 1);
    const half = Math.floor(this.#silence / 2);
    const early = half <= PING_MARGIN ? half : Math.max(half - PING_MARGIN, PING_MARGIN);
    this.#pingAfter = Math.max(Math.min(early, PING_INTERVAL_MAX), 1);
  }
}
