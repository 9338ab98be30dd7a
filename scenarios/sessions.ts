/** Scenarios about sessions that move between servers or expire, and about their ephemeral nodes. */
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt, partitionAt } from "../sim/faults/records.ts";

export const SESSIONS: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "client-that-dies",
      about: "A client crashes. Its session expires, its ephemeral node is deleted, and a watcher is notified.",
      clients: [
        clientAt(
          "server1",
          [
            { at: 300, op: "create", path: "/alive", mode: "ephemeral" },
            { at: 500, op: "abandon" },
          ],
          { sessionTimeout: 400 },
        ),
        clientAt("server2", [
          { at: 400, op: "exists", path: "/alive", watch: true },
          { at: 600, op: "exists", path: "/alive" },
          { at: 1500, op: "exists", path: "/alive" },
        ]),
      ],
    }),
    shows: ["session expired", "watch fired"],
    told: ["client2 exists /alive: OK", "client2 hears that /alive is deleted", "client2 exists /alive: NONODE"],
    mutant: "expired-not-closed",
  },
  {
    scenario: scenario({
      name: "request-arrives-after-session-close",
      about: "A request arrives after its client has moved and closed the session. It is not executed.",
      ensemble: { localSessionsEnabled: true, localSessionsUpgradingEnabled: true },
      clients: [
        {
          steps: [
            // Upgrades its local session to a global one, which can move.
            { at: 300, op: "create", path: "/mine", mode: "ephemeral" },
            { at: 400, op: "reconnect", to: "server2" },
            { at: 600, op: "create", path: "/late" },
            { at: 620, op: "reconnect", to: "server1" },
            { at: 650, op: "closeSession" },
            { at: 1500, op: "exists", path: "/late" },
          ],
        },
      ],
      faults: [faultAt(500, { kind: "slow", from: "server2", to: "server3", by: 200, lasts: 500 })],
    }),
    shows: ["session moved", "write without an answer"],
    told: ["client1 create /late: no answer", "client1 exists /late: NONODE"],
  },
  {
    scenario: scenario({
      name: "session-outlives-its-leader",
      about: "Sessions and their ephemeral nodes survive a leader crash.",
      clients: [
        clientAt("server3", [
          { at: 300, op: "create", path: "/mine", mode: "ephemeral" },
          { at: 1500, op: "exists", path: "/mine" },
        ]),
      ],
      faults: [crashAt(400, "server3", { down: 2000 })],
    }),
    shows: ["epoch changed", "session moved"],
    told: ["client1 exists /mine: OK"],
  },
  {
    scenario: scenario({
      name: "sessions-outlive-a-change-of-passwords",
      about:
        "Servers restart with and without secretSessionPasswords=false. The passwords change, and every session resumes.",
      passwords: { publicOneIn: 5 },
      calmAt: 9000,
      clients: ["server1", "server2", "server3"].map((server, i) =>
        clientAt(server, [
          { at: 300, op: "create", path: `/mine${i}`, mode: "ephemeral" },
          { at: 8500, op: "exists", path: `/mine${i}` },
        ]),
      ),
      faults: Array.from({ length: 24 }, (_, i) => crashAt(500 + 320 * i, `server${1 + (i % 3)}`, { down: 50 })),
    }),
    shows: ["public passwords", "election for the passwords"],
    told: ["client1 exists /mine0: OK", "client2 exists /mine1: OK", "client3 exists /mine2: OK"],
  },
  {
    scenario: scenario({
      name: "sessions-outlive-a-foreign-key",
      about:
        "A server restarts with another ensemble's sessionKey, and forms a quorum with one other. Every session resumes.",
      passwords: { foreignKeyAt: 3 },
      calmAt: 4000,
      clients: ["server1", "server2", "server3"].map((server, i) =>
        clientAt(server, [
          { at: 300, op: "create", path: `/mine${i}`, mode: "ephemeral" },
          { at: 3500, op: "exists", path: `/mine${i}` },
        ]),
      ),
      faults: [
        crashAt(800, "server1", { down: 1500 }),
        crashAt(800, "server2", { down: 50 }),
        crashAt(800, "server3", { down: 50 }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 exists /mine0: OK", "client2 exists /mine1: OK", "client3 exists /mine2: OK"],
  },
  {
    scenario: scenario({
      name: "session-moves-from-idle-leader",
      about: "With no write since the election, a client moves from the leader to a follower and keeps its session.",
      clients: [
        clientAt("server1", [
          { at: 300, op: "create", path: "/mine", mode: "ephemeral" },
          { at: 1500, op: "reconnect", to: "server2" },
          { at: 1700, op: "exists", path: "/mine" },
          { at: 5000, op: "exists", path: "/mine" },
        ]),
      ],
      faults: [crashAt(500, "server3", { down: 500 }), partitionAt(2000, ["client1"], ["server2"], { lasts: 4000 })],
      calmAt: 7000,
    }),
    shows: ["epoch changed", "session moved"],
    told: ["client1 exists /mine: OK", "client1 exists /mine: OK"],
  },
  {
    scenario: scenario({
      name: "follower-keeps-session-alive",
      about: "A client talks only to a follower, which keeps its session alive at the leader.",
      clients: [
        clientAt(
          "server1",
          [
            { at: 300, op: "create", path: "/mine", mode: "ephemeral" },
            { at: 2500, op: "exists", path: "/mine" },
          ],
          { sessionTimeout: 500 },
        ),
        clientAt("server1", [], { sessionTimeout: 500 }),
      ],
    }),
    shows: [],
    told: ["client1 exists /mine: OK"],
    mutant: "touches-ignored",
  },
  {
    scenario: scenario({
      name: "writes-keep-session-alive",
      about:
        "A follower's session heartbeats queue behind its client's writes. A client that keeps writing keeps its session.",
      ensemble: { syncLimit: 30 },
      clients: [
        clientAt(
          "server1",
          [
            { at: 300, op: "create", path: "/mine", mode: "ephemeral" },
            ...Array.from({ length: 18 }, () => ({ at: 1000, op: "setData", path: "/mine", data: 150 }) as const),
            { at: 4600, op: "exists", path: "/mine" },
          ],
          { sessionTimeout: 600, pipeline: 18 },
        ),
      ],
      faults: [faultAt(1000, { kind: "narrow", from: "server1", to: "server3", bytesPerMilli: 2, lasts: 2500 })],
      calmAt: 5000,
    }),
    shows: [],
    told: ["client1 exists /mine: OK"],
    mutant: "requests-not-heard",
  },
  {
    scenario: scenario({
      name: "request-from-old-connection-refused",
      about: "A client moves while its old server is still forwarding a request. That request is refused.",
      clients: [
        clientAt("server1", [
          { at: 400, op: "create", path: "/late" },
          { at: 410, op: "reconnect", to: "server2" },
          { at: 411, op: "create", path: "/next" },
          { at: 700, op: "exists", path: "/late" },
        ]),
      ],
      faults: [faultAt(390, { kind: "slow", from: "server1", to: "server3", by: 150, lasts: 100 })],
    }),
    shows: ["session moved"],
    told: ["client1 create /late: no answer", "client1 create /next: OK", "client1 exists /late: NONODE"],
    mutant: "owner-not-checked",
  },
  {
    scenario: scenario({
      name: "write-in-flight-at-session-expiry",
      about: "A session ends while one of its writes is in flight to the leader. The write fails.",
      clients: [
        clientAt("server1", [{ at: 510, op: "create", path: "/late", mode: "ephemeral" }], { sessionTimeout: 200 }),
        clientAt("server2", [{ at: 1500, op: "exists", path: "/late" }]),
      ],
      faults: [faultAt(500, { kind: "block", from: "server1", to: "server3", lasts: 450 })],
    }),
    shows: ["session expired"],
    told: ["client2 exists /late: NONODE"],
    historic: "ZOOKEEPER-1208",
    mutant: "session-not-checked",
  },
  {
    scenario: scenario({
      name: "snap-includes-sessions",
      about: "A server synchronized by SNAP becomes leader and expires the session of a dead client.",
      clients: [
        clientAt(
          "server1",
          [
            { at: 300, op: "create", path: "/mine", mode: "ephemeral" },
            { at: 900, op: "abandon" },
          ],
          { sessionTimeout: 400 },
        ),
        clientAt("server1", [{ at: 2500, op: "exists", path: "/mine" }]),
      ],
      faults: [crashAt(0, "server3", { down: 500 }), crashAt(890, "server2", { down: 1000 })],
    }),
    shows: ["SNAP", "epoch changed", "session expired"],
    told: ["client2 exists /mine: NONODE"],
    historic: "ZOOKEEPER-1367",
    mutant: "sessions-not-synced",
  },
  {
    scenario: scenario({
      name: "end-of-a-session-in-the-log",
      about: "A server replays a log in which a session opens and closes. The ephemeral node is deleted.",
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/mine", mode: "ephemeral" },
          { at: 400, op: "closeSession" },
        ]),
        clientAt("server2", [
          { at: 1200, op: "reconnect", to: "server1" },
          { at: 1300, op: "exists", path: "/mine" },
        ]),
      ],
      faults: [crashAt(600, "server1", { down: 100 })],
    }),
    shows: [],
    told: ["client2 exists /mine: NONODE"],
    historic: "ZOOKEEPER-3144",
    mutant: "close-not-replayed",
  },
  {
    scenario: scenario({
      name: "session-ends-while-server-is-down",
      about: "A session ends while a server is down. After rejoining, that server has nothing left of it.",
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/mine", mode: "ephemeral" },
          { at: 500, op: "closeSession" },
        ]),
        clientAt("server2", [
          { at: 1200, op: "reconnect", to: "server1" },
          { at: 1400, op: "exists", path: "/mine" },
        ]),
      ],
      faults: [crashAt(400, "server1", { down: 500 })],
    }),
    shows: [],
    told: ["client1 closeSession: OK", "client2 exists /mine: NONODE"],
    historic: "ZOOKEEPER-5010",
  },
];
