import { expect, test } from "vitest";
import type { SessionId } from "../../../core/base/ids.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { publicPassword } from "../../../core/session/password.ts";
import { connectFrame, createBody, RawClient, requestFrame } from "../../support/raw-client.ts";
import { ServerBench, serverWithClient } from "../../support/server-bench.ts";
import { writeSaslRequest } from "../../support/codecs.ts";

const REFUSED = { protocolVersion: 0, timeOut: 0, sessionId: 0n, passwd: new Uint8Array(16) };
const TICK = 3000;

test("sessions: a new session gets an id with the server id, a password and the requested timeout, and takes one zxid", () => {
  const { bench, client } = serverWithClient({}, { timeout: 10_000 });
  expect(client.welcome).toMatchObject({ protocolVersion: 0, timeOut: 10_000, readOnly: false, hasReadOnly: true });
  expect(client.session >> 56n).toBe(1n);
  expect(client.welcome!.passwd).toHaveLength(16);
  expect(client.ping()).toMatchObject({ xid: -2, zxid: 1, err: 0 });
  expect(new RawClient(bench).session).toBe((client.session + 1n) as SessionId);
});

test("sessions: the timeout is clamped to the server's minimum and maximum", () => {
  const bench = new ServerBench({ minSessionTimeout: 4000, maxSessionTimeout: 20_000 });
  const negotiated = [-5, 0, 1, 4000, 12_345, 20_000, 20_001, 0x7fff_ffff].map(
    (timeout) => new RawClient(bench, { timeout }).welcome!.timeOut,
  );
  expect(negotiated).toEqual([4000, 4000, 4000, 4000, 12_345, 20_000, 20_000, 20_000]);
});

test("sessions: a null password is accepted for a new session", () => {
  expect(new RawClient(new ServerBench(), { passwd: null }).welcome!.timeOut).toBe(10_000);
});

test("a client whose connect request lacks the readOnly byte is answered without it", () => {
  const bench = new ServerBench();
  const peer = bench.accept();
  peer.send(connectFrame({ readOnlyByte: false }));
  expect(peer.takeFrames()[0]!.length).toBe(36);
  const refused = bench.accept();
  refused.send(connectFrame({ readOnlyByte: false, sessionId: 5n as SessionId }));
  expect(refused.takeFrames()[0]!.length).toBe(36);
  const other = bench.accept();
  other.send(connectFrame());
  expect(other.takeFrames()[0]!.length).toBe(37);
});

test("sessions: a session is resumed with its password, and takes the newly requested timeout", () => {
  const { bench, client: first } = serverWithClient({}, { timeout: 20_000 });
  first.peer.cut();
  const second = first.resume({ timeout: 7000 });
  expect(second.welcome).toMatchObject({ timeOut: 7000, sessionId: first.session, passwd: first.welcome!.passwd });
  expect(second.ping().zxid).toBe(1);
  bench.pass(7000 + TICK);
  expect(second.closed).toBe(true);
  expect(first.resume().welcome!.timeOut).toBe(0);
});

test("resuming a session on a second connection closes the first connection", () => {
  const { client: first } = serverWithClient();
  const second = first.resume();
  expect(first.closed).toBe(true);
  expect(first.take()).toEqual([]);
  expect(second.ping().err).toBe(0);
  expect([first.resume().closed, second.closed]).toEqual([false, true]);
});

test("sessions: a wrong password is answered like an unknown session, and leaves the session's connection alone", () => {
  const { client: rightful } = serverWithClient();
  for (const passwd of [new Uint8Array(16), new Uint8Array(3), null, publicPassword(rightful.session)]) {
    const impostor = rightful.resume({ passwd });
    expect(impostor.welcome).toMatchObject(REFUSED);
    expect(impostor.closed).toBe(true);
  }
  expect([rightful.closed, rightful.ping().err]).toEqual([false, 0]);
  expect(rightful.resume().welcome!.timeOut).toBe(10_000);
});

test("an unknown session is refused, whatever its password", () => {
  const sessionId = 0x1234n as SessionId;
  const client = new RawClient(new ServerBench(), { sessionId, passwd: publicPassword(sessionId) });
  expect(client.welcome).toMatchObject(REFUSED);
  expect(client.closed).toBe(true);
});

test("sessions: a client that has seen a later zxid than the server is disconnected; an equal one is not", () => {
  const { bench, client } = serverWithClient();
  for (const lastZxidSeen of [2, 2 ** 32, 2 ** 53, 2 ** 63 - 1025]) {
    const ahead = new RawClient(bench, { lastZxidSeen });
    expect(ahead.welcome).toBeUndefined();
    expect(ahead.closed).toBe(true);
  }
  expect(new RawClient(bench, { lastZxidSeen: 1 }).welcome!.timeOut).toBe(10_000);
  expect(new RawClient(bench, { lastZxidSeen: -1 }).welcome!.timeOut).toBe(10_000);
  // The refusal came before the session was looked at.
  client.resume({ lastZxidSeen: 1000 });
  expect(client.closed).toBe(false);
});

test("sessions: a session expires no earlier than its timeout and at most a tick later, and its ephemerals are deleted", () => {
  const { bench, client: watcher } = serverWithClient({}, { timeout: 60_000 });
  const client = new RawClient(bench, { timeout: 6000 });
  client.created("/mine", "", 1);
  watcher.exists("/mine", true);
  client.peer.cut();
  bench.pass(5999);
  expect(bench.state.sessions.get(client.session)).toBeDefined();
  bench.pass(TICK + 1);
  expect(bench.state.sessions.get(client.session)).toBeUndefined();
  expect(watcher.takeEvents()).toMatchObject([{ type: 2, path: "/mine" }]);
  expect(client.resume().welcome!.timeOut).toBe(0);
});

test("sessions: when a connected session expires, its connection is closed without a message", () => {
  const { bench, client } = serverWithClient({}, { timeout: 6000 });
  bench.pass(6000 + TICK);
  expect(client.closed).toBe(true);
  expect(client.take()).toEqual([]);
});

test("pings keep a session alive", () => {
  const { bench, client } = serverWithClient({}, { timeout: 6000 });
  client.created("/mine", "", 1);
  for (let i = 0; i < 20; i++) {
    bench.pass(3000);
    expect(client.ping().err).toBe(0);
  }
  expect(client.stat("/mine")!.ephemeralOwner).toBe(client.session);
});

test("SASL packets alone do not keep a session alive", () => {
  const { bench, client } = serverWithClient({}, { timeout: 6000 });
  for (let i = 0; i < 4 && !client.closed; i++) {
    client.send(OpCode.sasl, (w) => writeSaslRequest(w, { token: new Uint8Array(0) }));
    bench.pass(TICK);
  }
  expect(client.closed).toBe(true);
  expect(client.resume().welcome).toMatchObject(REFUSED);
});

test("sessions: a request that arrives more slowly than the session timeout is still served", () => {
  const { bench, client } = serverWithClient({}, { timeout: 6000 });
  for (const byte of requestFrame(1, OpCode.create, createBody("/slow"))) {
    client.peer.send(new Uint8Array([byte]));
    bench.pass(TICK);
  }
  expect(client.stat("/slow")).toBeDefined();
});

test("sessions: closeSession replies, deletes the ephemerals and closes the connection, and the session cannot be resumed", () => {
  const { bench, client: watcher } = serverWithClient();
  const client = new RawClient(bench);
  client.created("/a", "", 1);
  client.created("/b", "", 1);
  watcher.getChildren("/", true);
  expect(client.closeSession()).toMatchObject({ err: 0, zxid: 5, body: new Uint8Array(0) });
  expect(client.closed).toBe(true);
  expect(watcher.takeEvents()).toMatchObject([{ type: 4, path: "/" }]);
  expect(watcher.children("/")).toEqual(["zookeeper"]);
  expect(client.resume().welcome!.timeOut).toBe(0);
});

test("requests that a client sends after closeSession are dropped", () => {
  const { bench, client } = serverWithClient();
  bench.diskHeld = true;
  const create = client.send(OpCode.create);
  const close = client.send(OpCode.closeSession);
  for (const type of [OpCode.ping, OpCode.create, 999, OpCode.auth, OpCode.sasl]) client.send(type);
  bench.releaseDisk();
  expect(client.take()).toMatchObject([
    { xid: create, err: -5 },
    { xid: close, err: 0 },
  ]);
  expect(client.closed).toBe(true);
});

test("a client may pipeline requests behind its connect request", () => {
  const bench = new ServerBench();
  const peer = bench.accept();
  peer.send(new Uint8Array([...connectFrame(), ...requestFrame(1, OpCode.ping), ...requestFrame(2, OpCode.whoAmI)]));
  expect(peer.takeFrames().length).toBe(3);
});

test("sessions: a session whose client disconnects before it is durable is still created, and later expires", () => {
  const bench = new ServerBench();
  bench.diskHeld = true;
  const peer = bench.accept();
  peer.send(connectFrame({ timeout: 6000 }));
  peer.cut();
  bench.releaseDisk();
  expect(bench.state.sessions.size).toBe(1);
  bench.pass(6000 + TICK);
  expect(bench.state.sessions.size).toBe(0);
});

test("sessions survive a restart with a full fresh timeout", () => {
  const { bench, client } = serverWithClient({}, { timeout: 6000 });
  client.created("/mine", "", 1);
  bench.pass(5000);
  bench.crashAndRestart();
  bench.pass(5999);
  const again = client.resume({ timeout: 6000 });
  expect(again.welcome!.timeOut).toBe(6000);
  expect(again.stat("/mine")!.ephemeralOwner).toBe(client.session);
});

test("sessions: no session is granted before recovery has finished", () => {
  const bench = new ServerBench({}, { asleep: true });
  bench.diskHeld = true;
  bench.start();
  const early = bench.accept();
  early.send(connectFrame());
  expect(early.closed).toBe(true);
  expect(early.takeBytes().length).toBe(0);
  bench.releaseDisk();
  expect(new RawClient(bench).welcome!.timeOut).toBe(10_000);
});
