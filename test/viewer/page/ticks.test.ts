import { expect, test } from "vitest";
import { roundestBetween } from "../../../viewer/page/ticks.ts";

test.each([
  [-3, 7, 0],
  [87_143, 112_538, 100_000],
  [141_052, 147_000, 145_000],
  [1234, 1234.5, 1234],
])("the tick between %d and %d is at %d", (low, high, tick) => {
  expect(roundestBetween(low, high)).toBe(tick);
});
