import { expect, test } from "vitest";
import { Perms } from "../../core/client/index.ts";
import { LeaderElection, LeaderLatch, Sessions } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { costOf } from "./cost.ts";

const PATH = "/leader";
const OPTIONS = { runs: 2, faults: [], servers: 1, faultPeriod: 60_000, config: { containerCheckInterval: 250 } };
const open = ({ connect }) => new Sessions((carried) => connect(carried), { onError() {} });

/** Starts a process that only watches. `ended` resolves when its loop has. */
function observe(world) {
  const observer = { seen: [] };
  const main = async (env) => {
    observer.sessions = open(env);
    for await (const leader of new LeaderElection(observer.sessions, PATH).watchLeader()) observer.seen.push(leader);
  };
  world.process("observer", main, { daemon: true });
  return observer;
}

const JOIN = {
  latches: (sessions, id) => new LeaderLatch(sessions, PATH, { id }).elected(),
  elections: (sessions, id) =>
    new Promise((resolve) => {
      const lead = (term) => (resolve(term), term.ended());
      new LeaderElection(sessions, PATH, { id }).run(lead).catch(() => {});
    }),
};

test.each(Object.keys(JOIN))("watchLeader follows %s without taking part, also while the path is missing", (kind) =>
  simulate(OPTIONS, async (world) => {
    const { seen } = observe(world);
    const expected = [undefined];
    for (const id of ["ann", "bob"]) {
      await world.sleep(1000);
      expect(world.tree(PATH).size).toBe(0);
      await using sessions = open({ connect: (options) => world.connect(options) });
      expected.push({ id, token: (await JOIN[kind](sessions, id)).token }, undefined);
      await world.sleep(100);
      expect(world.tree(PATH).size).toBe(2);
    }
    await world.sleep(100);
    expect(seen).toEqual(expected);
  }),
);

test("watchLeader continues in the next session, and other candidates cost it nothing", () =>
  simulate(OPTIONS, async (world) => {
    await using sessions = open({ connect: (options) => world.connect(options) });
    const join = (id) => new LeaderLatch(sessions, PATH, { id });
    const ann = join("ann");
    await ann.elected();
    const observer = observe(world);
    await world.until(() => observer.seen.length === 1);
    await world.sleep(100);
    const cost = costOf(observer.sessions.newest);
    const [bob] = [join("bob"), join("cat"), join("dan")];
    await world.sleep(100);
    expect(cost.requests).toBe(0);
    for (const change of [async () => {}, () => ann.close()]) {
      world.partition([["observer"], world.servers], 4000);
      await change();
      await world.sleep(6000);
    }
    await bob.close();
    await world.sleep(100);
    expect(observer.seen.map(({ id }) => id)).toEqual(["ann", "bob", "cat"]);
  }));

test("watchLeader of a latch ends with its Sessions, rejects on an abort, and leaves no watch", () =>
  simulate(OPTIONS, async (world) => {
    const sessions = open({ connect: (options) => world.connect(options) });
    const latch = new LeaderLatch(sessions, PATH, { id: "ann" });
    const { token } = await latch.elected();
    for (const first of [{ id: "ann", token }, undefined]) {
      const leaders = latch.watchLeader({ signal: AbortSignal.timeout(100) });
      expect(await leaders.next()).toEqual({ value: first, done: false });
      await expect(leaders.next()).rejects.toMatchObject({ name: "TimeoutError" });
      await world.sleep(20);
      expect(world.watches()).toEqual([]);
      await latch.close();
    }
    const leaders = latch.watchLeader();
    await leaders.next();
    const [last] = await Promise.all([leaders.next(), world.sleep(100).then(() => sessions.close())]);
    expect(last.done).toBe(true);
  }));

test("watchLeader rejects if a server refuses it, and waits while Sessions fails to open a session", () =>
  simulate(OPTIONS, async (world) => {
    let failures = 2;
    const errors = [];
    const connect = (carried) => (failures-- > 0 ? Promise.reject(new Error("no password")) : world.connect(carried));
    await using sessions = new Sessions(connect);
    const election = new LeaderElection(sessions, PATH, { onError: ({ message }) => errors.push(message) });
    expect([await election.watchLeader().next(), errors.length]).toEqual([{ value: undefined, done: false }, 2]);
    await sessions.newest.create(PATH, "", { acl: [{ scheme: "world", id: "anyone", perms: Perms.ADMIN }] });
    await expect(election.watchLeader().next()).rejects.toThrow("NOAUTH");
  }));
