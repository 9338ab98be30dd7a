/** Sends watch events to clients (Java: NIOServerCnxn.process). */
import type { Context, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import { Writer } from "../../jute/writer.ts";
import type { Limits } from "../../limits.ts";
import type { Bugs } from "../../mutants.ts";
import { NO_BUGS } from "../../mutants.ts";
import type { Replies } from "../../pipeline/replies.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import { Code } from "../../protocol/codes.ts";
import { KeeperState, Xids } from "../../protocol/headers.ts";
import type { ClientLink } from "./connection.ts";
import type { ClientOutput } from "./output.ts";

interface LateEvent {
  readonly link: ClientLink;
  readonly type: number;
  readonly path: string;
  readonly zxid: Zxid;
  readonly at: Millis;
}
const LATENESS: Millis = 5;

export class ClientNotifications {
  readonly #stats: ServerStats;
  readonly #replies: Replies;
  readonly #output: ClientOutput;
  readonly #limits: Limits;
  /** The context of the current event, which the watch table does not pass along. */
  cx: Context | undefined;
  bugs: Bugs = NO_BUGS;
  #late: LateEvent[] = [];
  /** The latest events, one after another. Backlogs refer to these bytes, so a full chunk is replaced, not reused. */
  #events = new Writer(256);
  #start = 0;
  #type = 0;
  #path = "";
  #zxid: Zxid = ZXID_ZERO;

  constructor(stats: ServerStats, replies: Replies, output: ClientOutput, limits: Limits) {
    this.#limits = limits;
    this.#stats = stats;
    this.#replies = replies;
    this.#output = output;
  }

  serve(bugs: Bugs): void {
    this.bugs = bugs;
    this.#late = [];
  }

  readonly notify = (link: ClientLink, type: number, path: string, zxid: Zxid): void => {
    const cx = this.cx!;
    if (link.phase === "closing") return;
    if (this.bugs.eventAfterReply) return void this.#late.push({ link, type, path, zxid, at: cx.now });
    this.#notify(cx, link, type, path, zxid);
  };

  #notify(cx: Context, link: ClientLink, type: number, path: string, zxid: Zxid): void {
    // One change may concern thousands of connections: it is encoded once.
    if (zxid !== this.#zxid || type !== this.#type || path !== this.#path || this.#events.length === 0) {
      this.#encode(type, path, zxid);
    }
    const { bytes, length: end } = this.#events;
    if (this.bugs.eventWaitsForReply) return this.#replies.hold(link.conn, bytes.slice(this.#start, end));
    this.#output.event(cx, link, bytes, this.#start, end);
    this.#stats.packetsSent++;
    this.#stats.totals.watchBytes += end - this.#start - 4;
    this.#stats.watchEvents[type]!++;
    link.packetsSent++;
  }

  /** For `bugs.eventAfterReply`: delays events for long enough that a client can read the change first. */
  deliverLate(cx: Context): void {
    const late = this.#late;
    while (late.length > 0 && late[0]!.at + LATENESS <= cx.now) {
      const { link, type, path, zxid } = late.shift()!;
      if (!link.closed && link.phase !== "closing") this.#notify(cx, link, type, path, zxid);
    }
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
