import { once } from "node:events";
import net from "node:net";
import { resetSocket } from "../../real/proxy/direction.ts";

/** A TCP proxy that can be killed and restarted in place of the server. */
export class Door {
  readonly #target: number;
  readonly #sockets: Set<net.Socket> = new Set();
  #server: net.Server | undefined;
  port = 0;

  constructor(target: number) {
    this.#target = target;
  }

  get used(): boolean {
    return this.#sockets.size > 0;
  }

  async open(): Promise<void> {
    this.#server = net.createServer({ noDelay: true }, (near) => {
      const far = net.connect({ port: this.#target, host: "127.0.0.1", noDelay: true });
      this.#sockets.add(near);
      near.on("close", () => {
        this.#sockets.delete(near);
        far.destroy();
      });
      for (const socket of [near, far]) socket.on("error", () => near.destroy());
      near.pipe(far).pipe(near);
    });
    this.#server.listen(this.port, "127.0.0.1");
    await once(this.#server, "listening");
    this.port = (this.#server.address() as net.AddressInfo).port;
  }

  kill(): void {
    this.#server!.close();
    for (const socket of this.#sockets) resetSocket(socket);
  }
}
