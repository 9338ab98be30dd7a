/** Scenarios with slow, full, corrupt or replaced disks. */
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt } from "../sim/faults/records.ts";

export const DISKS: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "disk-that-fails-once",
      about: "A follower's log write fails. It exits instead of leaving a gap, and recovers fully.",
      clients: [
        clientAt("server2", [
          { at: 400, op: "create", path: "/kept" },
          { at: 1000, op: "reconnect", to: "server1" },
          { at: 1100, op: "exists", path: "/kept" },
        ]),
      ],
      faults: [
        faultAt(300, { kind: "diskError", host: "server1", verb: "append", name: "/log.", error: "io", times: 1 }),
      ],
    }),
    shows: [],
    told: ["client1 exists /kept: OK"],
    historic: "ZOOKEEPER-4882",
    mutant: "append-error-swallowed",
  },
  {
    scenario: scenario({
      name: "full-disk",
      about: "The leader's disk fills up. It exits, the others continue, and it rejoins once there is space.",
      config: { preAllocSize: 0 },
      clients: [
        clientAt("server2", [
          { at: 400, op: "create", path: "/big", data: 3000 },
          { at: 1000, op: "create", path: "/small" },
        ]),
      ],
      faults: [faultAt(300, { kind: "diskFull", host: "server3", room: 1000, lasts: 1000 })],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /small: OK"],
    historic: "ZOOKEEPER-3701",
  },
  {
    scenario: scenario({
      name: "corrupt-entry-at-end-of-epoch",
      about:
        "An epoch's last transaction is corrupt in the middle of a log, and the server is repaired from the leader.",
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/a" },
          { at: 1000, op: "create", path: "/b" },
          { at: 2500, op: "reconnect", to: "server1" },
          { at: 2600, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(400, "server3", { down: 300 }),
        // Corrupts the entry's length field.
        faultAt(1500, { kind: "rot", host: "server1", name: "/log.", offset: 88, mask: 1 }),
        crashAt(1500, "server1", { down: 100 }),
      ],
    }),
    shows: ["epoch changed", "SNAP", "repaired from a leader"],
    told: ["client1 getChildren /: a, b, zookeeper"],
    historic: "ZOOKEEPER-3231",
    mutant: "damage-taken-for-end",
  },
  {
    scenario: scenario({
      name: "damaged-server-waits-for-the-other-copy",
      about: "One of two copies of a write is corrupt, so no leader is elected until the other copy is back.",
      clients: [
        clientAt("server3", [
          { at: 400, op: "create", path: "/a" },
          { at: 2800, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(300, "server2", { down: 400 }),
        faultAt(500, { kind: "rot", host: "server1", name: "/log.", offset: 40, mask: 1 }),
        crashAt(500, "server1", { down: 100 }),
        crashAt(500, "server3", { down: 1500 }),
      ],
    }),
    shows: ["repaired from a leader"],
    told: ["client1 getChildren /: a, zookeeper"],
    mutant: "votes-before-repair",
  },
  {
    scenario: scenario({
      name: "damaged-server-killed-at-epoch-write",
      about: "A damaged server is killed before its new acceptedEpoch is durable, and syncs it at the next start.",
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/a" },
          { at: 2800, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        faultAt(400, { kind: "rot", host: "server1", name: "/log.", offset: 40, mask: 1 }),
        crashAt(500, "server3", { down: 100 }),
        crashAt({ host: "server1", nth: 3, disk: "rename", name: "acceptedEpoch" }, "server1", { down: 100 }),
      ],
    }),
    shows: ["repaired from a leader"],
    told: ["client1 getChildren /: a, zookeeper"],
  },
  {
    scenario: scenario({
      name: "corrupt-newest-snapshot",
      about: "The newest snapshot is corrupt. The previous one and the log restore the same tree.",
      config: { snapCount: 2 },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/a" },
          { at: 320, op: "create", path: "/b" },
          { at: 340, op: "create", path: "/c" },
          { at: 360, op: "create", path: "/d" },
          { at: 1500, op: "reconnect", to: "server1" },
          { at: 1600, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(500, "server1", { down: 200 }),
        faultAt(600, { kind: "rot", host: "server1", name: "data/version-2/snapshot.100000006", offset: 100, mask: 1 }),
      ],
    }),
    shows: ["broken snapshot passed over"],
    told: ["client1 getChildren /: a, b, c, d, zookeeper"],
  },
  {
    scenario: scenario({
      name: "only-snapshot-cannot-be-read",
      about: "Reading the only snapshot fails. The server does not start with an empty tree.",
      ensemble: { forceSnapshotSync: true },
      clients: [
        clientAt("server1", [
          { at: 400, op: "create", path: "/a" },
          { at: 2000, op: "exists", path: "/a" },
        ]),
      ],
      faults: [
        crashAt(300, "server2", { down: 1100 }),
        // After this restart it has only the snapshot from a SNAP, and no log.
        crashAt(500, "server1", { down: 50 }),
        crashAt(800, "server1", { down: 100 }),
        faultAt(850, { kind: "diskError", host: "server1", verb: "readAt", name: "snapshot.", error: "io", times: 1 }),
        // The remaining server, server2, lacks the write.
        crashAt(800, "server3", { down: 1700 }),
      ],
    }),
    shows: ["SNAP", "epoch changed"],
    told: ["client1 create /a: OK", "client1 exists /a: OK"],
    mutant: "broken-snapshot-ignored",
  },
  {
    scenario: scenario({
      name: "older-snapshot-is-not-enough",
      about: "The newest snapshot is unreadable and no log covers it. The server does not fall back to an older one.",
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/a" },
          { at: 2000, op: "exists", path: "/a" },
        ]),
      ],
      faults: [
        crashAt(1, "server1", { down: 600 }),
        // It has received a SNAP, and is about to remove its initial empty snapshot.
        crashAt({ host: "server1", disk: "rename", name: "/rewriting", nth: 1 }, "server1", {
          power: "nothing",
          down: 50,
        }),
        crashAt(1000, "server1", { down: 50 }),
        faultAt(1000, { kind: "diskError", host: "server1", verb: "readAt", name: "snapshot.", error: "io", times: 1 }),
      ],
    }),
    shows: ["SNAP"],
    told: ["client1 create /a: OK", "client1 exists /a: OK"],
  },
  {
    scenario: scenario({
      name: "epoch-that-cannot-be-written",
      about: "Writing the new epoch fails. The server does not acknowledge it until the write succeeds.",
      clients: [clientAt("server2", [{ at: 300, op: "create", path: "/kept" }])],
      faults: [
        faultAt(350, {
          kind: "diskError",
          host: "server1",
          verb: "sync",
          name: "acceptedEpoch",
          error: "io",
          times: 1,
        }),
        crashAt(400, "server3", { down: 1000 }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /kept: OK"],
    historic: "ZOOKEEPER-2307",
    mutant: "epoch-in-memory-first",
  },
  {
    scenario: scenario({
      name: "busy-disk",
      about: "The leader's disk is slow. Two followers form the quorum, and the write survives the leader.",
      clients: [
        clientAt("server2", [
          { at: 500, op: "create", path: "/a" },
          { at: 1500, op: "exists", path: "/a" },
        ]),
      ],
      faults: [
        faultAt(400, { kind: "slowDisk", host: "server3", by: 500, lasts: 1000 }),
        crashAt(550, "server3", { power: "nothing", down: 1200 }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /a: OK", "client1 exists /a: OK"],
  },
  {
    scenario: scenario({
      name: "replaced-disk",
      about: "A server is replaced by one with an empty disk after the others have converged.",
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/a" },
          { at: 3000, op: "reconnect", to: "server1" },
          { at: 3100, op: "exists", path: "/a" },
        ]),
      ],
      faults: [faultAt(500, { kind: "loseDisk", host: "server1", down: 2200 })],
      calmAt: 3500,
    }),
    shows: ["SNAP"],
    told: ["client1 exists /a: OK"],
    historic: "ZOOKEEPER-2325",
  },
  {
    scenario: scenario({
      name: "wiped-member-beside-a-lagging-one",
      about:
        "One of two copies of a write is wiped. The empty member elects no leader with the one that lacks the write.",
      clients: [
        clientAt("server3", [
          { at: 400, op: "create", path: "/a" },
          { at: 2800, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(300, "server2", { down: 400 }),
        faultAt(500, { kind: "loseDisk", host: "server1", down: 100 }),
        crashAt(500, "server3", { down: 1500 }),
      ],
    }),
    shows: ["repaired from a leader"],
    told: ["client1 getChildren /: a, zookeeper"],
    mutant: "wiped-member-votes",
  },
  {
    scenario: scenario({
      name: "lost-logs-win-no-election",
      about:
        "A member loses its logs and keeps its newer epoch. It does not vote, so it cannot lead without the writes.",
      oneVolume: false,
      clients: [
        clientAt("server3", [
          { at: 300, op: "create", path: "/a" },
          { at: 2800, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        crashAt(400, "server3", { down: 700 }),
        faultAt(1000, { kind: "loseFiles", host: "server1", files: "logs", down: 100 }),
        crashAt(1000, "server2", { down: 1000 }),
      ],
    }),
    shows: ["repaired from a leader"],
    told: ["client1 getChildren /: a, zookeeper"],
  },
  {
    scenario: scenario({
      name: "cleaner-empties-every-member",
      about: "Every member's files are removed while it serves. Each writes them again, so a power loss takes nothing.",
      clients: [
        clientAt("server3", [
          { at: 300, op: "create", path: "/a" },
          { at: 3000, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        faultAt(400, { kind: "removeFiles", host: "servers", files: "directories" }),
        crashAt(2000, "servers", { power: "nothing", down: 100 }),
      ],
    }),
    shows: ["removed files rewritten"],
    never: ["repaired from a leader"],
    told: ["client1 getChildren /: a, zookeeper"],
  },
  {
    scenario: scenario({
      name: "late-first-start",
      about: "A member starts for the first time while another is down. No member knows it, so it votes at once.",
      clients: [
        clientAt("server2", [
          { at: 400, op: "create", path: "/a" },
          { at: 2000, op: "create", path: "/b" },
        ]),
      ],
      faults: [crashAt(0, "server1", { down: 700 }), crashAt(500, "server3", { down: 2400 })],
    }),
    shows: ["epoch changed"],
    never: ["repaired from a leader"],
    told: ["client1 create /b: OK"],
  },
];
