import { expect, test, vi } from "vitest";
import { always, simulate } from "../../../testing/index.ts";
import { ShrinkLimit } from "../../../testing/report/shrink-limit.ts";
import { failureOf, muteConsole } from "../failure.ts";

muteConsole("warn");

/** The line of the report that says what shrinking did, on a machine where each run takes `runTakes`. */
async function shrunkOn(runTakes: number, options = {}) {
  let clock = 0;
  const now = vi.spyOn(performance, "now").mockImplementation(() => clock);
  const faults = [100, 200, 300, 400].map((at) => ({ when: { at }, fault: { kind: "pause", host: "ann", lasts: 10 } }));
  const { message } = await failureOf(
    simulate({ runs: 1, faults, ...options }, (world) => {
      clock += runTakes;
      world.process("ann", ({ sleep }) => sleep(1000));
      always(world, "awake", () => !world.runner.coverage.hasStruck(faults[2].fault));
    }),
  );
  now.mockRestore();
  return /^Found in .*(\n\nShrinking stopped)?/m.exec(message)![0];
}

test("a failure shrinks alike on a fast and a slow machine, unless shrinkFor is given", async () => {
  const fast = await shrunkOn(0);
  expect(fast).toContain("4 scheduled faults to 1");
  expect(await shrunkOn(60_000)).toBe(fast);
  expect(await shrunkOn(60_000, { shrinkFor: 1500 })).toContain("Shrinking stopped");
});

test("the default limit ends shrinking after a fixed amount of simulated work", () => {
  const limit = new ShrinkLimit(undefined);
  let runs = 0;
  for (; !limit.isReached; runs++) limit.spend({ events: 1400, coverage: { starts: 3 } });
  expect(runs).toBe(50);
});
