/** "Causes" dates a late write by its commit. */
import { expect, test } from "vitest";
import type { ZooKeeper } from "../../../core/client/index.ts";
import type { World } from "../../../testing/index.ts";
import { eventually, never } from "../../../testing/index.ts";
import { entriesOf, matching } from "./entries.ts";

const APACHE = { target: "apache", faultPeriod: 30_000, config: { maxSessionTimeout: 3000 } };
const COMMIT = /^server\d commits /;

/** A client at a follower, whose writes wait there for `lasts` ms. */
async function stalledClient(world: World, lasts: number) {
  await world.settle();
  const leader = world.leader!;
  const [follower, healthy] = world.servers.filter((server) => server !== leader);
  const zk = await world.connect({ hosts: follower, sessionTimeout: 3000, reconnectDelayMax: 20 });
  await zk.create("/app");
  await zk.create("/app/a", "old");
  await zk.create("/app/own", null, { mode: "ephemeral" });
  world.strike({ kind: "block", from: follower!, to: leader, lasts });
  return { zk, follower: follower!, healthy: healthy!, arrivesAt: (world.now + lasts) / 1000 };
}

/** The client gives the write up and syncs at another server, before the leader gets it. */
async function writeLate(world: World, write: (zk: ZooKeeper) => Promise<unknown>): Promise<number> {
  const { zk, follower, healthy, arrivesAt } = await stalledClient(world, 3000);
  write(zk).catch(() => {});
  await world.sleep(20);
  world.cut("test", follower);
  await world.sleep(300);
  await zk.updateServerList(healthy);
  await zk.sync("/app");
  return arrivesAt;
}

function neverChanges(world: World): void {
  const state = () => JSON.stringify([...world.tree("/app")].map(([path, { data }]) => [path, data]));
  const before = state();
  never(world, "a change", () => state() !== before);
}

test.each<[string, (zk: ZooKeeper) => Promise<unknown>]>([
  ["creates /app/b", (zk) => zk.create("/app/b")],
  ["sets /app/a", (zk) => zk.setData("/app/a", "new")],
  ["deletes /app/a", (zk) => zk.delete("/app/a")],
  ["runs multi", (zk) => zk.transaction().delete("/app/a").create("/app/b").commit()],
])("a late write that %s is listed at its call, and last at its commit", async (request, write) => {
  let arrivesAt = 0;
  const entries = await entriesOf(async (world) => {
    arrivesAt = await writeLate(world, write);
    neverChanges(world);
    await world.sleep(5000);
  }, APACHE);
  const commit = entries.at(-1)!;
  const [call] = matching(entries, /no reply/);
  expect(commit.at).toBeCloseTo(arrivesAt, 1);
  expect(commit.text).toMatch(COMMIT);
  expect(commit.text).toContain(`sent at ${call!.at.toFixed(3)}: test ${request}`);
  expect(call!.text).toContain(`no reply, committed at ${commit.at.toFixed(3)}`);
});

test("a late write that is refused is not called committed", async () => {
  const entries = await entriesOf(async (world) => {
    await writeLate(world, (zk) => zk.setData("/app/a", "new", { version: 7 }));
    await world.sleep(5000);
    eventually(world, "new", () => world.tree().get("/app/a")!.data === "new", 100);
  }, APACHE);
  expect(matching(entries, /^test sets .*: no reply, refused with BADVERSION at 3\./)).toHaveLength(1);
  expect(matching(entries, /commits \S+ as a failure \(BADVERSION\), sent at/)).toHaveLength(1);
});

test.each<[string, (zk: ZooKeeper) => Promise<unknown>]>([
  ['test sets /app/a to "new".', (zk) => zk.setData("/app/a", "new")],
  ["test closes its session, deleting /app/own.", (zk) => zk.close()],
])("a slow write that gets its reply: %s", async (request, write) => {
  let arrivesAt = 0;
  const entries = await entriesOf(async (world) => {
    const stalled = await stalledClient(world, 300);
    arrivesAt = stalled.arrivesAt;
    await write(stalled.zk);
    eventually(world, "unchanged", () => world.tree().has("/app/own") && world.tree().get("/app/a")!.data === "old", 0);
  }, APACHE);
  expect(matching(entries, COMMIT)).toEqual([
    { at: expect.closeTo(arrivesAt, 1), text: expect.stringContaining(request) },
  ]);
});

test("a write that the next leader commits", async () => {
  const entries = await entriesOf(async (world) => {
    await world.settle();
    const leader = world.leader!;
    const zk = await world.connect({ hosts: leader });
    for (const from of world.servers)
      if (from !== leader) world.strike({ kind: "block", from, to: leader, lasts: 1000 });
    zk.create("/a").catch(() => {});
    await world.sleep(100);
    world.crash(leader, 5000);
    await world.sleep(3000);
    eventually(world, "no node", () => !world.tree().has("/a"), 0);
  });
  const [commit] = matching(entries, /commits \S+, sent at \S+: test creates \/a/);
  expect(commit!.at).toBeGreaterThan(matching(entries, /is killed/)[0]!.at);
});

test("a write that only loses its reply has one entry", async () => {
  const entries = await entriesOf(async (world) => {
    const zk = await world.connect();
    world.loseReply("test");
    await zk.create("/a").catch(() => zk.sync("/"));
    eventually(world, "no node", () => !world.tree().has("/a"), 0);
  });
  expect(matching(entries, /creates \/a/)).toEqual([
    expect.objectContaining({ text: expect.stringContaining("committed, without a reply") }),
  ]);
});
