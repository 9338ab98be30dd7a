/** Fills each of a server's hash tables with keys that share a bucket under a known hash key. */
import { afterEach, expect, test, vi } from "vitest";
import type { SessionId } from "../../../core/base/ids.ts";
import { hashBytes, hashKey, hashNumber, hashText, setHashKey } from "../../../core/base/keyed-hash.ts";
import { KeyedMap } from "../../../core/base/keyed-map.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { EndedSessions } from "../../../core/session/ended-sessions.ts";
import { AclCache } from "../../../core/tree/acl-cache.ts";
import { PathIndex } from "../../../core/tree/path-index.ts";
import { Records } from "../../../core/watch/records.ts";
import { createOp, existWatchesBody, RawClient } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

const KNOWN = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8);
const OTHER = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 9);
/** No table of so many keys has more buckets than {@link BUCKETS}. */
const KEYS = 24;
const BUCKETS = 64;
/** V8 would hash a string with this by its length. */
const LONG = "x".repeat(16_384);
const EPHEMERAL = 1;

afterEach(() => {
  vi.restoreAllMocks();
  setHashKey(new Uint8Array(8));
});

setHashKey(KNOWN);
const known = hashKey();

/** The first candidates whose hashes agree in their low bits under the known key. */
function colliding<K>(candidate: (i: number) => K, hash: (key: K) => number): K[] {
  const keys: K[] = [];
  for (let i = 1; keys.length < KEYS; i++) if (hash(candidate(i)) % BUCKETS === 0) keys.push(candidate(i));
  return keys;
}
const ofPath = (path: string): number => hashBytes(known, encodeUtf8(path), path.length);
const ofText = (text: string): number => hashText(known, text);
const ofNumber = (value: number | bigint): number => hashNumber(known, value);

const paths = colliding((i) => `/n${i}`, ofPath);
const longPaths = colliding((i) => `/${LONG}${i}`, ofText);
const users = colliding(
  (i) => `${LONG}:${i}`,
  (id) => ofText(`;31:6:digest:${id.length}:${id}`),
);
const sessions = colliding((i) => BigInt(i) as SessionId, ofNumber);

/** Opens sessions, and keeps those whose ids collide. */
function collidingClients(bench: ServerBench): RawClient[] {
  const kept: RawClient[] = [];
  while (kept.length < KEYS) {
    const client = new RawClient(bench);
    if (ofNumber(client.session) % BUCKETS === 0) kept.push(client);
    else client.closeSession();
  }
  return kept;
}

type Fill = (bench: ServerBench, client: RawClient) => unknown;

/** Each row has the number of tables that it fills. */
const TABLES: [name: string, tables: number, fill: Fill][] = [
  ["the tree", 1, (_, client) => paths.map((path) => client.created(path))],
  [
    "the tree, loaded from a snapshot",
    2,
    (bench, client) => {
      for (const path of paths) client.created(path);
      bench.restart();
      bench.restart();
    },
  ],
  ["watched paths", 1, (_, client) => expect(client.err(OpCode.setWatches, existWatchesBody(paths))).toBe(Code.OK)],
  [
    "pairs of a path and a watcher",
    1,
    ({ state: { watches } }) => {
      // Watchers are numbered in the order of their first watch.
      const all = Array.from({ length: 2 * KEYS * BUCKETS }, () => ({ watchFired: () => {} }));
      for (const watcher of all) watches.addData("/a", watcher);
      const kept = all.filter((_, id) => ofNumber(id) % BUCKETS === 0).slice(0, KEYS);
      for (const watcher of all) if (!kept.includes(watcher)) watches.removeWatcher(watcher);
      while (watches.needsTidying(1)) watches.tidy(1);
    },
  ],
  [
    "pending changes",
    1,
    (bench, client) => {
      const ops = longPaths.map((path) => createOp(path));
      bench.diskHeld = true;
      expect(() => client.multi(ops)).toThrow("no reply");
    },
  ],
  [
    "ACLs",
    1,
    (_, client) => users.map((id, i) => client.created(`/${i}`, "", 0, [{ perms: 31, scheme: "digest", id }])),
  ],
  [
    "the ACL ids of a snapshot",
    1,
    () => {
      const cache = new AclCache();
      for (const id of colliding((i) => i, ofNumber)) cache.load(id, OPEN_ACL_UNSAFE);
    },
  ],
  [
    "quotas",
    1,
    (_, client) =>
      longPaths.map((path) => client.created(`${client.created(`/zookeeper/quota${path}`)}/zookeeper_limits`)),
  ],
  [
    "sessions, their connections and their ephemerals",
    3,
    (bench) => collidingClients(bench).map((client, i) => client.created(`/${i}`, "", EPHEMERAL)),
  ],
  ["local sessions", 1, (bench) => sessions.map((id) => bench.state.sessions.local.add(id, 4000, bench.now))],
  [
    "ended sessions",
    1,
    () => {
      const ended = new EndedSessions();
      ended.turn();
      for (const id of sessions) ended.add(id);
    },
  ],
];

/** The longest chain of each table that was used. */
function chainsUnder(key: Uint8Array, fill: Fill): number[] {
  setHashKey(key);
  const spies = [
    vi.spyOn(PathIndex.prototype, "hashOf"),
    vi.spyOn(Records.prototype, "insert"),
    vi.spyOn(KeyedMap.prototype, "set"),
  ];
  const bench = new ServerBench({ maxClientCnxns: 0 });
  fill(bench, new RawClient(bench));
  const tables = new Set(spies.flatMap((spy) => spy.mock.contexts as { longestChain(): number }[]));
  vi.restoreAllMocks();
  return Array.from(tables, (table) => table.longestChain());
}

test.each(TABLES)("%s: keys that collide under one hash key spread under another", (_, tables, fill) => {
  expect(chainsUnder(KNOWN, fill).filter((length) => length >= KEYS).length).toBeGreaterThanOrEqual(tables);
  expect(Math.max(...chainsUnder(OTHER, fill))).toBeLessThan(KEYS / 3);
});

test("hash key: a running server keeps working when the key is set again", () => {
  const client = new RawClient(new ServerBench());
  client.created("/a", "", EPHEMERAL);
  client.getData("/a", true);
  setHashKey(OTHER);
  expect([client.delete("/a").err, client.takeEvents().length, client.closeSession().err]).toEqual([0, 1, 0]);
});
