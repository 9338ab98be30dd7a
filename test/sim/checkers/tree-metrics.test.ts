import { expect, test, vi } from "vitest";
import { DataTree } from "../../../core/tree/data-tree.ts";
import { scenario } from "../../../sim/index.ts";
import { violationWith } from "../../support/planted-bugs.ts";

test.each([
  ["ephemeralCount", "ephemerals_count"],
  ["approximateDataSize", "approximate_data_size"],
] as const)("a wrong tree metric %s is reported (D6)", (getter, metric) => {
  const given = scenario({ clients: [{ steps: [{ at: 100, op: "create", path: "/grüße", data: "x" }] }] });
  const plant = () => vi.spyOn(DataTree.prototype, getter, "get").mockReturnValue(7);
  expect(violationWith(plant, given, { brief: true })?.what).toContain(`${metric} is 7, not`);
});
