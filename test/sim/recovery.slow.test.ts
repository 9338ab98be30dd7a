/** What a member keeps, and what it tells the operator, in simulated ensembles. */
import { expect, test } from "vitest";
import { findScenario } from "../../scenarios/catalogue.ts";
import { createdIn, keptFiles } from "../../sim/run/procedures/files.ts";
import { runWithLog } from "../support/simulated.ts";

const scenarioOf = (name: string) => findScenario(name)!.scenario;

test("a leader that returns by SNAP keeps only the write that it had in flight", () => {
  const given = scenarioOf("log-ahead-of-memory");
  const { violation, world } = runWithLog({ ...given, ensemble: { ...given.ensemble, forceSnapshotSync: true } });
  const sets = [...keptFiles(world.host("server3").disk)];
  expect(violation).toBeUndefined();
  expect(sets.map(([name, files]) => [name.split("-")[0], files.length, createdIn(files)])).toEqual([
    ["truncated", 1, ["/alone"]],
  ]);
});

test("a member that has waited long knows within a second that the other ensemble has data", () => {
  const given = scenarioOf("only-copy-meets-empty-ensemble");
  const [servers, others] = [["server1"], ["server2", "server3"]];
  const steps = [
    ...given.procedure!.steps.slice(0, given.procedure!.steps.findIndex(({ op }) => op === "empty") + 1),
    { op: "start", servers: others },
    { op: "awaitLeader", servers: others },
    { op: "start", servers },
    { op: "write", servers: others, count: 1, after: 30_000 },
    { op: "awaitReason", servers, after: 1000 },
  ] as const;
  const { world } = runWithLog({ ...given, calmAt: 60_000, procedure: { kind: "old-member", steps } });
  const { reason } = Reflect.get(world.host("server1").actor!, "waiting");
  expect(reason).toMatch(/Server 1 has data up to .*Server [23] has data up to/);
});
