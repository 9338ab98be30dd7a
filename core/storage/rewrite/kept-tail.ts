/**
 * Carries out the plan of tail-plan.ts, under the note of a change that renames all the old files (history-rewrite.ts).
 *
 * The plan is stored in `version-2/nextTail`, and not in the note of the change. So releases before 0.10.0 can finish that
 * change too. They keep every file that is left.
 */
import type { FileName, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { parseZxidHex, zxidHex } from "../../base/zxid.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, batchesOf, StorageError, unlessMissing } from "../disk/disk-runner.ts";
import type { LogFile, SnapshotFile } from "../disk/files.ts";
import { fileIn, LOG_DIRECTORY, logFileName, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import { logHeader } from "../disk/formats.ts";
import { copyLog, keptName, listKept, renameKept, tailSizeName } from "../disk/kept-files.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { namesOf } from "../disk/listing.ts";
import { readSmallFile, replaceFile, smallFileText, writeSmallFile } from "../disk/small-file.ts";
import { TEMPORARY_LOG } from "../log/staged-log.ts";
import { withNewestLogLast } from "./outdated-note.ts";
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

export function needsSnapshot({ snapshotsFrom }: Tail, { zxid }: SnapshotFile): boolean {
  return zxid >= snapshotsFrom;
}

/**
 * Takes all the `old` files out of the history, and can be repeated after a crash. A purge by another process may still be
 * removing logs. So no snapshot is removed until every log of the tail is among the kept files. `end` is the zxid of
 * the new history.
 */
export function* keepTail(io: DiskIo, old: HistoryFiles, tail: Tail, time: Millis, end: Zxid): DiskJob {
  const copied = tail.copied !== undefined && (yield* copyEnd(io, tail.copied, time)) ? tail.copied.file : undefined;
  const isRenamed = ({ file, zxid }: LogFile): boolean => zxid >= tail.from && file !== copied;
  const snapshots = old.snapshots.filter((snapshot) => needsSnapshot(tail, snapshot));
  for (const files of withNewestLogLast({ snapshots, logs: old.logs.filter(isRenamed) }, end))
    yield* renameKept(io, files, "truncated", time, unlessMissing);

  const set = (yield* listKept(io)).find((each) => each.time === time);
  const isComplete = set?.files.filter((file) => file.includes(`-${time}-log.`)).length === tail.count;
  if (!isComplete || set.bytes > tail.bytes) yield* recordTailSize(io, tail, time);

  const rest = namesOf({
    snapshots: old.snapshots.filter((snapshot) => !needsSnapshot(tail, snapshot)),
    logs: old.logs.filter((log) => !isRenamed(log)),
  });
  if (!isComplete) return yield* renameKept(io, rest, "truncated", time, unlessMissing);
  yield* io.remove(rest);
  yield* io.all([io.cx.syncDirectory(SNAPSHOT_DIRECTORY), io.cx.syncDirectory(LOG_DIRECTORY)]);
}

/** False if the log is gone, or if the copy cannot be written. The whole log is then renamed, which needs no space. */
function* copyEnd(io: DiskIo, { file, first, length, end }: Cut, time: Millis): DiskJob<boolean> {
  yield* io.remove([TEMPORARY_LOG]);
  io.cx.append(TEMPORARY_LOG, logHeader());
  if ((yield* attempt(copyLog(io, file, TEMPORARY_LOG, length, end))) instanceof StorageError) {
    yield* io.remove([TEMPORARY_LOG]);
    return false;
  }
  yield* io.must(io.cx.rename(TEMPORARY_LOG, keptName("truncated", time, logFileName(first))));
  return true;
}

/** A full disk must not keep the change from finishing, because only then does a purge make room. */
function* recordTailSize(io: DiskIo, { bytes }: Tail, time: Millis): DiskJob {
  const error = yield* attempt(replaceFile(io, tailSizeName(time, bytes), new Uint8Array(0), TEMPORARY_LOG));
  if (error instanceof StorageError && error.code !== "full") throw error;
}
