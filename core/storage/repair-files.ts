/**
 * The files of a repair, in which a member with damaged data fetches the leader's snapshot. The file
 * `version-2/rewriting` (the "note") records the repair from before the first file is moved until the server has caught
 * up. Vivarium 0.1.0 refuses to start with a note that it does not know, so a downgrade cannot vote with a
 * half-repaired history.
 */
import { DamageError } from "./damage.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { explain, StorageError } from "./disk-runner.ts";
import { LOG_DIRECTORY, REWRITE_NOTE, SNAPSHOT_DIRECTORY } from "./files.ts";
import { removeMarks } from "./history-marks.ts";
import { keptName, timeForKept } from "./kept-files.ts";
import type { HistoryFiles } from "./listing.ts";
import { listHistory } from "./listing.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "./small-file.ts";

/** The snapshots and logs here are the damaged history. */
export const REPAIR_REQUESTED = "repair requested";
/** The damaged history is set aside. Snapshots and logs are from a leader, and none of them has been acknowledged. */
export const REPAIR_RECEIVING = "repair receiving";

export class UnfinishedRepair extends DamageError {
  /** The note is {@link REPAIR_RECEIVING}. */
  readonly isReceiving: boolean;

  constructor(isReceiving: boolean) {
    super("a repair from the leader is not finished");
    this.isReceiving = isReceiving;
  }
}

/** Writes the note, so that every start asks for a repair. The snapshot of an empty history is not worth keeping. */
export function* noteRepair(io: DiskIo, isEmpty: boolean): DiskJob {
  yield* explain(REWRITE_NOTE, writeSmallFile(io, REWRITE_NOTE, REPAIR_REQUESTED));
  const { snapshots, logs } = yield* listHistory(io);
  if (isEmpty && logs.length === 0) yield* io.remove(snapshots.flatMap(({ zxid, file }) => (zxid === 0 ? file : [])));
}

/** A leader's txns follow its snapshot. Other logs have appeared since the note, as on a volume that is mounted again. */
export function mayBeReceived({ snapshots, logs }: HistoryFiles): boolean {
  return logs.every(({ zxid }) => zxid > (snapshots.at(-1)?.zxid || Infinity));
}

/** Renames all snapshots and logs to `damaged-*`, or removes those of an earlier attempt. The epoch files stay. */
export function* setHistoryAside(io: DiskIo): DiskJob {
  const note = smallFileText(yield* io.outcome(readSmallFile(io.cx, REWRITE_NOTE)));
  if (typeof note === "object") throw new StorageError(note.error);
  const { snapshots, logs } = yield* listHistory(io);
  const isRetry = note === REPAIR_RECEIVING && mayBeReceived({ snapshots, logs });
  // Also on a retry: the note of a killed process may not be durable yet.
  yield* writeSmallFile(io, REWRITE_NOTE, isRetry ? note : REPAIR_REQUESTED);
  const files = [...snapshots, ...logs].map(({ file }) => file);
  yield* removeMarks(io);
  const time = yield* timeForKept(io);
  for (const file of files)
    yield* io.must(isRetry ? io.cx.remove(file) : io.cx.rename(file, keptName("damaged", time, file)));
  for (const directory of [SNAPSHOT_DIRECTORY, LOG_DIRECTORY]) yield* io.must(io.cx.syncDirectory(directory));
  if (isRetry) return;
  if (files.length > 0)
    io.cx.facts.log("warn", "set the damaged history aside", { files: files.length, names: `damaged-${time}-*` });
  yield* writeSmallFile(io, REWRITE_NOTE, REPAIR_RECEIVING);
}

export function* markRepaired(io: DiskIo): DiskJob {
  yield* io.remove([REWRITE_NOTE]);
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
}
