/** The testing kit, from the view of a user who tests their own lock. */
import { rmSync } from "node:fs";
import type { AddressInfo } from "node:net";
import net from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import type { ScheduledFault } from "../../sim/index.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Environment, World } from "../../testing/index.ts";
import {
  always,
  converges,
  eventually,
  exclusive,
  linearizable,
  never,
  noOrphans,
  simulate,
} from "../../testing/index.ts";
import { failureOf, messageOf, muteConsole } from "./failure.ts";
import { running } from "../../testing/runtime/process-actor.ts";
import { saveRun } from "../../testing/report/saved-run.ts";
import { register } from "../../check/index.ts";
import { twoWith } from "./simulate-setup.ts";

muteConsole("warn");

test("a naive lock passes without faults", async () => {
  await simulate({ runs: 5, faults: [] }, (world) => twoWith(world, 100));
});

test("replaying the saved run of another test prints a warning", async () => {
  const file = saveRun({ test: "as it was called", property: "p", seed: 1, faults: [] });
  vi.stubEnv("VIVARIUM_REPLAY", file);
  onTestFinished(() => rmSync(file));
  await simulate({ name: "as it is called", runs: 1, faults: [] }, (world) => twoWith(world, 100));
  expect(vi.mocked(console.warn).mock.calls).toEqual([[expect.stringContaining('a run of "as it was called"')]]);
});

test("the saved runs of different tests get different file names", () => {
  const run = { property: "p", seed: 1, faults: [] };
  const long = "a suite whose name is longer than what a user wants to read";
  const tests = [[`${long} > a`], [`${long} > b`], ["замок"], ["очередь"], ["one", "a.test.js"], ["one", "b.test.js"]];
  const files = tests.map(([name, source]) => saveRun({ ...run, test: name! }, source));
  for (const file of new Set(files)) rmSync(file);
  expect(new Set(files).size).toBe(tests.length);
});

test("VIVARIUM_RUNS does not override runs: 1", async () => {
  vi.stubEnv("VIVARIUM_RUNS", "3");
  const seeds: number[] = [];
  for (const runs of [1, 2]) await simulate({ runs, faults: [] }, ({ seed }) => void seeds.push(seed));
  expect(seeds).toEqual([1, 1, 2, 3]);
});

test("the timeline continues after a process restarts and reuses connection ids", async () => {
  const crash: ScheduledFault = { when: { at: 500 }, fault: { kind: "crash", host: "ann", seed: 0, down: 50 } };
  const failure = await failureOf(
    simulate({ runs: 1, faults: [crash] }, (world) => {
      world.process("ann", async ({ connect, sleep, run }) => {
        const zk = await connect();
        await zk.create(`/run-${run}`);
        await sleep(1000);
        if (run > 1) throw new Error("enough");
      });
    }),
  );
  expect(failure.message).toMatch(
    /ann creates \/run-1: OK.*ann is killed.*ann connects to server\d.*ann creates \/run-2: OK/is,
  );
});

test("the report of a crash loop shows the error behind the restarts", async () => {
  const failure = await failureOf(
    simulate({ runs: 1, faults: [], faultPeriod: 100, doneWithin: 1000, shrinkFor: 0 }, (world) => {
      const main = async ({ sleep }: Environment): Promise<void> => {
        await sleep(10);
        throw new Error("unavailable");
      };
      world.process("ann", main, { restartAfter: 500 });
    }),
  );
  expect(failure.violation.what).toContain("ann (restarted after Error: unavailable;");
  expect(failure.message).toMatch(
    /ann: throws Error.*ann: throws Error.*ann exits with that error and restarts after 500 ms/s,
  );
  expect(failure.message).not.toContain("is killed");
});

test("the timeline has a watch event before what the process logs and sends because of it", async () => {
  const failure = await failureOf(
    simulate({ runs: 1, faults: [], shrinkFor: 0 }, (world) => {
      world.process("ann", async ({ connect, log }) => {
        const zk = await connect();
        await new Promise((resolve) => void zk.exists("/go", { watch: resolve }));
        log("wakes");
        await zk.create("/done");
        throw new TypeError("enough");
      });
      world.process("bob", async ({ connect, sleep }) => {
        await sleep(500);
        await (await connect()).create("/go");
      });
    }),
  );
  expect(failure.message).toMatch(/ann receives NodeCreated \/go\.\n.*ann: wakes\.\n.*ann creates \/done/);
});

const wrong: readonly (readonly [options: object, complaint: string])[] = [
  [{ runs: 0 }, "runs: expected 1 or more"],
  [{ runs: "many" }, "runs: expected a whole number"],
  [{ seed: 1.5 }, "seed: expected a whole number"],
  [{ run: 3 }, "run: there is no such key; there are name, runs, seed, "],
  [{ config: { ticktime: 5 } }, "config.ticktime: there is no such key; there are tickTime, "],
  [{ faults: ["flood"] }, "faults.0: expected one of crash, "],
  [
    { faults: [{ when: { at: -100 }, fault: { kind: "heal" } }] },
    "faults.0.when.at: expected a time that is not before 0",
  ],
  [
    { faults: [{ when: { at: 5 }, fault: { kind: "flood" } }] },
    "faults.0.fault.kind: expected a kind of fault: crash, ",
  ],
  [
    { faults: [{ when: { at: 500 }, fault: { kind: "heal" } }], faultPeriod: 400 },
    "faults.0.when.at: the fault period ends at 400 ms; use an earlier time or raise faultPeriod",
  ],
  [
    {
      runs: 1,
      faults: [{ when: { client: "an", nth: 1, write: "committed" }, fault: { kind: "stop", host: "server1" } }],
    },
    "there is no an; there are server1, server2, server3, ann",
  ],
];
test("invalid options, unknown hosts and fake timers are refused", async () => {
  const body = (world: World): void => void world.process("ann", () => {});
  for (const [options, complaint] of wrong) await expect(simulate(options, body)).rejects.toThrow(complaint);
  await expect(simulate(body as never, undefined as never)).rejects.toThrow("expected options, which may be {}");
  await expect(simulate({ runs: 1 }, (world) => world.crash("server9"))).rejects.toThrow(/there is no server9/);
  vi.useFakeTimers();
  await expect(simulate({}, body).finally(() => vi.useRealTimers())).rejects.toThrow("time is faked");
  vi.setSystemTime(0);
  await expect(simulate({}, body).finally(() => vi.useRealTimers())).rejects.toThrow("time is faked");
  await simulate({ runs: 1, faults: [] }, () => expect(new Date().getUTCFullYear()).toBe(2024));
});

test("the same seed gives the same run, including Date, Math.random and crypto", async () => {
  const seen: unknown[][] = [[], []];
  for (const run of seen) {
    await simulate({ runs: 3 }, (world) => {
      world.process("ann", async ({ connect }) => {
        const zk = await connect();
        await new Promise((resolve) => setTimeout(resolve, 100 * Math.random()));
        run.push(Date.now(), performance.now(), crypto.randomUUID(), zk.session.id, world.now);
      });
    });
  }
  expect(seen[0]).toHaveLength(15);
  expect(seen[0]).toEqual(seen[1]);
});

test("a failure that is not deterministic is reported as such, with its timeline", async () => {
  let runs = 0;
  const failure = await failureOf(
    simulate({ name: "counts", runs: 1, faults: [], shrinkFor: 0 }, (world) => {
      world.process("ann", async ({ connect }) => {
        await (await connect()).create("/a", `${runs++}`);
        throw new TypeError("unexpected");
      });
    }),
  );
  expect(failure.message).toMatch(
    /behaved differently when repeated.*ann creates \/a with "1": OK.*VIVARIUM_REPLAY=/is,
  );
});

test("an error thrown by a process fails the test, with the process's name and the error as cause", async () => {
  const cause = new TypeError("unexpected");
  const failure = await failureOf(
    simulate({ name: "throws", runs: 1 }, (world) => {
      world.process("ann", () => {
        throw cause;
      });
    }),
  );
  expect(failure.message).toMatch(/^ann fails: TypeError: unexpected/);
  expect(failure.cause).toBe(cause);
});

test("a thrown value that is not an Error fails the test, and is printed", async () => {
  const run = simulate({ name: "throws", runs: 1, shrinkFor: 0 }, (world) => {
    world.process("ann", () => Promise.reject({ code: -101, path: "/a" }));
  });
  expect((await failureOf(run)).message).toMatch(/^ann fails: { code: -101, path: '\/a' }/);
});

function throws(message: string): never {
  throw new TypeError(message);
}

test.each<[string, (message: string) => unknown]>([
  ["an unhandled rejection", (message) => Promise.reject(new TypeError(message))],
  [
    "an error in an event listener",
    (message) => AbortSignal.timeout(10).addEventListener("abort", () => throws(message)),
  ],
  ["an error in a microtask", (message) => queueMicrotask(() => throws(message))],
])("%s fails the test", async (name, fail) => {
  const run = simulate({ name, runs: 1 }, (world) => {
    world.process("ann", async ({ sleep }) => {
      void fail("uncaught");
      await sleep(100);
    });
  });
  expect(await messageOf(run)).toMatch(/^ann fails: TypeError: uncaught/);
});

test("an error in a watch callback fails the test, even after main has returned", async () => {
  const failure = await failureOf(
    simulate({ name: "late", runs: 1, faults: [], shrinkFor: 0 }, async (world) => {
      const ann = world.process("ann", async ({ connect }) => {
        const zk = await connect();
        const watch = () => throws("in a watch");
        setTimeout(() => void zk.exists("/a", { watch }).then(() => zk.create("/a")), 10);
      });
      await ann.done;
      await world.sleep(100);
    }),
  );
  expect(failure.message).toMatch(/^ann fails: TypeError: in a watch/);
});

test("a test's setup code runs without faults, and generated faults then reach the processes it starts", async () => {
  const run = simulate({ name: "sets up", shrinkFor: 200 }, async (world) => {
    const zk = await world.connect();
    await zk.create("/jobs");
    await zk.close();
    await world.sleep(500);
    const main = async ({ connect, sleep, run: nth }: Environment): Promise<void> => {
      await (await connect({ retry: true })).exists("/jobs");
      if (nth > 1) throw new TypeError("restarted");
      await sleep(3000);
    };
    world.process("ann", main);
  });
  const { message } = await failureOf(run);
  expect(message).toMatch(/^ann fails: TypeError: restarted.*ann is killed/s);
  expect(message).not.toContain("behaved differently");
});

test("a test that starts no process still gets server crashes", async () => {
  let died = 0;
  await simulate({ runs: 5, faults: ["crash"] }, async (world) => {
    for (let i = 0; i < 40; i++) {
      await world.sleep(100);
      if (world.leader === undefined) died++;
    }
  });
  expect(died).toBeGreaterThan(0);
});

test("concurrent simulations each get their own unhandled rejections, and remove their listeners", async () => {
  const listeners = (): number =>
    process.listenerCount("unhandledRejection") + process.listenerCount("uncaughtException");
  const before = listeners();
  const rejectsAt = (name: string, at: number): Promise<void> =>
    simulate({ name, runs: 1, faults: [], shrinkFor: 0 }, (world) => {
      world.process(name, async ({ sleep }) => {
        for (let i = 0; i < at; i++) await sleep(1);
        void Promise.reject(new TypeError(`unhandled in ${name}`));
        await sleep(100);
      });
    });
  // The simulation that started first ends first.
  const failures = await Promise.all([failureOf(rejectsAt("ann", 1)), failureOf(rejectsAt("bob", 300))]);
  expect(failures.map(({ violation }) => violation.what)).toEqual(
    ["ann", "bob"].map((name) => `TypeError: unhandled in ${name}`),
  );
  expect(listeners()).toBe(before);
});

test("after a simulation, Node's own callbacks do not run in a simulated process's context", async () => {
  let context: unknown = "not called";
  const server = net.createServer((socket) => {
    socket.once("data", () => {
      context = running();
      socket.end();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const socket = net.connect((server.address() as AddressInfo).port, "127.0.0.1", () => socket.write("?"));
  await new Promise((resolve) => socket.resume().once("close", resolve));
  server.close();
  expect(context).toBe(undefined);
});

test("world.arm(): cutting a connection when its write commits loses only the reply", async () => {
  await simulate({ runs: 3, faults: [] }, async (world) => {
    world.arm({ client: "ann", nth: 1, write: "committed" }, { kind: "cut", from: "ann", to: "server1", how: "reset" });
    const ann = world.process("ann", async ({ connect }) => {
      const zk = await connect({ hosts: "server1:2181" });
      const code = await zk.create("/a").catch((error: unknown) => isZooKeeperError(error, "CONNECTIONLOSS"));
      return [code, (await zk.exists("/a")) !== null];
    });
    expect(await ann.done).toEqual([true, true]);
    expect([...world.tree().keys()]).toEqual(["/a"]);
  });
});

test("the timeline of a long run includes the write whose reply was lost", async () => {
  const when = { client: "ann", nth: 20, write: "committed" } as const;
  const faults = ["server1", "server2", "server3"].map((to): ScheduledFault => {
    return { when, fault: { kind: "cut", from: "ann", to, how: "reset" } };
  });
  const run = simulate({ runs: 1, faults, shrinkFor: 0 }, (world) => {
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      await zk.create("/sum");
      for (let i = 1; i <= 30; i++) await zk.setData("/sum", `${i}`).catch(() => {});
    });
    eventually(world, "a wish", () => false, 0);
  });
  expect((await failureOf(run)).message).toMatch(/ann sets \/sum to "\d+" at server\d; /);
});

test("world.arm(): a fault can be triggered by a logged line, or by entering a critical section", async () => {
  await simulate({ runs: 1, faults: [], intended: ["never-exercised"] }, async (world) => {
    const lock = exclusive(world, "the lock");
    world.arm({ process: "ann", nth: 2, logs: "begins" }, { kind: "pause", host: "ann", lasts: 500 });
    world.arm({ process: "ann", nth: 1, logs: "enters" }, { kind: "pause", host: "ann", lasts: 1000 });
    const ann = world.process("ann", async ({ log, sleep, now }) => {
      const began = now();
      const moments: number[] = [];
      const work = async (what: string): Promise<void> => {
        log(what);
        await sleep(10);
        moments.push(Math.round((now() - began) / 100) * 100);
      };
      await work("begins");
      await work("begins anew");
      await lock.run(() => work("works"));
      return moments;
    });
    expect(await ann.done).toEqual([0, 500, 1500]);
  });
});

test("a process that has finished is not restarted by a crash", async () => {
  let runs = 0;
  await simulate({ runs: 1, faults: [] }, async (world) => {
    const ann = world.process("ann", () => void runs++);
    await ann.done;
    ann.crash(10);
    await world.sleep(100);
  });
  expect(runs).toBe(1);
});

test("a process handle can crash, restart, pause and expire its process", async () => {
  await simulate({ runs: 1, faults: [] }, async (world) => {
    const runs: number[] = [];
    const states: string[] = [];
    const ann = world.process(
      "ann",
      async ({ connect, sleep, run }) => {
        runs.push(run);
        await (await connect()).close();
        await connect({ onState: (state) => states.push(state) });
        await sleep(Infinity);
      },
      { daemon: true },
    );
    await world.sleep(100);
    ann.crash(50);
    await world.sleep(300);
    expect(runs).toEqual([1, 2]);
    ann.pause(100);
    await ann.expire();
    await world.until(() => states.includes("expired"));
  });
});

test("always(), never(), eventually(), noOrphans() and converges() each fail when violated", async () => {
  const wrong: [string, (world: World) => void][] = [
    ["always", (world) => always(world, "always", () => world.now < 400)],
    ["never", (world) => never(world, "never", () => world.now > 400)],
    ["eventually", (world) => eventually(world, "eventually", () => false, 100)],
    ["no orphans below /", (world) => noOrphans(world, "/", 100)],
    ["cache", (world) => converges(world, "cache", "/", () => new Map([["/left", "2"]]), 100)],
  ];
  for (const [property, state] of wrong) {
    const failure = await failureOf(
      simulate({ runs: 1, faults: [], shrinkFor: 0 }, async (world) => {
        state(world);
        const zk = await world.connect();
        await zk.create("/left", "1");
        await world.sleep(500);
      }),
    );
    expect(failure.violation.property).toBe(property);
  }
});

test("never() catches a node that exists only between two consecutive writes", async () => {
  const failure = await failureOf(
    simulate({ runs: 1, faults: [], shrinkFor: 0 }, async (world) => {
      never(world, "there is a node", () => world.tree().has("/brief"));
      const zk = await world.connect();
      // The servers apply both writes before the client gets the first reply.
      await Promise.all([zk.create("/brief"), zk.delete("/brief")]);
    }),
  );
  expect(failure.violation.property).toBe("there is a node");
});

test("linearizable() fails on a read of a value that was never written", async () => {
  const failure = await failureOf(
    simulate({ runs: 1, faults: [], shrinkFor: 0 }, async (world) => {
      const call = linearizable(world, "register", register);
      await call({ f: "write", value: 1 }, () => Promise.resolve(null));
      await call({ f: "read" }, () => Promise.resolve(2));
    }),
  );
  expect(failure.violation.property).toBe("register");
});
