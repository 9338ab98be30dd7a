/** However a lock or term ends, except by `release`, its signal aborts before the next holder has it. */
import { expect, test } from "vitest";
import * as recipes from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";

const { LeaderElection, LeaderLatch, LostError, Mutex, Partitioner, ReadWriteLock, Semaphore, Sessions } = recipes;
const SESSION = 2000;
const PATH = "/app/held";
const quiet = { onError() {} };

/** A recipe that calls `work(lock)`, and whose lock lasts as long as that call. */
const running = (lockOf, rivalOf = lockOf) => ({
  start: async (sessions, work) =>
    void lockOf(await sessions.current())
      .run(work)
      .catch(() => {}),
  rival: async (sessions, work) =>
    void rivalOf(await sessions.current())
      .run(work)
      .catch(() => {}),
});
const side = (name) => (zk) => new ReadWriteLock(zk, PATH)[name];

/** `start` may return an object to close. `rival` starts the next holder, if `start` does not. */
const RECIPES = {
  Mutex: running((zk) => new Mutex(zk, PATH)),
  "a read lock": running(side("read"), side("write")),
  "a write lock": running(side("write"), side("read")),
  Semaphore: running((zk) => new Semaphore(zk, PATH, 1)),
  LeaderElection: {
    start: (sessions, work) => void new LeaderElection(sessions, PATH, quiet).run(work).catch(() => {}),
  },
  LeaderLatch: {
    start: (sessions, onElected) => new LeaderLatch(sessions, PATH, { ...quiet, onElected }),
    isClosable: true,
    outlastsWork: true,
  },
  Partitioner: {
    start: (sessions, work) => new Partitioner(sessions, PATH, ["item"], (_, claim) => work(claim), quiet),
    isClosable: true,
  },
};

/** `isLate`: the manual lets the holder take a third of the session timeout to notice. */
const ENDINGS = {
  "its client is closed": { end: ({ sessions }) => sessions.newest.close() },
  "its Sessions is closed": { end: ({ sessions }) => sessions.close() },
  "its client is closed without waiting": {
    end: ({ sessions }) => sessions.newest.close({ signal: AbortSignal.abort() }).catch(() => {}),
  },
  "a server refuses new credentials": { end: ({ sessions }) => sessions.newest.addAuth("none", "x").catch(() => {}) },
  "its process is partitioned": { end: ({ world }) => world.partition([["ann"], world.servers], 3 * SESSION) },
  "its server loses the leader": {
    end({ world, sessions }) {
      const own = sessions.newest.server.split(":")[0];
      const others = world.servers.filter((server) => server !== own);
      world.partition([["ann", own], others], 5 * SESSION);
    },
  },
  "the quorum is lost": { end: ({ world }) => world.servers.slice(1).map((host) => world.crash(host, 2 * SESSION)) },
  "another client deletes its node": { end: ({ other, lock }) => other.delete(lock.path), isLate: true },
  "another client deletes its parent": { end: ({ other }) => other.delete("/app", { recursive: true }), isLate: true },
  "its function throws": { end: ({ fail }) => fail(new Error("failed")), appliesTo: (row) => !row.outlastsWork },
  "the recipe is closed": { end: ({ recipe }) => recipe.close(), appliesTo: (row) => row.isClosable },
  "the recipe is disposed": { end: ({ recipe }) => recipe[Symbol.asyncDispose](), appliesTo: (row) => row.isClosable },
};

/** Calls `end` in the process of the first holder. Resolves with its lock, and with when each side saw the end. */
async function handOver(world, { start, rival = start }, end) {
  const seen = {};
  const isWaiting = Promise.withResolvers();
  const open = (connect) => new Sessions((carried) => connect({ sessionTimeout: SESSION, ...carried }), quiet);
  const ann = async ({ connect }) => {
    const [sessions, other] = [open(connect), await connect()];
    const { promise, resolve: finish, reject: fail } = Promise.withResolvers();
    const recipe = await start(sessions, (lock) => {
      if (seen.lock !== undefined) return void (seen.nextAt ??= world.now);
      seen.lock = lock;
      lock.signal.onabort = () => {
        Object.assign(seen, { abortedAt: world.now, wasHeld: lock.held });
        finish();
      };
      return promise;
    });
    await isWaiting.promise;
    seen.endedAt = world.now;
    await end({ world, sessions, other, recipe, lock: seen.lock, finish, fail });
  };
  world.process("ann", ann, { daemon: true });
  await world.until(() => seen.lock !== undefined);
  const bob = async ({ connect, sleep }) => {
    const sessions = open(connect);
    // A waiter is bound to its session, which the ending may cost too.
    for (; seen.nextAt === undefined; await sleep(4 * SESSION))
      await rival(sessions, () => (seen.nextAt ??= world.now));
  };
  world.process("bob", bob, { daemon: true });
  await world.sleep(SESSION);
  expect([seen.lock.held, seen.nextAt]).toEqual([true, undefined]);
  isWaiting.resolve();
  await world.until(() => seen.nextAt !== undefined, 30_000);
  await world.sleep(SESSION);
  return seen;
}

const OPTIONS = { runs: 2, faults: [], faultPeriod: 60_000 };
const CROSS = Object.entries(RECIPES).flatMap(([name, row]) =>
  Object.entries(ENDINGS).flatMap(([how, ending]) => (!ending.appliesTo || ending.appliesTo(row) ? { name, how } : [])),
);

test.each(CROSS)("$name: the signal aborts in time if $how", ({ name, how }) =>
  simulate(OPTIONS, async (world) => {
    const { end, isLate } = ENDINGS[how];
    const { lock, wasHeld, abortedAt, endedAt, nextAt } = await handOver(world, RECIPES[name], end);
    expect([lock.signal.aborted, wasHeld]).toEqual([true, false]);
    expect(abortedAt).toBeLessThan(isLate ? endedAt + SESSION / 3 : nextAt);
    // An item that is handed over is not lost.
    expect(lock.signal.reason).toBeInstanceOf(name === "Partitioner" ? Error : LostError);
  }),
);

test.each(Object.keys(RECIPES).filter((name) => name !== "Partitioner"))(
  "%s: release leaves the signal alone",
  (name) =>
    simulate(OPTIONS, async (world) => {
      const end = ({ lock, finish }) => (RECIPES[name].outlastsWork ? lock.release() : finish());
      const { lock } = await handOver(world, RECIPES[name], end);
      expect([lock.held, lock.signal.aborted]).toEqual([false, false]);
    }),
);

test("LeaderLatch: the signal aborts if onElected throws, and so ends the latch", () =>
  simulate(OPTIONS, async (world) => {
    await using sessions = new Sessions((carried) => world.connect(carried));
    await sessions.current();
    const { promise: aborted, resolve } = Promise.withResolvers();
    const onElected = ({ signal, path }) => {
      signal.onabort = () => resolve([signal.reason, world.tree().has(path)]);
      throw new Error("failed");
    };
    const latch = new LeaderLatch(sessions, PATH, { onElected });
    expect(await aborted).toEqual([expect.any(LostError), true]);
    await expect(latch.elected()).rejects.toThrow("failed");
  }));

test("LeaderLatch: no term begins after close, and none outlasts it", () =>
  simulate(OPTIONS, async (world) => {
    await using sessions = new Sessions((carried) => world.connect(carried));
    const zk = await sessions.current();
    const getChildren = zk.getChildren.bind(zk);
    const counts = new Set();
    for (let turns = 0; turns < 60; turns++) {
      const terms = [];
      const latch = new LeaderLatch(sessions, PATH, { onElected: (term) => void terms.push(term) });
      // The last reply before the term.
      await new Promise((resolve) => (zk.getChildren = (...args) => getChildren(...args).finally(resolve)));
      zk.getChildren = getChildren;
      for (let turn = 0; turn < turns; turn++) await Promise.resolve();
      if (turns === 59) await latch.elected();
      const before = terms.length;
      await latch.close();
      expect(terms.map(({ signal }) => signal.aborted)).toEqual(Array(before).fill(true));
      counts.add(before);
    }
    expect(counts).toEqual(new Set([0, 1]));
  }));
