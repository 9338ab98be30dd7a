import { expect, test } from "vitest";
import type { Scenario } from "../../../sim/index.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import type { Step } from "../../../sim/workload/steps.ts";

test("slow, rate-limited cleanup of many empty containers is not reported as a violation", () => {
  const steps = Array.from({ length: 28 }, (_, i): Step[] => [
    { at: 2500, op: "create", path: `/c${i}`, mode: "container" },
    { at: 2500, op: "create", path: `/c${i}/x` },
    { at: 2500, op: "delete", path: `/c${i}/x` },
  ]).flat();
  const config = { containerCheckInterval: 1000, containerMaxPerMinute: 60 };
  const report = runScenario(scenario({ clients: [{ steps }], config }));
  expect(report.violation).toBeUndefined();
  // The run is over before the last of them is due.
  expect(report.premises.get("removal by servers")).toBeLessThan(28);
});

test("the check of container cleanup honours containerCheckInterval and containerMaxNeverUsedInterval", () => {
  const steps: Step[] = [
    { at: 400, op: "create", path: "/used", mode: "container" },
    { at: 500, op: "create", path: "/used/x" },
    { at: 600, op: "delete", path: "/used/x" },
    { at: 700, op: "create", path: "/unused", mode: "container" },
  ];
  const removed = (config: Scenario["config"]): number | undefined => {
    const { violation, premises } = runScenario(scenario({ clients: [{ steps }], config }));
    expect(violation).toBeUndefined();
    return premises.get("removal by servers");
  };
  expect(removed({ containerCheckInterval: 0 })).toBe(0);
  expect(removed({ containerCheckInterval: 300 })).toBe(1);
  expect(removed({ containerCheckInterval: 300, containerMaxNeverUsedInterval: 1000 })).toBe(2);
});

test.each([
  [{ mode: "persistentWithTtl", ttl: 2000 }, /^expired TTL node \/a .* was not removed/],
  [{ mode: "persistentWithTtl", ttl: 600_000 }, /^none$/],
  [{ mode: "container" }, /^container \/a .* was not removed/],
] as const)("a leader that skips cleanup is reported once %j is overdue", (node, expected) => {
  const config = { containerCheckInterval: 300, containerMaxNeverUsedInterval: 1000, extendedTypesEnabled: true };
  const given = scenario({ clients: [{ steps: [{ at: 400, op: "create", path: "/a", ...node }] }], config });
  expect(runScenario(given).violation).toBeUndefined();
  expect(runScenario(given, { mutants: new Set(["reaper-rests"]) }).violation?.what ?? "none").toMatch(expected);
});
