/** Scenarios about reads, watch events and ordering while some servers lag. */
import type { ScheduledFault } from "../sim/faults/table.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt, partitionAt } from "../sim/faults/records.ts";

/** The other servers refuse new clients for 200 ms from `at`. */
function onlyAt(server: string, at: number): ScheduledFault[] {
  const others = ["server1", "server2", "server3"].filter((name) => name !== server);
  return others.map((host) => faultAt(at, { kind: "refuse", host, port: "client", how: "refused", lasts: 200 }));
}

/** The leader is partitioned and paused. When clients can reach it again, it is unaware that it was replaced. */
const OLD_LEADER_COMES_BACK: readonly ScheduledFault[] = [
  partitionAt(400, ["server1", "server2"], ["server3"], { lasts: 1200 }),
  faultAt(450, { kind: "pause", host: "server3", lasts: 510 }),
];

const CONFIG_CHANGED = { type: "NodeDataChanged", path: "/config" } as const;

export const READS: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "stale-read-until-sync",
      about: "A lagging follower serves a stale read, and a current one after sync.",
      clients: [
        clientAt("server1", [
          { at: 510, op: "exists", path: "/new" },
          { at: 520, op: "sync", path: "/new" },
          { at: 520, op: "getData", path: "/new" },
        ]),
        clientAt("server2", [{ at: 500, op: "create", path: "/new", data: "here" }]),
      ],
      faults: [faultAt(490, { kind: "block", from: "server3", to: "server1", lasts: 200 })],
    }),
    shows: [],
    told: ["client1 exists /new: NONODE", 'client1 getData /new: "here"'],
    mutant: "sync-is-local",
  },
  {
    scenario: scenario({
      name: "deposed-leader-refuses-newer-client",
      about: "A deposed leader refuses a client that has seen its successor's epoch.",
      // A global session would wait for a commit, which a deposed leader cannot make.
      ensemble: { localSessionsEnabled: true },
      clients: [
        {
          reconnectDelayMax: 2,
          steps: [
            { at: 880, op: "create", path: "/seen" },
            { at: 950, op: "abandon" },
            { at: 951, op: "exists", path: "/seen" },
          ],
        },
      ],
      faults: [
        faultAt(0, { kind: "refuse", host: "server3", port: "client", how: "refused", lasts: 940 }),
        ...OLD_LEADER_COMES_BACK,
        faultAt(949, { kind: "refuse", host: "server1", port: "client", how: "refused", lasts: 60 }),
        faultAt(949, { kind: "refuse", host: "server2", port: "client", how: "refused", lasts: 60 }),
      ].map((one) => ({ ...one, optional: one.fault.kind === "refuse" })),
    }),
    shows: ["client of a newer state refused"],
    told: ["client1 exists /seen: OK"],
    mutant: "newer-clients-accepted",
  },
  {
    scenario: scenario({
      name: "set-watches-advances-client-zxid",
      about: "A client restores its watches at a server that is ahead. A lagging server then refuses it.",
      clients: [
        clientAt("server1", [{ at: 880, op: "create", path: "/seen" }]),
        clientAt("server1", [
          { at: 200, op: "getData", path: "/", watch: true },
          { at: 900, op: "reconnect", to: "server2" },
          { at: 950, op: "reconnect", to: "server3" },
          { at: 951, op: "exists", path: "/seen" },
        ]),
      ],
      faults: [
        ...OLD_LEADER_COMES_BACK,
        // Only a client whose connection is closed at the election may try server3 too early.
        {
          ...faultAt(450, { kind: "refuse", host: "server3", port: "client", how: "refused", lasts: 490 }),
          optional: true,
        },
      ],
    }),
    shows: ["client of a newer state refused"],
    told: ["client2 exists /seen: OK"],
  },
  {
    scenario: scenario({
      name: "lagging-server-refuses-newer-client",
      about:
        "A client receives a watch event and starts a new session at a lagging server. It is refused and connects elsewhere.",
      // A global session could not be created there without the leader.
      ensemble: { localSessionsEnabled: true },
      clients: [
        { steps: [{ at: 480, op: "create", path: "/told" }] },
        {
          steps: [
            { at: 300, op: "getChildren", path: "/", watch: true },
            { at: 500, op: "abandon" },
            { at: 501, op: "exists", path: "/told" },
          ],
        },
      ],
      faults: [
        // Both clients start at server1. The second can reconnect only to server2.
        ...onlyAt("server1", 0),
        ...onlyAt("server2", 490),
        partitionAt(400, ["server2"], ["server1", "server3"], { lasts: 1000 }),
      ],
    }),
    shows: ["client of a newer state refused", "watch fired"],
    told: ["client2 exists /told: OK"],
  },
  {
    scenario: scenario({
      name: "watch-event-after-reconnect",
      about: "A watched node changes while the client is disconnected. The event arrives after it reconnects.",
      clients: [
        clientAt("server1", [
          { at: 300, op: "create", path: "/watched" },
          { at: 310, op: "getData", path: "/watched", watch: true },
        ]),
        clientAt("server2", [{ at: 600, op: "setData", path: "/watched", data: "new" }]),
      ],
      faults: [partitionAt(400, ["client1"], ["server1", "server2", "server3"], { lasts: 600 })],
    }),
    shows: ["missed event told on return"],
    told: ["client1 hears that /watched has new data"],
    historic: "ZOOKEEPER-1412",
    mutant: "missed-changes-untold",
  },
  {
    scenario: scenario({
      name: "one-shot-watch-misses-a-change",
      about: "A one-shot watch misses a change between its event and the next read; a persistent watch gets both.",
      clients: [
        {
          steps: [
            { at: 400, op: "getData", path: "/config", watch: true, expect: { data: "a" } },
            { at: 1000, op: "getData", path: "/config", watch: true, expect: { data: "c", version: 2 } },
          ],
          expect: [{ gets: [CONFIG_CHANGED] }, { at: 800, misses: [CONFIG_CHANGED] }],
        },
        { steps: [{ at: 400, op: "addWatch", path: "/config" }], expect: [{ gets: [CONFIG_CHANGED, CONFIG_CHANGED] }] },
        {
          steps: [
            { at: 200, op: "create", path: "/config", data: "a" },
            { at: 600, op: "setData", path: "/config", data: "b", expect: "OK", within: 200 },
            { at: 800, op: "setData", path: "/config", data: "c", expect: "OK", within: 200 },
          ],
        },
      ],
      expect: [{ at: 200, until: 1200, leader: "same" }],
    }),
    shows: [],
    told: ["client1 hears that /config has new data", 'client1 getData /config: "c"'],
  },
  {
    scenario: scenario({
      name: "recursive-watch-survives-reconnect",
      about: "A persistent recursive watch survives a move to another server.",
      clients: [
        clientAt("server3", [
          { at: 300, op: "create", path: "/a" },
          { at: 310, op: "addWatch", path: "/a", recursive: true },
        ]),
        clientAt("server2", [
          { at: 1500, op: "create", path: "/a/b" },
          { at: 1600, op: "create", path: "/a/b/c" },
          { at: 1700, op: "setData", path: "/a/b", data: "x" },
        ]),
      ],
      faults: [crashAt(400, "server3", { down: 2000 })],
    }),
    shows: ["epoch changed", "watch fired"],
    told: [
      "client1 hears that /a/b is created",
      "client1 hears that /a/b/c is created",
      "client1 hears that /a/b has new data",
    ],
    mutant: "recursive-hears-children",
  },
  {
    scenario: scenario({
      name: "conflicting-versioned-writes",
      about: "Two clients update the same version of a node. The second gets BADVERSION.",
      clients: [
        clientAt("server1", [
          { at: 300, op: "create", path: "/a" },
          { at: 400, op: "setData", path: "/a", data: "first", version: 0 },
        ]),
        clientAt("server2", [
          { at: 450, op: "setData", path: "/a", data: "second", version: 0 },
          { at: 500, op: "getData", path: "/a" },
        ]),
      ],
    }),
    shows: [],
    told: ["client2 setData /a: BADVERSION", 'client2 getData /a: "first"'],
    mutant: "version-not-checked",
  },
  {
    scenario: scenario({
      name: "sequence-numbers-survive-failover",
      about: "Sequence numbers continue across a leader change, including the gaps of deleted nodes.",
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/q" },
          { at: 310, op: "create", path: "/q/n-", mode: "persistentSequential" },
          { at: 320, op: "create", path: "/q/n-", mode: "persistentSequential" },
          { at: 330, op: "delete", path: "/q/n-0000000001" },
          { at: 1500, op: "create", path: "/q/n-", mode: "persistentSequential" },
        ]),
      ],
      faults: [crashAt(400, "server3", { down: 500 })],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /q/n-: /q/n-0000000002"],
    mutant: "sequence-reused",
  },
  {
    scenario: scenario({
      name: "answers-in-order",
      about: "A client's pipelined reads and writes are answered in order.",
      clients: [
        clientAt(
          "server1",
          [
            { at: 400, op: "create", path: "/a", data: "one" },
            { at: 400, op: "getData", path: "/a" },
            { at: 400, op: "setData", path: "/a", data: "two" },
            { at: 400, op: "exists", path: "/b" },
            { at: 400, op: "create", path: "/b" },
            { at: 400, op: "getData", path: "/a" },
          ],
          { pipeline: 10 },
        ),
      ],
      faults: [faultAt(390, { kind: "slow", from: "server3", to: "server1", by: 50, lasts: 300 })],
    }),
    shows: [],
    told: ['client1 getData /a: "one"', "client1 exists /b: NONODE", 'client1 getData /a: "two"'],
    historic: "ZOOKEEPER-1863",
    mutant: "reads-overtake-writes",
  },
];
