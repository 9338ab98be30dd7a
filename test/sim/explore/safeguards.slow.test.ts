/** A default campaign makes each safeguard decide, and finds the bugs of bench/search/bugs.json that disable one. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { runSafeguard, safeguardOf, SAFEGUARDS } from "../../../sim/explore/safeguards.ts";
import { SeedSearch } from "../../../sim/explore/search-seed.ts";
import { surveyOf } from "../../../sim/explore/survey.ts";
import { readScenario, scenario, writeScenario } from "../../../sim/index.ts";
import { PROBE_NAMES } from "../../../sim/scenario/probe-names.ts";
import { expectToCatch } from "../../support/ties/ties.ts";

const BUGS = JSON.parse(readFileSync(new URL("../../../bench/search/bugs.json", import.meta.url), "utf8"));
const SEEDS = Array.from({ length: 50 }, (_, i) => i + 1);
const SURVEY = SEEDS.flatMap((seed) => surveyOf(seed, {}, "any"));
const DISABLED_BY = {
  "lost key taken from a learner": ["offered-key-ignored", "E2"],
  "leader's foreign key replaced": ["foreign-key-wins", "E2"],
  "old password refused": ["old-password-stays-valid", "E4"],
  "login behind a waiting read": ["login-lost-behind-read", "C4"],
  "fork at the recorded commit": ["commit-record-ignored", "H4"],
  "foreign volume waits after a wrong clock": ["start-follows-any-clock", "H4"],
  "log behind the recorded commit": ["short-log-accepted", "H4"],
};

const bugOf = (name, violates) => ({ violates, edits: BUGS.find((bug) => bug.name === name).edits });

function searchOf(seed, standalone?) {
  const search = new SeedSearch(scenario({}), { from: 0, events: 0 });
  runSafeguard(search, seed, standalone);
  return search;
}

test.each(Object.keys(SAFEGUARDS))("a seed draws valid scenarios until one has the mark: %s", (safeguard) => {
  const search = searchOf(SEEDS.find((seed) => safeguardOf(seed) === safeguard));
  expect(search.hasFailed).toBe(false);
  expect(search.reports.findIndex(({ marks }) => marks.has(safeguard))).toBe(search.reports.length - 1);
  expect(readScenario(writeScenario(search.scenario))).toEqual(search.scenario);
});

test("a campaign on standalone servers has only their safeguards", () => {
  const searches = SEEDS.slice(0, 21).map((seed) => searchOf(seed, true));
  const ran = searches.filter(({ reports }) => reports.length > 0);
  expect(ran.map((one) => [one.scenario.standalone, one.hasFailed])).toEqual([
    [true, false],
    [true, false],
  ]);
});

test("the survey has every probe", () => {
  expect(new Set(SURVEY.flatMap(({ probes = [] }) => probes))).toEqual(new Set(PROBE_NAMES));
});

test("the first 50 seeds find a bug in each safeguard, and a bypass of the password", () => {
  const resume = writeScenario(SURVEY.find(({ probes }) => probes?.includes("resume")));
  expectToCatch([
    ...Object.keys(SAFEGUARDS).map((safeguard) => {
      const [name, violates] = DISABLED_BY[safeguard];
      return { name, safeguard, bug: bugOf(name, violates) };
    }),
    { name: "public-password-accepted", text: resume, bug: bugOf("public-password-accepted", "E4") },
  ]);
});
