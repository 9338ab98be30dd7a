/** Members keep their clients' connections through an election: docs/internals/held-connections.md. */
import { describe, expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { DerivedState } from "../../../sim/checkers/derived-state.ts";
import { Ensemble } from "../../../sim/ensemble/ensemble.ts";
import { ProbeHost } from "../../../sim/probes/host.ts";

/** The last voter leads. Every member's derived state is audited after each of its events. */
function start({ config, ...options } = {}) {
  const audit = [];
  const ensemble = new Ensemble({
    seed: 1,
    servers: 3,
    config: { ...config, ...(config?.audit && { audit: { user: "zk", write: (line) => audit.push(line) } }) },
    boot: (own, seed) => new Peer(own, seed),
    ...options,
  });
  const derived = new DerivedState(ensemble.world, (_, what) => expect.unreachable(JSON.stringify(what)));
  ensemble.world.inspectWith((host, event) => (derived.afterEvent(host, event), derived.auditAll()));
  const probe = new ProbeHost(ensemble.world);
  ensemble.start();
  expect(ensemble.settle(10_000)).toBe(true);
  probe.wait(1100);
  const leader = ensemble.leader();
  const block = (from, to, lasts = Infinity) => ensemble.strike({ kind: "block", from, to, lasts });
  return {
    ensemble,
    probe,
    leader,
    audit,
    block,
    at: (server, request) => probe.connect(server).handshake(request),
    counts: (server) => {
      const { counters } = ensemble.host(server).actor.monitor.status().state.stats;
      return ["kept", "closed"].map((name) => counters.get(`election_connections_${name}`) ?? 0);
    },
    /** The leader is killed after what was sent has gone as far as it can. */
    failOver: () => {
      probe.wait(20);
      ensemble.crash(leader);
      ensemble.heal();
      probe.wait(300);
    },
  };
}

const set = (version, data = "x") => ({ op: "setData", path: "/", data, version });
const versionAt = (client) => {
  client.call({ op: "sync", path: "/" });
  const stat = client.call({ op: "exists", path: "/" });
  stat.offset += 32;
  return stat.int();
};

describe("writes in flight take effect once, in order, and get their replies", () => {
  test.each([
    ["that the leader never got", [["server1", "server3"]]],
    ["that only the other follower has", [["server3", "server1"]]],
    [
      "that only the old leader has",
      [
        ["server3", "server1"],
        ["server3", "server2"],
      ],
    ],
    [
      "that the member has logged",
      [
        ["server3", "server2"],
        ["server1", "server3"],
      ],
      1,
    ],
  ])("those %s", (_, blocks, blocksLater = 0) => {
    const { ensemble, probe, at, block, failOver, counts } = start();
    const client = at("server1");
    const [early, late] = [blocks.slice(0, blocks.length - blocksLater), blocks.slice(blocks.length - blocksLater)];
    for (const link of early) block(...link);
    if (blocksLater > 0) ensemble.strike({ kind: "slowDisk", host: "server1", by: 10, lasts: 10 });
    const requests = [
      { op: "sync", path: "/" },
      { op: "exists", path: "/" },
      set(0),
      set(1),
      { op: "sync", path: "/" },
      set(2),
    ];
    for (const request of requests) client.send(request);
    probe.wait(5);
    for (const link of late) block(...link);
    failOver();
    for (const request of requests) client.expectReply(request.op);
    expect([versionAt(client), counts("server1")]).toEqual([3, [1, 0]]);
  });

  test("also at an observer, with a watch", () => {
    const { at, block, failOver } = start({ observers: 1 });
    const client = at("server4");
    client.call({ op: "getData", path: "/", watch: true });
    block("server3", "server4");
    client.send(set(0));
    failOver();
    client.expectEvent(EventType.nodeDataChanged, "/");
    client.expectReply("setData");
    expect(versionAt(client)).toBe(1);
  });

  test("also at every member when the zxids run out", () => {
    const { ensemble, at } = start({ ensemble: { initialCounter: 0xffff_fff0 } });
    const clients = ensemble.names.map(at);
    for (const client of clients) for (let i = 0; i < 8; i++) client.send(set(-1));
    for (const client of clients) for (let i = 0; i < 8; i++) client.expectReply("setData");
    expect([versionAt(clients[0]), Math.floor(clients[0].zxid / 2 ** 32)]).toEqual([24, 2]);
  });

  test("also when a reconfig removes the leader", () => {
    const { at } = start({ config: { reconfigEnabled: true, skipAcl: true } });
    const [client, admin] = [at("server1"), at("server2")];
    admin.send({ op: "reconfig", leaving: "3" });
    for (let i = 0; i < 20; i++) client.send(set(i));
    admin.expectReply("reconfig");
    for (let i = 0; i < 20; i++) client.expectReply("setData");
    expect([versionAt(client), versionAt(admin), Math.floor(client.zxid / 2 ** 32)]).toEqual([20, 20, 2]);
  });

  test("a large write is answered if it is in the new history, and otherwise closes its connection", () => {
    const { at, block, failOver, counts } = start();
    const [logged, lost] = [at("server1"), at("server2")];
    block("server3", "server1");
    block("server2", "server3");
    logged.send(set(0, 20_000));
    lost.send(set(-1, 20_000));
    failOver();
    logged.expectReply("setData");
    lost.expectClosed("the election");
    expect([versionAt(logged), counts("server2")]).toEqual([1, [0, 1]]);
  });
});

describe("an abandoned connection", () => {
  test("is closed at the election, so its late write has no effect", () => {
    const { probe, at, failOver } = start();
    const abandoned = at("server1");
    const present = probe.connect("server2").resume(abandoned);
    failOver();
    abandoned.send(set(0)).expectClosed("the election");
    expect(versionAt(present)).toBe(0);
    present.call(set(0));
  });

  test.each([
    ["write", set(-1), set(0)],
    ["invalid create", { op: "create", path: "/a", mode: "persistentWithTtl", ttl: 5 }, set(0)],
    ["empty multi", { op: "multi", ops: [] }, { op: "multi", ops: [set(0)] }],
  ])("cannot answer a held write with its own %s of the same xid", (_, late, held) => {
    const { probe, at, block, failOver } = start();
    const abandoned = at("server1");
    const present = probe.connect("server2").resume(abandoned);
    block("server3", "server2");
    block("server2", "server3");
    present.send(held);
    abandoned.send(late);
    failOver();
    present.expectClosed("a txn of another connection");
  });
});

describe("a hold ends without a byte", () => {
  /** Only server1 gets the write, which fires its watch and answers it when the role ends. */
  function stranded(config) {
    const run = start({ servers: 5, config });
    const client = run.at("server1");
    client.call({ op: "getData", path: "/", watch: true });
    const others = ["server2", "server3", "server4"];
    run.ensemble.partition([["server5", "server1"], others]);
    client.send(set(0));
    run.probe.wait(20);
    for (const from of others) run.ensemble.strike({ kind: "cut", from, to: "server5", how: "half" });
    run.ensemble.crash("server5");
    return { ...run, client };
  }

  test("at TRUNC, and the write is not audited", () => {
    const { ensemble, probe, client, at, audit } = stranded({ audit: true });
    client.expectSilence("the end of the role", 200);
    ensemble.heal();
    client.expectClosed("TRUNC", 200);
    probe.wait(200);
    expect([versionAt(at("server1")), audit]).toEqual([0, []]);
  });

  test("after half of the remaining lease", () => {
    const { client } = stranded();
    client.expectSilence("the end of the role", 600);
    client.expectClosed("half of the lease", 70);
  });

  test("when the server stops", () => {
    const { ensemble, client } = stranded();
    client.expectSilence("the end of the role", 100);
    ensemble.stop("server1");
    client.expectClosed("the stop", 20);
  });

  test("when the member returns to the same leader, which may still commit the write", () => {
    const { ensemble, at, block, probe } = start();
    const client = at("server1");
    block("server3", "server2", 200);
    ensemble.strike({ kind: "slow", from: "server3", to: "server1", by: 10, lasts: 5 });
    client.send(set(-1));
    probe.wait(5);
    ensemble.strike({ kind: "cut", from: "server1", to: "server3", how: "reset" });
    client.expectClosed("the return", 150);
    expect(versionAt(at("server1"))).toBe(1);
  });
});

test("a held write is audited once, and only when its member serves again", () => {
  const { ensemble, probe, at, block, audit } = start({ config: { audit: true } });
  const client = at("server1");
  block("server3", "server2");
  ensemble.strike({ kind: "slowDisk", host: "server3", by: 500, lasts: 10 });
  client.send(set(0));
  probe.wait(20);
  block("server1", "server3");
  client.send(set(1, 20_000));
  probe.wait(5);
  ensemble.partition([["server1"], ["server2"]], 200);
  ensemble.crash("server3");
  client.expectSilence("the end of the role", 150);
  expect(audit).toEqual([]);
  ensemble.heal();
  for (let i = 0; i < 2; i++) client.expectReply("setData");
  expect(audit).toEqual([0, 1].map(() => expect.stringMatching(/operation=setData\tznode=\/\tresult=success/)));
});

test("a kept connection has its old lease until the new leader has heard of its session", () => {
  const { ensemble, probe, at, block } = start({ servers: 5, ensemble: { syncLimit: 10 } });
  const client = at("server1");
  const since = probe.now;
  // It learns late that its leader is gone, and is cut off as soon as it serves again.
  block("server5", "server1");
  ensemble.crash("server5");
  probe.wait(2000, () => !ensemble.serving().includes("server1"));
  probe.wait(200, () => ensemble.serving().includes("server1"));
  ensemble.partition([["server1"], ["server2", "server3", "server4"]]);
  expect(client.state).toBe("open");
  client.expectClosed("the old lease", 2000);
  expect(probe.now - since).toBeLessThan(1340);
});

test("a login survives the election", () => {
  const { at, failOver } = start();
  const client = at("server1");
  client.call({ op: "addAuth", user: "alice" });
  client.call({ op: "create", path: "/private", acl: "alice" });
  failOver();
  client.call({ op: "getData", path: "/private" });
  at("server1").call({ op: "getData", path: "/private" }, Code.NOAUTH);
});

test("with electionHoldTime=0 a member closes its connections at once, and a leader still logs moves", () => {
  const { ensemble, probe, at, counts } = start({ ensemble: { electionHoldTime: 0 } });
  const first = at("server1");
  first.call(set(0));
  const second = probe.connect("server2").resume(first);
  second.call(set(1));
  expect(second.zxid - first.zxid).toBe(2);
  ensemble.crash("server3");
  second.expectClosed("the end of the role", 5);
  probe.wait(300);
  expect(counts("server2")).toEqual([0, 1]);
});

test("a session that was resumed with a longer timeout is held for less than its first one", () => {
  const { ensemble, probe, at, leader } = start({ servers: 5 });
  const client = probe.connect("server1").resume(at("server2", { timeOut: 200 }));
  expect(client.session.timeOut).toBeGreaterThan(1000);
  const others = ["server2", "server3", "server4"];
  ensemble.partition([[leader, "server1"], others]);
  for (const from of others) ensemble.strike({ kind: "cut", from, to: leader, how: "half" });
  ensemble.crash(leader);
  // The next leader gives the session the timeout with which it was created.
  const isLive = () => ensemble.host("server2").actor.database.sessions.get(client.session.sessionId) !== undefined;
  probe.wait(1500, () => client.state === "closed" || !isLive());
  expect([client.state, isLive()]).toEqual(["closed", true]);
});

test("the old lease of a kept connection does not close a new one whose local session is upgraded", () => {
  const { ensemble, probe, at, block, leader } = start({
    servers: 5,
    ensemble: { localSessionsEnabled: true, localSessionsUpgradingEnabled: true },
  });
  const serves = () => ensemble.serving().includes("server1");
  const kept = at("server1");
  kept.call({ op: "create", path: "/kept", mode: "ephemeral" });
  block(leader, "server1");
  ensemble.crash(leader);
  probe.wait(2000, () => !serves());
  ensemble.strike({ kind: "slow", from: "server1", to: ensemble.leader(), by: 10, lasts: 1000 });
  probe.wait(500, serves);
  const client = at("server1", { timeOut: 600 });
  client.send({ op: "create", path: "/new", mode: "ephemeral" });
  client.send({ op: "exists", path: "/new" });
  client.expectReply("create");
  client.expectReply("exists");
  expect([kept.state, client.state]).toEqual(["open", "open"]);
});
