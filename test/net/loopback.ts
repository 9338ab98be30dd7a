/** Plain sockets on loopback. */
import { once } from "node:events";
import net from "node:net";
import { onTestFinished } from "vitest";

/** Listens until the test ends, and resolves with the port. */
export async function listen(server: net.Server, port = 0, host = "127.0.0.1"): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(port, host), "listening");
  return (server.address() as net.AddressInfo).port;
}

export async function isOpen(port: number, host = "127.0.0.1"): Promise<boolean> {
  const socket = net.connect(port, host);
  const connected = await once(socket, "connect").then(Boolean, () => false);
  socket.destroy();
  return connected;
}
