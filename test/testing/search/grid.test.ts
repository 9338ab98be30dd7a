/** The cells and the rule of bench/kit/grid.mjs. */
import { expect, test } from "vitest";
import { CELLS, TWINS } from "../../../bench/kit/grid/cells.mjs";
import { measureCell, measureTwin } from "../../../bench/kit/grid/measure.mjs";
import { firstSeeds, freshSeeds, isSuspect, isWorse, SEEDS } from "../../../bench/kit/grid/rule.mjs";
import { Table } from "../../../bench/kit/grid/table.mjs";

/** A build whose search has the outcome that `outcomeOf` gives for the seed. */
const build = (outcomeOf) => ({ search: async (_cell, seed) => outcomeOf(seed) });
const missing = (seeds) => build((seed) => ({ kind: seeds.includes(seed) ? "passed" : "found" }));

test("the grid has 54 cells and 22 twins, each with its own name", () => {
  expect([CELLS.length, TWINS.length]).toEqual([54, 22]);
  expect(new Set([...CELLS, ...TWINS].map(({ name }) => name)).size).toBe(76);
});

test("the 20 fresh seeds follow the five first ones", () => {
  expect(firstSeeds(SEEDS)).toEqual([1, 1001, 2001, 3001, 4001]);
  expect(freshSeeds(SEEDS)).toEqual(Array.from({ length: 20 }, (_, i) => 5001 + 1000 * i));
});

test.each([
  [[4, 5, 5], false],
  [[3, 5, 3], true],
  [[3, 0, 5], true],
  [[5, 0, 0], false],
  [[0, 0, 0], false],
])("a cell that is found from %j first seeds is suspect: %s", (found, expected) => {
  expect(isSuspect(found)).toBe(expected);
});

test.each([
  [[15, 20, 20], false],
  [[14, 20, 14], true],
  [[0, 0, 6], true],
  [[20, 0, 0], false],
])("a cell that is found from %j fresh seeds is worse: %s", (found, expected) => {
  expect(isWorse(found)).toBe(expected);
});

test.each([
  ["ok", [1, ...freshSeeds(SEEDS)], undefined],
  ["suspect", [1, 1001, ...freshSeeds(SEEDS).slice(0, 5)], [15, 20]],
  ["worse", [1, 1001, ...freshSeeds(SEEDS).slice(0, 6)], [14, 20]],
])("only a suspect cell runs from fresh seeds, and they alone decide: %s", async (verdict, missed, found) => {
  const result = await measureCell([missing(missed), missing([])], CELLS[0], SEEDS);
  expect([result.verdict, result.fresh?.found]).toEqual([verdict, found]);
});

test("the ratio of CPU times leaves out a twin that fails in the other build", async () => {
  const passing = (seconds) => build(() => ({ kind: "passed", seconds }));
  const failing = build(() => ({ kind: "failed", reason: "ann fails" }));
  const twins = [
    await measureTwin([passing(3), passing(2)], TWINS[0], 0),
    await measureTwin([passing(50), failing], TWINS[1], 1),
  ];
  const summary = new Table(["this build", "old"], ["a name"]).summary([], twins);
  expect(summary).toContain("failing in this build: 0");
  expect(summary).toContain("CPU time relative to old: 1.50 (3.0 s against 2.0 s, twins: 1)");
});
