/** The testing kit, used as somebody uses it who tests a lock of their own. */
import { rmSync } from "node:fs";
import type { AddressInfo } from "node:net";
import net from "node:net";
import path from "node:path";
import { expect, test, vi } from "vitest";
import type { ScheduledFault } from "../../sim/index.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import { commandFor } from "../../testing/report/replay-command.ts";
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
import { failureOf } from "./failure.ts";
import { running } from "../../testing/runtime/runtime.ts";
import { saveRun } from "../../testing/report/saved-run.ts";
import { register } from "../../check/index.ts";

/** Takes every error but its session's end for "somebody else has it". */
async function naive({ connect, sleep }: Environment, held: () => Promise<void>): Promise<void> {
  const zk = await connect({ sessionTimeout: 600 });
  for (;;) {
    try {
      await zk.create("/lock", null, { mode: "ephemeral" });
      break;
    } catch (error) {
      if (isZooKeeperError(error, "SESSIONEXPIRED")) throw error;
      await sleep(20);
    }
  }
  await held();
  await zk.close();
}

function twoWith(world: World, lasts: number): void {
  const lock = exclusive(world, "the lock");
  for (const name of ["ann", "bob"]) {
    world.process(name, (its) => naive(its, () => lock.run(() => its.sleep(lasts))), { restartAfter: 50 });
  }
}

test("nothing is wrong with a naive lock while nothing goes wrong", async () => {
  await simulate({ runs: 5, faults: [] }, (world) => twoWith(world, 100));
});

test("a lock is lost with its session, and a story says how", async () => {
  const failure = await failureOf(simulate({ name: "naive", faults: ["partition"] }, (world) => twoWith(world, 3000)));
  expect(failure.violation.property).toBe("one at a time: the lock");
  expect(failure.message).toMatch(/ann .*and bob .*are both in|bob .*and ann .*are both in/);
  expect(failure.message).toMatch(/partition \{/i);
  expect(failure.message).toContain("VIVARIUM_REPLAY=.vivarium/naive-");
  // Of tests that go on at the same time vitest names any.
  expect(failure.message).toMatch(/ npx vitest run test\/testing\/simulate\.test\.ts$/);
});

test("a saved run of another test is not lived through without a word", async () => {
  const file = saveRun({ test: "as it was called", property: "p", seed: 1, faults: [] });
  vi.stubEnv("VIVARIUM_REPLAY", file);
  const warned = vi.spyOn(console, "warn").mockReturnValue();
  try {
    await simulate({ name: "as it is called", runs: 1, faults: [] }, (world) => twoWith(world, 100));
    expect(warned.mock.calls).toEqual([[expect.stringContaining('a run of "as it was called"')]]);
  } finally {
    vi.unstubAllEnvs();
    warned.mockRestore();
    rmSync(file);
  }
});

test("runs of different tests are different files", () => {
  const run = { property: "p", seed: 1, faults: [] };
  const long = "a suite whose name is longer than what anybody wants to read";
  const tests = [[`${long} > a`], [`${long} > b`], ["замок"], ["очередь"], ["one", "a.test.js"], ["one", "b.test.js"]];
  const files = tests.map(([name, source]) => saveRun({ ...run, test: name! }, source));
  for (const file of new Set(files)) rmSync(file);
  expect(new Set(files).size).toBe(tests.length);
});

test("a test of one run has one, whatever the surroundings say of others", async () => {
  vi.stubEnv("VIVARIUM_RUNS", "3");
  const seeds: number[] = [];
  try {
    for (const runs of [1, 2]) await simulate({ runs, faults: [] }, ({ seed }) => void seeds.push(seed));
  } finally {
    vi.unstubAllEnvs();
  }
  expect(seeds).toEqual([1, 1, 2, 3]);
});

test("a story goes on when a process comes back, whose connections are numbered anew", async () => {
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

test("whoever waits for their own node is told so", async () => {
  const faults = ["server1", "server2", "server3"].map((to): ScheduledFault => ({
    when: { client: "ann", nth: 1, write: "committed" },
    fault: { kind: "cut", from: "ann", to, how: "reset" },
  }));
  const failure = await failureOf(
    simulate({ runs: 1, faults, doneWithin: 1000 }, (world) => {
      world.process("ann", (its) => naive(its, () => its.sleep(1)));
    }),
  );
  expect(failure.message).toContain("ann creates /lock (ephemeral): NODEEXISTS, and the node is ann's own.");
});

test("whoever is started again and again is told why", async () => {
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
  expect(failure.message).toMatch(/ann: throws Error.*ann: throws Error.*ann is killed and restarts/s);
});

const wrong: readonly (readonly [options: object, complaint: string])[] = [
  [{ runs: 0 }, "runs: expected 1 or more"],
  [{ runs: "many" }, "runs: expected a whole number"],
  [{ seed: 1.5 }, "seed: expected a whole number"],
  [{ run: 3 }, "run: there is no such key; there are name, runs, seed, "],
  [{ config: { ticktime: 5 } }, "config.ticktime: expected one of tickTime, "],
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
test("what would test nothing, or something else, is refused", async () => {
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

test("the command that is printed runs the test again, and nothing but that", () => {
  const names = ["locks > one (of two) holds it", "it's there > a > b", "-1 is refused"];
  const commands = names.map((name) => commandFor({ name, file: path.resolve("a/lock.test.js") }, process));
  const patterns = commands.map((command) => /^npx vitest run a\/lock\.test\.js -t '(.*)'$/.exec(command)![1]!);
  // What vitest holds them against has the titles with blanks between them.
  expect("locks one (of two) holds it").toMatch(new RegExp(patterns[0]!));
  expect("it's there a > b").toMatch(new RegExp(patterns[1]!));
  expect("-1 is refused").toMatch(new RegExp(patterns[2]!));
  // It would be an option.
  expect(patterns[2]).not.toMatch(/^-/);
  expect("locks two of two hold it").not.toMatch(new RegExp(patterns[0]!));
  const argv = ["/bin/node", path.resolve("a/lock.mjs"), "--name=x", "it's $5"];
  const script = { argv, execArgv: ["--import", "./first.mjs"] };
  expect(commandFor(undefined, script)).toBe(`node --import ./first.mjs a/lock.mjs --name=x 'it'\\''s $5'`);
});

test("the same seed is the same run, with time and chance from the globals", async () => {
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

test("what fails again, though no seed decides all of it, has a story that says so", async () => {
  let runs = 0;
  const failure = await failureOf(
    simulate({ name: "counts", runs: 1, faults: [], shrinkFor: 0 }, (world) => {
      world.process("ann", async ({ connect }) => {
        await (await connect()).create("/a", `${runs++}`);
        throw new TypeError("nobody has thought of this");
      });
    }),
  );
  expect(failure.message).toMatch(/behaved differently when repeated.*ann creates \/a: OK.*VIVARIUM_REPLAY=/is);
});

test("what throws is a failure with its cause, and names the process", async () => {
  const cause = new TypeError("nobody has thought of this");
  const failure = await failureOf(
    simulate({ name: "throws", runs: 1 }, (world) => {
      world.process("ann", () => {
        throw cause;
      });
    }),
  );
  expect(failure.message).toMatch(/^ann fails: TypeError: nobody has thought of this/);
  expect(failure.cause).toBe(cause);
});

test("also what is no error", async () => {
  const run = simulate({ name: "throws", runs: 1, shrinkFor: 0 }, (world) => {
    world.process("ann", () => Promise.reject({ code: -101, path: "/a" }));
  });
  expect((await failureOf(run)).message).toMatch(/^ann fails: { code: -101, path: '\/a' }/);
});

test("so is a rejection that nobody handles", async () => {
  const failure = await failureOf(
    simulate({ name: "rejects", runs: 1 }, (world) => {
      world.process("ann", async ({ sleep }) => {
        void Promise.reject(new TypeError("nobody looks"));
        await sleep(100);
      });
    }),
  );
  expect(failure.message).toMatch(/^ann fails: TypeError: nobody looks/);
});

test("so is what a listener of an event throws", async () => {
  const failure = await failureOf(
    simulate({ name: "listens", runs: 1 }, (world) => {
      world.process("ann", async ({ sleep }) => {
        AbortSignal.timeout(10).addEventListener("abort", () => {
          throw new TypeError("in a listener");
        });
        await sleep(100);
      });
    }),
  );
  expect(failure.message).toMatch(/^ann fails: TypeError: in a listener/);
});

test("so is what a timer or a watch throws when the process has nothing else to do any more", async () => {
  const failure = await failureOf(
    simulate({ name: "late", runs: 1, faults: [], shrinkFor: 0 }, async (world) => {
      const ann = world.process("ann", async ({ connect }) => {
        const zk = await connect();
        const watch = (): void => {
          throw new TypeError("in a watch");
        };
        setTimeout(() => void zk.exists("/a", { watch }).then(() => zk.create("/a")), 10);
      });
      await ann.done;
      await world.sleep(100);
    }),
  );
  expect(failure.message).toMatch(/^ann fails: TypeError: in a watch/);
});

test("so is what is thrown in a microtask", async () => {
  const failure = await failureOf(
    simulate({ name: "microtask", runs: 1, shrinkFor: 0 }, (world) => {
      world.process("ann", async ({ sleep }) => {
        queueMicrotask(() => {
          throw new TypeError("in a microtask");
        });
        await sleep(100);
      });
    }),
  );
  expect(failure.message).toMatch(/^ann fails: TypeError: in a microtask/);
});

test("a test may set something up first: then it is in peace, and what is drawn strikes its processes", async () => {
  const run = simulate({ name: "sets up", shrinkFor: 200 }, async (world) => {
    const zk = await world.connect();
    await zk.create("/jobs");
    await zk.close();
    await world.sleep(500);
    const main = async ({ connect, sleep, run: nth }: Environment): Promise<void> => {
      await (await connect({ retry: true })).exists("/jobs");
      if (nth > 1) throw new TypeError("somebody killed it");
      await sleep(3000);
    };
    world.process("ann", main);
  });
  const { message } = await failureOf(run);
  expect(message).toMatch(/^ann fails: TypeError: somebody killed it.*ann is killed/s);
  expect(message).not.toContain("behaved differently");
});

test("and who does everything himself has servers that die", async () => {
  let died = 0;
  await simulate({ runs: 5, faults: ["crash"] }, async (world) => {
    for (let i = 0; i < 40; i++) {
      await world.sleep(100);
      if (world.leader === undefined) died++;
    }
  });
  expect(died).toBeGreaterThan(0);
});

test("two simulations at once hear of their own processes, and leave nobody listening", async () => {
  const listeners = (): number =>
    process.listenerCount("unhandledRejection") + process.listenerCount("uncaughtException");
  const before = listeners();
  const rejectsAt = (name: string, at: number): Promise<void> =>
    simulate({ name, runs: 1, faults: [], shrinkFor: 0 }, (world) => {
      world.process(name, async ({ sleep }) => {
        for (let i = 0; i < at; i++) await sleep(1);
        void Promise.reject(new TypeError(`nobody looks at ${name}`));
        await sleep(100);
      });
    });
  // The first to begin ends first.
  const failures = await Promise.all([failureOf(rejectsAt("ann", 1)), failureOf(rejectsAt("bob", 300))]);
  expect(failures.map(({ violation }) => violation.what)).toEqual(
    ["ann", "bob"].map((name) => `TypeError: nobody looks at ${name}`),
  );
  expect(listeners()).toBe(before);
});

test("and what Node does after that is no process's: sockets that it accepts, for instance", async () => {
  let its: unknown = "nobody called";
  const server = net.createServer((socket) => {
    socket.once("data", () => {
      its = running();
      socket.end();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const socket = net.connect((server.address() as AddressInfo).port, "127.0.0.1", () => socket.write("?"));
  await new Promise((resolve) => socket.resume().once("close", resolve));
  server.close();
  expect(its).toBe(undefined);
});

test("by hand: a write is committed, and its client never hears of it", async () => {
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

test("whoever repeats a call until it succeeds, also when the session is over, is told so", async () => {
  const run = simulate({ runs: 1, faults: [], doneWithin: 1000 }, async (world) => {
    const ann = world.process("ann", async ({ connect }) => {
      const zk = await connect();
      while ((await zk.exists("/done").catch(() => null)) === null);
    });
    await world.sleep(100);
    await ann.expire();
  });
  const failure = await failureOf(run);
  expect(failure.message).toMatch(
    /^liveness is violated: ann \(its client is expired;.*\) has not finished \d+ ms after/,
  );
});

test("of however many writes a story tells the one that was done and never answered", async () => {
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
  expect((await failureOf(run)).message).toMatch(/ann sets \/sum at server\d; /);
});

test("by hand: something happens as a process says so", async () => {
  await simulate({ runs: 1, faults: [] }, async (world) => {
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

test("who is done stays done, whatever strikes", async () => {
  let runs = 0;
  await simulate({ runs: 1, faults: [] }, async (world) => {
    const ann = world.process("ann", () => void runs++);
    await ann.done;
    ann.crash(10);
    await world.sleep(100);
  });
  expect(runs).toBe(1);
});

test("by hand: a process dies and comes back, stands still, and loses its session", async () => {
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

test("properties fail when what they say is not so", async () => {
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

test("what is so only until the next change is seen as well", async () => {
  const failure = await failureOf(
    simulate({ runs: 1, faults: [], shrinkFor: 0 }, async (world) => {
      never(world, "there is a node", () => world.tree().has("/brief"));
      const zk = await world.connect();
      // The servers do both before anybody hears of the first.
      await Promise.all([zk.create("/brief"), zk.delete("/brief")]);
    }),
  );
  expect(failure.violation.property).toBe("there is a node");
});

test("calls that no order explains are not linearizable", async () => {
  const failure = await failureOf(
    simulate({ runs: 1, faults: [], shrinkFor: 0 }, async (world) => {
      const call = linearizable(world, "register", register);
      await call({ f: "write", value: 1 }, () => Promise.resolve(null));
      await call({ f: "read" }, () => Promise.resolve(2));
    }),
  );
  expect(failure.violation.property).toBe("register");
});
