/**
 * A client's process with further connections beside its session's, on which it misbehaves. They come from the same
 * address, and its steps go on meanwhile. A wrong answer is always a violation (invariant P1). A missing one may be a
 * fault's doing, so it only shows in the {@link Outcome}.
 */
import type { Actor, Address, CloseCause, ConnId, Context, Millis } from "../../core/actor.ts";
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Code, codeName } from "../../core/protocol/codes.ts";
import { readConnectResponse, readReplyHeader, Xids } from "../../core/protocol/headers.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { ClientHistory } from "./history.ts";
import type { Circumstances, Misbehaviour, Packet } from "./misbehaviours.ts";
import { FATAL_XID, handshake, MISBEHAVIOURS } from "./misbehaviours.ts";
import type { MisbehaveStep } from "./steps.ts";

/** `done`: as its row says. `closed`: by the server or the network, before that. `silent`: the client gave up waiting. */
export type Outcome = "done" | "closed" | "silent";

export interface SideOptions {
  readonly name: string;
  readonly servers: ReadonlyMap<string, Address>;
  readonly frameMax: number;
  readonly sessionTimeout: Millis;
  readonly history: ClientHistory;
  readonly report: ReportViolation;
}

interface SideConnection {
  readonly row: Misbehaviour;
  readonly server: string;
  readonly circumstances: Circumstances;
  readonly frames: FrameBuffer;
  readonly onEnd: (outcome: Outcome) => void;
  /** The requests without a reply; undefined until they are sent. */
  unanswered: Packet[] | undefined;
  leaveAt: Millis;
}

/** How long a step waits for its server. It is short, because the connection counts towards the address's limit. */
const PATIENCE: Millis = 60;
const FRAME_MAX = 1024 * 1024;
/** A server may answer any request with these, for reasons that lie outside the request. */
const REFUSALS: ReadonlySet<number> = new Set([Code.THROTTLEDOP, Code.SESSIONEXPIRED, Code.NOTREADONLY]);

export class SideConnections {
  readonly #options: SideOptions;
  readonly #open = new Map<ConnId, SideConnection>();
  /** Also those that it has closed: their last event is still to come. */
  readonly #own = new Set<ConnId>();

  constructor(options: SideOptions) {
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** Half of the sessions have the shortest timeout, so that they expire while the clients are still busy. */
  take(cx: Context, { how, variant = 0 }: MisbehaveStep, server: string): void {
    const { history, name, sessionTimeout } = this.#options;
    const record = history.misbehaves(name, how, server);
    const onEnd = (outcome: Outcome): void => {
      if (outcome === "done") record.doneAt.push(history.now);
      else record.cutShort++;
    };
    this.open(cx, MISBEHAVIOURS[how], server, variant, PATIENCE, onEnd, variant % 4 < 2 ? 1 : sessionTimeout);
  }

  /** The packets of a step with `own`. */
  fatalPacketsOf({ how, variant = 0 }: MisbehaveStep): readonly Packet[] {
    return MISBEHAVIOURS[how].fatal!({ ...this.#options, variant });
  }

  /** `onEnd` is called for each connection of the row, within `patience`, unless the process crashes. */
  open(
    cx: Context,
    row: Misbehaviour,
    server: string,
    variant: number,
    patience: Millis,
    onEnd: (outcome: Outcome) => void,
    sessionTimeout: Millis = this.#options.sessionTimeout,
  ): void {
    const { servers, frameMax } = this.#options;
    for (let left = row.connections ?? 1; left > 0; left--) {
      const conn = cx.connect(servers.get(server)!);
      this.#own.add(conn);
      this.#open.set(conn, {
        row,
        server,
        circumstances: { variant, frameMax, sessionTimeout },
        frames: new FrameBuffer(FRAME_MAX),
        onEnd,
        unanswered: undefined,
        leaveAt: cx.now + patience,
      });
    }
  }

  /** The actor of the process: `client` gets every event that is not of a side connection. */
  around(client: Actor): Actor {
    return {
      onStarted: (cx) => {
        this.#open.clear();
        this.#own.clear();
        client.onStarted(cx);
      },
      onConnected: (cx, conn) => (this.#own.has(conn) ? this.#onConnected(cx, conn) : client.onConnected(cx, conn)),
      onReceived: (cx, conn, bytes) =>
        this.#own.has(conn) ? this.#onReceived(cx, conn, bytes) : client.onReceived(cx, conn, bytes),
      onClosed: (cx, conn, cause) =>
        this.#own.delete(conn) ? this.#onClosed(conn, cause) : client.onClosed(cx, conn, cause),
      onDeadline: (cx) => {
        for (const [conn, side] of this.#open)
          if (side.leaveAt <= cx.now) this.#leave(cx, conn, isWaiting(side) ? "silent" : "done");
        if (client.deadline() <= cx.now) client.onDeadline(cx);
      },
      deadline: () => {
        let at = client.deadline();
        for (const { leaveAt } of this.#open.values()) at = Math.min(at, leaveAt);
        return at;
      },
      onAccepted: () => {},
      onDrained: () => {},
      onDiskDone: () => {},
      onStopRequested: (cx) => client.onStopRequested(cx),
    };
  }

  #onConnected(cx: Context, conn: ConnId): void {
    const side = this.#open.get(conn);
    if (side === undefined) return;
    if (side.row.hasSession === true) cx.send(conn, handshake(side.circumstances.sessionTimeout).bytes);
    else this.#send(cx, conn, side);
  }

  #send(cx: Context, conn: ConnId, side: SideConnection): void {
    const { row, circumstances } = side;
    const packets = row.packets(circumstances);
    for (const { bytes } of packets) cx.send(conn, bytes);
    side.unanswered = packets.filter(({ xid }) => xid !== undefined);
    if (row.endsWith === "sending") return this.#leave(cx, conn, "done");
    if (row.endsWith === "unread") cx.pause(conn);
    if (!isWaiting(side)) side.leaveAt = cx.now + (circumstances.variant % (row.endsWith === "unread" ? PATIENCE : 9));
  }

  #onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    const side = this.#open.get(conn);
    if (side === undefined || side.row.hears === "text") return;
    const { frames } = side;
    frames.accept(bytes);
    while (this.#open.has(conn) && frames.next() === "frame") {
      const r = new Reader(frames.bytes, frames.start, frames.end);
      if (side.row.hasSession !== true) this.#onGreeted(side, r);
      else if (side.unanswered !== undefined) this.#onReply(cx, conn, side, r);
      else if (readConnectResponse(r).timeOut > 0) this.#send(cx, conn, side);
      else this.#report(side, "is told that its new session has expired");
    }
    frames.keep();
  }

  #onGreeted(side: SideConnection, r: Reader): void {
    const isGranted = readConnectResponse(r).timeOut > 0;
    if (isGranted || side.row.hears !== "expiry") this.#report(side, isGranted ? "gets a session" : "gets an answer");
  }

  /** The packet that ends a connection may be answered ahead of the others. */
  #onReply(cx: Context, conn: ConnId, side: SideConnection, r: Reader): void {
    const { xid, err } = readReplyHeader(r);
    if (xid === Xids.notification) return;
    const unanswered = side.unanswered!;
    const [next] = unanswered.splice(xid === FATAL_XID ? unanswered.findIndex((one) => one.xid === xid) : 0, 1);
    if (next?.xid !== xid) return this.#report(side, `gets a reply to xid ${xid} instead of ${next?.xid ?? "none"}`);
    if (err !== next.err && !REFUSALS.has(err))
      this.#report(side, `gets ${codeName(err)} for xid ${xid} instead of ${codeName(next.err!)}`);
    if (unanswered.length === 0 && side.row.endsWith === "replies") this.#leave(cx, conn, "done");
  }

  #onClosed(conn: ConnId, cause: CloseCause): void {
    const side = this.#open.get(conn);
    if (side === undefined) return;
    this.#open.delete(conn);
    const isRefused = side.row.endsWith === "refusal" && side.unanswered !== undefined && cause === "peer";
    side.onEnd(isRefused ? "done" : "closed");
  }

  /** Some variants reset the connection. */
  #leave(cx: Context, conn: ConnId, outcome: Outcome): void {
    const side = this.#open.get(conn)!;
    this.#open.delete(conn);
    cx.close(conn, side.circumstances.variant % 5 === 4 ? 1 : undefined);
    side.onEnd(outcome);
  }

  #report({ row, server }: SideConnection, what: string): void {
    const { name, report } = this.#options;
    report("P1", finding`${{ host: name }} ${row.does} at ${{ server }}, and ${what}`);
  }
}

function isWaiting({ row, unanswered }: SideConnection): boolean {
  return unanswered === undefined || row.endsWith === "refusal" || row.endsWith === "replies";
}
