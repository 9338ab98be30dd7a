/** Our client against Apache 3.8, whose watches and errors differ from those of 3.9 and of our server. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { WatchEvent, ZooKeeper } from "../../core/client/index.ts";
import { connect } from "../../net/client/client.ts";
import { LossyProxy } from "../support/lossy-proxy.ts";
import { startServer } from "./support/servers.ts";
import type { RunningServer } from "./support/servers.ts";

let server: RunningServer;
let other: ZooKeeper;

beforeAll(async () => {
  server = await startServer("apache", { apache38: true });
  other = await connect(server.address);
});
afterAll(async () => {
  await other.close();
  await server.stop();
});

const text = (state: { readonly data: Uint8Array | null } | null | undefined): string | null =>
  state?.data ? new TextDecoder().decode(state.data) : null;

test("watch iterators follow a node and its children, and leave no watch on the server", async () => {
  const zk = await connect(server.address);
  const [data, children] = [zk.watchData("/followed"), zk.watchChildren("/followed")];
  expect([(await data.next()).value, (await children.next()).value]).toEqual([null, null]);
  await other.create("/followed", "one");
  expect(text((await data.next()).value)).toBe("one");
  expect((await children.next()).value?.children).toEqual([]);
  await other.create("/followed/a");
  expect((await children.next()).value?.children).toEqual(["a"]);
  // Ending one leaves the other's watch in place.
  await children.return!();
  await other.setData("/followed", "two");
  expect(text((await data.next()).value)).toBe("two");
  await other.delete("/followed/a");
  await other.delete("/followed");
  expect((await data.next()).value).toBe(null);
  await data.return!();
  await zk.sync("/");
  await expect(zk.removeAllWatches("/followed")).rejects.toMatchObject({ code: "NOWATCHER" });
  await zk.close();
});

test("calls are retried after a connection loss, and writes only if they were not applied", async () => {
  const link = await LossyProxy.to(server.port);
  const zk = await connect(`127.0.0.1:${link.port}`, { retry: true });
  await zk.create("/again", "0");
  const states = zk.watchData("/again");
  await states.next();
  link.loseRequest("/again/a");
  const created = await zk.create("/again/a-", "", { mode: "ephemeral_sequential" });
  expect(await other.getChildren("/again")).toEqual([created.slice("/again/".length)]);
  link.loseAnswerTo(created);
  await expect(zk.delete(created)).rejects.toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: true });
  expect(await zk.getChildren("/again")).toEqual([]);
  link.loseAnswerTo("/again");
  expect((await zk.getData("/again")).stat.version).toBe(0);
  expect(link.cuts).toBe(3);
  // Its watch was set again on each connection.
  await other.setData("/again", "1");
  expect(text((await states.next()).value)).toBe("1");
  await zk.close();
  link.close();
});

test("a request at the size limit is accepted, and a longer one is not sent", async () => {
  const zk = await connect(server.address);
  const overhead = "/limit".length + 4 + 8 + 4 + 4;
  await zk.create("/limit");
  await zk.setData("/limit", new Uint8Array(0xfffff - overhead));
  await expect(zk.setData("/limit", new Uint8Array(0xfffff - overhead + 1))).rejects.toMatchObject({
    code: "BADARGUMENTS",
  });
  expect((await zk.getData("/limit")).data?.length).toBe(0xfffff - overhead);
  expect(zk.state).toBe("connected");
  await zk.close();
});

test("persistent and one-shot watches of one client on one path all fire for every change", async () => {
  const zk = await connect(server.address);
  await other.create("/shared");
  const heard: string[] = [];
  const listener =
    (name: string) =>
    ({ type, path }: WatchEvent): void => {
      // A `none` event only signals that other nodes may have changed.
      if (type !== "none") heard.push(`${name}: ${type} ${path}`);
    };
  const hears = async (change: () => Promise<unknown>, ...events: readonly string[]): Promise<void> => {
    await zk.sync("/");
    heard.length = 0;
    await change();
    await zk.sync("/");
    expect(heard.toSorted()).toEqual(events);
  };
  const all = listener("all");
  await zk.addWatch("/shared", "persistentRecursive", all);
  await zk.getChildren("/shared", { watch: listener("children") });
  await zk.getData("/shared", { watch: listener("data") });
  await hears(() => other.setData("/shared", "1"), "all: nodeDataChanged /shared", "data: nodeDataChanged /shared");
  await hears(() => other.setData("/shared", "2"), "all: nodeDataChanged /shared");
  const created = ["all: nodeCreated /shared/a", "children: nodeChildrenChanged /shared"];
  await hears(() => other.create("/shared/a"), ...created);
  await hears(() => other.create("/shared/b"), "all: nodeCreated /shared/b");
  await zk.addWatch("/shared/a", "persistent", listener("a"));
  await zk.getChildren("/shared/a", { watch: listener("children") });
  const grown = ["a: nodeChildrenChanged /shared/a", "all: nodeCreated /shared/a/1"];
  await hears(() => other.create("/shared/a/1"), ...grown, "children: nodeChildrenChanged /shared/a");
  await hears(() => other.create("/shared/a/2"), "a: nodeChildrenChanged /shared/a", "all: nodeCreated /shared/a/2");
  const [data, children] = [{ watch: listener("data") }, { watch: listener("children") }];
  await Promise.all([zk.getData("/shared", data), zk.getChildren("/shared", children)]);
  await hears(() => other.create("/shared/c"), "all: nodeCreated /shared/c", "children: nodeChildrenChanged /shared");
  await zk.removeWatches("/shared", all);
  await hears(() => other.setData("/shared", "3"), "data: nodeDataChanged /shared");
  await zk.close();
});

test("a recursive watch misses no event while another watch of its path is removed during a read", async () => {
  const zk = await connect(server.address);
  const heard: string[] = [];
  const removed = (): void => {};
  await zk.create("/both");
  await zk.addWatch("/both", "persistent", removed);
  await zk.addWatch("/both", "persistentRecursive", ({ type, path }) => void heard.push(`${type} ${path}`));
  await Promise.all([
    zk.removeWatches("/both", removed, "persistent"),
    zk.getData("/both", { watch() {} }),
    zk.create("/both/x"),
  ]);
  await zk.sync("/");
  expect(heard).toEqual(["nodeCreated /both/x"]);
  await zk.close();
});

test("recursive calls create parents and delete a subtree, despite lost replies", async () => {
  const link = await LossyProxy.to(server.port);
  const zk = await connect(`127.0.0.1:${link.port}/root`, { reconnectDelayMax: 5 });
  const created = await zk.create2("/a/b/n-", "", { recursive: true, mode: "ephemeral_sequential" });
  expect(created.path).toBe("/a/b/n-0000000000");
  await expect(zk.delete("/a", { recursive: true, version: 1 })).rejects.toMatchObject({ code: "BADVERSION" });
  await expect(other.delete("/zookeeper", { recursive: true })).rejects.toMatchObject({ code: "BADARGUMENTS" });
  link.loseAnswerTo("/a/b/n-");
  await zk.delete("/", { recursive: true, version: 0 });
  expect([link.cuts, await other.exists("/root")]).toEqual([1, null]);
  await zk.close();
  link.close();
});
