/**
 * Whatever clients send and whatever fails, a watch reports each change that it covers, once, before any reply that shows the
 * change, and across reconnects. The simulator compares every event with sim/model/watch-model.ts.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { MutantName } from "../../core/mutants.ts";
import type { Scenario } from "../../sim/index.ts";
import { runScenario } from "../../sim/index.ts";
import { scenarios } from "../../testing/fast-check.ts";

const watchers = scenarios({
  ops: ["create", "setData", "delete", "exists", "getData", "getChildren", "addWatch", "removeWatches", "reconnect"],
});

function watchesKeepTheirSemantics(...bugs: MutantName[]): fc.IProperty<[Scenario]> {
  return fc.property(watchers, (scenario) => {
    expect(runScenario(scenario, { mutants: new Set(bugs), brief: true }).violation).toBeUndefined();
  });
}

test("watches keep ZooKeeper's ordering and delivery guarantees in simulated runs", { timeout: 120_000 }, () => {
  fc.assert(watchesKeepTheirSemantics(), { seed: 1, numRuns: 25 });
});

test.each<[MutantName, RegExp]>([
  ["persistent-used-up", /^W2$/], // events precede data
  ["missed-changes-untold", /^W5$/], // watches survive reconnects
  ["watch-not-removed", /^W(7|10)$/], // watch removal; no spurious events
  ["one-shot-stays", /^W10$/],
])("the watch checks fail with the planted bug %s", (bug, invariant) => {
  const { errorInstance } = fc.check(watchesKeepTheirSemantics(bug), { seed: 1, numRuns: 200, endOnFailure: true });
  expect(errorInstance).toMatchObject({ actual: { invariant: expect.stringMatching(invariant) } });
});
