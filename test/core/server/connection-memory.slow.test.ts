/** What one connection can make a server hold or do at once. The number of its watches is in watch-limit.test.ts. */
import { expect, test } from "vitest";
import type { ServerConfig } from "../../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { limitsOf, QUEUED_REQUEST_BYTES } from "../../../core/limits.ts";
import { watchBytesMax } from "../../../core/pipeline/watch-limit.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { writeSetDataRequest } from "../../../core/protocol/requests.ts";
import { monitorValues } from "../../../core/server/monitoring/metrics.ts";
import type { Body } from "../../support/raw-client.ts";
import { existWatchesBody, isEvent, RawClient, readBody } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

const MIB = 1024 * 1024;

function start(config: Partial<ServerConfig> = {}): { bench: ServerBench; client: RawClient; other: RawClient } {
  const bench = new ServerBench(config);
  return { bench, client: new RawClient(bench, { timeout: 40_000 }), other: new RawClient(bench, { timeout: 40_000 }) };
}

function metric(bench: ServerBench, name: string): number {
  return Number(new Map(monitorValues(bench.server.monitor.status(), bench.now)).get(name));
}

const names = (prefix: string, count: number, length = 0): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}-`.padEnd(length, "x"));

const writing =
  (bytes: number): Body =>
  (w) =>
    writeSetDataRequest(w, { path: "/a", data: new Uint8Array(bytes), version: -1 });

test.each([
  [{}, 2048 * MIB],
  [{ maxWatchesPerConnection: 102_400 }, 100 * MIB],
  [{ maxWatchesPerConnection: 1000 }, 8 * MIB],
  [{ maxWatchesPerConnection: 0 }, 0],
  [{ maxWatchesPerConnection: 0, maxWatchBytesPerConnection: 5 }, 5],
  [{ maxWatchBytesPerConnection: 0 }, 0],
])("maxWatchBytesPerConnection: with %j it is %i", (config, bytes) => {
  expect(watchBytesMax({ ...DEFAULT_SERVER_CONFIG, ...config })).toBe(bytes);
});

test("maxWatchBytesPerConnection: long paths reach it before maxWatchesPerConnection, and a removal makes room", () => {
  const { bench, client, other } = start({ maxWatchesPerConnection: 1000 });
  const paths = names("/", 90, 100_000);
  const set = paths.filter((path) => client.exists(path, true).err === Code.NONODE);
  expect(set).toEqual(paths.slice(0, 83));
  expect(metric(bench, "max_connection_memory_bytes")).toBe(83 * 100_072);
  expect(metric(bench, "watch_memory_bytes")).toBeLessThan(8 * MIB);
  const [first, last] = [paths[0]!, paths[89]!];
  expect([client.exists(first, true).err, client.exists(last, true).err]).toEqual([Code.NONODE, Code.SYSTEMERROR]);
  expect(other.exists(last, true).err).toBe(Code.NONODE);
  other.created(first);
  expect(client.exists(last, true).err).toBe(Code.NONODE);
  expect(metric(bench, "connection_memory_bytes")).toBe(84 * 100_072);
});

test.each([1, 5])("maxWatchBytesPerConnection: setWatches of %i paths each restores twice as much, no more", (each) => {
  const { bench, client } = start({ maxWatchBytesPerConnection: 5 * 100_072 });
  const restore = (round: number): number =>
    client.err(OpCode.setWatches, existWatchesBody(names(`/${round}/`, each, 100_000)));
  for (let round = 0; round < 10 / each; round++) expect([restore(round), restore(round)]).toEqual([Code.OK, Code.OK]);
  expect([restore(10), client.closed, bench.state.watches.count]).toEqual([Code.SYSTEMERROR, true, 0]);
});

test.each([
  ["short", 20, 1000, 0],
  ["long", 120, 4, 8000],
])(
  "watches: the memory of %s paths comes back, although others' watches lie between them",
  (_, rounds, each, length) => {
    const { bench, client, other } = start();
    const kept = names("/kept", rounds, length);
    for (const [round, path] of kept.entries()) {
      client.err(OpCode.setWatches, existWatchesBody(names(`/${round}/`, each + 3, length)));
      other.exists(path, true);
    }
    const peak = metric(bench, "watch_memory_bytes");
    client.closeSession();
    bench.pass(1000);
    expect(metric(bench, "watch_memory_bytes")).toBeLessThan(peak / 4);
    for (const path of kept) other.created(path);
    expect(other.takeEvents().map(({ path }) => path)).toEqual(kept);
  },
);

test("watches: a client that keeps reconnecting does not add them faster than they are removed", () => {
  const { bench } = start();
  const counts = names("/", 5).map((prefix) => {
    const client = new RawClient(bench);
    client.err(OpCode.setWatches, existWatchesBody(names(prefix, 5000, 10)));
    const { count } = bench.state.watches;
    client.peer.cut();
    return count;
  });
  expect(counts).toEqual(counts.map(() => 5000));
});

const WRITES_BYTES = limitsOf(DEFAULT_SERVER_CONFIG).writesInFlightBytes;

test.each([
  ["writes", {}, 1, OpCode.setData, writing(1_000_000), 40, WRITES_BYTES],
  ["writes in the throttle", { requestThrottleLimit: 2 }, 1, OpCode.setData, writing(1_000_000), 40, WRITES_BYTES],
  ["small writes with negative xids", {}, -100, OpCode.setData, writing(0), 40_000, WRITES_BYTES],
  ["reads behind a write", {}, 1, OpCode.exists, readBody("/".padEnd(1_000_000, "x")), 24, QUEUED_REQUEST_BYTES],
])("queued requests: %s are bounded in bytes, and all are answered", (_, config, xid, type, body, count, bound) => {
  const { bench, client, other } = start(config);
  client.created("/a");
  bench.diskHeld = true;
  client.send(OpCode.setData, writing(0), xid);
  for (let i = 0; i < count; i++) client.send(type, body, xid);
  expect(bench.state.stats.inProcess).toBeLessThan(count);
  expect(metric(bench, "connection_memory_bytes")).toBeGreaterThan(bound - MIB);
  expect(metric(bench, "connection_memory_bytes")).toBeLessThan(bound + 3 * MIB);
  bench.diskHeld = false;
  bench.pass(10);
  expect([client.take().length, metric(bench, "connection_memory_bytes"), other.ping().err]).toEqual([count + 1, 0, 0]);
});

test.each([
  ["alone", {}, false],
  ["between two writes", {}, true],
  ["in the throttle", { requestThrottleLimit: 100 }, false],
])("a long setWatches %s: is worked in slices, and loses no change between them", (_, config, hasWrites) => {
  const { bench, client, other } = start(config);
  client.created("/a");
  const paths = names("/", 30_000, 12);
  const [first, last] = [paths[0]!, paths.at(-1)!];
  bench.turnHeld = bench.diskHeld = true;
  const xids = hasWrites ? [client.send(OpCode.setData, writing(0))] : [];
  xids.push(client.send(OpCode.setWatches, existWatchesBody(paths)));
  xids.push(hasWrites ? client.send(OpCode.setData, writing(0)) : client.send(OpCode.whoAmI));
  bench.diskHeld = false;
  const counts = new Set([bench.state.watches.count]);
  for (let turn = 0; turn < 20; turn++) {
    if (turn === 3) for (const path of [first, last]) other.sendCreate(path);
    bench.turnHeld = false;
    bench.step();
    bench.turnHeld = true;
    bench.settle();
    counts.add(bench.state.watches.count);
  }
  // 4,096 of these paths are 64 KiB.
  expect([...counts].filter((count) => count > 0).slice(0, 2)).toEqual([4096, 8192]);
  expect(counts.size).toBeGreaterThanOrEqual(8);
  const received = client.take().map((packet) => (isEvent(packet) ? packet.path : packet.xid));
  expect(received).toEqual([...xids.slice(0, -2), first, last, ...xids.slice(-2)]);
  expect(bench.state.watches.count).toBe(paths.length - 2);
});

test("a long setWatches: ends with its connection", () => {
  const { bench, client } = start();
  bench.turnHeld = true;
  client.send(OpCode.setWatches, existWatchesBody(names("/", 30_000, 12)));
  client.peer.cut();
  bench.turnHeld = false;
  bench.pass(100);
  expect([bench.state.watches.count, bench.state.stats.inProcess]).toEqual([0, 0]);
});

test("quota counters: are kept for at most 256 namespaces, of at most 128 characters", () => {
  const { stats } = start().bench.state;
  const before = stats.counters.size;
  for (const namespace of ["x".repeat(129), ...names("n", 300), "n0-"]) stats.countIn(namespace, "exceeded");
  expect([stats.counters.size - before, stats.counters.get("n0-_exceeded")]).toEqual([256, 2]);
});
