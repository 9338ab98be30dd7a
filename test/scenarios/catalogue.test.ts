import { expect, test } from "vitest";
import { MUTANTS } from "../../core/mutants.ts";
import { findScenario, SCENARIOS } from "../../scenarios/catalogue.ts";
import { readScenario, writeScenario } from "../../sim/index.ts";

/** Historic bugs that need too contrived a schedule for the catalogue. test/campaigns/mutants covers them. */
const WITHOUT_A_SCENARIO = [
  "votes-compared-strictly",
  "gossip-adopted-while-serving",
  "old-quorum-suffices",
  "close-lost-in-failover",
  "multi-not-upgraded",
  "wake-up-lost",
  "reads-without-zxid",
];

test("every scenario has a unique name and a one-line description", () => {
  for (const { scenario } of SCENARIOS) {
    expect(scenario.name).toMatch(/^[a-z0-9]+(-[a-z0-9]+)+$/);
    expect(scenario.about).toMatch(/^[A-Z].*\.$/);
    expect(scenario.about.length, scenario.about).toBeLessThanOrEqual(120);
    expect(findScenario(scenario.name)?.scenario).toBe(scenario);
  }
});

test("every scenario is the same after it is written to a file and read", () => {
  for (const { scenario } of SCENARIOS) expect(readScenario(writeScenario(scenario))).toEqual(scenario);
});

test("every planted bug from ZooKeeper's issue tracker has a scenario", () => {
  const covered = SCENARIOS.map(({ mutant }) => mutant);
  const historic = MUTANTS.filter(({ history }) => history !== undefined).map(({ name }) => name);
  expect(historic.filter((mutant) => !covered.includes(mutant))).toEqual(WITHOUT_A_SCENARIO);
});
