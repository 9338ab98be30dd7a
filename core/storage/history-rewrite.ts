/**
 * Crash-safe changes that span several snapshots and logs: TRUNC, SNAP and restore. The intent is first written to the
 * file `version-2/rewriting` (the "note"), then carried out, and then the note is removed. Recovery finishes a noted
 * change before it reads anything else, so a crash leaves either the old history or the new one.
 *
 * Without the note no order of steps is safe. Snapshots are fuzzy: one without its logs shows parts of transactions, so
 * logs cannot go first. Logs may have gaps that only a snapshot covers, so snapshots cannot go first either. Java has
 * no such note and ignores ours.
 */
import type { DirectoryName, FileEntry, FileName } from "../actor.ts";
import { parseZxidHex, zxidHex } from "../base/zxid.ts";
import type { Zxid } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import type { Bugs } from "../mutants.ts";
import { NO_BUGS } from "../mutants.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { attempt, explain, StorageError } from "./disk-runner.ts";
import {
  LOG_DIRECTORY,
  REWRITE_NOTE,
  SNAPSHOT_DIRECTORY,
  baseNameOf,
  fileIn,
  snapshotsIn,
  temporariesIn,
  temporaryNameOf,
} from "./files.ts";
import { markReached, removeMarks } from "./history-marks.ts";
import { entriesOf, listHistory } from "./listing.ts";
import { REPAIR_RECEIVING, REPAIR_REQUESTED, UnfinishedRepair } from "./repair-files.ts";
import { asideDirectory, moveHistory, setAsideAllBut } from "./set-aside.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "./small-file.ts";
import type { RewritePlan } from "./truncation.ts";
import { planTruncation } from "./truncation.ts";

export function hasRewriteNote(snapshotDirectory: readonly FileEntry[]): boolean {
  return snapshotDirectory.some(({ name }) => name === baseNameOf(REWRITE_NOTE));
}

/**
 * Removes everything after `zxid`. Logging must have stopped. A refusal means that nothing was changed; after an error
 * the server must halt, and its next start finishes the change.
 */
export function* truncateHistory(
  io: DiskIo,
  config: ServerConfig,
  zxid: Zxid,
  bugs: Bugs = NO_BUGS,
): DiskJob<{ readonly refused: string } | undefined> {
  const plan = yield* attempt(planTruncation(io, config, zxid, bugs));
  if (plan instanceof StorageError) return { refused: plan.message };
  const noted = yield* attempt(writeNote(io, `truncate ${zxidHex(zxid)}`));
  if (noted instanceof StorageError) return { refused: noted.message };
  yield* carryOut(io, plan);
  return undefined;
}

/**
 * Makes the durable `snapshot` the whole history (ZOOKEEPER-2846). Java keeps the older logs, from which it may later
 * serve another history to learners. Logging must have stopped, and continues with a new TxnLog.
 *
 * A crash before the note is durable leaves both histories, which is harmless. A leader sends a tree older than the
 * learner's only if the learner's history continues from it, so the old logs replay to the old history. If the tree is
 * not older, they hold nothing to replay.
 */
export function* resetHistory(io: DiskIo, snapshot: FileName): DiskJob {
  const plan = yield* planReset(io, snapshot);
  yield* writeNote(io, `keep ${baseNameOf(snapshot)}`);
  yield* carryOut(io, plan);
}

/**
 * Like {@link resetHistory}, but the other files are moved to a subdirectory ("set aside"). `snapshot` is complete
 * under its temporary name, because the old history may have a snapshot of the same zxid. `isRepair`: the server's data
 * was damaged, so the note is replaced by one that keeps the server from voting until it has caught up.
 */
export function* replaceKeeping(io: DiskIo, config: ServerConfig, snapshot: FileName, isRepair: boolean): DiskJob {
  const when = `${io.cx.wall}`;
  // The temporary file must be durable first: recovery takes a note without it to mean that the rename is done.
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
  yield* writeNote(io, `aside ${baseNameOf(snapshot)} ${when}${isRepair ? " repair" : ""}`);
  yield* finishReplacing(io, config, snapshot, when, isRepair);
}

/** The snapshot gets its name before the other files move, so that the directory always holds a history. */
function* finishReplacing(
  io: DiskIo,
  config: ServerConfig,
  snapshot: FileName,
  when: string,
  isRepair: boolean,
): DiskJob {
  // After a kill, the note and the last rename may not be durable yet.
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
  const data = entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY)));
  const temporary = temporaryNameOf(snapshot);
  if (temporariesIn(data).includes(temporary)) {
    const namesakes = snapshotsIn(data).filter(({ file }) => file === snapshot);
    yield* moveHistory(io, { snapshots: namesakes, logs: [] }, (volume) => asideDirectory(volume, when));
    yield* io.must(io.cx.rename(temporary, snapshot));
    yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
  }
  yield* removeMarks(io);
  yield* setAsideAllBut(io, config, snapshot, when);
  yield* isRepair ? writeNote(io, REPAIR_RECEIVING) : removeNote(io);
}

/** Writes the note for a restore. From then on a start makes `snapshot` the whole history, if it exists. */
export function noteRestore(io: DiskIo, snapshot: FileName): DiskJob {
  return writeNote(io, `restore ${baseNameOf(snapshot)}`);
}

/** Carries out {@link noteRestore}. The other snapshots and logs are kept in `before-restore.ZXID` of their volumes. */
export function* keepRestored(io: DiskIo, snapshot: FileName): DiskJob {
  const history = yield* listHistory(io);
  const restored = history.snapshots.find(({ file }) => file === snapshot);
  if (restored !== undefined) {
    // After a kill, the snapshot's name may not be durable yet.
    yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
    yield* removeMarks(io);
    const snapshots = history.snapshots.filter(({ zxid }) => zxid !== restored.zxid);
    yield* moveHistory(io, { snapshots, logs: history.logs }, (volume) => beforeRestore(volume, restored.zxid));
  }
  yield* removeNote(io);
}

/** Where `volume` keeps the files that the restore `zxid` replaced. */
export function beforeRestore(volume: "data" | "log", zxid: Zxid): DirectoryName {
  return `${volume}/before-restore.${zxidHex(zxid)}` as DirectoryName;
}

/** Finishes the change that an earlier run noted. */
export function* finishRewrite(io: DiskIo, config: ServerConfig): DiskJob {
  const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, REWRITE_NOTE)));
  if (typeof text === "object") throw new StorageError(text.error, "io");
  if (text === REPAIR_REQUESTED || text === REPAIR_RECEIVING) throw new UnfinishedRepair();
  const [, kind, subject = "", when = "", repair] =
    /^(keep|restore|truncate|aside) ([^ ]*)(?: (-?\d+)( repair)?)?$/.exec(text ?? "") ?? [];
  const zxid = kind === "truncate" ? parseZxidHex(subject) : undefined;
  if (kind === undefined || (kind === "truncate" && zxid === undefined) || (kind === "aside") !== (when !== ""))
    throw new StorageError("it cannot be understood");
  io.cx.facts.log("warn", "finishing a change to the history that was interrupted", { change: text });
  if (kind === "restore") return yield* keepRestored(io, fileIn(SNAPSHOT_DIRECTORY, subject));
  if (kind === "aside")
    return yield* finishReplacing(io, config, fileIn(SNAPSHOT_DIRECTORY, subject), when, repair !== undefined);
  const planning =
    zxid === undefined ? planReset(io, fileIn(SNAPSHOT_DIRECTORY, subject)) : planTruncation(io, config, zxid, NO_BUGS);
  yield* carryOut(io, yield* planning);
}

function* planReset(io: DiskIo, kept: FileName): DiskJob<RewritePlan> {
  const { snapshots, logs } = yield* listHistory(io);
  if (!snapshots.some(({ file }) => file === kept)) throw new StorageError(`${kept} is not there`);
  return { snapshots: snapshots.filter(({ file }) => file !== kept), logs, cuts: [] };
}

function writeNote(io: DiskIo, text: string): DiskJob {
  return explain(REWRITE_NOTE, writeSmallFile(io, REWRITE_NOTE, text));
}

function* carryOut(io: DiskIo, { snapshots, logs, cuts, last }: RewritePlan): DiskJob {
  yield* removeMarks(io);
  yield* io.remove(snapshots.map(({ file }) => file));
  yield* io.all([io.cx.syncDirectory(SNAPSHOT_DIRECTORY)]);
  yield* io.all([
    ...logs.map(({ file }) => io.cx.remove(file)),
    ...cuts.map(({ file, length }) => io.cx.truncate(file, length)),
  ]);
  yield* io.all([...cuts.map(({ file }) => io.cx.sync(file)), io.cx.syncDirectory(LOG_DIRECTORY)]);
  if (last !== undefined) yield* markReached(io, [], last);
  yield* removeNote(io);
}

function* removeNote(io: DiskIo): DiskJob {
  yield* io.remove([REWRITE_NOTE]);
  yield* io.all([io.cx.syncDirectory(SNAPSHOT_DIRECTORY)]);
}
