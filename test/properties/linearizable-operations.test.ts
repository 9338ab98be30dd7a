/** The property of linearizable-operations.ts holds in a short run, and fails with planted bugs. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { check } from "../support/run-details.ts";
import type { MutantName } from "../../core/mutants.ts";
import { operationsAreLinearizable } from "./linearizable-operations.ts";

test("writes and reads after a sync are linearizable in a few simulated runs", async () => {
  await fc.assert(operationsAreLinearizable(), { seed: 1, numRuns: 3 });
});

test.each<MutantName>(["version-not-checked", "sequence-reused"])(
  "the linearizability check fails with the planted bug %s",
  async (bug) => {
    const { errorInstance } = await check(operationsAreLinearizable(bug), {
      seed: 1,
      numRuns: 200,
      endOnFailure: true,
    });
    expect(errorInstance).toMatchObject({ actual: "violation", expected: "linearizable" });
  },
);
