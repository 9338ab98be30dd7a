/**
 * Snapshots of the packets that servers exchange in Zab's basic cases. After a protocol change, run `npx vitest run
 * test/properties/transcripts.test.ts --update`, and explain each changed line in the commit.
 */
import { expect, test } from "vitest";
import * as zk from "../../core/client/operations.ts";
import type { PacketLog } from "../../sim/wire/packet-log.ts";
import { TestCluster } from "./test-cluster.ts";
import { reset } from "../../sim/faults/records.ts";

async function matches(name: string, { lines }: PacketLog): Promise<void> {
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot(`transcripts/${name}.txt`);
}

test("the packets of an election and discovery among three servers match the stored transcript", async () => {
  const cluster = new TestCluster({ seed: 4 });
  const packets = cluster.listen("election", "quorum");
  cluster.ensemble.start();
  cluster.settle();
  expect(cluster.violations).toEqual([]);
  await matches("discovery", packets);
});

test("the packets of a write (proposal, ACK, commit, reply) match the stored transcript", async () => {
  const cluster = TestCluster.started({ observers: 1 });
  const packets = cluster.listen("quorum", "client");
  // PacketLog decodes only new connections, so elect a new leader and connect a new client.
  cluster.ensemble.crash(cluster.leader);
  cluster.until(() => cluster.ensemble.leader() !== undefined);
  cluster.settle(cluster.ensemble.names.filter((name) => cluster.ensemble.host(name).running));
  packets.lines.length = 0;
  const client = cluster.client(cluster.followers.find((name) => cluster.ensemble.host(name).running)!);
  cluster.do(client, zk.create("/a", "1"));
  cluster.until(() => cluster.hasConverged());
  expect(cluster.violations).toEqual([]);
  await matches("write", packets);
});

test("DIFF: a restarted follower receives the writes that it missed", async () => {
  const cluster = TestCluster.started();
  const [away] = cluster.followers;
  const client = cluster.client(cluster.leader);
  cluster.do(client, zk.create("/before", "1"));
  cluster.ensemble.crash(away!);
  cluster.do(client, zk.create("/while-away", "2"));
  cluster.do(client, zk.setData("/before", "3"));
  const packets = cluster.listen("quorum");
  cluster.ensemble.start(away!);
  cluster.settle();
  expect(cluster.hasConverged()).toBe(true);
  expect(cluster.violations).toEqual([]);
  await matches("diff", packets);
});

test("TRUNC: a deposed leader truncates the write that only it has logged", async () => {
  const cluster = TestCluster.started();
  const old = cluster.leader;
  const client = cluster.client(old);
  cluster.do(client, zk.create("/agreed", "1"));
  cluster.ensemble.isolate(old);
  const alone = client.ask(zk.create("/alone", "2"));
  cluster.until(() => cluster.ensemble.leader() !== old && cluster.ensemble.leader() !== undefined, "another leader");
  cluster.until(() => alone.settled);
  expect(alone.error).toBe("CONNECTIONLOSS");
  const other = cluster.client(cluster.leader);
  cluster.do(other, zk.create("/after", "3"));
  const packets = cluster.listen("quorum");
  cluster.ensemble.heal();
  cluster.settle();
  cluster.until(() => cluster.hasConverged());
  expect(cluster.dataOn(old, "/alone")).toBeUndefined();
  expect(cluster.dataOn(old, "/after")).toBe("3");
  expect(cluster.violations).toEqual([]);
  await matches("trunc", packets);
});

test("SNAP: an empty server receives a snapshot", async () => {
  const cluster = new TestCluster();
  const [late, ...first] = cluster.ensemble.names;
  cluster.ensemble.start(...first);
  cluster.settle(first);
  const client = cluster.client(cluster.leader);
  cluster.do(client, zk.create("/a", "1"));
  const packets = cluster.listen("quorum");
  cluster.ensemble.start(late!);
  cluster.settle();
  expect(cluster.hasConverged()).toBe(true);
  expect(cluster.dataOn(late!, "/a")).toBe("1");
  expect(cluster.violations).toEqual([]);
  await matches("snap", packets);
});

test("session move: the new server revalidates with the leader, which refuses the old server's late request", async () => {
  const cluster = new TestCluster({ seed: 2 });
  const packets = cluster.listen("quorum", "client");
  cluster.ensemble.start();
  cluster.settle();
  packets.lines.length = 0;
  const [one, two] = cluster.followers;
  const client = cluster.client(one!, two!);
  cluster.do(client, zk.create("/e", null, { mode: "ephemeral" }));
  const at = client.server;
  packets.note(`what ${at} sends to its leader is slow from here on`);
  cluster.ensemble.strike({ kind: "slow", from: at, to: cluster.leader, by: 250, lasts: 300 });
  const late = client.ask(zk.setData("/e", "late"));
  cluster.pass(5);
  cluster.ensemble.strike(reset(client.name, at));
  cluster.until(() => late.settled && client.client.state === "connected");
  expect(late.error).toBe("CONNECTIONLOSS");
  cluster.do(client, zk.setData("/e", "here"));
  cluster.pass(400);
  expect(cluster.dataOn(cluster.leader, "/e")).toBe("here");
  expect(cluster.hasConverged()).toBe(true);
  expect(cluster.violations).toEqual([]);
  await matches("session-move", packets);
});

test("reconfig: an observer becomes a voter", async () => {
  const cluster = new TestCluster({ seed: 2, observers: 1, config: { reconfigEnabled: true, skipAcl: true } });
  const packets = cluster.listen("quorum", "client");
  cluster.ensemble.start();
  cluster.settle();
  packets.lines.length = 0;
  const client = cluster.client(cluster.leader);
  const joining = ["server.4=server4:2888:3888:participant;server4:2181"];
  cluster.do(client, zk.reconfig({ joining }));
  cluster.settle();
  cluster.do(client, zk.create("/a", "1"));
  cluster.until(() => cluster.hasConverged());
  await matches("reconfig", packets);
});

test("a transcript names the path of a request whose body begins with one, also in its reply", () => {
  const cluster = TestCluster.started();
  const packets = cluster.listen("client");
  cluster.do(cluster.client(cluster.leader), zk.getAllChildrenNumber("/zookeeper"));
  expect(packets.lines.slice(-2)).toEqual([
    expect.stringMatching(/ getAllChildrenNumber \/zookeeper$/),
    expect.stringContaining(" getAllChildrenNumber /zookeeper: done"),
  ]);
});
