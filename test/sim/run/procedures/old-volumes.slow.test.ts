/** A quorum returns with old volumes. A member that knows of later commits waits for the operator. */
import { expect, test } from "vitest";
import { decodeUtf8 } from "../../../../core/jute/utf8.ts";
import { COMMIT_FILE, CommitRecord } from "../../../../core/storage/member/commit-record.ts";
import { findScenario } from "../../../../scenarios/catalogue.ts";
import { faultAt } from "../../../../sim/faults/records.ts";
import type { Scenario } from "../../../../sim/index.ts";
import { runScenario, scenario } from "../../../../sim/index.ts";
import type { ProcedureStep } from "../../../../sim/scenario/procedure.ts";
import { WRITES_ALL_FILES } from "../../../support/all-files.ts";
import { around, returning, violationWith } from "../../../support/planted-bugs.ts";
import { runWithLog } from "../../../support/simulated.ts";

const ALL = ["server1", "server2", "server3"];
const [CURRENT, OLD] = [ALL.slice(0, 1), ALL.slice(1)];
const REFUSAL = "the leader lacks transactions that this server knows to be committed";

const start = (servers): ProcedureStep[] => [
  { op: "start", servers },
  { op: "awaitLeader", servers },
];
const write = (servers, count = 3): ProcedureStep[] => [
  { op: "write", servers, count },
  { op: "awaitLeader", servers },
];
const restart = (servers): ProcedureStep[] => [{ op: "kill", servers }, ...start(servers)];

/** The copies lack three writes. */
const HISTORY: ProcedureStep[] = [
  { op: "configure", servers: ALL, members: ALL },
  ...start(ALL),
  ...write(ALL),
  { op: "backup", servers: OLD },
  ...write(ALL),
];
const GO_BACK: ProcedureStep[] = [{ op: "restore", servers: OLD, part: "directory" }, ...start(OLD), ...write(OLD)];
const RETURN: ProcedureStep = { op: "start", servers: CURRENT };
const KEEP_CURRENT: ProcedureStep = { op: "awaitLeader", servers: ALL, keeps: "oldest" };

const procedure = (steps: ProcedureStep[], more: Partial<Scenario> = {}): Scenario =>
  scenario({ procedure: { kind: "test", steps }, ...more });

function outcomeOf(given: Scenario) {
  const { violation, log } = runWithLog(given);
  expect(violation).toBeUndefined();
  const hosts = (lines) => ALL.filter((name) => lines.some(({ host }) => host === name));
  return {
    refused: hosts(log.filter(({ fields }) => fields?.reason === REFUSAL)),
    setAside: hosts(log.filter(({ message }) => message.startsWith("set aside"))),
  };
}

const PAUSED = procedure(
  [...HISTORY, { op: "kill", servers: OLD, at: 401 }, ...GO_BACK, { ...KEEP_CURRENT, at: 1500 }],
  { faults: [faultAt(400, { kind: "pause", host: "server1", lasts: 1000 })] },
);
const LATER_EPOCH = procedure([
  ...HISTORY,
  ...restart(ALL),
  ...write(ALL, 1),
  { op: "kill", servers: ALL },
  ...GO_BACK,
  ...restart(OLD),
  ...restart(OLD),
  RETURN,
  KEEP_CURRENT,
]);
const STOPPED: ProcedureStep[] = [...HISTORY, { op: "stop", servers: ALL }, ...GO_BACK, RETURN];

test.each([
  ["was paused", PAUSED],
  ["was killed, and has a txn of a later epoch", LATER_EPOCH],
  ["has recoverFromBestCopy", procedure([...STOPPED, KEEP_CURRENT], { ensemble: { recoverFromBestCopy: true } })],
  [
    "has lost its quorum, and is then killed",
    procedure(
      [
        ...HISTORY,
        { op: "kill", servers: OLD },
        { op: "kill", servers: CURRENT, after: 10_000 },
        ...GO_BACK,
        RETURN,
        KEEP_CURRENT,
      ],
      { ensemble: { maxNotificationInterval: 2000 } },
    ),
  ],
  [
    "is killed while it waits",
    procedure([
      ...STOPPED,
      { op: "awaitReason", servers: ALL },
      { op: "kill", servers: ALL },
      { op: "start", servers: ALL },
      { op: "awaitReason", servers: ALL, after: 500 },
      KEEP_CURRENT,
    ]),
  ],
])("a member that %s keeps its writes until its side is chosen", (_, given) => {
  expect(outcomeOf(given)).toEqual({ refused: CURRENT, setAside: OLD });
});

test("the operator can choose the old volumes instead", () => {
  const given = procedure([...STOPPED, { op: "awaitLeader", servers: ALL }]);
  expect(outcomeOf(given)).toEqual({ refused: CURRENT, setAside: CURRENT });
});

test("members with old volumes do not drop the writes that they have served since", () => {
  const given = procedure([
    ...HISTORY,
    ...restart(ALL),
    ...restart(ALL),
    { op: "stop", servers: ALL },
    ...GO_BACK,
    { op: "stop", servers: OLD },
    RETURN,
    { op: "start", servers: OLD },
    { ...KEEP_CURRENT, after: 1500 },
  ]);
  expect(outcomeOf(given)).toEqual({ refused: ALL, setAside: OLD });
});

test.each(["snapshot", "history"] as const)("a seeding from a %s causes no wait", (part) => {
  const steps = STOPPED.map((step) => (step.op === "restore" ? { ...step, part } : step));
  const given = procedure([...steps.toSpliced(-1, 0, ...restart(OLD)), { op: "awaitLeader", servers: ALL }]);
  expect(outcomeOf(given)).toEqual({ refused: [], setAside: CURRENT });
});

test("a member that forgets its commits between two roles gives up acknowledged writes (H4)", () => {
  expect(violationWith(returning(CommitRecord, "onServed"), PAUSED)?.invariant).toBe("H4");
});

test("a member that does not read its record gives up acknowledged writes (H4)", () => {
  const plant = around(CommitRecord, "load", function* () {});
  expect(violationWith(plant, findScenario("killed-member-meets-old-volumes")!.scenario)?.invariant).toBe("H4");
});

test("a record of a txn that is not committed is reported (F6)", () => {
  const plant = () => [
    around(CommitRecord, "onServed", (onServed, _self, cx, applied) => onServed(cx, applied + 100))(),
    around(CommitRecord, "store", (store, _self, cx, durable) => store(cx, durable + 100))(),
  ];
  expect(violationWith(plant, WRITES_ALL_FILES)).toMatchObject({
    invariant: "F6",
    what: expect.stringContaining("no leader has committed"),
  });
});

test("a member writes its record only after a change, and never begins two writes", () => {
  const times: number[] = [];
  let [world, open] = [undefined, 0];
  const onDiskOp = (host, { verb, name }) => {
    if (host !== "server1" || !name.startsWith(COMMIT_FILE)) return;
    if (verb === "append") expect(++open).toBe(1);
    if (verb !== "rename") return;
    open--;
    times.push(world.now / 1000);
  };
  const given = procedure(
    [
      ...HISTORY.slice(0, 3),
      { op: "write", servers: CURRENT, count: 1 },
      { op: "awaitLeader", servers: ALL, after: 3000 },
    ],
    {
      ensemble: { commitRecordInterval: 2 },
      faults: [faultAt(0, { kind: "slowDisk", host: "server1", by: 5, lasts: 500 })],
    },
  );
  const { violation } = runScenario(given, { listeners: [{ onDiskOp }], attach: (attached) => (world = attached) });
  expect(violation).toBeUndefined();
  expect(times.length).toBeGreaterThan(0);
  expect(times.at(-1)).toBeLessThan(2500);
  const file = world.host("server1").disk.file(COMMIT_FILE);
  expect(decodeUtf8(file.read(0, file.size), 0, file.size)).toMatch(/^version 1\ncommitted 1\w{8} \w+\ncrc \w+\n$/);
});

test("a disk that does not answer delays a stop by two seconds", () => {
  const given = procedure([...HISTORY, { op: "stop", servers: CURRENT, at: 401 }], {
    ensemble: { commitRecordInterval: 10_000 },
    faults: [faultAt(400, { kind: "slowDisk", host: "server1", by: 5000, lasts: 10_000 })],
  });
  const { violation, lasted } = runScenario(given);
  expect(violation).toBeUndefined();
  expect(Math.round(lasted / 100)).toBe(24);
});
