/**
 * Apache's server ignores the note of an interrupted change, and continues the history. To finish that change afterwards
 * would take acknowledged txns away from a member that then votes. So a start refuses files that are newer than the note.
 *
 * `version-2/newestReplaced` records the highest zxid that the name of a file may have under a note. Releases before
 * 0.10.0 write none, and nor does an ordinary SNAP among Vivarium's servers. The note alone then gives a bound.
 */
import type { FileName } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { epochOf, packZxid, ZXID_COUNTER_MAX } from "../../base/zxid.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { StorageError } from "../disk/disk-runner.ts";
import { fileIn, SNAPSHOT_DIRECTORY, snapshotsIn } from "../disk/files.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "../disk/small-file.ts";

/** It may stay until the history is next read from the disk. */
export const NEWEST_REPLACED: FileName = fileIn(SNAPSHOT_DIRECTORY, "newestReplaced");

/** Call it before `note` is written. `files` are the old ones. `isBesideApache`: the leader keeps no lineage. */
export function* recordNewestReplaced(
  io: DiskIo,
  note: string,
  files: HistoryFiles,
  isBesideApache: boolean = false,
): DiskJob {
  const snapshot = snapshotZxidIn(note);
  const newest = Math.max(newestOf(files), snapshot);
  if (isBesideApache || newest > snapshot || impliedBy(note) === Infinity)
    yield* writeSmallFile(io, NEWEST_REPLACED, `${note}\n${newest.toString(16)}`);
}

/** Throws if one of `files` was written after `note`. */
export function* checkNoteIsCurrent(io: DiskIo, note: string, files: HistoryFiles): DiskJob {
  const newest = newestOf(files);
  if (newest <= snapshotZxidIn(note)) return;
  const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, NEWEST_REPLACED)));
  if (typeof text === "object") throw new StorageError(text.error, "io");
  const [recordedNote, recorded = ""] = text?.split("\n") ?? [];
  if (newest <= (recordedNote === note ? Number.parseInt(recorded, 16) : impliedBy(note))) return;
  throw new StorageError(
    "there are files from after it began, so another server, such as Apache's, may have acknowledged writes here",
  );
}

/** The bound without a record. It must admit whatever an earlier release has left. */
function impliedBy(note: string): number {
  const snapshot = snapshotZxidIn(note) as Zxid;
  // The learner may have logged proposals of this leader that the snapshot lacks.
  if (note.startsWith("keep ")) return packZxid(epochOf(snapshot), ZXID_COUNTER_MAX);
  return /^(restore \S+|replaced \S+ \S+)$/.test(note) ? snapshot : Infinity;
}

/** 0 if the note names no snapshot. */
function snapshotZxidIn(note: string): number {
  const [, name = ""] = note.split(" ");
  return snapshotsIn([{ name, size: 0 }])[0]?.zxid ?? 0;
}

function newestOf({ snapshots, logs }: HistoryFiles): number {
  return Math.max(snapshots[0]?.zxid ?? 0, logs.at(-1)?.zxid ?? 0);
}
