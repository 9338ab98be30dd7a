import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { resetSocket } from "../../../real/proxy/direction.ts";

test("a socket that is reset during its shutdown still closes", async () => {
  const server = createServer((accepted) => accepted.on("error", () => {}).resume()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  await once(socket, "connect");
  socket.end();
  process.nextTick(resetSocket, socket);
  expect(await once(socket, "close")).toEqual([false]);
});
