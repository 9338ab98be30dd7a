/** The property of watches.ts holds in generated runs, and fails with planted bugs. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { check } from "../support/run-details.ts";
import type { MutantName } from "../../core/mutants.ts";
import { watchesKeepTheirSemantics } from "./watches.ts";

test("watches keep ZooKeeper's ordering and delivery guarantees in simulated runs", async () => {
  await fc.assert(watchesKeepTheirSemantics(), { seed: 1, numRuns: 25 });
});

test.each<[MutantName, RegExp]>([
  ["persistent-used-up", /^W2$/], // events precede data
  ["missed-changes-untold", /^W5$/], // watches survive reconnects
  ["watch-not-removed", /^W(7|10)$/], // watch removal; no spurious events
  ["one-shot-stays", /^W10$/],
])("the watch checks fail with the planted bug %s", async (bug, invariant) => {
  const { errorInstance } = await check(watchesKeepTheirSemantics(bug), { seed: 1, numRuns: 200, endOnFailure: true });
  expect(errorInstance).toMatchObject({ actual: { invariant: expect.stringMatching(invariant) } });
});
