/** Plain sockets on loopback. */
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { text } from "node:stream/consumers";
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

/** Not `fetch`, which asks for TCP keep-alive, which Wine 8 lacks. */
export async function httpGet(port, path) {
  const [response] = await once(http.get(`http://127.0.0.1:${port}${path}`, { agent: false }), "response");
  return { status: response.statusCode, body: await text(response) };
}
