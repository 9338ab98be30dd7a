/** Recognizes a log directory that may only lack its mount: it has none of the logs that the marks show. */
import type { FileName } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import type { DamageError } from "./damage.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { SNAPSHOT_DIRECTORY } from "./files.ts";
import { marksIn, UnmetMarks } from "./history-marks.ts";
import type { HistoryFiles } from "./listing.ts";
import { entriesOf, listHistory } from "./listing.ts";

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
  const marks = marksIn(entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY))));
  if (!marks.some(({ zxid, isOfLog }) => isOfLog || zxid > snapshot.zxid)) return undefined;
  return { reached: Math.max(...marks.map(({ zxid }) => zxid)) as Zxid, superseded: logs.map(({ file }) => file) };
}

/** Whether a log has appeared since the start. */
export function* haveLogsAppeared(io: DiskIo, { superseded }: AbsentLogs): DiskJob<boolean> {
  const { logs } = yield* listHistory(io);
  const known = new Set(superseded);
  return logs.some(({ file }) => !known.has(file));
}
