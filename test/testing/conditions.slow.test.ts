/** The callbacks of a test run in virtual time, and reading a process's state from outside changes nothing. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import os from "node:os";
import { expect, test, vi } from "vitest";
import { register } from "../../check/index.ts";
import * as recipes from "../../recipes/index.ts";
import type { Environment, World } from "../../testing/index.ts";
import {
  always,
  converges,
  eventually,
  exclusive,
  linearizable,
  never,
  simulate,
  sometimes,
} from "../../testing/index.ts";
import { failureOf, ONCE } from "./failure.ts";

const { LeaderLatch, Sessions } = recipes;
const DAEMON = { daemon: true, restartAfter: 100 };
const year = () => new Date().getUTCFullYear();

test("two LeaderLatches never lead at once, under any generated fault", () =>
  simulate({ runs: 16, strict: true }, (world) => {
    const latches: recipes.LeaderLatch[] = [];
    const main = ({ connect }: Environment) => void latches.push(new LeaderLatch(new Sessions(connect), "/leader"));
    for (const name of ["ann", "bob"]) world.process(name, main, DAEMON);
    never(world, "two leaders", () => latches.filter((latch) => latch.leads).length > 1);
    eventually(world, "one leads", () => latches.some((latch) => latch.leads));
  }));

/** One of each class that has a getter, with its client. */
async function createRecipes({ connect }: Environment): Promise<object[]> {
  const sessions = new Sessions(connect);
  const zk = await connect();
  const latch = new LeaderLatch(sessions, "/leader");
  return [
    zk,
    sessions,
    latch,
    await latch.elected(),
    await new recipes.Mutex(zk, "/lock").acquire(),
    new recipes.GroupMember(sessions, "/group", "ann"),
    new recipes.PersistentNode(sessions, "/node", "a"),
    new recipes.SharedValue(sessions, "/value", "a"),
    new recipes.TreeCache(sessions, "/group"),
    new recipes.Services(sessions, "/services"),
    new recipes.Partitioner(sessions, "/shards", ["a"], () => {}),
  ];
}

function gettersOf(prototype: object): string[] {
  return Object.entries(Object.getOwnPropertyDescriptors(prototype)).flatMap(([name, one]) =>
    "get" in one ? [name] : [],
  );
}

test("reading any getter of the client or the recipes inside a property check does not change the run", async () => {
  const read = new Set<unknown>();
  const hashOf = async (reads: boolean) => {
    const { hash } = await simulate(ONCE, async (world) => {
      const ann = world.process("ann", createRecipes, DAEMON);
      // Make ann's clocks differ from the test's.
      world.strike({ kind: "stepWall", host: "ann", by: -3_600_000 });
      const objects = await ann.done;
      const readAll = () => {
        for (const object of reads ? objects : []) {
          read.add(object.constructor);
          for (const name of gettersOf(Object.getPrototypeOf(object))) Reflect.get(object, name);
        }
        return true;
      };
      always(world, "always", readAll);
      never(world, "never", () => !readAll());
      sometimes(world, "sometimes", readAll);
      eventually(world, "eventually", readAll);
      converges(
        world,
        "converges",
        "/leader",
        () => (readAll(), new Map(Array.from(world.tree("/leader"), ([path, { data }]) => [path, data]))),
      );
      world.watch(readAll);
      await world.until(readAll);
      await world.process("bob", readAll).done;
      expect((objects[2] as recipes.LeaderLatch).leads).toBe(true);
      // The lease runs out while its process cannot notice.
      ann.pause(1000);
      await world.sleep(900);
      const { held, signal } = objects[4] as recipes.Lock;
      expect([held, signal.aborted]).toEqual([false, false]);
    });
    return hash;
  };
  expect(await hashOf(true)).toBe(await hashOf(false));
  const classes = Object.values(recipes).filter((value) => typeof value === "function" && "prototype" in value);
  expect(
    classes.filter((one) => gettersOf(one.prototype).length > 0 && !read.has(one)).map(({ name }) => name),
  ).toEqual([]);
});

test("the LeaderLatch of a killed process no longer reports that it leads", () =>
  simulate(ONCE, async (world) => {
    const ann = world.process("ann", ({ connect }) => new LeaderLatch(new Sessions(connect), "/leader"), DAEMON);
    const latch = await ann.done;
    await world.until(() => latch.leads);
    ann.crash();
    expect(latch.leads).toBe(false);
  }));

test("a test's callbacks (conditions, watchers, caches and models) see virtual time, not real time", async () => {
  const years = new Map<string, number>();
  const note = (where: string) => Boolean(years.set(where, Math.max(years.get(where) ?? 0, year())));
  await simulate(ONCE, async (world) => {
    always(world, "always", () => note("always"));
    eventually(world, "eventually", () => note("eventually"));
    converges(world, "cache", "/a", () => (note("cache"), new Map([["/a", "1"]])));
    world.watch(() => void note("watch"));
    const section = exclusive(world, "section", { fits: () => note("fits") });
    for (const name of ["ann", "bob"]) world.process(name, () => void section.enter());
    const call = linearizable(world, "model", {
      ...register,
      step: (...args) => (note("model"), register.step(...args)),
    });
    await call({ f: "write", value: 1 }, () => Promise.resolve(null));
    await (await world.connect()).create("/a", "1");
  });
  expect([years.size, ...new Set(years.values())]).toEqual([6, 2024]);
});

test("a time limit on a condition uses virtual time, and the report has the condition's last value", async () => {
  const banFor = (millis: number) =>
    simulate(ONCE, (world) => {
      const until = Date.now() + millis;
      eventually(world, "the ban ends", () => Date.now() > until || (0 as never));
    });
  await banFor(5000);
  expect((await failureOf(banFor(5_000_000))).violation.what).toContain("the condition last returned 0");
});

test("Intl, performance.mark() and other less common clocks use the process's virtual time", () =>
  simulate(ONCE, async (world) => {
    const format = new Intl.DateTimeFormat("en", { year: "numeric" });
    expect([format.format(), format.formatToParts()[0]!.value, format.format(1e10)]).toEqual(["2024", "2024", "1970"]);
    const uptime = os.uptime();
    performance.mark("began");
    await world.sleep(2000);
    expect([performance.measure("lasted", "began").duration, Math.round(os.uptime() - uptime)]).toEqual([2000, 2]);
  }));

test("vi.waitFor and expect.poll wait in virtual time", () =>
  simulate({ ...ONCE, strict: true }, async (world) => {
    await vi.waitFor(() => expect(world.now).toBeGreaterThan(500));
    await expect.poll(() => world.now).toBeGreaterThan(1000);
    expect(world.now).toBeLessThan(1200);
    await expect(vi.waitUntil(() => false, 20_000)).rejects.toThrow("Timed out");
  }));

test.each([500, 2500])("a dead session's node cannot satisfy eventually() (restart at %i ms)", async (time) => {
  const run = simulate(ONCE, async (world) => {
    const main = async ({ connect }: Environment) =>
      (await connect())
        .create("/api", "", { mode: "ephemeral" })
        .catch((error) => assert.equal(error.code, "NODEEXISTS"));
    world.process("api", main, DAEMON);
    eventually(world, "api is registered", () => world.tree("/api").size === 1, 500);
    await world.sleep(time);
    world.crash("api", 100);
  });
  expect((await failureOf(run)).violation.property).toBe("api is registered");
});

test("the option staysFor fails a check if its condition is ever false, however briefly", async () => {
  const flapUntil = (end: number) =>
    simulate({ ...ONCE, faultPeriod: 100 }, (world) => {
      const main = async ({ connect, sleep }: Environment) => {
        const zk = await connect();
        for (await zk.create("/up"); world.now < end; await sleep(300))
          await Promise.all([zk.delete("/up"), zk.create("/up")]);
      };
      world.process("ann", main, DAEMON);
      eventually(world, "up", () => world.tree("/up").size === 1, { within: 2000, staysFor: 1000 });
    });
  await flapUntil(1500);
  expect((await failureOf(flapUntil(Infinity))).violation.what).toContain("it held before, but never for 1000 ms");
  expect(
    (await failureOf(simulate(ONCE, (world) => eventually(world, "x", () => true, { stays: 1 } as never)))).message,
  ).toContain("staysFor");
});

test("an end-of-run check may be an async function", async () => {
  const check = (holds: (world: World) => Promise<boolean>) =>
    simulate({ ...ONCE, faultPeriod: 100 }, (world) => {
      world.process("api", () => createServer((_, response) => response.end(`${world.now > 600}`)).listen(80), DAEMON);
      eventually(world, "ready", () => holds(world), 1000);
    });
  const whatOf = async (holds: () => Promise<boolean>) => (await failureOf(check(holds))).violation.what;
  await check(async () => (await (await fetch("http://api/")).text()) === "true");
  expect(await whatOf(() => Promise.resolve(false))).toContain("last returned false");
  expect(await whatOf(async () => (await fetch("http://nowhere/")).ok)).toContain("ENOTFOUND");
  expect(await whatOf(() => new Promise(() => {}))).toContain("has not returned");
  // oxlint-disable-next-line unicorn/no-thenable
  expect(await whatOf(() => ({ then: (resolve: (value: boolean) => void) => resolve(false) }) as never)).toContain(
    "returned false",
  );
});

test("an async end-of-run check that hangs fails the test, even if it was true before", async () => {
  const answers = (times: number) =>
    simulate(ONCE, (world) => {
      let calls = 0;
      eventually(world, "up", () => (++calls <= times ? Promise.resolve(true) : new Promise(() => {})), {
        within: 100,
        staysFor: 500,
      });
    });
  await answers(Infinity);
  expect((await failureOf(answers(1))).violation.what).toContain("has not returned");
});
