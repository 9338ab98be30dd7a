/**
 * The limits on the number and the bytes of a connection's watches, and the log of refusals. They are not for the whole
 * server, so a client that leaks watches harms no other, and no reconnect or failover brings a client nearer to them.
 */
import type { Context, Millis } from "../actor.ts";
import { formatSession } from "../base/ids.ts";
import type { ServerConfig } from "../config.ts";
import {
  CONNECTION_WATCH_BYTES_MAX,
  CONNECTION_WATCH_BYTES_MIN,
  CONNECTION_WATCHES_MAX,
  WATCH_BYTES,
} from "../limits.ts";
import { Code } from "../protocol/codes.ts";
import type { WatchTable } from "../watch/watch-table.ts";
import type { Origin } from "./request.ts";

/** Not QUOTAEXCEEDED: clients from before 3.7 do not know that code, and it ends kazoo's connection thread. */
export const TOO_MANY_WATCHES: Code = Code.SYSTEMERROR;
/** A refused client may ask again at once, so at most one line is logged in this time. */
const LOG_INTERVAL: Millis = 10_000;

/** The bytes that a connection's watches may take; 0 = no limit. */
export function watchBytesMax({ maxWatchesPerConnection: max, maxWatchBytesPerConnection }: ServerConfig): number {
  if (maxWatchBytesPerConnection !== undefined || max <= 0) return maxWatchBytesPerConnection ?? 0;
  return Math.min(Math.max(max * WATCH_BYTES, CONNECTION_WATCH_BYTES_MIN), CONNECTION_WATCH_BYTES_MAX);
}

export class WatchLimit {
  readonly #max: number;
  readonly #bytesMax: number;
  /**
   * The watches that setWatches may bring a connection to. Java's client ignores an error in that reply, so the limit
   * must not apply to what a server with the default or with this setting has accepted. A request may repeat watches.
   */
  readonly restoredMax: number;
  /** The same in bytes. It follows the setting, or setWatches would be a way around it. */
  readonly restoredBytesMax: number;
  #loggedAt: Millis = -Infinity;

  constructor(config: ServerConfig) {
    const max = (this.#max = config.maxWatchesPerConnection);
    this.#bytesMax = watchBytesMax(config);
    this.restoredBytesMax = this.#bytesMax > 0 ? 2 * this.#bytesMax : Infinity;
    this.restoredMax = max > 0 ? 2 * Math.max(max, CONNECTION_WATCHES_MAX) : Infinity;
  }

  logRefusal(cx: Context, origin: Origin, table: WatchTable, isRestoring: boolean): void {
    if (cx.now < this.#loggedAt + LOG_INTERVAL) return;
    this.#loggedAt = cx.now;
    const message = isRestoring
      ? "closed a connection: it restores too many watches"
      : "refused a watch: the connection has too many";
    cx.facts.log("warn", message, {
      session: formatSession(origin.session),
      watches: table.countOf(origin),
      maxWatchesPerConnection: this.#max,
      bytes: table.bytesOf(origin),
      maxWatchBytesPerConnection: this.#bytesMax,
    });
  }
}
