/** A TCP proxy that drops a chosen request, or the reply to it, and then closes the connection. */
import net from "node:net";

export class LossyProxy {
  readonly #server: net.Server;
  readonly #sockets: Set<net.Socket> = new Set();
  #dropReplyTo: ((data: Uint8Array) => boolean) | undefined;
  #refuse: ((data: Uint8Array) => boolean) | undefined;
  /** How many connections it has closed that way. */
  cuts = 0;

  private constructor(target: number) {
    this.#server = net.createServer((near) => this.#connect(near, target));
  }

  static async to(port: number): Promise<LossyProxy> {
    const link = new LossyProxy(port);
    await new Promise<void>((resolve) => link.#server.listen(0, "127.0.0.1", resolve));
    return link;
  }

  get port(): number {
    return (this.#server.address() as net.AddressInfo).port;
  }

  /** Forwards the next request that contains `text`, and closes the connection instead of forwarding the reply. */
  loseAnswerTo(text: string): void {
    this.#dropReplyTo = (data) => Buffer.from(data).includes(text);
  }

  /** Closes the connection instead of forwarding the next request that contains `text`, or every such request. */
  loseRequest(text: string, every = false): void {
    this.#refuse = (data) => {
      const found = Buffer.from(data).includes(text);
      if (found && !every) this.#refuse = undefined;
      return found;
    };
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  #connect(near: net.Socket, target: number): void {
    const far = net.connect(target, "127.0.0.1");
    let dropsReply = false;
    const end = (): void => {
      near.destroy();
      far.destroy();
    };
    for (const socket of [near, far]) {
      this.#sockets.add(socket);
      socket.on("error", end).on("close", end);
    }
    near.on("data", (data) => {
      if (this.#refuse?.(data) === true) {
        this.cuts++;
        return end();
      }
      if (this.#dropReplyTo?.(data) === true) {
        this.#dropReplyTo = undefined;
        dropsReply = true;
      }
      far.write(data);
    });
    far.on("data", (data) => {
      if (!dropsReply) return void near.write(data);
      this.cuts++;
      end();
    });
  }
}
