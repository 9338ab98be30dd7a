/** Lists the snapshots and logs of a server. */
import type { DirectoryName, DiskOutcome, FileEntry, FileName } from "../../actor.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { anyError, throwIf } from "./disk-runner.ts";
import type { LogFile, SnapshotFile } from "./files.ts";
import { LOG_DIRECTORY, SNAPSHOT_DIRECTORY, logsIn, snapshotsIn } from "./files.ts";

/** dataDir and dataLogDir themselves. */
export const DATA_ROOT: DirectoryName = "data" as DirectoryName;
export const LOG_ROOT: DirectoryName = "log" as DirectoryName;

export interface HistoryFiles {
  /** Newest first. */
  readonly snapshots: readonly SnapshotFile[];
  /** Oldest first. */
  readonly logs: readonly LogFile[];
}

/** The history, and everything that is listed in both `version-2` directories and beside them. */
export interface Layout extends HistoryFiles {
  readonly data: readonly FileEntry[];
  readonly log: readonly FileEntry[];
  readonly dataRoot: readonly FileEntry[];
  readonly logRoot: readonly FileEntry[];
}

/** `failFast`: do not wait for the other directory when one cannot be listed. */
export function* listHistory(io: DiskIo, failFast: boolean = false): DiskJob<HistoryFiles> {
  const listings = yield* io.outcomes([io.cx.list(SNAPSHOT_DIRECTORY), io.cx.list(LOG_DIRECTORY)], () => failFast);
  for (const listing of listings) throwIf(listing, anyError);
  return { snapshots: snapshotsIn(entriesOf(listings[0])), logs: logsIn(entriesOf(listings[1])) };
}

/** Bytes in each directory. One that cannot be listed counts as empty. */
export function* directorySizes(io: DiskIo): DiskJob<readonly [data: number, log: number]> {
  const listings = yield* io.outcomes([io.cx.list(SNAPSHOT_DIRECTORY), io.cx.list(LOG_DIRECTORY)]);
  const [data = 0, log = 0] = listings.map((listing) => entriesOf(listing).reduce((sum, { size }) => sum + size, 0));
  return [data, log];
}

export function namesOf({ snapshots, logs }: HistoryFiles): FileName[] {
  return [...snapshots, ...logs].map(({ file }) => file);
}

/** None if the listing failed. */
export function entriesOf(listing: DiskOutcome | undefined): readonly FileEntry[] {
  return listing?.kind === "listed" ? listing.files : [];
}
