/** Recognizes a log directory that may only lack its mount: it has none of the logs that dataDir shows. */
import type { FileName, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { DamageError } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { anyError } from "../disk/disk-runner.ts";
import { baseNameOf, LOG_DIRECTORY, logFileName, logsIn, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import type { Mark } from "../member/history-marks.ts";
import { makeMarks, markName, marksIn, UnmetMarks } from "../member/history-marks.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { entriesOf, listHistory } from "../disk/listing.ts";
import { asideDirectory } from "./set-aside.ts";

export interface AbsentLogs {
  /** They went at least this far. */
  readonly reached: Zxid;
  /** The logs that are there instead. An earlier run without the mount leaves some, which the snapshot has superseded. */
  readonly superseded: readonly FileName[];
}

/** `damage` is why the start has refused these files. */
export function* findAbsentLogs(io: DiskIo, files: HistoryFiles, damage: DamageError): DiskJob<AbsentLogs | undefined> {
  const { logs } = files;
  const [snapshot] = files.snapshots;
  if (snapshot === undefined) return undefined;
  const endsWithSnapshot = damage instanceof UnmetMarks && damage.surviving === snapshot.zxid;
  if (logs.length > 0 && !endsWithSnapshot) return undefined;
  const marks = yield* listMarks(io);
  if (!showsLog(marks, snapshot.zxid)) return undefined;
  return { reached: Math.max(...marks.map(({ zxid }) => zxid)) as Zxid, superseded: logs.map(({ file }) => file) };
}

function showsLog(marks: readonly Mark[], newestSnapshot: number): boolean {
  return marks.some(({ zxid, isOfLog }) => isOfLog || zxid > newestSnapshot);
}

/**
 * For an interrupted TRUNC to `zxid`, which may have removed the marks. If `zxid` is the start of an epoch, a snapshot
 * alone would pass for the history up to there. A TRUNC that has taken every log leaves them as kept files of its `time`.
 */
export function* lacksLogsToTruncate(io: DiskIo, files: HistoryFiles, zxid: Zxid, time: Millis): DiskJob<boolean> {
  if (files.logs.length > 0 || files.snapshots.some((snapshot) => snapshot.zxid === zxid)) return false;
  const entries = entriesOf(yield* io.must(io.cx.list(LOG_DIRECTORY)));
  return !entries.some(({ name }) => name.startsWith(`truncated-${time}-log.`));
}

/**
 * Call it before the note of a SNAP that sets the logs aside. A start or Apache's server may have left no mark that shows
 * them, and {@link lacksLogsToSetAside} needs one.
 */
export function* markLogs(io: DiskIo, { logs }: HistoryFiles): DiskJob {
  // Any later log satisfies this mark too, and the newest may lack a txn.
  const [oldest] = logs;
  if (oldest === undefined || (yield* listMarks(io)).some(({ isOfLog }) => isOfLog)) return;
  yield* io.outcomes(makeMarks(io.cx, [markName("newestLog", oldest.zxid)]), anyError);
}

/**
 * For an interrupted SNAP that sets the old logs aside, at `time`. If they stayed, a start would replay them on another
 * history. The marks are removed after the last log, `newest`, is moved. An earlier log in the `set-aside` directory proves
 * nothing, because that directory is on another volume if `version-2` itself is the mount point.
 */
export function* lacksLogsToSetAside(
  io: DiskIo,
  { logs, snapshots }: HistoryFiles,
  time: Millis,
  newest: Zxid | undefined,
): DiskJob<boolean> {
  if (logs.length > 0 || !showsLog(yield* listMarks(io), snapshots[0]?.zxid ?? 0)) return false;
  const moved = entriesOf(yield* io.must(io.cx.list(asideDirectory("log", time))));
  if (newest === undefined) return logsIn(moved).length === 0;
  return !moved.some(({ name }) => name === baseNameOf(logFileName(newest)));
}

function* listMarks(io: DiskIo): DiskJob<Mark[]> {
  return marksIn(entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY))));
}

/** Whether a log has appeared since the start. */
export function* haveLogsAppeared(io: DiskIo, { superseded }: AbsentLogs): DiskJob<boolean> {
  const { logs } = yield* listHistory(io);
  const known = new Set(superseded);
  return logs.some(({ file }) => !known.has(file));
}
