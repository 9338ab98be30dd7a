/**
 * Carries out the plan of tail-plan.ts, as part of a change that renames all the old files (history-rewrite.ts). The files
 * that the tail does not need are removed first.
 *
 * The plan is stored in `version-2/nextTail`, and not in the note of the change. So releases before 0.10.0 can finish that
 * change too. They keep every file that is left.
 */
import type { FileName, Millis } from "../actor.ts";
import { parseZxidHex, zxidHex } from "../base/zxid.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { attempt, batchesOf, StorageError } from "./disk-runner.ts";
import { fileIn, LOG_DIRECTORY, logFileName, SNAPSHOT_DIRECTORY } from "./files.ts";
import { FILE_HEADER_BYTES, logHeader } from "./formats.ts";
import { copyLog, keptName, tailSizeName } from "./kept-files.ts";
import type { HistoryFiles } from "./listing.ts";
import { namesOf } from "./listing.ts";
import { readSmallFile, replaceFile, smallFileText, writeSmallFile } from "./small-file.ts";
import { TEMPORARY_LOG } from "./staged-log.ts";
import type { LogEnd, Tail, TailPlan } from "./tail-plan.ts";
import type { Cut } from "./truncation.ts";

export const NEXT_TAIL: FileName = fileIn(SNAPSHOT_DIRECTORY, "nextTail");

const STORED_TAIL = /^(.*)\nbytes (\d+)\nlogs (\w+) (\d+)\n(?:snapshots ([0-9a-f]+)\n)?(?:copy (\w+) (\d+) (\d+)\n)?$/;

/** Call it before `note` is written. The history stays the same. */
export function* prepareTail(io: DiskIo, note: string, { tail, padded }: TailPlan): DiskJob {
  yield* cutPadding(io, padded);
  yield* writeSmallFile(io, NEXT_TAIL, [note, ...linesOf(tail), ""].join("\n"));
}

function* linesOf({ bytes, from, count, snapshotsFrom, copied }: Tail): Generator<string> {
  yield `bytes ${bytes}`;
  yield `logs ${zxidHex(from)} ${count}`;
  if (snapshotsFrom !== Infinity) yield `snapshots ${snapshotsFrom.toString(16)}`;
  if (copied !== undefined) yield `copy ${zxidHex(copied.first)} ${copied.length} ${copied.end}`;
}

/** The tail that was stored for `note`. A crash may have left that of another change. */
export function* readNextTail(io: DiskIo, note: string): DiskJob<Tail | undefined> {
  const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, NEXT_TAIL)));
  if (typeof text !== "string") return undefined;
  const [, storedNote, bytes, fromHex = "", count, snapshotsHex, firstHex = "", length, end] =
    STORED_TAIL.exec(text) ?? [];
  const from = parseZxidHex(fromHex);
  if (storedNote !== note || from === undefined) return undefined;
  const snapshotsFrom = snapshotsHex === undefined ? Infinity : Number.parseInt(snapshotsHex, 16);
  const first = parseZxidHex(firstHex);
  const copied =
    first === undefined ? undefined : { file: logFileName(from), first, length: Number(length), end: Number(end) };
  return { bytes: Number(bytes), from, count: Number(count), snapshotsFrom, copied };
}

/** A log that cannot be cut is kept with its padding. */
function* cutPadding(io: DiskIo, logs: readonly LogEnd[]): DiskJob {
  for (const batch of batchesOf(logs)) {
    yield* io.outcomes(batch.map(({ file, end }) => io.cx.truncate(file, end)));
    yield* io.outcomes(batch.map(({ file }) => io.cx.sync(file)));
  }
}

/**
 * Whether the logs of the plan are all there, so that the other files are redundant. If not, an earlier run has removed
 * those already, or a purge of another process has left some txns only in the snapshots.
 */
function hasAllLogs(tail: Tail, { logs }: HistoryFiles): boolean {
  const planned = logs.filter(({ zxid }) => zxid >= tail.from);
  return planned.length === tail.count && planned[0]?.zxid === tail.from;
}

/** The `old` files that `tail` does not need. */
export function redundantFiles(tail: Tail, old: HistoryFiles): FileName[] {
  if (!hasAllLogs(tail, old)) return [];
  return namesOf({
    snapshots: old.snapshots.filter(({ zxid }) => zxid < tail.snapshotsFrom),
    logs: old.logs.filter(({ zxid }) => zxid < tail.from),
  });
}

/** Removes the `old` files that `tail` does not need, and returns those to rename. It can be repeated after a crash. */
export function* reduceToTail(io: DiskIo, old: HistoryFiles, tail: Tail, time: Millis): DiskJob<FileName[]> {
  if (!hasAllLogs(tail, old)) return namesOf(old);

  // These go first, since the copy may need their space.
  yield* io.remove(redundantFiles(tail, old));
  yield* io.all([io.cx.syncDirectory(SNAPSHOT_DIRECTORY), io.cx.syncDirectory(LOG_DIRECTORY)]);

  const copied = tail.copied !== undefined && (yield* copyEnd(io, tail.copied, time)) ? tail.copied : undefined;
  const logs = old.logs.filter(({ file, zxid }) => zxid >= tail.from && file !== copied?.file);
  const copyBytes = copied === undefined ? 0 : FILE_HEADER_BYTES + copied.end - copied.length;
  const hasLongerLogs = logs.reduce((sum, { size }) => sum + size, copyBytes) > tail.bytes;
  if (hasLongerLogs || tail.snapshotsFrom !== Infinity) yield* recordTailSize(io, tail, time);
  if (copied !== undefined) {
    yield* io.remove([copied.file]);
    yield* io.must(io.cx.syncDirectory(LOG_DIRECTORY));
  }
  return namesOf({ snapshots: old.snapshots.filter(({ zxid }) => zxid >= tail.snapshotsFrom), logs });
}

/** False if the copy cannot be written. The whole log is then renamed, which needs no space. */
function* copyEnd(io: DiskIo, { file, first, length, end }: Cut, time: Millis): DiskJob<boolean> {
  yield* io.remove([TEMPORARY_LOG]);
  io.cx.append(TEMPORARY_LOG, logHeader());
  if ((yield* attempt(copyLog(io, file, TEMPORARY_LOG, length, end))) instanceof StorageError) {
    yield* io.remove([TEMPORARY_LOG]);
    return false;
  }
  yield* io.must(io.cx.rename(TEMPORARY_LOG, keptName("truncated", time, logFileName(first))));
  yield* io.must(io.cx.syncDirectory(LOG_DIRECTORY));
  return true;
}

/** A full disk must not keep the change from finishing, because only then does a purge make room. */
function* recordTailSize(io: DiskIo, { bytes }: Tail, time: Millis): DiskJob {
  const error = yield* attempt(replaceFile(io, tailSizeName(time, bytes), new Uint8Array(0), TEMPORARY_LOG));
  if (error instanceof StorageError && error.code !== "full") throw error;
  yield* io.must(io.cx.syncDirectory(LOG_DIRECTORY));
}
