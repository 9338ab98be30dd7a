/** Scenarios about accepted epochs, an epoch's initial history, and the ACKs of servers that reconnect. */
import { FAST_DISK } from "../sim/world/disk/disk.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt } from "../sim/faults/records.ts";

/** The zxid in the ACK of the second epoch's NEWLEADER. */
const SECOND_EPOCH = 0x2_0000_0000;

export const EPOCHS: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "follower-accepted-a-later-epoch",
      about:
        "A server has accepted epochs that were never established. The leader of an earlier epoch steps down for it.",
      clients: [
        clientAt("server2", [
          { at: 1200, op: "create", path: "/a" },
          { at: 2500, op: "create", path: "/b" },
        ]),
      ],
      faults: [
        crashAt(400, "server1", { down: 600 }),
        crashAt(500, "server3", { down: 50 }),
        // Twice it is elected, writes its epoch, and crashes before another server learns of it.
        crashAt({ host: "server3", fact: "promised", value: 2, nth: 1 }, "server3", { down: 50 }),
        crashAt({ host: "server3", fact: "promised", value: 3, nth: 1 }, "server3", { down: 1000 }),
      ],
    }),
    shows: ["leader gave way to a promise"],
    told: ["client1 create /a: OK", "client1 create /b: OK"],
    mutant: "later-promise-ignored",
  },
  {
    scenario: scenario({
      name: "epoch-without-a-write",
      about: "All servers restart twice with no write in between. An epoch's first zxid is not a transaction.",
      ensemble: { snapshotSizeFactor: 0 },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/a" },
          { at: 2000, op: "exists", path: "/a" },
        ]),
      ],
      faults: [400, 1000].flatMap((at) =>
        ["server1", "server2", "server3"].map((host) =>
          faultAt(at, { kind: "crash" as const, host, seed: 0, down: 50 }),
        ),
      ),
    }),
    shows: ["epoch changed"],
    told: ["client1 exists /a: OK"],
  },
  {
    scenario: scenario({
      name: "power-loss-at-newleader-ack",
      seed: 2,
      about: "A follower loses power as it acknowledges NEWLEADER. It keeps the epoch's initial history.",
      clients: [
        clientAt("server2", [
          { at: 400, op: "create", path: "/missed" },
          { at: 1500, op: "reconnect", to: "server1" },
          { at: 1600, op: "exists", path: "/missed" },
        ]),
      ],
      faults: [
        crashAt(300, "server1", { down: 400 }),
        crashAt(500, "server3", { down: 500 }),
        crashAt({ host: "server1", fact: "acknowledged", value: SECOND_EPOCH, nth: 1 }, "server1", {
          power: "nothing",
          down: 100,
        }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 exists /missed: OK"],
    historic: "ZOOKEEPER-3104",
    mutant: "newleader-jumps-queue",
  },
  {
    scenario: scenario({
      name: "acknowledged-proposal-truncated",
      about: "A follower truncates a proposal that it had acknowledged. The leader no longer counts that ACK.",
      voters: 5,
      disk: { ...FAST_DISK, sync: [5000, 7000] },
      clients: [clientAt("server5", [{ at: 600, op: "create", path: "/a" }])],
      faults: [
        crashAt(400, "server4", { down: Infinity }),
        faultAt(590, { kind: "block", from: "server5", to: "server3", lasts: Infinity }),
        // The third ACK arrives after the second ACK's sender has truncated the txn.
        faultAt(500, { kind: "slow", from: "server2", to: "server5", by: 172, lasts: 500 }),
        crashAt(710, "server1", { down: 10 }),
      ],
    }),
    shows: ["TRUNC"],
    told: ["client1 create /a: OK"],
    mutant: "old-acks-count",
  },
  {
    scenario: scenario({
      name: "leader-crash-during-epoch-write",
      about: "An acceptedEpoch write is still pending when the leader crashes, and the next leader's epoch is lower.",
      calmAt: 5000,
      clients: [{ steps: [{ at: 3000, op: "create", path: "/a" }] }],
      faults: [
        crashAt(390, "server2", { down: 1370 }),
        crashAt(400, "server3", { down: 50 }),
        crashAt({ host: "server3", fact: "promised", value: 2, nth: 1 }, "server3", { down: 50 }),
        faultAt(
          { says: "LEADERINFO epoch 3", from: "server3", to: "server1", nth: 1 },
          { kind: "slowDisk", host: "server1", by: 200, lasts: 2000 },
        ),
        crashAt({ host: "server1", disk: "append", name: "acceptedEpoch", nth: 3 }, "server3", { down: 1500 }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /a: OK"],
  },
];
