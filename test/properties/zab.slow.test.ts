/** The claims of the Zab paper, each in one small situation, with the ids of the invariants that `explore` checks. */
import { expect, test } from "vitest";
import * as zk from "../../core/client/operations.ts";
import { packZxid } from "../../core/base/zxid.ts";
import { nameOf } from "../../sim/base/names.ts";
import { TestCluster } from "./test-cluster.ts";
import { ascii } from "../support/bytes.ts";

test("a partitioned leader commits nothing and steps down (Q1, ZOOKEEPER-1675)", () => {
  const cluster = TestCluster.started();
  const old = cluster.leader;
  const client = cluster.client(old);
  cluster.do(client, zk.create("/a", "1"));
  cluster.ensemble.isolate(old);
  const lost = client.ask(zk.setData("/a", "2"));
  cluster.until(() => lost.settled);
  expect(lost.error).toBe("CONNECTIONLOSS");
  expect(cluster.ensemble.leader()).not.toBe(old);
  cluster.ensemble.heal();
  cluster.settle();
  expect(cluster.hasConverged()).toBe(true);
  expect(cluster.dataOn(old, "/a")).toBe("1");
  expect(cluster.violations).toEqual([]);
});

test("acknowledged writes survive a simultaneous power loss of all servers (D1, D4)", () => {
  const cluster = TestCluster.started();
  const client = cluster.client();
  for (let i = 0; i < 20; i++) cluster.do(client, zk.create(`/n${i}`, String(i)));
  for (const name of cluster.ensemble.names) cluster.ensemble.crash(name, "nothing");
  cluster.ensemble.start();
  cluster.settle();
  for (const name of cluster.ensemble.names) expect(cluster.dataOn(name, "/n19")).toBe("19");
  expect(cluster.violations).toEqual([]);
});

test("a proposal in flight when the leader crashes takes effect on all servers or on none", () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 12; seed++) {
    const cluster = TestCluster.started({ seed });
    const { leader } = cluster;
    const client = cluster.client(leader);
    cluster.do(client, zk.create("/a", "1"));
    const [near] = cluster.followers;
    // Depending on the seed, the proposal reaches no follower, one or both.
    if (seed % 3 > 0) cluster.ensemble.partition([[leader], seed % 3 === 1 ? [near!] : cluster.followers], 60);
    const lost = client.ask(zk.setData("/a", "2"));
    cluster.pass(seed % 2 === 0 ? 1 : 30);
    cluster.ensemble.crash(leader, seed % 2 === 0 ? "nothing" : "everything");
    cluster.until(() => lost.settled);
    cluster.ensemble.heal();
    cluster.ensemble.start();
    cluster.settle();
    cluster.until(() => cluster.hasConverged());
    outcomes.add(`${cluster.dataOn(leader, "/a")} ${lost.error ?? "acknowledged"}`);
    expect(cluster.violations).toEqual([]);
  }
  expect(outcomes).toContain("1 CONNECTIONLOSS");
  expect([...outcomes].filter((outcome) => outcome.startsWith("2")).length).toBeGreaterThan(0);
  expect(outcomes).not.toContain("1 acknowledged");
});

test("a voter whose acceptedEpoch is above the leader's rejoins in a later epoch (L1)", () => {
  const cluster = TestCluster.started();
  const [away] = cluster.followers;
  cluster.ensemble.crash(away!);
  const host = cluster.ensemble.host(away!);
  const file = host.disk.file("data/version-2/acceptedEpoch")!;
  file.truncate(0);
  file.append(ascii("9"));
  file.sync();
  cluster.ensemble.start(away!);
  cluster.settle();
  expect(cluster.ensemble.roles.of(cluster.leader).epoch).toBeGreaterThanOrEqual(9);
});

test("the server with the committed txns wins the election over one with a longer log (ZOOKEEPER-335)", () => {
  const cluster = TestCluster.started();
  const old = cluster.leader;
  const client = cluster.client(old);
  cluster.do(client, zk.create("/a", "1"));
  cluster.ensemble.isolate(old);
  for (let i = 0; i < 10; i++) client.ask(zk.setData("/a", `alone ${i}`));
  cluster.until(() => cluster.ensemble.leader() !== undefined && cluster.ensemble.leader() !== old);
  const other = cluster.client(...cluster.followers.filter((name) => name !== old), cluster.leader);
  cluster.do(other, zk.setData("/a", "agreed"));
  // Only the old leader, with its long log, and one other server remain.
  const gone = cluster.leader;
  cluster.ensemble.crash(gone);
  cluster.ensemble.heal();
  cluster.settle(cluster.ensemble.names.filter((name) => name !== gone));
  expect(cluster.leader).not.toBe(old);
  expect(cluster.dataOn(old, "/a")).toBe("agreed");
  expect(cluster.violations).toEqual([]);
});

test("five servers serve with two down, and have no leader with three down", () => {
  const cluster = TestCluster.started({ servers: 5 });
  cluster.ensemble.crash(nameOf(5));
  cluster.ensemble.crash(nameOf(4));
  const three = cluster.ensemble.names.slice(0, 3);
  cluster.settle(three);
  const client = cluster.client(...three);
  cluster.do(client, zk.create("/a", "1"));
  cluster.ensemble.crash(cluster.leader);
  cluster.until(() => cluster.ensemble.serving().length === 0, "the end of service");
  cluster.pass(2000);
  expect(cluster.ensemble.leader()).toBeUndefined();
  cluster.ensemble.start();
  cluster.settle();
  expect(cluster.violations).toEqual([]);
});

test("observers receive commits but do not count towards a quorum (Q1)", () => {
  const cluster = TestCluster.started({ servers: 3, observers: 2 });
  const client = cluster.client("server4", "server5");
  cluster.do(client, zk.create("/a", "1"));
  cluster.until(() => cluster.hasConverged());
  expect(cluster.dataOn("server5", "/a")).toBe("1");
  for (const voter of cluster.followers) cluster.ensemble.crash(voter);
  const lost = client.ask(zk.setData("/a", "2"));
  cluster.until(() => lost.settled || cluster.ensemble.serving().length === 0);
  cluster.pass(1000);
  expect(lost.value).toBeUndefined();
  expect(cluster.dataOn("server5", "/a")).toBe("1");
  expect(cluster.violations).toEqual([]);
});

test("when an epoch runs out of zxids, writes continue in a new epoch (ZOOKEEPER-1277)", () => {
  const cluster = TestCluster.started({ ensemble: { initialCounter: 0xffff_fff8 } });
  const { epoch } = cluster.ensemble.roles.of(cluster.leader);
  const client = cluster.client();
  let written = 0;
  for (let i = 0; written < 12 && i < 40; i++) {
    const pending = client.ask(zk.create(`/n${i}`, null));
    cluster.until(() => pending.settled);
    if (pending.error === undefined) written++;
  }
  expect(written).toBe(12);
  expect(cluster.ensemble.roles.of(cluster.leader).epoch).toBeGreaterThan(epoch);
  expect(cluster.checkers.commits.newest).toBeGreaterThan(packZxid(epoch + 1, 0));
  cluster.until(() => cluster.hasConverged());
  expect(cluster.violations).toEqual([]);
});
