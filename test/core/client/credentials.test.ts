import { expect, test } from "vitest";
import type { Address } from "../../../core/actor.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import { create, getData } from "../../../core/client/operations.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { readAuthPacket, Xids } from "../../../core/protocol/headers.ts";
import { ascii, joined } from "../../support/bytes.ts";
import { ClientBench, connectedBench, reply, SESSION } from "../../support/client-bench.ts";

test("client: credentials are sent on every connection, in order, before watches and requests", () => {
  const bench = new ClientBench({ credentials: [{ scheme: "digest", auth: ascii("a:1") }] });
  const second = bench.addCredentials("digest", "b:2");
  bench.call(getData("/x"));
  bench.establish();
  const requests = bench.requests();
  expect(requests.map((request) => [request.name, request.xid])).toEqual([
    ["auth", Xids.auth],
    ["auth", Xids.auth],
    ["getData", 1],
  ]);
  expect(readAuthPacket(requests[1]!.body)).toEqual({ type: 0, scheme: "digest", auth: ascii("b:2") });
  bench.deliver(reply(Xids.auth, 0));
  expect(second.settled).toBe(false);
  bench.reconnect();
  expect(bench.requests().map((request) => request.name)).toEqual(["auth", "auth"]);
  bench.deliver(joined(reply(Xids.auth, 0), reply(Xids.auth, 0)));
  expect(second).toMatchObject({ settled: true, error: undefined });
});

test("client: duplicate credentials are sent once, and already accepted ones succeed at once", () => {
  const bench = connectedBench();
  const first = bench.addCredentials("digest", "a:1");
  const same = bench.addCredentials("digest", "a:1");
  expect(bench.requests().length).toBe(1);
  bench.deliver(reply(Xids.auth, 0));
  expect([first.settled, same.settled]).toEqual([true, true]);
  expect(bench.addCredentials("digest", "a:1").settled).toBe(true);
  expect(bench.requests()).toEqual([]);
  for (const other of [bench.addCredentials("ip", "a:1"), bench.addCredentials("digest", "a:12")])
    expect(other.settled).toBe(false);
});

test("client: rejected credentials shut the client down and fail all pending calls", () => {
  const bench = connectedBench();
  const call = bench.call(create("/a"));
  const auth = bench.addCredentials("nonsense", "x");
  bench.deliver(reply(Xids.auth, 0, Code.AUTHFAILED));
  expect(bench.client.state).toBe("authFailed");
  expect(auth.error?.code).toBe("AUTHFAILED");
  expect(call.error).toMatchObject({ code: "AUTHFAILED", outcomeUnknown: true });
  expect(bench.call(create("/b")).error).toMatchObject({ code: "AUTHFAILED", outcomeUnknown: false });
  expect(bench.addCredentials("digest", "a:1").error?.code).toBe("AUTHFAILED");
  expect(bench.client.deadline()).toBe(Infinity);
});

const TWO = ["a:1", "b:2"] as Address[];
const READ_ONLY = { readOnly: true, sessionId: 7n as SessionId };

test("client: on a read-only server, the other servers are probed with backoff for a read-write one", () => {
  const bench = new ClientBench({ servers: TWO, readOnly: true });
  expect(bench.establish(READ_ONLY).readOnly).toBe(true);
  const main = bench.peer;
  expect(bench.states).toEqual(["connectedReadOnly"]);
  const asked: number[] = [];
  const began = bench.now;
  while (bench.now - began < 5000) {
    bench.advance(1);
    bench.deliver(reply(Xids.ping, 1), main);
    if (bench.peer === main || bench.peer.closed) continue;
    asked.push(bench.now - began);
    const probe = bench.peer;
    bench.run((cx) => bench.client.onConnected(cx, probe.conn));
    expect(probe.sent).toEqual(ascii("isro"));
    bench.deliver(ascii("ro"), probe);
    expect(probe.closed).toBe(true);
  }
  expect(asked).toEqual([1, 101, 301, 701, 1501, 3101]);
  expect(bench.requests(main).map(({ name }) => name)).toEqual(["ping", "ping"]);
});

test("client: moves from a read-only to a read-write server, and replaces a read-only session with a new one", () => {
  const bench = new ClientBench({ servers: TWO, readOnly: true });
  bench.establish(READ_ONLY);
  const first = bench.peer;
  bench.advance(1);
  const call = bench.call(getData("/a"));
  const probe = bench.peer;
  bench.run((cx) => bench.client.onConnected(cx, probe.conn));
  bench.deliver(ascii("r"), probe);
  bench.deliver(ascii("w"), probe);
  expect(first.closed).toBe(true);
  expect(probe.closed).toBe(true);
  expect(call.error?.code).toBe("CONNECTIONLOSS");
  // A moment later: the name may then resolve to another server, and the client would go back and forth.
  bench.advance(100);
  expect(bench.peer.server).toBe(probe.server);
  expect(bench.establish()).toMatchObject({ sessionId: 0n });
  expect(bench.states).toEqual(["connectedReadOnly", "connecting", "connected"]);
  expect(bench.client.session.id).toBe(SESSION);
  bench.advance(1000);
  expect(bench.peers.length).toBe(3);
});

test("client: an unresponsive server does not block the search for a read-write server", () => {
  const bench = new ClientBench({ servers: TWO, readOnly: true });
  bench.establish(READ_ONLY);
  const main = bench.peer;
  for (let i = 0; i < 13; i++) {
    bench.advance(100);
    bench.deliver(reply(Xids.ping, 1), main);
  }
  expect(bench.peers.length).toBe(3);
  expect(bench.peers[1]!.closed).toBe(true);
  bench.drop("refused", bench.peers[2]);
  bench.advance(200);
  expect([bench.client.state, bench.peers.length]).toEqual(["connectedReadOnly", 4]);
});

test("client: a session of a read-only server does not expire without contact", () => {
  const bench = new ClientBench({ readOnly: true });
  bench.establish(READ_ONLY);
  bench.advance(60_000);
  expect(bench.client.state).toBe("connecting");
});
