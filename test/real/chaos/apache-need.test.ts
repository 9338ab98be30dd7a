/** What a report of `vivarium chaos` concludes from repeats with both targets. */
import { expect, test } from "vitest";
import { apacheNeedOf } from "../../../real/chaos/apache-need.ts";

const rate = (times, of) => ({ times, of });

test.each([
  [rate(10, 10), rate(1, 7), "no"],
  [rate(10, 10), rate(0, 10), "probably"],
  [rate(4, 10), rate(0, 10), "probably"],
  [rate(3, 3), rate(0, 3), "probably"],
  [rate(1000, 1000), rate(0, 1000), "probably"],
  [rate(3, 10), rate(0, 10), "unknown"],
  [rate(1, 1), rate(0, 1), "unknown"],
  [rate(10, 10), rate(0, 0), "unknown"],
  [rate(0, 10), undefined, "unknown"],
  [undefined, undefined, "unknown"],
])("with failures in %j of Apache's runs and %j of Vivarium's, the need is: %s", (apache, vivarium, answer) => {
  const need = apacheNeedOf(apache, vivarium, "COMMAND");
  expect([need.answer, need.text.endsWith("COMMAND")]).toEqual([answer, answer === "unknown"]);
});
