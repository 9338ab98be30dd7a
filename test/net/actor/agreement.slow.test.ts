import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { real, simulated } from "../../support/hosts/hosts.ts";
import { openLoopback } from "../../support/hosts/loopback.ts";
import { programs } from "../../support/hosts/program.ts";

const RUNS = 150;
/** Ends the shrinking of a program that hangs, before the test's own timeout hides the counterexample. */
const TIME_LIMIT = 540_000;
const TEST_TIMEOUT = 600_000;

test("both hosts keep the contract, and agree wherever it leaves no choice", { timeout: TEST_TIMEOUT }, async () => {
  const loopback = await openLoopback();
  onTestFinished(() => loopback.close());
  const kinds = new Map<string, number>();
  const property = fc.asyncProperty(programs, fc.nat(), async (program, seed) => {
    const inSimulator = simulated(program, seed);
    expect(inSimulator.violations, "in the simulator").toEqual([]);
    const onTcp = await real(program, loopback);
    expect(onTcp.violations, "on TCP").toEqual([]);
    expect(onTcp.results).toEqual(inSimulator.results);
    for (const { kind } of onTcp.results) kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
  });
  await fc.assert(property, {
    seed: 1,
    numRuns: RUNS,
    interruptAfterTimeLimit: TIME_LIMIT,
    markInterruptAsFailure: true,
  });
  expect(kinds.get("delivered")).toBeGreaterThan(RUNS / 2);
  expect(kinds.get("discarded")).toBeGreaterThan(0);
  expect(kinds.get("refused")).toBeGreaterThan(0);
});
