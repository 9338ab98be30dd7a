/** The runs under load, and the bugs of bench/search/bugs.json that they are there for. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { drawLoad } from "../../../sim/explore/draw-load.ts";
import { readScenario, runScenario, writeScenario } from "../../../sim/index.ts";
import { expectToCatch } from "../../support/ties/ties.ts";

const read = (file) => readFileSync(new URL(file, import.meta.url), "utf8");
const BUGS = JSON.parse(read("../../../bench/search/bugs.json"));
const VIOLATED = {
  "writes-admitted-without-room": "L12",
  "lagging-learner-is-dropped": "L11",
  "held-packet-overtakes-commits": "Z1",
  "leader-steps-down-for-busy-disk": "L11",
  "tree-bound-ignores-pending-growth": "data model",
};

test("runs under load are valid files", () => {
  for (let seed = 1; seed <= 40; seed++) {
    const { scenario } = drawLoad(seed, {}, seed % 5 === 0, seed % 2 === 0);
    expect(readScenario(writeScenario(scenario))).toEqual(scenario);
  }
});

test("an ensemble with only load is checked to its end, and passes", () => {
  for (let seed = 1; seed <= 6; seed++) {
    const { violation, uncheckedSteps = [] } = runScenario(drawLoad(seed, {}, false, true).scenario);
    expect([violation, uncheckedSteps.filter((line) => line.includes("L11"))]).toEqual([undefined, []]);
  }
});

test("each planted bug of load violates its invariant in a shrunk run of the search", () =>
  expectToCatch(
    Object.entries(VIOLATED).map(([name, violates]) => ({
      name,
      text: read(`fixtures/load/${name}.json`),
      bug: { violates, edits: BUGS.find((bug) => bug.name === name).edits },
    })),
  ));
