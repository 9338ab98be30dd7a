/** Scenarios in which a leader synchronizes a learner by DIFF, TRUNC or SNAP. */
import { FAST_NETWORK } from "../sim/world/network/network.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import type { Step } from "../sim/workload/steps.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt, partitionAt, reset } from "../sim/faults/records.ts";

export const SYNCHRONIZATION: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "uncommitted-write-truncated",
      about: "A partitioned leader logs a write alone. When it rejoins in a newer epoch, the write is truncated.",
      clients: [
        clientAt("server3", [{ at: 420, op: "create", path: "/alone" }]),
        clientAt("server1", [
          { at: 1500, op: "create", path: "/together" },
          { at: 2200, op: "reconnect", to: "server3" },
          { at: 2400, op: "exists", path: "/together" },
          { at: 2400, op: "exists", path: "/alone" },
        ]),
      ],
      faults: [partitionAt(400, ["client1", "server3"], ["server1", "server2", "client2"], { lasts: 1600 })],
    }),
    shows: ["leader without a quorum", "epoch changed", "TRUNC", "write without an answer"],
    told: ["client2 exists /together: OK", "client2 exists /alone: NONODE"],
    historic: "ZOOKEEPER-1154",
    mutant: "diff-when-absent",
  },
  {
    scenario: scenario({
      name: "log-grows-after-truncation",
      about: "A truncated log grows again, and recovery after a power loss reads all of it.",
      clients: [
        clientAt("server3", [
          { at: 420, op: "create", path: "/alone", data: 900 },
          { at: 420, op: "create", path: "/alone/too", data: 900 },
        ]),
        clientAt("server1", [
          { at: 300, op: "create", path: "/before" },
          { at: 2100, op: "create", path: "/after", data: 100 },
          { at: 2200, op: "create", path: "/after/all", data: 100 },
          { at: 2500, op: "reconnect", to: "server3" },
          { at: 2600, op: "getChildren", path: "/after" },
        ]),
      ],
      faults: [
        partitionAt(400, ["client1", "server3"], ["server1", "server2", "client2"], { lasts: 1400 }),
        crashAt(2300, "server3", { power: "nothing", seed: 1, down: 50 }),
      ],
    }),
    shows: ["TRUNC"],
    told: ["client2 getChildren /after: all"],
    historic: "ZOOKEEPER-1489",
    mutant: "truncate-cuts-too-much",
  },
  {
    scenario: scenario({
      name: "empty-server-gets-snap",
      about: "An empty server that joins late gets a snapshot, not just the latest writes.",
      config: { snapCount: 2 },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/first" },
          { at: 400, op: "create", path: "/second" },
          { at: 500, op: "create", path: "/third" },
          { at: 1000, op: "create", path: "/last" },
          { at: 1500, op: "reconnect", to: "server1" },
          { at: 1600, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(0, "server1", { down: 1200 }),
        // The restart empties its in-memory log of commits.
        crashAt(700, "server3", { down: 50 }),
      ],
    }),
    shows: ["SNAP"],
    told: ["client1 getChildren /: first, last, second, third, zookeeper"],
    historic: "ZOOKEEPER-4352",
    mutant: "diff-from-nothing",
  },
  {
    scenario: scenario({
      name: "diff-from-disk",
      about: "A server has missed more than the leader keeps in memory, and gets a DIFF from the log on disk.",
      config: { snapCount: 2 },
      ensemble: { snapshotSizeFactor: 0 },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/known" },
          { at: 600, op: "create", path: "/first" },
          { at: 700, op: "create", path: "/second" },
          { at: 800, op: "create", path: "/third" },
          { at: 1500, op: "reconnect", to: "server1" },
          { at: 1600, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [crashAt(500, "server1", { down: 700 }), crashAt(900, "server3", { down: 50 })],
    }),
    shows: ["history from the log on disk"],
    told: ["client1 getChildren /: first, known, second, third, zookeeper"],
    mutant: "served-before-applied",
  },
  {
    scenario: scenario({
      name: "connection-lost-during-snap",
      about: "The connection breaks during SNAP. The server discards the partial snapshot and synchronizes again.",
      ensemble: { forceSnapshotSync: true },
      network: { ...FAST_NETWORK, window: 4000 },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/big", data: 20_000 },
          { at: 400, op: "create", path: "/big/too", data: 20_000 },
        ]),
      ],
      faults: [
        faultAt(500, { kind: "narrow", from: "server3", to: "server1", bytesPerMilli: 100, lasts: 600 }),
        crashAt(500, "server1", { down: 200 }),
        faultAt(900, reset("server3", "server1")),
      ],
    }),
    shows: ["SNAP", "synchronisation broken off"],
    mutant: "snapshot-not-synced",
  },
  {
    scenario: scenario({
      name: "connection-lost-before-snap-is-durable",
      about: "The connection breaks after SNAP but before the snapshot is durable, and the server is killed later.",
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/first" },
          { at: 1800, op: "create", path: "/second" },
          { at: 2500, op: "reconnect", to: "server1" },
          { at: 2600, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(0, "server1", { down: 500 }),
        faultAt({ host: "server1", disk: "append", name: "snapshot.1", nth: 1 }, reset("server3", "server1")),
        crashAt(2000, "server1", { down: 50 }),
      ],
    }),
    shows: ["SNAP", "synchronisation broken off"],
    told: ["client1 getChildren /: first, second, zookeeper"],
    historic: "ZOOKEEPER-3642",
    mutant: "tree-kept-after-half-snap",
  },
  {
    scenario: scenario({
      name: "leader-crash-before-snap-is-durable",
      about: "A follower frees its tree for a SNAP, and the leader dies before the new one is durable.",
      sizes: { bytes: 200, nodes: 2, txns: 1 },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/big", data: 3000 },
          { at: 700, op: "create", path: "/a" },
          { at: 750, op: "create", path: "/b" },
          { at: 800, op: "create", path: "/c" },
          { at: 3000, op: "reconnect", to: "server1" },
          { at: 3100, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(600, "server1", { down: 500 }),
        crashAt({ host: "server1", disk: "append", name: "snapshot.100000006", nth: 1 }, "server3", { down: Infinity }),
      ],
    }),
    shows: ["SNAP", "synchronisation broken off"],
    told: ["client1 getChildren /: a, b, big, c, zookeeper"],
  },
  {
    scenario: scenario({
      name: "writes-during-snap",
      about: "Clients write during a SNAP. The learner loses power right after acknowledging NEWLEADER.",
      network: { ...FAST_NETWORK, window: 4000 },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/big", data: 20_000 },
          { at: 600, op: "create", path: "/big/a" },
          { at: 650, op: "create", path: "/big/b" },
          { at: 2000, op: "reconnect", to: "server1" },
          { at: 2100, op: "getChildren", path: "/big" },
        ]),
      ],
      faults: [
        crashAt(0, "server1", { down: 500 }),
        faultAt(400, { kind: "narrow", from: "server3", to: "server1", bytesPerMilli: 100, lasts: 600 }),
        crashAt({ host: "server1", fact: "acknowledged", nth: 1 }, "server1", { power: "nothing", down: 100 }),
      ],
    }),
    shows: ["SNAP"],
    told: ["client1 getChildren /big: a, b"],
  },
  {
    scenario: scenario({
      name: "newleader-ack-precedes-proposal-acks",
      about: "A server joins an epoch that already has writes. It acknowledges NEWLEADER before any proposal.",
      clients: [
        clientAt("server2", [
          { at: 600, op: "create", path: "/a" },
          { at: 610, op: "create", path: "/b" },
        ]),
      ],
      faults: [crashAt(300, "server1", { down: 500 }), crashAt(400, "server3", { down: 50 })],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /b: OK"],
    historic: "ZOOKEEPER-4685",
    mutant: "first-ack-must-be-newleader",
  },
  {
    scenario: scenario({
      name: "connection-lost-during-diff",
      about: "The connection breaks between DIFF and its transactions. The server's last zxid does not advance.",
      clients: [
        clientAt("server2", [
          { at: 600, op: "create", path: "/missed" },
          { at: 1500, op: "reconnect", to: "server1" },
          { at: 1600, op: "exists", path: "/missed" },
        ]),
      ],
      faults: [
        crashAt(500, "server1", { down: 500 }),
        faultAt(800, { kind: "narrow", from: "server3", to: "server1", bytesPerMilli: 1, lasts: 500 }),
        faultAt({ host: "server1", fact: "synced", nth: 2 }, reset("server3", "server1")),
      ],
    }),
    shows: ["synchronisation broken off"],
    told: ["client1 exists /missed: OK"],
    historic: "ZOOKEEPER-2355",
    mutant: "memory-zxid-from-diff",
  },
  {
    scenario: scenario({
      name: "commit-during-synchronization",
      about: "A pending write commits while a rejoining server is still synchronizing.",
      clients: [clientAt("server3", [{ at: 1000, op: "create", path: "/waiting" }])],
      faults: [
        crashAt(500, "server1", { down: 510 }),
        faultAt(990, { kind: "slow", from: "server1", to: "server3", by: 50, lasts: Infinity }),
        faultAt(990, { kind: "block", from: "server2", to: "server3", lasts: Infinity }),
        // The leader has sent NEWLEADER. Its ACK is delayed, so server2's ACK of the write arrives first.
        faultAt({ host: "server1", fact: "synced", nth: 2 }, { kind: "heal" }),
      ],
    }),
    shows: ["commit between NEWLEADER and UPTODATE"],
    told: ["client1 create /waiting: OK"],
    historic: "ZOOKEEPER-4394",
    mutant: "commits-dropped-in-sync-window",
  },
  {
    scenario: scenario({
      name: "diff-from-disk-under-writes",
      about:
        "A DIFF reads txns from disk before they commit, and the in-memory log drops them. The learner misses none.",
      ensemble: { finalizeWait: 5, snapshotSizeFactor: 100 },
      sizes: { bytes: 2000, nodes: 3, txns: 1 },
      clients: [clientAt("server3", steadyWrites(40, 50, 1), { pipeline: 8 })],
      faults: [
        crashAt(60, "server1", { down: 90 }),
        faultAt(150, { kind: "slow", from: "server3", to: "server1", by: 1, lasts: 50 }),
        faultAt(150, { kind: "slow", from: "server2", to: "server3", by: 1, lasts: 50 }),
      ],
      calmAt: 400,
      phases: [],
    }),
    shows: ["history from the log on disk"],
    mutant: "disk-batch-dropped",
  },
  {
    scenario: scenario({
      name: "killed-after-a-fuzzy-snap",
      about:
        "A SNAP begins in one epoch and ends in the next. The learner is killed at once, and its files are intact.",
      ensemble: { finalizeWait: 5, snapshotSizeFactor: -1 },
      sizes: { bytes: 128, nodes: 3, txns: 1 },
      clients: [clientAt("server3", steadyWrites(30, 75, 2), { pipeline: 8 })],
      faults: [
        crashAt(60, "server1", { down: 90 }),
        // The next epoch is established only when server2 returns, in the middle of the SNAP.
        crashAt(140, "server2", { down: 70 }),
        crashAt(140, "server3", { down: 10 }),
        faultAt(150, { kind: "slow", from: "server3", to: "server1", by: 4, lasts: 150 }),
        crashAt({ host: "server1", disk: "sync", name: "/log.2", nth: 1 }, "server1", { down: 5 }),
      ],
      calmAt: 1000,
      phases: [],
    }),
    shows: ["SNAP"],
    never: ["repaired from a leader"],
    mutant: "snap-fuzziness-unrecorded",
  },
  {
    scenario: scenario({
      name: "observer-meets-replaced-leader",
      about: "An observer reaches only a leader that has been replaced and lacks a commit. It keeps its own history.",
      observers: 1,
      ensemble: { syncLimit: 12 },
      network: { ...FAST_NETWORK, connectTimeout: [20_000, 30_000] },
      clients: [
        {
          steps: [
            { at: 500, op: "reconnect", to: "server1" },
            { at: 750, op: "create", path: "/a" },
          ],
        },
      ],
      faults: [
        partitionAt(300, ["server3"], ["server1", "server2"], { lasts: 1100 }),
        partitionAt(300, ["server3"], ["server4"], { lasts: 480 }),
        // The others leave server3 at once, and it does not notice.
        ...["server1", "server2", "server4"].map((from) =>
          faultAt(300, { kind: "cut", from, to: "server3", how: "half" }),
        ),
        partitionAt(800, ["server4"], ["server1", "server2"], { lasts: 600 }),
        faultAt(800, reset("server4", "server2")),
      ],
      calmAt: 1400,
      phases: [],
    }),
    shows: ["observer", "epoch changed"],
    never: ["history set aside"],
  },
];

/** Creates `nodes` from 60 ms on. From 150 ms on, sets one of them in every `every` ms. */
function steadyWrites(nodes: number, writes: number, every: number): Step[] {
  return [
    ...Array.from({ length: nodes }, (_, i): Step => ({ at: 60 + i, op: "create", path: `/n${i}`, data: 100 })),
    ...Array.from({ length: writes }, (_, i): Step => ({ at: 150 + i * every, op: "setData", path: `/n${i % nodes}` })),
  ];
}
