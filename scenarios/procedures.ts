/** Scenarios in which an operator changes data directories and configurations (docs/runbooks). */
import type { ProcedureStep } from "../sim/scenario/procedure.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt } from "../sim/faults/records.ts";

const THREE = ["server1", "server2", "server3"];
const [OLD, OTHERS] = [THREE.slice(0, 1), THREE.slice(1)];
const CLONES = ["server4", "server5", "server6"];
const RECONFIG: Scenario["config"] = { reconfigEnabled: true, skipAcl: true };

/** Starts `servers`, and creates `count` nodes on all of them. */
function serve(servers: readonly string[], count: number): ProcedureStep[] {
  return [
    { op: "start", servers },
    { op: "awaitLeader", servers },
    { op: "write", servers, count },
    { op: "awaitLeader", servers },
  ];
}

function mountAfterWait(server: string): ProcedureStep[] {
  return [
    { op: "stop", servers: [server], after: 1500 },
    { op: "mountLogs", servers: [server] },
    { op: "start", servers: [server] },
  ];
}

const FIRST_HISTORY: readonly ProcedureStep[] = [
  { op: "configure", servers: THREE, members: THREE },
  ...serve(THREE, 4),
];

const LOST_QUORUM: readonly ProcedureStep[] = [
  { op: "kill", servers: OTHERS },
  { op: "empty", servers: OTHERS },
  { op: "start", servers: ["server2"] },
  { op: "awaitReason", servers: ["server1", "server2"] },
  { op: "start", servers: ["server3"] },
  { op: "awaitLeader", servers: THREE, acceptLoss: true, keeps: "best" },
];

/** `end` takes all three down. Two then serve from copies that lack three writes, before the third starts. */
function besideOldVolumes(...end: readonly ProcedureStep[]): ProcedureStep[] {
  return [
    ...FIRST_HISTORY,
    { op: "backup", servers: OTHERS },
    { op: "write", servers: THREE, count: 3 },
    { op: "awaitLeader", servers: THREE },
    ...end,
    { op: "restore", servers: OTHERS, part: "directory" },
    ...serve(OTHERS, 1),
    { op: "start", servers: OLD },
  ];
}

export const PROCEDURES: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "new-members-start-first",
      about: "One server becomes three, and the empty two form an ensemble first. The operator chooses that one.",
      procedure: {
        kind: "resize-static",
        steps: [
          { op: "configure", servers: OLD, members: OLD },
          ...serve(OLD, 4),
          { op: "stop", servers: OLD },
          { op: "configure", servers: THREE, members: THREE },
          { op: "start", servers: OTHERS },
          { op: "awaitLeader", servers: OTHERS },
          { op: "start", servers: OLD },
          { op: "awaitLeader", servers: THREE },
        ],
      },
    }),
    shows: ["history set aside"],
    mutant: "other-history-deleted",
  },
  {
    scenario: scenario({
      name: "old-member-meets-new-ensemble",
      about: "Two emptied members form a new ensemble, which reuses the zxids of the third. The histories do not mix.",
      config: { digestEnabled: false },
      procedure: {
        kind: "old-member",
        steps: [
          ...FIRST_HISTORY,
          { op: "stop", servers: THREE },
          { op: "empty", servers: OTHERS },
          ...serve(OTHERS, 6),
          { op: "start", servers: OLD },
          { op: "awaitLeader", servers: THREE },
        ],
      },
    }),
    shows: ["history set aside"],
    mutant: "other-history-mixed",
  },
  {
    scenario: scenario({
      name: "only-copy-meets-empty-ensemble",
      about:
        "Two emptied members serve an empty tree. The third waits, and the command that it names restores its data.",
      procedure: {
        kind: "old-member",
        steps: [
          ...FIRST_HISTORY,
          { op: "stop", servers: THREE },
          { op: "empty", servers: OTHERS },
          ...serve(OTHERS, 6),
          { op: "start", servers: OLD },
          { op: "awaitReason", servers: THREE },
          { op: "awaitLeader", servers: THREE, keeps: "oldest" },
        ],
      },
    }),
    shows: ["loss accepted", "history set aside"],
  },
  {
    scenario: scenario({
      name: "current-member-meets-old-volumes",
      about:
        "Three members shrink to one, and grow again. The two old volumes start first, and the current member waits.",
      ensemble: { standaloneEnabled: false },
      procedure: {
        kind: "resize-static",
        steps: [
          ...FIRST_HISTORY,
          { op: "stop", servers: THREE },
          { op: "configure", servers: OLD, members: OLD },
          ...[1, 2, 3].flatMap((count): ProcedureStep[] => [...serve(OLD, count), { op: "stop", servers: OLD }]),
          { op: "configure", servers: OLD, members: THREE },
          ...serve(OTHERS, 2),
          { op: "start", servers: OLD },
          { op: "awaitReason", servers: THREE },
          // The current member does not win the next election either.
          { op: "stop", servers: ["server3"] },
          { op: "start", servers: ["server3"], after: 1000 },
          { op: "awaitReason", servers: THREE, after: 1000 },
          { op: "awaitLeader", servers: THREE, keeps: "oldest" },
        ],
      },
    }),
    shows: ["loss accepted", "history set aside"],
  },
  {
    scenario: scenario({
      name: "current-member-meets-a-seeded-quorum",
      about: "Two members are seeded from an old backup, and serve. The third has a later epoch, and waits.",
      procedure: {
        kind: "restore-files",
        steps: [
          ...FIRST_HISTORY,
          { op: "stop", servers: THREE },
          { op: "backup", servers: OTHERS },
          ...[1, 2, 3].flatMap((count): ProcedureStep[] => [...serve(THREE, count), { op: "stop", servers: THREE }]),
          { op: "restore", servers: OTHERS, part: "history" },
          ...serve(OTHERS, 2),
          { op: "start", servers: OLD },
          { op: "awaitReason", servers: THREE },
          { op: "awaitLeader", servers: THREE, keeps: "oldest" },
        ],
      },
    }),
    shows: ["loss accepted", "history set aside"],
  },
  {
    scenario: scenario({
      name: "newer-backup-meets-old-volumes",
      about:
        "One member is seeded from a backup of a later epoch than the others' volumes have. All wait for a choice.",
      procedure: {
        kind: "restore-files",
        steps: [
          ...FIRST_HISTORY,
          { op: "stop", servers: THREE },
          { op: "backup", servers: OTHERS },
          ...serve(THREE, 3),
          { op: "stop", servers: THREE },
          { op: "backup", servers: OLD },
          { op: "restore", servers: OLD, part: "history" },
          { op: "restore", servers: OTHERS, part: "directory" },
          { op: "start", servers: OLD },
          { op: "start", servers: OTHERS, after: 500 },
          { op: "awaitReason", servers: THREE, after: 1000 },
          { op: "awaitLeader", servers: THREE, acceptLoss: true, keeps: "all" },
        ],
      },
    }),
    shows: ["loss accepted"],
  },
  {
    scenario: scenario({
      name: "unattended-recovery-beside-an-observer",
      about: "With recoverFromBestCopy, empty voters ask the observer, which dials later than they would wait for it.",
      voters: 4,
      ensemble: { initLimit: 5, recoverFromBestCopy: true },
      procedure: {
        kind: "observer-survives",
        steps: [
          { op: "configure", servers: [...THREE, "server4"], members: THREE, observers: ["server4"] },
          ...serve([...THREE, "server4"], 1),
          { op: "stop", servers: [...THREE, "server4"] },
          { op: "empty", servers: THREE },
          { op: "start", servers: ["server4"] },
          { op: "start", servers: THREE, after: 3500 },
          { op: "awaitReason", servers: [...THREE, "server4"], after: 3000, keeps: "all" },
        ],
      },
    }),
    shows: [],
  },
  {
    scenario: scenario({
      name: "empty-voters-beside-an-observer",
      about: "All voters lose their volumes while an observer runs. They ask it before they elect, and so wait.",
      voters: 4,
      procedure: {
        kind: "observer-survives",
        steps: [
          { op: "configure", servers: [...THREE, "server4"], members: THREE, observers: ["server4"] },
          ...serve([...THREE, "server4"], 4),
          { op: "kill", servers: THREE },
          { op: "empty", servers: THREE },
          { op: "start", servers: THREE, after: 3500 },
          { op: "awaitReason", servers: [...THREE, "server4"], after: 3000, keeps: "all" },
        ],
      },
    }),
    shows: [],
  },
  {
    scenario: scenario({
      name: "accepted-copy-is-restarting",
      about:
        "The operator runs the command while the member with the copy that it names is down. No empty tree is served.",
      procedure: {
        kind: "stale-command",
        steps: [
          ...FIRST_HISTORY,
          ...LOST_QUORUM.slice(0, -1),
          { op: "awaitReason", servers: THREE, after: 500 },
          { op: "stop", servers: OLD },
          { op: "acceptLoss", servers: ["server2"] },
          { op: "start", servers: OLD, after: 2000 },
          { op: "awaitLeader", servers: THREE, acceptLoss: true, keeps: "all" },
        ],
      },
    }),
    shows: ["loss accepted"],
    never: ["history set aside"],
  },
  {
    scenario: scenario({
      name: "quorum-goes-back-to-old-volumes",
      about:
        "Two members get earlier volumes. The third has not recorded its last commits, and keeps what TRUNC cuts off.",
      procedure: {
        kind: "restore-files",
        steps: [...besideOldVolumes({ op: "kill", servers: THREE }), { op: "awaitLeader", servers: THREE }],
      },
    }),
    shows: ["TRUNC"],
    never: ["history set aside"],
    mutant: "other-history-deleted",
  },
  {
    scenario: scenario({
      name: "stopped-member-meets-old-volumes",
      about: "Two members serve from earlier copies of their volumes. The third has served later writes, and waits.",
      procedure: {
        kind: "restore-files",
        steps: [
          ...besideOldVolumes({ op: "stop", servers: THREE }),
          { op: "awaitLeader", servers: THREE, keeps: "oldest" },
        ],
      },
    }),
    shows: ["loss accepted", "history set aside"],
    never: ["TRUNC"],
  },
  {
    scenario: scenario({
      name: "killed-member-meets-old-volumes",
      about: "Two members serve from earlier copies. The third was killed in the epoch of its later writes, and waits.",
      ensemble: { commitRecordInterval: 50 },
      procedure: {
        kind: "restore-files",
        steps: [
          ...besideOldVolumes({ op: "kill", servers: THREE, after: 60 }),
          { op: "awaitLeader", servers: THREE, keeps: "oldest" },
        ],
      },
    }),
    shows: ["loss accepted", "history set aside"],
    never: ["TRUNC"],
  },
  {
    scenario: scenario({
      name: "later-writes-only-in-snapshots",
      about:
        "Two members get earlier copies of their volumes. The third has purged its older logs, so it keeps its snapshots.",
      config: { snapCount: 4, purgeInterval: 20 },
      ensemble: { forceSnapshotSync: true },
      procedure: {
        kind: "restore-files",
        steps: [
          ...FIRST_HISTORY,
          { op: "backup", servers: OTHERS },
          { op: "write", servers: THREE, count: 40, every: 10 },
          { op: "awaitLeader", servers: THREE, after: 500 },
          { op: "kill", servers: THREE },
          { op: "restore", servers: OTHERS, part: "directory" },
          ...serve(OTHERS, 1),
          { op: "start", servers: OLD },
          { op: "awaitLeader", servers: THREE },
        ],
      },
    }),
    shows: ["SNAP"],
    never: ["history set aside"],
    mutant: "other-history-deleted",
  },
  {
    scenario: scenario({
      name: "logs-mounted-late",
      about: "All members start without their log disks, and wait. The first disk to return lacks the last writes.",
      ensemble: { recoverFromBestCopy: true, syncLimit: 2 },
      faults: [faultAt(400, { kind: "slow", from: "server3", to: "server1", by: 50, lasts: 100 })],
      procedure: {
        kind: "lost-quorum",
        steps: [
          ...FIRST_HISTORY,
          { op: "write", servers: OTHERS, count: 4, at: 410 },
          { op: "kill", servers: THREE },
          { op: "unmountLogs", servers: THREE },
          { op: "start", servers: THREE },
          ...mountAfterWait("server1"),
          ...mountAfterWait("server2"),
          { op: "awaitLeader", servers: THREE, keeps: "all" },
        ],
      },
    }),
    shows: ["repaired from a leader"],
    never: ["loss accepted"],
  },
  {
    scenario: scenario({
      name: "volume-returns-after-a-recovery",
      about: "Two killed members start without their volumes, and the loss is accepted. A volume that returns is kept.",
      ensemble: { recoverFromBestCopy: true },
      procedure: {
        kind: "lost-quorum",
        steps: [
          ...FIRST_HISTORY,
          { op: "write", servers: ["server3"], count: 8, every: 50 },
          { op: "stop", servers: OLD, after: 150 },
          { op: "kill", servers: OTHERS, after: 400 },
          { op: "backup", servers: ["server2"] },
          { op: "empty", servers: OTHERS },
          { op: "start", servers: [...OLD, "server2"] },
          { op: "awaitReason", servers: [...OLD, "server2"] },
          { op: "start", servers: ["server3"] },
          { op: "awaitLeader", servers: THREE, keeps: "best" },
          { op: "stop", servers: ["server2"] },
          { op: "restore", servers: ["server2"], part: "directory" },
          { op: "start", servers: ["server2"] },
          { op: "awaitLeader", servers: THREE },
        ],
      },
    }),
    shows: ["history set aside"],
  },
  {
    scenario: scenario({
      name: "clone-of-a-reconfigured-ensemble",
      about: "A clone starts from a snapshot that holds its source's configuration. It uses its own zoo.cfg.",
      voters: 6,
      config: RECONFIG,
      procedure: {
        kind: "clone",
        clones: CLONES,
        steps: [
          ...FIRST_HISTORY,
          { op: "backup", servers: OLD },
          { op: "configure", servers: CLONES, members: CLONES },
          { op: "restore", servers: CLONES, part: "snapshot", from: "server1" },
          { op: "start", servers: CLONES },
          { op: "awaitLeader", servers: CLONES, keeps: "best" },
        ],
      },
    }),
    shows: [],
    never: ["history set aside"],
    mutant: "copied-config-counts",
  },
  {
    scenario: scenario({
      name: "clone-from-a-whole-directory",
      about:
        "One member of a clone gets a copy of a whole directory. Its empty peer votes, although the source knew its id.",
      voters: 6,
      procedure: {
        kind: "clone",
        clones: CLONES,
        steps: [
          ...FIRST_HISTORY,
          { op: "backup", servers: OLD },
          { op: "configure", servers: CLONES, members: CLONES },
          { op: "restore", servers: ["server4"], part: "directory", from: "server1" },
          { op: "start", servers: ["server4", "server5"] },
          { op: "awaitLeader", servers: ["server4", "server5"], keeps: "best" },
          { op: "start", servers: ["server6"] },
          { op: "awaitLeader", servers: CLONES, keeps: "best" },
        ],
      },
    }),
    shows: [],
    never: ["loss accepted", "history set aside"],
  },
  {
    scenario: scenario({
      name: "former-member-grows-again",
      about: "A member runs as a standalone server, and then gets two empty peers with the old ids. They vote at once.",
      procedure: {
        kind: "resize-static",
        steps: [
          ...FIRST_HISTORY,
          { op: "stop", servers: THREE },
          { op: "empty", servers: OTHERS },
          { op: "configure", servers: OLD, members: OLD },
          ...serve(OLD, 2),
          { op: "stop", servers: OLD },
          { op: "configure", servers: THREE, members: THREE },
          ...serve(["server1", "server2"], 2),
          { op: "start", servers: ["server3"] },
          { op: "awaitLeader", servers: THREE, keeps: "all" },
        ],
      },
    }),
    shows: [],
    never: ["loss accepted", "history set aside"],
  },
  {
    scenario: scenario({
      name: "damaged-copy-meets-empty-ensemble",
      about: "Two emptied members serve an empty tree. The third has corrupt snapshots, and is not repaired from them.",
      procedure: {
        kind: "old-member",
        steps: [
          ...FIRST_HISTORY,
          { op: "stop", servers: THREE },
          { op: "empty", servers: OTHERS },
          { op: "damage", servers: OLD },
          ...serve(OTHERS, 2),
          { op: "start", servers: OLD },
          { op: "awaitReason", servers: THREE, after: 1000 },
        ],
      },
    }),
    shows: [],
    never: ["repaired from a leader", "history set aside"],
  },
  {
    scenario: scenario({
      name: "lost-quorum-accepted",
      about:
        "Two of three members lose their volumes. All wait until the operator accepts the loss, then serve the copy.",
      procedure: {
        kind: "lost-quorum",
        steps: [...FIRST_HISTORY, ...LOST_QUORUM],
      },
    }),
    shows: ["loss accepted"],
  },
  {
    scenario: scenario({
      name: "best-copy-killed-after-the-command",
      about: "The member with the best copy is killed as it is elected. The emptied members wait for it to return.",
      procedure: { kind: "lost-quorum", steps: [...FIRST_HISTORY, ...LOST_QUORUM] },
      faults: [crashAt({ host: "server1", fact: "elected", nth: 2 }, "server1", { down: 2500 })],
      calmAt: 10_000,
    }),
    shows: ["loss accepted"],
    never: ["history set aside"],
  },
  {
    scenario: scenario({
      name: "voter-added-by-reconfig-is-emptied",
      about:
        "A voter that a reconfig added loses its volumes. The others know that it had joined, so it does not vote.",
      config: RECONFIG,
      procedure: {
        kind: "lost-quorum",
        steps: [
          { op: "configure", servers: ["server1", "server3"], members: ["server1", "server3"] },
          ...serve(["server1", "server3"], 4),
          { op: "configure", servers: ["server2"], members: THREE },
          ...serve(["server2"], 1),
          { op: "reconfig", servers: THREE },
          { op: "awaitLeader", servers: THREE, after: 100 },
          ...LOST_QUORUM,
        ],
      },
    }),
    shows: ["loss accepted"],
  },
];
