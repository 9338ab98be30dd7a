/** Every catalogue scenario reaches its intended situation and passes, and fails with its planted bug. */
import { expect, test } from "vitest";
import { MUTANTS } from "../../core/mutants.ts";
import type { NamedScenario } from "../../scenarios/catalogue.ts";
import { runNamedScenario, SCENARIOS, findScenario } from "../../scenarios/catalogue.ts";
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
/** The seed changes the latencies, but must not change the result. */
const SEEDS = [1, 2, 3];
/** Some bugs also need a slow disk operation at the right moment, so several seeds are tried. */
const FAILS_WITHIN = 12;
const NAMED = SCENARIOS.map((entry): [name: string, entry: NamedScenario] => [entry.scenario.name, entry]);

test("every scenario has a unique name and a one-line description", () => {
  for (const { scenario } of SCENARIOS) {
    expect(scenario.name).toMatch(/^[a-z0-9]+(-[a-z0-9]+)+$/);
    expect(scenario.about).toMatch(/^[A-Z].*\.$/);
    expect(scenario.about.length, scenario.about).toBeLessThanOrEqual(120);
    expect(findScenario(scenario.name)?.scenario).toBe(scenario);
  }
});

test.each(NAMED)("scenario %s reaches the state it targets, and passes", (_, entry) => {
  const { scenario } = entry;
  for (const seed of SEEDS) {
    const { violation, missing } = runNamedScenario({ ...entry, scenario: { ...scenario, seed } });
    expect([violation, missing], `seed ${seed}`).toEqual([undefined, undefined]);
  }
  expect(readScenario(writeScenario(scenario))).toEqual(scenario);
});

test.each(NAMED.filter(([, { mutant }]) => mutant !== undefined))(
  "scenario %s fails with its planted bug",
  (_, entry) => {
    const mutants = new Set([entry.mutant!]);
    const passes = (seed: number): boolean => {
      const { violation } = runNamedScenario({ ...entry, scenario: { ...entry.scenario, seed } }, { mutants });
      return violation === undefined;
    };
    let seed = 1;
    while (seed <= FAILS_WITHIN && passes(seed)) seed++;
    expect(seed).toBeLessThanOrEqual(FAILS_WITHIN);
  },
);

test("every planted bug from ZooKeeper's issue tracker has a scenario", () => {
  const covered = SCENARIOS.map(({ mutant }) => mutant);
  const historic = MUTANTS.filter(({ history }) => history !== undefined).map(({ name }) => name);
  expect(historic.filter((mutant) => !covered.includes(mutant))).toEqual(WITHOUT_A_SCENARIO);
});
