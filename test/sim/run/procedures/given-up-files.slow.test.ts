/** What an accepted loss gives up is set aside, where no purge removes it. */
import { expect, test } from "vitest";
import { HISTORY_SET_ASIDE } from "../../../../core/storage/rewrite/set-aside.ts";
import type { Scenario } from "../../../../sim/index.ts";
import { scenario } from "../../../../sim/index.ts";
import type { ProcedureStep } from "../../../../sim/scenario/procedure.ts";
import { runWithLog } from "../../../support/simulated.ts";

const ALL = ["server1", "server2", "server3"];
const on = (...ids: number[]) => ({ servers: ids.map((id) => `server${id}`) });
const SERVED: ProcedureStep[] = [
  { op: "configure", servers: ALL, members: ALL },
  { op: "start", servers: ALL },
  { op: "awaitLeader", servers: ALL },
  { op: "write", servers: ALL, count: 4 },
  { op: "awaitLeader", servers: ALL },
  { op: "stop", servers: ALL },
];

/** The second member is emptied, and goes on with `id`. */
const lossBeside = (id: number): ProcedureStep[] => [
  { op: "empty", ...on(2) },
  { op: "start", ...on(id, 2) },
  { op: "awaitLeader", ...on(id, 2), acceptLoss: true },
];

/** The logs that `host` no longer reads, without the times in their names, and the fields that it logged about them. */
function keptBy(host: string, steps: ProcedureStep[], more: Partial<Scenario> = {}) {
  const given = scenario({ oneVolume: false, procedure: { kind: "test", steps }, ...more });
  const { violation, world, log } = runWithLog(given);
  expect(violation).toBeUndefined();
  const logged = log
    .filter((line) => line.host === host && line.message === HISTORY_SET_ASIDE)
    .map(({ fields }) => fields);
  const names = world.host(host).disk.names();
  const logs = names.filter((name) => /(set-aside.*\/|-)log\./.test(name));
  return { logs: logs.map((name) => name.replace(/[.-]\d{10,}/g, "")), logged };
}

test.each([1, 3])("an empty start sets the unreadable history of server %i aside, whichever member leads", (id) => {
  const steps: ProcedureStep[] = [
    ...SERVED,
    { op: "damage", ...on(id) },
    { op: "empty", ...on(2, 4 - id) },
    { op: "start", servers: ALL },
    { op: "awaitLeader", servers: ALL, acceptLoss: true },
  ];
  const { logs, logged } = keptBy(`server${id}`, steps);
  expect([logs, logged.length]).toEqual([["log/set-aside/version-2/log.100000001"], 1]);
  for (const emptied of on(2, 4 - id).servers) expect(keptBy(emptied, steps)).toEqual({ logs: [], logged: [] });
});

test("a damaged member sets its files aside if a second accepted loss has used its epoch again", () => {
  const steps: ProcedureStep[] = [
    ...SERVED,
    ...[1, 3].flatMap((id): ProcedureStep[] => [
      ...lossBeside(id),
      { op: "write", ...on(id), count: 3 },
      { op: "stop", ...on(id, 2) },
    ]),
    { op: "damage", ...on(1) },
    { op: "start", ...on(2, 3) },
    { op: "awaitLeader", ...on(2, 3) },
    { op: "start", ...on(1) },
    { op: "awaitLeader", servers: ALL },
  ];
  const { logs } = keptBy("server1", steps);
  expect(new Set(logs.map((name) => name.replace(/[^/]*$/, "")))).toEqual(new Set(["log/set-aside/version-2/"]));
});

test("the log names no directory on a volume that had nothing to set aside", () => {
  const steps: ProcedureStep[] = [
    ...SERVED,
    { op: "backup", ...on(1) },
    { op: "restore", ...on(1), part: "snapshot" },
    { op: "damage", ...on(1) },
    { op: "empty", ...on(2, 3) },
    { op: "start", ...on(2, 3) },
    { op: "awaitLeader", ...on(2, 3) },
    { op: "start", ...on(1) },
    { op: "awaitLeader", servers: ALL },
  ];
  expect(keptBy("server1", steps).logged).toEqual([{ dataDir: expect.stringContaining("set-aside.") }]);
});

test("the files that an interrupted repair has kept are set aside if a loss is accepted meanwhile", () => {
  const steps: ProcedureStep[] = [
    ...SERVED.slice(0, -1),
    { op: "stop", ...on(1) },
    { op: "damage", ...on(1) },
    { op: "start", ...on(1) },
    { op: "stop", ...on(2, 3), after: 3000 },
    ...lossBeside(3),
    { op: "awaitLeader", servers: ALL, at: 21_000 },
  ];
  const when = { host: "server1", disk: "rename", name: "snapshot.100000005.tmp", nth: 1 } as const;
  const faults = [{ when, fault: { kind: "crash", host: "server1", seed: 0, down: 20_000 } as const }];
  const { logs } = keptBy("server1", steps, { faults, calmAt: 60_000 });
  expect(logs).toEqual(["log/set-aside/version-2/damaged-log.100000001"]);
});
