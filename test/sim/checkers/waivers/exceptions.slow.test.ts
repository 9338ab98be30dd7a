import { readdirSync, readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { EXCEPTIONS } from "../../../../sim/checkers/waivers/exceptions.ts";
import { readScenario, runScenario } from "../../../../sim/index.ts";

const DIRECTORY = "test/sim/checkers/waivers";

test.each(EXCEPTIONS)("exceptions: the scenario $scenario passes only because of its row", (row) => {
  const scenario = readScenario(readFileSync(`${DIRECTORY}/${row.scenario}.json`, "utf8"));
  expect(runScenario(scenario, { brief: true }).violation).toBeUndefined();
  const { invariants } = row;
  onTestFinished(() => void Object.assign(row, { invariants }));
  Object.assign(row, { invariants: [] });
  expect(invariants).toContain(runScenario(scenario, { brief: true }).violation?.invariant);
});

test("exceptions: each scenario belongs to one row", () => {
  expect(
    readdirSync(DIRECTORY)
      .filter((name) => name.endsWith(".json"))
      .sort(),
  ).toEqual(EXCEPTIONS.map(({ scenario }) => `${scenario}.json`).sort());
});
