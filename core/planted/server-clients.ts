/** The bodies of the planted bugs of core/server/clients. */
import type { ConnId, Context, Millis } from "../actor.ts";
import type { SessionId } from "../base/ids.ts";
import type { Zxid } from "../base/zxid.ts";
import type { Writer } from "../jute/writer.ts";
import type { Bugs } from "../mutants.ts";
import { Replies } from "../pipeline/replies.ts";
import type { ServerState } from "../pipeline/state.ts";
import type { ServerStats } from "../pipeline/stats.ts";
import type { ClientLink } from "../server/clients/connection.ts";
import { ClientNotifications } from "../server/clients/notifications.ts";
import type { Session } from "../session/tracker.ts";

/** Finds a global session that is resumed without asking a leader. */
export type SessionLookup = (id: SessionId) => Session | undefined;

export function plantedResume({ sessions, bugs }: ServerState, readOnly: boolean): SessionLookup | undefined {
  if (!readOnly || !bugs.readOnlyResumesSession) return undefined;
  return (id) => (sessions.isLive(id) ? sessions.get(id) : undefined);
}

export function plantedReplies(bugs: Bugs, stats: ServerStats): Replies | undefined {
  return bugs.eventWaitsForReply ? new HoldingReplies(stats) : undefined;
}

/** Delays watch events until their connection's next reply. */
class HoldingReplies extends Replies {
  readonly #held = new Map<ConnId, Uint8Array[]>();

  hold(conn: ConnId, event: Uint8Array): void {
    this.#held.set(conn, [...(this.#held.get(conn) ?? []), event]);
  }

  override beginBare(cx: Context, conn: ConnId): Writer {
    for (const event of this.#held.get(conn) ?? []) this.raw(cx, conn, event, 0, event.length);
    this.#held.delete(conn);
    return super.beginBare(cx, conn);
  }
}

type Parts = ConstructorParameters<typeof ClientNotifications>;

export function plantedNotifications(bugs: Bugs, replies: Replies, ...parts: Parts): ClientNotifications | undefined {
  return bugs.eventAfterReply || bugs.eventWaitsForReply ? new LateNotifications(bugs, replies, parts) : undefined;
}

interface LateEvent {
  readonly link: ClientLink;
  readonly type: number;
  readonly path: string;
  readonly zxid: Zxid;
  readonly at: Millis;
}

/** Long enough that a client can read the change before it gets the event. */
const LATENESS: Millis = 5;

class LateNotifications extends ClientNotifications {
  readonly #bugs: Bugs;
  readonly #replies: Replies;
  readonly #late: LateEvent[] = [];

  constructor(bugs: Bugs, replies: Replies, parts: Parts) {
    super(...parts);
    this.#bugs = bugs;
    this.#replies = replies;
  }

  override begin(cx: Context): void {
    super.begin(cx);
    const late = this.#late;
    while (late.length > 0 && late[0]!.at + LATENESS <= cx.now) {
      const { link, type, path, zxid } = late.shift()!;
      if (!link.closed && link.phase !== "closing") super.send(cx, link, type, path, zxid);
    }
  }

  protected override send(cx: Context, link: ClientLink, type: number, path: string, zxid: Zxid): void {
    if (this.#bugs.eventAfterReply) this.#late.push({ link, type, path, zxid, at: cx.now });
    else super.send(cx, link, type, path, zxid);
  }

  protected override write(cx: Context, link: ClientLink, type: number, events: Writer, start: number): void {
    if (this.#replies instanceof HoldingReplies)
      this.#replies.hold(link.conn, events.bytes.slice(start, events.length));
    else super.write(cx, link, type, events, start);
  }
}
