/**
 * A process whose sessions write all that their sockets take. It decodes only the error code of a reply, so that it can
 * stand for a thousand clients. A session whose connection ends is resumed at the next server.
 */
import { once } from "node:events";
import net from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Writer } from "../../core/jute/writer.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { NODES, pathOf, SESSION_TIMEOUT } from "./setup.ts";

export interface Counts {
  acknowledged: number;
  failed: number;
  lostConnections: number;
  lostSessions: number;
}

/** Short writes are sent in batches of this size. */
const BATCH_BYTES = 32 * 1024;
/**
 * The unanswered writes of all sessions together, but one for each at least. The writers share the servers' machine, and
 * with full send buffers a thousand of them exhaust its memory for TCP, which then drops the packets of all connections.
 */
const UNANSWERED_BYTES = 768 * 1024 * 1024;
/** A setData without its value. */
const REQUEST_BYTES = 36;
/** Behind the xid and the zxid of a reply. */
const ERROR_AT = 12;
/** Apache's listen backlog is 50. */
const CONNECTS_AT_ONCE = 32;
const READ_BUFFER = new Uint8Array(256 * 1024);

const ports = process.argv[2]!.split(",").map((address) => Number(address.split(":")[1]));
const [count, valueBytes] = [Number(process.argv[3]), Number(process.argv[4])];
const counts: Counts = { acknowledged: 0, failed: 0, lostConnections: 0, lostSessions: 0 };
const depth = Math.ceil(UNANSWERED_BYTES / count / (valueBytes + REQUEST_BYTES));
const started = Promise.withResolvers<void>();
let isStarted = false;

/** A setData of each node, without its length and xid. */
const bodies = Array.from({ length: NODES }, (_, node) => {
  const w = new Writer();
  w.int(OpCode.setData);
  w.string(pathOf(node));
  w.buffer(new Uint8Array(valueBytes).fill(node));
  w.int(-1);
  return w.take();
});

class Session {
  #id = 0n;
  #password: Uint8Array = new Uint8Array(16);
  #xid = 0;
  #unanswered = 0;
  #server: number;
  readonly #opened = Promise.withResolvers<void>();

  constructor(index: number) {
    this.#server = this.#xid = index;
  }

  /** Resolves once the session is open. */
  run(): Promise<void> {
    void (async () => {
      for (; ; await delay(500)) await this.#connect();
    })();
    return this.#opened.promise;
  }

  /** Resolves when the connection has ended. */
  async #connect(): Promise<void> {
    const frames = new FrameBuffer(1024);
    let isOpen = false;
    this.#unanswered = 0;
    const callback = (length: number): boolean => {
      frames.accept(READ_BUFFER.subarray(0, length));
      while (frames.next() === "frame") {
        if (isOpen) {
          this.#unanswered--;
          counts[frames.intAt(frames.start + ERROR_AT) === 0 ? "acknowledged" : "failed"]++;
        } else if ((isOpen = this.#onHandshake(new Reader(frames.bytes, frames.start, frames.end))))
          void started.promise.then(() => this.#fill(socket));
      }
      frames.keep();
      if (isOpen && this.#unanswered < depth && isStarted && !socket.writableNeedDrain) this.#fill(socket);
      return true;
    };
    const port = ports[this.#server++ % ports.length]!;
    const socket = net.connect({ host: "127.0.0.1", port, noDelay: true, onread: { buffer: READ_BUFFER, callback } });
    socket.on("drain", () => this.#fill(socket)).write(this.#handshake());
    await once(socket, "close").catch(() => {});
    if (isOpen) counts.lostConnections++;
  }

  #handshake(): Uint8Array {
    const w = new Writer();
    w.int(44);
    w.int(0);
    w.long(0);
    w.int(SESSION_TIMEOUT);
    w.int64(this.#id);
    w.buffer(this.#password);
    return w.take();
  }

  #onHandshake(reply: Reader): boolean {
    reply.int();
    const isGranted = reply.int() > 0;
    this.#id = reply.sessionId();
    this.#password = Uint8Array.from(reply.buffer() ?? []);
    if (isGranted) this.#opened.resolve();
    else counts.lostSessions++;
    return isGranted;
  }

  /** Writes until the socket asks for a pause. */
  #fill(socket: net.Socket): void {
    for (let hasRoom = true; hasRoom && socket.writable && this.#unanswered < depth;) {
      const w = new Writer(valueBytes < BATCH_BYTES ? 2 * BATCH_BYTES : 8);
      let body: Uint8Array;
      do {
        body = bodies[++this.#xid % NODES]!;
        this.#unanswered++;
        w.int(4 + body.length);
        w.int(this.#xid);
        if (valueBytes < BATCH_BYTES) w.raw(body);
      } while (valueBytes < BATCH_BYTES && w.length < BATCH_BYTES);
      hasRoom = socket.write(w.bytes.subarray(0, w.length));
      if (valueBytes >= BATCH_BYTES) hasRoom = socket.write(body);
    }
  }
}

for (let first = 0; first < count; first += CONNECTS_AT_ONCE) {
  const length = Math.min(CONNECTS_AT_ONCE, count - first);
  await Promise.all(Array.from({ length }, (_, i) => new Session(first + i).run()));
}
process.on("disconnect", () => process.exit());
process.on("message", () => process.send!(counts));
process.send!("connected");
isStarted = true;
started.resolve();
