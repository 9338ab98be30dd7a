/** The property of linearizable-writes.ts holds in generated runs. */
import * as fc from "fast-check";
import { test } from "vitest";
import { writesAreLinearizable } from "./linearizable-writes.ts";

test("writes are linearizable in randomly generated simulated runs", () => {
  fc.assert(writesAreLinearizable(), { seed: 1, numRuns: 25 });
});
