/** Scenarios with observers, clock steps, and network behaviour that TCP allows. */
import { FAST_NETWORK } from "../sim/world/network/network.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt } from "../sim/faults/records.ts";

export const ENVIRONMENT: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "observer-finds-next-leader",
      about: "An observer finds the next leader, and its clients continue to write through it.",
      observers: 1,
      clients: [
        clientAt("server4", [
          { at: 300, op: "create", path: "/a" },
          { at: 1500, op: "reconnect", to: "server4" },
          { at: 1600, op: "create", path: "/b" },
        ]),
      ],
      faults: [crashAt(400, "server3", { down: 2000 })],
    }),
    shows: ["observer", "epoch changed"],
    told: ["client1 create /a: OK", "client1 create /b: OK"],
  },
  {
    scenario: scenario({
      name: "observers-do-not-count",
      about: "One voter and two observers are no quorum. Writes wait for a second voter.",
      observers: 2,
      clients: [
        clientAt("server4", [
          { at: 420, op: "create", path: "/a" },
          { at: 2500, op: "create", path: "/b" },
        ]),
      ],
      faults: [crashAt(400, "server1", { down: 1500 }), crashAt(400, "server2", { down: 1500 })],
    }),
    shows: ["observer", "leader without a quorum"],
    told: ["client1 create /b: OK"],
    historic: "ZOOKEEPER-764",
  },
  {
    scenario: scenario({
      name: "clock-set-back",
      about: "The leader's wall clock is set back by an hour. Session expiry is unaffected.",
      clients: [
        clientAt(
          "server1",
          [
            { at: 300, op: "create", path: "/mine", mode: "ephemeral" },
            { at: 2500, op: "exists", path: "/mine" },
          ],
          { sessionTimeout: 400 },
        ),
      ],
      faults: [
        faultAt(500, { kind: "stepWall", host: "server3", by: -3_600_000 }),
        faultAt(1500, { kind: "stepWall", host: "server3", by: 7_200_000 }),
      ],
    }),
    shows: [],
    told: ["client1 exists /mine: OK"],
  },
  {
    scenario: scenario({
      name: "byte-by-byte",
      about: "The network delivers a few bytes at a time. Election, SNAP and a write still succeed.",
      network: { ...FAST_NETWORK, segmentation: "bytes" },
      clients: [clientAt("server2", [{ at: 500, op: "create", path: "/a", data: 300 }])],
      faults: [crashAt(0, "server1", { down: 800 })],
    }),
    shows: ["SNAP"],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "half-open-connection",
      about: "A follower's connection is left half-open. Its new connection replaces the old one at the leader.",
      clients: [clientAt("server2", [{ at: 1500, op: "create", path: "/a" }])],
      faults: [faultAt(400, { kind: "cut", from: "server1", to: "server3", how: "half" })],
    }),
    shows: [],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "server-changes-address",
      about: "A server restarts at a new address while DNS still has the old one.",
      clients: [clientAt("server2", [{ at: 1000, op: "create", path: "/a" }])],
      faults: [faultAt(400, { kind: "moveAddress", host: "server3", down: 100, stale: 1000 })],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "slow-reader",
      about: "A rejoining server reads its snapshot very slowly. The others do not wait for it.",
      ensemble: { forceSnapshotSync: true },
      network: { ...FAST_NETWORK, window: 2000 },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/big", data: 20_000 },
          { at: 1000, op: "create", path: "/small" },
          { at: 1010, op: "exists", path: "/small" },
        ]),
      ],
      faults: [
        crashAt(500, "server1", { down: 200 }),
        faultAt(600, { kind: "slowReader", host: "server1", bytesPerMilli: 20, lasts: 2000 }),
      ],
    }),
    shows: ["SNAP"],
    told: ["client1 create /small: OK", "client1 exists /small: OK"],
    historic: "ZOOKEEPER-2201",
    mutant: "one-learner-stalls-all",
  },
  {
    scenario: scenario({
      name: "copied-myid",
      about:
        "A server starts with another's myid. The ensemble continues, and the server joins once its myid is fixed.",
      clients: [clientAt("server2", [{ at: 1000, op: "create", path: "/a" }])],
      faults: [faultAt(400, { kind: "twin", host: "server1", id: 2, lasts: 1500 })],
    }),
    shows: [],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "duplicate-myid-counts-once",
      about: "A server's log counts once towards a quorum, even after it ran with another's myid.",
      clients: [
        {
          steps: [
            { at: 1000, op: "reconnect", to: "server3" },
            { at: 1800, op: "create", path: "/a" },
          ],
        },
      ],
      faults: [
        crashAt(300, "server1", { down: Infinity }),
        faultAt(400, { kind: "twin", host: "server2", id: 1, lasts: 1520 }),
        faultAt(1650, { kind: "slowDisk", host: "server3", by: 250, lasts: 1000 }),
      ],
    }),
    shows: [],
    told: ["client1 create /a: OK"],
    mutant: "old-acks-count",
  },
];
