import { expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { ConnId, Facts } from "../../../core/actor.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { Reader } from "../../../core/jute/reader.ts";
import {
  CLIENT_IDS_LENGTH,
  HELD_INPUT_BYTES,
  REPLY_QUEUE_MAX_BYTES,
  SEND_QUEUE_HIGH_BYTES,
} from "../../../core/limits.ts";
import { writeMultiReadRequest } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { writePathRequest } from "../../../core/protocol/requests.ts";
import { StandaloneServer } from "../../../core/server/standalone.ts";
import { address, Simulator } from "../../../sim/index.ts";
import { idle } from "../../../core/own-actor.ts";
import { connectFrame, isEvent, RawClient, readBody, requestFrame, setDataBody } from "../../support/raw-client.ts";
import { secondsOf } from "../../support/seconds-of.ts";
import { ServerBench, serverWithClient } from "../../support/server-bench.ts";

/** A client that has created /big with so many bytes, and no longer reads. */
function deafClient(bytes: number, config: Partial<ServerConfig> = {}) {
  const { bench, client } = serverWithClient(config, { timeout: 60_000 });
  client.created("/big", "x".repeat(bytes));
  client.peer.stopReading();
  return { bench, client };
}

test("maxClientCnxns: a connection over the limit is closed at once, and other hosts are unaffected", () => {
  const bench = new ServerBench({ maxClientCnxns: 2 });
  const [first, , third] = [1, 2, 3].map((port) => bench.accept(`10.0.0.9:${port}`));
  expect(third!.closed).toBe(true);
  expect(bench.accept("10.0.0.8:1").closed).toBe(false);
  expect(bench.accept("[::1]:1").closed).toBe(false);
  first!.cut();
  expect([4, 5].map((port) => bench.accept(`10.0.0.9:${port}`).closed)).toEqual([false, true]);
});

test("clients with IPv6 addresses are told apart by maxClientCnxns and by ACLs", () => {
  const bench = new ServerBench({ maxClientCnxns: 1 });
  const hosts = ["2001:db8::1", "2001:db8::2", "2001:db8::1:1", "::1", "::2"];
  const clients = hosts.map((host) => new RawClient(bench, { from: `[${host}]:1` }));
  expect(clients.filter(({ closed }) => closed)).toEqual([]);
  clients[0].created("/own", "", 0, [{ perms: 31, scheme: "ip", id: hosts[1] }]);
  expect(hosts.filter((_, i) => clients[i].getData("/own").err === 0)).toEqual([hosts[1]]);
  clients[2].peer.cut();
  expect(hosts.filter((host) => !bench.accept(`[${host}]:2`).closed)).toEqual([hosts[2]]);
});

test("maxCnxns counts connections from all hosts, but not refused ones", () => {
  const bench = new ServerBench({ maxCnxns: 2 });
  const peers = [1, 2, 3, 4].map((host) => bench.accept(`10.0.0.${host}:1`));
  expect(peers.map((peer) => peer.closed)).toEqual([false, false, true, true]);
  peers[0]!.cut();
  expect(bench.accept("10.0.0.5:1").closed).toBe(false);
});

test("connections refused by maxCnxns or maxClientCnxns are logged, at most once per interval", () => {
  const lines: unknown[] = [];
  const facts: Facts = { ...NO_FACTS, log: (level, _message, fields) => void (level === "warn" && lines.push(fields)) };
  const bench = new ServerBench({ maxClientCnxns: 1, maxCnxns: 2 }, { facts });
  for (const from of ["10.0.0.1:1", "10.0.0.1:2", "10.0.0.1:3"]) bench.accept(from);
  bench.pass(10_000);
  for (const from of ["10.0.0.2:1", "10.0.0.3:1"]) bench.accept(from);
  expect(lines).toEqual([
    { remote: "10.0.0.1:2", maxClientCnxns: 1 },
    { remote: "10.0.0.3:1", maxCnxns: 2 },
  ]);
});

test("ten thousand silent connections are closed after nio.sessionlessCnxnTimeout", () => {
  const config = { ...DEFAULT_SERVER_CONFIG, preAllocSize: 0, maxClientCnxns: 0 };
  const world = new Simulator({ seed: 1 });
  const to = address("server:2181");
  let server: StandaloneServer | undefined;
  const host = world.addHost({
    name: "server",
    listens: [{ address: to, port: "client" }],
    boot: (seed) => (server = new StandaloneServer(config, seed)),
  });
  host.start();
  const crowd = { connected: 0, closed: 0 };
  const actor = { ...idle, onConnected: () => void crowd.connected++, onClosed: () => void crowd.closed++ };
  world.addHost({ name: "crowd", boot: () => actor }).start();
  world.run({ until: 500, when: () => server!.state !== undefined });
  world.host("crowd").run((cx) => {
    for (let i = 0; i < 10_000; i++) cx.connect(to);
  });
  world.run({ when: () => crowd.connected === 10_000 });
  const since = world.now / 1000;
  world.run({ until: since + 9000 });
  expect(crowd.closed).toBe(0);
  world.run({ until: since + 20_100 });
  expect(crowd.closed).toBe(10_000);
});

test("a short nio.sessionlessCnxnTimeout is honored, and closes only connections without a session", () => {
  const { bench, client } = serverWithClient({ sessionlessCnxnTimeout: 1000 }, { timeout: 5000 });
  const silent = bench.accept("10.0.0.2:1");
  bench.pass(999);
  expect(silent.closed).toBe(false);
  bench.pass(1001);
  expect([silent.closed, client.closed]).toEqual([true, false]);
});

test("backpressure: the server stops reading from a client that never reads its replies, bounding memory", () => {
  const { client } = deafClient(50_000);
  // One request per event: no reply alone fills a batch.
  for (let i = 0; i < 1000; i++) client.send(OpCode.getData, readBody("/big"));
  expect(client.peer.unreadBytes).toBeLessThan(SEND_QUEUE_HIGH_BYTES + 128 * 1024);
  expect(client.closed).toBe(false);
  client.peer.readAgain();
  const replies = client.take();
  expect(replies.length).toBe(1000);
  expect(replies.every((reply) => !isEvent(reply) && reply.err === 0)).toBe(true);
});

test("backpressure: input is paused for a client that sends a large burst and never reads", () => {
  const { client } = deafClient(5000);
  const request = requestFrame(1, OpCode.getData, (w) => (readBody("/big")(w), w.raw(new Uint8Array(150))));
  const chunk = new Uint8Array(2000 * request.length);
  for (let i = 0; i < 2000; i++) chunk.set(request, i * request.length);
  for (let i = 0; i < 5; i++) client.peer.send(chunk);
  expect(client.peer.unreadBytes).toBeLessThan(SEND_QUEUE_HIGH_BYTES + 128 * 1024);
  // The kernel takes the queue once. The server answers more, and still reads none of the last three chunks.
  client.peer.unreadBytes = 0;
  client.bench.drained(client.peer);
  expect(client.peer.unreadBytes).toBeLessThan(SEND_QUEUE_HIGH_BYTES + 128 * 1024);
  expect([client.peer.paused, client.peer.waiting.length]).toEqual([true, 3]);
  expect(chunk.length).toBeLessThan(2 * HELD_INPUT_BYTES);
  client.peer.readAgain();
  expect(client.take().length).toBe(10_000);
});

test("backpressure: unread replies to writes also pause a client's input", () => {
  const { bench, client } = deafClient(50_000);
  for (let i = 0; i < 500; i++) {
    bench.diskHeld = true;
    client.send(OpCode.setData, setDataBody("/big", "y".repeat(50_000)));
    client.send(OpCode.getData, readBody("/big"));
    bench.releaseDisk();
  }
  expect(client.peer.unreadBytes).toBeLessThan(SEND_QUEUE_HIGH_BYTES + 128 * 1024);
});

test("a multiRead of 10,000 one-megabyte reads is refused, while one of ten is served", () => {
  const { client } = serverWithClient({}, { timeout: 60_000 });
  client.created("/big", "x".repeat(1_000_000));
  const read = (count: number) => {
    const ops = Array.from({ length: count }, () => ({ type: 4 as const, request: { path: "/big", watch: false } }));
    return client.call(OpCode.multiRead, (w) => writeMultiReadRequest(w, ops));
  };
  expect(read(10_000).err).toBe(-5);
  expect(read(10)).toMatchObject({ err: 0 });
});

test("the expansion of auth ACL entries is bounded, so every logged txn can be read back", () => {
  const { bench, client } = serverWithClient({}, { timeout: 60_000 });
  for (let i = 0; i < 200; i++) client.auth("digest", `user${i}:password`);
  const mine = (count: number) => Array.from({ length: count }, (_, perms) => ({ perms, scheme: "auth", id: "" }));
  expect(client.create("/some", "", 0, mine(20)).err).toBe(0);
  expect(client.create("/many", "", 0, mine(90)).err).toBe(-114);
  const ops = Array.from({ length: 5000 }, (_, i) => ({
    type: 1 as const,
    request: { path: `/n${i}`, data: null, acl: mine(1), flags: 0 },
  }));
  const { results } = client.multi(ops);
  expect(results!.find((result) => "err" in result && result.err !== 0)).toEqual({ type: -1, err: -114 });
  expect(client.multi(ops.slice(0, 20)).results).toMatchObject(Array(20).fill({ type: 1 }));
  bench.crashAndRestart();
  expect(bench.state.tree.acl(bench.state.tree.find("/some")).length).toBe(4000);
});

test("a connection's auth ids are limited in size, since a learner forwards them with every write", () => {
  const client = new RawClient(new ServerBench(), { timeout: 60_000 });
  const user = "x".repeat(CLIENT_IDS_LENGTH / 3);
  expect([1, 2].map((i) => client.auth("digest", `${user}${i}:password`).err)).toEqual([0, 0]);
  expect(client.auth("digest", `${user}2:password`).err).toBe(0);
  expect([client.auth("digest", `${user}3:password`).err, client.closed]).toEqual([-115, true]);
});

test("getEphemerals handles a prefix of many blanks quickly", () => {
  const client = new RawClient(new ServerBench(), { timeout: 60_000 });
  client.created("/mine", "", 1);
  const countBelow = (path: string): number =>
    new Reader(client.call(OpCode.getEphemerals, (w) => writePathRequest(w, { path })).body).int();
  expect([" \t/\0 ", " ", "", "/m", " /m", "//", "/ /"].map(countBelow)).toEqual([1, 1, 1, 1, 0, 0, 0]);
  const blanks = " ".repeat(200_000);
  expect(secondsOf(() => countBelow(`x${blanks}/${blanks}x`))).toBeLessThan(10);
});

test("backpressure: reads blocked on a slow client do not delay other clients", () => {
  const { bench, client: deaf } = deafClient(900_000, { globalOutstandingLimit: 5 });
  const other = new RawClient(bench, { timeout: 60_000 });
  bench.diskHeld = true;
  deaf.send(OpCode.setData, setDataBody("/big", "y".repeat(900_000)));
  for (let i = 0; i < 5; i++) deaf.send(OpCode.getData, readBody("/big"));
  bench.releaseDisk();
  expect(deaf.peer.unreadBytes).toBeLessThan(2 * SEND_QUEUE_HIGH_BYTES);
  expect(bench.state.stats.inProcess).toBe(0);
  for (let i = 0; i < 20; i++) other.send(OpCode.getData, readBody("/"));
  expect(other.take().length).toBe(20);
  deaf.peer.readAgain();
  expect(deaf.take().length).toBe(6);
  expect(bench.state.stats.inProcess).toBe(0);
});

test("backpressure: reads blocked on a slow client after an answered write do not delay other clients", () => {
  const { bench, client: deaf } = deafClient(900_000);
  bench.diskHeld = true;
  for (let i = 0; i < 3; i++) {
    deaf.sendCreate(`/n${i}`);
    for (let n = 0; n < 5; n++) deaf.send(OpCode.getData, readBody("/big"));
  }
  bench.releaseDisk();
  expect(bench.state.stats.inProcess).toBe(0);
  deaf.peer.readAgain();
  expect([deaf.take().length, bench.state.stats.inProcess]).toEqual([18, 0]);
});

test.each([0, 10])(
  "backpressure: blocked reads are answered before the same client's later write (throttle %s)",
  (limit) => {
    const { bench, client } = deafClient(0, { requestThrottleLimit: limit });
    bench.diskHeld = true;
    const sent = [client.send(OpCode.setData, setDataBody("/big", "y".repeat(900_000)))];
    for (let i = 0; i < 5; i++) sent.push(client.send(OpCode.getData, readBody("/big")));
    sent.push(client.send(OpCode.delete, (w) => (w.string("/big"), w.int(-1))));
    bench.releaseDisk();
    expect(client.peer.unreadBytes).toBeLessThan(2 * SEND_QUEUE_HIGH_BYTES);
    client.peer.readAgain();
    expect(client.take()).toMatchObject(sent.map((xid) => ({ xid, err: 0 })));
  },
);

test("backpressure: a client whose unread replies block its own later write is eventually closed", () => {
  class CrowdedBench extends ServerBench {
    isCrowded = false;
    protected override queued(conn: ConnId): number {
      return this.isCrowded ? REPLY_QUEUE_MAX_BYTES + 1 : super.queued(conn);
    }
  }
  const bench = new CrowdedBench();
  const client = new RawClient(bench, { timeout: 60_000 });
  client.created("/big", "x".repeat(40_000));
  bench.diskHeld = true;
  client.sendCreate("/first");
  for (let i = 0; i < 5; i++) client.send(OpCode.getData, readBody("/big"));
  client.sendCreate("/last");
  bench.isCrowded = true;
  bench.releaseDisk();
  expect([client.take().length, client.closed]).toEqual([3, true]);
});

test("request_throttle_max_requests: a client that does not read takes no slots and delays no other client", () => {
  const bench = new ServerBench({ requestThrottleLimit: 10 });
  const [writer, deaf] = [new RawClient(bench, { timeout: 40_000 }), new RawClient(bench, { timeout: 40_000 })];
  writer.created("/big", "x".repeat(900_000));
  bench.diskHeld = true;
  for (let i = 0; i < 10; i++) writer.sendCreate(`/n${i}`);
  deaf.peer.stopReading();
  for (let i = 0; i < 30; i++) deaf.send(OpCode.getData, readBody("/big"));
  bench.releaseDisk();
  expect([writer.take().length, bench.state.stats.inProcess]).toEqual([10, 0]);
  expect(writer.stat("/n9")).toBeDefined();
  deaf.peer.readAgain();
  expect(deaf.take().length).toBe(30);
});

test("globalOutstandingLimit: above the limit, connections with a pending request are not read", () => {
  const { bench, client: busy } = serverWithClient({ globalOutstandingLimit: 10 });
  const other = new RawClient(bench);
  bench.diskHeld = true;
  for (let i = 0; i < 50; i++) busy.sendCreate(`/a${i}`);
  expect(bench.state.stats.inProcess).toBe(11);
  expect([other.ping().err, other.ping().err]).toEqual([0, 0]);
  // Everyone may have one in, whatever the others do.
  other.sendCreate("/b");
  expect(bench.state.stats.inProcess).toBe(12);
  bench.releaseDisk();
  expect(busy.take().length).toBe(50);
  expect(other.take().length).toBe(1);
  expect(bench.state.stats.inProcess).toBe(0);
});

test("globalOutstandingLimit: when a paused client disconnects, its requests run and its session closes at once", () => {
  const { bench, client } = serverWithClient({ globalOutstandingLimit: 10 });
  const other = new RawClient(bench);
  client.created("/mine", "", 1);
  bench.diskHeld = true;
  for (let i = 0; i < 30; i++) client.sendCreate(`/a${i}`);
  client.send(OpCode.getData, readBody("/"));
  client.send(OpCode.closeSession, () => {});
  client.peer.cut();
  bench.releaseDisk();
  expect(other.children("/").length).toBe(31);
  expect(other.stat("/mine")).toBeUndefined();
  expect(bench.state.stats.inProcess).toBe(0);
});

const THROTTLED: Partial<ServerConfig> = { requestThrottleLimit: 2, requestThrottleStallTime: 100 };
const errs = (client: RawClient): number[] => client.take().map((packet) => (isEvent(packet) ? NaN : packet.err));

test("request_throttle_max_requests: requests above the limit queue in order before the pipeline", () => {
  const { bench, client } = serverWithClient(THROTTLED);
  const other = new RawClient(bench);
  bench.diskHeld = true;
  const sent = [1, 2, 3, 4].map((i) => client.sendCreate(`/a${i}`));
  other.sendCreate("/b");
  expect(bench.state.stats.inProcess).toBe(2);
  bench.releaseDisk();
  expect(client.take().map((reply) => (isEvent(reply) ? NaN : reply.xid))).toEqual(sent);
  expect(errs(other)).toEqual([0]);
  expect(client.stat("/a4")!.czxid).toBeLessThan(client.stat("/b")!.czxid);
});

test.each([
  ["globalOutstandingLimit: further input of a paused connection is not buffered by the server", {}, 200],
  ["request_throttle_max_requests: a connection with queued requests is not read, bounding the queue", THROTTLED, 300],
])("%s", (_, config, count) => {
  const { bench, client } = serverWithClient({ ...config, globalOutstandingLimit: 10 });
  bench.diskHeld = true;
  for (let i = 0; i < count; i++) client.sendCreate(`/a${i}`, "x".repeat(8000));
  expect(client.peer.paused).toBe(true);
  bench.releaseDisk();
  expect(client.peer.paused).toBe(false);
  expect(client.take().length).toBe(count);
});

test("throttled_op_wait_time: a request that waited longer is not executed, and gets THROTTLEDOP in order", () => {
  const bench = new ServerBench({ ...THROTTLED, requestThrottleLimit: 1, throttledOpWaitTime: 500 });
  const client = new RawClient(bench, { timeout: 60_000 });
  bench.diskHeld = true;
  client.sendCreate("/a");
  const late = client.sendCreate("/b");
  client.send(OpCode.ping, () => {}, -2);
  bench.pass(600);
  expect(client.take()).toEqual([]);
  bench.releaseDisk();
  expect(client.take()).toMatchObject([{ err: 0 }, { xid: late, err: -127 }, { xid: -2, err: 0 }]);
  expect(client.stat("/b")).toBeUndefined();
});

test("a THROTTLEDOP reply does not overtake an earlier request's reply on the same connection", () => {
  const { bench, client } = serverWithClient({ ...THROTTLED, throttledOpWaitTime: 500 }, { timeout: 60_000 });
  const other = new RawClient(bench, { timeout: 60_000 });
  bench.diskHeld = true;
  other.sendCreate("/x");
  bench.pass(1);
  other.sendCreate("/y");
  const waited = client.sendCreate("/a");
  const later = client.sendCreate("/b");
  const sent = [waited, later, client.send(OpCode.getData, readBody("/"))];
  bench.pass(400);
  bench.completeDisk();
  bench.pass(200);
  while (bench.pendingCount > 0) bench.completeDisk();
  bench.releaseDisk();
  expect(client.take().map((reply) => (isEvent(reply) ? NaN : reply.xid))).toEqual(sent);
});

test("request_throttle_drop_stale: requests of a connection that is gone are dropped", () => {
  const { bench, client } = serverWithClient({ ...THROTTLED, requestThrottleLimit: 1 }, { timeout: 60_000 });
  bench.diskHeld = true;
  client.sendCreate("/a");
  client.sendCreate("/b");
  client.peer.cut();
  bench.releaseDisk();
  expect(client.resume().children("/")).toEqual(["a", "zookeeper"]);
});

test("request_throttle_drop_stale: the closeSession of a closed connection is not dropped", () => {
  const { bench, client } = serverWithClient({ ...THROTTLED, requestThrottleLimit: 1 });
  const other = new RawClient(bench);
  client.created("/mine", "", 1);
  bench.diskHeld = true;
  other.sendCreate("/a");
  client.send(OpCode.closeSession, () => {});
  client.peer.cut();
  bench.releaseDisk();
  expect(errs(other)).toEqual([0]);
  expect(other.children("/")).toEqual(["a", "zookeeper"]);
  expect(bench.state.stats.inProcess).toBe(0);
});

test("request_stale_latency_check: a request older than the session timeout closes its connection at once", () => {
  const bench = new ServerBench({
    ...THROTTLED,
    requestThrottleLimit: 1,
    requestStaleLatencyCheck: true,
    tickTime: 1000,
    minSessionTimeout: 1000,
  });
  const slow = new RawClient(bench, { timeout: 60_000 });
  const client = new RawClient(bench, { timeout: 1000 });
  bench.diskHeld = true;
  slow.sendCreate("/slow");
  client.sendCreate("/a");
  bench.pass(1500);
  client.sendCreate("/b");
  bench.releaseDisk();
  expect(client.closed).toBe(true);
  expect(client.take()).toEqual([]);
  expect(errs(slow)).toEqual([0]);
  expect(slow.children("/")).toEqual(["slow", "zookeeper"]);
});

test("connection_throttle: a connect request is refused without a token, and tokens refill over time", () => {
  const connectionThrottle = { ...DEFAULT_SERVER_CONFIG.connectionThrottle, tokens: 2, fillTime: 1000, fillCount: 1 };
  const bench = new ServerBench({ connectionThrottle });
  const welcomed = (): boolean => new RawClient(bench, { timeout: 60_000 }).welcome !== undefined;
  expect([welcomed(), welcomed(), welcomed()]).toEqual([true, true, false]);
  bench.pass(1500);
  expect([welcomed(), welcomed()]).toEqual([true, false]);
});

test.each([
  ["", 0],
  [", also where they wait in the throttle", 1],
])(
  "largeRequestMaxBytes: a large request above the in-flight limit closes its connection%s",
  (_, requestThrottleLimit) => {
    const bench = new ServerBench({ largeRequestThreshold: 1000, largeRequestMaxBytes: 6050, requestThrottleLimit });
    const clients = [1, 2, 3, 4, 5].map(() => new RawClient(bench));
    clients[0]!.created("/a");
    bench.diskHeld = true;
    const data = "x".repeat(3000);
    for (const [i, client] of clients.entries())
      client.send(OpCode.setData, setDataBody("/a", i % 4 === 0 ? "small" : data));
    bench.releaseDisk();
    bench.pass(1000);
    expect(clients.map(({ closed }) => closed)).toEqual([false, false, false, true, false]);
    expect(clients.map(errs)).toEqual([[0], [0], [0], [], [0]]);
    // What is through counts no more.
    for (let i = 0; i < 3; i++) expect(clients[0]!.setData("/a", data).err).toBe(0);
    expect(clients[3]!.resume().setData("/a", data).err).toBe(0);
  },
);

test("requests pipelined after a connect request are buffered up to a limit until the session exists", () => {
  const bench = new ServerBench();
  bench.diskHeld = true;
  const peer = bench.accept();
  peer.send(connectFrame());
  for (let i = 0; i < 200; i++) peer.send(requestFrame(i, OpCode.getData, readBody("x".repeat(8000))));
  expect(peer.paused).toBe(true);
  bench.releaseDisk();
  expect(peer.takeFrames().length).toBe(201);
});
