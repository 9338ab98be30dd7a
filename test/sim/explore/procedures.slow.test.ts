/** A default campaign runs every procedure with faults, and finds the planted bugs that need one or a busy client. */
import { expect, test } from "vitest";
import type { MutantName } from "../../../core/mutants.ts";
import { exploreSeed, scenarioOf } from "../../../sim/explore/explore-seed.ts";
import { PROCEDURES } from "../../../sim/explore/procedures.ts";
import { SeedSearch } from "../../../sim/explore/search-seed.ts";
import { FAST_DISK } from "../../../sim/world/disk/disk.ts";
import { readScenario, runScenario, scenario, writeScenario } from "../../../sim/index.ts";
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

test("no fault is placed in a setup that a slow disk makes late", () => {
  const servers = ["server1", "server2", "server3"];
  const steps = [
    { op: "configure", servers, members: servers },
    { op: "start", servers },
    { op: "awaitLeader", servers },
    { op: "write", servers, count: 2 },
    { op: "kill", servers: ["server1"], at: 1 },
    { op: "start", servers: ["server1"] },
    { op: "awaitLeader", servers },
  ];
  const disk = { ...FAST_DISK, sync: [10_000, 10_000] };
  const given = scenario({ disk, procedure: { kind: "restart", steps }, calmAt: 60_000 });
  const setUp = runScenario({ ...given, procedure: { kind: "setup", steps: steps.slice(0, 4) } }).lasted;
  const search = new SeedSearch(given, { from: 1, events: 4000, only: ["pause"] });
  search.run();
  const struck = search.reports.flatMap(({ account }) => account.faults.flatMap(({ struckAt }) => struckAt ?? []));
  expect(struck.length).toBeGreaterThan(2);
  expect(Math.min(...struck)).toBeGreaterThanOrEqual(setUp);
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
