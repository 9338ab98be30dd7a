/** Sends watch events to clients (Java: NIOServerCnxn.process). */
import type { Context } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import { Writer } from "../../jute/writer.ts";
import type { Limits } from "../../limits.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import { Code } from "../../protocol/codes.ts";
import { KeeperState, Xids } from "../../protocol/headers.ts";
import type { ClientLink } from "./connection.ts";
import type { ClientOutput } from "./output.ts";

export class ClientNotifications {
  readonly #stats: ServerStats;
  readonly #output: ClientOutput;
  readonly #limits: Limits;
  /** The context of the current event, which the watch table does not pass along. */
  cx: Context | undefined;
  /** The latest events, one after another. Backlogs refer to these bytes, so a full chunk is replaced, not reused. */
  #events = new Writer(256);
  #start = 0;
  #type = 0;
  #path = "";
  #zxid: Zxid = ZXID_ZERO;

  constructor(stats: ServerStats, output: ClientOutput, limits: Limits) {
    this.#limits = limits;
    this.#stats = stats;
    this.#output = output;
  }

  begin(cx: Context): void {
    this.cx = cx;
  }

  readonly notify = (link: ClientLink, type: number, path: string, zxid: Zxid): void => {
    if (link.phase === "closing") return;
    this.send(this.cx!, link, type, path, zxid);
  };

  protected send(cx: Context, link: ClientLink, type: number, path: string, zxid: Zxid): void {
    // One change may concern thousands of connections: it is encoded once.
    if (zxid !== this.#zxid || type !== this.#type || path !== this.#path || this.#events.length === 0) {
      this.#encode(type, path, zxid);
    }
    this.write(cx, link, type, this.#events, this.#start);
  }

  /** The encoded event is the rest of `events` from `start` on. */
  protected write(cx: Context, link: ClientLink, type: number, events: Writer, start: number): void {
    this.#output.event(cx, link, events.bytes, start, events.length);
    this.#stats.packetsSent++;
    this.#stats.totals.watchBytes += events.length - start - 4;
    this.#stats.watchEvents[type]!++;
    link.packetsSent++;
  }

  #encode(type: number, path: string, zxid: Zxid): void {
    this.#type = type;
    this.#path = path;
    this.#zxid = zxid;
    const { eventChunkBytes } = this.#limits;
    if (this.#events.length > eventChunkBytes - 256) {
      this.#limits.crossed?.("eventChunkBytes");
      this.#events = new Writer(eventChunkBytes);
    }
    const w = this.#events;
    this.#start = w.length;
    w.int(0);
    w.int(Xids.notification);
    w.long(zxid);
    w.int(Code.OK);
    w.int(type);
    w.int(KeeperState.syncConnected);
    w.string(path);
    w.patchInt(this.#start, w.length - this.#start - 4);
  }
}
