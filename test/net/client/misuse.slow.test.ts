/**
 * Misuse of the client, and the resulting errors. Invalid arguments are in client.test.ts, connect strings in
 * dialling.test.ts.
 */
import { getEventListeners } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../../net/client/client.ts";
import { TestServer } from "../../recipes/server.ts";
import { fullTest } from "../../support/size.ts";

const server = new TestServer({ maxSessionTimeout: 60_000 });

test("the client itself refuses a request that would make the server close the connection", async () => {
  const zk = await server.client();
  const other = zk.getData("/");
  await expect(zk.create("/large", new Uint8Array(1024 * 1024))).rejects.toMatchObject({
    code: "BADARGUMENTS",
    path: "/large",
    message: expect.stringMatching(/the request has 1048\d+ bytes, the limit is 1048575 \(requestBytesMax of clients/),
  });
  await other;
  await zk.create("/large", new Uint8Array(1024 * 1024 - 200));
  await zk.delete("/large");
  const modest = await server.client({ requestBytesMax: 100 });
  await expect(modest.setData("/", "x".repeat(100))).rejects.toMatchObject({ code: "BADARGUMENTS" });
  await expect(connect("127.0.0.1", { requestBytesMax: 0 })).rejects.toThrow(/requestBytesMax must be a positive/);
});

test("the client refuses options that it would ignore, and a connect string that is not a string", async () => {
  const zk = await server.client();
  const three = 3 as unknown as object;
  await expect(zk.create("/x", "", "ephemeral" as unknown as object)).rejects.toThrow(
    /options must be an object.*not a string$/,
  );
  await expect(zk.create("/x", "", { ephemeral: true } as object)).rejects.toThrow(
    'no option "ephemeral". Pass a mode, such as { mode: "ephemeral_sequential" }',
  );
  await expect(zk.delete("/zookeeper", three)).rejects.toThrow(/such as .*\{ version: 3 \}.*, not a number$/);
  const signal = AbortSignal.timeout(10) as object;
  await expect(zk.exists("/x", signal)).rejects.toThrow(/such as .*\{ signal \}, not a signal$/);
  expect(() => zk.transaction().setData("/", "", three)).toThrow(/^BADARGUMENTS for \/: options must be an object/);
  await expect(zk.create("/x", "", { mode: "persistent_with_ttl" })).rejects.toThrow("needs a ttl, in milliseconds");
  await expect(zk.create("/x", "", { mode: "ephemeral", ttl: 5 })).rejects.toThrow("mode ephemeral takes no ttl");
  expect(await zk.exists("/x")).toBe(null);
  const auth = { scheme: "digest", auth: "ann:secret" } as unknown as [];
  await expect(connect("127.0.0.1", { auth })).rejects.toThrow(
    "BADARGUMENTS: auth must be an array of { scheme, auth }",
  );
  for (const hosts of [undefined, ["127.0.0.1:2181"]]) {
    await expect(connect(hosts as unknown as string)).rejects.toThrow(
      "hosts must be a string, such as host:port,host:port/chroot",
    );
  }
});

test("a call that the client refuses leaves no listener on its AbortSignal", async () => {
  const zk = await server.client();
  const { signal } = new AbortController();
  await expect(zk.getData("a/", { signal })).rejects.toMatchObject({ code: "BADARGUMENTS" });
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("reconfig refuses a string as its server list, and removeWatches an undefined listener", async () => {
  const zk = await server.client();
  await expect(zk.reconfig({ joining: "server.4=h:1:2;3" as unknown as string[] })).rejects.toThrow(
    "joining must be an array",
  );
  const heard: string[] = [];
  await zk.addWatch("/", "persistent", ({ type }) => heard.push(type));
  await expect(zk.removeWatches("/", undefined as unknown as () => void)).rejects.toThrow("a watch must be a function");
  await zk.getData("/");
  expect(heard).toEqual([]);
});

test("a state listener that another one has removed is not called again", async () => {
  const zk = await server.client();
  const heard: string[] = [];
  zk.onState(() => stop());
  const stop = zk.onState((state) => heard.push(state));
  await zk.close();
  await new Promise((resolve) => setImmediate(resolve));
  expect(heard).toEqual([]);
});

test("the error message for a create without a parent does not say that the node itself is missing", async () => {
  const zk = await server.client();
  await expect(zk.create("/none/x")).rejects.toThrow("NONODE for /none/x: its parent does not exist");
  await expect(zk.getData("/none/x")).rejects.toThrow("NONODE for /none/x: the node does not exist");
});

test("a listener's exception becomes an unhandled rejection, and harms neither client nor listeners", async () => {
  const unhandled: unknown[] = [];
  const keep = process.rawListeners("unhandledRejection") as NodeJS.UnhandledRejectionListener[];
  process.removeAllListeners("unhandledRejection").on("unhandledRejection", (reason) => unhandled.push(reason));
  onTestFinished(() => {
    process.removeAllListeners("unhandledRejection");
    for (const listener of keep) process.on("unhandledRejection", listener);
  });
  const thrown = (what: string) => (): void => {
    throw new Error(what);
  };
  const heard: string[] = [];
  const zk = await server.client({ onState: thrown("state") });
  zk.onState((state) => heard.push(state));
  await zk.exists("/thrown", { watch: thrown("watch") });
  await zk.exists("/thrown", { watch: ({ type }) => heard.push(type) });
  await zk.create("/thrown", "", { mode: "ephemeral" });
  expect(await zk.exists("/thrown")).not.toBe(null);
  await zk.close();
  await new Promise((resolve) => setImmediate(resolve));
  expect(heard).toEqual(["nodeCreated", "closed"]);
  expect(unhandled.map((error) => (error as Error).message)).toEqual(["state", "watch", "state"]);
});

test("close() may be called twice, even concurrently, and later calls fail as closed", async () => {
  const zk = await server.client();
  const before = zk.getData("/");
  const closing = [zk.close(), zk.close()];
  await expect(zk.getData("/")).rejects.toMatchObject({ code: "SESSIONEXPIRED", detail: "the client is closing" });
  await Promise.all([before, ...closing]);
  await zk.close();
  await expect(zk.getData("/a")).rejects.toMatchObject({
    message: "SESSIONEXPIRED for /a: the client is closed",
    outcomeUnknown: false,
  });
  await expect(zk.addWatch("/", "persistent", () => {})).rejects.toMatchObject({ code: "SESSIONEXPIRED" });
  await expect(zk.addAuth("digest", "a:b")).rejects.toMatchObject({ code: "SESSIONEXPIRED" });
});

test("a retry loop on a closed client does not starve the event loop", async () => {
  const zk = await server.client();
  await zk.close();
  let isOver = false;
  setTimeout(() => (isOver = true), 10);
  while (!isOver) await zk.exists("/").catch(() => {});
  expect(isOver).toBe(true);
});

fullTest(
  "100,000 calls that are pending when the server is lost all settle in bounded time",
  async () => {
    const { zk, link } = await server.deafClient({ sessionTimeout: 60_000 });
    const { signal } = new AbortController();
    const before = process.cpuUsage();
    link.loseAnswerTo("/");
    const calls = Array.from({ length: 100_000 }, () =>
      zk.exists("/", { signal }).then(
        () => "answered",
        (error: { readonly code: string }) => error.code,
      ),
    );
    expect(new Set(await Promise.all(calls))).toEqual(new Set(["CONNECTIONLOSS"]));
    expect(link.cuts).toBe(1);
    // A quadratic algorithm would take minutes.
    expect(process.cpuUsage(before).user / 1e6).toBeLessThan(20);
  },
  60_000,
);
