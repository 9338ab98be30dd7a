/** Checks the arguments of `torture`, whose result for a pass is the same as for no test at all. */
import { warnOnce } from "../core/base/warnings.ts";
import { failingOn } from "../testing/properties/properties.ts";
import type { ModePlan, ModeTest } from "./mode.ts";

/** Throws a TypeError unless the seeds are a range. An empty range, as of a shard, gets a warning. */
export function validateSeeds(first: number, count: number): void {
  if (first < first + count) return;
  if (!Number.isFinite(first) || !Number.isFinite(count))
    throw new TypeError(
      `torture: expected seeds such as { first: 1, count: 20 }, but first is ${first} and count is ${count}`,
    );
  warnOnce(`torture runs no seed, because count is ${count}.`);
}

export function warnOfMissingPlan(plan: ModePlan | undefined): void {
  if (plan === undefined)
    warnOnce("The mode has no plan, so its test runs with other faults. Pass an element of MODES.");
}

/** The test, which now also fails if it returns false, or only returns the test that was meant. */
export function checkedTest(test: ModeTest): ModeTest {
  const judged = failingOn((result) => result === false, test);
  return (world) => {
    const result = judged(world, undefined);
    if (typeof result === "function" && world.clients.length === 0)
      throw new TypeError(
        "the test only returned a function; pass the result of mode.naive(adapter) or mode.careful(adapter)",
      );
    return result;
  };
}
