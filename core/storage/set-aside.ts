/**
 * Keeps a history that the leader's does not continue. It becomes `set-aside.TIME/version-2` in dataDir and dataLogDir,
 * so a server can be started on it as it is. No recovery or purge reads those directories.
 */
import type { DirectoryName } from "../actor.ts";
import type { ServerConfig } from "../config.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { baseNameOf, displayName, fileIn, LINEAGE_FILE, LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "./files.ts";
import type { HistoryFiles } from "./listing.ts";
import { entriesOf, listHistory } from "./listing.ts";

type Volume = "data" | "log";

export const HISTORY_SET_ASIDE =
  'set aside transactions that the leader lacks; "Serve data that was set aside" in docs/procedures.md has the steps';

/** Leaves no snapshot, log or lineage. Only under a note: see history-rewrite.ts. */
export function* setAside(io: DiskIo, { description }: ServerConfig, when: string): DiskJob {
  const root = (volume: Volume): DirectoryName => `${volume}/set-aside.${when}` as DirectoryName;
  yield* io.remove([LINEAGE_FILE]);
  yield* moveHistory(io, yield* listHistory(io), (volume) => `${root(volume)}/version-2` as DirectoryName);
  const [dataDir, dataLogDir] = [root("data"), root("log")].map((directory) => displayName(directory, description));
  io.cx.facts.log("error", HISTORY_SET_ASIDE, { dataDir, dataLogDir });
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
