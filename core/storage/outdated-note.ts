/**
 * Apache's server ignores the note of an interrupted SNAP, and continues the history. To finish that SNAP afterwards would
 * take acknowledged txns away from a member that then votes. So a start refuses files that are newer than the note.
 *
 * The names of the old files are seldom above the snapshot's zxid. Only then does `version-2/newestReplaced` record how
 * far they go.
 */
import type { FileName } from "../actor.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { StorageError } from "./disk-runner.ts";
import { baseNameOf, fileIn, SNAPSHOT_DIRECTORY, snapshotsIn } from "./files.ts";
import type { HistoryFiles } from "./listing.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "./small-file.ts";

/** The next start removes it. */
export const NEWEST_REPLACED: FileName = fileIn(SNAPSHOT_DIRECTORY, "newestReplaced");

/** Call it before the note that `snapshot` replaces `files`. */
export function* recordNewestReplaced(io: DiskIo, snapshot: FileName, files: HistoryFiles): DiskJob {
  const newest = newestAfter(snapshot, files);
  if (newest !== undefined)
    yield* writeSmallFile(io, NEWEST_REPLACED, `${baseNameOf(snapshot)} ${newest.toString(16)}`);
}

/** Throws if one of `files` was written after that note. */
export function* checkNoteIsCurrent(io: DiskIo, snapshot: FileName, files: HistoryFiles): DiskJob {
  const newest = newestAfter(snapshot, files);
  if (newest === undefined) return;
  const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, NEWEST_REPLACED)));
  if (typeof text === "object") throw new StorageError(text.error, "io");
  const [name, recorded = ""] = text?.split(" ") ?? [];
  if (name === baseNameOf(snapshot) && newest <= Number.parseInt(recorded, 16)) return;
  throw new StorageError(
    `there are later files than ${baseNameOf(snapshot)}, so another server, such as Apache's, may have acknowledged writes here since`,
  );
}

/** The highest zxid in the names of `files`, if it is above that of `snapshot`. */
function newestAfter(snapshot: FileName, { snapshots, logs }: HistoryFiles): number | undefined {
  const [named] = snapshotsIn([{ name: baseNameOf(snapshot), size: 0 }]);
  const newest = Math.max(snapshots[0]?.zxid ?? 0, logs.at(-1)?.zxid ?? 0);
  return named !== undefined && newest > named.zxid ? newest : undefined;
}
