/** The client's small parts, each by itself. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Address } from "../../../core/actor.ts";
import { Prng } from "../../../core/base/prng.ts";
import { isZooKeeperError, TransactionError, ZooKeeperError } from "../../../core/client/errors.ts";
import { FrameReader } from "../../../core/client/frames.ts";
import { HostList } from "../../../core/client/host-list.ts";
import { parseConnectString } from "../../../core/client/hosts.ts";
import { keep } from "../../../core/client/operations.ts";
import { configOf } from "../../../core/client/options.ts";
import type { ClientOptions } from "../../../core/client/options.ts";
import { Chroot } from "../../../core/client/paths.ts";
import { SessionTimes } from "../../../core/client/session-times.ts";
import { multi, multiRead } from "../../../core/client/transactions.ts";
import type { ReadOperation, WriteOperation } from "../../../core/client/transactions.ts";
import { WatchRegistry } from "../../../core/client/watches.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { type MultiResult, readMultiReadRequest } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { joined } from "../../support/bytes.ts";
import { bytesFrom } from "../../support/raw-client.ts";
import { writeMultiResponse } from "../../support/codecs.ts";

test.each([
  ["a", ["a:2181"], "/"],
  ["a:1,b,c:3", ["a:1", "b:2181", "c:3"], "/"],
  ["a:1, b:2 ,", ["a:1", "b:2"], "/"],
  ["a/app", ["a:2181"], "/app"],
  ["a:1/", ["a:1"], "/"],
  ["[::1],[fe80::1]:99/x/y", ["[::1]:2181", "[fe80::1]:99"], "/x/y"],
])("the connect string %s is parsed", (text, servers, chroot) => {
  expect(parseConnectString(text)).toEqual({ servers, chroot });
});

test.each([
  "",
  ",",
  "/app",
  "a:0",
  "a:65536",
  "a:x",
  "a:",
  ":1",
  "::1",
  "a:1:2",
  "[::1]x",
  "[]:1",
  "a/app/",
  "a//b",
  "a/../b",
])('the connect string "%s" is refused', (text) => {
  expect(() => parseConnectString(text)).toThrow(ZooKeeperError);
});

test("a chroot maps paths in both directions, and leaves paths outside it unchanged", () => {
  const none = new Chroot("/");
  expect([none.toServer("/"), none.toServer("/a"), none.toClient("/a")]).toEqual(["/", "/a", "/a"]);
  const app = new Chroot("/app");
  expect([app.toServer("/"), app.toServer("/a")]).toEqual(["/app", "/app/a"]);
  // A sequential node is created there, not beside it.
  expect([none.toServer("/", true), app.toServer("/", true), app.toServer("/a", true)]).toEqual([
    "/",
    "/app/",
    "/app/a",
  ]);
  const outside = ["/apple", "/x", "/xyz"];
  expect(["/app", "/app/a", ...outside].map((path) => app.toClient(path))).toEqual(["/", "/a", ...outside]);
});

test("the client tries a preferred server next, and its round-robin continues from there", () => {
  const servers = ["a:1", "b:1", "c:1"] as Address[];
  const hosts = new HostList(servers, new Prng(3));
  const round = [hosts.next(), hosts.next(), hosts.next()];
  hosts.prefer(round[2]!);
  expect([hosts.next(), hosts.next()]).toEqual([round[2], round[0]]);
  hosts.prefer("elsewhere:1" as Address);
  expect(hosts.next()).toBe(round[1]);
});

test("frames are reassembled wherever the stream is split", async () => {
  const frames = fc.array(fc.uint8Array({ maxLength: 12 }), { maxLength: 8 });
  await fc.assert(
    fc.property(frames, fc.array(fc.nat(60), { maxLength: 12 }), (payloads, cuts) => {
      const stream = joined(...payloads.flatMap((payload) => [Uint8Array.of(0, 0, 0, payload.length), payload]));
      const reader = new FrameReader(100);
      const got: number[][] = [];
      let at = 0;
      for (const cut of [...cuts, stream.length]) {
        const chunk = stream.slice(at, Math.max(at, Math.min(at + cut, stream.length)));
        at += chunk.length;
        const kept: Uint8Array[] = [];
        const readable = reader.push(chunk, (bytes, start, end, owned) => {
          const view = keep(bytes.subarray(start, end), owned)!;
          kept.push(view);
          return true;
        });
        expect(readable).toBe(true);
        // The chunk was lent.
        chunk.fill(0xee);
        got.push(...kept.map((bytes) => [...bytes]));
      }
      expect(got).toEqual(payloads.map((payload) => [...payload]));
    }),
    { seed: 1, numRuns: 1000 },
  );
});

test.each([1, 70_000])("a large frame length allocates little memory while only %i bytes have arrived", (count) => {
  const reader = new FrameReader(0x7fff_ffff);
  const start = new Uint8Array(count);
  const before = process.memoryUsage().arrayBuffers;
  const readers = Array.from({ length: 100 }, () => new FrameReader(0x7fff_ffff));
  for (const each of readers) each.push(joined(Uint8Array.of(0x7f, 0xff, 0xff, 0xff), start), () => true);
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(16 * 1024 * 1024 + 400 * count);
  expect(reader.push(Uint8Array.of(0x80, 0, 0, 0), () => true)).toBe(false);
});

test("the client's copy of a Node Buffer does not share the original's memory", () => {
  const buffer = Buffer.from("abc");
  const kept = keep(buffer, false)!;
  buffer.fill(0);
  expect([...kept]).toEqual([97, 98, 99]);
});

test.each([
  [1000, 333, 666],
  [4000, 1000, 2666],
  [6000, 1000, 4000],
  [10_000, 2333, 6666],
  [30_000, 9000, 20_000],
  [120_000, 10_000, 80_000],
])("a session of %i ms has a ping interval of %i ms and a read timeout of %i ms", (timeout, ping, silence) => {
  const times = new SessionTimes(configOf("a", {}), { attemptsPerTimeout: 3 });
  times.negotiated(timeout, 0);
  expect([times.pingAt, times.silentAt]).toEqual([ping, silence]);
  expect(times.pingAt).toBeLessThan(times.silentAt);
  expect(times.attempt).toBe(Math.floor(timeout / 3));
});

test("invalid client options are rejected", () => {
  for (const options of [
    { sessionTimeout: 0 },
    { sessionTimeout: Number.NaN },
    { connectTimeout: -1 },
    { replyBytesMax: 1.5 },
    { lastZxidSeen: 5n },
    { lastZxidSeen: -1 },
    { sessionTimeout: 2 ** 31 },
    { session: { id: 5, password: new Uint8Array(16) } },
    { session: { id: 5n, password: "secret" } },
  ]) {
    expect(() => configOf("a", options as ClientOptions)).toThrow(ZooKeeperError);
  }
  expect(configOf("a", { connectTimeout: Infinity, auth: [{ scheme: "digest", auth: "a:b" }] })).toMatchObject({
    connectTimeout: Infinity,
    credentials: [{ scheme: "digest", auth: Uint8Array.of(97, 58, 98) }],
  });
});

test("the client copies credentials, so zeroing the caller's buffer does not break a reconnect", () => {
  const auth = Buffer.from("a:b");
  const [kept] = configOf("a", { auth: [{ scheme: "digest", auth }] }).credentials;
  auth.fill(0);
  expect(kept!.auth).toEqual(Uint8Array.of(97, 58, 98));
});

test("client errors carry ZooKeeper's error names", () => {
  const error = new ZooKeeperError(Code.NONODE, "/a");
  expect(error).toMatchObject({ name: "ZooKeeperError", code: "NONODE", errno: -101, path: "/a" });
  expect(error.message).toBe("NONODE for /a: the node does not exist");
  expect(isZooKeeperError(error, "NODEEXISTS", "NONODE")).toBe(true);
  expect(isZooKeeperError(error, "NODEEXISTS")).toBe(false);
  expect(isZooKeeperError(new Error("NONODE"))).toBe(false);
});

function replyWith(results: MultiResult[]) {
  return { reader: new Reader(bytesFrom((w) => writeMultiResponse(w, results))), root: new Chroot("/"), owned: false };
}

test("the reply to a failed transaction has an OK header and names the failed operation in its body", () => {
  const [ok, culprit, behind] = [Code.OK, Code.BADVERSION, Code.RUNTIMEINCONSISTENCY];
  const operation = multi([
    { type: "create", path: "/a" },
    { type: "check", path: "/b", version: 3 },
    { type: "delete", path: "/c" },
  ]);
  const failure = operation.read(replyWith([ok, culprit, behind].map((err) => ({ type: OpCode.error, err }))));
  expect(failure).toBeInstanceOf(TransactionError);
  expect(failure).toMatchObject({ code: "BADVERSION", path: "/b", index: 1 });
  expect((failure as TransactionError).operations.map((each) => each.code)).toEqual([
    "OK",
    "BADVERSION",
    "RUNTIMEINCONSISTENCY",
  ]);
});

test("the caller may reuse the array of a transaction or multi-read right after the call", () => {
  const writes: WriteOperation[] = [{ type: "delete", path: "/a" }];
  const transaction = multi(writes);
  writes.length = 0;
  const deleted = replyWith([{ type: OpCode.delete }]);
  expect(transaction.read(deleted)).toEqual([{ type: "delete" }]);
  const reads: ReadOperation[] = [{ type: "getData", path: "/a" }];
  const several = multiRead(reads);
  reads.length = 0;
  const request = new Writer();
  several.write(request, new Chroot("/"));
  expect(readMultiReadRequest(new Reader(request.take()))).toHaveLength(1);
});

test("a transaction reply whose result count differs from its operation count fails to decode", () => {
  for (const operation of [multi([]), multiRead([])]) {
    const reply = replyWith([{ type: OpCode.delete }]);
    operation.read(reply);
    expect(reply.reader.failed).toBe(true);
  }
});

test("a listener with two matching watches is notified once", () => {
  const registry = new WatchRegistry();
  const listener = (): void => {};
  const other = (): void => {};
  registry.add("data", "/a", listener);
  registry.add("data", "/a", listener);
  registry.add("persistent", "/a", listener);
  registry.add("persistentRecursive", "/", listener);
  registry.add("data", "/a", other);
  expect([...registry.takeListeners(3, "/a")]).toEqual([listener, other]);
  expect([...registry.takeListeners(3, "/a")]).toEqual([listener]);
  expect([...registry.takeAll()]).toEqual([listener]);
  expect(registry.batches()).toEqual([]);
});

// On the wire, type 1 is children, 2 data and 4 persistent. A star marks the watch of another listener.
test.each([
  ["data child", "data", [2]],
  ["exist child", "data", [2]],
  ["data child", "children", [1]],
  ["data child child*", "children", []],
  ["data exist*", "data", []],
  ["data persistentRecursive", "data", []],
  ["persistent persistent* data", "persistent", []],
  ["persistent persistentRecursive", "persistent", [4]],
] as const)("of the watches %s, a removal of %s takes only types %j from the server", (watches, type, serverTypes) => {
  const [registry, listener] = [new WatchRegistry(), (): void => {}];
  for (const name of watches.split(" "))
    registry.add(name.replace("*", "") as never, "/a", name.endsWith("*") ? () => {} : listener);
  expect(registry.planRemoval("/a", type, listener)).toMatchObject({ serverTypes, toSetAgain: [] });
});
