/**
 * The files of a repair, in which a member with damaged data fetches the leader's snapshot. The file
 * `version-2/rewriting` (the "note") records the repair from before the first file is moved until the server has caught
 * up. Vivarium 0.1.0 refuses to start with a note that it does not know, so a downgrade cannot vote with a
 * half-repaired history.
 */
import type { ServerConfig } from "../../config.ts";
import { hasData } from "../../tree/data-age.ts";
import { DamageError } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { explain } from "../disk/disk-runner.ts";
import { REWRITE_NOTE, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import { marksIn, removeMarks } from "../member/history-marks.ts";
import { renameKept, timeForKept } from "../disk/kept-files.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { entriesOf, listHistory, namesOf } from "../disk/listing.ts";
import { writeSmallFile } from "../disk/small-file.ts";
import { loadSnapshot } from "../snapshot/snapshot-loading.ts";

export const REPAIR_REQUESTED = "repair requested";

export class UnfinishedRepair extends DamageError {
  constructor() {
    super("a repair from the leader is not finished");
  }
}

/** Writes the note, so that every start asks for a repair. */
export function noteRepair(io: DiskIo): DiskJob {
  return explain(REWRITE_NOTE, writeSmallFile(io, REWRITE_NOTE, REPAIR_REQUESTED));
}

/**
 * Renames all snapshots and logs to `damaged-*`. The epoch files stay. Nothing tells the files of an earlier attempt from
 * those of a volume that is mounted again, so they are kept too. Only the empty snapshot of a first start is deleted.
 */
export function* setHistoryAside(io: DiskIo, config: ServerConfig): DiskJob {
  // Also on a retry: the note of a killed process may not be durable yet.
  yield* writeSmallFile(io, REWRITE_NOTE, REPAIR_REQUESTED);
  const history = yield* listHistory(io);
  const isEmpty = yield* isOnlyFirstSnapshot(io, config, history);
  if (isEmpty) yield* io.remove(namesOf(history));
  const files = isEmpty ? [] : namesOf(history);
  yield* removeMarks(io);
  const time = yield* timeForKept(io);
  yield* renameKept(io, files, "damaged", time);
  if (files.length > 0)
    io.cx.facts.log("warn", "set the damaged history aside", { files: files.length, names: `damaged-${time}-*` });
}

/** A mark shows that logs continue the snapshot, although their volume is missing. */
function* isOnlyFirstSnapshot(io: DiskIo, config: ServerConfig, { snapshots, logs }: HistoryFiles): DiskJob<boolean> {
  const [newest] = snapshots;
  if (newest?.zxid !== 0 || snapshots.length > 1 || logs.length > 0) return false;
  if (marksIn(entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY)))).length > 0) return false;
  const outcome = yield* loadSnapshot(io, newest, config);
  return outcome.kind === "loaded" && !hasData(outcome.tree);
}

export function* markRepaired(io: DiskIo): DiskJob {
  yield* io.remove([REWRITE_NOTE]);
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
}
