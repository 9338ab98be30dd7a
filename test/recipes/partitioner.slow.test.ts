/** The partitioner in the situations that generated faults do not reach. */
import { AsyncLocalStorage } from "node:async_hooks";
import { expect, onTestFinished, test, vi } from "vitest";
import { OPEN_ACL_UNSAFE, Perms } from "../../core/client/index.ts";
import { LostError, Partitioner, Sessions } from "../../recipes/index.ts";
import { Planner } from "../../recipes/partitions/planner.ts";
import { always, noOrphans, simulate } from "../../testing/index.ts";
import { around } from "../support/planted-bugs.ts";
import { fullTest } from "../support/size.ts";
import { warningsOf } from "../support/warnings.ts";
import { costOf } from "./cost.ts";
import { aborted, itemsOf, PATH, plansAreDisjoint, SESSION, sharesIn, Team } from "./partitioner.ts";

const OPTIONS = { runs: 2, faults: [], faultPeriod: 120_000, shrinkFor: 0 };
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Runs `body` once the members have joined, in this order, and are balanced. The first plans. */
function withTeam(items, members, body, options = {}) {
  return simulate({ ...OPTIONS, ...options }, async (world) => {
    const team = new Team(world, items);
    plansAreDisjoint(world);
    for (const [name, own] of Object.entries(members)) {
      await team.join(name, own);
      await team.settled();
      await world.until(() => world.tree(`${PATH}/planner`).size > team.members.size);
    }
    await body(team, world);
  });
}

test("a join and a leave move only the items that must move, and the other tasks go on", () =>
  withTeam(itemsOf(10), { ann: {}, bob: {}, cat: {} }, async (team) => {
    const running = team.starts.filter(({ claim }) => claim.held);
    const joined = await team.movesOf(() => team.join("dan"));
    expect(joined.map(({ member }) => member)).toEqual(["dan", "dan"]);
    const stopped = running.filter(({ claim }) => claim.signal.aborted);
    expect(stopped.map(({ item }) => item).sort()).toEqual(joined.map(({ item }) => item).sort());
    for (const { claim } of stopped) expect([claim.held, claim.signal.reason.name]).toEqual([false, "Error"]);
    const planners = team.owned[0].sort();
    expect((await team.movesOf(() => team.leave("ann"))).map(({ item }) => item).sort()).toEqual(planners);
    expect(team.errors).toEqual([]);
  }));

test("with more members than items, a join moves nothing", () =>
  withTeam(["only"], { ann: {}, bob: {} }, async (team) => {
    expect(await team.movesOf(() => team.join("cat"))).toEqual([]);
    expect(await team.movesOf(() => team.crash("ann"))).toHaveLength(1);
  }));

test("an item moves only when its work has settled, and that work can still make a fenced write", () => {
  const saved = [];
  let team;
  const work = async (item, { signal, path }) => {
    await aborted(signal);
    await sleep(3 * SESSION);
    const zk = await team.members.get("ann").sessions.current();
    await zk.transaction().check(path).create(`/saved-${item}`).commit();
    saved.push(item);
  };
  return withTeam(["a", "b"], { ann: { work } }, async (own, world) => {
    [team, saved.length] = [own, 0];
    const [moved] = await team.movesOf(() => team.join("bob"));
    expect(saved).toEqual([moved.item]);
    await using zk = await world.connect();
    const { claim } = team.starts.find(({ item }) => item === moved.item);
    await expect(zk.transaction().check(claim.path).commit()).rejects.toThrow("NONODE");
    await team.leave("ann");
    expect(saved).toHaveLength(2);
  });
});

test("work that outlasts its session does not overlap with the same process's next task on that item", () => {
  const work = (_, { signal }) => aborted(signal).then(() => sleep(4 * SESSION));
  return withTeam(["a"], { ann: { work } }, async (team, world) => {
    const began = world.now;
    await team.members.get("ann").process.expire();
    await world.until(() => team.starts.length === 2, 10 * SESSION);
    expect(team.starts[0].claim.signal.reason).toBeInstanceOf(LostError);
    expect(world.now - began).toBeGreaterThan(4 * SESSION);
  });
});

test("nor does it overlap with the task of another partitioner on the same Sessions", () =>
  simulate(OPTIONS, async (world) => {
    await using sessions = new Sessions((carried) => world.connect(carried));
    const steps = [];
    const work = async (_, { signal }) => {
      steps.push("begins");
      await aborted(signal).then(() => sleep(1000));
      steps.push("ends");
    };
    const first = new Partitioner(sessions, PATH, ["a"], work);
    await world.until(() => steps.length === 1);
    void first.close();
    await sessions.newest.close();
    const second = new Partitioner(sessions, PATH, ["a"], work);
    await world.until(() => second.owned.length === 1);
    await second.close();
    expect(steps).toEqual(["begins", "ends", "begins", "ends"]);
  }));

test("a planner whose node is deleted resigns at its next plan, without a storm of requests", () =>
  withTeam(itemsOf(4), { ann: {} }, async (team, world) => {
    const cost = costOf(team.members.get("ann").sessions.newest);
    await using zk = await world.connect();
    await zk.delete(`${PATH}/planner/${(await zk.getChildren(`${PATH}/planner`))[0]}`);
    const began = world.now;
    team.items = itemsOf(5);
    await team.in("ann", ({ partitioner }) => partitioner.setItems(team.items));
    await team.settled();
    expect(world.now - began).toBeLessThan(100);
    await world.sleep(SESSION / 3);
    expect(cost.requests).toBeLessThan(30);
  }));

test("a list that is too long is refused, and the member goes on with the earlier one", () =>
  withTeam(itemsOf(2), { ann: {}, bob: {} }, async (team, world) => {
    const setItems = (items) => team.in("ann", ({ partitioner }) => partitioner.setItems(items));
    await expect(setItems(itemsOf(60_000))).rejects.toThrow("may take 500000 bytes");
    expect(await team.movesOf(() => world.sleep(SESSION))).toEqual([]);
    expect(team.errors).toEqual([]);
  }));

test("the longest list fits in a plan and in the heartbeats, also with several partitioners in one session", () =>
  simulate({ ...OPTIONS, runs: 1, servers: 1 }, async (world) => {
    await using sessions = new Sessions((carried) => world.connect(carried));
    const claims = [];
    const work = (_, claim) => void claims.push(claim);
    for (const path of ["/a", "/b", "/c"]) void new Partitioner(sessions, path, ["x".repeat(499_999)], work);
    await world.sleep(SESSION);
    expect(claims.map(({ held }) => held)).toEqual([true, true, true]);
  }));

test("work that ignores its signal keeps only its own item, and onError is told after 10 s", () => {
  let finish;
  const work = (item, { signal }) => (item === "b" ? new Promise((resolve) => (finish = resolve)) : aborted(signal));
  return withTeam(["a", "b"], { ann: { work } }, async (team, world) => {
    await team.join("bob");
    void team.in("ann", ({ partitioner }) => partitioner.close());
    await world.sleep(9900);
    expect([team.owned, team.errors]).toEqual([[[], ["a"]], []]);
    await world.sleep(20_000);
    expect(team.errors.map(({ message }) => message)).toEqual([
      expect.stringContaining('"b" of /shards has not ended'),
    ]);
    await team.in("ann", () => finish());
    await team.leave("ann");
    await team.settled();
  });
});

test("without onError, work that ignores its signal causes a warning", async () => {
  const warnings = await warningsOf(() =>
    withTeam(["a"], { ann: { work: () => sleep(15_000), onError: undefined } }, (team) => team.leave("ann"), {
      runs: 1,
    }),
  );
  expect(warnings).toEqual([expect.stringContaining("has not ended 10 s after its signal aborted")]);
});

test("work that fails is reported and called again within a second, and work that resolves keeps its item", () =>
  withTeam([], { ann: {} }, async (team, world) => {
    await team.leave("ann");
    const error = new Error("failed");
    const throws = () => {
      throw error;
    };
    const failures = [() => Promise.reject(error), throws];
    await team.join("bob", { items: ["a"], work: () => failures.shift()?.() });
    await world.sleep(2100);
    expect(team.starts.map(({ claim }) => claim.signal.aborted)).toEqual([true, true, false]);
    await world.sleep(5 * SESSION);
    expect([team.starts.length, team.owned, team.errors]).toEqual([3, [["a"]], [error, error]]);
  }));

test("the items can change, and while the lists differ, the planner's counts", () =>
  withTeam(["a", "b", "c", "d"], { ann: {}, bob: { items: ["c", "x", "y"] } }, async (team) => {
    team.items = ["a", "b", "c", "d", "e", "f"];
    const added = await team.movesOf(() => team.in("ann", ({ partitioner }) => partitioner.setItems(team.items)));
    expect(added.map(({ item }) => item).sort()).toEqual(["e", "f"]);
    team.items = ["c", "x", "y"];
    await team.movesOf(() => team.leave("ann"));
    await team.in("bob", ({ partitioner }) => partitioner.setItems([]));
    await team.settled([]);
    expect(team.starts.filter(({ claim }) => !claim.signal.aborted)).toEqual([]);
  }));

test.each([
  ["deletes a member's node", (zk, path) => zk.delete(path)],
  ["deletes all nodes", (zk) => zk.delete(PATH, { recursive: true })],
  ["writes nonsense to a member's node", (zk, path) => zk.setData(path, "../..\n%\n\nother")],
  ["adds a node that is no member", (zk) => zk.create(`${PATH}/members/notes`, "item-0")],
])("the members recover after another client %s", (_, change) =>
  simulate(OPTIONS, async (world) => {
    const members = ["ann", "bob"].map(() => {
      const sessions = new Sessions((carried) => world.connect(carried));
      return new Partitioner(sessions, PATH, itemsOf(4), () => {});
    });
    const isShared = () => members.every(({ owned }) => owned.length === 2);
    await world.until(isShared);
    await using zk = await world.connect();
    await change(zk, `${PATH}/members/${(await zk.getChildren(`${PATH}/members`))[0]}`);
    await world.sleep(SESSION);
    expect([isShared(), members.flatMap(({ owned }) => owned).sort()]).toEqual([true, itemsOf(4)]);
  }),
);

const forbid = async (world, path, perms) => {
  await using zk = await world.connect();
  if ((await zk.exists(path)) === null) await zk.create(path, "", { recursive: true });
  await zk.setACL(path, [{ ...OPEN_ACL_UNSAFE[0], perms: Perms.ALL & ~perms }]);
};

test.each(["CREATE", "DELETE"])(
  "an item's node that forbids %s is reported and retried, and stops no other work",
  (perm) =>
    withTeam(["a"], { ann: {} }, async (team, world) => {
      await forbid(world, `${PATH}/items/b`, Perms[perm]);
      for (const items of [["a", "b"], ["a"], ["a", "b"]]) {
        await team.in("ann", ({ partitioner }) => partitioner.setItems(items));
        await world.sleep(1500);
      }
      expect([team.owned, new Set(team.errors.map(({ code }) => code))]).toEqual([[["a"]], new Set(["NOAUTH"])]);
      expect(team.errors.length).toBeLessThan(6);
      await forbid(world, `${PATH}/items/b`, 0);
      await team.settled(["a", "b"]);
      expect(team.starts.filter(({ item }) => item === "a")).toHaveLength(1);
    }),
);

test("the testing kit does not take the timer for overdue work for a timer of the service", () =>
  simulate({ runs: 10, faults: ["lost-reply"], failOnWarning: true }, (world) => {
    const main = async ({ connect }) => {
      const sessions = new Sessions((carried) => connect(carried), { onError() {} });
      const partitioner = new Partitioner(sessions, PATH, ["a"], () => new Promise(() => {}), { onError() {} });
      await sleep(500);
      partitioner.setItems([]);
    };
    world.process("ann", main, { daemon: true, restartAfter: 100 });
    always(world, "the member leaves no nodes behind", () => sharesIn(world).length < 3);
  }));

test("without onError, a member that cannot take a lock leaves, with one unhandled rejection", () =>
  simulate(OPTIONS, async (world) => {
    for (const item of ["b", "c"]) await forbid(world, `${PATH}/items/${item}`, Perms.CREATE);
    const unhandled = [];
    const main = ({ connect }) => {
      process.on("unhandledRejection", ({ code }) => unhandled.push(code));
      void new Partitioner(new Sessions((carried) => connect(carried)), PATH, ["a", "b", "c"], () => {});
    };
    world.process("ann", main, { daemon: true });
    await world.sleep(SESSION);
    expect(unhandled).toEqual(["NOAUTH"]);
    expect([...world.tree(PATH).values()].filter(({ ephemeralOwner }) => ephemeralOwner)).toEqual([]);
  }));

test("closing the Sessions stops all work, and no node outlasts the members", () =>
  withTeam(
    itemsOf(4),
    { ann: {}, bob: {} },
    async (team, world) => {
      await team.in("ann", ({ sessions }) => sessions.close());
      expect(team.owned[0]).toEqual([]);
      await team.leave("ann");
      await team.settled();
      await team.leave("bob");
      noOrphans(world, PATH);
      expect(team.errors).toEqual([]);
    },
    { config: { containerCheckInterval: 250 } },
  ));

test("work runs in the async context of the constructor", () =>
  simulate(OPTIONS, async (world) => {
    await using sessions = new Sessions((carried) => world.connect(carried));
    const storage = new AsyncLocalStorage();
    const seen = [];
    const work = () => void seen.push(storage.getStore());
    await using partitioner = storage.run("created", () => new Partitioner(sessions, PATH, [], work));
    await world.sleep(100);
    storage.run("changed", () => partitioner.setItems(["a"]));
    await world.until(() => seen.length > 0);
    expect(seen).toEqual(["created"]);
  }));

fullTest("a member that takes thousands of items at once over a slow link loses none of them", () =>
  simulate({ ...OPTIONS, runs: 1 }, async (world) => {
    const team = new Team(world, itemsOf(1500));
    await team.join("ann");
    for (const server of world.servers)
      for (const [from, to] of [
        ["ann", server],
        [server, "ann"],
      ])
        world.strike({ kind: "narrow", from, to, bytesPerMilli: 1250, lasts: 100_000 });
    await team.settled();
    await team.movesOf(() => team.join("bob"));
    expect(team.starts).toHaveLength(2250);
  }),
);

/**
 * Ann's plan gives "b" to bob, and waits at her follower. She moves to another server, where that plan is missing. Her list
 * has changed meanwhile, so her next plan gives "b" to cat. Then the first plan arrives at Apache's leader.
 */
const latePlan = () =>
  simulate({ ...OPTIONS, runs: 1, target: "apache", sessionTimeout: 12_000 }, async (world) => {
    await world.settle();
    const { leader } = world;
    const [follower, healthy] = world.servers.filter((server) => server !== leader);
    const team = new Team(world, ["a"], { sessionTimeout: 12_000 });
    plansAreDisjoint(world);
    await team.join("ann", { client: { hosts: follower, reconnectDelayMax: 20 } });
    await team.settled();
    for (const name of ["bob", "cat"]) await team.join(name, { client: { hosts: leader } });
    await world.sleep(100);
    const setItems = (items) => team.in("ann", ({ partitioner }) => partitioner.setItems(items));
    world.strike({ kind: "block", from: follower, to: leader, lasts: 1500 });
    await setItems(["a", "b"]);
    await world.sleep(20);
    world.cut("ann", follower);
    await world.sleep(300);
    await setItems((team.items = ["a", "c", "b"]));
    await team.in("ann", ({ sessions }) => sessions.newest.updateServerList(healthy));
    await team.settled(team.items, 1000);
    const shares = sharesIn(world);
    expect(await team.movesOf(() => world.sleep(3000))).toEqual([]);
    expect(sharesIn(world)).toEqual(shares);
  });

test("a plan that Apache's leader gets late changes nothing", latePlan);

test("planted bug: a plan without version checks gives an item to two members", async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  around(Planner, "plan", (plan, _, members) => plan(members).map((write) => ({ ...write, version: undefined })))();
  await expect(latePlan()).rejects.toThrow("no item is in two shares");
});
