/**
 * Whatever clients send and whatever fails, their operations take effect one at a time: a write between its request and
 * its reply, and a read between the preceding `sync` and its own reply.
 */
import * as fc from "fast-check";
import { expect } from "vitest";
import { findOrder, zookeeper } from "../../check/index.ts";
import type { MutantName } from "../../core/mutants.ts";
import { writesAndSyncedReadsOf } from "../../sim/checkers/history/linearizable.ts";
import type { Scenario } from "../../sim/index.ts";
import { scenarios } from "../../testing/fast-check.ts";
import { runWithHistory } from "../support/simulated.ts";
import { isolations } from "./linearizable-isolations.ts";

const anyFaults = scenarios({
  ops: ["create", "setData", "delete", "multi", "reconnect", "sync", "getData", "exists", "getChildren"],
});

export function operationsAreLinearizable(...bugs: MutantName[]): fc.IProperty<[Scenario]> {
  return fc.property(fc.oneof({ arbitrary: anyFaults, weight: 2 }, isolations), (scenario) => {
    const { history, violation } = runWithHistory(scenario, { mutants: new Set(bugs), brief: true });
    // The check uses only what clients saw: requests, replies and their times.
    const { kind } = findOrder(writesAndSyncedReadsOf(history)!, zookeeper);
    // Another checker may end a run before a client sees the planted bug.
    fc.pre(bugs.length === 0 || kind === "violation" || violation === undefined);
    expect(kind).toBe("linearizable");
    // A violation of any other invariant would have ended the run early.
    expect(violation).toBeUndefined();
  });
}
