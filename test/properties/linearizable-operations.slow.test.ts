/** The property of linearizable-operations.ts holds in generated runs, and fails with planted bugs of `sync`. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { check } from "../support/run-details.ts";
import { operationsAreLinearizable } from "./linearizable-operations.ts";

test("writes and reads after a sync are linearizable in randomly generated simulated runs", async () => {
  await fc.assert(operationsAreLinearizable(), { seed: 1, numRuns: 25 });
});

test.each(["sync-is-local", "sync-not-confirmed"] as const)(
  "a read is not linearizable with the planted bug %s",
  async (bug) => {
    const { errorInstance } = await check(operationsAreLinearizable(bug), {
      seed: 1,
      numRuns: 200,
      endOnFailure: true,
    });
    expect(errorInstance).toMatchObject({ actual: "violation", expected: "linearizable" });
  },
);
