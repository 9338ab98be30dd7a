/**
 * Every recipe sees its own writes and leaves nothing behind. Each row runs undisturbed, and then once for each of its
 * requests and each way to disturb that request.
 */
import { getEventListeners } from "node:events";
import { expect, test, vi } from "vitest";
import type { ZooKeeper } from "../../core/client/index.ts";
import * as recipes from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import type { World } from "../../testing/index.ts";
import { fullOnly, sample, sized } from "../support/size.ts";
import { Ledger } from "./ledger.ts";

interface Context {
  readonly world: World;
  readonly zk: ZooKeeper;
  readonly sessions: recipes.Sessions;
  /** For every call that takes a signal. */
  readonly options: { readonly signal: AbortSignal };
  /** Registers a recipe to be closed. */
  readonly own: <T extends { close(): Promise<void> }>(recipe: T) => T;
  /** Another client, whose requests are not disturbed. */
  readonly other: ZooKeeper;
  /** Runs `f` in the background, after the recipe has had time to start waiting. */
  readonly soon: (f: () => Promise<unknown>) => void;
}

const PATH = "/app/recipe";
const UTF8 = { encoding: "utf8" } as const;
const text = (data) => (typeof data === "string" ? data : data && new TextDecoder().decode(data));
const only = (zk) => new recipes.Sessions(() => Promise.resolve(zk));

/** Takes the lock when it is free, and after waiting for another client. */
async function locking({ zk, other, options, soon }: Context, mine, theirs = mine) {
  const tried = await mine(zk).tryAcquire(options);
  try {
    expect(tried.held).toBe(true);
  } finally {
    await tried.release(options);
  }
  expect(tried.held).toBe(false);
  const blocker = await theirs(other).acquire();
  soon(() => blocker.release());
  const lock = await mine(zk).run((held) => (expect(held.held).toBe(true), held), options);
  expect(lock.held).toBe(false);
}

const ROWS: Record<string, (context: Context) => Promise<void>> = {
  async Counter({ zk, options }) {
    const counter = new recipes.Counter(zk, PATH);
    await counter.set(5, options);
    expect(await counter.get(options)).toBe(5);
    await Promise.all([counter.add(1, options), counter.add(2, options)]);
    expect(await counter.get(options)).toBe(8);
  },

  async DoubleBarrier({ zk, other, options, soon }) {
    const [mine, theirs] = [zk, other].map((each) => new recipes.DoubleBarrier(each, PATH, 2));
    const limit = () => ({ signal: AbortSignal.timeout(1000) });
    soon(async () => {
      await theirs.enter(limit());
      soon(() => theirs.leave(limit()));
    });
    await mine.enter(options);
    await mine.leave(options);
  },

  async GroupMember({ sessions, options, own }) {
    let reported;
    const onChange = (members) => (reported = text(members.get("ann")));
    const ann = own(new recipes.GroupMember(sessions, PATH, "ann", "one", { onChange }));
    await ann.ready(options);
    expect([text(ann.members.get("ann")), reported]).toEqual(["one", "one"]);
    await ann.setData("two", options);
    expect([text(ann.members.get("ann")), reported]).toEqual(["two", "two"]);
    const bob = own(new recipes.GroupMember(sessions, PATH, "bob"));
    await bob.ready(options);
    expect([ann, bob].map(({ members }) => [...members.keys()].sort().join())).toEqual(["ann,bob", "ann,bob"]);
    await bob.close(options);
    expect([...ann.members.keys()]).toEqual(["ann"]);
  },

  async LeaderElection({ sessions, other, options, soon }) {
    const blocker = await new recipes.Mutex(other, PATH).acquire();
    soon(() => blocker.release());
    const election = new recipes.LeaderElection(sessions, PATH, { id: "ann", onError() {} });
    await election.run(async () => expect(await election.candidates(options)).toEqual(["ann"]), options);
    expect(await election.candidates(options)).toEqual([]);
  },

  async LeaderLatch({ sessions, other, options, own, soon }) {
    const theirs = only(other);
    await new recipes.LeaderLatch(theirs, PATH, { id: "other" }).elected();
    soon(() => theirs.close());
    const ann = own(new recipes.LeaderLatch(sessions, PATH, { id: "ann", onError() {} }));
    await ann.elected(options);
    expect([ann.leads, await ann.candidates(options)]).toEqual([true, ["ann"]]);
    const bob = own(new recipes.LeaderLatch(sessions, PATH, { id: "bob" }));
    const leaders = bob.watchLeader(options);
    expect((await leaders.next()).value?.id).toBe("ann");
    await bob.candidates(options);
    // This one is closed while its node is being created.
    const cat = own(new recipes.LeaderLatch(sessions, PATH, { id: "cat" }));
    await new Promise((resolve) => setImmediate(resolve));
    await cat.close(options);
    expect(await cat.candidates(options)).not.toContain("cat");
    await bob.close(options);
    expect(await bob.candidates(options)).toEqual(["ann"]);
    const [next] = await Promise.all([leaders.next(), ann.close(options)]);
    expect([ann.leads, await ann.candidates(options), next.value]).toEqual([false, [], undefined]);
  },

  Mutex: (context) => locking(context, (zk) => new recipes.Mutex(zk, PATH)),

  async Partitioner({ world, sessions, options, own }) {
    const until = async (condition) => {
      for (; !condition(); await new Promise((resolve) => setTimeout(resolve, 10))) {
        options.signal.throwIfAborted();
        expect(world.now - began).toBeLessThan(5000);
      }
    };
    const began = world.now;
    const join = () => own(new recipes.Partitioner(sessions, PATH, ["a", "b"], () => {}, { onError() {} }));
    const ann = join();
    await until(() => ann.owned.length === 2);
    const bob = join();
    await until(() => bob.owned.length === 1);
    await ann.close(options);
    expect(ann.owned).toEqual([]);
    await until(() => bob.owned.length === 2);
  },

  async PersistentNode({ world, sessions, other, options, own, soon }) {
    await other.create(PATH, "theirs", { mode: "ephemeral", recursive: true });
    soon(() => other.delete(PATH));
    const node = own(new recipes.PersistentNode(sessions, PATH, "one", { onError() {} }));
    await node.ready(options);
    expect([node.data, world.tree().get(PATH)?.data]).toEqual(["one", "one"]);
    await node.setData("two", options);
    expect([node.data, world.tree().get(PATH)?.data]).toEqual(["two", "two"]);
    await node.close(options);
    expect(world.tree().has(PATH)).toBe(false);
  },

  async Queue({ zk, other, options, soon }) {
    const [queue, takes] = [new recipes.Queue(zk, PATH), { ...options, ...UTF8 }];
    soon(() => other.create(`${PATH}/qn-`, "theirs", { mode: "persistent_sequential", recursive: true }));
    expect(await queue.take(takes)).toBe("theirs");
    await queue.offer("one", options);
    expect(await queue.take(takes)).toBe("one");
    await queue.offer("two", options);
    expect([await queue.peek(takes), await queue.tryTake(takes)]).toEqual(["two", "two"]);
    expect(await queue.peek(takes)).toBeUndefined();
  },

  async ReadWriteLock(context) {
    const [read, write] = ["read", "write"].map((side) => (zk) => new recipes.ReadWriteLock(zk, PATH)[side]);
    await locking(context, read, write);
    await locking(context, write, read);
  },

  async RegisteredService({ world, sessions, options, own }) {
    const service = own(new recipes.RegisteredService(sessions, PATH, { name: "api", id: "ann" }, { onError() {} }));
    await service.ready(options);
    expect(JSON.parse(world.tree().get(`${PATH}/api/ann`)!.data!)).toEqual(service.instance);
    await service.close(options);
    expect(world.tree().has(`${PATH}/api/ann`)).toBe(false);
  },

  Semaphore: (context) => locking(context, (zk) => new recipes.Semaphore(zk, PATH, 1)),

  async Services({ sessions, options, own }) {
    const services = own(new recipes.Services(sessions, PATH, { onError() {} }));
    await services.ready(options);
    const service = own(new recipes.RegisteredService(sessions, PATH, { name: "api" }));
    await service.ready(options);
    expect([services.names, services.instances("api")]).toEqual([["api"], [service.instance]]);
    await service.close(options);
    expect(services.instances("api")).toEqual([]);
  },

  async Sessions({ sessions, options, own }) {
    const zk = await own(sessions).current(options);
    const node = new recipes.PersistentNode(sessions, PATH, "", { onError() {} });
    const value = new recipes.SharedValue(sessions, "/value", "", { onError() {} });
    try {
      await Promise.all([node.ready(options), value.ready(options)]);
      await value.set("one", options);
      expect(await sessions.current(options)).toBe(zk);
    } finally {
      await sessions.close();
    }
  },

  async SharedValue({ world, sessions, other, options, own }) {
    const reported: number[] = [];
    const onChange = (value) => reported.push(Number(text(value)));
    const shared = own(new recipes.SharedValue(sessions, PATH, "0", { onChange, onError() {} }));
    const increment = () => shared.update((value) => `${Number(text(value)) + 1}`, options);
    let highest = 0;
    world.watch(() => {
      const value = Number(text(shared.value) ?? 0);
      expect(value).toBeGreaterThanOrEqual(highest);
      highest = value;
    });
    await shared.ready(options);
    await shared.set("1", options);
    expect([text(shared.value), text(await shared.ready(options))]).toEqual(["1", "1"]);
    await Promise.all([increment(), increment()]);
    expect([text(shared.value), reported.at(-1)]).toEqual(["3", 3]);
    await other.setData(PATH, "4");
    await increment();
    expect([text(shared.value), reported.at(-1)]).toEqual(["5", 5]);
    expect(reported).toEqual([...new Set(reported)].sort((a, b) => a - b));
  },

  async TreeCache({ sessions, other, options, own }) {
    await other.create(`${PATH}/theirs`, "", { recursive: true });
    const cache = own(new recipes.TreeCache(sessions, PATH, { onError() {} }));
    const node = own(new recipes.PersistentNode(sessions, `${PATH}/deep/mine`, "one"));
    await Promise.all([cache.ready(options), node.ready(options)]);
    expect(text(cache.get(node.path)?.data)).toBe("one");
    await node.setData("two", options);
    expect(text(cache.get(node.path)?.data)).toBe("two");
    await node.close(options);
    expect(cache.get(node.path)).toBeUndefined();
  },
};

/** What happens while a request is under way. */
interface Disturbance {
  /** The connection breaks before the request is sent, or after a server has carried it out. */
  readonly loses?: "request" | "reply";
  readonly ends?: "abort" | "close";
}

/** Runs a row, and disturbs its `nth` request. Resolves with the number of requests, and whether it had a `close`. */
async function run(name: string, seed: number, nth: number, [what, { loses, ends }]: [string, Disturbance]) {
  const result = { requests: 0, closes: false };
  using listened = vi.spyOn(AbortSignal.prototype, "addEventListener");
  // For the assertions on a closed recipe, which are caught below.
  const intended = ends === "close" ? ["dropped-assertion"] : [];
  const settings = { name: `${name} ${nth}`, runs: 1, seed, faults: [], faultPeriod: 20_000, intended };
  await simulate(settings, async (world) => {
    await world.process("ann", async ({ connect, sleep }) => {
      const [zk, other] = [await connect({ hosts: "server1,server2" }), await connect({ hosts: "server3" })];
      const [controller, background] = [new AbortController(), [] as Promise<unknown>[]];
      const soon = (f) =>
        void background.push(
          sleep(300)
            .then(f)
            .catch(() => {}),
        );
      const owned: { close(): Promise<void> }[] = [];
      const closeAll = () => Promise.all(owned.map((recipe) => recipe.close()));
      let ended: Promise<unknown> | undefined;
      const end = () => {
        if (ends === "abort") ended = Promise.resolve(controller.abort(new Error("aborted")));
        if (ends === "close") ended = closeAll();
      };
      const sessions = only(zk);
      const ledger = new Ledger(world, zk, sessions, { nth, loses, during: end });
      await sessions.current();
      const before = ledger.listeners;
      const own = (recipe) => {
        if (ended !== undefined && ends === "close") void recipe.close();
        owned.push(recipe);
        return recipe;
      };
      try {
        await ROWS[name]({ world, zk, sessions, options: { signal: controller.signal }, own, other, soon });
      } catch (error) {
        const isEnd = error === controller.signal.reason || /(is|are) closed/.test(error.message) || zk.over;
        // The views of a closed recipe stand still.
        const isStale = ends === "close" && error.name === "AssertionError";
        if (ended === undefined || !(isEnd || isStale)) throw error;
      }
      await Promise.all([ended, closeAll()]);
      // Less than `soon` takes, so that no change by the other client fires a watch that was left.
      await sleep(100);
      if (loses !== undefined) await world.until(() => zk.state !== "connecting").then(() => sleep(100));
      // A client that is closed without a connection leaves its session to expire.
      if (zk.over) await world.until(() => world.sessions().every(({ id }) => id !== zk.session.id));
      Object.assign(result, { requests: ledger.requests, closes: owned.length > 0 });
      const held = await ledger.held();
      // These have no `close`. Until a call is aborted they keep one receipt for the next.
      if ((name === "Counter" || name === "Queue") && ended === undefined) expect(held.nodes.pop()).toMatch(/receipt-/);
      expect(held).toEqual({ watches: [], watchListeners: [], nodes: [] });
      expect(getEventListeners(controller.signal, "abort")).toEqual([]);
      expect(ledger.listeners).toEqual(sessions.closed ? [] : before);
      await sessions.close();
      expect(ledger.listeners).toEqual([]);
      for (const work of background) await work;
      await other.close();
    }).done;
    // This includes the signals that the recipes make for themselves.
    expect(listened.mock.contexts.flatMap((signal) => getEventListeners(signal, "abort"))).toEqual([]);
  }).catch((error) => {
    throw new Error(`seed ${seed}, ${what} at request ${nth}: ${error.message}`, { cause: error });
  });
  return result;
}

test("recipes: every exported recipe has a row", () => {
  const names = Object.entries(recipes).flatMap(([name, each]) => (each.prototype instanceof Error ? [] : name));
  expect(Object.keys(ROWS).sort()).toEqual(names.sort());
});

const DISTURBANCES: [string, Disturbance][] = [
  ["an abort", { ends: "abort" }],
  ["a close", { ends: "close" }],
  ["a lost reply", { loses: "reply" }],
  ...fullOnly<[string, Disturbance]>(
    ["a lost request", { loses: "request" }],
    ["an abort and a lost request", { loses: "request", ends: "abort" }],
    ["an abort and a lost reply", { loses: "reply", ends: "abort" }],
    ["a close and a lost request", { loses: "request", ends: "close" }],
    ["a close and a lost reply", { loses: "reply", ends: "close" }],
  ),
];

test.each(sample(Object.keys(ROWS), 3))(
  "%s: sees its own writes and leaves nothing, whichever request is disturbed",
  async (name) => {
    for (let seed = 1; seed <= sized(1, 2); seed++) {
      const { requests, closes } = await run(name, seed, 0, ["no disturbance", {}]);
      expect(requests).toBeGreaterThan(0);
      for (const disturbance of DISTURBANCES.filter(([, { ends }]) => closes || ends !== "close")) {
        for (let nth = 1; nth <= requests; nth++) await run(name, seed, nth, disturbance);
      }
    }
  },
);
