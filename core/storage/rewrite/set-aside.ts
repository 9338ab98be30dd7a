/**
 * Moves away snapshots and logs that have diverged from the leader's, or that an accepted loss gives up. They go to
 * `set-aside.TIME/version-2` in dataDir and dataLogDir, so a server can be started on them as they are. No recovery or
 * purge reads those directories.
 */
import type { DirectoryName, FileName, Millis } from "../../actor.ts";
import { cite } from "../../base/manual.ts";
import type { ServerDescription } from "../../config.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { anyError } from "../disk/disk-runner.ts";
import { baseNameOf, fileIn, LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import { directoryOf, listKept, timeForKept } from "../disk/kept-files.ts";
import { entriesOf } from "../disk/listing.ts";

type Volume = "data" | "log";

export const HISTORY_SET_ASIDE: string = `set aside transactions that the leader may lack; ${cite("keptFiles")} has the steps`;

export function asideDirectory(volume: Volume, time: Millis): DirectoryName {
  return `${volume}/set-aside.${time}/version-2` as DirectoryName;
}

/** Whether dataDir and dataLogDir have files that were set aside at `time`. */
function* holdsFiles(io: DiskIo, time: Millis): DiskJob<boolean[]> {
  const listings = (["data", "log"] as const).map((volume) => io.cx.list(asideDirectory(volume, time)));
  return (yield* io.outcomes(listings, anyError)).map((listing) => entriesOf(listing).length > 0);
}

/** Two histories must not get one directory, whatever the clock has done. */
export function* timeForAside(io: DiskIo): DiskJob<Millis> {
  let time = yield* timeForKept(io);
  while ((yield* holdsFiles(io, time)).includes(true)) time++;
  return time;
}

/** Moves `files` and all kept files, which are of the same history and may hold what the others lack. */
export function* setAside(io: DiskIo, time: Millis, files: readonly FileName[] = []): DiskJob {
  const kept = (yield* listKept(io)).flatMap((set) => set.files);
  yield* moveFiles(io, [...files, ...kept], (volume) => asideDirectory(volume, time));
}

/** Logs the directories of `time` that exist. Returns whether there is one. */
export function* logSetAside(io: DiskIo, { dataDir, dataLogDir }: ServerDescription, time: Millis): DiskJob<boolean> {
  const [inData, inLog] = yield* holdsFiles(io, time);
  if (!inData && !inLog) return false;
  io.cx.facts.mark?.("historySetAside");
  io.cx.facts.log("warn", HISTORY_SET_ASIDE, {
    ...(inData && { dataDir: `${dataDir}/set-aside.${time}` }),
    ...(inLog && { dataLogDir: `${dataLogDir}/set-aside.${time}` }),
  });
  return true;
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
