/** Scenarios with a crash or a power loss during a disk write. Acknowledged writes must survive. */
import { FAST_DISK } from "../sim/world/disk/disk.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt } from "../sim/faults/records.ts";

export const STORAGE: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "all-servers-lose-power",
      about: "All servers lose power as a write commits. The client gets no reply, and the write survives.",
      clients: [
        clientAt("server2", [
          { at: 400, op: "create", path: "/kept" },
          { at: 1500, op: "exists", path: "/kept" },
        ]),
      ],
      faults: [1, 2, 3].map((id) =>
        crashAt({ host: "server3", fact: "committed", nth: 3 }, `server${id}`, {
          power: "nothing",
          seed: 1,
          down: 100 * id,
        }),
      ),
    }),
    shows: ["write without an answer", "epoch changed"],
    told: ["client1 create /kept: no answer", "client1 exists /kept: OK"],
    mutant: "ack-proposal-before-sync",
  },
  {
    scenario: scenario({
      name: "power-loss-at-current-epoch-write",
      // Latencies under which the planted bug shows.
      seed: 4,
      about: "A follower loses power as it writes currentEpoch. The epoch's initial history is already durable.",
      config: { maxBatchSize: 1 },
      disk: { ...FAST_DISK, sync: [1000, 3000] },
      clients: [
        clientAt("server2", [
          { at: 500, op: "create", path: "/kept" },
          { at: 500, op: "create", path: "/kept/too" },
          { at: 500, op: "create", path: "/kept/as-well" },
          { at: 2500, op: "getChildren", path: "/kept" },
        ]),
      ],
      faults: [
        crashAt(300, "server1", { down: 600 }),
        crashAt(700, "server3", { down: 1000 }),
        // server1 has the newest epoch, so it wins the election against server3 and must have the committed writes.
        crashAt({ host: "server1", fact: "adopted", value: 2, nth: 1 }, "server1", { power: "nothing", down: 1000 }),
        crashAt({ host: "server1", fact: "adopted", value: 2, nth: 1 }, "server2", { down: Infinity }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 getChildren /kept: as-well, too"],
    historic: "ZOOKEEPER-4643",
    mutant: "epoch-before-log",
  },
  {
    scenario: scenario({
      name: "served-write-survives-power-loss",
      // Latencies under which the planted bug shows.
      seed: 2,
      about: "A leader serves a write that one follower acknowledged. Both lose power, and the write survives.",
      config: { maxBatchSize: 1 },
      disk: { ...FAST_DISK, sync: [1000, 3000] },
      clients: [
        clientAt("server3", [
          { at: 420, op: "create", path: "/kept" },
          { at: 420, op: "create", path: "/kept/too" },
          { at: 2700, op: "getChildren", path: "/kept" },
        ]),
      ],
      faults: [
        // Only the leader logs its proposal. It then leads again with server1.
        crashAt({ host: "server3", fact: "proposed", nth: 3 }, "server1", { power: "nothing", down: 600 }),
        crashAt({ host: "server3", fact: "proposed", nth: 3 }, "server2", { power: "nothing", down: 1400 }),
        crashAt({ host: "server3", fact: "established", nth: 2 }, "server1", { power: "nothing", down: 1000 }),
        crashAt({ host: "server3", fact: "established", nth: 2 }, "server3", { down: Infinity }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 getChildren /kept: too"],
    historic: "ZOOKEEPER-3911 and 4646",
    mutant: "newleader-ack-before-log",
  },
  {
    scenario: scenario({
      name: "log-ahead-of-its-epoch",
      about: "Power fails with an epoch's first write on disk but not the epoch file. The server starts.",
      clients: [
        clientAt("server2", [
          { at: 500, op: "create", path: "/kept" },
          { at: 1500, op: "reconnect", to: "server1" },
          { at: 1600, op: "exists", path: "/kept" },
        ]),
      ],
      faults: [
        crashAt(250, "server1", { down: 500 }),
        crashAt(300, "server3", { down: 100 }),
        crashAt({ host: "server1", disk: "append", name: "currentEpoch", nth: 3 }, "server1", {
          power: "nothing",
          down: 100,
        }),
      ],
    }),
    shows: ["synchronisation broken off", "epoch changed"],
    told: ["client1 exists /kept: OK"],
    historic: "ZOOKEEPER-1653",
    mutant: "epoch-behind-log-refused",
  },
  {
    scenario: scenario({
      name: "torn-log-entry",
      about: "Power fails during a log write. Recovery reads up to the torn entry, and the leader sends the rest.",
      config: { preAllocSize: 0 },
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/big", data: 5000 },
          { at: 1000, op: "reconnect", to: "server1" },
          { at: 1100, op: "exists", path: "/big" },
        ]),
      ],
      faults: [
        crashAt({ host: "server1", disk: "append", name: "/log.", nth: 3 }, "server1", {
          power: "prefix",
          seed: 1,
          down: 300,
        }),
      ],
    }),
    shows: ["torn tail recovered"],
    told: ["client1 exists /big: OK"],
  },
  {
    scenario: scenario({
      name: "power-loss-before-directory-sync",
      about: "Power fails before a new log file's directory is synced. Nothing in that file was acknowledged.",
      config: { txnLogSizeLimit: 200 },
      // With one directory, the fsync for the log's marker file would also make the log's name durable.
      oneVolume: false,
      clients: [
        clientAt("server2", [
          { at: 300, op: "create", path: "/a", data: 300 },
          { at: 400, op: "create", path: "/b", data: 300 },
          { at: 500, op: "create", path: "/c", data: 300 },
          { at: 1500, op: "reconnect", to: "server1" },
          { at: 1600, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [crashAt(600, "server1", { power: "nothing", down: 300 })],
    }),
    shows: [],
    told: ["client1 getChildren /: a, b, c, zookeeper"],
    mutant: "skip-directory-sync",
  },
  {
    scenario: scenario({
      name: "fuzzy-snapshots-under-writes",
      about: "Fuzzy snapshots are taken under writes. Each restores the right tree together with the log.",
      config: { snapCount: 4 },
      clients: [
        clientAt(
          "server2",
          Array.from({ length: 30 }, (_, i) => ({ at: 300 + i, op: "create", path: `/n${i}` })),
        ),
      ],
      faults: [crashAt(600, "server1", { down: 50 })],
    }),
    shows: [],
    historic: "ZOOKEEPER-3127",
    mutant: "snapshot-named-too-late",
  },
  {
    scenario: scenario({
      name: "failed-multi-replayed",
      about: "A multi that failed in its last operation also has no effect when the log is replayed.",
      clients: [
        clientAt("server2", [
          {
            at: 300,
            op: "multi",
            ops: [
              { op: "create", path: "/a" },
              { op: "create", path: "/a/b" },
              { op: "check", path: "/a", version: 7 },
            ],
          },
          { at: 1000, op: "reconnect", to: "server1" },
          { at: 1100, op: "exists", path: "/a" },
        ]),
      ],
      faults: [crashAt(400, "server1", { down: 200 })],
    }),
    shows: ["multi refused"],
    told: ["client1 exists /a: NONODE"],
    mutant: "misreplay-multi",
  },
];
