/** Drawn scenarios: the core keeps its promises in them, and a core with a bug put back does not. */
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import type { MutantName } from "../../../core/mutants.ts";
import type { ScheduledFault } from "../../../sim/index.ts";
import {
  drawScenario,
  findDivergence,
  formatDivergence,
  runScenario,
  scenario,
  formatFault,
} from "../../../sim/index.ts";
import { drawElection } from "../../../sim/explore/draw-election.ts";
import { withRemovals } from "../../../sim/explore/draw-removals.ts";
import { crashAt } from "../../../sim/faults/records.ts";
import { sized } from "../../support/size.ts";

const SEEDS = sized(10, 25);

test("random fault schedules violate no invariant", () => {
  const premises = new Map<string, number>();
  for (let seed = 1; seed <= SEEDS + 3; seed++) {
    // `drawScenario` removes no files.
    const scenario = seed > SEEDS ? withRemovals(drawScenario(seed), new Prng(seed), undefined) : drawScenario(seed);
    const report = runScenario(scenario);
    const { violation } = report;
    if (violation !== undefined) {
      expect.fail(
        [`seed ${seed}: ${violation.invariant}, ${violation.what}`, ...scenario.faults.map(formatFault)].join("\n"),
      );
    }
    for (const [name, count] of report.premises) premises.set(name, (premises.get(name) ?? 0) + count);
  }
  // Only the runs with an election have stray servers.
  const isStray = ({ fault }) => fault.kind === "stray";
  const elections = Array.from({ length: 10 }, (_, i) => drawElection(i + 1, {}).scenario);
  const withStray = runScenario(elections.find(({ faults }) => faults.some(isStray)));
  expect(withStray.violation).toBeUndefined();
  premises.set("Q4", withStray.premises.get("Q4"));
  // What never happened has not been checked.
  // Few seeds have probes: generators.slow.test.ts and features.slow.test.ts cover those.
  premises.delete("P1");
  for (const [name, count] of premises) expect(count, name).toBeGreaterThan(0);
  const checked = [...premises.keys()].flatMap((name) => name.split(" "));
  expect(checked).toEqual(expect.arrayContaining("I1 I3 I4 I6 I7 I9 Q1 D1 D2 D3 D4 D6".split(" ")));
});

test.each([4, 7])("an unusual ensemble of %i voters elects a leader after any faults, and keeps it", (servers) => {
  for (let seed = 1; seed <= sized(3, 8); seed++) {
    expect(runScenario(drawScenario(seed, { servers })).violation, `seed ${seed}`).toBeUndefined();
  }
});

test("starting the zxid counter above zero causes no false violation", () => {
  const ensemble = {
    localSessionsEnabled: true,
    localSessionsUpgradingEnabled: true,
    initialCounter: 1_000_000_000,
  };
  const clients = [{ steps: [{ at: 300, op: "getChildren2", path: "/" } as const] }];
  const crash = (at: number, host: string, down: number): ScheduledFault => crashAt(at, host, { down });
  for (const faults of [[], [crash(0, "server3", 2000), crash(100, "server1", 100)]]) {
    expect(runScenario(scenario({ name: "first-epoch", ensemble, clients, faults })).violation).toBeUndefined();
  }
});

const FOUND_WITHIN: readonly (readonly [mutant: MutantName, seeds: number])[] = [
  ["commit-without-quorum", 5],
  ["epoch-in-memory-first", 5],
  ["diff-when-absent", 60],
];
test.each(FOUND_WITHIN)("the planted bug %s is found within %d seeds", (mutant, seeds) => {
  const mutants = new Set([mutant]);
  let seed = 1;
  while (seed <= seeds && runScenario(drawScenario(seed), { mutants }).violation === undefined) seed++;
  expect(seed).toBeLessThanOrEqual(seeds);
});

test("the same seed gives the same run, event by event", () => {
  const found = findDivergence(
    (attach) => void runScenario(drawScenario(2), { attach: (world) => attach(world.trace) }),
  );
  expect(found === undefined ? "" : formatDivergence(found)).toBe("");
});
