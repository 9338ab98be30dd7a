import { expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import { writeSetWatches2Request, writeSetWatchesRequest } from "../../../core/protocol/requests.ts";
import type { SetWatches2Request } from "../../../core/protocol/requests.ts";
import { catchUp, readCatchUp } from "../../../core/watch/catch-up.ts";
import type { WatchedNodes } from "../../../core/watch/catch-up.ts";
import { wchc, wchp, wchs } from "../../../core/watch/dump.ts";
import { READ_ALL, WatchTable, WatcherType } from "../../../core/watch/watch-table.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import { Listener } from "./listener.ts";
import { bytesFrom } from "../../support/raw-client.ts";

const { nodeCreated, nodeDeleted, nodeDataChanged, nodeChildrenChanged } = EventType;
const EMPTY: SetWatches2Request = {
  relativeZxid: 10 as Zxid,
  dataWatches: [],
  existWatches: [],
  childWatches: [],
  persistentWatches: [],
  persistentRecursiveWatches: [],
};
/** /old was last changed at 10, /new at 11; their children the other way round. */
const NODES: WatchedNodes = {
  mayRead: () => true,
  mzxidOf: ({ text: path }) => (path === "/old" ? 10 : path === "/new" ? 11 : undefined) as Zxid | undefined,
  pzxidOf: ({ text: path }) => (path === "/old" ? 11 : path === "/new" ? 10 : undefined) as Zxid | undefined,
};

function encoded(request: Partial<SetWatches2Request>): Uint8Array {
  return bytesFrom((w) => writeSetWatches2Request(w, { ...EMPTY, ...request }));
}

function reconnected(request: Partial<SetWatches2Request>): { watches: WatchTable; alice: Listener; done: boolean } {
  const watches = new WatchTable({ anyoneMayRead: () => false, mayRead: () => false });
  const alice = new Listener("alice");
  const read = readCatchUp(new Reader(encoded(request)), true);
  if (read !== undefined) catchUp(watches, alice, read, NODES).next();
  return { watches, alice, done: read !== undefined };
}

test("setWatches: a data watch fires if it missed a change, and is re-registered otherwise", () => {
  const { watches, alice, done } = reconnected({ dataWatches: ["/old", "/new", "/gone"] });
  expect(done).toBe(true);
  expect(alice.events).toEqual([
    [nodeDataChanged, "/new", -1],
    [nodeDeleted, "/gone", -1],
  ]);
  expect(watches.has("/old", alice, WatcherType.data)).toBe(true);
  expect(watches.count).toBe(1);
});

test("setWatches: an exists watch fires if the node exists, whatever its zxid, and is re-registered otherwise", () => {
  const { watches, alice } = reconnected({ existWatches: ["/old", "/gone"] });
  expect(alice.events).toEqual([[nodeCreated, "/old", -1]]);
  expect(watches.has("/gone", alice, WatcherType.data)).toBe(true);
});

test("setWatches: a child watch fires if the children changed after the client's zxid", () => {
  const { watches, alice } = reconnected({ childWatches: ["/old", "/new", "/gone"] });
  expect(alice.events).toEqual([
    [nodeChildrenChanged, "/old", -1],
    [nodeDeleted, "/gone", -1],
  ]);
  expect(watches.has("/new", alice, WatcherType.children)).toBe(true);
});

test("setWatches: persistent watches are re-registered without an event, whether or not the node exists", () => {
  const { watches, alice } = reconnected({
    persistentWatches: ["/new", "/gone"],
    persistentRecursiveWatches: ["/old"],
  });
  expect(alice.events).toEqual([]);
  expect(watches.has("/gone", alice, WatcherType.persistent)).toBe(true);
  expect(watches.has("/old", alice, WatcherType.persistentRecursive)).toBe(true);
  expect(watches.count).toBe(5);
});

test("setWatches: a path in two watch lists gets two missed events, in the order of the lists", () => {
  const { alice } = reconnected({ dataWatches: ["/gone"], existWatches: ["/new"], childWatches: ["/gone"] });
  expect(alice.events).toEqual([
    [nodeDeleted, "/gone", -1],
    [nodeCreated, "/new", -1],
    [nodeDeleted, "/gone", -1],
  ]);
});

test("setWatches: the request from before 3.6 has no persistent lists", () => {
  const w = new Writer();
  writeSetWatchesRequest(w, { ...EMPTY, childWatches: ["/c"] });
  expect(readCatchUp(new Reader(w.take()), false)?.count).toBe(1);
});

test("setWatches: a request that is cut short anywhere is malformed", () => {
  const bytes = encoded({ dataWatches: ["/a", "/b"], persistentRecursiveWatches: ["/é"] });
  for (let end = 0; end < bytes.length; end++) expect(readCatchUp(new Reader(bytes, 0, end), true)).toBeUndefined();
});

test.each(["dataWatches", "existWatches", "childWatches", "persistentWatches", "persistentRecursiveWatches"] as const)(
  "setWatches: nothing is registered if %s or a path in it is null",
  (list) => {
    for (const value of [null, ["/gone", null]]) {
      const { watches, alice, done } = reconnected({ dataWatches: ["/old", "/gone"], [list]: value });
      expect(done).toBe(false);
      expect(alice.events).toEqual([]);
      expect(watches.isEmpty).toBe(true);
    }
  },
);

test("setWatches: a connection that closes on a missed event leaves no watches", () => {
  const watches = new WatchTable(READ_ALL);
  const alice: Listener = new Listener("alice", () => watches.removeWatcher(alice));
  const lists = { dataWatches: ["/gone", "/old"], persistentWatches: ["/p"] };
  catchUp(watches, alice, readCatchUp(new Reader(encoded(lists)), true)!, NODES).next();
  expect(watches.isEmpty).toBe(true);
});

test("the four-letter words for watches count and list only data watches", () => {
  const watches = new WatchTable(READ_ALL);
  const alice = new Listener("alice");
  const bob = new Listener("bob");
  watches.addData("/a", alice);
  watches.addData("/b", alice);
  watches.addPersistent("/a", bob, false);
  watches.addChild("/c", bob);
  const sessionOf = (watcher: unknown): SessionId => (watcher === alice ? 0x1_00n : -1n) as SessionId;
  expect(wchs(watches)).toBe("2 connections watching 2 paths\nTotal watches:3\n");
  expect([...wchc(watches, sessionOf)].join("")).toBe("0x100\n\t/a\n\t/b\n0xffffffffffffffff\n\t/a\n\n");
  expect([...wchp(watches, sessionOf)].join("")).toBe("/a\n\t0x100\n\t0xffffffffffffffff\n/b\n\t0x100\n\n");
});

test("setWatches: a persistent watch counts twice, a long path is refused, and a long list is restored in slices", () => {
  const bytes = encoded({ dataWatches: ["/old"], persistentWatches: ["/a", "/b"] });
  const request = readCatchUp(new Reader(bytes), true)!;
  const slices = [...catchUp(new WatchTable(READ_ALL), new Listener("alice"), request, NODES, { sliceBytes: 5 })];
  expect([request.count, slices.length]).toEqual([5, 2]);
  expect(readCatchUp(new Reader(bytes, 0, bytes.length, 3), true)).toBeUndefined();
});
