import { beforeEach, expect, test } from "vitest";
import type { Address } from "../../../core/actor.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { Calls } from "../../../core/client/calls.ts";
import { create, exists, getData, remove, setData } from "../../../core/client/operations.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { writeStat } from "../../../core/protocol/data.ts";
import { Xids } from "../../../core/protocol/headers.ts";
import type { Writer } from "../../../core/jute/writer.ts";
import { ascii, joined } from "../../support/bytes.ts";
import {
  ClientBench,
  connectedBench,
  connectResponse,
  notification,
  PASSWORD,
  reply,
  SESSION,
  STAT,
} from "../../support/client-bench.ts";
import { frame } from "../../support/raw-client.ts";

const nodeData = (w: Writer): void => {
  w.buffer(ascii("hi"));
  writeStat(w, STAT);
};
const THREE = ["a:1", "b:2", "c:3"] as Address[];

/** Connected, with a session timeout of 9000 ms. */
let bench: ClientBench;
beforeEach(() => void (bench = connectedBench()));

test("client: the first handshake requests a new session and adopts the server's id and timeout", () => {
  bench = new ClientBench();
  expect([bench.peer.server, bench.client.server]).toEqual(["a:2181", undefined]);
  const request = bench.establish({ timeOut: 6000 });
  expect(request).toMatchObject({ sessionId: 0n, lastZxidSeen: 0, timeOut: 9000, readOnly: false, hasReadOnly: true });
  expect(request.passwd).toEqual(new Uint8Array(16));
  expect(bench.states).toEqual(["connected"]);
  expect(bench.client.session).toEqual({ id: SESSION, password: PASSWORD });
  expect(bench.client.sessionTimeout).toBe(6000);
});

test("client: only the handshake is sent until the server answers it", () => {
  bench = new ClientBench();
  const early = bench.call(getData("/early"));
  bench.connected();
  bench.call(getData("/late"));
  expect(bench.requests()).toEqual([]);
  bench.deliver(connectResponse({}));
  expect(bench.requests().map((request) => [request.xid, request.body.string()])).toEqual([
    [1, "/early"],
    [2, "/late"],
  ]);
  expect(early.settled).toBe(false);
});

test("client: changing a buffer after the call does not change the data that is sent", () => {
  bench = new ClientBench();
  const data = ascii("before");
  bench.call(setData("/a", data));
  data.fill(0);
  bench.establish();
  const { body } = bench.request();
  expect([body.string(), body.buffer()]).toEqual(["/a", ascii("before")]);
});

test("client: replies are decoded wherever the stream is split", () => {
  const stream = joined(
    reply(1, 7, 0, nodeData),
    reply(2, 8, Code.NONODE),
    notification("nodeCreated", "/x"),
    reply(3, 9),
  );
  for (let cut = 0; cut <= stream.length; cut++) {
    bench = connectedBench();
    const calls = [bench.call(getData("/a")), bench.call(getData("/b")), bench.call(remove("/c"))];
    bench.deliver(stream.subarray(0, cut));
    bench.deliver(stream.subarray(cut));
    expect(calls.map((call) => call.settled)).toEqual([true, true, true]);
    expect(calls[0]!.value).toEqual({ data: ascii("hi"), stat: STAT });
    expect(calls[1]!.error).toMatchObject({ code: "NONODE", path: "/b", outcomeUnknown: false });
    expect(bench.client.lastZxidSeen).toBe(9);
  }
});

test("client: replies that arrive byte by byte are decoded correctly", () => {
  bench = new ClientBench();
  bench.connected();
  for (const byte of connectResponse({})) bench.deliver(Uint8Array.of(byte));
  const call = bench.call(getData("/a"));
  for (const byte of reply(1, 7, 0, nodeData)) bench.deliver(Uint8Array.of(byte));
  expect(call.value).toEqual({ data: ascii("hi"), stat: STAT });
});

test("client: an out-of-order reply closes the connection, and pending calls have an unknown outcome", () => {
  const first = bench.call(create("/a"));
  const second = bench.call(create("/b"));
  const replies = [reply(2, 5, 0, (w) => w.string("/b")), reply(1, 6, 0, (w) => w.string("/a"))];
  bench.deliver(joined(...replies, notification("nodeCreated", "/a", 6)));
  expect(bench.peer.closed).toBe(true);
  for (const call of [first, second])
    expect(call.error).toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: true });
  expect(bench.states).toEqual(["connected", "connecting"]);
  expect(bench.client.lastZxidSeen).toBe(0);
});

test.each([
  ["shorter than its header", frame((w) => w.int(1))],
  ["that is a ping reply cut short", frame((w) => w.int(Xids.ping))],
  ["that is a notification without a path", notification("nodeCreated", null as never)],
  ["of a negative length", Uint8Array.of(0xff, 0xff, 0xff, 0xff)],
  ["of a length beyond the bound", Uint8Array.of(0x7f, 0xff, 0xff, 0xff)],
  ["without a body where there must be one", reply(1, 5)],
  ["without a request", reply(9, 5)],
  ["to credentials that were never sent", reply(Xids.auth, 0)],
  ["that is a notification cut short", reply(Xids.notification, -1, 0, (w) => w.int(1))],
])("client: a packet %s closes the connection, and the client keeps running", (_, bytes) => {
  for (const cut of [0, 2]) {
    bench = connectedBench();
    const call = bench.call(getData("/a"));
    bench.deliver(bytes.subarray(0, cut));
    bench.deliver(joined(bytes.subarray(cut), notification("nodeCreated", "/unread", 77)));
    expect([bench.peer.closed, bench.client.lastZxidSeen < 77]).toEqual([true, true]);
    expect(call.settled).toBe(true);
    expect(bench.client.state).toBe("connecting");
    bench.advance(1000);
    bench.establish();
    expect(bench.client.state).toBe("connected");
  }
});

test("client: on connection loss pending calls fail in order, and later calls wait for the next connection", () => {
  bench.call(getData("/a"), "a");
  bench.call(getData("/b"), "b");
  bench.drop();
  const later = bench.call(getData("/c"), "c");
  expect(bench.log).toEqual(["connected", "a: CONNECTIONLOSS", "b: CONNECTIONLOSS", "connecting"]);
  bench.advance(1000);
  const again = bench.establish();
  expect(again).toMatchObject({ sessionId: SESSION });
  expect(again.passwd).toEqual(PASSWORD);
  const request = bench.request();
  expect(request.body.string()).toBe("/c");
  bench.deliver(reply(request.xid, 9, 0, nodeData));
  expect(later.value?.data).toEqual(ascii("hi"));
});

test("client: an unsent call fails as not executed once every server has been tried", () => {
  bench = connectedBench({ servers: THREE });
  bench.drop();
  const call = bench.call(create("/a"));
  // Two attempts without delay, and then one for each server.
  for (let i = 0; i < 5; i++) {
    expect(call.settled).toBe(false);
    bench.advance(1000);
    bench.drop("refused");
  }
  expect(call.error).toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: false, path: "/a" });
  expect(call.error?.message).toMatch(/refused the connection$/);
});

test("client: servers are tried round-robin, in an order that the seed decides", () => {
  const orders = new Set<string>();
  for (let seed = 1; seed <= 40; seed++) {
    bench = new ClientBench({ servers: THREE }, seed);
    for (let i = 0; i < 5; i++) {
      bench.drop("refused");
      bench.advance(1000);
    }
    const order = bench.peers.map((peer) => peer.server);
    expect(order.slice(3)).toEqual(order.slice(0, 3));
    expect(order.slice(0, 3).toSorted((a, b) => (a < b ? -1 : 1))).toEqual(THREE);
    orders.add(order.slice(0, 3).join());
  }
  expect(orders.size).toBe(6);
});

test("client: the reconnect backoff grows until a connection stays up", () => {
  bench = new ClientBench({ connectTimeout: Infinity });
  /** Milliseconds until the next attempt. */
  const wait = (): number => {
    const attempts = bench.peers.length;
    for (let waited = 0; ; waited++) {
      if (bench.peers.length > attempts) return waited;
      bench.advance(1);
    }
  };
  const refused = (): number => {
    bench.drop("refused");
    return wait();
  };
  const waits = Array.from({ length: 100 }, refused);
  for (const [i, waited] of waits.entries()) expect(waited).toBeLessThanOrEqual(Math.min(100 * 2 ** i, 1000));
  expect(waits.reduce((sum, waited) => sum + waited)).toBeGreaterThan(40_000);
  // A server that accepts connections and drops them is not dialled more often.
  const dropped = Array.from({ length: 20 }, () => {
    bench.establish();
    return refused();
  });
  expect(Math.max(...dropped)).toBeGreaterThan(500);
  bench.establish();
  bench.advance(1000);
  expect(refused()).toBeLessThanOrEqual(100);
});

test("client: gives up on an unresponsive server after the session timeout divided by the server count", () => {
  bench = new ClientBench({ servers: THREE });
  bench.advance(2999);
  expect(bench.peer.closed).toBe(false);
  bench.advance(1);
  expect(bench.peers[0]!.closed).toBe(true);
  bench.advance(1000);
  expect(bench.peers.length).toBe(2);
  bench.connected();
  bench.advance(2999);
  expect(bench.peer.closed).toBe(false);
  bench.advance(1);
  expect(bench.peers[1]!.closed).toBe(true);
});

test("client: an idle connection is pinged, and closed after two thirds of the timeout without a reply", () => {
  bench.advance(1999);
  expect(bench.requests()).toEqual([]);
  bench.advance(1);
  expect(bench.requests().map((request) => [request.xid, request.name])).toEqual([[Xids.ping, "ping"]]);
  bench.deliver(reply(Xids.ping, 3));
  bench.advance(5999);
  expect(bench.requests().length).toBe(2);
  expect(bench.client.state).toBe("connected");
  bench.advance(1);
  expect(bench.client.state).toBe("connecting");
  expect(bench.client.lastZxidSeen).toBe(0);
});

test("client: shuts down when a server reports the session as expired", () => {
  bench.call(getData("/a", bench.listener("watch")), "read");
  bench.deliver(reply(1, 4, 0, nodeData));
  bench.drop();
  const waiting = bench.call(create("/b"), "waiting");
  bench.advance(1000);
  bench.establish({ timeOut: 0, sessionId: 0n as SessionId });
  expect(bench.peer.closed).toBe(true);
  expect(waiting.error).toMatchObject({ code: "SESSIONEXPIRED", outcomeUnknown: false });
  expect(bench.call(getData("/a")).error?.code).toBe("SESSIONEXPIRED");
  expect(bench.log).toEqual([
    "connected",
    "read: ok",
    "connecting",
    "waiting: SESSIONEXPIRED",
    "expired",
    "watch: none expired",
  ]);
  expect(bench.client.deadline()).toBe(Infinity);
});

test("client: the session expires locally after four thirds of its timeout without server contact", () => {
  bench.advance(11_999);
  expect(bench.client.state).toBe("connecting");
  bench.advance(1);
  expect(bench.client.state).toBe("expired");
});

test("client: with expireLocally off, only a server can expire the session", () => {
  bench = connectedBench({ expireLocally: false });
  bench.advance(60_000);
  expect(bench.client.state).toBe("connecting");
});

test("client: after a pause longer than the session timeout, the session expires before any reconnect", () => {
  bench.now += 3_600_000;
  bench.run((cx) => bench.client.onDeadline(cx));
  bench.advance(0);
  expect(bench.client.state).toBe("expired");
  expect(bench.peers.length).toBe(1);
});

test("client: resumes another client's session, or is refused for a wrong password", () => {
  const session = { id: SESSION, password: PASSWORD };
  bench = new ClientBench({ session, lastZxidSeen: 77 as Zxid });
  expect(bench.connected()).toMatchObject({ sessionId: SESSION, passwd: PASSWORD, lastZxidSeen: 77 });
  bench.deliver(connectResponse({ timeOut: 0, sessionId: 0n as SessionId }));
  expect(bench.client.state).toBe("expired");
});

test("client: a session that is resumed with another id has expired", () => {
  bench.drop();
  const waiting = bench.call(create("/b"));
  bench.advance(1000);
  bench.establish({ sessionId: SESSION + 1n });
  expect([bench.client.state, bench.client.session.id, bench.peer.closed]).toEqual(["expired", SESSION, true]);
  expect(waiting.error).toMatchObject({ code: "SESSIONEXPIRED", outcomeUnknown: false });
});

test("client: the session of a client that never connected stands for a new session", () => {
  bench = new ClientBench({ session: new ClientBench().client.session });
  bench.establish();
  expect([bench.client.state, bench.client.session.id]).toEqual(["connected", SESSION]);
});

test("client: the next handshake carries the highest zxid seen, including those of notifications", () => {
  bench.call(getData("/a"));
  bench.call(create("/b"));
  bench.deliver(reply(1, 0x5_0000_0002, 0, nodeData));
  bench.deliver(reply(2, 0x5_0000_0003, Code.NODEEXISTS));
  bench.deliver(notification("nodeCreated", "/zzz", 0x5_0000_0009));
  bench.deliver(reply(Xids.ping, 0x5_0000_0008));
  expect(bench.reconnect().lastZxidSeen).toBe(0x5_0000_0009);
});

test("client: shuts down if the first connection times out, and later calls fail with SESSIONEXPIRED", () => {
  bench = new ClientBench({ connectTimeout: 5000 });
  const call = bench.call(getData("/a"));
  bench.advance(4999);
  expect(bench.client.state).toBe("connecting");
  bench.advance(1);
  expect(bench.states).toEqual(["closed"]);
  expect(call.error?.code).toBe("CONNECTIONLOSS");
  // A caller that repeats calls until there is a connection would never end.
  expect(bench.call(getData("/a")).error?.code).toBe("SESSIONEXPIRED");
});

test("client: a request timeout fails that request and closes its connection", () => {
  bench = connectedBench({ requestTimeout: 1000 });
  const first = bench.call(getData("/a"));
  bench.advance(400);
  const second = bench.call(getData("/b"));
  bench.advance(599);
  expect(first.settled).toBe(false);
  bench.advance(1);
  expect(first.error).toMatchObject({ code: "REQUESTTIMEOUT", outcomeUnknown: true });
  expect(first.error?.message).toContain("may have been carried out");
  expect(second.error).toMatchObject({ code: "CONNECTIONLOSS", outcomeUnknown: true });
});

test("client: the request timeout starts when the request is sent, not while it waits for a connection", () => {
  bench = new ClientBench({ requestTimeout: 1000 });
  const call = bench.call(getData("/a"));
  bench.advance(900);
  bench.establish();
  bench.advance(999);
  expect([call.settled, bench.client.state]).toEqual([false, "connected"]);
  bench.advance(1);
  expect(call.error?.code).toBe("REQUESTTIMEOUT");
});

test("client: close finishes earlier calls, then closes the session, and rejects later calls", () => {
  bench.call(getData("/a"), "a");
  bench.close();
  const late = [bench.call(getData("/b")), bench.removeWatches("/b", "any")];
  expect(late.map(({ error }) => error?.code)).toEqual(["SESSIONEXPIRED", "SESSIONEXPIRED"]);
  expect(bench.requests().map((request) => request.name)).toEqual(["getData", "closeSession"]);
  bench.deliver(joined(reply(1, 4, 0, nodeData), reply(2, 5)));
  expect(bench.peer.closed).toBe(true);
  bench.close();
  expect(bench.log).toEqual(["connected", "a: ok", "closed", "close: ok", "close: ok"]);
});

test("client: close during the handshake closes the session that the handshake creates", () => {
  bench = new ClientBench();
  bench.connected();
  const close = bench.close();
  bench.deliver(connectResponse({}));
  const request = bench.request();
  expect(request.name).toBe("closeSession");
  expect(close.settled).toBe(false);
  bench.drop();
  expect(close.settled).toBe(true);
  expect(bench.client.state).toBe("closed");
});

test("client: close does not wait for an unresponsive server or for a connection", () => {
  for (const answersPing of [false, true]) {
    bench = connectedBench();
    const close = bench.close();
    bench.advance(5000);
    if (answersPing) bench.deliver(reply(Xids.ping, 1));
    bench.advance(4000);
    expect(close.settled).toBe(true);
  }
  const alone = new ClientBench();
  expect(alone.close().settled).toBe(true);
  expect(alone.peer.closed).toBe(true);
});

test("client: close does not wait for a read-only server, which cannot close a session", () => {
  bench = new ClientBench({ readOnly: true });
  bench.establish({ readOnly: true });
  const close = bench.close();
  bench.deliver(reply(bench.request().xid, 4, Code.NOTREADONLY));
  expect([close.settled, bench.client.state]).toEqual([true, "closed"]);
});

test("client: a stop request from the hosting process closes the session before the client halts", () => {
  bench.run((cx) => bench.client.onStopRequested(cx));
  expect(bench.request().name).toBe("closeSession");
  expect(bench.halted).toBe(undefined);
  bench.deliver(reply(1, 3));
  expect(bench.halted).toBe(0);
});

test("client: late events of an earlier connection, and all events after the end, change nothing", () => {
  const old = bench.peer;
  bench.drop();
  bench.advance(1000);
  bench.run((cx) => bench.client.onConnected(cx, old.conn));
  bench.establish();
  bench.deliver(reply(9, 5), old);
  for (const event of ["abandon", "abandon", "onStopRequested", "onStarted", "onDeadline"] as const)
    bench.run((cx) => bench.client[event](cx));
  expect(bench.states).toEqual(["connected", "connecting", "connected", "closed"]);
  expect([bench.peer.closed, bench.halted, bench.client.deadline()]).toEqual([true, 0, Infinity]);
});

test("client: a handshake reply that is cut short does not expire the session", () => {
  bench = new ClientBench();
  bench.connected();
  bench.deliver(frame((w) => w.int(0)));
  expect([bench.peer.closed, bench.client.state]).toEqual([true, "connecting"]);
});

test("client: xids wrap around without becoming negative or zero", () => {
  const calls = new Calls(0x7fff_fffd);
  expect([calls.nextXid(), calls.nextXid(), calls.nextXid(), calls.nextXid()]).toEqual([
    0x7fff_fffe, 0x7fff_ffff, 1, 2,
  ]);
});

test("client: a missing node is a normal result for exists, and an error for other calls", () => {
  const found = bench.call(exists("/a"));
  const missing = bench.call(exists("/b"));
  const denied = bench.call(exists("/c", bench.listener()));
  bench.deliver(reply(1, 4, 0, (w) => writeStat(w, STAT)));
  bench.deliver(reply(2, 4, Code.NONODE));
  bench.deliver(reply(3, 4, Code.NOAUTH));
  expect(found.value).toEqual(STAT);
  expect(missing.value).toBe(null);
  expect(denied.error).toMatchObject({ code: "NOAUTH", detail: undefined });
});

test("client: an unknown error code is reported like any other error", () => {
  const call = bench.call(getData("/a"));
  bench.deliver(reply(1, 4, -999));
  expect(call.error).toMatchObject({ code: "code -999", errno: -999 });
});
