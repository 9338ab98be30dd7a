/** The checkers of a run. A row applies to every kind of run, unless it gives a reason. */
import { UNCHECKED_RESULTS } from "../results/unchecked.ts";
import type { Check, CheckedRun, RunType } from "./check.ts";
import * as disk from "./disk-checks.ts";
import * as history from "./history-checks.ts";
import * as server from "./server-checks.ts";

interface Row {
  readonly create: (run: CheckedRun) => Check;
  readonly skips?: Readonly<Partial<Record<RunType, string>>>;
  /** What the report's `uncheckedSteps` says of a run that skips the row. Absent if other checks take its place, or none is needed. */
  readonly leavesOut?: string;
}

const NO_QUORUM = "it has no elections and no quorum";
const SEVERAL_HISTORIES = "it needs one history, and an operator replaces histories; H1 to H5 check those";

/** A row comes after those that it queries. `removals` queries the disks' state from before each operation. */
export const CHECKERS: readonly Row[] = [
  {
    create: history.results,
    skips: { procedure: SEVERAL_HISTORIES },
    leavesOut: UNCHECKED_RESULTS.inProcedure,
  },
  { create: disk.removals },
  { create: disk.snapshotPace },
  { create: disk.durability },
  { create: server.strays, skips: { standalone: NO_QUORUM } },
  { create: history.consensus, skips: { standalone: NO_QUORUM, procedure: SEVERAL_HISTORIES } },
  {
    create: history.standaloneLog,
    skips: { ensemble: "`consensus` checks the logs of members", procedure: SEVERAL_HISTORIES },
  },
  { create: disk.logCorruption },
  { create: disk.periodicSnapshots },
  { create: history.steps },
  { create: history.acceptedLosses, skips: { standalone: NO_QUORUM } },
  {
    create: history.wholeState,
    skips: { standalone: "`standaloneLog` compares the tree after each start" },
  },
  { create: disk.recoveryCheck },
  { create: disk.writes },
  { create: disk.fileContents },
  { create: server.deadSessions },
  { create: server.fallbacks },
  { create: disk.removedFiles, skips: { procedure: "no fault of a procedure removes the files of a running server" } },
  { create: server.derivedState },
  { create: server.reasons, skips: { standalone: "it has no role to wait for" } },
  { create: disk.syncDelay },
  { create: disk.earlySnapshots },
  { create: server.busyWaiting },
  { create: server.load, skips: { procedure: "it has no phases" } },
  {
    create: server.holds,
    skips: { standalone: NO_QUORUM, procedure: "an operator replaces its members' histories and configurations" },
  },
  { create: server.probes, skips: { procedure: "it has no probes" } },
];
