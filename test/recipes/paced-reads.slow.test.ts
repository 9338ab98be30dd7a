/** The recipes that follow nodes do not cost their session a lock, however much they have to read over a slow link. */
import { expect, test } from "vitest";
import { Perms } from "../../core/client/index.ts";
import * as recipes from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { fullOnly, sample } from "../support/size.ts";
import { costOf, times } from "./cost.ts";

const { GroupMember, LeaderLatch, Mutex, Services, Sessions, SharedValue, TreeCache } = recipes;
const SESSION = 10_000;
const OPTIONS = { runs: 1, faults: [], servers: 1, faultPeriod: 600_000, sessionTimeout: SESSION };

/** Each takes about 10 s on its link, in bytes per millisecond. */
const TREES = [
  { nodes: 130, bytes: 100_000, rate: 1250 },
  { nodes: 130, bytes: 10_000, rate: 125 },
  ...fullOnly({ nodes: 13, bytes: 1_000_000, rate: 1250 }, { nodes: 2000, bytes: 6000, rate: 1250 }),
];

const treeCache = (sessions, path) => {
  const cache = new TreeCache(sessions, path);
  return (each) => cache.get(each)?.data?.length;
};
/** Each starts to follow `paths`, and returns a function that gives the length of a node's data. */
const READERS = {
  TreeCache: (sessions) => treeCache(sessions, "/tree"),
  "a TreeCache for each node"(sessions, paths) {
    const caches = new Map(paths.map((path) => [path, treeCache(sessions, path)]));
    return (path) => caches.get(path)(path);
  },
  "a SharedValue for each node"(sessions, paths) {
    const values = new Map(paths.map((path) => [path, new SharedValue(sessions, path, "")]));
    return (path) => values.get(path).value?.length;
  },
  "GroupMember beside Services"(sessions) {
    void new Services(sessions, "/tree");
    const member = new GroupMember(sessions, "/tree", "ann");
    return (path) => member.members.get(path.slice("/tree/".length))?.length;
  },
};

/** `fill(bytes)` writes to all nodes, `follow()` starts the reader, and `shows(bytes)` waits until that has all. */
const CAUSES = {
  async "a load"({ fill, lock, slowDown, follow, shows }, bytes) {
    await fill(bytes);
    await lock();
    slowDown();
    follow();
    await shows(bytes);
  },
  async "a load that began before the lock was asked for"({ fill, lock, slowDown, follow, shows, sleep }, bytes) {
    await fill(bytes);
    slowDown();
    follow();
    await sleep(500);
    await lock();
    await fill(bytes + 1);
    await shows(bytes + 1);
  },
  async "a reload"({ world, fill, lock, slowDown, follow, shows }, bytes) {
    await fill(bytes);
    await lock();
    follow();
    await shows(bytes);
    await world.sleep(SESSION / 10);
    slowDown();
    world.partition([["ann"], world.servers], 200);
    world.cut("ann", "server1");
    await fill(bytes + 1);
    await shows(bytes + 1);
  },
  async "a burst of changes to small nodes"({ fill, lock, slowDown, follow, shows }, bytes) {
    follow();
    await lock();
    await shows(0);
    slowDown();
    await fill(bytes);
    await shows(bytes);
  },
  async "small nodes that grow during a load"({ fill, lock, slowDown, follow, shows, sleep }, bytes) {
    await fill((index) => (index < 12 ? bytes : 1));
    await lock();
    slowDown();
    follow();
    await sleep(150);
    await fill(bytes);
    await shows(bytes);
  },
};

function check(reader, cause, { nodes, bytes, rate }) {
  return simulate(OPTIONS, async (world) => {
    await using admin = await world.connect({ sessionTimeout: SESSION });
    const paths = Array.from({ length: nodes }, (_, index) => `/tree/${index}`);
    await Promise.all(["/tree", ...paths].map((path) => admin.create(path, "")));
    await world.process("ann", async ({ connect, sleep }) => {
      await using sessions = new Sessions((carried) => connect({ sessionTimeout: SESSION, ...carried }));
      let term, lengthOf;
      const fill = (length) => {
        const write = async ({ connect: open }) => {
          await using zk = await open({ sessionTimeout: SESSION });
          await times(nodes, (i) => zk.setData(paths[i], new Uint8Array(length.call?.(null, i) ?? length)));
        };
        return world.process(`writer${world.now}`.replace(".", "-"), write).done;
      };
      const steps = {
        world,
        sleep,
        fill,
        lock: async () => (term = await new LeaderLatch(sessions, "/leader").elected()),
        follow: () => (lengthOf = READERS[reader](sessions, paths)),
        slowDown: () =>
          world.strike({ kind: "narrow", from: "server1", to: "ann", bytesPerMilli: rate, lasts: 500_000 }),
        async shows(length) {
          while (!paths.every((path) => lengthOf(path) === length)) await sleep(200);
        },
      };
      await CAUSES[cause](steps, bytes);
      await sleep(SESSION / 2);
      expect(term.signal.reason).toBeUndefined();
    }).done;
  });
}

const CROSS = TREES.flatMap((tree) =>
  Object.keys(READERS).flatMap((reader) => Object.keys(CAUSES).map((cause) => ({ reader, cause, tree }))),
);

test.each(sample(CROSS, 3))("$reader: $cause keeps the term, with $tree", ({ reader, cause, tree }) =>
  check(reader, cause, tree),
);

/** Calls `use` in a session that holds a lock, or in one that does not. */
async function inSession(world, isHolding, use, options = {}) {
  await using sessions = new Sessions((carried) => world.connect({ sessionTimeout: SESSION, ...options, ...carried }));
  const zk = await sessions.current();
  const lock = isHolding ? await new Mutex(zk, "/lock").acquire() : undefined;
  const result = await use(sessions, zk);
  expect(lock?.signal.reason).toBeUndefined();
  return result;
}

async function createAll(world, paths, data = "x") {
  await using zk = await world.connect({ sessionTimeout: SESSION });
  await Promise.all(paths.map((path) => zk.create(path, data)));
}
const childrenOf = (parent, count) => Array.from({ length: count }, (_, index) => `${parent}/${index}`);

test.each([
  ["TreeCache", 100_000],
  // Together they exceed the server's limit on the reply to a multiRead.
  ["TreeCache", 140_000],
  ["a SharedValue for each node", 100_000],
])("%s: nodes that all grow to %i bytes between their measurement and their read keep the lock", (reader, bytes) =>
  simulate(OPTIONS, async (world) => {
    const paths = childrenOf("/tree", 130);
    await createAll(world, ["/tree", ...paths]);
    await inSession(world, true, async (sessions, zk) => {
      const grow = async ({ connect }) => {
        await using other = await connect({ sessionTimeout: SESSION });
        await Promise.all(paths.map((path) => other.setData(path, new Uint8Array(bytes))));
      };
      const exists = zk.exists.bind(zk);
      zk.exists = (path, options) => {
        if (path !== paths.at(-1)) return exists(path, options);
        zk.exists = exists;
        return exists(path, options).finally(() => world.process("writer", grow).done);
      };
      world.strike({ kind: "narrow", from: "server1", to: "test", bytesPerMilli: 1250, lasts: 500_000 });
      const states = [];
      zk.onState((state) => states.push(state));
      const lengthOf = READERS[reader](sessions, paths);
      while (!paths.every((path) => lengthOf(path) === bytes)) await world.sleep(200);
      expect(states).toEqual(["connecting", "connected"]);
    });
  }),
);

test.each([
  { parents: 40, children: 100, name: 80, bytes: 0 },
  { parents: 100, children: 10, name: 600, bytes: 0 },
  // Short names must not make the link look fast.
  { parents: 1, children: 400, name: 0, bytes: 1000 },
])("lists of children keep the lock in a short session: %j", ({ parents, children, name, bytes }) =>
  simulate(OPTIONS, async (world) => {
    const middle = childrenOf("/tree", parents);
    const leaves = middle.flatMap((parent) => childrenOf(parent, children).map((path) => path + "x".repeat(name)));
    await createAll(world, ["/tree", ...middle, ...leaves], "x".repeat(bytes));
    const load = async (sessions) => {
      world.strike({ kind: "narrow", from: "server1", to: "test", bytesPerMilli: 125, lasts: 500_000 });
      await new TreeCache(sessions, "/tree").ready();
    };
    await inSession(world, true, load, { sessionTimeout: 4000 });
  }),
);

test("a recipe's read does not wait for the whole load of another", () =>
  simulate(OPTIONS, async (world) => {
    await createAll(world, ["/tree", ...childrenOf("/tree", 100)], "x".repeat(50_000));
    await inSession(world, true, async (sessions) => {
      world.strike({ kind: "narrow", from: "server1", to: "test", bytesPerMilli: 125, lasts: 500_000 });
      const cache = new TreeCache(sessions, "/tree");
      await world.sleep(3000);
      const began = world.now;
      await new SharedValue(sessions, "/tree/7", "").ready();
      expect([world.now - began < SESSION / 4, cache.nodes.size]).toEqual([true, 1]);
    });
  }));

test("small nodes load in no more round trips beside a lock, and without one in no more requests", () =>
  simulate(OPTIONS, async (world) => {
    await createAll(world, ["/tree", ...childrenOf("/tree", 2000)], "x".repeat(100));
    world.strike({ kind: "slow", from: "server1", to: "test", by: 50, lasts: 500_000 });
    const load = async (sessions, zk) => {
      const [began, cost] = [world.now, costOf(zk)];
      await new TreeCache(sessions, "/tree").ready();
      return { time: world.now - began, ...cost };
    };
    const [alone, beside] = [await inSession(world, false, load), await inSession(world, true, load)];
    expect(alone.requests).toBe(2002);
    expect(beside.requests).toBeLessThan(2020);
    expect(beside.time).toBeLessThanOrEqual(alone.time);
  }));

test.each([{}, { buffers: true }, { requestBytesMax: 500 }, { replyBytesMax: 3000 }, { hosts: "server1/root" }])(
  "paced reads give the same nodes as others, with the client's options %j",
  (options) =>
    simulate(OPTIONS, async (world) => {
      const tree = options.hosts === undefined ? "/tree" : "/root/tree";
      await createAll(world, ["/root", tree, ...childrenOf(tree, 100)], "x".repeat(200));
      await createAll(world, [`${tree}/null`], null);
      await using zk = await world.connect();
      await zk.create(`${tree}/secret`, "", { acl: [{ scheme: "world", id: "anyone", perms: Perms.ADMIN }] });
      const load = async (sessions) => {
        await using cache = new TreeCache(sessions, "/tree");
        await cache.ready();
        return cache.nodes;
      };
      const paced = await inSession(world, true, load, options);
      expect(paced).toStrictEqual(await inSession(world, false, load, options));
      expect([paced.size, paced.get("/tree/7").data.buffer.byteLength]).toEqual([102, 200]);
    }),
);
