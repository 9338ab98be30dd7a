/** Generated faults reach the points that the code passes, and everyday events happen by default. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { createServer } from "node:http";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { LeaderLatch, Mutex, Sessions } from "../../../recipes/index.ts";
import type { Environment, World } from "../../../testing/index.ts";
import { eventually, exclusive, simulate } from "../../../testing/index.ts";
import { kindOfText } from "../../../testing/runtime/points.ts";
import { failAndReplay, messageOf, ONCE } from "../failure.ts";
import { fullTest } from "../../support/size.ts";

const DAEMON = { daemon: true, restartAfter: 100 };
const DEFAULTS = { shrinkFor: 0 };

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function unfenced(world: World) {
  const invoices: string[] = [];
  const store = () =>
    createServer(({ method, url }, response) => {
      const [, number, by] = url!.split("/");
      if (method === "POST" && (invoices[Number(number)] ??= by!) !== by)
        world.reportViolation("unique numbers", `${number} is used twice`);
      response.end(String(invoices.length));
    }).listen(80);
  world.process("store", store, DAEMON);
  const main = async ({ connect, sleep, name }: Environment) => {
    const latch = new LeaderLatch(new Sessions(connect), "/leader");
    const bill = async () =>
      fetch(`http://store/${await (await fetch("http://store/")).text()}/${name}`, { method: "POST" });
    for (;;) {
      await sleep(200);
      if (latch.leads) await bill().catch(() => {});
    }
  };
  for (const name of ["ann", "bob"]) world.process(name, main, DAEMON);
}

fullTest(
  "the search catches an unfenced leader by pausing it between two HTTP calls, and the run replays",
  async () => {
    // The search is random, and any change of the recipes' timing changes what one seed finds.
    const catching = [];
    for (const seed of [1, 1001, 2001, 3001, 4001]) {
      const run = simulate({ ...DEFAULTS, seed }, unfenced);
      if (
        await run.then(
          () => false,
          () => messageOf(run),
        )
      )
        catching.push(seed);
    }
    expect(catching.length).toBeGreaterThanOrEqual(4);
    const found = await failAndReplay(() => simulate({ ...DEFAULTS, seed: catching[0] }, unfenced));
    expect(found.violation.property).toBe("unique numbers");
    expect(fs.readFileSync(found.file!, "utf8")).toMatch(/"passes":"[^"]*(GET|POST) \//);
  },
);

test("the search catches a SIGTERM handler that releases its lock before its work has finished", async () => {
  const run = simulate(DEFAULTS, (world) => {
    const work = exclusive(world, "the work");
    const main = async ({ connect, sleep }: Environment) => {
      const lock = await new Mutex(await connect(), "/lock").acquire();
      if (!lock.held) process.exit(1);
      lock.signal.addEventListener("abort", () => process.exit(1));
      work.enter();
      process.on(
        "SIGTERM",
        () =>
          void lock
            .release()
            .then(() => sleep(500))
            .then(() => process.exit(0)),
      );
    };
    for (const name of ["ann", "bob"]) world.process(name, main, DAEMON);
  });
  expect(await messageOf(run)).toMatch(/both in.*is asked to stop/s);
});

test("after an injected SIGTERM a process is restarted, however it exits, and killed if it does not exit", async () => {
  const handlers = { exits: () => process.exit(3), ignores: () => {} };
  const stopped = new Set<string>();
  await simulate({ runs: 10, faults: ["stop", "crash"], intended: ["no-session"] }, (world) => {
    const up = new Set<string>();
    for (const [name, handler] of Object.entries(handlers)) {
      const main = () => {
        up.add(name);
        setInterval(() => {}, 1000);
        process.on("SIGTERM", () => (stopped.add(name), up.delete(name), handler()));
      };
      world.process(name, main, { daemon: true });
    }
    eventually(world, "both are up", () => up.size === 2, 0);
  });
  expect(stopped.size).toBe(2);
});

test("if the option faults allows stop but not crash, no process gets SIGTERM", async () => {
  const main = ({ run, sleep }: Environment) => (assert.equal(run, 1), sleep(2000));
  const { faultsByKind } = await simulate({ runs: 10, faults: ["stop"], intended: ["no-session"] }, (world) =>
    world.process("ann", main),
  );
  expect(Object.keys(faultsByKind)).toEqual(["stop"]);
});

test("empty containers are removed early, unless the test sets containerCheckInterval or its own faults", async () => {
  const body = (world: World) => {
    const main = async ({ connect, sleep }: Environment) => {
      const zk = await connect({ retry: true });
      await zk.create("/busy", null, { mode: "container" });
      await zk.delete(await zk.create("/busy/job"));
      await sleep(1500);
      assert.ok(await zk.exists("/busy"), "the parent is gone");
    };
    world.process("ann", main);
  };
  const mild = { runs: 3, faults: ["drift"], shrinkFor: 0 };
  expect(await messageOf(simulate(mild, body))).toContain("the parent is gone");
  await simulate({ ...mild, config: { containerCheckInterval: 60_000 } }, body);
  await simulate(ONCE, body);
});

test("some generated run takes all servers down for longer than a session timeout", async () => {
  let longest = 0;
  await simulate({ runs: 13, faults: ["crash"] }, async (world) => {
    world.process("ann", ({ connect }) => connect(), DAEMON);
    for (let since = 0; world.now < 3000; await world.sleep(50)) {
      if (world.leader !== undefined) since = world.now;
      longest = Math.max(longest, world.now - since);
    }
  });
  expect(longest).toBeGreaterThan(2000);
});

test("a process that starts late still gets faults, and one that starts after all faults gets a warning", async () => {
  const startAt = (time: number, options = {}) =>
    simulate({ ...DEFAULTS, ...options, runs: 20, faults: ["cut"], strict: true }, async (world) => {
      world.process("ann", () => {});
      await world.sleep(time);
      world.process("bob", async ({ connect }) => (await connect()).create("/a"));
    });
  expect(await messageOf(startAt(1500))).toMatch(/^bob fails: .*CONNECTIONLOSS/);
  expect(await messageOf(startAt(3500))).toMatch(/^bob fails: .*CONNECTIONLOSS/);
  expect(await messageOf(startAt(3500, { faultPeriod: 3000 }))).toContain("bob started after the fault period");
});

/** Saves in two steps, so that a crash between them loses the total. */
function saver(world: World, isAtomic: boolean) {
  const file = path.join(world.directory("ann"), "total");
  fs.writeFileSync(file, "0");
  const main = async ({ connect }: Environment) => {
    const zk = await connect({ retry: true });
    assert.ok(fs.existsSync(file), "the total is lost");
    await zk.exists("/");
    await fs.promises.writeFile(`${file}.new`, "1");
    if (!isAtomic) fs.unlinkSync(file);
    fs.renameSync(`${file}.new`, file);
  };
  world.process("ann", main, { restartAfter: 100 });
}

test("an exhaustive search tries every fault at every injection point, file calls included", async () => {
  expect(await messageOf(simulate({ ...DEFAULTS, exhaustive: true }, (world) => saver(world, false)))).toContain(
    "the total is lost",
  );
  const { runs, faultPoints } = await simulate({ exhaustive: true, target: "vivarium" }, (world) => saver(world, true));
  // One run has no faults, two have a long outage, and as many runs again strike the retries of lost requests.
  expect(faultPoints).toEqual({ seen: (runs - 3) / 2, tried: (runs - 3) / 2, untried: [] });
});

test("an exhaustive search also injects crashes in the middle of writeFile()", async () => {
  const run = simulate({ ...DEFAULTS, exhaustive: true, faults: ["crash"] }, (world) => {
    const file = path.join(world.directory("ann"), "state.json");
    fs.writeFileSync(file, "{}");
    world.process("ann", () => fs.writeFileSync(file, JSON.stringify(JSON.parse(fs.readFileSync(file, "utf8")))));
  });
  expect(await messageOf(run)).toMatch(/^ann fails: SyntaxError.*ends inside writeFileSync/s);
});

test("a short-lived process gets every fault at every injection point, including its last one", async () => {
  const main = async ({ connect }: Environment) => (await connect({ retry: true })).exists("/");
  const { faultPoints } = await simulate({ runs: 25 }, (world) => world.process("ann", main, { restartAfter: 100 }));
  expect(faultPoints.untried.filter((pair) => pair.includes("exists"))).toEqual([]);
});

test("the option runs limits an exhaustive search, which then reports the untried faults", async () => {
  vi.spyOn(console, "warn").mockReturnValue();
  const { runs, faultPoints, warnings } = await simulate({ exhaustive: true, runs: 4, strict: false }, (world) =>
    saver(world, true),
  );
  expect([runs, faultPoints.tried]).toEqual([4, 3]);
  expect(faultPoints.untried).toContain('crash at "ann: rename total"');
  expect(warnings).toEqual([
    `The exhaustive search stopped after 4 runs. It needs runs: 32, and more if those runs reach recovery code.`,
  ]);
  await expect(simulate({ exhaustive: true, faults: [] }, () => {})).rejects.toThrow("exhaustive generates the faults");
});

test("simulate() runs the body exactly `runs` times, and only the last run repeats a seed", async () => {
  const seedsOf = async (options: object) => {
    const seeds: number[] = [];
    const { runs } = await simulate({ servers: 1, strict: false, ...options }, ({ seed }) => void seeds.push(seed));
    expect(seeds).toHaveLength(runs);
    return seeds.join();
  };
  vi.spyOn(console, "warn").mockReturnValue();
  expect(await seedsOf({ runs: 10 })).toBe("1,2,3,4,5,6,7,8,9,1");
  expect(await seedsOf({ runs: 10, faults: [] })).toBe("1,2,3,4,5,6,7,8,9,10");
  vi.stubEnv("VIVARIUM_SHARD", "2/3");
  expect(await seedsOf({ runs: 8 })).toBe("2,5,8");
});

test("world.arm() can inject a fault at a named injection point, such as the reply to a create", () =>
  simulate({ ...ONCE, servers: 1 }, (world) => {
    world.arm(
      { process: "ann", nth: 2, passes: "reply to create /job-*" },
      { kind: "cut", from: "ann", to: "server1", how: "reset" },
    );
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      await zk.create("/job-1");
      await assert.rejects(zk.create("/job-2"), { code: "CONNECTIONLOSS" });
      assert.ok(await zk.exists("/job-2"));
    });
  }));

test("kinds of fault injection point are named without ids, so that similar points group together", () => {
  expect(kindOfText("create /a/_c_0b7e5f6a-1c2d-4e3f-8a9b-0c1d2e3f4a5b-lock-0000000012")).toBe("create /a/_c_*-lock-*");
  expect(kindOfText("GET /feed/deadbeef01/facade")).toBe("GET /feed/*/facade");
});
