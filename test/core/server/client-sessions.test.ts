import { expect, test } from "vitest";
import type { SessionId } from "../../../core/base/ids.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { readConnectResponse } from "../../../core/protocol/headers.ts";
import type { ConnectResponse } from "../../../core/protocol/headers.ts";
import type { MultiOp } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { CreateMode } from "../../../core/protocol/requests.ts";
import { publicPassword } from "../../../core/session/password.ts";
import type { ConnectOptions } from "../../support/raw-client.ts";
import { connectFrame, RawClient, requestFrame } from "../../support/raw-client.ts";
import { ScriptedLeader, ScriptedServer } from "../../support/scripted-server.ts";
import type { ScriptedOptions } from "../../support/scripted-server.ts";
import type { Peer } from "../../support/server-bench.ts";

const EXPIRED = { timeOut: 0, sessionId: 0n };
const EPHEMERAL = CreateMode.ephemeral;

function follower(options: Partial<ScriptedOptions> = {}, leader = new ScriptedLeader()): ScriptedServer {
  return new ScriptedServer({ mode: "follower", leader, ...options });
}
/** A client whose connect request is not answered at once. */
function comingBack(server: ScriptedServer, session: SessionId, options: ConnectOptions = {}): Peer {
  const peer = server.bench.accept();
  peer.send(connectFrame({ sessionId: session, passwd: publicPassword(session), timeout: 9000, ...options }));
  return peer;
}
function welcomeOf(peer: Peer): ConnectResponse | undefined {
  const [first] = peer.takeFrames();
  return first === undefined ? undefined : readConnectResponse(new Reader(first));
}
function answer(server: ScriptedServer, valid: boolean, which = 0): void {
  const [question] = server.asked.splice(which, 1);
  server.act((cx) => question!.answer(cx, valid));
}

test("sessions: a new session on a learner has the learner's server id, and is confirmed once its txn commits there", () => {
  const server = follower();
  server.slow = true;
  const peer = server.bench.accept();
  peer.send(connectFrame());
  expect(peer.takeFrames()).toEqual([]);
  expect(server.outstanding.map(({ type }) => type)).toEqual([OpCode.createSession]);
  server.commitAll();
  const welcome = welcomeOf(peer)!;
  expect(welcome).toMatchObject({ timeOut: 10_000, readOnly: false, passwd: publicPassword(welcome.sessionId) });
  expect(server.state.sessions.isOfThisServer(welcome.sessionId)).toBe(true);
  expect([...server.state.sessions.committed()]).toEqual([[welcome.sessionId, 10_000]]);
  expect(server.state.sessions.takeTouched()).toEqual([{ id: welcome.sessionId, timeout: 10_000 }]);
  expect(server.leader!.state.sessions.get(welcome.sessionId)).toMatchObject({ owner: server, committed: true });
});

test("sessions: a learner revalidates a resumed session with the leader, even one that it does not know", () => {
  const server = follower();
  const session = 0x0300_0000_0000_0007n as SessionId;
  const peer = comingBack(server, session);
  expect(server.asked).toMatchObject([{ session, timeout: 9000 }]);
  // It may say more at once, and is heard in its turn.
  peer.send(requestFrame(1, OpCode.ping));
  expect(peer.takeFrames()).toEqual([]);
  answer(server, true);
  const [welcome, pong] = peer.takeFrames();
  expect(readConnectResponse(new Reader(welcome!))).toMatchObject({ sessionId: session, timeOut: 9000 });
  expect(pong!.length).toBe(16);
  expect(server.state.sessions.takeTouched()).toEqual([{ id: session, timeout: 9000 }]);
});

test("sessions: a session that the leader does not know is reported as expired", () => {
  const server = follower();
  const peer = comingBack(server, 7n as SessionId);
  answer(server, false);
  expect(welcomeOf(peer)).toMatchObject(EXPIRED);
  expect(peer.closed).toBe(true);
  expect(server.state.sessions.get(7n as SessionId)).toBeUndefined();
});

test("sessions: a learner refuses a wrong password only once its leader is confirmed, and names no session to it", () => {
  const server = follower();
  const peer = comingBack(server, 7n as SessionId, { passwd: new Uint8Array(16) });
  expect(peer.takeBytes().length).toBe(0);
  expect(server.asked.map(({ session }) => session)).toEqual([0n]);
  answer(server, true);
  expect(welcomeOf(peer)).toMatchObject(EXPIRED);
});

test("sessions: a client that disconnects before its connect response leaves no state", () => {
  const server = follower();
  const { bench, state, port } = server;
  for (const valid of [true, false]) {
    const peer = comingBack(server, 7n as SessionId);
    peer.cut();
    answer(server, valid);
    expect(peer.takeBytes().length).toBe(0);
  }
  expect([bench.openPeers, [...port.links()].length, state.stats.inProcess, port.deadline()]).toEqual([
    0,
    0,
    0,
    Infinity,
  ]);
  expect([state.sessions.size, state.sessions.takeTouched()]).toEqual([0, []]);
  // And the session can still be had.
  const again = comingBack(server, 7n as SessionId);
  answer(server, true);
  expect(welcomeOf(again)).toMatchObject({ timeOut: 9000 });
});

test("sessions: if two connections resume the same session, the later one gets it in any order of events", () => {
  const server = follower();
  const first = comingBack(server, 7n as SessionId);
  const second = comingBack(server, 7n as SessionId, { timeout: 8000 });
  expect(first.closed).toBe(true);
  answer(server, true);
  expect(welcomeOf(second)).toBeUndefined();
  answer(server, true);
  expect([welcomeOf(first), welcomeOf(second)!.timeOut]).toEqual([undefined, 8000]);
  expect(second.closed).toBe(false);
});

test("sessions: a client that is resuming a session is refused once if that session closes meanwhile", () => {
  const leader = new ScriptedLeader();
  const [here, there] = [follower({}, leader), follower({ config: { serverId: 2 } }, leader)];
  const client = new RawClient(there.bench);
  const peer = comingBack(here, client.session);
  client.closeSession();
  here.act((cx) => here.hear(cx, leader.proposals.at(-1)!));
  expect(peer.closed).toBe(true);
  // The length, the protocol's version, and a timeout of 0.
  expect([...peer.takeBytes().subarray(0, 12)]).toEqual([0, 0, 0, 37, 0, 0, 0, 0, 0, 0, 0, 0]);
  answer(here, false);
  expect(peer.takeBytes().length).toBe(0);
});

test("sessions: a connect request that is never answered times out like any connection without a session", () => {
  const server = follower();
  const peer = comingBack(server, 7n as SessionId);
  server.bench.pass(20_001);
  expect(peer.closed).toBe(true);
  answer(server, true);
  expect(server.port.deadline()).toBe(Infinity);
});

test("sessions: a server's role change closes only the connections that have or await a session", () => {
  const server = follower();
  const client = new RawClient(server.bench);
  server.slow = true;
  client.sendCreate("/a");
  client.send(OpCode.ping);
  const waiting = comingBack(server, 7n as SessionId);
  const opening = server.bench.accept();
  opening.send(connectFrame());
  const silent = server.bench.accept();
  const [question] = server.asked;
  server.become("observer");
  expect([client.closed, waiting.closed, opening.closed, silent.closed]).toEqual([true, true, true, false]);
  expect([server.state.stats.inProcess, [...server.port.links()].length]).toEqual([0, 1]);
  server.act((cx) => question!.answer(cx, true));
  expect(client.take()).toEqual([]);
  // The session outlives its server's role: it was committed.
  expect(server.state.sessions.isLive(client.session)).toBe(true);
  server.slow = false;
  silent.send(connectFrame());
  expect(welcomeOf(silent)!.timeOut).toBe(10_000);
});

test("sessions: no session is granted during a role change", () => {
  const server = follower();
  server.act((cx) => server.port.unserve(cx));
  server.serving = false;
  const peer = server.bench.accept();
  peer.send(connectFrame());
  expect([peer.closed, peer.takeBytes().length]).toEqual([true, 0]);
});

test("sessions: after a session moves between learners, a write on the old connection closes it without a reply", () => {
  const leader = new ScriptedLeader();
  const [here, there] = [follower({}, leader), follower({ config: { serverId: 2 } }, leader)];
  const client = new RawClient(here.bench);
  client.created("/mine", "", EPHEMERAL);
  const moved = comingBack(there, client.session);
  there.asked.pop()!;
  there.act((cx) => leader.state.sessions.reopen(client.session, 9000, there, cx.now));
  expect(moved.closed).toBe(false);
  client.sendCreate("/late");
  expect([client.closed, client.take()]).toEqual([true, []]);
  expect(leader.state.tree.find("/late")).toBe(-1);
  expect(leader.state.tree.ephemeralsOf(client.session)).toEqual(["/mine"]);
});

test("sessions: a multi on the old connection of a moved session also closes that connection", () => {
  const leader = new ScriptedLeader();
  const server = follower({}, leader);
  const client = new RawClient(server.bench);
  leader.state.sessions.setOwner(client.session, "elsewhere");
  expect(() => client.multi([{ type: OpCode.delete, request: { path: "/a", version: -1 } }])).toThrow("closed");
});

test("sessions: the leader takes ownership of a session resumed on it immediately", () => {
  const server = new ScriptedServer({ mode: "leader" });
  const client = new RawClient(server.bench);
  client.peer.cut();
  server.state.sessions.setOwner(client.session, "a learner");
  const again = client.resume();
  expect(again.welcome).toMatchObject({ sessionId: client.session });
  expect(again.create("/a").err).toBe(0);
});

test("sessions: a closeSession through another server closes the session's connection on this one", () => {
  const leader = new ScriptedLeader();
  const [here, there] = [follower({}, leader), follower({ config: { serverId: 2 } }, leader)];
  const client = new RawClient(here.bench);
  comingBack(there, client.session);
  answer(there, true);
  const elsewhere = [...there.port.links()][0]!;
  expect(elsewhere.session).toBe(client.session);
  client.closeSession();
  there.act((cx) => there.hear(cx, leader.proposals.at(-1)!));
  expect(elsewhere.phase).toBe("closing");
});

test("sessions: a learner ignores requests after closeSession, and sends its reply before closing", () => {
  const server = follower();
  const client = new RawClient(server.bench);
  server.slow = true;
  const xid = client.send(OpCode.closeSession);
  client.sendCreate("/late");
  expect(server.outstanding).toMatchObject([{ type: OpCode.closeSession }]);
  server.commitAll();
  expect(client.take()).toMatchObject([{ xid, err: 0 }]);
  expect(client.closed).toBe(true);
  expect(server.leader!.state.tree.find("/late")).toBe(-1);
});

test("sessions: on a learner, each kind of create in a multi gets the matching result type", () => {
  const server = follower();
  const client = new RawClient(server.bench);
  const request = { path: "/a", data: null, acl: OPEN_ACL_UNSAFE, flags: 0 };
  const ops: MultiOp[] = [
    { type: OpCode.create, request },
    { type: OpCode.create2, request: { ...request, path: "/b" } },
    { type: OpCode.createContainer, request: { ...request, path: "/c", flags: CreateMode.container } },
    { type: OpCode.setData, request: { path: "/a", data: null, version: 0 } },
    { type: OpCode.check, request: { path: "/b", version: 0 } },
    { type: OpCode.delete, request: { path: "/a", version: 1 } },
  ];
  const { results } = client.multi(ops);
  expect(results).toMatchObject([
    { type: OpCode.create, path: "/a" },
    { type: OpCode.create2, path: "/b", stat: { czxid: 2 } },
    { type: OpCode.create2, path: "/c", stat: { czxid: 2 } },
    { type: OpCode.setData, stat: { version: 1 } },
    { type: OpCode.check },
    { type: OpCode.delete },
  ]);
});

test("sessions: the learners' trees match the leader's, whichever server received the writes", () => {
  const leader = new ScriptedLeader();
  const server = follower({}, leader);
  const client = new RawClient(server.bench);
  client.created("/e", "1", EPHEMERAL);
  client.created("/s-", "2", CreateMode.persistentSequential);
  client.setData("/e", "3");
  expect(client.delete("/missing").err).toBe(Code.NONODE);
  client.closeSession();
  expect(server.state.tree.treeDigest.to53()).toBe(leader.state.tree.treeDigest.to53());
  expect([...server.state.sessions.committed()]).toEqual([...leader.state.sessions.committed()]);
  expect(server.state.tree.lastProcessedZxid).toBe(leader.state.tree.lastProcessedZxid);
});
