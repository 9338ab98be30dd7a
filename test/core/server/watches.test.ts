/** What watches promise, claim by claim; the names are those of the claims that simulations check. */
import { expect, test } from "vitest";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { SetWatches2Request } from "../../../core/protocol/requests.ts";
import {
  writeSetWatches2Request,
  writeSetWatchesRequest,
  writeWatchTypeRequest,
} from "../../../core/protocol/requests.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { isEvent, RawClient, readBody, setDataBody } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

const { nodeCreated, nodeDeleted, nodeDataChanged, nodeChildrenChanged } = EventType;

/** A server with `/a`, a client that writes and a client that watches. */
function scene(): { bench: ServerBench; writer: RawClient; watcher: RawClient } {
  const bench = new ServerBench();
  const writer = new RawClient(bench);
  writer.created("/a", "0");
  return { bench, writer, watcher: new RawClient(bench) };
}

/** The events since the last look, as type and path. */
function events(client: RawClient): [number, string | null][] {
  return client.takeEvents().map(({ type, path }) => [type, path]);
}

function setWatches(client: RawClient, lists: Partial<SetWatches2Request>): number {
  const none: string[] = [];
  const whole = {
    relativeZxid: 0 as Zxid,
    dataWatches: none,
    existWatches: none,
    childWatches: none,
    persistentWatches: none,
    persistentRecursiveWatches: none,
    ...lists,
  };
  return client.send(OpCode.setWatches2, (w) => writeSetWatches2Request(w, whole), -8);
}

const removeWatches = (client: RawClient, path: string, type: number, op: 17 | 18 = OpCode.removeWatches) =>
  client.err(op, (w) => writeWatchTypeRequest(w, { path, type }));

test("watches: a one-shot watch fires at most once, with the zxid of the change", () => {
  const { writer, watcher } = scene();
  watcher.getData("/a", true);
  const { zxid } = writer.setData("/a", "1");
  writer.setData("/a", "2");
  expect(watcher.takeEvents()).toEqual([{ type: nodeDataChanged, state: 3, path: "/a", zxid }]);
  writer.delete("/a");
  expect(events(watcher)).toEqual([]);
});

test("watches: each kind of read sets the matching kind of watch", () => {
  const { writer, watcher } = scene();
  watcher.exists("/a", true);
  watcher.getChildren("/a", true);
  watcher.exists("/b", true);
  watcher.getData("/c", true);
  watcher.getChildren("/c", true);
  writer.created("/a/x");
  writer.setData("/a/x", "1");
  writer.setData("/a", "1");
  writer.created("/b");
  writer.created("/c");
  expect(events(watcher)).toEqual([
    [nodeChildrenChanged, "/a"],
    [nodeDataChanged, "/a"],
    [nodeCreated, "/b"],
  ]);
});

test("watches: a client gets the event before it can read the new data, even for its own write (W2)", () => {
  const { writer, watcher } = scene();
  for (const client of [watcher, writer]) client.getData("/a", true);
  writer.send(OpCode.setData, setDataBody("/a", "1"));
  watcher.send(OpCode.getData, readBody("/a"));
  expect(writer.take().map(isEvent)).toEqual([true, false]);
  expect(watcher.take().map(isEvent)).toEqual([true, false]);
});

test("watches: a read queued behind the client's own write is answered after the event (W2)", () => {
  const { bench, writer, watcher } = scene();
  watcher.getData("/a", true);
  bench.diskHeld = true;
  writer.send(OpCode.setData, setDataBody("/a", "1"));
  watcher.sendCreate("/w");
  watcher.send(OpCode.getData, readBody("/a"));
  bench.releaseDisk();
  expect(watcher.take().map(isEvent)).toEqual([true, false, false]);
});

test("watch events arrive in the order of zxids, and inside a multi in the order of its operations", () => {
  const { writer, watcher } = scene();
  watcher.addWatch("/", 1);
  const one = { type: OpCode.create, request: { path: "/m", data: null, acl: OPEN_ACL_UNSAFE, flags: 0 } } as const;
  const two = { type: OpCode.setData, request: { path: "/a", data: null, version: -1 } } as const;
  const three = { type: OpCode.delete, request: { path: "/m", version: -1 } } as const;
  writer.multi([one, two, three]);
  writer.setData("/a", "1");
  const seen = watcher.takeEvents();
  expect(seen.map(({ type, path }) => [type, path])).toEqual([
    [nodeCreated, "/m"],
    [nodeDataChanged, "/a"],
    [nodeDeleted, "/m"],
    [nodeDataChanged, "/a"],
  ]);
  const zxids = seen.map(({ zxid }) => zxid);
  expect(zxids).toEqual([4, 4, 4, 5]);
});

test("watch events and replies keep their order on a connection", () => {
  const { bench, writer, watcher } = scene();
  watcher.addWatch("/", 1);
  watcher.take();
  bench.diskHeld = true;
  for (let i = 0; i < 4; i++) {
    writer.send(OpCode.setData, setDataBody("/a", `${i}`));
    watcher.send(OpCode.sync, (w) => w.string("/"));
  }
  bench.releaseDisk();
  expect(watcher.take().map(isEvent)).toEqual([true, false, true, false, true, false, true, false]);
});

test("watches: setWatches fires missed events before its reply, and re-registers the other watches (W5)", () => {
  const { writer, watcher } = scene();
  for (const path of ["/same", "/changed", "/gone", "/parent"]) writer.created(path);
  const seen = watcher.ping().zxid;
  watcher.peer.cut();
  writer.setData("/changed", "1");
  writer.delete("/gone");
  writer.created("/new");
  writer.created("/parent/x");
  const again = watcher.resume();
  const xid = setWatches(again, {
    relativeZxid: seen as Zxid,
    dataWatches: ["/same", "/changed", "/gone"],
    existWatches: ["/new", "/later"],
    childWatches: ["/parent", "/same", "/gone"],
  });
  expect(again.take()).toMatchObject([
    { type: nodeDataChanged, path: "/changed", zxid: -1 },
    { type: nodeDeleted, path: "/gone" },
    { type: nodeCreated, path: "/new" },
    { type: nodeChildrenChanged, path: "/parent" },
    { type: nodeDeleted, path: "/gone" },
    { xid, err: 0 },
  ]);
  writer.setData("/same", "1");
  writer.created("/same/x");
  writer.created("/later");
  expect(events(again)).toEqual([
    [nodeDataChanged, "/same"],
    [nodeChildrenChanged, "/same"],
    [nodeCreated, "/later"],
  ]);
});

test("watches: setWatches works without persistent lists, and a null list fails without setting a watch (W5)", () => {
  const { bench, watcher } = scene();
  const lists = { relativeZxid: 0 as Zxid, existWatches: [], childWatches: [] };
  watcher.send(OpCode.setWatches, (w) => writeSetWatchesRequest(w, { ...lists, dataWatches: ["/a"] }));
  expect(watcher.take()).toMatchObject([{ type: nodeDataChanged, path: "/a" }, { err: 0 }]);
  watcher.send(OpCode.setWatches, (w) => writeSetWatchesRequest(w, { ...lists, dataWatches: null }));
  expect(watcher.take()).toMatchObject([{ err: -5 }]);
  expect(bench.state.watches.count).toBe(0);
});

test("watches: a persistent watch survives delete and create, and fires once per change", () => {
  const { writer, watcher } = scene();
  expect(watcher.addWatch("/a", 0)).toMatchObject({ err: 0, body: new Uint8Array(4) });
  writer.setData("/a", "1");
  writer.setData("/a", "2");
  writer.created("/a/x");
  writer.setData("/a/x", "1");
  writer.delete("/a/x");
  writer.delete("/a");
  writer.created("/a");
  expect(events(watcher)).toEqual([
    [nodeDataChanged, "/a"],
    [nodeDataChanged, "/a"],
    [nodeChildrenChanged, "/a"],
    [nodeChildrenChanged, "/a"],
    [nodeDeleted, "/a"],
    [nodeCreated, "/a"],
  ]);
});

test("a plain watch on the same path does not downgrade a persistent one", () => {
  const { writer, watcher } = scene();
  watcher.addWatch("/a", 1);
  watcher.getData("/a", true);
  writer.setData("/a", "1");
  writer.setData("/a", "2");
  expect(events(watcher)).toEqual([
    [nodeDataChanged, "/a"],
    [nodeDataChanged, "/a"],
  ]);
});

test("watches: a persistent watch re-registered after a reconnect gets no missed events", () => {
  const { writer, watcher } = scene();
  watcher.peer.cut();
  writer.setData("/a", "1");
  const again = watcher.resume();
  setWatches(again, { persistentWatches: ["/a", "/none"], persistentRecursiveWatches: ["/a"] });
  expect(again.take()).toMatchObject([{ err: 0 }]);
  writer.setData("/a", "2");
  writer.created("/none");
  expect(events(again)).toEqual([
    [nodeDataChanged, "/a"],
    [nodeCreated, "/none"],
  ]);
});

test("watches: a removed watch no longer fires, and its removal sends no event (W7)", () => {
  const { writer, watcher } = scene();
  const kinds: [type: number, arm: () => void][] = [
    [1, () => watcher.getChildren("/a", true)],
    [2, () => watcher.getData("/a", true)],
    [3, () => watcher.exists("/a", true)],
    [4, () => watcher.addWatch("/a", 0)],
    [5, () => watcher.addWatch("/a", 1)],
  ];
  for (const [type, arm] of kinds) {
    expect(removeWatches(watcher, "/a", type)).toBe(-121);
    arm();
    expect(removeWatches(watcher, "/a", type, OpCode.checkWatches)).toBe(0);
    expect(removeWatches(writer, "/a", type, OpCode.checkWatches)).toBe(-121);
    expect(removeWatches(watcher, "/a", type)).toBe(0);
    expect(removeWatches(watcher, "/a", type)).toBe(-121);
    writer.setData("/a", "x");
    expect(events(watcher)).toEqual([]);
  }
  expect(removeWatches(watcher, "/a", 6)).toBe(-5);
});

test("watches: a watch ends with its connection, and the session's next connection has none", () => {
  const { bench, writer, watcher } = scene();
  watcher.getData("/a", true);
  watcher.addWatch("/", 1);
  watcher.peer.cut();
  const again = watcher.resume();
  writer.setData("/a", "1");
  expect(events(again)).toEqual([]);
  expect(bench.state.watches.count).toBe(0);
});

test("watches: failed writes, setACL and reads fire no event (W10)", () => {
  const { writer, watcher } = scene();
  watcher.addWatch("/", 1);
  watcher.getData("/a", true);
  writer.setData("/a", "1", 77);
  writer.create("/a");
  writer.delete("/none");
  writer.setAcl("/a", OPEN_ACL_UNSAFE);
  const failing = { type: OpCode.delete, request: { path: "/none", version: -1 } } as const;
  writer.multi([{ type: OpCode.setData, request: { path: "/a", data: null, version: -1 } }, failing]);
  writer.getData("/a");
  writer.sync("/a");
  expect(events(watcher)).toEqual([]);
});

test("watches: a refused read sets no watch", () => {
  const { bench, writer, watcher } = scene();
  writer.setAcl("/a", [{ perms: 2, scheme: "world", id: "anyone" }]);
  expect([watcher.getData("/a", true).err, watcher.getChildren("/a", true).err]).toEqual([-102, -102]);
  expect(watcher.exists("/a", true).err).toBe(-102);
  expect(bench.state.watches.count).toBe(0);
});

test("watches: a client without read permission is not notified, and its watch is still consumed", () => {
  const { bench, writer, watcher } = scene();
  watcher.getData("/a", true);
  writer.setAcl("/a", [{ perms: 2, scheme: "world", id: "anyone" }]);
  writer.setData("/a", "1");
  expect(events(watcher)).toEqual([]);
  expect(bench.state.watches.count).toBe(0);
});

test("watches: two thousand watchers of one node are each notified once, while the change is applied", () => {
  const bench = new ServerBench({ maxClientCnxns: 0 });
  const writer = new RawClient(bench, { timeout: 60_000 });
  writer.created("/a");
  const watchers = Array.from({ length: 2000 }, () => new RawClient(bench, { timeout: 60_000 }));
  for (const watcher of watchers) watcher.getData("/a", true);
  writer.setData("/a", "1");
  expect(watchers.every((watcher) => watcher.takeEvents().length === 1)).toBe(true);
});
