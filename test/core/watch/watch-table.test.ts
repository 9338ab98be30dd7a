import { beforeEach, expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import { READ_ALL, WatchTable, WatcherType, isWatcherType } from "../../../core/watch/watch-table.ts";
import type { ReadCheck } from "../../../core/watch/watch-table.ts";
import { Listener } from "./listener.ts";

const { nodeCreated, nodeDeleted, nodeDataChanged, nodeChildrenChanged } = EventType;
const OPEN = 1;
const Z = 7 as Zxid;

let watches: WatchTable;
let alice: Listener;
let bob: Listener;
beforeEach(() => {
  watches = new WatchTable(READ_ALL);
  alice = new Listener("alice");
  bob = new Listener("bob");
});

test("a data watch fires once, with the zxid of the txn", () => {
  watches.addData("/a", alice);
  watches.onDataChanged("/a", 5 as Zxid, OPEN);
  watches.onDataChanged("/a", 6 as Zxid, OPEN);
  expect(alice.events).toEqual([[nodeDataChanged, "/a", 5]]);
  expect(watches.isEmpty).toBe(true);
});

test("watch table: a connection's duplicate watch on a path is stored once", () => {
  watches.addData("/a", alice);
  watches.addData("/a", alice);
  expect(watches.count).toBe(1);
  watches.onDeleted("/a", Z, OPEN, OPEN);
  expect(alice.take()).toEqual([[nodeDeleted, "/a", 7]]);
});

test("watch table: a watch on a missing node fires on its creation, before the parent's child watches", () => {
  watches.addData("/a/b", alice);
  watches.addChild("/a", alice);
  watches.onCreated("/a/b", Z, OPEN, OPEN);
  expect(alice.events).toEqual([
    [nodeCreated, "/a/b", 7],
    [nodeChildrenChanged, "/a", 7],
  ]);
});

test("watch table: a change of a top-level node fires the child watch with the path /", () => {
  watches.addChild("/", alice);
  watches.onCreated("/a", Z, OPEN, OPEN);
  watches.addChild("/", alice);
  watches.onDeleted("/a", Z, OPEN, OPEN);
  expect(alice.events).toEqual([
    [nodeChildrenChanged, "/", 7],
    [nodeChildrenChanged, "/", 7],
  ]);
});

test("watch table: a delete notifies a connection with a data and a child watch once, and consumes both", () => {
  watches.addData("/a", alice);
  watches.addChild("/a", alice);
  watches.addChild("/a", bob);
  watches.addChild("/", alice);
  watches.onDeleted("/a", Z, OPEN, OPEN);
  expect(alice.events).toEqual([
    [nodeDeleted, "/a", 7],
    [nodeChildrenChanged, "/", 7],
  ]);
  expect(bob.events).toEqual([[nodeDeleted, "/a", 7]]);
  expect(watches.isEmpty).toBe(true);
});

test("watch table: two consecutive deletes fire two events, even with no data watches", () => {
  watches.addPersistent("/a", alice, false);
  watches.remove("/a", alice, WatcherType.any);
  for (let i = 0; i < 3; i++) {
    watches.addChild("/a", alice);
    watches.onDeleted("/a", Z, OPEN, OPEN);
  }
  expect(alice.events).toHaveLength(3);
});

test("watch table: setting a child's data fires no watch on its parent", () => {
  watches.addChild("/a", alice);
  watches.addData("/a", alice);
  watches.onDataChanged("/a/b", Z, OPEN);
  expect(alice.events).toEqual([]);
});

test("watch table: a child watch does not fire for the node's own data or creation", () => {
  watches.addChild("/a", alice);
  watches.onDataChanged("/a", Z, OPEN);
  watches.onCreated("/a", Z, OPEN, OPEN);
  expect(alice.events).toEqual([]);
});

test("watch table: a persistent watch fires repeatedly for every event type on its path, but not for descendants", () => {
  watches.addPersistent("/a", alice, false);
  for (let round = 0; round < 2; round++) {
    watches.onCreated("/a", Z, OPEN, OPEN);
    watches.onDataChanged("/a", Z, OPEN);
    watches.onCreated("/a/b", Z, OPEN, OPEN);
    watches.onDataChanged("/a/b", Z, OPEN);
    watches.onDeleted("/a/b", Z, OPEN, OPEN);
    watches.onDeleted("/a", Z, OPEN, OPEN);
    expect(alice.take().map(([type, path]) => [type, path])).toEqual([
      [nodeCreated, "/a"],
      [nodeDataChanged, "/a"],
      [nodeChildrenChanged, "/a"],
      [nodeChildrenChanged, "/a"],
      [nodeDeleted, "/a"],
    ]);
  }
});

test("watch table: a recursive watch fires for its path and all descendants, but never with a child event", () => {
  watches.addPersistent("/a", alice, true);
  watches.onCreated("/a", Z, OPEN, OPEN);
  watches.onCreated("/a/b", Z, OPEN, OPEN);
  watches.onCreated("/a/b/c", Z, OPEN, OPEN);
  watches.onDataChanged("/a/b/c", Z, OPEN);
  watches.onDataChanged("/ab", Z, OPEN);
  watches.onDataChanged("/", Z, OPEN);
  watches.onDeleted("/a/b/c", Z, OPEN, OPEN);
  expect(alice.events.map(([type, path]) => [type, path])).toEqual([
    [nodeCreated, "/a"],
    [nodeCreated, "/a/b"],
    [nodeCreated, "/a/b/c"],
    [nodeDataChanged, "/a/b/c"],
    [nodeDeleted, "/a/b/c"],
  ]);
});

test("watch table: a recursive watch on / fires for every path, including / itself", () => {
  watches.addPersistent("/", alice, true);
  watches.onDataChanged("/", Z, OPEN);
  watches.onDataChanged("/zookeeper/config", Z, OPEN);
  watches.onCreated("/a", Z, OPEN, OPEN);
  expect(alice.events.map(([, path]) => path)).toEqual(["/", "/zookeeper/config", "/a"]);
});

test("watch table: a connection is notified once per change, however many of its watches match", () => {
  watches.addPersistent("/", alice, true);
  watches.addPersistent("/a", alice, true);
  watches.addPersistent("/a/b", alice, true);
  watches.addPersistent("/a/b", alice, false);
  watches.addData("/a/b", alice);
  watches.onDataChanged("/a/b", Z, OPEN);
  expect(alice.take()).toEqual([[nodeDataChanged, "/a/b", 7]]);
  watches.onDeleted("/a/b", Z, OPEN, OPEN);
  expect(alice.take()).toEqual([[nodeDeleted, "/a/b", 7]]);
});

test("watch table: a fired standard watch leaves the persistent and the recursive watch in place", () => {
  watches.addPersistent("/a", alice, true);
  watches.addPersistent("/a", alice, false);
  watches.addData("/a", alice);
  watches.onDataChanged("/a", Z, OPEN);
  expect(watches.has("/a", alice, WatcherType.data)).toBe(false);
  expect(watches.has("/a", alice, WatcherType.persistent)).toBe(true);
  expect(watches.has("/a", alice, WatcherType.persistentRecursive)).toBe(true);
});

test("watch table: removing by type data or children removes only the standard watch", () => {
  watches.addPersistent("/a", alice, false);
  expect(watches.remove("/a", alice, WatcherType.data)).toBe(false);
  expect(watches.remove("/a", alice, WatcherType.children)).toBe(false);
  watches.addData("/a", alice);
  watches.addChild("/a", alice);
  expect(watches.remove("/a", alice, WatcherType.data)).toBe(true);
  expect(watches.remove("/a", alice, WatcherType.children)).toBe(true);
  expect(watches.has("/a", alice, WatcherType.persistent)).toBe(true);
});

test("watch table: removing by type any removes all of the connection's watches on the path, and no others", () => {
  watches.addData("/a", alice);
  watches.addChild("/a", alice);
  watches.addPersistent("/a", alice, false);
  watches.addPersistent("/a", alice, true);
  watches.addData("/a", bob);
  expect(watches.remove("/a", alice, WatcherType.any)).toBe(true);
  expect(watches.remove("/a", alice, WatcherType.any)).toBe(false);
  expect(watches.has("/a", alice, WatcherType.any)).toBe(false);
  expect(watches.has("/a", bob, WatcherType.any)).toBe(true);
  watches.onDeleted("/a", Z, OPEN, OPEN);
  expect(alice.events).toEqual([]);
});

test("watch table: checkWatches ignores the watches of other connections", () => {
  watches.addData("/a", alice);
  for (const type of Object.values(WatcherType)) expect(watches.has("/a", bob, type)).toBe(false);
});

test("watch table: removing a persistent watch stops both its data and its child events", () => {
  watches.addPersistent("/a", alice, false);
  expect(watches.count).toBe(2);
  expect(watches.remove("/a", alice, WatcherType.persistent)).toBe(true);
  expect(watches.isEmpty).toBe(true);
});

test("watch table: watchers are notified in registration order, even after removals", () => {
  const told: string[] = [];
  const all = ["a", "b", "c", "d", "e"].map((name) => new Listener(name, () => told.push(name)));
  for (const listener of all) watches.addPersistent("/x", listener, false);
  watches.removeWatcher(all[0]!);
  watches.removeWatcher(all[2]!);
  watches.addPersistent("/x", all[0]!, false);
  watches.onDataChanged("/x", Z, OPEN);
  expect(told).toEqual(["b", "d", "e", "a"]);
});

test("watch table: with standard and persistent watchers on a path, firing keeps only the persistent ones, in order", () => {
  const told: string[] = [];
  const all = ["a", "b", "c", "d", "e"].map((name) => new Listener(name, () => told.push(name)));
  all.forEach((listener, i) => {
    if (i % 2 === 1) watches.addPersistent("/x", listener, false);
    else watches.addData("/x", listener);
  });
  watches.onDataChanged("/x", Z, OPEN);
  watches.onDataChanged("/x", Z, OPEN);
  expect(told).toEqual(["a", "b", "c", "d", "e", "b", "d"]);
  watches.removeWatcher(all[3]!);
  watches.onDataChanged("/x", Z, OPEN);
  expect(told.slice(7)).toEqual(["b"]);
});

test("watch table: a watcher without read permission is not notified, and its standard watch is still consumed", () => {
  const asked: number[] = [];
  const check: ReadCheck = {
    anyoneMayRead: (acl) => acl === OPEN,
    mayRead: (watcher, acl) => {
      asked.push(acl);
      return watcher === bob;
    },
  };
  watches = new WatchTable(check);
  for (const listener of [alice, bob]) {
    watches.addData("/a", listener);
    watches.addChild("/a", listener);
    watches.addChild("/", listener);
  }
  watches.onDeleted("/a", Z, 2, OPEN);
  expect(alice.events).toEqual([[nodeChildrenChanged, "/", 7]]);
  expect(bob.events).toEqual([
    [nodeDeleted, "/a", 7],
    [nodeChildrenChanged, "/", 7],
  ]);
  expect(asked).toEqual([2, 2]);
  expect(watches.isEmpty).toBe(true);
});

test("watch table: no ACL is checked if a path has no watchers", () => {
  watches = new WatchTable({
    anyoneMayRead: () => expect.unreachable(),
    mayRead: () => expect.unreachable(),
  });
  watches.addData("/other", new Listener("alice"));
  watches.addChild("/other", new Listener("alice"));
  watches.onDataChanged("/a", Z, OPEN);
  watches.onDeleted("/a", Z, OPEN, OPEN);
});

test("watch table: closing a connection removes all its watches", () => {
  for (let i = 0; i < 10; i++) {
    watches.addData(`/${i}`, alice);
    watches.addPersistent(`/${i}`, alice, i % 2 === 0);
    watches.addData(`/${i}`, bob);
  }
  watches.removeWatcher(alice);
  watches.removeWatcher(alice);
  expect(watches.count).toBe(10);
  expect(watches.dataWatchers).toBe(1);
  for (let i = 0; i < 10; i++) watches.onDataChanged(`/${i}`, Z, OPEN);
  expect(alice.events).toEqual([]);
  expect(bob.events).toHaveLength(10);
  expect(watches.isEmpty).toBe(true);
});

test("watch table: if a connection closes during its notification, the others are still notified", () => {
  alice = new Listener("alice", () => watches.removeWatcher(alice));
  bob = new Listener("bob", () => watches.removeWatcher(carol));
  const carol = new Listener("carol");
  const dave = new Listener("dave");
  for (const listener of [alice, bob, carol, dave]) {
    watches.addPersistent("/a", listener, false);
    watches.addPersistent("/", listener, true);
  }
  watches.onDeleted("/a", Z, OPEN, OPEN);
  expect([alice, bob, carol, dave].map((listener) => listener.events.length)).toEqual([1, 1, 0, 1]);
  expect(watches.dataWatchers).toBe(2);
  watches.onDeleted("/a", Z, OPEN, OPEN);
  expect([alice, bob, carol, dave].map((listener) => listener.events.length)).toEqual([1, 2, 0, 2]);
});

test("watch table: setting a watch during a notification throws an internal error", () => {
  alice = new Listener("alice", () => watches.addData("/a", alice));
  watches.addData("/a", alice);
  expect(() => watches.onDataChanged("/a", Z, OPEN)).toThrow("watches stay as they are");
});

test("watch table: only the five defined watcher types are valid for removal", () => {
  expect([0, 1, 2, 3, 4, 5, 6, -1, 1.5].filter(isWatcherType)).toEqual([1, 2, 3, 4, 5]);
});

test("watch table: 1,000 watchers of a path share one path string, and can fire and re-register repeatedly", () => {
  const all = Array.from({ length: 1000 }, (_, i) => new Listener(String(i)));
  for (let round = 0; round < 3; round++) {
    for (const listener of all) watches.addData("/hot", listener);
    expect(watches.dataPaths).toBe(1);
    watches.onDataChanged("/hot", Z, OPEN);
    expect(watches.isEmpty).toBe(true);
  }
  expect(all.every((listener) => listener.events.length === 3)).toBe(true);
});

test.each([
  ["count", 2, 0],
  ["bytes", 0, 150],
])("watch table: at the limit of its %s, a connection may repeat a watch, and set no other", (_, max, bytesMax) => {
  watches = new WatchTable(READ_ALL, undefined, max, bytesMax);
  const addBoth = () => [watches.addData("/a", alice), watches.addChild("/b", alice)];
  expect([...addBoth(), ...addBoth()]).toEqual([true, true, true, true]);
  expect([watches.addData("/b", alice), watches.addChild("/a", alice), watches.count]).toEqual([false, false, 2]);
});

test.each(["addData", "addChild"] as const)(
  "watch table: watches of %s go in slices, and so does their memory",
  (add) => {
    for (let i = 0; i < 5000; i++) watches[add](`/${i}`, alice);
    const peak = watches.reservedBytes;
    watches.removeWatcher(alice, 10);
    watches.tidy(10);
    expect([watches.count, watches.needsTidying(100), [...watches.dataByPath()]]).toEqual([4980, true, []]);
    // A new watch takes the place of one that is left over.
    watches[add]("/x", bob);
    expect(watches.count).toBe(4980);
    while (watches.hasLeftovers) watches.tidy(100);
    let turns = 0;
    for (; watches.needsTidying(100); turns++) watches.tidy(100);
    expect([turns > 5, watches.reservedBytes < 0.7 * peak]).toEqual([true, true]);
    watches.onDeleted("/x", Z, OPEN, OPEN);
    expect([alice.events, bob.events]).toEqual([[], [[nodeDeleted, "/x", 7]]]);
  },
);

test("watch table: a listing of data watches ends although new ones keep coming, and skips other watchers", () => {
  for (const listing of ["dataByPath", "dataByWatcher"] as const) {
    watches = new WatchTable(READ_ALL);
    watches.addChild("/", new Listener("children only"));
    for (const path of ["/a", "/b"]) watches.addData(path, new Listener(path));
    let listed = 0;
    for (const _ of watches[listing]()) if (++listed < 9) watches.addData(`/${listed}`, new Listener("new"));
    expect(listed).toBe(2);
  }
});
