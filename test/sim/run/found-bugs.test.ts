/** Every saved failure has a tie, and passes with today's code. saved-failures.slow.test.ts runs it with its bug. */
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { drawDense } from "../../../sim/explore/draw-dense.ts";
import { readScenario, runScenario } from "../../../sim/index.ts";
import { expectToPass, FALSE_ALARMS, FOUND_BUGS, textOf } from "./saved-failures.ts";

test("every saved failure has exactly one tie", () => {
  const files = readdirSync(import.meta.dirname, { recursive: true, encoding: "utf8" });
  const tied = [...Object.keys(FOUND_BUGS), ...Object.keys(FALSE_ALARMS)].map((name) => `${name}.json`);
  expect(files.filter((name) => name.endsWith(".json")).toSorted()).toEqual(tied.toSorted());
});

test.each(Object.entries(FOUND_BUGS))("the saved failure %s passes", (name, tie) => expectToPass(name, tie));

test.each([
  ["seeded-leader-of-a-clone-restarts", [1, 2, 3]],
  ["identity-is-lost-in-the-snap-of-an-empty-backup", [2, 3, 4]],
])("the saved failure %s passes with other seeds", (name, seeds) => {
  for (const seed of seeds) expectToPass(name, FOUND_BUGS[name]!, { seed });
});

test.each([905, 937])("H6: a power loss at %d ms, in a SNAP that keeps the old files, sets nothing aside", (at) => {
  const name = "power-loss-before-the-lineage-of-a-snap";
  const faults = readScenario(textOf(name)).faults.map((one) => (one.when.at === 921 ? { ...one, when: { at } } : one));
  expectToPass(name, FOUND_BUGS[name]!, { faults, calmAt: at + 1 });
});

test("D4: the run that loses a log before an empty one recovers copies of its disks", () => {
  const { premises } = runScenario(readScenario(textOf("lost-log-before-an-empty-one")));
  expect(premises.get("recovery of copies")).toBeGreaterThan(0);
});

test("L1: where large requests are limited, the clients of a dense run set their watches again in small requests", () => {
  const limited = Array.from({ length: 60 }, (_, seed) => drawDense(seed, 0).scenario).filter(
    ({ config }) => config.largeRequestMaxBytes !== undefined,
  );
  expect(limited.length).toBeGreaterThan(0);
  for (const { watchBatch, dialect } of limited.flatMap(({ clients }) => clients))
    expect(watchBatch ?? dialect?.watchesPerPacket).toBeDefined();
});
