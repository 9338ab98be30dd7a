/** server3 applied 2:2 after 1:2, others after 2:1. */
import { expect, test } from "vitest";
import { runScenario, scenario } from "../../../sim/index.ts";

const SCENARIO = scenario({
  name: "i6-crowded",
  about: "Breaks I6 with diff-when-absent.",
  clients: [
    {
      steps: [
        { at: 100, op: "reconnect", to: "server3" },
        { at: 200, op: "create", path: "/a" },
      ],
    },
  ],
  faults: [
    {
      when: { at: 200 },
      fault: { kind: "partition", groups: [["server3"], ["server1", "server2"]], oneWay: false, lasts: 1000 },
    },
  ],
});

test("All servers apply the same transactions in the same order", () => {
  expect(runScenario(SCENARIO).violation).toBeUndefined();
});

test("I6 is violated with diff-when-absent", () => {
  expect(runScenario(SCENARIO, { mutants: new Set(["diff-when-absent"]) }).violation?.invariant).toBe("I6");
});
