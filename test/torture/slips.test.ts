/** `torture` resolves with undefined for a pass, so it must not do so in silence if it has tested nothing. */
import { expect, test } from "vitest";
import { MODES, torture, VIVARIUM } from "../../torture/index.ts";
import { warningsOf } from "../support/warnings.ts";

const [mode] = MODES;
const naive = mode.naive(VIVARIUM);
const ONE = { first: 1, count: 1 };

test.each([20, { count: 20 }, { first: 1, runs: 20 }, { first: 1, count: NaN }])("the seeds %o are refused", (seeds) =>
  expect(torture(mode, naive, seeds)).rejects.toThrow("expected seeds"),
);

test("a test that only returns the real test fails", async () => {
  expect((await torture(mode, mode.naive, ONE))?.violation.what).toContain("only returned a function");
});

test("a test that returns false fails", async () => {
  expect((await torture(mode, () => false, ONE))?.violation.what).toContain("returned false");
});

test.each([
  ["runs no seed", () => torture(mode, naive, { first: 1, count: 0 })],
  ["element of MODES", () => torture(mode.number, () => {}, ONE)],
  ['Did you mean "lock"?', () => mode.careful({ ...VIVARIUM, recipes: { locks: VIVARIUM.recipes.lock } })],
])("a warning says: %s", async (text, slip) => {
  expect(await warningsOf(slip)).toEqual([expect.stringContaining(text)]);
});

test("a misspelled target is refused", () =>
  expect(torture(mode, naive, { ...ONE, traget: "apache" })).rejects.toThrow('Did you mean "target"?'));
