/** Scenario files, compared by whole runs. */
import { expect, test } from "vitest";
import { SCENARIOS } from "../../../scenarios/catalogue.ts";
import { drawScenario, readScenario, runScenario, writeScenario } from "../../../sim/index.ts";

test("generated and named scenarios give the same run after being written and read", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const drawn = drawScenario(seed);
    expect(readScenario(writeScenario(drawn))).toEqual(drawn);
  }
  for (const { scenario } of SCENARIOS) expect(readScenario(writeScenario(scenario)).name).toBe(scenario.name);
  const drawn = drawScenario(3);
  expect(runScenario(readScenario(writeScenario(drawn))).hash).toBe(runScenario(drawn).hash);
});

test("a partition in a scenario file blocks both directions by default", () => {
  const groups = [["server3"], ["server1", "server2"]];
  const runOf = (more: object): number => {
    const fault = { kind: "partition", groups, lasts: 1000, ...more };
    return runScenario(readScenario(JSON.stringify({ faults: [{ when: { at: 100 }, fault }] }))).hash;
  };
  expect(runOf({})).toBe(runOf({ oneWay: false }));
  expect(runOf({})).not.toBe(runOf({ oneWay: true }));
});
