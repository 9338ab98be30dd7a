/**
 * The empty file `initialize`, which allows one start without any data. Apache's server looks for it in dataLogDir, but
 * its manual and zkServer-initialize.sh put it in dataDir.
 */
import type { DirectoryName } from "../../actor.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { fileIn, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import type { Layout } from "../disk/listing.ts";
import { DATA_ROOT, LOG_ROOT } from "../disk/listing.ts";

export const INITIALIZE = "initialize";

/** The directories whose marker counts. One in dataDir beside snapshots is a leftover, and is removed. */
export function* findMarkers(io: DiskIo, { snapshots, dataRoot, logRoot }: Layout): DiskJob<DirectoryName[]> {
  const [inData, inLog] = [dataRoot, logRoot].map((entries) => entries.some(({ name }) => name === INITIALIZE));
  const found = inLog ? [LOG_ROOT] : [];
  if (!inData) return found;
  // dataDir and dataLogDir may be the same directory.
  if (inLog || snapshots.length === 0) return [...found, DATA_ROOT];
  // A killed start may have left a first snapshot whose name is not durable.
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
  yield* removeMarkers(io, [DATA_ROOT]);
  return [];
}

/** The removal is synced, because a marker that came back would hide a later loss of the data. */
export function* removeMarkers(io: DiskIo, directories: readonly DirectoryName[]): DiskJob {
  for (const directory of directories) {
    yield* io.remove([fileIn(directory, INITIALIZE)]);
    yield* io.must(io.cx.syncDirectory(directory));
  }
}

/** A start may have been killed between the removal and its sync. A directory that cannot be synced stops no start. */
export function* syncEarlierRemoval(io: DiskIo): DiskJob {
  yield* io.outcomes([DATA_ROOT, LOG_ROOT].map((directory) => io.cx.syncDirectory(directory)));
}
