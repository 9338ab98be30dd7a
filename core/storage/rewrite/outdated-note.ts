/**
 * Apache's server ignores the note of an interrupted change, and continues the history. To finish that change afterwards
 * would take acknowledged txns away from a member that then votes. So a start refuses files that are newer than the note.
 *
 * `version-2/newestReplaced` records the highest zxid that the name of a file may have under a note. Releases before
 * 0.10.0 write none, and nor does 0.10.0 for an ordinary SNAP among Vivarium's servers. The note alone then gives a bound.
 *
 * The old history may go further than the new one, so a later log can have a lower name. The record's third line therefore
 * names the newest old log, which a change takes out last. Any other newest log after the new history is another server's.
 * A log of exactly that name is recognized only beside the kept copy of the old one, which an ordinary SNAP does not make.
 */
import type { FileName } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { epochOf, packZxid, parseZxidHex, ZXID_COUNTER_MAX } from "../../base/zxid.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { StorageError, throwIf, unlessMissing } from "../disk/disk-runner.ts";
import type { LogFile } from "../disk/files.ts";
import { baseNameOf, fileIn, SNAPSHOT_DIRECTORY, snapshotZxidOf } from "../disk/files.ts";
import { keptName } from "../disk/kept-files.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "../disk/small-file.ts";
import { asideDirectory } from "./set-aside.ts";

/** After a TRUNC or a crash, it stays until the history is next read from the disk. */
export const NEWEST_REPLACED: FileName = fileIn(SNAPSHOT_DIRECTORY, "newestReplaced");

/** A log's header, and the checksum and header of its first txn. */
const FIRST_TXN_BYTES = 60;

/** Call it before `note` is written. `files` are the old ones. */
export function recordNewestReplaced(io: DiskIo, note: string, files: HistoryFiles): DiskJob {
  const newest = Math.max(newestOf(files), snapshotZxidIn(note));
  const log = files.logs.at(-1)?.zxid ?? 0;
  return writeSmallFile(io, NEWEST_REPLACED, `${note}\n${newest.toString(16)}\n${log.toString(16)}`);
}

/** The groups in which a change takes out `logs`, each of them durably. The order of those up to `end` does not matter. */
export function newestLast(logs: readonly LogFile[], end: number = 0): FileName[][] {
  const names = logs.toSorted((a, b) => a.zxid - b.zxid).map(({ file }) => file);
  return logs.filter(({ zxid }) => zxid > end).length < 2 ? [names] : [names.slice(0, -1), names.slice(-1)];
}

/** Like {@link newestLast}, with the snapshots in the first group. */
export function withNewestLogLast({ snapshots, logs }: HistoryFiles, end: Zxid): FileName[][] {
  const [first = [], ...later] = newestLast(logs, end);
  return [[...snapshots.map(({ file }) => file), ...first], ...later];
}

/** What was recorded of the files from before a note. */
export interface OldFiles {
  readonly newest: number;
  /** The name of the newest log, or 0 if there was none. Undefined if the note is of an earlier release. */
  readonly newestLog: Zxid | undefined;
}

export function* readOldFiles(io: DiskIo, note: string): DiskJob<OldFiles> {
  const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, NEWEST_REPLACED)));
  if (typeof text === "object") throw new StorageError(text.error, "io");
  const [recordedNote, newest = "", newestLog = ""] = text?.split("\n") ?? [];
  if (recordedNote !== note) return { newest: impliedBy(note), newestLog: undefined };
  return { newest: Number.parseInt(newest, 16), newestLog: parseZxidHex(newestLog) };
}

/** Throws if one of `files` was written after `note`. */
export function* checkNoteIsCurrent(io: DiskIo, note: string, files: HistoryFiles, old: OldFiles): DiskJob {
  if (newestOf(files) <= old.newest && !(yield* isLaterLog(io, note, files.logs.at(-1), old.newestLog))) return;
  throw new StorageError(
    "there are files from after it began, so another server, such as Apache's, may have acknowledged writes here",
  );
}

/** Whether the `newest` log is not of the old history, whose newest log was `old`. */
function* isLaterLog(io: DiskIo, note: string, newest: LogFile | undefined, old: Zxid | undefined): DiskJob<boolean> {
  const [kind, subject = "", time] = note.split(" ");
  const end = kind === "truncate" ? (parseZxidHex(subject) ?? 0) : snapshotZxidIn(note);
  if (old === undefined || newest === undefined || newest.zxid <= Math.min(old, end)) return false;
  if (newest.zxid !== old) return true;
  if (kind === "truncate")
    return (yield* firstTxnOf(io, keptName("truncated", Number(time), newest.file))) !== undefined;
  if (kind !== "aside") return false;
  // After a power loss, a log that was moved to another directory can have both names.
  const moved = yield* firstTxnOf(io, fileIn(asideDirectory("log", Number(time)), baseNameOf(newest.file)));
  return moved !== undefined && moved !== (yield* firstTxnOf(io, newest.file));
}

/** Undefined if there is no such log. */
function* firstTxnOf(io: DiskIo, log: FileName): DiskJob<string | undefined> {
  const outcome = yield* io.outcome(io.cx.readAt(log, 0, FIRST_TXN_BYTES));
  throwIf(outcome, unlessMissing);
  return outcome.kind === "read" ? outcome.bytes.join() : undefined;
}

/** The bound without a record. It must admit whatever an earlier release has left. */
function impliedBy(note: string): number {
  const snapshot = snapshotZxidIn(note);
  // The learner may have logged proposals of this leader that the snapshot lacks.
  if (note.startsWith("keep ")) return packZxid(epochOf(snapshot), ZXID_COUNTER_MAX);
  return /^(restore \S+|replaced \S+ \S+)$/.test(note) ? snapshot : Infinity;
}

/** 0 if the note names no snapshot. */
function snapshotZxidIn(note: string): Zxid {
  const [, name = ""] = note.split(" ");
  return snapshotZxidOf(name);
}

function newestOf({ snapshots, logs }: HistoryFiles): number {
  return Math.max(snapshots[0]?.zxid ?? 0, logs.at(-1)?.zxid ?? 0);
}
