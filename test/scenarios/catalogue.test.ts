import { expect, test } from "vitest";
import { MUTANTS } from "../../core/mutants.ts";
import { findScenario, SCENARIOS } from "../../scenarios/catalogue.ts";
import { readScenario, writeScenario } from "../../sim/index.ts";
import { COMMON_MARKS } from "../support/ties/ties.ts";
import { BUGS } from "./bugs.ts";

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

test("every scenario has a planted bug, a client result, or a mark of its own branch", () => {
  const untied = SCENARIOS.filter(
    ({ mutant, told = [], shows }) =>
      mutant === undefined &&
      told.length === 0 &&
      shows.every((mark) => COMMON_MARKS.some((common) => common === mark)),
  );
  const names = untied.map(({ scenario }) => scenario.name);
  expect(names.filter((name) => !(name in BUGS))).toEqual([]);
});
