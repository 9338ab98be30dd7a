/** The property of linearizable-operations.ts holds in a short run, and fails with planted bugs. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { MutantName } from "../../core/mutants.ts";
import { operationsAreLinearizable } from "./linearizable-operations.ts";

test("writes and reads after a sync are linearizable in a few simulated runs", () => {
  fc.assert(operationsAreLinearizable(), { seed: 1, numRuns: 3 });
});

test.each<MutantName>(["version-not-checked", "sequence-reused"])(
  "the linearizability check fails with the planted bug %s",
  (bug) => {
    const { errorInstance } = fc.check(operationsAreLinearizable(bug), { seed: 1, numRuns: 200, endOnFailure: true });
    expect(errorInstance).toMatchObject({ actual: "violation", expected: "linearizable" });
  },
);
