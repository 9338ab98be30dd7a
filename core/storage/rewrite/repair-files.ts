/**
 * The files of a repair, in which a member with damaged data fetches the leader's snapshot. The file
 * `version-2/rewriting` (the "note") records the repair from before the first file is moved until the server has caught
 * up. Vivarium 0.1.0 refuses to start with a note that it does not know, so a downgrade cannot vote with a
 * half-repaired history.
 */
import { DamageError } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { explain } from "../disk/disk-runner.ts";
import { REWRITE_NOTE, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import { removeMarks } from "../member/history-marks.ts";
import { renameKept, timeForKept } from "../disk/kept-files.ts";
import { listHistory } from "../disk/listing.ts";
import { writeSmallFile } from "../disk/small-file.ts";

export const REPAIR_REQUESTED = "repair requested";

export class UnfinishedRepair extends DamageError {
  constructor() {
    super("a repair from the leader is not finished");
  }
}

/** Writes the note, so that every start asks for a repair. The snapshot of an empty history is not worth keeping. */
export function* noteRepair(io: DiskIo, isEmpty: boolean): DiskJob {
  yield* explain(REWRITE_NOTE, writeSmallFile(io, REWRITE_NOTE, REPAIR_REQUESTED));
  const { snapshots, logs } = yield* listHistory(io);
  if (isEmpty && logs.length === 0) yield* io.remove(snapshots.flatMap(({ zxid, file }) => (zxid === 0 ? file : [])));
}

/**
 * Renames all snapshots and logs to `damaged-*`. The epoch files stay. Nothing tells the files of an earlier attempt from
 * those of a volume that is mounted again, so they are kept too.
 */
export function* setHistoryAside(io: DiskIo): DiskJob {
  // Also on a retry: the note of a killed process may not be durable yet.
  yield* writeSmallFile(io, REWRITE_NOTE, REPAIR_REQUESTED);
  const { snapshots, logs } = yield* listHistory(io);
  const files = [...snapshots, ...logs].map(({ file }) => file);
  yield* removeMarks(io);
  const time = yield* timeForKept(io);
  yield* renameKept(io, files, "damaged", time);
  if (files.length > 0)
    io.cx.facts.log("warn", "set the damaged history aside", { files: files.length, names: `damaged-${time}-*` });
}

export function* markRepaired(io: DiskIo): DiskJob {
  yield* io.remove([REWRITE_NOTE]);
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
}
