/** Every story of the catalogue takes place, ends well, and ends badly for a core with the bug that it is about. */
import { expect, test } from "vitest";
import { MUTANTS } from "../../core/mutants.ts";
import type { NamedScenario } from "../../scenarios/catalogue.ts";
import { runNamedScenario, SCENARIOS, findScenario } from "../../scenarios/catalogue.ts";
import { readScenario, writeScenario } from "../../sim/index.ts";

/** Historic bugs that are shown elsewhere (test/campaigns/mutants): what they take is no story that anybody would tell. */
const WITHOUT_A_STORY = [
  "votes-compared-strictly",
  "gossip-adopted-while-serving",
  "old-quorum-suffices",
  "close-lost-in-failover",
  "multi-not-upgraded",
  "wake-up-lost",
  "reads-without-zxid",
];
/** Latencies differ by them, and what the story says does not. */
const SEEDS = [1, 2, 3];
/** Some bugs also need a disk that is slow in the right moment. */
const BAD_WITHIN = 12;
const NAMED = SCENARIOS.map((story): [name: string, story: NamedScenario] => [story.scenario.name, story]);

test("a story has a name of its own and a description that fits in a line", () => {
  for (const { scenario } of SCENARIOS) {
    expect(scenario.name).toMatch(/^[a-z0-9]+(-[a-z0-9]+)+$/);
    expect(scenario.about).toMatch(/^[A-Z].*\.$/);
    expect(scenario.about.length, scenario.about).toBeLessThanOrEqual(120);
    expect(findScenario(scenario.name)?.scenario).toBe(scenario);
  }
});

test.each(NAMED)("%s", (_, story) => {
  const { scenario } = story;
  for (const seed of SEEDS) {
    const { violation, missing } = runNamedScenario({ ...story, scenario: { ...scenario, seed } });
    expect([violation, missing], `seed ${seed}`).toEqual([undefined, undefined]);
  }
  expect(readScenario(writeScenario(scenario))).toEqual(scenario);
});

test.each(NAMED.filter(([, { mutant }]) => mutant !== undefined))("%s, badly", (_, story) => {
  const mutants = new Set([story.mutant!]);
  const endsWell = (seed: number): boolean => {
    const { violation } = runNamedScenario({ ...story, scenario: { ...story.scenario, seed } }, { mutants });
    return violation === undefined;
  };
  let seed = 1;
  while (seed <= BAD_WITHIN && endsWell(seed)) seed++;
  expect(seed).toBeLessThanOrEqual(BAD_WITHIN);
});

test("every bug of ZooKeeper's history that can be put back has a story", () => {
  const told = SCENARIOS.map(({ mutant }) => mutant);
  const historic = MUTANTS.filter(({ history }) => history !== undefined).map(({ name }) => name);
  expect(historic.filter((mutant) => !told.includes(mutant))).toEqual(WITHOUT_A_STORY);
});
