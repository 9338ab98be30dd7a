/** The runs with an election, and the bugs of bench/search/bugs.json that they are there for. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { drawElection } from "../../../sim/explore/draw-election.ts";
import { readScenario, runScenario, writeScenario } from "../../../sim/index.ts";
import { expectToCatch } from "../../support/ties/ties.ts";

const read = (file) => readFileSync(new URL(file, import.meta.url), "utf8");
const BUGS = JSON.parse(read("../../../bench/search/bugs.json"));
const VIOLATED = {
  "hold-takes-whole-lease": "S2",
  "held-write-not-matched": "C7",
  "held-sync-closes-connection": "L13",
  "held-output-not-discarded": "S2",
  "hold-released-in-same-epoch": "C7",
  "abandoned-connection-held": "C2",
};

test("runs with an election are valid files, pass, and keep or truncate held connections", () => {
  const marks = new Set();
  for (let seed = 1; seed <= 12; seed++) {
    const { scenario } = drawElection(seed, {});
    expect(readScenario(writeScenario(scenario))).toEqual(scenario);
    const report = runScenario(scenario);
    expect(report.violation).toBeUndefined();
    for (const mark of report.marks.keys()) marks.add(mark);
  }
  expect([...marks]).toEqual(expect.arrayContaining(["connections kept", "submitted again", "TRUNC"]));
});

test("each planted bug of a hold violates its invariant in a shrunk run of the search", () =>
  expectToCatch(
    Object.entries(VIOLATED).map(([name, violates]) => ({
      name,
      text: read(`fixtures/holds/${name}.json`),
      bug: { violates, edits: BUGS.find((bug) => bug.name === name).edits },
    })),
  ));
