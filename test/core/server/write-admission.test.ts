/** A server whose writes in flight have reached their bound. */
import { expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { connectFrame, metricsOf, RawClient, readBody, requestFrame, setDataBody } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

const LIMITS = { writesInFlightBytes: 50_000, largeWriteBytes: 1000, unparsedBytes: 100_000 };
const large = (path = "/a") => setDataBody(path, "x".repeat(30_000));
const waiting = (bench) => Number(metricsOf(bench).get("zk_waiting_writers"));
const zxidsOf = (client) => client.take().map(({ err, zxid }) => (err === Code.OK ? zxid : err));

function start(count, options) {
  const bench = new ServerBench({ limits: LIMITS, maxClientCnxns: 0, fourLetterWords: ["*"] });
  const clients = Array.from({ length: count }, () => new RawClient(bench, options));
  clients[0].created("/a");
  return { bench, clients };
}

test("writers beyond the bound wait, take turns, and all are answered", () => {
  const { bench, clients } = start(3);
  bench.diskHeld = true;
  for (const client of clients) for (let i = 0; i < 4; i++) client.send(OpCode.setData, large());
  expect([bench.state.stats.inProcess, waiting(bench)]).toEqual([2, 3]);
  bench.releaseDisk();
  const first = bench.state.tree.lastProcessedZxid - 11;
  expect(clients.map((client) => zxidsOf(client).map((zxid) => zxid - first))).toEqual([
    [0, 1, 2, 5],
    [3, 6, 8, 10],
    [4, 7, 9, 11],
  ]);
  expect(waiting(bench)).toBe(0);
});

test("pings, reads, new sessions and small writes of other clients pass the writers that wait", () => {
  const { bench, clients } = start(2);
  const [writer, other] = clients;
  bench.diskHeld = true;
  for (let i = 0; i < 20; i++) writer.send(OpCode.setData, large());
  expect([other.ping().err, other.getData("/a").err]).toEqual([Code.OK, Code.OK]);
  other.send(OpCode.setData, setDataBody("/a", "small"));
  bench.releaseDisk();
  const [small] = zxidsOf(other);
  expect(zxidsOf(writer).filter((zxid) => zxid < small)).toHaveLength(2);

  bench.diskHeld = true;
  const sessions = bench.state.sessions.size;
  for (let i = 0; i < 20; i++) writer.send(OpCode.setData, large());
  bench.accept().send(connectFrame());
  expect(bench.state.sessions.size).toBe(sessions + 1);
});

test("a sender that stops inside a large write blocks no other, and its write is done when it is complete", () => {
  const { bench, clients } = start(4);
  const [other, ...slow] = clients;
  const bytes = requestFrame(1, OpCode.setData, large());
  for (const { peer } of slow) peer.send(bytes.subarray(0, 100));
  other.send(OpCode.setData, large());
  expect(other.take()).toEqual([]);
  bench.pass(1000);
  expect(other.take()).toMatchObject([{ err: Code.OK }]);
  for (const { peer } of slow) peer.send(bytes.subarray(100));
  expect(slow.flatMap((client) => client.take().map(({ err }) => err))).toEqual([Code.OK, Code.OK, Code.OK]);
});

test.each([
  ["gets no notification", false],
  ["always has a notification queued", true],
])("a writer that waits for many timeouts and %s keeps its connection and session", (_, hasOutput) => {
  const { bench, clients } = start(2, { timeout: 4000 });
  const [first, writer] = clients;
  if (hasOutput) {
    writer.getData("/a", true);
    writer.peer.stopReading();
    first.setData("/a", "");
  }
  bench.diskHeld = true;
  for (const client of clients) for (let i = 0; i < 3; i++) client.send(OpCode.setData, large());
  bench.pass(60_000);
  writer.peer.readAgain();
  bench.releaseDisk();
  expect(writer.take().filter(({ xid, err }) => xid > 0 && err === Code.OK)).toHaveLength(3);
  expect(writer.ping().err).toBe(Code.OK);
});

test("the input of the connections that wait stays in the network", () => {
  const { bench, clients } = start(100);
  bench.diskHeld = true;
  const bytes = requestFrame(1, OpCode.setData, large());
  for (const { peer } of clients)
    for (let at = 0; at < bytes.length; at += 500) peer.send(bytes.subarray(at, at + 500));
  expect(Number(metricsOf(bench).get("zk_connection_memory_bytes"))).toBeLessThan(2 * 31_000 + 98 * 1000);
  bench.releaseDisk();
  expect(clients.flatMap((client) => client.take()).filter(({ err }) => err === Code.OK)).toHaveLength(100);
});

test("a writer that disconnects while it waits or sends leaves its room to the others", () => {
  const { bench, clients } = start(4);
  const [other, ...leaving] = clients;
  for (const { peer } of leaving) peer.send(requestFrame(1, OpCode.setData, large()).subarray(0, 100));
  other.send(OpCode.setData, large());
  for (const { peer } of leaving) peer.cut();
  expect([other.take().length, waiting(bench), other.call(OpCode.exists, readBody("/a")).err]).toEqual([1, 0, Code.OK]);
});
