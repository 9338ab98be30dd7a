/**
 * The two sizes of the tests. `.ci/full` sets CI_FULL=1, and runs all cases. Everything else runs a sample of the cases
 * that take long, and at least one test of each file.
 */
import { test } from "vitest";

const setting = process.env["CI_FULL"] || "0";
if (setting !== "0" && setting !== "1") throw new Error(`CI_FULL is "${setting}"; write 1 or 0`);
const IS_FULL = setting === "1";

/** A count, or any other value that depends on the size. */
export const sized = <T>(short: T, full: T): T => (IS_FULL ? full : short);

/** All cases at the full size, and otherwise the first and, with a `step`, every `step`th after it. */
export const sample = <T>(cases: readonly T[], step = Infinity): T[] =>
  cases.filter((_, i) => IS_FULL || i % step === 0);

/** Rows of a table that only the full size has: `[first, ...fullOnly(second, third)]`. */
export const fullOnly = <const T>(...rows: T[]): T[] => sized([], rows);

/** A test that only the full size has. */
export const fullTest = test.runIf(IS_FULL);
