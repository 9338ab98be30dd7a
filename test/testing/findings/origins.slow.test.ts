/** An error without a code is judged by what the runtime had delivered to its process. */
import { createServer } from "node:http";
import { expect, test } from "vitest";
import { Mutex } from "../../../recipes/index.ts";
import { simulate } from "../../../testing/index.ts";
import { sized } from "../../support/size.ts";
import { muteConsole, ONCE } from "../failure.ts";
import { keepingFiles, warningsOf } from "./warnings.ts";

muteConsole("warn", "log");
const giveUp = () => {
  throw new Error("Schluss");
};

test.each([
  [
    "exits when its lock is lost",
    true,
    async (zk) => {
      const { signal } = await new Mutex(zk, "/lock").acquire();
      signal.addEventListener("abort", () => process.exit(1));
    },
  ],
  [
    "throws inside a lost lock, which is then released",
    false,
    (zk, sleep) =>
      new Mutex(zk, "/lock").run(async ({ signal }) => {
        for (let i = 0; i < 20; i++) await sleep(50).then(() => signal.aborted && giveUp());
      }),
  ],
  [
    "limits its wait for a lock",
    false,
    async (zk, sleep) => {
      const lock = await new Mutex(zk, "/lock").acquire({ signal: AbortSignal.timeout(1000) });
      await sleep(200);
      await lock.release();
    },
  ],
  [
    "aborts its work at a disconnection",
    false,
    async (zk, sleep) => {
      const controller = new AbortController();
      zk.onState(() => controller.abort(new Error("Schluss")));
      for (let i = 0; i < 5; i++) await sleep(50).then(() => zk.exists("/"));
      controller.signal.throwIfAborted();
    },
  ],
])("a process that %s gets no warning, and the summary counts its errors", async (_, daemon, work) => {
  const main = async ({ connect, sleep }) => {
    const zk = await connect();
    await work(zk, sleep).finally(() => daemon || zk.close());
  };
  const summary = await simulate({ runs: sized(25, 200) }, (world) => {
    for (const name of ["ann", "bob"]) world.process(name, main, { daemon, restartAfter: 100 });
  });
  expect(keepingFiles(summary)).toEqual([]);
  expect(summary.excusedErrors).toBeGreaterThan(0);
});

test.each([
  [
    "AbortSignal.timeout",
    () =>
      new Promise((_, reject) => {
        const signal = AbortSignal.timeout(2000);
        signal.addEventListener("abort", () => reject(signal.reason));
      }),
  ],
  ["setTimeout", () => new Promise((resolve) => setTimeout(resolve, 2000)).then(giveUp)],
  ["a race", (sleep) => Promise.race([new Promise(() => {}), sleep(2000)]).then(() => process.exit(1))],
])("a wait that %s ends is excused by a long fault, and not by a short one", async (_, wait) => {
  const afterPause = (lasts) =>
    warningsOf(async (world) => {
      world.process("bob", ({ sleep }) => sleep(100));
      const main = async ({ connect, run, sleep }) => {
        const zk = await connect();
        if (run === 1) await wait(sleep);
        await zk.close();
      };
      world.process("ann", main, { restartAfter: 1 });
      await world.sleep(50);
      world.pause("bob", lasts);
    });
  expect(await afterPause(200)).toEqual([
    expect.stringMatching(/^ann died after a time.* of 2000 ms, in whose last 17\d\d ms no fault/),
  ]);
  expect(await afterPause(1900)).toEqual([]);
});

test("the crash of another process explains the error of its caller", async () => {
  const { warnings, excusedErrors } = await simulate(ONCE, async (world) => {
    await world.process("api", () => createServer(() => world.crash("api", 10)).listen(80), { daemon: true }).done;
    world.process("ann", async ({ run }) => void (run === 1 && (await fetch("http://api/").catch(giveUp))), {
      restartAfter: 1,
    });
  });
  expect([warnings, excusedErrors]).toEqual([[], 1]);
});

test.each([
  ["closes its client", (zk) => zk.close()],
  ["deletes its node", (zk) => zk.delete("/ann")],
])("a time limit stays excused if the late reply arrives while the process %s", async (_, cleanUp) => {
  const summary = await simulate(ONCE, (world) => {
    const main = async ({ connect, run, sleep }) => {
      if (run > 1) return;
      const zk = await connect();
      await zk.create("/ann", null, { mode: "ephemeral" });
      world.partition([["ann"], world.servers], 600);
      await Promise.race([zk.exists("/"), sleep(500).then(giveUp)]).finally(() => cleanUp(zk));
    };
    world.process("ann", main, { restartAfter: 1 });
  });
  expect([keepingFiles(summary), summary.excusedErrors]).toEqual([[], 1]);
});
