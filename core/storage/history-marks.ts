/**
 * Marks are empty files beside the snapshots, whose names record how far the history goes. Without them a server whose
 * logs are lost, or whose dataLogDir has changed, would start from its last snapshot and not notice. Apache and earlier
 * releases ignore them.
 *
 * - `newestLog.ZXID`: that log has a durable txn, and may still grow. It is created before the txn is acknowledged.
 * - `reached.ZXID`: a start recovered up to that zxid. It replaces the others, since no start appends to an old log.
 *
 * A mark is created after the fact that it states is durable, and removed before the history is truncated or replaced.
 * Only after a removal of files does it come first, so that a start reports the loss (lost-files/rewrite.ts).
 * If a mark cannot be created, the server goes on: the earlier marks stay true. Without `forceSync` no txn is known to
 * be durable, so a start removes the marks unchecked, and logging creates none.
 */
import type { Context, DiskOp, FileEntry, FileName } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { formatZxid, parseZxidHex, zxidHex } from "../base/zxid.ts";
import type { ServerDescription } from "../config.ts";
import { DamageError } from "./damage.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import type { LogFile } from "./files.ts";
import { displayName, fileIn, LOG_DIRECTORY, logFileName, SNAPSHOT_DIRECTORY } from "./files.ts";
import { entriesOf } from "./listing.ts";

const MARK = /^(newestLog|reached)\.([0-9a-f]+)$/;
const NOTHING = new Uint8Array(0);

export interface Mark {
  readonly file: FileName;
  readonly zxid: Zxid;
  readonly isOfLog: boolean;
}

export function markName(kind: "newestLog" | "reached", zxid: Zxid): FileName {
  return fileIn(SNAPSHOT_DIRECTORY, `${kind}.${zxidHex(zxid)}`);
}

/** The mark is durable once these operations have succeeded. */
export function makeMark(cx: Context, file: FileName): DiskOp[] {
  cx.append(file, NOTHING);
  return [cx.sync(file), cx.syncDirectory(SNAPSHOT_DIRECTORY)];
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
  const accountsFor = (marked: Zxid, log: LogFile): boolean =>
    emptyLogs.includes(log) ? log.zxid > marked && log.zxid <= last + 1 : log.zxid >= marked;
  const unmet = marksIn(data).filter(
    ({ zxid, isOfLog }) => last < zxid || (isOfLog && !logs.some((log) => accountsFor(zxid, log))),
  );
  const [mark] = unmet.toSorted((a, b) => b.zxid - a.zxid);
  if (mark === undefined) return;
  const had = mark.isOfLog
    ? `had written ${displayName(logFileName(mark.zxid), description)}`
    : `had reached ${formatZxid(mark.zxid)}`;
  throw new DamageError(
    `transactions are missing: the history ends with ${formatZxid(last)}, but this server ${had}. ` +
      `Check that its logs are in ${displayName(LOG_DIRECTORY, description)}, and were not copied before its dataDir`,
    { kind: "files", files: unmet.map(({ file }) => file) },
    last,
  );
}

/** After recovery, when the history up to `last` is durable. */
export function* markReached(io: DiskIo, data: readonly FileEntry[], last: Zxid): DiskJob {
  const reached = markName("reached", last);
  const files = marksIn(data).map(({ file }) => file);
  if (last > 0 && !files.includes(reached)) {
    const outcomes = yield* io.outcomes(makeMark(io.cx, reached));
    if (outcomes.some(({ kind }) => kind === "failed")) return;
  }
  const outdated = files.filter((file) => file !== reached);
  if (outdated.length === 0) return;
  yield* io.outcomes(outdated.map((file) => io.cx.remove(file)));
  yield* io.outcome(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
}

/** Call it only while the intent file of a truncation or replacement exists. Durable with the next directory sync. */
export function* removeMarks(io: DiskIo): DiskJob {
  const data = entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY)));
  yield* io.remove(marksIn(data).map(({ file }) => file));
}

export function marksIn(data: readonly FileEntry[]): Mark[] {
  return data.flatMap(({ name }) => {
    const [, kind, hex = ""] = MARK.exec(name) ?? [];
    const zxid = parseZxidHex(hex);
    return zxid === undefined ? [] : [{ file: fileIn(SNAPSHOT_DIRECTORY, name), zxid, isOfLog: kind === "newestLog" }];
  });
}
