/**
 * In a pod, an operator empties a member while it runs. If the others refuse that member for its data, writing its files
 * again would undo the operator's remedy. So it saves its tree as kept files, and gives its history up.
 */
import type { Context, Millis } from "../../actor.ts";
import type { DiskIo, DiskJob } from "../../storage/disk/disk-runner.ts";
import { attempt, StorageError } from "../../storage/disk/disk-runner.ts";
import { EPOCH_FILES } from "../../storage/member/epochs.ts";
import { fileIn, SNAPSHOT_DIRECTORY } from "../../storage/disk/files.ts";
import { entriesOf, listHistory } from "../../storage/disk/listing.ts";
import { asideDirectory, logSetAside, timeForAside } from "../../storage/rewrite/set-aside.ts";
import { SnapshotWriter } from "../../storage/snapshot/snapshot-writer.ts";
import type { Database } from "../database.ts";
import type { ServerParts } from "../server-parts.ts";
import type { Rejoin } from "./rejoin.ts";
import { decideOnEmptying } from "./table.ts";

/** A recursive removal has ended if it takes no file for so long. */
const REMOVAL_PAUSE: Millis = 200;
const NOT_SAVED = "this member was emptied, but cannot save its data as kept files: it keeps its history";

interface Lifecycle {
  readonly rejoin: Rejoin;
  readonly recovered: Database;
  /** Leaves in memory what a start on an unfinished repair would have. */
  dropHistory(cx: Context): void;
}

/**
 * For a member at rest, whose tree has all its txns. Returns whether it has given its history up, which is not durable
 * yet. `recheck` throws if the directory is no longer the member's own.
 */
export function* giveUpIfEmptied(
  io: DiskIo,
  parts: ServerParts,
  life: Lifecycle,
  recheck: () => DiskJob<unknown>,
): DiskJob<boolean> {
  const action = decideOnEmptying(life.rejoin.situation());
  if (action === undefined || !(yield* becomesEmpty(io))) return false;
  // A damaged member has no tree.
  const error = life.rejoin.member.data.isLoaded ? yield* attempt(save(io, parts, life.recovered)) : undefined;
  if (error instanceof StorageError) {
    // The removal has taken the directory again, and the check repeats the attempt.
    if (error.code === "missing") throw error;
    io.cx.facts.log("error", NOT_SAVED, { failure: error.message });
    return false;
  }
  yield* recheck();
  life.rejoin.act(io.cx, action);
  life.dropHistory(io.cx);
  return true;
}

/** Whether no snapshot, log or epoch file is left, once the removal has ended. */
function* becomesEmpty(io: DiskIo): DiskJob<boolean> {
  for (let before = Infinity; ; yield* io.sleep(REMOVAL_PAUSE)) {
    const { snapshots, logs } = yield* listHistory(io);
    const entries = entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY)));
    const epochs = entries.filter(({ name }) => EPOCH_FILES.includes(fileIn(SNAPSHOT_DIRECTORY, name)));
    const left = snapshots.length + logs.length + epochs.length;
    if (left === 0 || left >= before) return left === 0;
    before = left;
  }
}

/** The snapshot never has its name in `version-2`, where a start would take it for seeded data. */
function* save(io: DiskIo, { config }: ServerParts, { tree, sessions, committedLog, isFuzzy }: Database): DiskJob {
  const time = yield* timeForAside(io);
  const writer = new SnapshotWriter(tree, sessions.committed(), committedLog.max, config);
  if (isFuzzy) writer.fuzzyEnd = "unknown";
  yield* writer.writeTemporary(io, 0);
  yield* writer.publish(io, asideDirectory("data", time));
  yield* logSetAside(io, config.description, time);
}
