/** Whatever a caller passes, the call either works, or fails and changes nothing. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import * as recipes from "../../recipes/index.ts";
import { forAll } from "../../testing/fast-check.ts";
import { sized } from "../support/size.ts";
import { warningsOf } from "../support/warnings.ts";

const { GroupMember, LeaderLatch, PersistentNode, RegisteredService, Services, SharedValue, TreeCache } = recipes;
const REQUEST_BYTES_MAX = 2000;
const VALUES = fc.oneof(
  fc.anything({ maxDepth: 1, withBigInt: true, withTypedArray: true }),
  fc.nat(),
  fc.string(),
  fc.constantFrom(undefined, null, true, [], "/a", "x".repeat(REQUEST_BYTES_MAX)),
);
const quiet = { onError() {} };

/** Each prepares a recipe, and returns the call. */
const CALLS = {
  "PersistentNode's path": (s) => (x) => new PersistentNode(s, x, "", quiet).ready(),
  "PersistentNode's data": (s) => (x) => new PersistentNode(s, "/a", x, quiet).ready(),
  "TreeCache's path": (s) => (x) => new TreeCache(s, x, quiet).ready(),
  "TreeCache's onChange": (s) => (x) => new TreeCache(s, "/", { onChange: x }).ready(),
  "Services' path": (s) => (x) => new Services(s, x, quiet).ready(),
  "SharedValue's path": (s) => (x) => new SharedValue(s, x, "", quiet).ready(),
  "SharedValue's initial value": (s) => (x) => new SharedValue(s, "/a", x, quiet).ready(),
  "a service's name": (s) => (x) => new RegisteredService(s, "/a", { name: x }, quiet).ready(),
  "GroupMember's path": (s) => (x) => new GroupMember(s, x, "ann", "", quiet).ready(),
  "GroupMember's acl": (s) => (x) => new GroupMember(s, "/a", "ann", "", { ...quiet, acl: x }).ready(),
  "GroupMember's id": (s) => async (x) => {
    const member = new GroupMember(s, "/a", x, "", quiet);
    await member.ready();
    return () => expect([...member.members.keys()]).toEqual([String(x)]);
  },
  "LeaderLatch's id": (s) => async (x) => {
    const latch = new LeaderLatch(s, "/a", { ...quiet, id: x });
    await latch.elected();
    const ids = await latch.candidates();
    return () => typeof x === "number" && expect(ids).toEqual([String(x)]);
  },
  "LeaderElection.run": (s) => (x) => new recipes.LeaderElection(s, "/a").run(x),
  "Partitioner's path": (s) => (x) => new recipes.Partitioner(s, x, ["a"], () => {}, quiet).close(),
  "Partitioner's items": (s) => (x) => new recipes.Partitioner(s, "/a", x, () => {}, quiet).close(),
  "Partitioner's work": (s) => (x) => new recipes.Partitioner(s, "/a", ["a"], x, quiet).close(),
  async "GroupMember.setData"(s) {
    const member = new GroupMember(s, "/a", "ann", "first", quiet);
    await member.ready();
    return (x) => member.setData(x);
  },
  async "PersistentNode.setData"(s) {
    const node = new PersistentNode(s, "/a", "first");
    await node.ready();
    return (x) => node.setData(x);
  },
  async "SharedValue.set"(s) {
    const value = new SharedValue(s, "/a", "first", quiet);
    await value.ready();
    return (x) => value.set(x);
  },
  "Counter.add": (s) => (x) => new recipes.Counter(s.newest, "/a").add(x),
  "Counter.set": (s) => (x) => new recipes.Counter(s.newest, "/a").set(x),
  "Queue.offer": (s) => (x) => new recipes.Queue(s.newest, "/a").offer(x),
  "Mutex's data": (s) => (x) => new recipes.Mutex(s.newest, "/a", { data: x }).acquire(),
  "Mutex.run": (s) => (x) => new recipes.Mutex(s.newest, "/a").run(x),
  "Semaphore.run": (s) => (x) => new recipes.Semaphore(s.newest, "/a", 1).run(x),
  "Semaphore's path": (s) => (x) => new recipes.Semaphore(s.newest, x, 1).acquire(),
  "DoubleBarrier's path": (s) => (x) => new recipes.DoubleBarrier(s.newest, x, 1).enter(),
};

test.each(Object.keys(CALLS))("any value as the argument works, or fails and changes nothing: %s", async (name) => {
  await warningsOf(() =>
    forAll({ faults: [], servers: 1, numRuns: sized(12, 150) }, VALUES, async (world, value) => {
      // Whether such a number can be added depends on the stored value, and reading that creates the counter.
      if (name === "Counter.add" && typeof value === "number") fc.pre(Math.floor(Math.abs(value) / 2 ** 53) !== 1);
      await using sessions = new recipes.Sessions((carried) =>
        world.connect({ requestBytesMax: REQUEST_BYTES_MAX, ...carried }),
      );
      const zk = await sessions.current();
      const call = await CALLS[name](sessions);
      const contents = () =>
        [...world.tree()].filter(([path]) => !path.includes("-receipts")).map(([path, { data }]) => [path, data]);
      const before = contents();
      let outcome;
      void Promise.allSettled([(async () => call(value))()]).then(([settled]) => (outcome = settled));
      await world.until(() => outcome !== undefined, 3000);
      if (outcome.status === "fulfilled") return void (typeof outcome.value === "function" && outcome.value());
      expect(name.endsWith(" id") && Number.isInteger(value), "a numeric id is refused").toBe(false);
      await zk.close();
      await world.sleep(200);
      expect(contents()).toEqual(before);
    }),
  );
});

test("a lock's constructor warns of a path with which it can never be acquired", async () => {
  const zk = { multi() {} };
  expect(await warningsOf(() => new recipes.Mutex(zk, "/", { data: "ann" }))).toEqual([]);
  expect(await warningsOf(() => new recipes.Mutex(zk, "no/root"))).toEqual([expect.stringContaining("no/root")]);
});
