/**
 * Moves away snapshots and logs that have diverged from the leader's. They go to `set-aside.TIME/version-2` in dataDir
 * and dataLogDir, so a server can be started on them as they are. No recovery or purge reads those directories.
 */
import type { DirectoryName, FileName } from "../actor.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { baseNameOf, fileIn, LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "./files.ts";
import { directoryOf } from "./kept-files.ts";
import { entriesOf } from "./listing.ts";

type Volume = "data" | "log";

export const HISTORY_SET_ASIDE =
  'set aside transactions that the leader may lack; "Serve data that was set aside" in docs/procedures.md has the steps';

export function asideDirectory(volume: Volume, when: string): DirectoryName {
  return `${volume}/set-aside.${when}/version-2` as DirectoryName;
}

/** Each file stays on its volume. The new names are durable before the old ones are gone for good. */
export function* moveFiles(
  io: DiskIo,
  files: readonly FileName[],
  targetOn: (volume: Volume) => DirectoryName,
): DiskJob {
  for (const [volume, source] of [
    ["data", SNAPSHOT_DIRECTORY],
    ["log", LOG_DIRECTORY],
  ] as const) {
    const target = targetOn(volume);
    for (const file of files)
      if (directoryOf(file) === source) yield* io.must(io.cx.rename(file, fileIn(target, baseNameOf(file))));
    // After a kill, an earlier run may have moved them all.
    if (entriesOf(yield* io.must(io.cx.list(target))).length > 0) yield* io.must(io.cx.syncDirectory(target));
    yield* io.must(io.cx.syncDirectory(source));
  }
}
