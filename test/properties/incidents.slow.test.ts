/** Correct servers pass every incident of production size, so no time limit of the simulator assumes a short run. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { readScenario, runScenario } from "../../sim/index.ts";
import { sized } from "../support/size.ts";
import { incidentFiles } from "./incidents.ts";

const RUNS = {
  numRuns: Number(process.env["INCIDENT_RUNS"] ?? sized(4, 100)),
  seed: Number(process.env["CI_SEED"] ?? 1),
  unbiased: true,
  endOnFailure: true,
};

test("a hand-written incident with ordinary faults passes all phases", { timeout: 60_000 * RUNS.numRuns }, async () => {
  const passes = (file) => {
    expect(runScenario(readScenario(file)).violation).toBeUndefined();
  };
  await fc.assert(fc.property(incidentFiles, passes), RUNS);
});
