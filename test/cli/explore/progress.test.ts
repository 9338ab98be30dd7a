import { expect, test } from "vitest";
import { formatRate } from "../../../cli/explore/progress.ts";

test("a low rate keeps two digits", () => {
  expect([0, 0.0417, 0.4, 2.54, 9.99, 1234.5].map(formatRate)).toEqual(["0", "0.042", "0.4", "2.5", "10", "1,235"]);
});
