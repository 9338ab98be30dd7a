/**
 * ZooKeeper's guarantees to clients, each in one small situation (ids as in sim/base/invariants.ts). Campaigns
 * check the same guarantees in random runs.
 */
import { expect, test } from "vitest";
import type { Actor, ConnId } from "../../core/actor.ts";
import * as zk from "../../core/client/operations.ts";
import { address } from "../../sim/index.ts";
import { idle } from "../../core/own-actor.ts";
import { TestCluster } from "./test-cluster.ts";
import { reset } from "../../sim/faults/records.ts";

function text(data: { readonly data: Uint8Array | null }): string {
  return String.fromCharCode(...(data.data ?? []));
}

test("sequential consistency (C2): a client's requests take effect in the order it made them, across servers", () => {
  const cluster = TestCluster.started();
  const client = cluster.client();
  const asked = Array.from({ length: 20 }, (_, i) =>
    client.ask(zk.create("/s", String(i), { mode: "persistent_sequential" })),
  );
  const names = asked.map((pending) => cluster.wait(pending));
  expect([...names].sort((a, b) => (a < b ? -1 : 1))).toEqual(names);
  expect(cluster.violations).toEqual([]);
});

test("a client's pipelined read waits for its earlier writes and sees them (C4)", () => {
  const cluster = TestCluster.started();
  const client = cluster.client(cluster.followers[0]!);
  client.ask(zk.create("/a", "1"));
  client.ask(zk.setData("/a", "2"));
  expect(text(cluster.do(client, zk.getData("/a")))).toBe("2");
});

test("a lagging server serves a stale read (C4), and a current one after sync (C6)", () => {
  const cluster = TestCluster.started();
  const [lagging, other] = cluster.followers;
  const reader = cluster.client(lagging!);
  const writer = cluster.client(other!);
  cluster.do(writer, zk.create("/a", "1"));
  cluster.do(reader, zk.sync("/"));
  cluster.ensemble.strike({ kind: "slow", from: cluster.leader, to: lagging!, by: 60, lasts: 1000 });
  cluster.do(writer, zk.setData("/a", "2"));
  expect(text(cluster.do(reader, zk.getData("/a")))).toBe("1");
  cluster.do(reader, zk.sync("/"));
  expect(text(cluster.do(reader, zk.getData("/a")))).toBe("2");
  expect(cluster.violations).toEqual([]);
});

test("single system image (C3): a server refuses a client that has seen a newer zxid", () => {
  const cluster = TestCluster.started();
  const [lagging, other] = cluster.followers;
  const client = cluster.client(lagging!, other!);
  const at = client.server;
  const elsewhere = at === lagging ? other! : lagging!;
  cluster.ensemble.strike({ kind: "slow", from: cluster.leader, to: elsewhere, by: 80, lasts: 2000 });
  cluster.do(client, zk.create("/a", "1"));
  cluster.ensemble.strike(reset(client.name, at));
  cluster.ensemble.strike({ kind: "block", from: client.name, to: at, lasts: 40 });
  cluster.until(() => client.client.state !== "connected", "the loss");
  cluster.until(() => client.client.state === "connected", "another connection");
  expect(text(cluster.do(client, zk.getData("/a")))).toBe("1");
  expect(cluster.logLines).toContain(`${elsewhere}: refused a client that has seen a newer state than this server's`);
  expect(cluster.violations).toEqual([]);
});

test("a write whose connection is lost takes effect at most once (C7)", () => {
  const found = new Set<string>();
  for (let seed = 1; seed <= 10; seed++) {
    const cluster = TestCluster.started({ seed });
    const client = cluster.client();
    cluster.do(client, zk.create("/n", null));
    const at = client.server;
    const lost = client.ask(zk.create("/n/s", null, { mode: "persistent_sequential" }));
    cluster.pass(seed % 2);
    cluster.ensemble.crash(at);
    cluster.until(() => lost.settled);
    cluster.ensemble.start();
    cluster.settle();
    cluster.do(client, zk.sync("/"));
    const children = cluster.do(client, zk.getChildren("/n"));
    expect(children.length).toBeLessThanOrEqual(1);
    if (lost.error === undefined) expect(children.length).toBe(1);
    found.add(`${lost.error ?? "done"} ${children.length}`);
    expect(cluster.violations).toEqual([]);
  }
  expect(found.size).toBeGreaterThan(1);
});

test("a watch fires once and before its client sees the change, also for a write at another server (W2)", () => {
  const cluster = TestCluster.started();
  const watcher = cluster.client(cluster.followers[0]!);
  const writer = cluster.client(cluster.followers[1]!);
  cluster.do(writer, zk.create("/a", "1"));
  cluster.do(watcher, zk.sync("/"));
  cluster.do(
    watcher,
    zk.getData("/a", () => {}),
  );
  cluster.do(writer, zk.setData("/a", "2"));
  cluster.do(writer, zk.setData("/a", "3"));
  cluster.until(() => watcher.events.length > 0, "the event");
  cluster.do(watcher, zk.sync("/"));
  expect(text(cluster.do(watcher, zk.getData("/a")))).toBe("3");
  expect(watcher.events.map(({ type, path }) => `${type} ${path}`)).toEqual(["nodeDataChanged /a"]);
});

test("an ephemeral node exists on all servers until its session ends, also when the session moves (E1)", () => {
  const cluster = TestCluster.started();
  const client = cluster.client();
  cluster.do(client, zk.create("/e", "x", { mode: "ephemeral" }));
  cluster.until(() => cluster.hasConverged());
  for (let moves = 0; moves < 3; moves++) {
    cluster.ensemble.strike(reset(client.name, client.server));
    cluster.do(client, zk.exists("/e"));
    cluster.pass(600);
    for (const name of cluster.ensemble.names) expect(cluster.dataOn(name, "/e")).toBe("x");
  }
  cluster.ensemble.crash(client.name);
  const died = cluster.ensemble.world.now;
  cluster.until(() => cluster.ensemble.names.every((name) => cluster.dataOn(name, "/e") === undefined), "the end");
  // Not before its timeout, and at most two ticks and a ping after it (E2).
  const after = (cluster.ensemble.world.now - died) / 1000;
  expect(after).toBeGreaterThan(1000 - 300);
  expect(after).toBeLessThan(1000 + 400);
  expect(cluster.violations).toEqual([]);
});

test("a new leader restarts every session's timeout (E2)", () => {
  const cluster = TestCluster.started();
  const client = cluster.client(...cluster.followers);
  cluster.do(client, zk.create("/e", "x", { mode: "ephemeral" }));
  cluster.until(() => cluster.hasConverged());
  cluster.ensemble.crash(client.name);
  cluster.pass(700);
  cluster.ensemble.crash(cluster.leader);
  cluster.until(() => cluster.ensemble.leader() !== undefined);
  const began = cluster.ensemble.world.now;
  cluster.until(() => cluster.dataOn(cluster.leader, "/e") === undefined, "the end");
  expect((cluster.ensemble.world.now - began) / 1000).toBeGreaterThanOrEqual(1000);
});

test("failover takes less than a second with short ticks, and clients keep their sessions (L1)", () => {
  const cluster = TestCluster.started();
  const client = cluster.client(...cluster.followers);
  cluster.do(client, zk.create("/a", "1"));
  const session = client.client.session.id;
  for (let i = 0; i < 4; i++) {
    const gone = cluster.leader;
    cluster.ensemble.crash(gone, "nothing");
    const began = cluster.ensemble.world.now;
    // After a power loss no connection is reset, so followers notice only after syncLimit ticks.
    const names = cluster.ensemble.names.filter((name) => name !== gone);
    cluster.settle(names);
    expect((cluster.ensemble.world.now - began) / 1000).toBeLessThan(1000);
    cluster.ensemble.start(gone);
    cluster.settle();
    cluster.until(() => client.client.state === "connected");
    cluster.do(client, zk.setData("/a", String(i)));
  }
  expect(client.client.session.id).toBe(session);
  expect(cluster.violations).toEqual([]);
});

test("random bytes on the quorum and election ports close only their own connection (L2)", () => {
  const cluster = TestCluster.started();
  const prng = cluster.ensemble.world.fork("stranger");
  let closed = 0;
  const ports = cluster.ensemble.names.flatMap((name) => [address(`${name}:2888`), address(`${name}:3888`)]);
  const stranger: Actor = {
    ...idle,
    onStarted(cx) {
      for (let i = 0; i < 60; i++) cx.connect(ports[i % ports.length]!);
    },
    onConnected(cx, conn: ConnId) {
      const bytes = prng.bytes(1 + prng.below(400));
      // Half of them start like a valid FOLLOWERINFO.
      if (prng.chance(1, 2)) bytes.set([0, 0, 0, 11, 0, 0, 0, 0, 0, 0, 0, 0].slice(0, bytes.length));
      cx.send(conn, bytes);
    },
    onClosed: () => void closed++,
  };
  cluster.ensemble.world.addHost({ name: "stranger", boot: () => stranger }).start();
  const client = cluster.client();
  for (let i = 0; i < 20; i++) {
    cluster.do(client, zk.create(`/n${i}`, null));
    cluster.pass(100);
  }
  expect(closed).toBeGreaterThan(0);
  expect(cluster.ensemble.names.every((name) => cluster.ensemble.host(name).runs === 1)).toBe(true);
  expect(cluster.hasConverged()).toBe(true);
  expect(cluster.violations).toEqual([]);
});
