/** Whatever clients send and whatever fails, their writes take effect one at a time, each between its request and its reply. */
import * as fc from "fast-check";
import { expect } from "vitest";
import { findOrder, zookeeper } from "../../check/index.ts";
import type { MutantName } from "../../core/mutants.ts";
import { writesOf } from "../../sim/checkers/history/linearizable.ts";
import type { Scenario } from "../../sim/index.ts";
import { scenarios } from "../../testing/fast-check.ts";
import { runWithHistory } from "../support/simulated.ts";

const writers = scenarios({ ops: ["create", "setData", "delete", "multi", "reconnect"] });

export function writesAreLinearizable(...bugs: MutantName[]): fc.IProperty<[Scenario]> {
  return fc.property(writers, (scenario) => {
    const { history, violation } = runWithHistory(scenario, { mutants: new Set(bugs), brief: true });
    // The check uses only what clients saw: requests, replies and their times.
    expect(findOrder(writesOf(history)!, zookeeper).kind).toBe("linearizable");
    // A violation of any other invariant would have ended the run early.
    expect(violation).toBeUndefined();
  });
}
