import { expect, test } from "vitest";
import { SCENARIOS } from "../../scenarios/catalogue.ts";
import { runScenario } from "../../sim/index.ts";
import { recordScenario } from "../../viewer/record/scenario.ts";
import { sample } from "../support/size.ts";

test.each(sample(SCENARIOS, 12).map((entry) => [entry.scenario.name, entry] as const))(
  "recording scenario %s does not change its run",
  (_, entry) => {
    const mutants = new Set(entry.mutant && [entry.mutant]);
    const { hash, items, violation } = recordScenario(entry.scenario, mutants).recording;
    expect(hash).toBe(runScenario(entry.scenario, { mutants }).hash.toString(16));
    expect(items.filter(({ at, end = at }) => !(at <= end && end < Infinity))).toEqual([]);
    expect(items.some(({ cause }) => cause === "step")).toBe(violation !== undefined);
  },
);
