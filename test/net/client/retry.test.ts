/** The client's retries, over a TCP proxy that drops requests and replies. */
import { beforeEach, expect, test } from "vitest";
import { AHEAD } from "../../../core/client/calls.ts";
import type { ZooKeeper } from "../../../core/client/zookeeper.ts";
import type { LossyProxy } from "../../support/lossy-proxy.ts";
import { TestServer } from "../../recipes/server.ts";

const server = new TestServer();
let link: LossyProxy;
let zk: ZooKeeper;

beforeEach(async () => {
  ({ zk, link } = await server.deafClient({ reconnectDelayMax: 5, retry: true }));
  // From here on the client knows the server's last zxid.
  await zk.create("/jobs", "0").catch(() => zk.getData("/jobs"));
});

test("a read whose reply is lost is retried, unless the call opts out", async () => {
  link.loseAnswerTo("/jobs");
  expect((await zk.getData("/jobs")).data).toEqual(new TextEncoder().encode("0"));
  link.loseAnswerTo("/jobs");
  expect(await zk.multi([{ type: "check", path: "/jobs" }])).toEqual([{ type: "check" }]);
  expect(link.cuts).toBe(2);
  link.loseAnswerTo("/jobs");
  await expect(zk.getData("/jobs", { retry: false })).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
});

test("a write that did not arrive is retried with its original data", async () => {
  const data = Buffer.from("first");
  link.loseRequest("/jobs/a");
  const created = zk.create("/jobs/a", data, { mode: "ephemeral_sequential" });
  data.fill(0);
  const made = await created;
  expect(await zk.getChildren("/jobs")).toEqual([made.slice("/jobs/".length)]);
  expect((await zk.getData(made)).data).toEqual(new TextEncoder().encode("first"));
  link.loseRequest(made);
  await zk.delete(made);
  link.loseRequest("/jobs");
  expect((await zk.setData("/jobs", "1")).version).toBe(1);
  expect(link.cuts).toBe(3);
});

test("a write that took effect but lost its reply is not retried, and fails with an unknown outcome", async () => {
  const unknown = { code: "CONNECTIONLOSS", outcomeUnknown: true };
  link.loseAnswerTo("/jobs/b");
  await expect(zk.create("/jobs/b-", "", { mode: "ephemeral_sequential" })).rejects.toMatchObject(unknown);
  const children = await zk.getChildren("/jobs");
  expect(children.length).toBe(1);
  link.loseAnswerTo(children[0]!);
  await expect(zk.delete(`/jobs/${children[0]}`)).rejects.toMatchObject(unknown);
  link.loseAnswerTo("/jobs");
  await expect(zk.setData("/jobs", "2")).rejects.toMatchObject(unknown);
});

test("multi and setACL are not retried after a connection loss", async () => {
  link.loseRequest("/jobs/c");
  const transaction = zk.transaction().create("/jobs/c").commit();
  await expect(transaction).rejects.toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: true });
  link.loseRequest("/jobs");
  await expect(zk.setACL("/jobs", [])).rejects.toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: true });
});

test("a request that breaks every connection fails after five attempts", async () => {
  link.loseRequest("/poison", true);
  await expect(zk.exists("/poison")).rejects.toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: true });
  expect(link.cuts).toBe(5);
  link.loseRequest("/poison", true);
  const signal = AbortSignal.abort();
  await expect(zk.exists("/poison", { signal })).rejects.toBe(signal.reason);
});

test("a write that is aborted while the client checks its outcome is not retried", async () => {
  const controller = new AbortController();
  link.loseRequest("/jobs/late");
  zk.onState((state) => state === "connected" && controller.abort(new Error("enough")));
  const created = zk.create("/jobs/late", null, { mode: "ephemeral", signal: controller.signal });
  await expect(created).rejects.toThrow("enough");
  // One request at a time, as the client sends them.
  for (let i = 0; i < 5; i++) expect(await zk.getChildren("/jobs")).not.toContain("late");
});

/** Calls `f` when the client next has the state. */
const at = (wanted, f) =>
  new Promise((resolve) => {
    const stop = zk.onState((state) => state === wanted && (stop(), resolve(f())));
  });

test("later calls wait for a write that is being retried, with the data that they were given", async () => {
  link.loseRequest("first");
  const stats = await Promise.all([
    zk.setData("/jobs", "first"),
    at("connecting", () => zk.setData("/jobs", "second")),
    at("connected", () => {
      const data = Buffer.from("third");
      const set = zk.setData("/jobs", data, { retry: false });
      data.fill(0);
      return set;
    }),
  ]);
  expect(stats.map(({ version }) => version - stats[0].version)).toEqual([0, 1, 2]);
  expect((await zk.getData("/jobs", { encoding: "utf8" })).data).toBe("third");
});

test("a request that goes ahead, as a lock's heartbeat does, does not wait for a retry", async () => {
  link.loseRequest("first");
  const [written, seen] = await Promise.all([
    zk.setData("/jobs", "first"),
    at("connecting", () => zk.exists("/jobs", { [AHEAD]: true })),
  ]);
  expect(seen.version).toBe(written.version - 1);
});

test("close waits for a write that is being retried", async () => {
  link.loseRequest("/jobs/last");
  const [created] = await Promise.all([zk.create("/jobs/last"), at("connected", () => zk.close())]);
  expect([created, zk.state]).toEqual(["/jobs/last", "closed"]);
});

test("a client that ends during a retry settles the lost write as unknown, and the later one as not sent", async () => {
  link.loseRequest("first");
  const [lost, waiting] = await Promise.allSettled([
    zk.setData("/jobs", "first"),
    at("connecting", () => Promise.all([zk.setData("/jobs", "second"), zk.close()])),
  ]);
  expect(lost.reason).toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: true });
  expect(waiting.reason).toMatchObject({ code: "SESSIONEXPIRED", outcomeUnknown: false });
});
