/** Sessions, their ephemerals and their ends in an ensemble as a whole: real servers in a simulated world. */
import { expect, test } from "vitest";
import type { EnsembleConfig } from "../../../core/config.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import type { ConnectRequest } from "../../../core/protocol/headers.ts";
import { readMultiResponse, writeMultiRequest } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { Ensemble } from "../../../sim/ensemble/ensemble.ts";
import { FAST_NETWORK } from "../../../sim/index.ts";
import type { ProbeConnection } from "../../../sim/probes/connection.ts";
import { ProbeHost } from "../../../sim/probes/host.ts";

const sessionOf = ({ session: { sessionId, passwd } }: ProbeConnection) => ({ sessionId, passwd });

class World {
  readonly ensemble: Ensemble;
  readonly probe: ProbeHost;
  /** Of servers that start from now on. */
  extendedTypesEnabled = false;

  constructor(ensemble: Partial<EnsembleConfig> = {}, observers = 0) {
    this.ensemble = new Ensemble({
      seed: 7,
      servers: 3,
      observers,
      network: FAST_NETWORK,
      ensemble,
      config: { fourLetterWords: ["*"], readOnlyModeEnabled: true },
      boot: (config, seed) => new Peer({ ...config, extendedTypesEnabled: this.extendedTypesEnabled }, seed),
    });
    this.probe = new ProbeHost(this.ensemble.world);
    this.ensemble.start();
    expect(this.ensemble.settle(10_000)).toBe(true);
  }

  /** Sends a connect request. The granted timeout is 0 if the server refuses the session. */
  handshake(server: string, fields: Partial<ConnectRequest> = {}): ProbeConnection {
    return this.probe.connect(server).handshake({ timeOut: 1000, ...fields });
  }
  /** Opens a session, which the server must grant. */
  connect(server: string, fields: Partial<ConnectRequest> = {}): ProbeConnection {
    const client = this.handshake(server, fields);
    expect(client.session.timeOut).toBeGreaterThan(0);
    return client;
  }
  /** Resumes the session of `earlier`, which the server must grant. */
  resume(server: string, earlier: ProbeConnection, fields: Partial<ConnectRequest> = {}): ProbeConnection {
    const client = this.connect(server, { ...sessionOf(earlier), ...fields });
    expect(client.session.sessionId).toBe(earlier.session.sessionId);
    return client;
  }
  ask(server: string, word: string): string {
    return this.probe.connect(server).word(word);
  }
  get leader(): string {
    return this.ensemble.leader()!;
  }
  /** Those who do not lead, observers last. */
  get learners(): readonly string[] {
    return this.ensemble.names.filter((name) => name !== this.leader);
  }
  pass(milliseconds: number): void {
    this.ensemble.until(() => false, milliseconds);
  }
  peer(name: string): Peer {
    return this.ensemble.host(name).actor as Peer;
  }
  ephemeralsEverywhere(): number[] {
    return this.ensemble.serving().map((name) => this.peer(name).database!.tree.ephemeralCount);
  }
  sessionsEverywhere(): bigint[][] {
    return this.ensemble.serving().map((name) => {
      const ids = [...this.peer(name).database!.sessions.committed()].map(([id]) => id);
      return ids.sort((a, b) => (a < b ? -1 : 1));
    });
  }
}

test("ensemble: followers and observers keep a session alive, and it expires everywhere when its client is gone", () => {
  const world = new World({}, 1);
  const clients = world.ensemble.names.map((name) => {
    const client = world.connect(name);
    client.call({ op: "create", path: `/e-${name}`, mode: "ephemeral" });
    return client;
  });
  for (let i = 0; i < 20; i++) {
    for (const client of clients) client.ping();
    world.pass(200);
  }
  expect(world.ephemeralsEverywhere()).toEqual([4, 4, 4, 4]);
  for (const client of clients) client.close();
  world.pass(3000);
  expect(world.ephemeralsEverywhere()).toEqual([0, 0, 0, 0]);
  expect(world.sessionsEverywhere().flat()).toEqual([]);
});

test("ensemble: a session moves between servers with its ephemerals, and using the old connection closes it", () => {
  const world = new World();
  const [first, second] = world.learners as [string, string];
  const client = world.connect(first);
  client.call({ op: "create", path: "/mine", mode: "ephemeral" });
  world.pass(100);
  for (const server of [second, world.leader, first]) {
    const moved = world.resume(server, client);
    moved.call({ op: "create", path: `/at-${server}` });
    moved.close();
  }
  const elsewhere = world.resume(second, client);
  expect(client.state).toBe("closed");
  const back = world.resume(first, elsewhere);
  elsewhere.send({ op: "create", path: "/too-late" }).expectClosed("a request for a moved session");
  back.call({ op: "create", path: "/still" });
  world.pass(500);
  expect(world.ephemeralsEverywhere()).toEqual([1, 1, 1]);
});

test("ensemble: a session survives a leader change, and gets a full timeout from the new leader", () => {
  const world = new World();
  const client = world.connect(world.learners[0]!, { timeOut: 2000 });
  client.call({ op: "create", path: "/mine", mode: "ephemeral" });
  world.pass(100);
  const old = world.leader;
  world.ensemble.crash(old);
  const rest = world.ensemble.names.filter((name) => name !== old);
  expect(world.ensemble.settle(10_000, rest)).toBe(true);
  client.close();
  const resumed = world.resume(rest[1]!, client, { timeOut: 2000 });
  resumed.call({ op: "create", path: "/more", mode: "ephemeral" });
  resumed.close();
  world.pass(5000);
  expect(world.ephemeralsEverywhere()).toEqual([0, 0]);
});

test("ensemble: every server reports an unknown or closed session as expired", () => {
  const world = new World();
  const client = world.connect(world.learners[0]!);
  client.closeSession();
  for (const server of world.ensemble.names) expect(world.handshake(server, sessionOf(client)).session.timeOut).toBe(0);
});

test("ensemble: a learner answers multis, errors and sync exactly as the leader does", () => {
  const world = new World();
  const client = world.connect(world.learners[0]!);
  const request = { path: "/a", data: null, acl: OPEN_ACL_UNSAFE, flags: 0 };
  client.sendRaw(OpCode.multi, (w) =>
    writeMultiRequest(w, [
      { type: OpCode.create, request },
      { type: OpCode.create2, request: { ...request, path: "/b" } },
    ]),
  );
  expect(readMultiResponse(client.expectReply("the multi"))).toMatchObject([
    { type: OpCode.create, path: "/a" },
    { type: OpCode.create2, path: "/b", stat: { version: 0 } },
  ]);
  client.call({ op: "create", path: "/a" }, Code.NODEEXISTS);
  client.call({ op: "create", path: "/missing/a" }, Code.NONODE);
  client.call({ op: "create", path: "/c" });
  client.send({ op: "sync", path: "/" }).send({ op: "exists", path: "/c" });
  client.expectReply("the sync");
  client.expectReply("the read after the sync");
});

test("ensemble: local sessions log no txn until they create an ephemeral", () => {
  const world = new World({ localSessionsEnabled: true, localSessionsUpgradingEnabled: true });
  for (const server of world.ensemble.names) {
    const local = world.connect(server);
    local.call({ op: "create", path: `/of-${server}` });
    expect(world.sessionsEverywhere().flat()).toEqual([]);
    local.close();
    world.resume(server, local).close();
  }
  const home = world.learners[0]!;
  const local = world.connect(home);
  local.close();
  expect(world.handshake(world.leader, sessionOf(local)).session.timeOut).toBe(0);
  const client = world.connect(home);
  client.call({ op: "create", path: "/e", mode: "ephemeral" });
  world.pass(200);
  const { sessionId } = client.session;
  expect(world.sessionsEverywhere()).toEqual([[sessionId], [sessionId], [sessionId]]);
  client.close();
  world.resume(world.leader, client).close();
  world.pass(4000);
  expect(world.ephemeralsEverywhere()).toEqual([0, 0, 0]);
  expect(world.sessionsEverywhere().flat()).toEqual([]);
});

test("ensemble: without a quorum a server serves read-only clients, and drops their sessions when a quorum returns", () => {
  const world = new World();
  const [left, ...others] = [world.leader, ...world.learners];
  world.connect(left).call({ op: "create", path: "/kept" });
  for (const name of others) world.ensemble.crash(name);
  world.pass(6000);
  world.probe.connect(left).sendConnect({ timeOut: 1000 }).expectClosed("a connect request that is not read-only");
  const client = world.connect(left, { readOnly: true });
  expect(client.session).toMatchObject({ readOnly: true });
  client.call({ op: "create", path: "/lost" }, Code.NOTREADONLY);
  expect(world.ask(left, "isro")).toBe("ro");
  world.ensemble.start();
  expect(world.ensemble.settle(10_000)).toBe(true);
  expect(client.state).toBe("closed");
  expect(world.handshake(left, { ...sessionOf(client), readOnly: true }).session.timeOut).toBe(0);
  const writer = world.connect(left);
  writer.call({ op: "create", path: "/kept" }, Code.NODEEXISTS);
  writer.call({ op: "create", path: "/lost" });
});

test("ensemble: a role change resets the server's statistics, but not those of the process", () => {
  const world = new World();
  const [server] = world.learners as [string];
  const client = world.connect(server);
  for (let i = 0; i < 20; i++) client.ping();
  world.pass(5000);
  const old = world.leader;
  world.ensemble.crash(old);
  const rest = world.ensemble.names.filter((name) => name !== old);
  expect(world.ensemble.settle(10_000, rest)).toBe(true);
  const lines = world.ask(server, "mntr").split("\n");
  const metrics = new Map(lines.map((line) => line.split("\t") as [string, string]));
  const numberOf = (key: string): number => Number(metrics.get(`zk_${key}`));
  expect(numberOf("packets_received")).toBe(1);
  expect(numberOf("uptime")).toBeLessThan(5000);
  expect(numberOf("cnt_readlatency")).toBe(20);
  expect([numberOf("looking_count"), numberOf("cnt_unavailable_time")]).toEqual([2, 2]);
  const leads = metrics.get("zk_server_state") === "leader";
  expect([numberOf("cnt_leader_unavailable_time"), numberOf("diff_count")]).toEqual(leads ? [1, 1] : [0, 0]);
});

test("ensemble: four-letter words report each server's role", () => {
  const world = new World({}, 1);
  const modes = world.ensemble.names.map((name) => /Mode: (.*)/.exec(world.ask(name, "srvr"))![1]);
  expect(modes.filter((mode) => mode === "leader").length).toBe(1);
  expect(modes.filter((mode) => mode === "follower").length).toBe(2);
  expect(modes[3]).toBe("observer");
  const metrics = world.ask(world.leader, "mntr");
  expect(metrics).toMatch(/zk_synced_followers\t2\n[^]*zk_synced_observers\t1\n/);
  expect(world.ask(world.leader, "conf")).toContain("membership: \nserver.1=");
});

test("ensemble: a leader without TTL support sees TTL nodes as ephemerals, but does not delete them", () => {
  const world = new World();
  const restart = (extendedTypesEnabled: boolean): void => {
    world.extendedTypesEnabled = extendedTypesEnabled;
    for (const name of world.ensemble.names) world.ensemble.crash(name);
    world.ensemble.start();
    expect(world.ensemble.settle(10_000)).toBe(true);
  };
  restart(true);
  const client = world.connect(world.leader);
  client.call({ op: "create", path: "/ttl", mode: "persistentWithTtl", ttl: 1e9 });
  client.call({ op: "create", path: "/mine", mode: "ephemeral" });
  world.pass(100);
  expect(world.ephemeralsEverywhere()).toEqual([1, 1, 1]);
  restart(false);
  // The session is over by then.
  world.pass(60_000);
  expect(world.ephemeralsEverywhere()).toEqual([1, 1, 1]);
  restart(true);
  expect(world.ephemeralsEverywhere()).toEqual([0, 0, 0]);
  world.connect(world.leader).call({ op: "create", path: "/ttl" }, Code.NODEEXISTS);
});
