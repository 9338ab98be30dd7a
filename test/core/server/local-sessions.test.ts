import { expect, test } from "vitest";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { CreateMode } from "../../../core/protocol/requests.ts";
import { createOp, RawClient } from "../../support/raw-client.ts";
import { ScriptedLeader, ScriptedServer } from "../../support/scripted-server.ts";

const LOCAL = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true };
const EPHEMERAL = CreateMode.ephemeral;

function leaderOf(): ScriptedLeader {
  return new ScriptedLeader({ ensemble: { ...DEFAULT_ENSEMBLE_CONFIG, ...LOCAL } });
}
function follower(upgrading = true, leader = leaderOf()): ScriptedServer {
  const ensemble = { ...LOCAL, localSessionsUpgradingEnabled: upgrading };
  return new ScriptedServer({ mode: "follower", leader, ensemble });
}
function followerWithClient(options = {}, upgrading = true) {
  const server = follower(upgrading);
  return { server, client: new RawClient(server.bench, options) };
}

test("local sessions: creating one logs no txn, and other servers do not know it", () => {
  const { server, client } = followerWithClient({ timeout: 7000 });
  expect(client.welcome).toMatchObject({ timeOut: 7000, readOnly: false });
  expect(client.ping().err).toBe(0);
  expect(server.leader!.proposals).toEqual([]);
  expect([server.state.sessions.size, server.state.sessions.local.size]).toEqual([0, 1]);
  expect(server.state.sessions.takeTouched()).toEqual([]);
});

test("local sessions: writes are forwarded, and the leader accepts them without knowing the session", () => {
  const { server, client } = followerWithClient();
  expect([client.created("/a"), client.setData("/a", "1").err, client.delete("/a").err]).toEqual(["/a", 0, 0]);
  expect(server.leader!.state.sessions.size).toBe(0);
});

test("local sessions: one expires on its own server, which closes its connection", () => {
  const { server, client } = followerWithClient({ timeout: 7000 });
  server.bench.pass(6000);
  client.ping();
  client.peer.stopReading();
  server.bench.pass(11_000);
  expect([client.closed, server.state.sessions.local.size, server.port.deadline()]).toEqual([true, 0, Infinity]);
  // By now it is a session like any other that is not known here.
  client.resume();
  expect(server.asked).toMatchObject([{ session: client.session }]);
});

test("local sessions: one can be resumed only on its own server, without asking the leader", () => {
  const leader = leaderOf();
  const [here, there] = [follower(true, leader), follower(true, leader)];
  const client = new RawClient(here.bench);
  client.peer.cut();
  expect(client.resume().welcome).toMatchObject({ sessionId: client.session });
  expect(here.asked).toEqual([]);
  const elsewhere = new RawClient(there.bench, { sessionId: client.session, passwd: client.welcome!.passwd });
  const [question] = there.asked;
  expect(leader.state.sessions.reopen(question!.session, question!.timeout, there, 0)).toBe(false);
  there.act((cx) => question!.answer(cx, false));
  expect(elsewhere.closed).toBe(true);
});

test("local sessions: the first ephemeral create upgrades the session, with a createSession of cxid 0 and the same id", () => {
  const { server, client } = followerWithClient();
  server.slow = true;
  client.sendCreate("/e", "", EPHEMERAL);
  expect(server.outstanding).toMatchObject([
    { session: client.session, xid: 0, type: OpCode.createSession, origin: undefined },
    { session: client.session, xid: 1, type: OpCode.create },
  ]);
  server.commitAll();
  expect(client.take()).toMatchObject([{ xid: 1, err: 0 }]);
  const { leader, state } = server;
  expect(leader!.state.tree.ephemeralsOf(client.session)).toEqual(["/e"]);
  expect([...leader!.state.sessions.committed()]).toEqual([[client.session, 10_000]]);
  expect([state.sessions.size, state.sessions.local.size]).toEqual([1, 0]);
  server.slow = false;
  client.created("/f", "", EPHEMERAL);
  expect(leader!.proposals.length).toBe(3);
});

test("local sessions: an ephemeral create inside a multi also upgrades the session", () => {
  const { server, client } = followerWithClient();
  expect(client.multi([createOp("/e", EPHEMERAL)]).results).toMatchObject([{ type: OpCode.create, path: "/e" }]);
  expect(server.leader!.state.tree.ephemeralsOf(client.session)).toEqual(["/e"]);
});

test("local sessions: during an upgrade, the session neither expires locally nor is dropped when its client disconnects", () => {
  const { server, client } = followerWithClient({ timeout: 7000 });
  server.slow = true;
  client.sendCreate("/e", "", EPHEMERAL);
  client.peer.cut();
  server.bench.pass(60_000);
  server.commitAll();
  const { leader } = server;
  expect(leader!.state.sessions.isLive(client.session)).toBe(true);
  expect(server.state.sessions.isLive(client.session)).toBe(true);
  const again = client.resume();
  const [question] = server.asked;
  expect(leader!.state.sessions.reopen(question!.session, question!.timeout, server, 0)).toBe(true);
  server.act((cx) => question!.answer(cx, true));
  expect(again.closed).toBe(false);
});

test("local sessions: with upgrading off, an ephemeral create is refused in order and the session stays local", () => {
  const { server, client } = followerWithClient({}, false);
  server.slow = true;
  client.sendCreate("/a");
  client.sendCreate("/e", "", EPHEMERAL);
  expect(client.take()).toEqual([]);
  server.commitAll();
  expect(client.take()).toMatchObject([
    { xid: 1, err: 0 },
    { xid: 2, err: Code.EPHEMERALONLOCALSESSION },
  ]);
  expect(() => client.multi([createOp("/e", EPHEMERAL)])).not.toThrow();
  expect(server.leader!.proposals.length).toBe(1);
  expect(server.state.sessions.local.size).toBe(1);
});

test("local sessions: close waits for pending writes, replies, closes the connection and logs no txn", () => {
  const { server, client } = followerWithClient();
  server.slow = true;
  client.sendCreate("/a");
  client.send(OpCode.closeSession);
  client.sendCreate("/late");
  expect([client.closed, server.outstanding.length]).toEqual([false, 1]);
  server.commitAll();
  expect(client.take()).toMatchObject([
    { xid: 1, err: 0 },
    { xid: 2, err: 0 },
  ]);
  expect([client.closed, server.state.sessions.local.size, server.state.stats.inProcess]).toEqual([true, 0, 0]);
  expect(server.leader!.proposals.length).toBe(1);
});

test("local sessions: on the leader, they write, upgrade and close as on a learner", () => {
  const server = new ScriptedServer({ mode: "leader", ensemble: LOCAL });
  const client = new RawClient(server.bench);
  expect(client.created("/a")).toBe("/a");
  expect(server.state.sessions.size).toBe(0);
  client.created("/e", "", EPHEMERAL);
  expect(server.state.sessions.get(client.session)).toMatchObject({ committed: true, local: false });
  client.closeSession();
  expect(server.state.tree.ephemeralCount).toBe(0);
  const other = new RawClient(server.bench);
  other.closeSession();
  expect([other.closed, server.state.sessions.local.size]).toEqual([true, 0]);
});

test("local sessions: the leader refuses unknown sessions with its own server id, and ephemerals of any unknown session", () => {
  const leader = leaderOf();
  const server = new ScriptedServer({ mode: "follower", leader, ensemble: LOCAL, config: { serverId: 9 } });
  expect(new RawClient(server.bench).create("/a").err).toBe(Code.SESSIONEXPIRED);
  const other = follower(true, leader);
  const client = new RawClient(other.bench);
  // As if the upgrade had been lost on the way.
  other.state.sessions.upgrade(client.session, 0);
  expect(client.create("/e", "", EPHEMERAL).err).toBe(Code.SESSIONEXPIRED);
  expect(client.create("/a").err).toBe(0);
});

test("local sessions: they end when their server stops leading or following", () => {
  const { server, client } = followerWithClient();
  server.become("leader");
  expect([client.closed, server.state.sessions.local.size]).toEqual([true, 0]);
});
