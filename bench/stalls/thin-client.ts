/** A session that counts the frames it receives and decodes none, so that one process can stand for many clients. */
import { once } from "node:events";
import net from "node:net";
import { Writer } from "../../core/jute/writer.ts";
import { Xids } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";

const TIMEOUT = 40_000;
const READ_BUFFER = Buffer.alloc(1024 * 1024);

function frame(write: (w: Writer) => void): Uint8Array {
  const w = new Writer();
  w.int(0);
  write(w);
  w.patchInt(0, w.length - 4);
  return w.take();
}

export function request(type: number, write: (w: Writer) => void = () => {}, xid = 1): Uint8Array {
  return frame((w) => {
    w.int(xid);
    w.int(type);
    write(w);
  });
}

export class ThinClient {
  readonly #socket: net.Socket;
  readonly #pings = setInterval(
    () => void this.call([request(OpCode.ping, undefined, Xids.ping)]).catch(() => {}),
    TIMEOUT / 4,
  );
  #sent = 0;
  #received = 0;
  /** Bytes of the length prefix that have been read, and then bytes of the frame that are still to come. */
  #prefix = 0;
  #left = 0;

  private constructor(port: number) {
    const onread = { buffer: READ_BUFFER, callback: (length: number): boolean => this.#count(length) };
    this.#socket = net.connect({ host: "127.0.0.1", port, noDelay: true, onread }).on("error", () => {});
    this.#socket.on("close", () => {
      clearInterval(this.#pings);
      this.#socket.emit("error", new Error("the server closed the connection"));
    });
  }

  static async connect(port: number): Promise<ThinClient> {
    const client = new ThinClient(port);
    await client.call([
      frame((w) => {
        w.int(0);
        w.long(0);
        w.int(TIMEOUT);
        w.long(0);
        w.buffer(new Uint8Array(16));
      }),
    ]);
    return client;
  }

  /** Resolves when all are answered. No watch of the session may fire. */
  async call(frames: readonly Uint8Array[]): Promise<void> {
    if (this.#socket.destroyed) throw new Error("the server closed the connection");
    const until = (this.#sent += frames.length);
    for (const bytes of frames) this.#socket.write(bytes);
    while (this.#received < until) await once(this.#socket, "frame");
  }

  /** Drops the connection. The session stays until it expires. */
  drop(): void {
    this.#socket.destroy();
  }

  async close(): Promise<void> {
    await this.call([request(OpCode.closeSession)]).catch(() => {});
    this.drop();
  }

  #count(length: number): boolean {
    for (let at = 0; at < length;) {
      if (this.#prefix < 4) {
        this.#left = this.#left * 256 + READ_BUFFER[at++]!;
        this.#prefix++;
        continue;
      }
      const taken = Math.min(this.#left, length - at);
      at += taken;
      if ((this.#left -= taken) > 0) continue;
      this.#prefix = 0;
      this.#received++;
      this.#socket.emit("frame");
    }
    return true;
  }
}
