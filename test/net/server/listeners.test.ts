import { expect, test } from "vitest";
import { bindingLine } from "../../../net/server/listeners.ts";
import { startServer } from "../../../net/server.ts";
import { Site, threeSites } from "../site.ts";

test("a standalone server serves when it logs Apache's line for the client port", async () => {
  const messages = [];
  const server = await startServer(new Site().file, { facts: { log: (_, message) => messages.push(message) } });
  const line = `binding to port /127.0.0.1:${server.clientPort}`;
  await server.kill();
  expect(messages.filter((message) => /^(serving$|binding)/.test(message))).toEqual(["serving", line]);
});

test("a member logs that line without a quorum, so that a suite can start the next one", async () => {
  const [site] = await threeSites();
  await site.start();
  expect(site.log.match(/binding to port/g)).toHaveLength(1);
  expect(await site.word("ruok")).toBe("imok");
});

test.each([
  [undefined, "::", "0.0.0.0/0.0.0.0:2181"],
  ["0.0.0.0", "::", "/0.0.0.0:2181"],
  ["zk1", "10.0.0.1", "zk1/10.0.0.1:2181"],
])("the line has Java's form of the address %s", (host, address, text) => {
  expect(bindingLine(host, { address, port: 2181 })).toBe(`binding to port ${text}`);
});
