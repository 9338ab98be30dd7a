import { afterEach, expect, test, vi } from "vitest";
import { DataTree } from "../../../core/tree/data-tree.ts";
import { runScenario, scenario } from "../../../sim/index.ts";

afterEach(() => void vi.restoreAllMocks());

test.each([
  ["ephemeralCount", "ephemerals_count"],
  ["approximateDataSize", "approximate_data_size"],
] as const)("a wrong tree metric %s is reported (D6)", (getter, metric) => {
  const given = scenario({ clients: [{ steps: [{ at: 100, op: "create", path: "/grüße", data: "x" }] }] });
  expect(runScenario(given, { brief: true }).violation).toBeUndefined();
  vi.spyOn(DataTree.prototype, getter, "get").mockReturnValue(7);
  expect(runScenario(given, { brief: true }).violation?.what).toContain(`${metric} is 7, not`);
});
