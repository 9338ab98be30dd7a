/** Scenarios in which a restore overlaps a crash, a partition or another restore (docs/internals/restore.md). */
import { FAST_DISK } from "../sim/world/disk/disk.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import type { Step } from "../sim/workload/steps.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt, partitionAt } from "../sim/faults/records.ts";

/** /kept is in the backup, and /undone is not. */
const BACKUP: readonly Step[] = [
  { at: 300, op: "create", path: "/kept" },
  { at: 350, op: "backup" },
  { at: 400, op: "create", path: "/undone" },
];

export const RESTORES: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "restore-at-a-follower",
      about: "The leader hands over to the follower that has the backup, and all servers get the restored tree.",
      clients: [
        clientAt("server1", [...BACKUP, { at: 500, op: "restore" }]),
        clientAt("server2", [{ at: 1500, op: "getChildren", path: "/" }]),
      ],
    }),
    shows: ["restored", "SNAP"],
    told: ["client2 getChildren /: kept, zookeeper"],
  },
  {
    scenario: scenario({
      name: "restore-in-an-empty-epoch",
      about:
        "The leader has proposed nothing yet, so its last zxid is the epoch's start. A follower can still restore.",
      clients: [
        clientAt("server1", [...BACKUP, { at: 1200, op: "reconnect", to: "server1" }, { at: 1500, op: "restore" }]),
      ],
      faults: [crashAt(500, "server3", { down: 1500 })],
    }),
    shows: ["restored"],
  },
  {
    scenario: scenario({
      name: "restore-returns-too-late",
      about: "A member crashes with a restored tree on its disk. The others accept writes, so it discards that tree.",
      clients: [
        clientAt("server1", [...BACKUP, { at: 500, op: "restore" }]),
        clientAt("server2", [
          { at: 2000, op: "create", path: "/later" },
          { at: 3900, op: "getChildren", path: "/" },
        ]),
      ],
      faults: [
        partitionAt(
          { host: "server1", nth: 1, disk: "remove", name: "rewriting.tmp" },
          ["server1"],
          ["server2", "server3"],
          { lasts: 2000 },
        ),
        crashAt(600, "server1", { down: 2000 }),
      ],
      calmAt: 4000,
    }),
    shows: ["SNAP"],
    never: ["restored"],
    told: ["client2 getChildren /: kept, later, undone, zookeeper"],
    mutant: "restore-without-promise",
  },
  {
    scenario: scenario({
      name: "restore-outlives-its-leader",
      about: "The followers store a restored tree and elect a leader of their own. The restore takes effect once.",
      clients: [
        clientAt("server3", [...BACKUP, { at: 500, op: "restore" }]),
        clientAt("server2", [
          { at: 2500, op: "create", path: "/later" },
          { at: 3900, op: "getChildren", path: "/" },
        ]),
      ],
      disk: { ...FAST_DISK, sync: [5000, 8000] },
      faults: [
        faultAt(
          { host: "server1", nth: 1, disk: "append", name: "snapshot.2" },
          { kind: "pause", host: "server3", lasts: 2500 },
        ),
      ],
      calmAt: 4000,
    }),
    shows: ["restored"],
    told: ["client2 getChildren /: kept, later, zookeeper"],
  },
  {
    scenario: scenario({
      name: "two-restores-at-once",
      about: "Two followers ask to restore at the same moment. The leader hands over to one, and the other's fails.",
      clients: [
        clientAt("server1", [...BACKUP, { at: 500, op: "restore" }]),
        clientAt("server2", [
          { at: 500, op: "restore" },
          { at: 1500, op: "getChildren", path: "/" },
        ]),
      ],
    }),
    shows: ["restored"],
    told: ["client2 getChildren /: kept, zookeeper"],
  },
];
