import { expect, test } from "vitest";
import { exploreSeed } from "../../../sim/explore/explore-seed.ts";
import { incidentOf } from "../../../sim/explore/occasional-runs.ts";
import { readScenario, writeScenario } from "../../../sim/index.ts";

const incidents = (choices) => Array.from({ length: 250 }, (_, seed) => incidentOf(seed, choices) ?? []).flat();

test("about one seed in five has an incident of production size, which is a valid file", () => {
  const all = incidents({});
  expect(all.length / 250).toBeCloseTo(0.2, 1);
  for (const one of all) {
    expect(readScenario(writeScenario(one))).toEqual(one);
    expect(one.config.tickTime).toBeGreaterThanOrEqual(2000);
    expect(one.calmAt).toBeGreaterThan(60_000);
  }
});

test("incidents keep to the campaign's choices", () => {
  const chosen = incidents({ only: ["pause"], servers: [4, 4] });
  const drawn = chosen.flatMap(({ voters, faults }) => faults.map(({ fault }) => `${voters} ${fault.kind}`));
  expect(new Set(drawn)).toEqual(new Set(["4 pause"]));
  expect(new Set(incidents({ standalone: true }).map(({ standalone }) => standalone))).toEqual(new Set([true]));
  for (const choices of [{ only: ["rot"] }, { config: { tickTime: 50 } }, { planner: false }])
    expect(incidents(choices)).toEqual([]);
});

test("a seed runs its incident", () => {
  const { seed, calmAt } = incidents({}).at(-1);
  const { runs, violation } = exploreSeed(seed, {});
  expect(violation).toBeUndefined();
  expect(Math.max(...runs.map(({ lasted }) => lasted))).toBeGreaterThan(calmAt);
});
