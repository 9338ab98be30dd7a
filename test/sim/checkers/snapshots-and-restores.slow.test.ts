import { expect, test } from "vitest";
import { Snapshots } from "../../../core/server/snapshots.ts";
import { Restore } from "../../../core/zab/restore.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { RESTORES } from "../../../scenarios/restores.ts";
import { scenario } from "../../../sim/index.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";

test("F3: a server takes no snapshot when one is due", () => {
  const steps = Array.from({ length: 30 }, (_, i) => ({ at: 300 + 5 * i, op: "create", path: `/n${i}` }));
  const given = scenario({ config: { snapCount: 10 }, clients: [clientAt("server1", steps)], phases: ["service"] });
  expect(violationWith(returning(Snapshots, "take"), given)?.invariant).toBe("F3");
});

const scenarioOf = (name) => RESTORES.find((one) => one.scenario.name === name).scenario;

test("B1: a restore that took effect is answered as failed", () => {
  const plant = around(Restore, "end", (end, _restore, cx) => end(cx, { kind: "failed", reason: "no leader" }));
  expect(violationWith(plant, scenarioOf("restore-at-a-follower"))?.invariant).toBe("B1");
});

test("B1: a restore that the other servers never got is answered as done", () => {
  const given = scenarioOf("restore-returns-too-late");
  const faults = given.faults.filter(({ fault }) => fault.kind !== "crash");
  const plant = around(Restore, "end", (end, _restore, cx) => end(cx, { kind: "restored", zxid: 1 }));
  expect(violationWith(plant, { ...given, faults })?.invariant).toBe("B1");
});
