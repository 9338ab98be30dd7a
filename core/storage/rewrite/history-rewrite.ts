/**
 * Crash-safe changes that span several snapshots and logs: TRUNC, SNAP and restore. The intent is first written to the
 * file `version-2/rewriting` (the "note"), then carried out, and then the note is removed. Recovery finishes a noted
 * change before it reads anything else, so a crash leaves either the old history or the new one.
 *
 * Without the note no order of steps is safe. Snapshots are fuzzy: one without its logs shows parts of transactions, so
 * logs cannot go first. Logs may have gaps that only a snapshot covers, so snapshots cannot go first either. Java has
 * no such note and ignores ours.
 */
import type { DirectoryName, FileEntry, FileName, Millis } from "../../actor.ts";
import { parseZxidHex, ZXID_ZERO, zxidHex } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import type { Bugs } from "../../mutants.ts";
import { NO_BUGS } from "../../mutants.ts";
import { lacksLogsToSetAside, lacksLogsToTruncate, markLogs } from "./absent-logs.ts";
import { CHECK_MOUNTS } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, explain, StorageError } from "../disk/disk-runner.ts";
import {
  LOG_DIRECTORY,
  REWRITE_NOTE,
  SNAPSHOT_DIRECTORY,
  baseNameOf,
  fileIn,
  logFileName,
  snapshotsIn,
  snapshotZxidOf,
  temporariesIn,
  temporaryNameOf,
} from "../disk/files.ts";
import { logHeader } from "../disk/formats.ts";
import { markReached, reachedBy, removeMarks } from "../member/history-marks.ts";
import type { Identity } from "../member/identity.ts";
import { formatIdentity, parseIdentity } from "../member/identity.ts";
import { copyLog, FILES_KEPT, keptName, listKept, renameKept, timeForKept } from "../disk/kept-files.ts";
import { keepTail, needsSnapshot, NEXT_TAIL, prepareTail, readNextTail } from "./kept-tail.ts";
import { Lineage } from "../member/lineage-file.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { entriesOf, listHistory, namesOf } from "../disk/listing.ts";
import {
  checkNoteIsCurrent,
  NEWEST_REPLACED,
  newestLast,
  readOldFiles,
  recordNewestReplaced,
  withNewestLogLast,
} from "./outdated-note.ts";
import { REPAIR_REQUESTED, UnfinishedRepair } from "./repair-files.ts";
import { logSetAside, moveFiles, setAside, timeForAside } from "./set-aside.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "../disk/small-file.ts";
import type { Tail, TailPlan } from "./tail-plan.ts";
import type { Cut, RewritePlan } from "./truncation.ts";
import { planTruncation } from "./truncation.ts";
import type { Spans } from "../member/lineage.ts";

export function hasRewriteNote(snapshotDirectory: readonly FileEntry[]): boolean {
  return snapshotDirectory.some(({ name }) => name === baseNameOf(REWRITE_NOTE));
}

/** Where all the old files go: among the kept files of this ensemble, or in a `set-aside` directory. */
type Keeping = "replaced" | "aside";

/** The leader's identity while files are set aside. The note does not have it, so that 0.3.0 can finish the change too. */
const NEXT_IDENTITY = fileIn(SNAPSHOT_DIRECTORY, "nextIdentity");

interface Replacement {
  readonly how: Keeping;
  readonly time: Millis;
  readonly isRepair: boolean;
  readonly identity: Identity | undefined;
  readonly tail?: Tail | undefined;
}

/**
 * Takes everything after `zxid` out of the history, and keeps it as `truncated-*`. Logging must have stopped. A refusal
 * means that the history is unchanged; after an error the server must halt, and its next start finishes the change.
 */
export function* truncateHistory(
  io: DiskIo,
  config: ServerConfig,
  zxid: Zxid,
  bugs: Bugs = NO_BUGS,
  spans: Spans = [],
): DiskJob<{ readonly refused: string } | undefined> {
  function* prepare(): DiskJob<readonly [RewritePlan, Millis | undefined]> {
    const plan = yield* planTruncation(io, config, zxid, bugs, spans);
    const time = bugs.otherHistoryDeleted ? undefined : yield* copyTails(io, plan.cuts);
    const note = `truncate ${zxidHex(zxid)}${time === undefined ? "" : ` ${time}`}`;
    yield* recordNewestReplaced(io, note, yield* listHistory(io));
    yield* writeNote(io, note);
    return [plan, time];
  }
  const prepared = yield* attempt(prepare());
  if (prepared instanceof StorageError) return { refused: prepared.message };
  yield* carryOut(io, zxid, ...prepared);
  return undefined;
}

/** Copies what `cuts` cut off into logs of their own, and returns the time in their names. */
function* copyTails(io: DiskIo, cuts: readonly Cut[]): DiskJob<Millis> {
  const time = yield* timeForKept(io);
  for (const { file, length, first, end } of cuts) {
    const copy = keptName("truncated", time, logFileName(first));
    io.cx.append(copy, logHeader());
    const error = yield* attempt(explain("the end of the log cannot be kept", copyLog(io, file, copy, length, end)));
    if (!(error instanceof StorageError)) continue;
    yield* io.outcome(io.cx.remove(copy));
    throw error;
  }
  return time;
}

/**
 * Makes the durable `snapshot` the whole history, and deletes the other files (ZOOKEEPER-2846). Java keeps the older
 * logs, from which it may later serve another history to learners. Logging must have stopped, and continues with a new
 * TxnLog.
 *
 * A crash before the note is durable leaves both histories, which is harmless. A leader sends a tree older than the
 * learner's only if the learner's history continues from it, so the old logs replay to the old history. If the tree is
 * not older, they hold nothing to replay.
 */
export function* resetHistory(io: DiskIo, config: ServerConfig, snapshot: FileName): DiskJob {
  const plan = yield* planReset(io, config, snapshot);
  const note = `keep ${baseNameOf(snapshot)}`;
  yield* recordNewestReplaced(io, note, plan);
  yield* writeNote(io, note);
  yield* carryOut(io, snapshotZxidOf(snapshot), plan, undefined);
  yield* io.remove([NEWEST_REPLACED]);
}

function* planReset(io: DiskIo, config: ServerConfig, snapshot: FileName): DiskJob<RewritePlan> {
  return { ...(yield* allBut(io, snapshot)), cuts: [], last: reachedBy(config, snapshot) };
}

/**
 * Like {@link resetHistory}, but the other files are kept. `snapshot` is complete under its temporary name, because the
 * old history may have a snapshot of the same zxid. `isRepair`: the note is replaced by one that keeps the server from
 * voting until it has caught up. `identity` is that of the snapshot's ensemble, and replaces the lineage of files that are
 * set aside. It is durable before the note, because a member that restarts without it may lead, and would then draw
 * another.
 */
export function* replaceKeeping(
  io: DiskIo,
  config: ServerConfig,
  snapshot: FileName,
  how: Keeping,
  isRepair: boolean,
  identity?: Identity,
): DiskJob {
  const time = yield* how === "aside" ? timeForAside(io) : timeForKept(io);
  if (how === "aside" && identity !== undefined)
    yield* writeSmallFile(io, NEXT_IDENTITY, `${time}\n${formatIdentity(identity)}`);
  const note = `${how} ${baseNameOf(snapshot)} ${time}${isRepair ? " repair" : ""}`;
  // A member that finishes the note of a repair does not vote.
  if (!isRepair) {
    const files = yield* listHistory(io);
    if (how === "aside") yield* markLogs(io, files);
    yield* recordNewestReplaced(io, note, files);
  }
  // The temporary file must be durable first: recovery takes a note without it to mean that the rename is done.
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
  yield* writeNote(io, note);
  yield* finishReplacing(io, config, snapshot, { how, time, isRepair, identity });
}

/** Like {@link replaceKeeping}, but it keeps only the files of `plan`. Nothing is copied or renamed before the note. */
export function* replaceKeepingTail(io: DiskIo, config: ServerConfig, snapshot: FileName, plan: TailPlan): DiskJob {
  const time = yield* timeForKept(io);
  const note = `replaced ${baseNameOf(snapshot)} ${time}`;
  yield* recordNewestReplaced(io, note, plan.files);
  // This also makes the name of the temporary snapshot durable.
  yield* prepareTail(io, note, plan);
  yield* writeNote(io, note);
  yield* finishReplacing(io, config, snapshot, {
    how: "replaced",
    time,
    isRepair: false,
    identity: undefined,
    tail: plan.tail,
  });
}

/** The snapshot gets its name before the other files move, so that the directory always holds a history. */
function* finishReplacing(
  io: DiskIo,
  config: ServerConfig,
  snapshot: FileName,
  { how, time, isRepair, identity, tail }: Replacement,
): DiskJob {
  // 0.3.0 may have begun the set under another name.
  const kind = (yield* listKept(io)).find((set) => set.time === time)?.kind ?? "truncated";
  const keep = (files: readonly FileName[]): DiskJob =>
    how === "aside" ? setAside(io, time, files) : renameKept(io, files, kind, time);
  // After a kill, the note and the last rename may not be durable yet.
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
  const data = entriesOf(yield* io.must(io.cx.list(SNAPSHOT_DIRECTORY)));
  const temporary = temporaryNameOf(snapshot);
  if (temporariesIn(data).includes(temporary)) {
    const namesake = snapshotsIn(data).find(({ file }) => file === snapshot);
    yield* keep(namesake !== undefined && (tail === undefined || needsSnapshot(tail, namesake)) ? [snapshot] : []);
    yield* io.must(io.cx.rename(temporary, snapshot));
    yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
  }
  // Until the logs have moved, only the marks tell a missing log volume from a member that had no log.
  if (how === "aside") for (const logs of newestLast((yield* listHistory(io)).logs)) yield* keep(logs);
  const end = snapshotZxidOf(snapshot);
  yield* removeMarks(io, how === "aside" || isRepair ? ZXID_ZERO : end);
  const old = yield* allBut(io, snapshot);
  if (how === "aside") {
    yield* Lineage.replace(io, identity);
    // Without the old snapshots, a mark that returns after a power loss would show logs that never existed.
    yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
  }
  if (tail === undefined) for (const files of withNewestLogLast(old, end)) yield* keep(files);
  else yield* keepTail(io, old, tail, time, end);
  yield* markReached(io, [], reachedBy(config, snapshot));
  if (how === "aside") yield* logSetAside(io, config.description, time);
  else io.cx.facts.log("warn", FILES_KEPT, { names: `${kind}-${time}-*` });
  if (tail !== undefined) yield* io.remove([NEXT_TAIL]);
  yield* isRepair ? writeNote(io, REPAIR_REQUESTED) : removeNote(io);
  if (how === "aside" && identity !== undefined) yield* io.remove([NEXT_IDENTITY]);
  if (!isRepair) yield* io.remove([NEWEST_REPLACED]);
}

/** The identity that was stored for the change of this `time`. A crash may have left that of another change. */
function* readNextIdentity(io: DiskIo, time: Millis): DiskJob<Identity | undefined> {
  const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, NEXT_IDENTITY)));
  return typeof text === "string" && text.startsWith(`${time}\n`) ? parseIdentity(text) : undefined;
}

/** Writes the note for a restore. From then on a start makes `snapshot` the whole history, if it exists. */
export function noteRestore(io: DiskIo, snapshot: FileName): DiskJob {
  return writeNote(io, `restore ${baseNameOf(snapshot)}`);
}

/** Carries out {@link noteRestore}. The other snapshots and logs are kept in `before-restore.ZXID` of their volumes. */
export function* keepRestored(io: DiskIo, config: ServerConfig, snapshot: FileName): DiskJob {
  const history = yield* listHistory(io);
  const restored = history.snapshots.find(({ file }) => file === snapshot);
  if (restored !== undefined) {
    // After a kill, the snapshot's name may not be durable yet.
    yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
    yield* removeMarks(io);
    const snapshots = history.snapshots.filter(({ zxid }) => zxid !== restored.zxid);
    yield* moveFiles(io, namesOf({ ...history, snapshots }), (volume) => beforeRestore(volume, restored.zxid));
    yield* markReached(io, [], reachedBy(config, snapshot));
  }
  yield* removeNote(io);
}

/** Where `volume` keeps the files that the restore `zxid` replaced. */
export function beforeRestore(volume: "data" | "log", zxid: Zxid): DirectoryName {
  return `${volume}/before-restore.${zxidHex(zxid)}` as DirectoryName;
}

/** Finishes the change that an earlier run noted. `listed` are the present files, if the caller has them. */
export function* finishRewrite(io: DiskIo, config: ServerConfig, listed?: HistoryFiles): DiskJob {
  const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, REWRITE_NOTE)));
  if (typeof text === "object") throw new StorageError(text.error, "io");
  // Releases before 0.4.0 also wrote "repair receiving".
  if (text === REPAIR_REQUESTED || text === "repair receiving") throw new UnfinishedRepair();
  const [, kind, subject = "", when, repair] =
    /^(keep|restore|truncate|aside|replaced) ([^ ]*)(?: (-?\d+)( repair)?)?$/.exec(text ?? "") ?? [];
  const zxid = kind === "truncate" ? parseZxidHex(subject) : undefined;
  const keeps = kind === "aside" || kind === "replaced";
  if (kind === undefined || (kind === "truncate" ? zxid === undefined : keeps !== (when !== undefined)))
    throw new StorageError("it cannot be understood");
  const snapshot = fileIn(SNAPSHOT_DIRECTORY, subject);
  const files = listed ?? (yield* listHistory(io));
  const old = yield* readOldFiles(io, text ?? "");
  // Without its snapshot, a `keep` or a `restore` takes no file out of the history.
  if (keeps || kind === "truncate" || files.snapshots.some(({ file }) => file === snapshot))
    yield* checkNoteIsCurrent(io, text ?? "", files, old);
  if (config.description.hasTwoDirectories?.() === true && when !== undefined) {
    const lacksLogs =
      zxid === undefined
        ? kind === "aside" &&
          repair === undefined &&
          (yield* lacksLogsToSetAside(io, files, Number(when), old.newestLog))
        : yield* lacksLogsToTruncate(io, files, zxid, Number(when));
    if (lacksLogs) throw new StorageError(`there is no transaction log. First ${CHECK_MOUNTS}`);
  }
  io.cx.facts.mark?.("rewriteResumed");
  io.cx.facts.log("warn", "finishing a change to the history that was interrupted", { change: text });
  if (kind === "restore") return yield* keepRestored(io, config, snapshot);
  if (keeps) {
    const identity = kind === "aside" ? yield* readNextIdentity(io, Number(when)) : undefined;
    const tail = kind === "replaced" ? yield* readNextTail(io, text ?? "") : undefined;
    const replacement = { how: kind, time: Number(when), isRepair: Boolean(repair), identity, tail } as const;
    return yield* finishReplacing(io, config, snapshot, replacement);
  }
  // After a kill, the note may not be durable yet.
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
  if (zxid === undefined)
    return yield* carryOut(io, snapshotZxidOf(snapshot), yield* planReset(io, config, snapshot), undefined);
  const plan = yield* planTruncation(io, config, zxid, NO_BUGS);
  // A killed process may have cut a log without syncing it. The plan no longer shows that cut.
  const cut = (yield* listHistory(io)).logs.findLast((log) => log.zxid <= zxid);
  if (cut !== undefined) yield* io.must(io.cx.sync(cut.file));
  // A release before 0.3.0 copied nothing before it wrote the note.
  yield* carryOut(io, zxid, plan, when === undefined ? yield* copyTails(io, plan.cuts) : Number(when));
}

function* allBut(io: DiskIo, kept: FileName): DiskJob<HistoryFiles> {
  const { snapshots, logs } = yield* listHistory(io);
  if (!snapshots.some(({ file }) => file === kept)) throw new StorageError(`${kept} is not there`);
  return { snapshots: snapshots.filter(({ file }) => file !== kept), logs };
}

function writeNote(io: DiskIo, text: string): DiskJob {
  return explain(REWRITE_NOTE, writeSmallFile(io, REWRITE_NOTE, text));
}

/** The files that leave the history are kept as `truncated-TIME-*`. Without a `time` they are deleted. It ends with `end`. */
function* carryOut(
  io: DiskIo,
  end: Zxid,
  { snapshots, logs, cuts, last }: RewritePlan,
  time: Millis | undefined,
): DiskJob {
  const takeOut = (files: readonly FileName[]): DiskJob =>
    time === undefined
      ? io.remove(files)
      : io.all(files.map((file) => io.cx.rename(file, keptName("truncated", time, file))));
  yield* removeMarks(io, end);
  yield* takeOut(snapshots.map(({ file }) => file));
  yield* io.all([io.cx.syncDirectory(SNAPSHOT_DIRECTORY)]);
  for (const [i, group] of newestLast(logs, end).entries()) {
    if (i > 0) yield* io.all([io.cx.syncDirectory(LOG_DIRECTORY)]);
    yield* takeOut(group);
  }
  yield* io.all(cuts.map(({ file, length }) => io.cx.truncate(file, length)));
  yield* io.all([...cuts.map(({ file }) => io.cx.sync(file)), io.cx.syncDirectory(LOG_DIRECTORY)]);
  if (last !== undefined) yield* markReached(io, [], last);
  if (time !== undefined && snapshots.length + logs.length + cuts.length > 0)
    io.cx.facts.log("warn", FILES_KEPT, { names: `truncated-${time}-*` });
  yield* removeNote(io);
}

function* removeNote(io: DiskIo): DiskJob {
  yield* io.remove([REWRITE_NOTE]);
  yield* io.all([io.cx.syncDirectory(SNAPSHOT_DIRECTORY)]);
}
