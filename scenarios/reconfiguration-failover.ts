/** Scenarios that lose the leader during a reconfiguration, while the set of voters is undecided. */
import type { Millis } from "../core/actor.ts";
import type { ScheduledFault } from "../sim/faults/table.ts";
import type { When } from "../sim/faults/when.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import type { Step } from "../sim/workload/steps.ts";
import { clientAt } from "./client-at.ts";
import { ENABLED, withVote } from "./membership.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt, partitionAt, reset } from "../sim/faults/records.ts";

const ACTIVATION = { says: "COMMITANDACTIVATE", from: "server3", nth: 1 };

function crash(when: When, host: string, down: Millis): ScheduledFault {
  return crashAt(when, host, { power: "nothing", down });
}
function slowDisk(at: Millis, host: string, by: Millis): ScheduledFault {
  return faultAt(at, { kind: "slowDisk", host, by, lasts: 100 });
}
/** Partitions `host` from the new voters, which include the leader, server3. */
function cutOff(when: When, host: string, lasts = 2000): ScheduledFault[] {
  const groups = [[host], ["server3", "server4", "server5"]];
  return [{ when, fault: reset("server3", host) }, faultAt(when, { kind: "partition", groups, oneWay: false, lasts })];
}
/** These start after the first election, so that server3 leads. */
const LATE = ["server4", "server5"].map((host) => crash({ at: 0 }, host, 200));
/** Two voters are removed, and then added back in place of two others. */
const CHANGES: readonly Step[] = [
  { at: 400, op: "reconfig", leaving: "4,5" },
  { at: 1000, op: "reconfig", joining: withVote(4, 5), leaving: "1,2" },
];
/** The zxids of the second reconfig and of a write. The createSession, its move and the first reconfig come before them. */
const JOINED = 0x1_0000_0004;
const WRITTEN = 0x1_0000_0005;

export const RECONFIGURATION_FAILOVER: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "joiner-with-the-highest-id",
      about: "The leader crashes while a server is being added back. All servers can follow the next leader.",
      config: ENABLED,
      clients: [
        {
          steps: [
            { at: 400, op: "reconfig", leaving: "3" },
            { at: 1500, op: "reconfig", joining: withVote(3) },
            { at: 2500, op: "create", path: "/a" },
          ],
        },
      ],
      faults: [crashAt({ host: "server1", fact: "durable", value: 0x2_0000_0001, nth: 1 }, "server1", { down: 100 })],
    }),
    shows: ["configuration activated", "epoch changed"],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "one-epoch-for-two-quorums",
      about:
        "Two servers that miss the commit of a reconfig elect a leader. It must not choose the epoch that the other voters use.",
      observers: 2,
      config: ENABLED,
      calmAt: 4000,
      clients: [
        clientAt(
          "server3",
          [
            { at: 400, op: "reconfig", joining: withVote(4, 5) },
            // server4 misses this write, so it votes for server2.
            { at: 400, op: "create", path: "/b" },
            { at: 480, op: "create", path: "/a" },
            { at: 3500, op: "exists", path: "/a" },
          ],
          { pipeline: 2 },
        ),
      ],
      faults: [
        faultAt({ ...ACTIVATION, to: "server1" }, reset("server3", "server1")),
        faultAt({ ...ACTIVATION, to: "server2" }, reset("server3", "server2")),
        partitionAt(ACTIVATION, ["server1", "server2"], ["server3", "server5"], { lasts: 3000 }),
        partitionAt(ACTIVATION, ["server4"], ["server3", "server5"], { lasts: 300 }),
        faultAt(ACTIVATION, reset("server3", "server4")),
        // server2 is left with a quorum of only the old voters, and server4 completes one of the new voters.
        partitionAt({ host: "server2", fact: "elected", nth: 2 }, ["server1", "server2"], ["server4"], { lasts: 2500 }),
        crashAt(410, "server3", { down: 5 }),
      ],
    }),
    shows: ["configuration activated", "epoch changed"],
  },
  {
    scenario: scenario({
      name: "promoted-observer-leads",
      about: "An observer without a log is promoted, leads and crashes. The state that it had only in memory survives.",
      observers: 1,
      config: ENABLED,
      ensemble: { observerLogs: false },
      calmAt: 4000,
      clients: [
        clientAt("server1", [
          { at: 100, op: "create", path: "/kept" },
          { at: 400, op: "reconfig", joining: withVote(4) },
          { at: 1000, op: "create", path: "/a" },
          { at: 3500, op: "exists", path: "/kept" },
        ]),
      ],
      faults: [
        faultAt(300, { kind: "slow", from: "server4", to: "server3", by: 40, lasts: 1000 }),
        faultAt(320, reset("server4", "server3")),
        crashAt({ host: "server4", fact: "role", value: 0, nth: 3 }, "server3", { down: 1500 }),
        crashAt(1200, "server4", { down: 50 }),
      ],
    }),
    shows: ["configuration activated", "epoch changed"],
    told: ["client1 create /kept: OK", "client1 exists /kept: OK"],
  },
  {
    scenario: scenario({
      name: "removed-server-stays-reachable",
      about: "A server that never opened an election connection is removed. The others can still reach it.",
      voters: 1,
      observers: 1,
      config: ENABLED,
      ensemble: { standaloneEnabled: false },
      clients: [
        clientAt("server2", [
          { at: 400, op: "reconfig", leaving: "2" },
          { at: 800, op: "reconfig", joining: withVote(2) },
          { at: 1200, op: "reconfig", leaving: "1" },
        ]),
      ],
      faults: [faultAt(1600, reset("server1", "server2"))],
    }),
    shows: ["configuration activated"],
    told: ["client1 reconfig: OK"],
  },
  {
    scenario: scenario({
      name: "joiners-unaware-of-their-vote",
      about:
        "The leader crashes before two servers learn that they are being added back. The election needs and gets their votes.",
      voters: 5,
      config: ENABLED,
      clients: [clientAt("server1", [...CHANGES, { at: 2500, op: "create", path: "/a" }])],
      faults: [
        ...LATE,
        ...["server4", "server5"].map((host) =>
          crash({ says: "PROPOSAL 1:4", from: "server3", to: host, nth: 1 }, host, 100),
        ),
        crash({ host: "server2", fact: "durable", value: JOINED, nth: 1 }, "server3", 100),
      ],
    }),
    shows: ["configuration activated", "epoch changed"],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "only-joiners-may-lead",
      about: "Only servers promoted by a pending reconfiguration have the last write. One of them must lead.",
      voters: 5,
      config: ENABLED,
      clients: [clientAt("server5", [...CHANGES, { at: 1003, op: "create", path: "/a" }])],
      faults: [
        ...LATE,
        ...["server4", "server5"].map((host) => slowDisk(999, host, 5)),
        slowDisk(1002, "server3", 30),
        ...["server1", "server2"].map((host) =>
          crash({ says: "PROPOSAL 1:5", from: "server3", to: host, nth: 1 }, host, 300),
        ),
        crash({ host: "server5", fact: "logged", value: WRITTEN, nth: 1 }, "server3", 300),
      ],
    }),
    shows: ["epoch changed"],
  },
  {
    scenario: scenario({
      name: "reconfig-arrives-by-snap",
      about: "A server receives a snapshot with a new configuration and loses its leader. It knows the new voters.",
      voters: 5,
      config: ENABLED,
      ensemble: { forceSnapshotSync: true },
      calmAt: 4000,
      clients: [
        clientAt("server4", [
          { at: 400, op: "reconfig", leaving: "4,5" },
          { at: 1300, op: "reconfig", joining: withVote(4, 5), leaving: "1,2" },
          { at: 1305, op: "create", path: "/a" },
        ]),
        clientAt("server2", [{ at: 2500, op: "create", path: "/b" }]),
      ],
      faults: [
        ...LATE,
        { when: { at: 1295 }, fault: reset("server3", "server1") },
        faultAt(
          { says: "LEADING", from: "server3", to: "server1", nth: 1 },
          { kind: "slow", from: "server1", to: "server3", by: 15, lasts: 3000 },
        ),
        ...cutOff({ says: "COMMITANDACTIVATE", from: "server3", to: "server2", nth: 2 }, "server2"),
        ...cutOff({ host: "server1", disk: "rename", name: "snapshot.1000", nth: 1 }, "server1", Infinity),
      ],
    }),
    shows: ["configuration activated"],
  },
  {
    scenario: scenario({
      name: "configuration-missing-from-files",
      about:
        "Two servers restart with files that are two reconfigurations old. They cannot lead without the newer voters.",
      observers: 2,
      config: ENABLED,
      calmAt: 3000,
      clients: [
        clientAt("server3", [
          { at: 400, op: "reconfig", joining: withVote(4, 5) },
          { at: 1000, op: "reconfig", leaving: "4,5" },
        ]),
        clientAt("server1", [{ at: 1800, op: "create", path: "/a" }]),
        clientAt("server4", [{ at: 1800, op: "create", path: "/b" }]),
      ],
      faults: [
        ...["server1", "server2"].map((host) =>
          faultAt(300, { kind: "diskError", host, verb: "rename", name: "conf/", error: "io", times: 4 }),
        ),
        // Only server1 and server2 get the second reconfiguration on their disks.
        slowDisk(995, "server3", 500),
        partitionAt(995, ["server3"], ["server4", "server5"], { lasts: 50 }),
        ...["server1", "server2", "server3", "server4", "server5"].map((host) => crash({ at: 1020 }, host, 100)),
        partitionAt(1020, ["server1", "server2"], ["server3", "server4", "server5"], { lasts: 1900 }),
      ],
    }),
    shows: ["configuration activated", "epoch changed"],
    told: ["client3 create /b: OK"],
  },
];
