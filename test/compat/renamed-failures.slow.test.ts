/** Saved runs and the manual name some properties and faults by other words than reports do. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { simulate } from "../../testing/index.ts";
import type { World } from "../../testing/index.ts";
import { MODES, timelineOfSeed, torture, VIVARIUM } from "../../torture/index.ts";

test("a saved run with the liveness property's old name reproduces, and the report has both names", async () => {
  const directory = fs.mkdtempSync(path.join(tmpdir(), "vivarium-compat-"));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const [file, property] = [path.join(directory, "run.json"), "everybody gets done"];
  fs.writeFileSync(file, JSON.stringify({ version: 3, test: "hang", property, seed: 1, faults: [] }));
  const options = { name: "hang", runs: 1, faults: [], faultPeriod: 10, doneWithin: 10 };
  const run = (): Promise<unknown> =>
    simulate(options, (world) => void world.process("ann", ({ sleep }) => sleep(60_000)));
  await expect(run()).rejects.toThrow(/^liveness is violated: ann .* has not finished .* \[everybody gets done\]\n/);
  vi.stubEnv("VIVARIUM_REPLAY", file);
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(run()).rejects.toMatchObject({
    violation: { property },
    message: expect.stringContaining("The recorded failure reproduced"),
  });
});

test("a torture failure keeps the property's old name for programs, and its timeline has the new name", async () => {
  const [mode, property] = [MODES[11]!, "ann is told within two session timeouts that hers is over"];
  const naive = mode.naive(VIVARIUM);
  const failure = await torture(mode, naive, { first: 1, count: 1 });
  expect([mode.breaks, failure?.violation.property]).toEqual([property, property]);
  expect(await timelineOfSeed(mode, naive, 1)).toContain("session expiry is reported within two timeouts");
});

test("simulate() accepts the chaos command's fault names as aliases, and gives the same runs", async () => {
  const body = (world: World): unknown =>
    world.process("ann", ({ connect }) => connect(), { daemon: true, restartAfter: 100 });
  const hashWith = async (...faults: string[]): Promise<number> => (await simulate({ runs: 3, faults }, body)).hash;
  expect(await hashWith("lost-reply", "expire", "latency")).toBe(await hashWith("cut", "partition", "slow"));
});
