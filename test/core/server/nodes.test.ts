import { expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { ask, createOp, RawClient } from "../../support/raw-client.ts";
import { ServerBench, serverWithClient } from "../../support/server-bench.ts";

const LONG = { timeout: 60_000 };
/** Creates a container that has had a child. */
function createEmptied(client: RawClient, path: string): void {
  client.createContainer(path);
  client.created(`${path}/x`);
  client.delete(`${path}/x`);
}

test.each(["/a\0", "/\u0001", "/\u001f", "/\u007f", "/\u009f", "/\ud83d\ude00", "/\ue000", "/\ufff0", "/\uffff"])(
  "a path with a character that is not allowed is refused: %j",
  (path) => {
    const client = new RawClient(new ServerBench());
    expect(client.create(path).err).toBe(Code.BADARGUMENTS);
    expect(client.setData(path, "").err).toBe(Code.BADARGUMENTS);
  },
);

test.each([
  ["//a", Code.BADARGUMENTS],
  ["/a//b", Code.NONODE],
  ["/a/", Code.BADARGUMENTS],
  ["/.", Code.BADARGUMENTS],
  ["/..", Code.BADARGUMENTS],
  ["/a/.", Code.BADARGUMENTS],
  ["/./a", Code.NONODE],
  ["/a/../b", Code.NONODE],
])("a path with an empty, dotted or missing component is refused: %s", (path, expected) => {
  const client = new RawClient(new ServerBench());
  client.created("/a");
  expect(client.create(path).err).toBe(expected);
  expect(client.setData(path, "").err).toBe(Code.BADARGUMENTS);
});

test.each(["/ ", "/..a", "/.x", "/...", "/a..", "/\u00a0", "/\ud7ff", "/\u2028", "/\uf900", "/\uffef"])(
  "an unusual but valid path is accepted: %j",
  (path) => {
    const client = new RawClient(new ServerBench());
    expect(client.created(path, "x")).toBe(path);
    expect(client.dataOf(path)).toBe("x");
    expect(client.delete(path).err).toBe(0);
  },
);

test("sequence numbers count all successful creates under the parent, but no deletes or failures", () => {
  const client = new RawClient(new ServerBench());
  client.created("/p");
  expect(client.created("/p/a-", "", 2)).toBe("/p/a-0000000000");
  client.created("/p/plain");
  expect(client.create("/p/plain").err).toBe(Code.NODEEXISTS);
  expect(client.delete("/p/plain").err).toBe(0);
  expect(client.created("/p/b-", "", 3)).toBe("/p/b-0000000002");
  expect(client.created("/p/", "", 2)).toBe("/p/0000000003");
  expect(client.created("/", "", 2)).toBe("/0000000001");
});

test("sequence numbers are assigned when a create is prepared, not when it commits", () => {
  const { bench, client } = serverWithClient();
  const other = new RawClient(bench);
  client.created("/p");
  bench.diskHeld = true;
  const paths: string[] = [];
  for (let i = 0; i < 6; i++) (i % 2 === 0 ? client : other).sendCreate(`/p/n${i}-`, "", 2);
  bench.releaseDisk();
  client.take();
  for (let i = 0; i < 6; i++) paths.push(`n${i}-000000000${i}`);
  expect(client.children("/p")).toEqual(paths);
});

test("each operation updates the expected Stat fields", () => {
  const { client } = serverWithClient();
  client.created("/p", "data"); // zxid 2
  client.created("/p/a"); // 3
  client.created("/p/b"); // 4
  client.delete("/p/a"); // 5
  client.setData("/p", "other"); // 6
  client.setAcl("/p", [{ perms: 31, scheme: "world", id: "anyone" }]); // 7
  expect(client.stat("/p")).toMatchObject({
    czxid: 2,
    mzxid: 6,
    pzxid: 5,
    version: 1,
    cversion: 3,
    aversion: 1,
    dataLength: 5,
    numChildren: 1,
    ephemeralOwner: 0n,
  });
});

test("ephemerals are deleted when their session closes or expires, but not on disconnect", () => {
  const bench = new ServerBench();
  const watcher = new RawClient(bench, LONG);
  const [closer, expirer, mover] = [1, 2, 3].map(() => new RawClient(bench, { timeout: 20_000 }));
  closer!.created("/closed", "", 1);
  expirer!.created("/expired", "", 1);
  mover!.created("/moved", "", 1);
  closer!.closeSession();
  expect(watcher.children("/")).toEqual(["expired", "moved", "zookeeper"]);
  expirer!.peer.cut();
  mover!.peer.cut();
  const again = mover!.resume(LONG);
  bench.pass(25_000);
  expect(watcher.children("/")).toEqual(["moved", "zookeeper"]);
  expect(again.stat("/moved")!.ephemeralOwner).toBe(mover!.session);
});

test("an ephemeral whose create is still pending is deleted when its session closes", () => {
  const { bench, client } = serverWithClient();
  bench.diskHeld = true;
  client.sendCreate("/mine", "", 1);
  client.send(OpCode.closeSession);
  bench.releaseDisk();
  expect(client.take()).toMatchObject([{ err: 0 }, { err: 0 }]);
  expect(new RawClient(bench).children("/")).toEqual(["zookeeper"]);
});

test("a container is deleted only after its last child is deleted", () => {
  const { bench, client } = serverWithClient({ containerCheckInterval: 1000 }, LONG);
  for (const path of ["/used", "/unused", "/full"]) expect(client.createContainer(path).err).toBe(0);
  client.created("/used/x");
  client.created("/full/x");
  client.delete("/used/x");
  client.exists("/used", true);
  bench.pass(2100);
  expect(client.takeEvents()).toMatchObject([{ type: 2, path: "/used" }]);
  expect(client.children("/")).toEqual(["full", "unused", "zookeeper"]);
});

test("with containerCheckInterval=0, an empty container stays and no timer is set", () => {
  const { bench, client } = serverWithClient({ containerCheckInterval: 0 }, LONG);
  createEmptied(client, "/used");
  bench.pass(30_000);
  expect(client.children("/")).toEqual(["used", "zookeeper"]);
});

test("a container that never had children is deleted after the configured interval", () => {
  const bench = new ServerBench({ containerCheckInterval: 1000, containerMaxNeverUsedInterval: 5000 });
  const client = new RawClient(bench, LONG);
  client.createContainer("/unused");
  bench.pass(4900);
  expect(client.stat("/unused")).toMatchObject({ ephemeralOwner: 0n });
  bench.pass(2000);
  expect(client.stat("/unused")).toBeUndefined();
});

test("a container is kept if a child is created after it was selected for deletion", () => {
  const { bench, client } = serverWithClient({ containerCheckInterval: 1000 }, LONG);
  createEmptied(client, "/c");
  bench.diskHeld = true;
  client.sendCreate("/c/y");
  bench.pass(1100);
  bench.releaseDisk();
  client.take();
  expect(client.children("/c")).toEqual(["y"]);
});

test("a TTL node is deleted when it has no children and was not modified for its TTL", () => {
  const { bench, client } = serverWithClient({ containerCheckInterval: 1000, extendedTypesEnabled: true }, LONG);
  for (const path of ["/written", "/parent", "/idle"]) expect(client.createTtl(path, 5, 3000).err).toBe(0);
  client.created("/parent/x");
  bench.pass(2500);
  client.setData("/written", "x");
  bench.pass(2600);
  expect(client.children("/")).toEqual(["parent", "written", "zookeeper"]);
  client.delete("/parent/x");
  bench.pass(2600);
  expect(client.children("/")).toEqual(["zookeeper"]);
});

test("a container or TTL node that is used or recreated after it was selected for deletion is kept", () => {
  const config = { containerCheckInterval: 5000, containerMaxPerMinute: 60, extendedTypesEnabled: true };
  const { bench, client } = serverWithClient(config, LONG);
  for (const path of ["/a", "/b", "/c"]) createEmptied(client, path);
  expect(client.createTtl("/ttl", 5, 4000).err).toBe(0);
  bench.pass(5100);
  // All are chosen, one has gone, and the others wait for their turns.
  const [one, other, ...rest] = client.children("/");
  expect(rest).toEqual(["ttl", "zookeeper"]);
  client.delete(`/${one}`);
  client.created(`/${one}`, "kept");
  client.delete(`/${other}`);
  client.createContainer(`/${other}`);
  client.setData("/ttl", "kept");
  bench.pass(3900);
  expect(client.children("/")).toEqual([one, other, "ttl", "zookeeper"]);
});

test("containers and TTL nodes created before a restart are still cleaned up, within the rate limit", () => {
  const config = { containerCheckInterval: 1000, containerMaxPerMinute: 60 };
  const { bench, client } = serverWithClient(config, LONG);
  for (const path of ["/a", "/b", "/c"]) createEmptied(client, path);
  bench.crashAndRestart();
  const again = client.resume(LONG);
  bench.pass(1500);
  expect(again.children("/").length).toBe(3);
  bench.pass(1000);
  expect(again.children("/").length).toBe(2);
});

test("a shorter container check interval does not raise the deletion rate", () => {
  const { bench, client } = serverWithClient({ containerCheckInterval: 200, containerMaxPerMinute: 60 }, LONG);
  for (let i = 0; i < 9; i++) createEmptied(client, `/c${i}`);
  bench.pass(3500);
  // One at once, and one in each second after that.
  expect(client.children("/").length).toBe(1 + 9 - 4);
});

test.each(["containers", "TTL nodes"])("a node of the other kind expires while %s pile up", (kind) => {
  const config = { containerCheckInterval: 1000, containerMaxPerMinute: 60, extendedTypesEnabled: true };
  const { bench, client } = serverWithClient(config, LONG);
  const kinds = [(path) => createEmptied(client, path), (path) => client.createTtl(path, 5, 1)];
  const [many, one] = kind === "containers" ? kinds : kinds.toReversed();
  for (let i = 0; i < 30; i++) many(`/n${i}`);
  one("/one");
  for (let i = 30; i < 60; i++) {
    many(`/n${i}`);
    bench.pass(100);
  }
  expect([client.stat("/one"), client.stat("/n0"), client.stat("/n1")]).toEqual([undefined, undefined, undefined]);
});

test.each([45_000, 600_000])("containers are deleted at a rate of %i a minute", (containerMaxPerMinute) => {
  const { bench, client } = serverWithClient({ containerCheckInterval: 1000, containerMaxPerMinute }, LONG);
  for (let i = 0; i < 500; i++) createEmptied(client, `/c${i}`);
  bench.pass(1000 + 40);
  expect(Math.abs(501 - client.children("/").length - (40 * containerMaxPerMinute) / 60_000)).toBeLessThanOrEqual(1);
});

test("a check of containers that takes longer than its interval leaves time for deletions", () => {
  const config = { containerCheckInterval: 20, containerMaxPerMinute: 60_000, limits: { itemsPerTurn: 1 } };
  const { bench, client } = serverWithClient(config, LONG);
  for (let i = 0; i < 50; i++) createEmptied(client, `/c${i}`);
  bench.pass(300);
  expect(client.children("/")).toEqual(["zookeeper"]);
});

test("quota usage is counted, only hard quotas are enforced, and usage is recounted after a restart", () => {
  const { bench, client } = serverWithClient({ enforceQuota: true });
  client.created("/q", "12");
  client.created("/q/a", "345");
  client.created("/zookeeper/quota/q");
  client.created("/zookeeper/quota/q/zookeeper_limits", "count=-1,bytes=1=;byteHardLimit=8;countHardLimit=3");
  client.created("/zookeeper/quota/q/zookeeper_stats", "");
  const usage = () => client.dataOf("/zookeeper/quota/q/zookeeper_stats");
  expect(usage()).toBe("count=2,bytes=5");
  expect(client.create("/q/b", "6789").err).toBe(Code.QUOTAEXCEEDED);
  expect(client.create("/q/b", "678").err).toBe(0);
  expect(client.create("/q/c", "").err).toBe(Code.QUOTAEXCEEDED);
  expect(client.setData("/q/b", "6789").err).toBe(Code.QUOTAEXCEEDED);
  expect(client.setData("/q/b", "abc").err).toBe(0);
  expect(client.setData("/q/a", "").err).toBe(0);
  expect(client.setData("/q/b", "abcdef").err).toBe(0);
  expect(usage()).toBe("count=3,bytes=8");
  expect(client.delete("/q/a").err).toBe(0);
  expect(usage()).toBe("count=2,bytes=8");
  client.delete("/zookeeper/quota/q/zookeeper_stats");
  client.created("/zookeeper/quota/q/zookeeper_stats", "");
  expect(usage()).toBe("count=2,bytes=8");
  bench.crashAndRestart();
  const again = client.resume();
  expect(again.dataOf("/zookeeper/quota/q/zookeeper_stats")).toBe("count=2,bytes=8");
  expect(again.create("/q/d", "x").err).toBe(Code.QUOTAEXCEEDED);
  expect(again.delete("/zookeeper/quota/q/zookeeper_limits").err).toBe(0);
  expect(again.create("/q/d", "x").err).toBe(0);
});

test("mntr reports total quota limits and usage, and the number of refused requests", () => {
  const { bench, client } = serverWithClient({ enforceQuota: true, fourLetterWords: ["*"] });
  const quota = "/zookeeper/quota/app";
  for (const path of ["/app", "/app/a", "/app/b", quota, `${quota}/a`, `${quota}/b`]) client.created(path, "12");
  client.created(`${quota}/a/zookeeper_limits`, "count=7,bytes=-1=;countHardLimit=2");
  client.created(`${quota}/a/zookeeper_stats`, "");
  client.created(`${quota}/b/zookeeper_limits`, "count=9,bytes=9");
  client.created(`${quota}/b/zookeeper_stats`, "");
  client.created("/app/a/1", "");
  expect(client.create("/app/a/2").err).toBe(Code.QUOTAEXCEEDED);
  const lines = ask(bench, "mntr")!.split("\n");
  expect(lines.filter((line) => line.includes("quota"))).toEqual([
    "zk_app_quota_count_limit_per_namespace\t11",
    "zk_app_quota_bytes_limit_per_namespace\t8",
    "zk_app_quota_count_usage_per_namespace\t3",
    "zk_app_quota_bytes_usage_per_namespace\t4",
    "zk_app_quota_exceeded_error_per_namespace\t1",
  ]);
});

test("unparsable quota limits and stats are ignored", () => {
  const client = new RawClient(new ServerBench({ enforceQuota: true }));
  client.created("/q");
  client.created("/zookeeper/quota/q");
  client.created("/zookeeper/quota/q/zookeeper_limits", "==;;count=x,bytes=1e999=;byteHardLimit=;=,=");
  client.created("/zookeeper/quota/q/zookeeper_stats", "");
  client.setData("/zookeeper/quota/q/zookeeper_stats", "\u0000,,,===");
  expect(client.create("/q/a", "x").err).toBe(0);
  expect(client.delete("/q/a").err).toBe(0);
});

test("null data and empty data stay distinct", () => {
  const client = new RawClient(new ServerBench());
  client.created("/empty", "");
  client.multi([createOp("/null")]);
  expect([client.dataOf("/empty"), client.dataOf("/null")]).toEqual(["", "null"]);
});

test("TTL nodes survive a start without extendedTypesEnabled, and the log names the missing setting", () => {
  const warnings: string[] = [];
  const log = (level: string, message: string): void => void (level === "warn" && warnings.push(message));
  const bench = new ServerBench({ extendedTypesEnabled: true }, { facts: { ...NO_FACTS, log } });
  expect(new RawClient(bench).createTtl("/ttl", 5, 1000).err).toBe(0);
  bench.start({ extendedTypesEnabled: false });
  expect(new RawClient(bench).stat("/ttl")).toBeDefined();
  expect(warnings).toEqual([expect.stringContaining("extendedTypesEnabled=true")]);
  bench.start();
  bench.pass(120_000);
  expect(new RawClient(bench).stat("/ttl")).toBeUndefined();
});
