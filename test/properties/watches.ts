/**
 * Whatever clients send and whatever fails, a watch reports each change that it covers, once, before any reply that shows the
 * change, and across reconnects. The simulator compares every event with sim/model/watch-model.ts.
 */
import * as fc from "fast-check";
import { expect } from "vitest";
import type { MutantName } from "../../core/mutants.ts";
import type { Scenario } from "../../sim/index.ts";
import { runScenario } from "../../sim/index.ts";
import { scenarios } from "../../testing/fast-check.ts";

const watchers = scenarios({
  ops: ["create", "setData", "delete", "exists", "getData", "getChildren", "addWatch", "removeWatches", "reconnect"],
});

export function watchesKeepTheirSemantics(...bugs: MutantName[]): fc.IProperty<[Scenario]> {
  return fc.property(watchers, (scenario) => {
    expect(runScenario(scenario, { mutants: new Set(bugs), brief: true }).violation).toBeUndefined();
  });
}
