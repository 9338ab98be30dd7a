import { beforeEach, expect, test } from "vitest";
import { addWatch, create, exists, getChildren, getConfig, getData } from "../../../core/client/operations.ts";
import type { Writer } from "../../../core/jute/writer.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { writeStat } from "../../../core/protocol/data.ts";
import { Xids } from "../../../core/protocol/headers.ts";
import { readSetWatches2Request, readSetWatchesRequest } from "../../../core/protocol/requests.ts";
import { type ClientBench, connectedBench, notification, reply, STAT } from "../../support/client-bench.ts";
import { joined } from "../../support/bytes.ts";

const stat = (w: Writer): void => writeStat(w, STAT);
const nodeData = (w: Writer): void => {
  w.buffer(null);
  stat(w);
};
const noChildren = (w: Writer): void => w.int(0);
const ok = (w: Writer): void => w.int(0);

let bench: ClientBench;
beforeEach(() => watching());

/** A connected client that watches /d (data), /e (exists, missing), /c (children), /p and /r (persistent). */
function watching(zxidSeen = 50, chroot = "/"): void {
  bench = connectedBench({ chroot });
  bench.call(getData("/d", bench.listener("d")));
  bench.call(exists("/e", bench.listener("e")));
  bench.call(getChildren("/c", bench.listener("c")));
  bench.call(addWatch("/p", "persistent", bench.listener("p")));
  bench.call(addWatch("/r", "persistentRecursive", bench.listener("r")));
  bench.deliver(reply(1, zxidSeen, 0, nodeData));
  bench.deliver(reply(2, zxidSeen, Code.NONODE));
  bench.deliver(reply(3, zxidSeen, 0, noChildren));
  bench.deliver(reply(4, zxidSeen, 0, ok));
  bench.deliver(reply(5, zxidSeen, 0, ok));
  bench.requests();
  bench.log.length = 0;
}

test("client watches: a one-shot watch fires once, with the zxid if the server sends it", () => {
  bench.deliver(notification("nodeDataChanged", "/d", 60));
  bench.deliver(notification("nodeDataChanged", "/d", 61));
  expect(bench.events).toEqual([{ type: "nodeDataChanged", state: "connected", path: "/d", zxid: 60 }]);
});

test("client watches: a notification is delivered before the reply that follows it", () => {
  bench.call(getData("/d"), "read");
  bench.deliver(joined(notification("nodeDataChanged", "/d"), reply(6, 60, 0, nodeData)));
  expect(bench.log).toEqual(["d: nodeDataChanged /d", "read: ok"]);
});

test("client watches: a watch on a missing node fires on creation, and the watch of a failed call never fires", () => {
  bench.call(getData("/x", bench.listener("x")));
  bench.deliver(reply(6, 60, Code.NONODE));
  bench.deliver(joined(notification("nodeCreated", "/e"), notification("nodeCreated", "/x")));
  expect(bench.log).toEqual(["e: nodeCreated /e"]);
});

test("client watches: a delete consumes data and child watches, and notifies a listener of both once", () => {
  const both = bench.listener("both");
  bench.call(getData("/b", both));
  bench.call(getChildren("/b", both));
  bench.deliver(joined(reply(6, 60, 0, nodeData), reply(7, 60, 0, noChildren)));
  bench.deliver(notification("nodeDeleted", "/b"));
  bench.deliver(notification("nodeChildrenChanged", "/b"));
  expect(bench.log).toEqual(["both: nodeDeleted /b"]);
});

test("client watches: data watches ignore child changes, and child watches ignore data changes", () => {
  bench.deliver(joined(notification("nodeChildrenChanged", "/d"), notification("nodeDataChanged", "/c")));
  expect(bench.log).toEqual([]);
  bench.deliver(joined(notification("nodeChildrenChanged", "/c"), notification("nodeDeleted", "/d")));
  expect(bench.log).toEqual(["c: nodeChildrenChanged /c", "d: nodeDeleted /d"]);
});

test("client watches: persistent watches keep firing; recursive ones fire for descendants, but not with child events", () => {
  bench.deliver(
    joined(
      notification("nodeCreated", "/p"),
      notification("nodeChildrenChanged", "/p"),
      notification("nodeDeleted", "/p"),
      notification("nodeDataChanged", "/p/below"),
      notification("none", "/p"),
      notification("nodeCreated", "/r/a/b"),
      notification("nodeChildrenChanged", "/r"),
      notification("nodeDeleted", "/r"),
      notification("nodeCreated", "/rother"),
    ),
  );
  expect(bench.log).toEqual([
    "p: nodeCreated /p",
    "p: nodeChildrenChanged /p",
    "p: nodeDeleted /p",
    "r: nodeCreated /r/a/b",
    "r: nodeDeleted /r",
  ]);
});

test("client watches: a recursive watch on the root fires for every path", () => {
  bench.call(addWatch("/", "persistentRecursive", bench.listener("root")));
  bench.deliver(reply(6, 60, 0, ok));
  bench.deliver(joined(notification("nodeCreated", "/"), notification("nodeCreated", "/a/b")));
  expect(bench.log).toEqual(["root: nodeCreated /", "root: nodeCreated /a/b"]);
});

test("client watches: after a reconnect, all watches are re-registered before any other request", () => {
  // More of the same change may have been under way.
  bench.deliver(notification("nodeChildrenChanged", "/p", 51));
  bench.call(getData("/d", bench.listener("lost")));
  bench.drop();
  bench.call(getData("/later"));
  bench.advance(1000);
  bench.establish();
  const requests = bench.requests();
  expect(requests.map((request) => [request.name, request.xid])).toEqual([
    ["setWatches2", Xids.setWatches],
    ["getData", 7],
  ]);
  expect(readSetWatches2Request(requests[0]!.body)).toEqual({
    relativeZxid: 50,
    dataWatches: ["/d"],
    existWatches: ["/e"],
    childWatches: ["/c"],
    persistentWatches: ["/p"],
    persistentRecursiveWatches: ["/r"],
  });
});

test("client watches: a change missed while disconnected is delivered first and consumes its watch", () => {
  bench.reconnect();
  bench.call(getData("/d"), "read");
  bench.log.length = 0;
  bench.deliver(
    joined(
      notification("nodeDataChanged", "/d"),
      notification("nodeCreated", "/e"),
      notification("nodeDeleted", "/c"),
      reply(Xids.setWatches, 70),
      reply(6, 70, 0, nodeData),
    ),
  );
  expect(bench.log).toEqual(["d: nodeDataChanged /d", "e: nodeCreated /e", "c: nodeDeleted /c", "read: ok"]);
  bench.reconnect();
  expect(readSetWatches2Request(bench.request().body)).toMatchObject({
    relativeZxid: 70,
    dataWatches: [],
    existWatches: [],
    childWatches: [],
    persistentWatches: ["/p"],
    persistentRecursiveWatches: ["/r"],
  });
});

test("client watches: a reconnect tells persistent watches, but not one-shot ones, that events may be lost", () => {
  bench.reconnect();
  expect(bench.log).toEqual(["connecting", "connected", "p: none connected", "r: none connected"]);
});

test("client watches: without persistent watches, the setWatches request of servers before 3.6 is used", () => {
  bench = connectedBench();
  bench.call(getData("/d", bench.listener()));
  bench.deliver(reply(1, 9, 0, nodeData));
  bench.reconnect();
  const request = bench.request();
  expect(request.name).toBe("setWatches");
  expect(readSetWatchesRequest(request.body)).toMatchObject({
    dataWatches: ["/d"],
    existWatches: [],
    childWatches: [],
  });
  expect(request.body.remaining).toBe(0);
});

test("client watches: many watches are re-registered in packets of bounded size, all with the same zxid", () => {
  bench = connectedBench({ requestBytesMax: 1000 });
  const paths = Array.from({ length: 3000 }, (_, i) => `/${String(i).padStart(99, "0")}`);
  for (const path of paths) bench.call(exists(path, bench.listener()));
  for (let i = 1; i <= paths.length; i++) bench.deliver(reply(i, 40, 0, stat));
  bench.reconnect();
  const batches = bench.requests().map((request) => readSetWatchesRequest(request.body));
  expect(batches.length).toBe(3);
  for (const batch of batches) {
    expect(batch.relativeZxid).toBe(40);
    expect(batch.dataWatches!.length).toBeLessThanOrEqual(1310);
  }
  expect(batches.flatMap((batch) => batch.dataWatches!)).toEqual(paths);
});

test("client watches: a missed change is still delivered if the connection breaks again before re-registration", () => {
  const again = (): number => {
    bench.reconnect();
    return readSetWatches2Request(bench.request().body).relativeZxid;
  };
  expect(again()).toBe(50);
  // The server is at 60, and there may be more watches that it has not heard of yet.
  bench.deliver(reply(Xids.setWatches, 60, 0));
  expect(again()).toBe(50);
  expect(bench.client.lastZxidSeen).toBe(60);
});

test("client watches: the client disconnects from a server that fails to re-register its watches", () => {
  bench.reconnect();
  bench.deliver(reply(Xids.setWatches, 70, Code.MARSHALLINGERROR));
  expect(bench.peer.closed).toBe(true);
  expect(bench.client.state).toBe("connecting");
});

test("client watches: with a chroot, paths are prefixed on the wire and unprefixed in the API", () => {
  watching(50, "/app");
  bench.deliver(joined(notification("nodeDataChanged", "/app/d"), notification("nodeCreated", "/app/r/x")));
  bench.deliver(joined(notification("nodeChildrenChanged", "/c"), notification("nodeChildrenChanged", "/apple")));
  expect(bench.log).toEqual(["d: nodeDataChanged /d", "r: nodeCreated /r/x"]);
  const made = bench.call(create("/n"));
  const root = bench.call(getData("/", bench.listener("root")));
  const requests = bench.requests();
  expect(requests.map((request) => request.body.string())).toEqual(["/app/n", "/app"]);
  bench.deliver(reply(6, 60, 0, (w) => w.string("/app/n")));
  bench.deliver(reply(7, 60, 0, nodeData));
  expect(made.value).toBe("/n");
  expect(root.settled).toBe(true);
  bench.deliver(notification("nodeDataChanged", "/app"));
  expect(bench.log.at(-1)).toBe("root: nodeDataChanged /");
  expect(bench.removeWatches("/app/e", "any").error?.code).toBe("NOWATCHER");
  bench.reconnect();
  expect(readSetWatches2Request(bench.request().body)).toMatchObject({
    existWatches: ["/app/e"],
    persistentWatches: ["/app/p"],
  });
});

test("client watches: /zookeeper/config and its watch ignore the chroot", () => {
  bench = connectedBench({ chroot: "/app" });
  const listener = bench.listener("config");
  bench.call(getConfig(listener));
  expect(bench.request().body.string()).toBe("/zookeeper/config");
  bench.deliver(reply(1, 2, 0, nodeData));
  bench.deliver(notification("nodeDataChanged", "/zookeeper/config"));
  expect(bench.log.at(-1)).toBe("config: nodeDataChanged /zookeeper/config");
  bench.call(getConfig(listener));
  bench.deliver(reply(bench.request().xid, 3, 0, nodeData));
  const removal = bench.removeWatches("/zookeeper/config", "any", listener);
  const request = bench.request();
  expect([request.name, request.body.string()]).toEqual(["removeWatches", "/zookeeper/config"]);
  bench.deliver(reply(request.xid, 3));
  expect(removal).toMatchObject({ settled: true, error: undefined });
});

test("client watches: removing the last watch of a path removes the path's watches on the server", () => {
  bench = connectedBench();
  const listener = bench.listener("w");
  bench.call(getData("/a", listener));
  bench.call(getData("/a"));
  bench.deliver(joined(reply(1, 2, 0, nodeData), reply(2, 2, 0, nodeData)));
  bench.requests();
  const removal = bench.removeWatches("/a", "data", listener);
  const request = bench.request();
  expect([request.name, request.body.string(), request.body.int()]).toEqual(["removeWatches", "/a", 3]);
  expect(removal.settled).toBe(false);
  bench.deliver(reply(request.xid, 3));
  expect(removal).toMatchObject({ settled: true, error: undefined });
  expect(bench.log.at(-1)).toBe("w: dataWatchRemoved /a");
  bench.deliver(notification("nodeDataChanged", "/a"));
  expect(bench.events.length).toBe(1);
});

test("client watches: removing one of several listeners keeps the watch on the server", () => {
  bench = connectedBench();
  const [one, other] = [bench.listener("one"), bench.listener("other")];
  bench.call(getData("/a", one));
  bench.call(getData("/a", other));
  bench.deliver(joined(reply(1, 2, 0, nodeData), reply(2, 2, 0, nodeData)));
  bench.requests();
  expect(bench.removeWatches("/a", "data", one)).toMatchObject({ settled: true, error: undefined });
  expect(bench.requests()).toEqual([]);
  bench.deliver(notification("nodeDataChanged", "/a"));
  expect(bench.log.slice(-2)).toEqual(["one: dataWatchRemoved /a", "other: nodeDataChanged /a"]);
});

test("client watches: removing a listener keeps a watch that a concurrent call is setting", () => {
  bench = connectedBench();
  const one = bench.listener("one");
  bench.call(getData("/a", one));
  bench.call(getData("/a", bench.listener("other")));
  bench.deliver(reply(1, 2, 0, nodeData));
  bench.requests();
  expect(bench.removeWatches("/a", "data", one)).toMatchObject({ settled: true, error: undefined });
  expect(bench.requests()).toEqual([]);
  bench.deliver(joined(reply(2, 2, 0, nodeData), notification("nodeDataChanged", "/a")));
  expect(bench.log.slice(-2)).toEqual(["one: dataWatchRemoved /a", "other: nodeDataChanged /a"]);
});

test("client watches: a persistent watch cancelled while being set is removed, unless the path has other listeners", () => {
  bench.call(addWatch("/x", "persistentRecursive", bench.listener("x"))).withdrawn = true;
  bench.call(addWatch("/d", "persistent", bench.listener("d"))).withdrawn = true;
  bench.call(addWatch("/y", "persistent", bench.listener("y"))).withdrawn = true;
  bench.call(exists("/y", bench.listener("y")));
  bench.requests();
  bench.deliver(joined(...[6, 7, 8].map((xid) => reply(xid, 60, 0, ok)), reply(9, 60, Code.NONODE)));
  const request = bench.request();
  expect([request.name, request.body.string(), request.body.int()]).toEqual(["removeWatches", "/x", 3]);
  bench.deliver(joined(reply(request.xid, 60), notification("nodeCreated", "/x/y")));
  expect(bench.log).toEqual([]);
});

test("client watches: removing a one-shot watch keeps a persistent watch on the same path", () => {
  bench.call(getData("/p", bench.listener("once")));
  bench.deliver(reply(6, 60, 0, nodeData));
  bench.requests();
  expect(bench.removeWatches("/p", "data")).toMatchObject({ settled: true, error: undefined });
  expect(bench.requests()).toEqual([]);
  bench.removeWatches("/p", "persistent");
  const request = bench.request();
  expect([request.body.string(), request.body.int()]).toEqual(["/p", 3]);
  bench.deliver(reply(request.xid, 61));
  expect(bench.log).toEqual(["once: dataWatchRemoved /p", "p: persistentWatchRemoved /p"]);
});

test("client watches: a one-shot watch is not sent if a persistent one covers it, which 3.8 would drop", () => {
  watching(60);
  bench.call(getData("/p", bench.listener("data")));
  bench.call(getChildren("/p", bench.listener("children")));
  bench.call(exists("/r", bench.listener("node")));
  bench.call(getChildren("/r", bench.listener("other children")));
  const asked = bench.requests().map(({ body }) => [body.string(), body.boolean()]);
  // Recursive ones do not hear of children as such.
  expect(asked).toEqual([
    ["/p", false],
    ["/p", false],
    ["/r", false],
    ["/r", true],
  ]);
  bench.deliver(joined(reply(6, 61, 0, nodeData), reply(7, 61, 0, noChildren)));
  bench.deliver(joined(reply(8, 61, Code.NONODE), reply(9, 61, 0, noChildren)));
  expect(bench.requests()).toEqual([]);
  bench.deliver(joined(notification("nodeDataChanged", "/p"), notification("nodeCreated", "/r")));
  expect(bench.log).toEqual([
    "data: nodeDataChanged /p",
    "p: nodeDataChanged /p",
    "node: nodeCreated /r",
    "r: nodeCreated /r",
  ]);
  // The one for children relies on what is removed.
  bench.removeWatches("/p", "persistent");
  const [removal, setWatches] = bench.requests();
  expect(removal!.name).toBe("removeWatches");
  const again = { relativeZxid: 61, dataWatches: [], existWatches: [], childWatches: ["/p"] };
  expect(readSetWatchesRequest(setWatches!.body)).toEqual(again);
});

test("client watches: a one-shot watch is sent if the persistent watch on its path is being removed", () => {
  watching(60);
  for (const path of ["/p", "/r"]) {
    const removal = bench.removeWatches(path, path === "/p" ? "persistent" : "persistentRecursive");
    bench.call(getData(path, bench.listener("data")));
    const { xid, body } = bench.requests()[1]!;
    expect([body.string(), body.boolean()]).toEqual([path, true]);
    bench.deliver(joined(reply(xid - 1, 60), reply(xid, 61, 0, nodeData)));
    expect(removal.settled).toBe(true);
    expect(bench.requests()).toEqual([]);
  }
});

test("client watches: a persistent watch is sent again after a concurrent one-shot watch on the same path", () => {
  watching(60);
  bench.call(addWatch("/x", "persistent", bench.listener("x")));
  bench.call(getData("/x", bench.listener("once")));
  bench.call(addWatch("/y", "persistentRecursive", bench.listener("y")));
  // No listener wants this watch any more, and it has been set all the same.
  bench.call(exists("/y", bench.listener("late"))).withdrawn = true;
  bench.call(getChildren("/y", bench.listener("children")));
  bench.requests();
  const again = (): unknown => {
    const request = bench.request();
    expect(request.xid).toBe(Xids.setWatches);
    return readSetWatches2Request(request.body);
  };
  const nothing = { dataWatches: [], existWatches: [], childWatches: [] };
  const persistent = { persistentWatches: ["/x"], persistentRecursiveWatches: [] };
  bench.deliver(joined(reply(6, 60, 0, ok), reply(7, 60, 0, nodeData)));
  expect(again()).toEqual({ relativeZxid: 60, ...nothing, ...persistent, dataWatches: ["/x"] });
  bench.deliver(joined(reply(8, 60, 0, ok), reply(9, 60, Code.NONODE)));
  expect(again()).toMatchObject({ ...nothing, persistentRecursiveWatches: ["/y"] });
  // The server has set it before, and the recursive one takes its place.
  bench.deliver(reply(10, 60, 0, noChildren));
  expect(readSetWatchesRequest(bench.request().body)).toMatchObject({ childWatches: ["/y"] });
  // Something has changed before it was set again: the listener may have missed that change.
  bench.deliver(joined(reply(Xids.setWatches, 60), reply(Xids.setWatches, 61)));
  expect(bench.log).toEqual(["y: none connected"]);
});

test("client watches: a recursive and a child watch are sent in the order that makes Apache 3.8 keep both", () => {
  watching(60);
  bench.call(getChildren("/r", bench.listener("children")));
  bench.requests();
  bench.deliver(reply(6, 60, 0, noChildren));
  expect(bench.requests()).toEqual([]);
  bench.call(addWatch("/c", "persistentRecursive", bench.listener("c")));
  bench.requests();
  bench.deliver(reply(7, 60, 0, ok));
  const [recursive, child] = bench.requests().map(({ body }) => body);
  expect(readSetWatches2Request(recursive!)).toMatchObject({ childWatches: [], persistentRecursiveWatches: ["/c"] });
  expect(readSetWatchesRequest(child!)).toMatchObject({ childWatches: ["/c"] });
  bench.reconnect();
  const [all, children] = bench.requests().map(({ body }) => body);
  expect(readSetWatches2Request(all!)).toMatchObject({ childWatches: [], persistentRecursiveWatches: ["/r", "/c"] });
  expect(readSetWatchesRequest(children!)).toMatchObject({ childWatches: ["/c", "/r"] });
});

test("client watches: a removal interrupted by connection loss succeeds, since the server dropped the watch", () => {
  const removal = bench.removeWatches("/d", "any");
  bench.drop();
  expect(removal).toMatchObject({ settled: true, error: undefined });
  expect(bench.removeWatches("/e", "any")).toMatchObject({ settled: true, error: undefined });
  bench.advance(1000);
  bench.establish();
  expect(readSetWatches2Request(bench.request().body)).toMatchObject({ dataWatches: [], existWatches: [] });
});

test("client watches: removing an unknown watch fails without a request to the server", () => {
  expect(bench.removeWatches("/d", "children").error?.code).toBe("NOWATCHER");
  expect(bench.removeWatches("/nowhere", "any").error?.code).toBe("NOWATCHER");
  expect(bench.removeWatches("/d", "any", bench.listener()).error?.code).toBe("NOWATCHER");
  expect(bench.requests()).toEqual([]);
});

test("client watches: a watch that fires during its removal is delivered, and the removal finds no watch", () => {
  const removal = bench.removeWatches("/d", "data");
  bench.deliver(joined(notification("nodeDataChanged", "/d"), reply(bench.request().xid, 60, Code.NOWATCHER)));
  expect(removal.error?.code).toBe("NOWATCHER");
  expect(bench.log).toEqual(["d: nodeDataChanged /d"]);
});

test("client watches: closing the client sends every watch one end event", () => {
  bench.close();
  bench.deliver(reply(bench.request().xid, 70));
  expect(bench.log.toSorted((a, b) => (a < b ? -1 : 1))).toEqual([
    "c: none closed",
    "close: ok",
    "closed",
    "d: none closed",
    "e: none closed",
    "p: none closed",
    "r: none closed",
  ]);
});

test("client watches: a watch that the server refuses rejects with the limit's name, and never fires", () => {
  const calls = [bench.call(exists("/x", bench.listener("x"))), bench.call(exists("/x"))];
  bench.deliver(joined(reply(6, 60, Code.SYSTEMERROR), reply(7, 60, Code.SYSTEMERROR)));
  expect(calls.map(({ error }) => error?.message)).toEqual([
    expect.stringMatching(/^SYSTEMERROR for \/x: the watch was not set.*maxWatchesPerConnection$/),
    expect.stringMatching(/^SYSTEMERROR for \/x: the server may be at a limit/),
  ]);
  bench.deliver(joined(notification("nodeCreated", "/x"), notification("nodeCreated", "/e")));
  expect(bench.log).toEqual(["e: nodeCreated /e"]);
});

const [DATA, CHILDREN] = ["nodeDataChanged", "nodeChildrenChanged"] as const;

// From 3.9 on, only the events that a SetWatches causes have no zxid.
test.each([
  ["the same change of data", notification(DATA, "/x", 61), notification(DATA, "/x"), 1],
  ["the same change of children", notification(CHILDREN, "/x", 61), notification(CHILDREN, "/x"), 1],
  ["data, then missed children", notification(DATA, "/x", 61), notification(CHILDREN, "/x"), 2],
  ["data, then a missed delete", notification(DATA, "/x", 61), notification("nodeDeleted", "/x"), 2],
  ["another node, then missed data", notification(DATA, "/p", 61), notification(DATA, "/x"), 2],
  ["data, then another node", notification(DATA, "/x", 61), notification(DATA, "/p"), 2],
  ["two changes", notification(DATA, "/x", 61), notification(DATA, "/x", 62), 2],
  ["two changes on Apache 3.8", notification(DATA, "/x"), notification(DATA, "/x"), 2],
])("client watches: while watches are set again, each change is reported once: %s", (_, first, second, count) => {
  bench.call(getChildren("/x", () => {}));
  bench.call(addWatch("/x", "persistent", bench.listener()));
  bench.call(getData("/x", () => {}));
  bench.deliver(joined(reply(6, 60, 0, noChildren), reply(7, 60, 0, ok), reply(8, 60, 0, nodeData), first, second));
  expect([bench.requests().at(-1)!.name, bench.events.length]).toEqual(["setWatches2", count]);
});
