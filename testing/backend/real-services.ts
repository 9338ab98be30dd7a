/** Connections between processes in a real run: loopback TCP through the fault proxy, one route for each caller and port. */
import { once } from "node:events";
import net from "node:net";
import type { Address } from "../../core/actor.ts";
import type { RealEnsemble } from "../../real/ensemble.ts";
import { LOOPBACK } from "../runtime/addresses.ts";
import type { Link, LinkEvents } from "../runtime/link.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import { outOfSimulation } from "../platform/context.ts";

export class RealServices {
  readonly #proxy: RealEnsemble["network"];
  readonly #listeners = new Map<Address, ProcessActor>();
  readonly #routes = new Map<string, Promise<number>>();
  readonly #servers: net.Server[] = [];

  constructor(proxy: RealEnsemble["network"]) {
    this.#proxy = proxy;
  }

  listen(process: ProcessActor, address: Address): () => void {
    this.#listeners.set(address, process);
    return () => void this.#listeners.delete(address);
  }

  dial(process: ProcessActor, address: Address, events: LinkEvents): Link {
    return outOfSimulation(() => {
      const socket = new net.Socket();
      this.#route(process.name, address).then(
        (port) => socket.destroyed || socket.connect(port, LOOPBACK),
        (error: Error) => socket.destroy(error),
      );
      return linkOf(process, socket, events);
    });
  }

  close(): void {
    for (const server of this.#servers) server.close();
  }

  #route(from: string, address: Address): Promise<number> {
    const target = this.#listeners.get(address);
    if (target === undefined) return Promise.reject(new Error("refused"));
    const key = `${from} ${address}`;
    if (!this.#routes.has(key)) this.#routes.set(key, this.#open(from, target.name, address));
    return this.#routes.get(key)!;
  }

  async #open(from: string, to: string, address: Address): Promise<number> {
    const server = net.createServer((socket) => {
      const process = this.#listeners.get(address);
      if (process === undefined) return void socket.destroy();
      socket.on("error", () => {});
      process.cleanups.set(socket, () => socket.destroy());
      process.host.run(() => {
        const accept = process.acceptors.get(address);
        if (accept === undefined || socket.destroyed) socket.destroy();
        else accept(from, (events) => outOfSimulation(() => linkOf(process, socket, events)));
      });
    });
    this.#servers.push(server);
    await once(server.listen(0, LOOPBACK), "listening");
    // The proxy knows only ZooKeeper's ports, and passes the bytes of a quorum port unchanged.
    return this.#proxy.open({ from, to, port: "quorum", target: (server.address() as net.AddressInfo).port });
  }
}

function linkOf(process: ProcessActor, socket: net.Socket, events: LinkEvents): Link {
  // Through the host, which holds events back during a pause.
  const deliver = (event: () => void): void => process.host.run(() => process.later(event));
  let isConnected = !socket.pending;
  process.cleanups.set(socket, () => socket.destroy());
  socket.setNoDelay().on("error", () => {});
  socket.on("connect", () => {
    isConnected = true;
    deliver(() => events.connected());
  });
  socket.on("data", (bytes: Buffer) => deliver(() => events.received(bytes)));
  socket.on("close", (failed) => {
    process.cleanups.delete(socket);
    deliver(() => events.closed(isConnected ? (failed ? "reset" : "peer") : "refused"));
  });
  return {
    send: (bytes, flushed) => void outOfSimulation(() => socket.write(bytes, () => flushed && deliver(flushed))),
    pause: () => void socket.pause(),
    resume: () => void outOfSimulation(() => socket.resume()),
    close: () => void outOfSimulation(() => (isConnected ? socket.destroySoon() : socket.destroy())),
  };
}
