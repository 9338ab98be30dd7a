/** A short run in which the servers write every kind of file that needs neither damage nor an operator. */
import { clientAt } from "../../scenarios/client-at.ts";
import { crashAt } from "../../sim/faults/records.ts";
import type { Scenario } from "../../sim/index.ts";
import { scenario } from "../../sim/index.ts";

const creates = Array.from({ length: 24 }, (_, i) => ({ at: 50 + 10 * i, op: "create" as const, path: `/n${i}` }));

export const WRITES_ALL_FILES: Scenario = scenario({
  observers: 1,
  oneVolume: false,
  config: { reconfigEnabled: true, skipAcl: true, snapCount: 4, purgeInterval: 300 },
  ensemble: { forceSnapshotSync: true, commitRecordInterval: 100 },
  clients: [
    clientAt("server2", [
      ...creates,
      { at: 350, op: "reconfig", leaving: "4" },
      { at: 400, op: "backup" },
      { at: 700, op: "restore" },
    ]),
  ],
  faults: [crashAt(450, "server1", { down: 50 })],
  phases: [],
  calmAt: 1000,
  failFast: true,
});
