import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { sendJson } from "../../../net/http/json.ts";

/** Asks for an endless array. Resolves when the first bytes have come. */
async function endlessReply(isCurrent = () => true) {
  const source = { produced: 0, isReleased: false };
  function* items() {
    try {
      for (;;) yield `${source.produced++}`.padEnd(100, "x");
    } finally {
      source.isReleased = true;
    }
  }
  const server = http.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const socket = net.connect((server.address() as net.AddressInfo).port, "127.0.0.1").on("error", () => {});
  onTestFinished(() => {
    socket.destroy();
    server.close().closeAllConnections();
  });
  socket.write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
  const [, response] = (await once(server, "request")) as [unknown, http.ServerResponse];
  const ended = sendJson(response, 200, items(), isCurrent).catch((error: Error) => error.message);
  await once(socket, "readable");
  return { source, socket, response, ended };
}

const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

test("a long reply waits for a caller that does not read, and ends when the caller closes", async () => {
  const { source, socket, response, ended } = await endlessReply();
  for (let idle = 0; idle < 50; idle++) {
    const before = source.produced;
    await nextTurn();
    if (source.produced > before) idle = 0;
    expect(response.writableLength).toBeLessThan(256 * 1024);
  }
  socket.destroy();
  expect(await ended).toBe("the connection closed during the reply");
  expect(source.isReleased).toBe(true);
});

test("a long reply takes at most 250 entries a turn, and ends when its data is replaced", async () => {
  let isCurrent = true;
  const { source, socket, ended } = await endlessReply(() => isCurrent);
  socket.resume();
  while (source.produced < 20_000) {
    const before = source.produced;
    await nextTurn();
    expect(source.produced - before).toBeLessThanOrEqual(250);
  }
  isCurrent = false;
  expect(await ended).toBe("the server stopped serving during the reply");
  expect(source.isReleased).toBe(true);
});
