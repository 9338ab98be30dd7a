/**
 * Scenarios in which the leader crashes, pauses or is partitioned, and a server with all committed writes takes over.
 */
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt, partitionAt } from "../sim/faults/records.ts";

export const ELECTIONS: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "leader-crashes-before-reply",
      about: "The leader crashes between commit and reply. The write takes effect, but the client gets no reply.",
      clients: [
        clientAt("server3", [
          { at: 400, op: "create", path: "/a" },
          { at: 1000, op: "exists", path: "/a" },
        ]),
      ],
      faults: [crashAt({ host: "server3", fact: "committed", nth: 3 }, "server3", { down: 1000 })],
    }),
    shows: ["write without an answer", "epoch changed"],
    told: ["client1 create /a: no answer", "client1 exists /a: OK"],
    mutant: "epoch-reused",
  },
  {
    scenario: scenario({
      name: "leader-crashes-before-proposal",
      about: "The leader crashes before its proposal leaves. The write does not take effect.",
      clients: [
        clientAt("server3", [
          { at: 400, op: "create", path: "/a" },
          { at: 1000, op: "exists", path: "/a" },
        ]),
      ],
      faults: [crashAt({ host: "server3", fact: "proposed", nth: 3 }, "server3", { down: 1000 })],
    }),
    shows: ["write without an answer", "epoch changed"],
    told: ["client1 create /a: no answer", "client1 exists /a: NONODE"],
  },
  {
    scenario: scenario({
      name: "longest-history-leads",
      about: "The server with the highest id has missed writes. A server that has them wins the election.",
      clients: [
        clientAt("server1", [
          { at: 600, op: "create", path: "/kept" },
          { at: 1500, op: "exists", path: "/kept" },
        ]),
      ],
      faults: [crashAt(300, "server3", { down: 700 }), crashAt(900, "server2", { down: 1200 })],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /kept: OK", "client1 exists /kept: OK"],
    historic: "ZOOKEEPER-335",
    mutant: "vote-ignores-history",
  },
  {
    scenario: scenario({
      name: "two-leaders",
      about: "A partitioned leader still serves stale reads, but cannot commit writes.",
      clients: [
        clientAt(
          "server3",
          [
            // Its last reply before the leader pauses.
            { at: 440, op: "exists", path: "/" },
            { at: 1590, op: "exists", path: "/new" },
            { at: 1590, op: "create", path: "/lost" },
          ],
          { sessionTimeout: 2000 },
        ),
        // A short timeout, so that it soon stops trying the old leader.
        clientAt(
          "server1",
          [
            { at: 900, op: "create", path: "/new" },
            { at: 2500, op: "exists", path: "/lost" },
          ],
          { sessionTimeout: 200 },
        ),
      ],
      faults: [
        partitionAt(400, ["client1", "server3"], ["server1", "server2", "client2"], { lasts: 1700 }),
        // On resuming it processes the queued requests before it notices the partition.
        faultAt(450, { kind: "pause", host: "server3", lasts: 1150 }),
      ],
    }),
    shows: ["epoch changed", "write without an answer"],
    told: [
      "client2 create /new: OK",
      "client1 exists /new: NONODE",
      "client1 create /lost: no answer",
      "client2 exists /lost: NONODE",
    ],
    historic: "ZOOKEEPER-1675",
    mutant: "commit-without-quorum",
  },
  {
    scenario: scenario({
      name: "paused-leader",
      about: "The leader is paused for two seconds. The others elect a new one, which it follows on resuming.",
      clients: [
        clientAt(
          "server1",
          [
            { at: 1600, op: "create", path: "/meanwhile" },
            { at: 2700, op: "reconnect", to: "server3" },
            { at: 2800, op: "exists", path: "/meanwhile" },
          ],
          { sessionTimeout: 600 },
        ),
      ],
      faults: [faultAt(400, { kind: "pause", host: "server3", lasts: 2000 })],
    }),
    shows: ["epoch changed"],
    told: ["client1 exists /meanwhile: OK"],
  },
  {
    scenario: scenario({
      name: "restarted-server-joins",
      about: "A restarted server joins the current leader without a new election.",
      clients: [clientAt("server2", [{ at: 1000, op: "create", path: "/a" }])],
      faults: [crashAt(400, "server1", { down: 100 }), crashAt(700, "server1", { down: 100 })],
    }),
    shows: ["DIFF"],
    never: ["epoch changed"],
    historic: "ZOOKEEPER-975 and 1732",
  },
  {
    scenario: scenario({
      name: "minority-waits",
      about: "Two of five servers accept no writes until a third returns.",
      voters: 5,
      clients: [
        clientAt("server1", [
          { at: 600, op: "create", path: "/a" },
          { at: 2500, op: "create", path: "/b" },
        ]),
      ],
      faults: ["server3", "server4", "server5"].map((host, i) => crashAt(400, host, { down: 1500 + 400 * i })),
    }),
    shows: ["epoch changed"],
    told: ["client1 create /b: OK"],
  },
  {
    scenario: scenario({
      name: "reading-without-a-quorum",
      about: "Two of three servers are down. The third serves read-only clients until they return.",
      config: { readOnlyModeEnabled: true, maxSessionTimeout: 10_000 },
      clients: [
        {
          sessionTimeout: 1000,
          readOnly: true,
          steps: [400, 4500].map((at) => ({ at, op: "create", path: `/at-${at}` })),
        },
      ],
      faults: ["server2", "server3"].map((host) => crashAt(500, host, { seed: 1, down: 3500 })),
      calmAt: 5000,
    }),
    shows: ["read-only server", "client of a read-only server"],
    told: ["client1 create /at-4500: OK"],
  },
  {
    scenario: scenario({
      name: "leader-cannot-receive",
      about: "The leader can send but not receive. It steps down, and another server leads.",
      clients: [clientAt("server1", [{ at: 1500, op: "create", path: "/a" }])],
      faults: [
        faultAt(400, { kind: "partition", groups: [["server1", "server2"], ["server3"]], oneWay: true, lasts: 2000 }),
        // The followers cannot agree before the old leader votes again, so they first elect that one.
        faultAt(400, { kind: "partition", groups: [["server1"], ["server2"]], lasts: 800 }),
      ],
    }),
    shows: ["leader without a quorum", "epoch changed"],
    told: ["client1 create /a: OK"],
    mutant: "epoch-waited-for-forever",
  },
  {
    scenario: scenario({
      name: "ring-of-majorities",
      about: "Each of five servers reaches only its two neighbours. The leader keeps its quorum.",
      voters: 5,
      clients: [clientAt("server1", [{ at: 1200, op: "create", path: "/a" }])],
      faults: [
        faultAt(400, {
          kind: "partition",
          groups: [
            ["server1", "server2"],
            ["server2", "server3"],
            ["server3", "server4"],
            ["server4", "server5"],
            ["server5", "server1"],
          ],
          oneWay: false,
          lasts: 1500,
        }),
      ],
    }),
    shows: [],
    never: ["epoch changed"],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "rolling-restart",
      about: "A rolling restart under writes loses nothing.",
      clients: [
        clientAt(
          "server1",
          [400, 800, 1200, 1600, 2000].map((at) => ({ at, op: "create", path: "/n-", mode: "persistentSequential" })),
        ),
      ],
      faults: ["server1", "server2", "server3"].map((host, i) => faultAt(500 + 500 * i, { kind: "stop", host })),
    }),
    shows: ["epoch changed"],
  },
  {
    scenario: scenario({
      name: "election-with-unreachable-server",
      about: "One server is unreachable. The election does not wait for it.",
      clients: [clientAt("server2", [{ at: 900, op: "create", path: "/a" }])],
      voters: 5,
      faults: [
        crashAt(300, "server1", { power: "everything", down: Infinity }),
        crashAt(400, "server5", { down: Infinity }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /a: OK"],
    historic: "ZOOKEEPER-3756",
  },
  {
    scenario: scenario({
      name: "corrupt-election-message",
      about: "An election message is corrupted. The receiver closes the connection and keeps listening.",
      clients: [clientAt("server2", [{ at: 1000, op: "create", path: "/a" }])],
      faults: [
        faultAt(399, { kind: "garble", from: "server1", to: "server2", at: 0 }),
        crashAt(400, "server3", { down: 1000 }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /a: OK"],
    historic: "ZOOKEEPER-3769",
  },
  {
    scenario: scenario({
      name: "zxid-counter-exhausted",
      about: "The zxid counter is exhausted. The leader steps down, and a new epoch starts.",
      ensemble: { initialCounter: 0xffff_fffc },
      clients: [
        clientAt("server1", [
          { at: 300, op: "create", path: "/a" },
          { at: 400, op: "create", path: "/b" },
          { at: 500, op: "create", path: "/c" },
          { at: 1000, op: "create", path: "/d" },
          { at: 1100, op: "getChildren", path: "/" },
        ]),
      ],
    }),
    shows: ["epoch ran out of zxids", "epoch changed"],
    told: ["client1 create /d: OK"],
    historic: "ZOOKEEPER-1277",
    mutant: "counter-rolls-over",
  },
];
