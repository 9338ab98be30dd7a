/**
 * Moves away snapshots and logs that have diverged from the leader's. They go to `set-aside.TIME/version-2` in dataDir
 * and dataLogDir, so a server can be started on them as they are. No recovery or purge reads those directories.
 */
import type { DirectoryName, FileName } from "../actor.ts";
import type { ServerConfig } from "../config.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { StorageError } from "./disk-runner.ts";
import { baseNameOf, fileIn, LINEAGE_FILE, LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "./files.ts";
import type { HistoryFiles } from "./listing.ts";
import { entriesOf, listHistory } from "./listing.ts";

type Volume = "data" | "log";

export const HISTORY_SET_ASIDE =
  'set aside transactions that the leader lacks; "Serve data that was set aside" in docs/procedures.md has the steps';

export function asideDirectory(volume: Volume, when: string): DirectoryName {
  return `${volume}/set-aside.${when}/version-2` as DirectoryName;
}

/** Moves all but `kept`, and removes the `lineage` file that describes them. The caller has written an intent file. */
export function* setAsideAllBut(io: DiskIo, { description }: ServerConfig, kept: FileName, when: string): DiskJob {
  const { snapshots, logs } = yield* listHistory(io);
  if (!snapshots.some(({ file }) => file === kept)) throw new StorageError(`${kept} is not there`);
  yield* io.remove([LINEAGE_FILE]);
  const others = snapshots.filter(({ file }) => file !== kept);
  yield* moveHistory(io, { snapshots: others, logs }, (volume) => asideDirectory(volume, when));
  const [dataDir, dataLogDir] = [description.dataDir, description.dataLogDir].map(
    (root) => `${root}/set-aside.${when}`,
  );
  io.cx.facts.log("warn", HISTORY_SET_ASIDE, { dataDir, dataLogDir });
}

/** Each file stays on its volume. The new names are durable before the old ones are gone for good. */
export function* moveHistory(
  io: DiskIo,
  { snapshots, logs }: HistoryFiles,
  targetOn: (volume: Volume) => DirectoryName,
): DiskJob {
  for (const [volume, source, files] of [
    ["data", SNAPSHOT_DIRECTORY, snapshots],
    ["log", LOG_DIRECTORY, logs],
  ] as const) {
    const target = targetOn(volume);
    for (const { file } of files) yield* io.must(io.cx.rename(file, fileIn(target, baseNameOf(file))));
    // After a kill, an earlier run may have moved them all.
    if (entriesOf(yield* io.must(io.cx.list(target))).length > 0) yield* io.must(io.cx.syncDirectory(target));
    yield* io.must(io.cx.syncDirectory(source));
  }
}
