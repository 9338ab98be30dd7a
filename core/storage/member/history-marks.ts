/**
 * Marks are empty files beside the snapshots, whose names record how far the history goes. Without them a server whose
 * logs are lost, or whose dataLogDir has changed, would start from its last snapshot and not notice. Apache and earlier
 * releases ignore them.
 *
 * - `newestLog.ZXID`: that log has a durable txn, and may still grow. It is created before the txn is acknowledged.
 * - `reached.ZXID`: the history went up to that zxid at a start, or after a TRUNC, SNAP or restore. It replaces the
 *   others, since an old log is not appended to afterwards. A stop may add one (server/peer/stop-writes.ts), and so
 *   does the snapshot of an observer without a log.
 *
 * A standalone server also keeps its oldest mark. Unlike Apache's server it never skips a zxid, so a gap between its
 * oldest and its newest mark is a missing log. A start moves the oldest mark past any zxid that Apache may have skipped.
 *
 * A mark is created after the fact that it states is durable, and removed before the history is truncated or replaced.
 * Only after a removal of files does it come first, so that a start reports the loss (lost-files/rewrite.ts).
 * If a mark cannot be created, the server goes on: the earlier marks stay true. Without `forceSync` no txn is known to
 * be durable, so a start removes the marks unchecked, and logging creates none.
 */
import type { Context, DiskOp, FileEntry, FileName } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { formatZxid, parseZxidHex, ZXID_ZERO, zxidHex } from "../../base/zxid.ts";
import type { ServerConfig, ServerDescription } from "../../config.ts";
import { CHECK_MOUNTS, DamageError } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import type { LogFile } from "../disk/files.ts";
import {
  baseNameOf,
  displayName,
  fileIn,
  LOG_DIRECTORY,
  logFileName,
  SNAPSHOT_DIRECTORY,
  snapshotsIn,
} from "../disk/files.ts";
import { entriesOf } from "../disk/listing.ts";
import { forgetCommitAfter } from "./commit-record.ts";

const MARK = /^(newestLog|reached)\.([0-9a-f]+)$/;
const NOTHING = new Uint8Array(0);

export interface Mark {
  readonly file: FileName;
  readonly zxid: Zxid;
  readonly isOfLog: boolean;
}

/** The history loads, but is shorter than the marks say. */
export class UnmetMarks extends DamageError {}

export function markName(kind: "newestLog" | "reached", zxid: Zxid): FileName {
  return fileIn(SNAPSHOT_DIRECTORY, `${kind}.${zxidHex(zxid)}`);
}

/** The marks are durable once these operations have succeeded. */
export function makeMarks(cx: Context, files: readonly FileName[]): DiskOp[] {
  for (const file of files) cx.append(file, NOTHING);
  return [...files.map((file) => cx.sync(file)), cx.syncDirectory(SNAPSHOT_DIRECTORY)];
}

/**
 * `data` lists the snapshot directory, and `emptyLogs` are the `logs` without a txn. Throws if the history that ends
 * with `last` is less than this server had.
 */
export function checkMarks(
  description: ServerDescription,
  data: readonly FileEntry[],
  logs: readonly LogFile[],
  emptyLogs: readonly LogFile[],
  last: Zxid,
): void {
  // A purge may have removed the marked log. Replay notices a gap before a later log, unless that one is empty.
  const empty = new Set(emptyLogs);
  const newestWithTxn = logs.findLast((log) => !empty.has(log))?.zxid ?? -1;
  const newestEmpty = logs.findLast((log) => empty.has(log) && log.zxid <= last + 1)?.zxid ?? -1;
  const isAccountedFor = (marked: Zxid): boolean => newestWithTxn >= marked || newestEmpty > marked;
  const unmet = marksIn(data).filter(({ zxid, isOfLog }) => last < zxid || (isOfLog && !isAccountedFor(zxid)));
  const [mark] = unmet.toSorted((a, b) => b.zxid - a.zxid);
  if (mark === undefined) return;
  const had = mark.isOfLog
    ? `had written ${displayName(logFileName(mark.zxid), description)}`
    : `had reached ${formatZxid(mark.zxid)}`;
  const [logDirectory, snapshotDirectory] = [LOG_DIRECTORY, SNAPSHOT_DIRECTORY].map((one) =>
    displayName(one, description),
  );
  const advice =
    snapshotsIn(data).length === 0
      ? `Then check that its snapshots are in ${snapshotDirectory}, and its logs in ${logDirectory}`
      : `Then check that its logs are in ${logDirectory}, and were not copied before its dataDir`;
  throw new UnmetMarks(
    `transactions are missing: the history ends with ${formatZxid(last)}, but this server ${had}. ` +
      `First ${CHECK_MOUNTS}. ${advice}`,
    { kind: "files", files: unmet.map(({ file }) => file) },
    last,
  );
}

/** Whether a zxid after `last` and before `next` lies between the oldest and the newest of a standalone server's marks. */
export function isGapMarked(marks: readonly Mark[], last: Zxid, next: Zxid): boolean {
  return marks.some(({ zxid }) => zxid < next) && marks.some(({ zxid }) => zxid > last);
}

/** The files that mark a history up to `last`. `oldest` is for a standalone server. */
export function reachedMarks(last: Zxid, oldest: Zxid = last): FileName[] {
  const zxids = oldest < last ? [oldest, last] : [last];
  return zxids.filter((zxid) => zxid > 0).map((zxid) => markName("reached", zxid));
}

/** Replaces the `present` marks, once the history up to `last` is durable. */
export function* markReached(io: DiskIo, present: readonly Mark[], last: Zxid, oldest?: Zxid): DiskJob {
  const wanted = reachedMarks(last, oldest);
  const missing = wanted.filter((file) => !present.some((mark) => mark.file === file));
  if (missing.length > 0) {
    const outcomes = yield* io.outcomes(makeMarks(io.cx, missing));
    if (outcomes.some(({ kind }) => kind === "failed")) return;
  }
  const outdated = present.filter(({ file }) => !wanted.includes(file));
  if (outdated.length === 0) return;
  yield* io.outcomes(outdated.map(({ file }) => io.cx.remove(file)));
  yield* io.outcome(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
}

/** The zxid to mark when `snapshot` becomes the whole history. Until a txn is logged, no other file shows its loss. */
export function reachedBy({ forceSync }: ServerConfig, snapshot: FileName): Zxid {
  const [named] = snapshotsIn([{ name: baseNameOf(snapshot), size: 0 }]);
  return named === undefined || forceSync === false ? ZXID_ZERO : named.zxid;
}

/** Marks a durable snapshot that is beyond the log, in place of the earlier `reached` marks. */
export function* markSnapshot(io: DiskIo, config: ServerConfig, snapshot: FileName): DiskJob {
  const zxid = reachedBy(config, snapshot);
  const marks = marksIn(entriesOf(yield* io.outcome(io.cx.list(SNAPSHOT_DIRECTORY))));
  const earlier = marks.filter((mark) => !mark.isOfLog && mark.zxid <= zxid);
  yield* markReached(io, earlier, zxid);
}

/**
 * Removes the marks, and a record of a commit that the new history lacks. That ends with `end`, or has nothing in common with
 * the old one. Call it only while the intent file of a truncation or replacement exists. Durable with the next directory sync.
 */
export function* removeMarks(io: DiskIo, end: Zxid = ZXID_ZERO): DiskJob {
  const data = entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY)));
  yield* forgetCommitAfter(io, data, end);
  yield* io.remove(marksIn(data).map(({ file }) => file));
}

export function marksIn(data: readonly FileEntry[]): Mark[] {
  return data.flatMap(({ name }) => {
    const [, kind, hex = ""] = MARK.exec(name) ?? [];
    const zxid = parseZxidHex(hex);
    return zxid === undefined ? [] : [{ file: fileIn(SNAPSHOT_DIRECTORY, name), zxid, isOfLog: kind === "newestLog" }];
  });
}
