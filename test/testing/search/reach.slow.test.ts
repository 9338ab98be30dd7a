/** Faults cover the whole test, and a pass says what they did not reach. */
import assert from "node:assert/strict";
import net from "node:net";
import timers from "node:timers/promises";
import { expect, test, vi } from "vitest";
import type { Environment, World } from "../../../testing/index.ts";
import { never, simulate } from "../../../testing/index.ts";
import { failAndReplay, messageOf, muteConsole } from "../failure.ts";
import { DAEMON, JOB } from "../reported-bugs.ts";
import { TIMING_BUGS } from "./timing-bugs.ts";

const QUICK = { runs: 10, servers: 1, shrinkFor: 0, strict: true };
const bug = (words: string) => (world: World) =>
  TIMING_BUGS.find(({ name }) => name.includes(words))!.body(world, false);

muteConsole("warn");

/** Two services do a periodic job, with no lock. */
const periodic = (every: number, reads: boolean) => (world: World) => {
  const started = new Set<string>();
  const main = async ({ connect, name }: Environment) => {
    const zk = await connect();
    if (reads) await zk.exists("/");
    setInterval(() => started.add(name), every);
  };
  for (const name of ["ann", "bob"]) world.process(name, main, DAEMON);
  never(world, "both do the job", () => started.size > 1);
};

test("fault period: a failure after the default period is saved with the learned one, and replays", async () => {
  const found = await failAndReplay(() => simulate({ servers: 1, shrinkFor: 0 }, bug("after seconds of work")));
  expect(found.violation.at).toBeGreaterThan(5000);
});

test("fault period: one that the test sets is kept, and a warning names the work after it", async () => {
  const run = (strict: boolean) => simulate({ ...QUICK, faultPeriod: 3000, strict }, bug("after seconds of work"));
  expect(await messageOf(run(true))).toContain("No process made a request before the faults healed");
  const { warnings } = await run(false);
  expect(warnings.join()).toMatch(/none reached "ann: create \/results\/r" at 50\d\d ms.*set faultPeriod: 7000/);
});

test("fault period: with fewer than ten runs it is not learned, and a warning names the long sleep", async () => {
  const { warnings } = await simulate(
    { ...QUICK, runs: 3, faults: ["drift"], strict: false },
    bug("after seconds of work"),
  );
  expect(warnings.join()).toContain("before a timer of 5000 ms in ann fires");
});

test("fault period: it stays the default if the body sleeps until the faults have healed", async () => {
  const { warnings } = await simulate({ ...QUICK, runs: 20, faults: ["crash"] }, async (world) => {
    const main = async ({ connect }: Environment) => {
      await (await connect()).exists("/");
      setInterval(() => {}, 8000);
    };
    world.process("ann", main, DAEMON);
    await world.sleep(3500);
    for (; world.now < 7000; await world.sleep(100)) assert.ok(world.leader);
  });
  expect(warnings.join()).toContain("Faults end after 3000 ms, before a timer of 8000 ms");
});

test.each([
  ["setTimeout", () => setTimeout(() => {}, 8000).unref()],
  ["a promise", () => timers.setTimeout(8000, 0, { ref: false })],
])("timers: a warning names a service's late timer with unref, from %s", async (_, start) => {
  const main = async ({ connect }: Environment) => {
    await (await connect()).exists("/");
    void start();
  };
  const { warnings } = await simulate({ ...QUICK, runs: 3 }, (world) => void world.process("ann", main, DAEMON));
  expect(warnings.join()).toContain("before a timer of 8000 ms in ann fires");
});

test("timers: a period of 10 s is reached", async () => {
  expect(await messageOf(simulate(QUICK, periodic(10_000, false)))).toMatch(/^both do the job/);
});

test("timers: one beyond the bound gets a warning, and fails strict only if no request came before it", async () => {
  const warning = /timer of 3600000 ms in ann fires.*faultPeriod: 3601000/;
  expect((await simulate(QUICK, periodic(3_600_000, true))).warnings.join()).toMatch(warning);
  expect(await messageOf(simulate(QUICK, periodic(3_600_000, false)))).toMatch(warning);
});

test("exhaustive: it finds a race, and a bug after the default period", async () => {
  const options = { exhaustive: true, servers: 1, shrinkFor: 0 };
  expect(await messageOf(simulate({ ...options, faults: ["slow"] }, bug("predecessor")))).toMatch(/^liveness/);
  expect(await messageOf(simulate({ ...options, faults: ["cut"] }, bug("after seconds")))).toMatch(/^one result/);
});

test("races: a write of the test's body is placed between a read and a write of a process", async () => {
  const run = simulate({ ...QUICK, faults: ["slow"], runs: 20 }, async (world) => {
    const zk = await world.connect({ retry: true });
    await zk.create("/a");
    world.process(
      "ann",
      async ({ connect }) => {
        const own = await connect();
        const { stat } = await own.getData("/a");
        const isStale = (await own.setData("/a", "ann")).version === stat.version + 2;
        if (isStale) world.reportViolation("no lost update", "stale");
      },
      JOB,
    );
    await world.sleep(700);
    await zk.setData("/a", "body").catch(() => {});
  });
  expect(await messageOf(run)).toMatch(/^no lost update/);
});

test.each<[string, (its: Environment) => unknown, string]>([
  ["an unknown name", ({ connect }) => connect({ hosts: "zk.prod:2181" }), 'names: { "zk.prod": "server1" }'],
  ["a wrong port", () => net.connect(2182, "server1").on("error", () => {}), "They tried server1:2182"],
])("no session: %s fails a strict test, with the cause", async (_, main, cause) => {
  const message = await messageOf(simulate({ ...QUICK, runs: 2 }, (world) => world.process("ann", main, DAEMON)));
  expect(message).toContain("No process got a ZooKeeper session");
  expect(message).toContain(cause);
});

test("no session: a process that never tries to connect gets a warning", async () => {
  const { warnings } = await simulate({ ...QUICK, runs: 2, strict: false }, (world) =>
    world.process("ann", () => {}, DAEMON),
  );
  expect(warnings).toEqual([
    "No process got a ZooKeeper session in any run. None tried to connect. Let a process await its connection to the servers.",
  ]);
});

test.each<[string, (its: Environment) => unknown, object]>([
  ["a promise", () => new Promise(() => {}), {}],
  ["a timer", ({ sleep, connect }) => sleep(3_600_000).then(() => connect()), {}],
  [
    "another process",
    () =>
      net
        .connect(80, "api")
        .on("error", () => {})
        .write("config"),
    // Without generated faults, it may be a test of sockets.
    { faults: [], failOnWarning: true },
  ],
  ["an unknown host, without faults", ({ connect }) => connect({ hosts: "zk.prod" }), { faults: [] }],
])("no session: a process that waits for %s fails, also in a shard", async (_, main, options) => {
  vi.stubEnv("VIVARIUM_SHARD", "1/2");
  const run = simulate({ ...QUICK, runs: 2, ...options }, (world) => {
    world.process("api", () => net.createServer().listen(80), DAEMON);
    world.process("ann", main, DAEMON);
  });
  expect(await messageOf(run)).toMatch(/^[^:]+: No process got a ZooKeeper session/);
});

test("restartAfter: an error without a fault is named once, and one after a fault is not", async () => {
  const racing = async ({ connect, run }: Environment) => {
    const zk = await connect();
    await (run === 1 ? zk.create("/config") : zk.exists("/config"));
  };
  const start = (names: string[]) => (world: World) => names.forEach((name) => world.process(name, racing, JOB));
  expect((await simulate(QUICK, start(["ann", "bob"]))).warnings).toEqual([
    expect.stringMatching(/died without any fault.*NODEEXISTS/),
  ]);
  expect(await simulate({ ...QUICK, intended: ["replies-not-lost"] }, start(["ann"]))).toMatchObject({
    warnings: [],
    restarts: expect.toSatisfy(Boolean),
  });
});
