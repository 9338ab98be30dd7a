/** Scenarios in which the servers' histories diverge. */
import { FAST_DISK } from "../sim/world/disk/disk.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt, partitionAt } from "../sim/faults/records.ts";

/** The second txn of the first epoch, after the createSession. */
/** The first write follows the createSession and its move. */
const FIRST_WRITE = 0x1_0000_0003;

export const HISTORIES: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "vote-includes-uncommitted-write",
      about: "A follower acknowledges a write and loses its leader before the COMMIT. Its vote includes the write.",
      clients: [
        clientAt("server3", [
          { at: 500, op: "create", path: "/kept" },
          { at: 1500, op: "exists", path: "/kept" },
        ]),
      ],
      faults: [
        crashAt(300, "server2", { down: 500 }),
        faultAt(
          { host: "server1", fact: "acknowledged", value: FIRST_WRITE, nth: 1 },
          { kind: "block", from: "server3", to: "server1", lasts: 300 },
        ),
        crashAt(510, "server3", { down: Infinity }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /kept: OK", "client1 exists /kept: OK"],
    historic: "ZOOKEEPER-4712",
    mutant: "skip-fast-forward",
  },
  {
    scenario: scenario({
      name: "log-ahead-of-memory",
      about:
        "A leader loses its quorum with a write that only it has logged. It reports the write and truncates it permanently.",
      clients: [
        clientAt("server3", [{ at: 420, op: "create", path: "/alone" }]),
        clientAt("server1", [
          { at: 1800, op: "create", path: "/next" },
          { at: 2200, op: "reconnect", to: "server3" },
          { at: 2300, op: "exists", path: "/alone" },
        ]),
      ],
      faults: [
        partitionAt(400, ["client1", "server3"], ["server1", "server2", "client2"], { lasts: 1200 }),
        crashAt(2000, "server3", { down: 50 }),
      ],
    }),
    shows: ["TRUNC"],
    told: ["client1 create /alone: no answer", "client2 exists /alone: NONODE"],
    historic: "ZOOKEEPER-2845",
    mutant: "skip-fast-forward",
  },
  {
    scenario: scenario({
      name: "log-writes-pending-at-election",
      seed: 5,
      about: "A leader crashes during a burst of writes. Followers finish their pending log writes before they vote.",
      clients: [
        clientAt(
          "server2",
          Array.from({ length: 20 }, (_, i) => ({ at: 500 + i, op: "create", path: `/n${i}` })),
        ),
      ],
      faults: [crashAt({ host: "server1", fact: "logged", nth: 11 }, "server3", { down: 1000 })],
    }),
    shows: ["epoch changed", "connections kept"],
    historic: "ZOOKEEPER-4541",
    mutant: "log-outlives-role",
  },
  {
    scenario: scenario({
      name: "follower-joins-idle-leader",
      about: "A server joins a leader that has proposed nothing yet, and receives what it missed.",
      clients: [
        clientAt("server2", [
          { at: 400, op: "create", path: "/missed" },
          { at: 1200, op: "reconnect", to: "server1" },
          { at: 1300, op: "exists", path: "/missed" },
        ]),
      ],
      faults: [crashAt(300, "server1", { down: 600 }), crashAt(600, "server3", { down: 50 })],
    }),
    shows: ["epoch changed"],
    told: ["client1 exists /missed: OK"],
    historic: "ZOOKEEPER-1319",
    mutant: "proposed-from-zero",
  },
  {
    scenario: scenario({
      name: "synchronized-follower-becomes-leader",
      about: "A freshly synchronized server becomes leader and synchronizes another that lacks the same writes.",
      voters: 5,
      clients: [
        clientAt("server2", [
          { at: 400, op: "create", path: "/a" },
          { at: 410, op: "create", path: "/b" },
          { at: 1500, op: "reconnect", to: "server1" },
          { at: 1600, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(300, "server4", { down: 300 }),
        crashAt(300, "server1", { down: 900 }),
        crashAt(800, "server5", { down: Infinity }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 getChildren /: a, b, zookeeper"],
    historic: "ZOOKEEPER-4925",
    mutant: "synced-txns-not-remembered",
  },
  {
    scenario: scenario({
      name: "leader-without-log-sends-snap",
      about: "A leader that was synchronized by SNAP has no earlier log, so a lagging follower gets a SNAP too.",
      voters: 5,
      ensemble: { snapshotSizeFactor: 0 },
      clients: [
        clientAt("server2", [
          { at: 250, op: "create", path: "/first" },
          { at: 400, op: "create", path: "/missed" },
          { at: 800, op: "create", path: "/logged" },
          { at: 1600, op: "reconnect", to: "server1" },
          { at: 1700, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(0, "server5", { down: 600 }),
        crashAt(300, "server1", { down: 900 }),
        crashAt(900, "server4", { down: Infinity }),
      ],
    }),
    shows: ["SNAP", "epoch changed"],
    told: ["client1 getChildren /: first, logged, missed, zookeeper"],
    historic: "ZOOKEEPER-2846",
    mutant: "disk-log-trusted",
  },
  {
    scenario: scenario({
      name: "trunc-back-to-a-snapshot",
      about: "TRUNC removes the first entry of a log, and only a snapshot holds the state before it.",
      disk: { ...FAST_DISK, sync: [4000, 5000] },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/known" },
          { at: 700, op: "create", path: "/lost" },
        ]),
        clientAt("server1", [
          { at: 1300, op: "create", path: "/next" },
          { at: 2200, op: "reconnect", to: "server3" },
          { at: 2300, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(0, "server3", { down: 500 }),
        faultAt(690, { kind: "block", from: "server2", to: "server1", lasts: 100 }),
        // Only server3 has the write, and it returns after the others have established an epoch.
        crashAt({ host: "server3", fact: "logged", nth: 1 }, "server2", { power: "nothing", down: 50 }),
        partitionAt({ host: "server3", fact: "logged", nth: 1 }, ["server3"], ["server1", "server2"], { lasts: 1000 }),
      ],
    }),
    shows: ["SNAP", "TRUNC"],
    told: ["client1 create /lost: no answer", "client2 getChildren /: known, next, zookeeper"],
    historic: "ZOOKEEPER-2832",
    mutant: "truncate-keeps-next",
  },
  {
    scenario: scenario({
      name: "truncation-fails",
      about: "A log truncation fails. The server exits and completes the truncation on restart.",
      clients: [
        clientAt("server3", [{ at: 420, op: "create", path: "/alone" }]),
        clientAt("server1", [
          { at: 2500, op: "reconnect", to: "server3" },
          { at: 2600, op: "exists", path: "/alone" },
        ]),
      ],
      faults: [
        partitionAt(400, ["client1", "server3"], ["server1", "server2", "client2"], { lasts: 1200 }),
        faultAt(400, {
          kind: "diskError",
          host: "server3",
          verb: "append",
          name: "rewriting",
          error: "full",
          times: 1,
        }),
      ],
    }),
    shows: ["TRUNC"],
    told: ["client2 exists /alone: NONODE"],
    historic: "ZOOKEEPER-3701",
    mutant: "truncate-error-ignored",
  },
  {
    scenario: scenario({
      name: "only-write-discarded-for-empty-epoch",
      about: "Two of three servers establish an epoch with no writes. The third discards the only write it has.",
      clients: [{ steps: [{ at: 3500, op: "create", path: "/a" }] }],
      faults: [
        crashAt(1, "server2", { down: 1500 }),
        crashAt({ says: "PROPOSAL", from: "server3", to: "server1", nth: 1 }, "server1", { down: 100 }),
        // The snapshot is lost in transit, and its sender stays down.
        ...[100, 2500].map((down, i) => ({
          when: { host: "server1", fact: "synced", nth: 2 } as const,
          fault: { kind: "crash", host: i === 0 ? "server1" : "server3", power: "nothing", seed: 0, down } as const,
        })),
        // The other two adopt an epoch, and log no txn.
        ...[100, Infinity].map((down, i) => ({
          when: { host: "server1", fact: "adopted", value: 3, nth: 1 } as const,
          fault: { kind: "crash", host: i === 0 ? "server1" : "server2", seed: 0, down } as const,
        })),
        // The client picks its servers at random, so it may try only one of them.
        ...["server1", "server2"].map((host) => ({
          ...faultAt(500, { kind: "refuse", host, port: "client", how: "refused", lasts: 2500 }),
          optional: true,
        })),
        // Two servers are a quorum, so the client gets its reply before the third returns.
        crashAt({ client: "client1", nth: 1, write: "answered" }, "server3", { down: 100 }),
      ],
      calmAt: 5500,
    }),
    shows: ["epoch changed", "tree asked for"],
    told: ["client1 create /a: OK"],
  },
];
