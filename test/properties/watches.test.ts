/** A short run of the property of watches.ts. */
import * as fc from "fast-check";
import { test } from "vitest";
import { watchesKeepTheirSemantics } from "./watches.ts";

test("watches keep ZooKeeper's ordering and delivery guarantees in a few simulated runs", async () => {
  await fc.assert(watchesKeepTheirSemantics(), { seed: 1, numRuns: 3 });
});
