/** A raw client connection: length-prefixed frames out and in, nothing interpreted. */
import { connect, type Socket } from "node:net";
import { Inbox } from "../../support/inbox.ts";

/** What {@link Wire.next} gives when there is no frame. */
export type NoFrame = "closed" | "silent";

export class Wire {
  readonly #socket: Socket;
  readonly #inbox = new Inbox();
  #closed = false;
  #wake: (() => void) | undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    socket.on("error", () => this.#end());
    socket.on("close", () => this.#end());
    socket.on("end", () => this.#end());
  }

  static connect(port: number): Promise<Wire> {
    return new Promise((resolve, reject) => {
      const socket = connect({ port, host: "127.0.0.1" });
      socket.once("error", reject);
      socket.once("connect", () => {
        socket.off("error", reject);
        resolve(new Wire(socket));
      });
    });
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Sends bytes as they are. */
  send(bytes: Uint8Array): void {
    if (!this.#closed) this.#socket.write(bytes);
  }

  /** The next frame without its length; waits `timeout` ms for it. Frames that came before a close are given first. */
  async next(timeout: number): Promise<Buffer | NoFrame> {
    if (!this.#inbox.hasFrame && !this.#closed) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, timeout);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
      this.#wake = undefined;
    }
    const frame = this.#inbox.takeFrame();
    if (frame === undefined) return this.#closed ? "closed" : "silent";
    return Buffer.from(frame.buffer);
  }

  /** Closes the socket without a closeSession request. */
  drop(): void {
    this.#socket.destroy();
    this.#end();
  }

  #receive(chunk: Buffer): void {
    this.#inbox.add(chunk);
    if (this.#inbox.hasFrame) this.#wake?.();
  }

  #end(): void {
    this.#closed = true;
    this.#wake?.();
  }
}

/** A frame of `payload` with its length before it. */
export function frame(payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(4 + payload.length);
  bytes.writeInt32BE(payload.length, 0);
  bytes.set(payload, 4);
  return bytes;
}
