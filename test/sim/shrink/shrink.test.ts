/** A short run of shrinking and replay. */
import { expect, test } from "vitest";
import type { MutantName } from "../../../core/mutants.ts";
import { runScenario } from "../../../sim/replay/run-scenario.ts";
import { readScenario, writeScenario } from "../../../sim/scenario/file.ts";
import { scenario } from "../../../sim/scenario/scenario.ts";
import { shrink } from "../../../sim/shrink/shrink.ts";
import type { Step } from "../../../sim/workload/steps.ts";

test("a failing scenario shrinks, and its file replays the violation", () => {
  const mutants = new Set<MutantName>(["version-not-checked"]);
  const steps: Step[] = [
    { at: 100, op: "create", path: "/a" },
    { at: 200, op: "create", path: "/b" },
    { at: 300, op: "getData", path: "/b" },
    { at: 400, op: "delete", path: "/a", version: 7 },
  ];
  const shrunk = shrink(scenario({ voters: 1, clients: [{ steps }] }), { mutants, runs: 6 })!;
  expect(shrunk.size.steps).toBeLessThan(steps.length);
  const saved = readScenario(writeScenario(shrunk.scenario));
  expect(runScenario(saved, { mutants }).violation).toEqual(shrunk.violation);
  expect(runScenario(saved).violation).toBeUndefined();
});
