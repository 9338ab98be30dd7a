/** The addresses of the real runs. */
import { once } from "node:events";
import net from "node:net";
import type { Address } from "../../../core/actor.ts";

/**
 * The runs open hundreds of listeners. On 127.0.0.1, some get the port of a server that another test has stopped, and
 * accept its clients.
 */
const OWN_HOST = "127.0.37.1";

export interface Loopback {
  /** Where the actors listen. */
  readonly host: string;
  /** It refuses connections, and no other process can listen there: a connected socket is bound to it. */
  readonly refusing: Address;
  close(): void;
}

export async function openLoopback(): Promise<Loopback> {
  // By default, macOS has no other address on loopback.
  const server = await listenOn(OWN_HOST).catch(() => listenOn("127.0.0.1"));
  const { address: host, port } = server.address() as net.AddressInfo;
  const socket = net.connect({ host, port, localAddress: host });
  await once(socket, "connect");
  function close(): void {
    socket.end();
    server.close();
  }
  return { host, refusing: `${host}:${socket.localPort}` as Address, close };
}

async function listenOn(host: string): Promise<net.Server> {
  const server = net.createServer((accepted) => accepted.resume()).listen(0, host);
  await once(server, "listening");
  return server;
}
