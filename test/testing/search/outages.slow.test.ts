/** Outages outlast the timeouts of the code under test, and a test is told of a fault that ends early. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import timers from "node:timers/promises";
import { expect, test } from "vitest";
import { open } from "../../../net/client/client.ts";
import type { Environment, Main, SimulateOptions, World } from "../../../testing/index.ts";
import { eventually, simulate } from "../../../testing/index.ts";
import { fullOnly, sized } from "../../support/size.ts";
import { failAndReplay, failureOf, muteConsole, ONCE } from "../failure.ts";

const QUICK = { runs: 10, servers: 1, shrinkFor: 0, faults: ["partition"] };

muteConsole("warn");

type Wait = (its: Environment) => Promise<unknown>;
const TEN_SECONDS: Wait = () => new Promise((resolve) => setTimeout(resolve, 10_000));

/** Gives up connecting when `wait` ends, and closes its client then only if it is fixed. */
function startHelper(world: World, wait = TEN_SECONDS, isFixed = false) {
  eventually(world, "no session leaks", () => world.sessions("ann").length === 0);
  return world.process("ann", async (its) => {
    const zk = open(world.connectString, { sessionTimeout: 2000 });
    const isConnected = await Promise.race([zk.connected().then(() => true), wait(its).then(() => false)]);
    if (isConnected || isFixed) await zk.close();
  });
}

test.each<[string, Wait]>([
  ["sleep", ({ sleep }) => sleep(10_000)],
  ["timers/promises", () => timers.setTimeout(10_000)],
  ["a signal", () => new Promise((resolve) => AbortSignal.timeout(10_000).addEventListener("abort", resolve))],
])("timeouts: a leak after one from %s is found", async (_, wait) => {
  const { message } = await failureOf(simulate(QUICK, (world) => startHelper(world, wait)));
  expect(message).toMatch(/^no session leaks/);
  expect(message).toContain("to outlast a timer of 10000 ms in ann");
});

test("timeouts: a process that tries again gets an outage that uses up its attempts", async () => {
  const run = (attempts: number) =>
    simulate({ ...QUICK, runs: 25 }, (world) => {
      world.process("ann", async ({ connect }) => {
        for (let left = attempts; left > 0; left--)
          if (await connect({ connectTimeout: 1000 }).catch(() => false)) return;
        assert.fail("gave up");
      });
    });
  expect((await failureOf(run(8))).message).toContain("gave up");
  await run(Infinity);
});

test("timeouts: the finding replays, and is a regression that the fix passes", async () => {
  const found = await failAndReplay(() => simulate(QUICK, (world) => startHelper(world)));
  const fixed = await simulate({ ...QUICK, regressions: [found.file!] }, (world) =>
    startHelper(world, undefined, true),
  );
  expect(fixed.warnings).toEqual([]);
});

test.each<[string, SimulateOptions<undefined>]>([
  ["an exhaustive search", { exhaustive: true }],
  ["a fault period that is long enough", { faultPeriod: 11_000 }],
  ...fullOnly<[string, object]>(["the defaults", { runs: 100, servers: 3, faults: undefined }]),
])("timeouts: the leak is found with %s, while the body awaits the process", async (_, options) => {
  const body = (world: World) => startHelper(world).done.then(() => world.sleep(3000));
  expect((await failureOf(simulate({ ...QUICK, ...options }, body))).message).toMatch(/^no session leaks/);
});

test.each<[string, Main, string]>([
  ["connectTimeout", ({ connect }) => connect({ connectTimeout: 8000 }), "CONNECTIONLOSS"],
  ["a fetch", () => fetch("http://api/", { signal: AbortSignal.timeout(8000) }), "TimeoutError"],
  [
    "a reconnect, which is set only after a fault",
    async ({ connect, sleep }) => {
      const zk = await connect();
      let timer: NodeJS.Timeout | undefined;
      zk.onState((state) => {
        if (state === "connected" || zk.state === "expired") return void connect().then(() => clearTimeout(timer));
        timer ??= setTimeout(() => assert.fail("gave up"), 8000);
      });
      await sleep(2500).then(() => sleep(2500));
    },
    "gave up",
  ],
])("timeouts: an outage outlasts that of %s", async (_, main, error) => {
  const run = simulate({ ...QUICK, runs: 40 }, (world) => {
    world.process("api", () => createServer((_, response) => response.end()).listen(80), { daemon: true });
    world.process("ann", main);
  });
  expect((await failureOf(run)).violation.what).toContain(error);
});

test.each<[string, object, number, string]>([
  ["faultPeriod is set", { faultPeriod: 3000 }, 0, "set faultPeriod: 11000"],
  ["the body sleeps", {}, 6000, "set faultPeriod: 11000"],
  ["there are few runs", { runs: 2 }, 0, "use more runs"],
])("timeouts: a warning names one that is not outlasted because %s", async (_, options, sleeps, advice) => {
  const { warnings } = await simulate({ ...QUICK, ...options }, async (world) => {
    const ann = startHelper(world);
    if (sleeps > 0) await world.sleep(sleeps).then(() => assert.ok(ann.ended));
  });
  expect(warnings.join()).toContain(`a timeout of 10000 ms in ann. Shorten it in the test, or ${advice}`);
});

test("timeouts: the default limit of world.until allows for the outage", async () => {
  let longest = 0;
  await simulate({ ...QUICK, runs: sized(10, 100) }, async (world) => {
    const ann = world.process("ann", ({ connect }) => connect({ connectTimeout: 31_000 }).catch(() => {}));
    await world.until(() => ann.ended);
    longest = Math.max(longest, world.now);
  });
  expect(longest).toBeGreaterThan(31_000);
});

const partition = (lasts: number) => (world: World) => world.partition([["ann"], world.servers], lasts);
async function runWith(inject: (world: World) => void, options: object = {}) {
  let waited = 0;
  const { warnings } = await simulate({ ...ONCE, servers: 1, strict: true, ...options }, (world) => {
    world.process("ann", async ({ connect, now }) => {
      const began = now();
      inject(world);
      await connect();
      waited = now() - began;
    });
  });
  return { waited, warnings };
}

test.each<[string, (world: World) => void]>([
  ["partition", partition(20_000)],
  ["crash of a server", (world) => world.crash("server1", 20_000)],
  ["pause of a role", (world) => world.pause("leader", 20_000)],
])("faults by hand: a %s that ends early gets a warning, whose advice lets it last", async (_, inject) => {
  expect((await runWith(inject)).warnings).toEqual([expect.stringMatching(/after 3000 ms.*faultPeriod: 21000/)]);
  const { waited, warnings } = await runWith(inject, { faultPeriod: 21_000 });
  expect(waited).toBeGreaterThanOrEqual(20_000);
  expect(warnings).toEqual([]);
});

test("faults by hand: no warning if the fault is endless, or the test heals it", async () => {
  expect((await runWith(partition(Infinity))).warnings).toEqual([]);
  expect((await runWith((world) => void [partition(20_000)(world), world.heal()])).warnings).toEqual([]);
});

test("faults by hand: a failure's report names one that the final checks ended", async () => {
  const run = simulate(ONCE, (world) => {
    world.pause("server1", 2000);
    eventually(world, "never", () => false, 0);
  });
  expect((await failureOf(run)).message).toContain("because all processes had finished");
});

async function warningsOfService(inject: (world: World) => unknown, options: object = {}) {
  const { warnings } = await simulate({ ...ONCE, servers: 1, ...options }, async (world) => {
    world.process("ann", ({ connect }) => connect(), { daemon: true });
    await world.sleep(100);
    await inject(world);
  });
  return warnings.join();
}

test.each([
  ["pause", "ann"],
  ["pause", "server1"],
  ["crash", "ann"],
] as const)("faults by hand: a pause during a %s of %s gets a warning if it would last longer", async (kind, host) => {
  const pause = (after: number, lasts: number) =>
    warningsOfService(async (world) => {
      world[kind](host, 300);
      await world.sleep(after);
      world.pause(host, lasts);
    });
  expect(await pause(100, 900)).toContain(`"${host} is paused for 900 ms" had no effect`);
  expect(await pause(100, 100)).toBe("");
  expect(await pause(400, 900)).toBe("");
});

test("faults by hand: a warning names one that a generated crash shortens", async () => {
  const crash = (isGenerated: boolean, kind: "pause" | "crash" = "pause") =>
    warningsOfService((world) => {
      world[kind]("ann", 2000);
      world.schedule({ when: { at: 500 }, fault: { kind: "crash", host: "ann", seed: 0, down: 10 } }, isGenerated);
    });
  expect(await crash(true)).toContain("was ended early");
  expect(await crash(true, "crash")).toBe("");
  expect(await crash(false)).toBe("");
});

test.each(["crash", "stop"] as const)("faults by hand: a %s that outlasts the run gets a warning", async (kind) => {
  expect(await warningsOfService((world) => world[kind]("ann", 9000))).toMatch(/never ran again.*faultPeriod: 10000/);
  expect(await warningsOfService((world) => world[kind]("ann", 9000), { faultPeriod: 10_000 })).toBe("");
  expect(await warningsOfService((world) => world[kind]("ann", Infinity))).toBe("");
});
