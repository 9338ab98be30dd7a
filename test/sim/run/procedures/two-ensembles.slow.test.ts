/** A member with data meets an ensemble that began empty. */
import { expect, onTestFinished, test, vi } from "vitest";
import { PeerRoleHost } from "../../../../core/server/peer/role-host.ts";
import { PeerElectionHost } from "../../../../core/server/peer/election-host.ts";
import { RecoveryCell } from "../../../../core/storage/member/recovery-events.ts";
import { PROCEDURES } from "../../../../scenarios/procedures.ts";
import { crashAt } from "../../../../sim/faults/records.ts";
import type { Scenario } from "../../../../sim/index.ts";
import { runScenario, scenario } from "../../../../sim/index.ts";
import type { ProcedureStep } from "../../../../sim/scenario/procedure.ts";
import { FileContents } from "../../../../sim/checkers/disk/file-contents.ts";
import { around, returning, violationWith } from "../../../support/planted-bugs.ts";
import { runWithLog } from "../../../support/simulated.ts";
import { sample } from "../../../support/size.ts";

const ALL = ["server1", "server2", "server3"];
const [OLD, OTHERS] = [ALL.slice(0, 1), ALL.slice(1)];
const RECONFIG = { reconfigEnabled: true, skipAcl: true };

function serve(servers: readonly string[], count: number): ProcedureStep[] {
  const writes: ProcedureStep[] = count === 0 ? [] : [{ op: "write", servers, count }];
  return [{ op: "start", servers }, { op: "awaitLeader", servers }, ...writes, { op: "awaitLeader", servers }];
}

/** The other two are emptied, and serve `written` new nodes. Then the first starts. */
function meeting(before: ProcedureStep[], written: number, keeps?: "oldest", more: Partial<Scenario> = {}): Scenario {
  const steps: ProcedureStep[] = [
    ...before,
    { op: "stop", servers: ALL },
    { op: "empty", servers: OTHERS },
    { op: "configure", servers: OTHERS, members: ALL },
    ...serve(OTHERS, written),
    { op: "start", servers: OLD },
    { op: "awaitReason", servers: ALL, after: 500 },
    { op: "awaitLeader", servers: ALL, ...(keeps && { keeps }) },
    { op: "stop", servers: ALL },
    ...serve(ALL, 1),
  ];
  return scenario({ voters: 4, procedure: { kind: "test", steps }, ...more });
}

function logOf(given: Scenario, reasons: string[] = []): string[] {
  const { violation, log } = runWithLog(given);
  expect(violation).toBeUndefined();
  for (const { message, fields } of log) if (/wait|choose/.test(message)) reasons.push(fields?.reason ?? "");
  return log.map(({ host, message }) => `${host} ${message}`);
}
const hostsThat = (lines: string[], said: string) =>
  [...new Set(lines.filter((line) => line.includes(said)).map((line) => line.split(" ")[0]!))].sort();

const PLAIN: ProcedureStep[] = [{ op: "configure", servers: ALL, members: ALL }, ...serve(ALL, 4)];
const HISTORIES: [string, ProcedureStep[]][] = [
  ["one epoch", PLAIN],
  ["a later epoch", [...PLAIN, { op: "stop", servers: ALL }, ...serve(ALL, 1)]],
  [
    "a standalone server's data",
    [
      { op: "configure", servers: OLD, members: OLD },
      ...serve(OLD, 4),
      { op: "stop", servers: OLD },
      { op: "configure", servers: ALL, members: ALL },
    ],
  ],
];

test.each(sample(HISTORIES))("a member with %s waits, all say so, and either side can be chosen", (_, before) => {
  for (const written of [0, 9]) {
    const older = logOf(meeting(before, written, "oldest"));
    expect(hostsThat(older, "two ensembles")).toEqual(ALL);
    expect(hostsThat(older, "set aside transactions")).toEqual(OTHERS);
    expect(hostsThat(logOf(meeting(before, written)), "set aside transactions")).toEqual(OLD);
  }
});

const CONFIGURATIONS: [string, ProcedureStep[]][] = [
  ["the leader's version", [{ op: "configure", servers: ALL, members: ALL, observers: ["server4"] }, ...serve(ALL, 4)]],
  [
    "a higher version",
    [
      { op: "configure", servers: OTHERS, members: OTHERS },
      ...serve(OTHERS, 2),
      { op: "configure", servers: OLD, members: ALL },
      ...serve(OLD, 1),
      { op: "reconfig", servers: ALL },
      { op: "awaitLeader", servers: ALL },
    ],
  ],
];

test.each(CONFIGURATIONS)(
  "a member that gives way drops a configuration with %s, also after a power loss",
  (_, before) => {
    const given = meeting(before, 2, undefined, { config: RECONFIG, calmAt: 60_000 });
    expect(hostsThat(logOf(given), "the leader's replaces it")).toEqual(OLD);
    const fault = { kind: "crash", host: "server1", power: "nothing", seed: 0, down: 5 } as const;
    for (const nth of sample(Array.from({ length: 30 }, (_each, i) => 14 + i))) {
      const faults = [{ when: { host: "server1", disk: "rename", name: "", nth } as const, fault }];
      expect(hostsThat(logOf({ ...given, faults }), "set aside transactions"), `rename ${nth}`).toEqual(OLD);
    }
  },
);

test("without the identity, the only copy is given up (H4)", () => {
  const withoutIdentity = around(PeerElectionHost, "report", (report) => {
    const { standing, ...rest } = report();
    const ensemble = { ...standing.ensemble, id: 0, beganEmpty: false, since: 0, spanIds: [] };
    return { ...rest, standing: { ...standing, ensemble } };
  });
  const plant = () => [withoutIdentity(), around(PeerRoleHost, "objectionTo", () => undefined)()];
  const { procedure } = meeting(PLAIN, 9, "oldest");
  const steps = procedure!.steps.filter(({ op }) => op !== "awaitReason");
  expect(violationWith(plant, scenario({ procedure: { kind: "test", steps } }))?.invariant).toBe("H4");
});

test.each([false, true])("emptied voters serve nothing beside an observer's data (unattended: %s)", (unattended) => {
  const members = [...ALL, "server4"];
  const steps: ProcedureStep[] = [
    { op: "configure", servers: members, members: ALL, observers: ["server4"] },
    ...serve(members, 4),
    { op: "stop", servers: ALL },
    { op: "empty", servers: ALL },
    // Without the setting, only a voter that hears the observer first is held back.
    ...ALL.map((server): ProcedureStep => ({ op: "start", servers: [server], after: unattended ? 0 : 3000 })),
    { op: "awaitReason", servers: ["server4"], after: 5000 },
  ];
  const given = scenario({
    voters: 4,
    ensemble: { recoverFromBestCopy: unattended },
    procedure: { kind: "test", steps },
  });
  if (unattended) expect(logOf(given).filter((line) => line.endsWith(" leading"))).toHaveLength(1);
  else expect(hostsThat(logOf(given), "set aside")).toEqual([]);
});

test("members that go back to their first zoo.cfg after a reconfig serve without the others", () => {
  const [added, all] = [
    ["server4", "server5"],
    [...ALL, "server4", "server5"],
  ];
  const steps: ProcedureStep[] = [
    ...PLAIN,
    { op: "configure", servers: added, members: all },
    ...serve(added.slice(0, 1), 0),
    ...serve(added.slice(1), 0),
    { op: "reconfig", servers: all },
    { op: "stop", servers: all, after: 100 },
    { op: "configure", servers: ALL, members: ALL },
    { op: "start", servers: OTHERS },
    { op: "awaitLeader", servers: OTHERS, keeps: "all" },
  ];
  const given = scenario({ voters: 5, config: RECONFIG, procedure: { kind: "test", steps } });
  expect(hostsThat(logOf(given), "those in the configuration files count")).toEqual(OTHERS);
});

test("a backup that is put on one member of a newer, empty ensemble waits, and can be chosen", () => {
  const steps: ProcedureStep[] = [
    ...PLAIN,
    { op: "backup", servers: OLD },
    { op: "stop", servers: ALL },
    { op: "empty", servers: ALL },
    ...serve(ALL, 0),
    { op: "stop", servers: OLD },
    { op: "restore", servers: OLD, part: "history" },
    { op: "start", servers: OLD },
    { op: "awaitLeader", servers: ALL, keeps: "oldest" },
  ];
  expect(hostsThat(logOf(scenario({ procedure: { kind: "test", steps } })), "set aside")).toEqual(OTHERS);
});

test.each([
  ["seeded", true],
  ["began empty", false],
])("an observer with old data joins an ensemble that %s, once the operator has chosen it if need be", (_, isSeeded) => {
  const members = [...ALL, "server4"];
  const seeding: ProcedureStep[] = [{ op: "restore", servers: ALL, part: "snapshot", from: "server1" }];
  const steps: ProcedureStep[] = [
    { op: "configure", servers: members, members: ALL, observers: ["server4"] },
    ...serve(members, 4),
    { op: "backup", servers: OLD },
    { op: "write", servers: members, count: 2 },
    { op: "stop", servers: members, after: 100 },
    { op: "empty", servers: ALL },
    ...(isSeeded ? seeding : []),
    ...serve(ALL, 2),
    { op: "start", servers: ["server4"] },
    { op: "awaitLeader", servers: members, after: 500 },
  ];
  const lines = logOf(scenario({ voters: 4, procedure: { kind: "test", steps } }));
  expect(hostsThat(lines, "set aside")).toEqual(["server4"]);
  expect(hostsThat(lines, "two ensembles").includes("server4")).toBe(!isSeeded);
});

test("recoverFromBestCopy does not start empty beside a member whose data cannot be read", () => {
  const steps: ProcedureStep[] = [
    ...PLAIN,
    { op: "stop", servers: ALL },
    { op: "damage", servers: OLD },
    { op: "empty", servers: OTHERS },
    { op: "start", servers: ALL },
    { op: "awaitReason", servers: ALL, after: 5000 },
    { op: "awaitLeader", servers: ALL, acceptLoss: true },
  ];
  const given = scenario({ ensemble: { recoverFromBestCopy: true }, procedure: { kind: "test", steps } });
  expect(hostsThat(logOf(given), "set aside")).toEqual(OLD);
});

/** The first member has a backup of epoch 4 without epoch files, and the others have their volumes of epoch 1. */
const NEWER_BACKUP: ProcedureStep[] = [
  ...PLAIN,
  { op: "stop", servers: ALL },
  { op: "backup", servers: OTHERS },
  ...[1, 2, 3].flatMap((count): ProcedureStep[] => [...serve(ALL, count), { op: "stop", servers: ALL }]),
  { op: "backup", servers: OLD },
  { op: "restore", servers: OLD, part: "history" },
  { op: "restore", servers: OTHERS, part: "directory" },
];

test("voters wait beside a backup of a later epoch, also with recoverFromBestCopy, until its member is emptied", () => {
  const steps: ProcedureStep[] = [
    ...NEWER_BACKUP,
    { op: "start", servers: OLD },
    { op: "start", servers: OTHERS, after: 100 },
    { op: "awaitReason", servers: ALL, after: 5000 },
    { op: "kill", servers: OLD },
    { op: "awaitReason", servers: OTHERS, after: 5000 },
    { op: "empty", servers: OLD },
    { op: "start", servers: OLD },
    { op: "awaitLeader", servers: ALL },
  ];
  const reasons: string[] = [];
  const given = scenario({ ensemble: { recoverFromBestCopy: true }, procedure: { kind: "test", steps } });
  expect(hostsThat(logOf(given, reasons), "a loss of data is accepted")).toEqual([]);
  expect(reasons.join("\n")).toMatch(/^server 1 was given data with writes .* no answer from server 1/m);
});

test.each([
  ["backup", { keeps: "all" }, OTHERS],
  ["others' data", {}, OLD],
])("voters wait beside later writes of their own epoch, and the operator may choose the %s", (_, choice, givingUp) => {
  const steps: ProcedureStep[] = [
    ...PLAIN,
    { op: "backup", servers: OTHERS },
    { op: "write", servers: ALL, count: 3 },
    { op: "awaitLeader", servers: ALL },
    { op: "stop", servers: ALL },
    { op: "backup", servers: OLD },
    { op: "restore", servers: OLD, part: "snapshot" },
    { op: "restore", servers: OTHERS, part: "directory" },
    { op: "start", servers: OLD },
    { op: "start", servers: OTHERS, after: 500 },
    { op: "awaitReason", servers: ALL, after: 1000 },
    { op: "awaitLeader", servers: ALL, acceptLoss: true, ...choice },
  ];
  // With this seed, an operator who need not keep all writes chooses the old volumes.
  const lines = logOf(scenario({ seed: 0, procedure: { kind: "test", steps } }));
  expect(hostsThat(lines, "set aside transactions")).toEqual(givingUp);
});

test("neither side of a fork is said to have begun empty", () => {
  const reasons: string[] = [];
  logOf(PROCEDURES.find((each) => each.scenario.name === "current-member-meets-old-volumes")!.scenario, reasons);
  expect(reasons.join()).toContain("has diverged");
  expect(reasons.join()).not.toContain("began empty");
});

const SEEDED_WAITS: ProcedureStep[] = [
  ...NEWER_BACKUP,
  { op: "start", servers: OLD },
  { op: "start", servers: OTHERS, after: 500 },
  { op: "awaitReason", servers: ALL, after: 1000 },
];

test("the choice of a backup of a later epoch holds if its member crashes as it is elected", () => {
  const steps: ProcedureStep[] = [...SEEDED_WAITS, { op: "awaitLeader", servers: ALL, acceptLoss: true, keeps: "all" }];
  const faults = [crashAt({ host: "server1", fact: "elected", nth: 5 }, "server1", { down: 4000 })];
  const lines = logOf(scenario({ procedure: { kind: "test", steps }, faults, calmAt: 20_000 }));
  // Had the others served meanwhile, the operator would have had to choose again.
  expect(hostsThat(lines, "two ensembles")).toEqual([]);
  expect(hostsThat(lines, "set aside transactions")).toEqual(OTHERS);
});

test("old volumes without an identity can be chosen beside a backup of a later epoch", () => {
  onTestFinished(() => void vi.restoreAllMocks());
  // As after a migration from Apache, whose data has no lineage.
  around(RecoveryCell, "apply", (apply, _, event) =>
    apply(event.does === "readLineage" ? { ...event, stored: { ...event.stored, identity: undefined } } : event),
  )();
  // F6 would report the lineages that this has forged.
  returning(FileContents, "onDiskOp")();
  const steps: ProcedureStep[] = [...SEEDED_WAITS, { op: "awaitLeader", servers: ALL, acceptLoss: true }];
  // With this seed, the operator chooses the old volumes.
  const lines = logOf(scenario({ seed: 0, procedure: { kind: "test", steps } }));
  expect(hostsThat(lines, "set aside transactions")).toEqual(OLD);
});

test("H4: an ensemble that goes on from the old volumes although the operator has named the backup is reported", () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const steps: ProcedureStep[] = [...SEEDED_WAITS, { op: "awaitLeader", servers: ALL, acceptLoss: true }];
  const given = scenario({ seed: 1, procedure: { kind: "test", steps } });
  expect(hostsThat(logOf(given), "set aside transactions")).toEqual(OTHERS);
  let acceptedId = 0;
  around(PeerElectionHost, "report", (report) => {
    const { standing, ...rest } = report();
    acceptedId = standing.ensemble.id || acceptedId;
    const misread = { acceptsLossAfter: 1, ensemble: { ...standing.ensemble, acceptedId } };
    return { ...rest, standing: { ...standing, ...(standing.acceptsLossAfter >= 0 && misread) } };
  })();
  expect(runScenario(given).violation?.invariant).toBe("H4");
});

test("a power loss as the command is taken does not make the choice, and the operator repeats the command", () => {
  const fork = PROCEDURES.find((each) => each.scenario.name === "current-member-meets-old-volumes")!.scenario;
  const steps: ProcedureStep[] = [...fork.procedure!.steps.slice(0, -4), { op: "awaitLeader", servers: ALL }];
  const faults = ALL.flatMap((asked) =>
    ALL.map((host) => {
      const when = { host: asked, disk: "remove", name: "accept-loss", nth: 1 } as const;
      return crashAt(when, host, { power: "everything", down: host === "server2" ? 2000 : 50 });
    }),
  );
  const lines = logOf({ ...fork, procedure: { kind: "test", steps }, faults, calmAt: 20_000 });
  expect(hostsThat(lines, "set aside transactions")).toEqual(OLD);
});

test("a backup of a later epoch on one member does not stop voters that have served", () => {
  const steps: ProcedureStep[] = [
    ...NEWER_BACKUP,
    ...serve(OTHERS, 2),
    { op: "start", servers: OLD },
    { op: "awaitLeader", servers: OTHERS, after: 5000 },
    { op: "stop", servers: ["server3"] },
    { op: "start", servers: ["server3"] },
    { op: "awaitLeader", servers: ALL, after: 1000 },
  ];
  expect(hostsThat(logOf(scenario({ procedure: { kind: "test", steps } })), "repaired from the leader")).toEqual(OLD);
});

const SEEDING: ProcedureStep = { op: "restore", servers: OTHERS, part: "history", from: "server1" };
const WITHOUT_LINEAGE: ProcedureStep[] = [
  { op: "backup", servers: OLD },
  { op: "restore", servers: OLD, part: "snapshot" },
];

test.each<[string, ProcedureStep[], string[]]>([
  ["of its own ensemble are kept files", [], []],
  ["are set aside beside an ensemble that was seeded", [SEEDING], OLD],
  [
    "without a lineage are set aside beside an empty start",
    [...WITHOUT_LINEAGE, { op: "empty", servers: OTHERS }],
    OLD,
  ],
])("a member's unreadable snapshots %s", (_, changes, settingAside) => {
  const steps: ProcedureStep[] = [
    ...PLAIN,
    { op: "backup", servers: OLD },
    { op: "stop", servers: ALL },
    // An ensemble that began empty would differ from the others by its identity alone.
    { ...SEEDING, servers: ALL },
    ...serve(ALL, 2),
    { op: "stop", servers: ALL },
    ...serve(ALL, 2),
    { op: "stop", servers: ALL, after: 100 },
    ...changes,
    { op: "damage", servers: OLD },
    ...serve(OTHERS, 2),
    { op: "start", servers: OLD },
    { op: "awaitLeader", servers: ALL },
  ];
  const lines = logOf(scenario({ procedure: { kind: "test", steps } }));
  expect(hostsThat(lines, "repaired from the leader")).toEqual(OLD);
  expect(hostsThat(lines, "set aside transactions")).toEqual(settingAside);
});

test("a damaged member that returns after an accepted loss sets its later writes aside", () => {
  const steps: ProcedureStep[] = [
    ...PLAIN,
    { op: "stop", servers: ["server3"] },
    { op: "awaitLeader", servers: ["server1", "server2"] },
    { op: "write", servers: OLD, count: 3 },
    { op: "stop", servers: ["server1", "server2"] },
    { op: "damage", servers: OLD },
    { op: "empty", servers: ["server2"] },
    { op: "start", servers: OTHERS },
    { op: "awaitLeader", servers: OTHERS, acceptLoss: true },
    { op: "start", servers: OLD },
    { op: "awaitLeader", servers: ALL },
  ];
  expect(hostsThat(logOf(scenario({ procedure: { kind: "test", steps } })), "set aside transactions")).toEqual(OLD);
});
