/** Reads the points of ZooKeeper calls off a process's connections, so that any client library has them. */
import type { Address, ConnId } from "../../core/actor.ts";
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import { readReplyHeader, readRequestHeader, readWatcherEvent, Xids } from "../../core/protocol/headers.ts";
import { OpCode, opName } from "../../core/protocol/op-codes.ts";
import { eventName } from "../../sim/workload/watches.ts";
import type { Passed, PointListener } from "./points.ts";

const FRAME_MAX = 16 * 1024 * 1024;
const CLIENT_PORT = ":2181";
const CREATES = [OpCode.create, OpCode.create2, OpCode.createContainer, OpCode.createTTL];
const WRITES: ReadonlySet<number> = new Set([...CREATES, OpCode.delete, OpCode.setData, OpCode.setACL, OpCode.multi]);
const READS: ReadonlySet<number> = new Set([
  OpCode.exists,
  OpCode.getData,
  OpCode.getACL,
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.getAllChildrenNumber,
  OpCode.getEphemerals,
  OpCode.multiRead,
  OpCode.sync,
  OpCode.addWatch,
  OpCode.removeWatches,
]);

/** One direction of a connection. Its first frame is the handshake. */
class Frames {
  readonly #buffer = new FrameBuffer(FRAME_MAX);
  #state: "handshake" | "calls" | "malformed" = "handshake";

  read(bytes: Uint8Array, onFrame: (reader: Reader) => void): void {
    if (this.#state === "malformed") return;
    const buffer = this.#buffer;
    buffer.accept(bytes);
    for (;;) {
      const status = buffer.next();
      if (status === "partial") return buffer.keep();
      if (status === "malformed") return void (this.#state = status);
      if (this.#state === "calls") onFrame(new Reader(buffer.bytes, buffer.start, buffer.end));
      this.#state = "calls";
    }
  }
}

interface Connection {
  readonly peer: string;
  readonly out: Frames;
  readonly in: Frames;
  /** The point of each awaited reply, by xid. */
  readonly replies: Map<number, Passed>;
  /** A fault has lost some of its data, so none after that may arrive. */
  isLost: boolean;
}

export class ZooKeeperCalls {
  readonly #connections = new Map<ConnId, Connection>();
  readonly #passes: PointListener;

  constructor(passes: PointListener) {
    this.#passes = passes;
  }

  sent(conn: ConnId, to: Address, bytes: Uint8Array): void {
    if (!to.endsWith(CLIENT_PORT)) return;
    const connection = this.#connections.get(conn) ?? this.#open(conn, to.slice(0, -CLIENT_PORT.length));
    const { peer, replies } = connection;
    connection.out.read(bytes, (reader) => {
      const { xid, type } = readRequestHeader(reader);
      if (type === OpCode.ping) return void this.#passes({ type: "idle", text: "ping", peer });
      if (!WRITES.has(type) && !READS.has(type)) return;
      const text = describeCall(type, reader);
      replies.set(xid, { type: WRITES.has(type) ? "written" : "read", text: `reply to ${text}`, peer });
      this.#passes({ type: "request", text, peer });
    });
  }

  /** False if the bytes are lost. */
  received(conn: ConnId, bytes: Uint8Array): boolean {
    const connection = this.#connections.get(conn);
    if (connection === undefined) return true;
    const { peer, replies } = connection;
    connection.in.read(bytes, (reader) => {
      const { xid } = readReplyHeader(reader);
      let passed = replies.get(xid);
      replies.delete(xid);
      if (xid === Xids.notification) {
        const { type, path } = readWatcherEvent(reader);
        passed = { type: "event", text: `event ${eventName(type)} ${path}`, peer };
      }
      if (passed !== undefined) connection.isLost ||= this.#passes(passed);
    });
    return !connection.isLost;
  }

  closed(conn: ConnId): void {
    this.#connections.delete(conn);
  }

  #open(conn: ConnId, peer: string): Connection {
    const connection = { peer, out: new Frames(), in: new Frames(), replies: new Map(), isLost: false };
    this.#connections.set(conn, connection);
    return connection;
  }
}

/** A multi is named after its first operation. */
function describeCall(type: number, reader: Reader): string {
  const name = (op: number): string => ((CREATES as number[]).includes(op) ? "create" : opName(op).replace(/2$/, ""));
  if (type !== OpCode.multi && type !== OpCode.multiRead) return `${name(type)} ${reader.string() ?? ""}`;
  const first = reader.int();
  const isEmpty = reader.boolean();
  reader.int();
  return isEmpty ? "multi" : `multi ${name(first)} ${reader.string() ?? ""}`;
}
