import { expect, test } from "vitest";
import { ServerFixture } from "./support/fixture.ts";
import { compileJava, runJava, startJava } from "./support/java.ts";
import { until } from "../support/until.ts";

const PARTS = [
  "nodes",
  "kinds of nodes",
  "data",
  "multi",
  "watches",
  "persistent watches",
  "access",
  "pipelining",
  "chroot",
  "resume",
  "close",
  "expiry",
];

const server = new ServerFixture();

test("every operation of the Java client works against Vivarium's server", async () => {
  const { code, output } = await runJava(await compileJava("JavaClient"), "JavaClient", [server.address]);
  expect(output.match(/^ok .*/gm), output).toEqual(PARTS.map((part) => `ok ${part}`));
  expect(code, output).toBe(0);
});

test("the Java client's session and watches survive a restart of the server", async () => {
  const client = startJava(await compileJava("JavaClient"), "JavaClient", [server.address, "restart"]);
  await until("the client is ready", () => client.output.includes("ready") || client.code !== undefined, 30_000);
  await server.restart();
  expect(await client.ended, client.output).toBe(0);
  expect(client.output).toContain("ok restart");
});
