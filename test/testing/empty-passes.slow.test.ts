/** Broken code must not pass, and a pass says what it exercised. */
import assert from "node:assert/strict";
import timers from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { register } from "../../check/index.ts";
import type { Environment, Main, ProcessOptions, World } from "../../testing/index.ts";
import { converges, exclusive, linearizable, noOrphans, simulate, sometimes } from "../../testing/index.ts";
import { messageOf, muteConsole, ONCE } from "./failure.ts";

muteConsole("warn");

const run = (main: Main, options: ProcessOptions = { restartAfter: 100 }) =>
  simulate({ ...ONCE, faultPeriod: 500, doneWithin: 3000 }, (world) => void world.process("ann", main, options));

test.each<[string, Main]>([
  ["node:assert", () => assert.equal(1, 2)],
  ["vitest", () => expect(1).toBe(2)],
  ["vitest's rejects", () => expect(Promise.resolve()).rejects.toThrow()],
  ["a wrapped TypeError", () => Promise.reject(new Error("startup", { cause: new TypeError("x") }))],
  ["an assertion after a sleep that is not awaited", async () => void timers.setTimeout(50).then(() => assert.fail())],
  [
    "a generator as main",
    function* () {
      yield;
    },
  ],
  ["an error after the job, which is not restarted", async ({ connect }) => void (await connect()).delete("/missing")],
  ["an invalid path", async ({ connect }) => (await connect()).create("no-slash")],
  [
    "an assertion that a listener would swallow",
    ({ sleep }) => {
      process.on("uncaughtException", () => {});
      setTimeout(() => assert.fail());
      return sleep(10);
    },
  ],
  [
    "a TypeError whose listener exits",
    ({ sleep }) => {
      process.on("unhandledRejection", () => process.exit(1));
      void Promise.reject(new TypeError("x"));
      return sleep(10);
    },
  ],
  ["an assertion in callback code", () => void setTimeout(() => assert.fail(), 100)],
  [
    "an assertion behind a missing await",
    async ({ connect }) => void (await connect()).exists("/").then(() => assert.fail()),
  ],
])("%s fails the test, even if the process is set to restart", async (_, main) => {
  expect(await messageOf(run((its) => its.run > 1 || main(its)))).toMatch(/^ann fails/);
});

test.each<[string, Main]>([
  ["a ZooKeeper error", async ({ connect }) => (await connect()).getData("/missing")],
  ["a failed fetch", () => fetch("http://server1/")],
  ["an exit code", () => process.exit(1)],
])("with restartAfter, %s restarts the process and does not fail the test", async (_, main) => {
  expect(await run((its) => its.run > 1 || main(its), { restartAfter: 100, daemon: true })).toMatchObject({
    restarts: 1,
    faults: 0,
  });
});

test.each([
  [0, 100],
  [1200, 100],
  [0, Infinity],
])("a daemon that always crashes after %d ms fails the test (restartAfter %d)", async (delay, restartAfter) => {
  const main: Main = ({ sleep }) => sleep(delay).then(() => Promise.reject(new Error("no config")));
  expect(await messageOf(run(main, { daemon: true, restartAfter }))).toMatch(/^ann fails: .*no config/);
});

test("daemon processes live as long as faults are injected, and restart even if main() has returned", async () => {
  const failed = simulate(ONCE, (world) => {
    const office = exclusive(world, "the office");
    world.process("ann", () => office.enter(), { daemon: true });
    world.process("bob", (its) => its.run > 1 && office.enter(), { daemon: true });
    world.arm({ at: 2500 }, { kind: "crash", host: "bob", seed: 0, down: 10 });
  });
  expect(await messageOf(failed)).toContain("both in");
});

test("a daemon that has recovered from a crash passes, however short the time limit doneWithin is", async () => {
  const main: Main = ({ run, sleep }) => run > 1 || sleep(2000).then(() => process.exit(1));
  const { restarts } = await simulate({ ...ONCE, doneWithin: 10 }, (world) =>
    world.process("ann", main, { daemon: true, restartAfter: 1 }),
  );
  expect(restarts).toBe(1);
});

test("a process whose main() has returned is not rerun after a crash, even with a call still pending", async () => {
  const { restarts } = await simulate(ONCE, (world) => {
    world.process("ann", async ({ connect }) => void (await connect()).exists("/"));
    world.arm({ at: 500 }, { kind: "crash", host: "ann", seed: 0, down: 10 });
  });
  expect(restarts).toBe(0);
});

test("a fault set with world.arm() must be triggered in some run, unless it is optional", async () => {
  const fault = { kind: "pause", host: "ann", lasts: 10 } as const;
  const when = { process: "ann", nth: 1, logs: "seed 2" };
  const start = (world: World) => void world.process("ann", ({ log }) => log(`seed ${world.seed}`));
  const armed = (runs: number, optional = false) =>
    simulate({ runs, faults: [] }, (world) => {
      world.arm(when, fault, { optional });
      start(world);
    });
  expect(await messageOf(armed(1))).toMatch(/seed 2.* never struck/);
  expect((await armed(1, true)).armed).toMatchObject([{ runs: 0 }]);
  expect(await armed(3)).toMatchObject({ runs: 3, faultsByKind: { pause: 1 }, armed: [{ runs: 1 }] });
  const late = { when: { at: 2000 }, fault };
  expect(await messageOf(simulate({ runs: 1, faults: [late] }, start))).toContain("never struck");
  await simulate({ runs: 1, faults: [{ ...late, optional: true }] }, start);
  vi.stubEnv("VIVARIUM_RUNS", "1");
  expect((await armed(3)).warnings.join()).toContain("never struck");
});

test("a connection cut counts as injected only if a connection exists; loseReply() always finds one", async () => {
  let lost = 0;
  const main = async ({ connect }: Environment) => (await connect()).create("/a").catch(() => lost++);
  const { armed, warnings } = await simulate({ runs: 8, faults: [] }, (world) => {
    world.arm({ client: "ann", nth: 1, write: "committed" }, { kind: "cut", from: "ann", to: "server1", how: "reset" });
    world.process("ann", main);
  });
  expect(armed[0]!.runs).toBe(lost);
  expect(warnings.join()).toContain(`found no connection in ${8 - lost} of 8 runs`);
  lost = 0;
  const summary = await simulate({ runs: 20, faults: [], strict: true }, (world) => {
    world.loseReply("ann");
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      await zk.create("/a").catch(() => lost++);
      world.loseReply("ann");
      await zk.create("/b").catch(() => lost++);
    });
  });
  expect([lost, summary.faults]).toEqual([40, 40]);
});

test("sometimes() passes if its condition holds in at least one run", async () => {
  const body = (world: World) => sometimes(world, "second seed", () => world.seed === 2);
  expect(await messageOf(simulate(ONCE, body))).toContain('"second seed" was never reached');
  expect((await simulate({ ...ONCE, runs: 3 }, body)).sometimes).toEqual({ "second seed": 1 });
});

test("checks that never ran fail a test, and are named without strict", async () => {
  const body = (world: World) => {
    exclusive(world, "lock");
    noOrphans(world, "/lokcs");
    converges(world, "cache", "/cahce", () => new Map());
    linearizable(world, "register", register);
  };
  expect((await simulate({ ...ONCE, strict: false }, body)).unexercised).toEqual([
    "lock",
    "no orphans below /lokcs",
    "cache",
    "register",
  ]);
  expect(console.warn).toHaveBeenCalledTimes(4);
  expect(await messageOf(simulate(ONCE, body))).toContain("never exercised");
});

test("API mistakes that would silently disable a check are reported", async () => {
  expect(await messageOf(run(() => process.exit(0), { daemon: true }))).toContain("exited with code 0");
  await expect(run(() => {}, { deamon: true } as never)).rejects.toThrow('no option "deamon". Did you mean "daemon"?');
  expect(await messageOf(simulate(ONCE, (world) => world.pause("server1", undefined as never)))).toContain(
    "needs lasts",
  );
  await expect(simulate(ONCE, (world) => world.watches("an"))).rejects.toThrow("there is no an");
});

test("a session that the option sessionTimeout shortens gets a note, which a report shows too", async () => {
  const granted = new Set<number>();
  const main = async ({ connect }: Environment) =>
    granted.add((await connect({ sessionTimeout: 8000 })).sessionTimeout);
  const capped = (main) => simulate({ ...ONCE, sessionTimeout: 2000 }, (world) => void world.process("ann", main));
  expect((await capped(main)).warnings.join()).toContain("maxSessionTimeout");
  expect(await messageOf(capped((its) => main(its).then(() => assert.fail())))).toContain("maxSessionTimeout");
  const { expiries } = await simulate({ runs: 5, faults: ["pause"], servers: 1 }, (world) => {
    world.process("ann", main, { daemon: true, restartAfter: 100 });
  });
  expect([...granted]).toEqual([2000, 8000]);
  expect(expiries).toBeGreaterThan(0);
});

test("a test can count sessions and watches, and the report of a hang names the pending watch", async () => {
  const wait = async ({ connect }: Environment) => {
    await connect();
    const zk = await connect();
    await new Promise((watch) => void zk.getChildren("/", { watch }));
  };
  await simulate(ONCE, async (world) => {
    const ann = world.process("ann", wait);
    await world.sleep(100);
    expect(world.sessions("ann")).toHaveLength(2);
    expect(world.watches()).toMatchObject([{ process: "ann", path: "/", kind: "children" }]);
    ann.crash();
    await world.until(() => world.sessions().length === 0, 3000);
    expect(world.watches()).toEqual([]);
  });
  expect(await messageOf(run(wait))).toContain("ann (waits for a children watch on /");
});

test("a seed may be text, and world.random(name) depends only on the seed and that name", async () => {
  const seen: number[][] = [];
  const body = (world: World) => {
    if (seen.length > 0) world.random("other")();
    seen.push([world.seed, world.random("jobs")(), world.random("jobs")()]);
  };
  await simulate({ ...ONCE, seed: "9c2241f" }, body);
  await simulate({ ...ONCE, seed: "7" }, body);
  vi.stubEnv("VIVARIUM_SEED", "9c2241f");
  await simulate(ONCE, body);
  expect(seen[2]).toEqual(seen[0]);
  expect(seen[1]![0]).toBe(7);
  expect(new Set(seen.flat()).size).toBe(6);
});
