/** The options `runFor` and `nearRegressions`. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { forAll } from "../../../testing/fast-check.ts";
import type { Environment, World } from "../../../testing/index.ts";
import { simulate, sometimes } from "../../../testing/index.ts";
import { failureOf, muteConsole, savedFailureOf } from "../failure.ts";

const HOUR = 3_600_000;

muteConsole("warn", "log");

/** Writes, and gives up after so many lost connections. */
const writer =
  (retries: number) =>
  (world: World, path: string = "/") =>
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      for (let lost = 0; !(await zk.setData(path, "").catch(() => false)); lost++) assert.ok(lost < retries);
    });

const savedRunOf = async (run: Promise<unknown>): Promise<string> => (await savedFailureOf(run)).file!;

test.each([false, true])("runFor: the search stops, and says how far it got (exhaustive: %s)", async (exhaustive) => {
  const { runs, warnings } = await simulate({ runFor: 1, servers: 1, exhaustive, strict: false }, (world) => {
    // Uses up the time on any machine.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3);
    sometimes(world, "rare", false);
    writer(Infinity)(world);
  });
  expect(runs).toBe(1);
  expect(warnings.join()).toContain(exhaustive ? "stopped after 1 of" : "never reached");
  expect(console.log).toHaveBeenCalledWith(expect.stringMatching(/1 run with \d+ faults? in [\d.]+ s/));
});

test("runFor: a test fails if the time ends before any fault", async () => {
  const run = simulate({ runFor: 1, servers: 1, exhaustive: true }, (world) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3);
    writer(Infinity)(world);
  });
  await expect(run).rejects.toThrow("No generated fault struck within runFor");
});

test("runFor: only an explicit number of runs limits it", async () => {
  const options = { runFor: HOUR, servers: 1, faults: [] };
  expect((await failureOf(simulate(options, ({ seed }) => assert.ok(seed < 102)))).seed).toBe(102);
  expect((await simulate({ ...options, runs: 3 }, () => {})).runs).toBe(3);
  await expect(simulate({ runFor: -1 }, () => {})).rejects.toThrow("runFor");
});

test("nearRegressions: a single retry passes the regression and fails near it, with the saved values", async () => {
  const file = await savedRunOf(forAll({ faults: ["cut"], shrinkFor: HOUR }, fc.constant("/"), writer(0)));
  const options = { runs: 1, faults: [], regressions: [file], shrinkFor: 0 };
  const paths: (string | undefined)[] = [];
  const near = (retries: number, nearRegressions: number) =>
    simulate({ ...options, nearRegressions }, (world, path) => paths.push(path) && writer(retries)(world));
  expect((await near(1, 0)).runs).toBe(2);
  expect((await near(Infinity, 10)).runs).toBe(12);
  expect(paths.filter((path) => path === "/")).toHaveLength(12);
  expect((await failureOf(near(1, 10))).message).toContain(`near ${file}`);
  vi.stubEnv("VIVARIUM_SHARD", "2/2");
  expect((await near(Infinity, 4)).runs).toBe(3);
  vi.stubEnv("VIVARIUM_REPLAY", await savedRunOf(near(1, 10)));
  expect((await failureOf(near(1, 10))).message).toContain("identical to the recorded one");
});

test("nearRegressions: faults by hand stay as they are, and the seed varies", async () => {
  const options = { runs: 1, servers: 1, faults: [] };
  const regressions = [await savedRunOf(simulate(options, () => assert.fail()))];
  const seeds = new Set<number>();
  const { faults } = await simulate({ ...options, regressions, nearRegressions: 3 }, ({ seed }) => seeds.add(seed));
  expect([seeds.size, faults]).toEqual([4, 0]);
  await expect(simulate({ nearRegressions: 3 }, () => {})).rejects.toThrow("needs the option regressions");
});

test.each([false, true])(
  "runFor: no warning advises a change that would not help (exhaustive: %s)",
  async (exhaustive) => {
    const { warnings } = await simulate(
      { runFor: 1, servers: 1, exhaustive, known: ["rare"], strict: false },
      (world) => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3);
        world.arm({ process: "ann", nth: 1, logs: "recovers" }, { kind: "pause", host: "ann", lasts: 10 });
        const main = async ({ connect }: Environment) =>
          (await connect()).exists("/", { signal: AbortSignal.timeout(20_000) });
        world.process("ann", main, { restartAfter: 100 });
      },
    );
    expect(warnings.length).toBeGreaterThan(1);
    expect(warnings.filter((text) => !text.includes("runFor"))).toEqual([]);
    expect(warnings.join()).not.toMatch(/needs runs|more runs|Await all work|Correct its trigger/);
  },
);
