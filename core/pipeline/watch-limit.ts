/**
 * The limit on a connection's watches, and the log of its refusals. The limit is not one for the whole server, so a
 * client that leaks watches harms no other, and neither a reconnect nor a failover brings a client nearer to it.
 */
import type { Context, Millis } from "../actor.ts";
import { formatSession } from "../base/ids.ts";
import type { ServerConfig } from "../config.ts";
import { CONNECTION_WATCHES_MAX } from "../limits.ts";
import { Code } from "../protocol/codes.ts";
import type { Origin } from "./request.ts";

/** Not QUOTAEXCEEDED: clients from before 3.7 do not know that code, and it ends kazoo's connection thread. */
export const TOO_MANY_WATCHES: Code = Code.SYSTEMERROR;
/** A refused client may ask again at once, so at most one line is logged in this time. */
const LOG_INTERVAL: Millis = 10_000;

export class WatchLimit {
  readonly #max: number;
  /**
   * The watches that setWatches may bring a connection to. Java's client ignores an error in that reply, so the limit
   * must not apply to what a server with the default or with this setting has accepted. A request may repeat watches.
   */
  readonly restoredMax: number;
  #loggedAt: Millis = -Infinity;

  constructor({ maxWatchesPerConnection: max }: ServerConfig) {
    this.#max = max;
    this.restoredMax = max > 0 ? 2 * Math.max(max, CONNECTION_WATCHES_MAX) : Infinity;
  }

  logRefusal(cx: Context, origin: Origin, watches: number, isRestoring: boolean): void {
    if (cx.now < this.#loggedAt + LOG_INTERVAL) return;
    this.#loggedAt = cx.now;
    const message = isRestoring
      ? "closed a connection: it restores too many watches"
      : "refused a watch: the connection has too many";
    cx.facts.log("warn", message, {
      session: formatSession(origin.session),
      watches,
      maxWatchesPerConnection: this.#max,
    });
  }
}
