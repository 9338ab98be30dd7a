/** A default campaign runs every procedure with faults, and finds the planted bugs that need one or a busy client. */
import { expect, test } from "vitest";
import type { MutantName } from "../../../core/mutants.ts";
import { exploreSeed, scenarioOf } from "../../../sim/explore/explore-seed.ts";
import { PROCEDURES } from "../../../sim/explore/procedures.ts";
import { readScenario, writeScenario } from "../../../sim/index.ts";
import { sample, sized } from "../../support/size.ts";

const SEEDS_EACH = sized(1, 3);
const DRAWN = Array.from({ length: 1500 }, (_, i) => scenarioOf(i + 1, {}));

test("about one seed in eight generates an operator procedure, and each is a valid scenario file", () => {
  const procedures = DRAWN.filter(({ procedure }) => procedure !== undefined);
  expect(procedures.length / DRAWN.length).toBeCloseTo(1 / 8, 1);
  for (const one of procedures) expect(readScenario(writeScenario(one))).toEqual(one);
});

test.each(sample(Object.keys(PROCEDURES), 3))("the operator procedure %s is safe under faults", (kind) => {
  const own = DRAWN.filter(({ procedure }) => procedure?.kind === kind).slice(0, SEEDS_EACH);
  const outcomes = own.map(({ seed }) => exploreSeed(seed, {}));
  expect(outcomes.map(({ violation }) => violation)).toEqual(Array.from({ length: SEEDS_EACH }));
  expect(outcomes.some(({ triggered }) => triggered.struck > 0)).toBe(true);
});

test.each<[MutantName, string]>([
  ["disk-batch-dropped", "DIFF from disk under"],
  ["snap-fuzziness-unrecorded", "SNAP under"],
  ["other-history-deleted", '"old-member"'],
  ["other-history-mixed", '"old-member"'],
  ["copied-config-counts", '"clone"'],
])("generated operator procedures find the planted bug %s", (mutant, about) => {
  const own = DRAWN.filter((one) => one.about.includes(about));
  expect(own.some(({ seed }) => exploreSeed(seed, { mutant }).violation !== undefined)).toBe(true);
});
