/**
 * Recovers a server's state from its data directory. A start finishes the changes that a crash interrupted, reads the
 * snapshots and logs, purges, and only then needs free disk space.
 *
 * If durable txns would be lost silently, recovery fails and says what is wrong, where, and what to do.
 */
import type { DiskOp, DiskOutcome, FileName, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { ZXID_ZERO, epochOf, formatZxid, nextZxid } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import type { Bugs } from "../../mutants.ts";
import { NO_BUGS } from "../../mutants.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { checkCommit, checkComplete, markComplete } from "./completeness.ts";
import { DamageError, GapBetweenLogs, UNUSABLE } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, explain, StorageError, unlessMissing } from "../disk/disk-runner.ts";
import {
  LOG_DIRECTORY,
  REWRITE_NOTE,
  SNAPSHOT_DIRECTORY,
  baseNameOf,
  displayName,
  logsIn,
  snapshotsIn,
  temporariesIn,
} from "../disk/files.ts";
import type { LogFile, SnapshotFile } from "../disk/files.ts";
import type { History, OnTree } from "./history-reading.ts";
import { readHistory } from "./history-reading.ts";
import { finishRewrite, hasRewriteNote } from "../rewrite/history-rewrite.ts";
import { readCommit } from "../member/commit-record.ts";
import type { Commit } from "../member/recovery-state.ts";
import { findMarkers, removeMarkers, syncEarlierRemoval } from "../member/initialize-marker.ts";
import { keptName, timeForKept } from "../disk/kept-files.ts";
import { NEXT_TAIL } from "../rewrite/kept-tail.ts";
import { Lineage } from "../member/lineage-file.ts";
import type { Layout } from "../disk/listing.ts";
import { DATA_ROOT, LOG_ROOT, entriesOf } from "../disk/listing.ts";
import type { LoggedTxn } from "../log/log-replay.ts";
import { mayLackWrites } from "../log/log-replay.ts";
import { pathsWithoutAcl } from "../snapshot/missing-acls.ts";
import { NEWEST_REPLACED } from "../rewrite/outdated-note.ts";
import { autopurge } from "../rewrite/purge.ts";
import { SnapshotWriter } from "../snapshot/snapshot-writer.ts";
import { TEMPORARY_LOG } from "../log/staged-log.ts";
import { checkStrayFiles } from "./stray-files.ts";
import { cutTornTail } from "../log/torn-tail.ts";
import { logRefusal } from "../../base/invalid.ts";

export interface Recovered {
  readonly tree: DataTree;
  /** The committed sessions, with the timeouts that they were created with. */
  readonly sessions: Map<SessionId, Millis>;
  /** The tree's lastProcessedZxid; -1 when the data may be missing (nothing found, and db.autocreate is off). */
  readonly lastZxid: Zxid;
  /** The last txns replayed, as many as the committed log holds, oldest first, for learners that need a DIFF. */
  readonly committed: readonly LoggedTxn[];
  readonly snapshot: FileName | undefined;
  /** Newer snapshots, which did not load. */
  readonly skipped?: readonly FileName[];
  readonly snapshotLoadTime?: Millis;
  /** The snapshot holds effects of txns up to here. If the logs end earlier, a leader has to send them again. */
  readonly fuzzyUntil?: Zxid | undefined;
  /** The configuration that the last reconfig txn in the logs replaced, as text. */
  readonly replacedConfig?: Uint8Array | undefined;
  /** The zxids that are missing before a replayed log, within an epoch. A later digest has matched. */
  readonly gaps?: readonly { readonly from: Zxid; readonly to: Zxid }[];
  /** False if a start has found snapshots alone, as after a seed. */
  readonly hasLogs?: boolean;
  readonly txnsReplayed: number;
  readonly digestMismatches: number;
}

const UNSYNCED_LOGS_DROPPED = "with forceSync=no, a power loss left logs empty or behind a gap: starting without them";
const ACLS_MISSING = "the snapshot and the logs lack the ACLs of some nodes, so those nodes admit no client";

export function* recover(io: DiskIo, config: ServerConfig, bugs: Bugs = NO_BUGS): DiskJob<Recovered> {
  // The record comes first: `vivarium data` also reads the files of a running server, whose record and logs keep growing.
  const commit = yield* readCommit(io);
  return yield* recoverWith(io, config, commit, bugs);
}

/** For a caller that has read the record of the last `commit`. */
export function* recoverWith(
  io: DiskIo,
  config: ServerConfig,
  commit: Commit | undefined,
  bugs: Bugs,
  onTree?: OnTree,
): DiskJob<Recovered> {
  const files = yield* cleanUp(io, config);
  const markers = yield* explain(UNUSABLE, findMarkers(io, files));
  const isMarked = markers.length > 0;
  const history = yield* attempt(readHistory(io, config, files, bugs, onTree));
  yield* checkStrayFiles(io, config, files, history, isMarked);
  const error = history instanceof StorageError ? history : yield* attempt(checkComplete(io, config, files, history));
  if (mayLackWrites(config) && (yield* dropUnsyncedLogs(io, config, files.logs, error ?? history)))
    return yield* recoverWith(io, config, commit, bugs, onTree);
  if (history instanceof StorageError) throw history;
  if (error !== undefined) throw error;
  const { tree, loaded, incomplete, isEmpty } = history;
  yield* checkCommit(io, config, files, tree.lastProcessedZxid, commit);
  if (config.purgeInterval > 0 && loaded !== undefined) yield* autopurge(io, config, { loaded: loaded.zxid });
  yield* makeDurable(io, config, files.logs, history);
  if (isEmpty) {
    if (isMarked || config.dbAutocreate) yield* createDatabase(io, config, tree, isMarked ? undefined : incomplete[0]);
    else tree.lastProcessedZxid = -1 as Zxid;
  }
  yield* markComplete(io, config, files, history);
  yield* explain(UNUSABLE, removeMarkers(io, markers));
  if (!isMarked && !config.dbAutocreate) yield* syncEarlierRemoval(io);
  return { ...recoveredFrom(io, history), hasLogs: files.logs.length > 0 };
}

/** Reads the history again, after a running server has changed it. `check` may throw, before any mark is replaced. */
export function* reload(
  io: DiskIo,
  config: ServerConfig,
  bugs: Bugs = NO_BUGS,
  check?: (history: History) => DiskJob,
): DiskJob<Recovered> {
  const files = yield* cleanUp(io, config);
  const history = yield* readHistory(io, config, files, bugs);
  if (check !== undefined) yield* check(history);
  yield* makeDurable(io, config, files.logs, history);
  yield* markComplete(io, config, files, history);
  return recoveredFrom(io, history);
}

/**
 * Takes the logs behind a gap out of the history, or else those without a txn. Returns whether there were any. The
 * history must then be read again: a gap shows only once a later txn is applied, and an empty log hides the one before.
 */
function* dropUnsyncedLogs(
  io: DiskIo,
  config: ServerConfig,
  logs: readonly LogFile[],
  read: History | StorageError,
): DiskJob<boolean> {
  let dropped: readonly LogFile[] = read instanceof StorageError ? [] : read.replay.emptyLogs;
  const gap = read instanceof GapBetweenLogs ? read.salvage : undefined;
  if (gap?.kind === "cut") dropped = logs.slice(logs.findIndex(({ file }) => file === gap.file));
  if (dropped.length === 0) return false;
  const time = yield* timeForKept(io);
  for (const { file } of dropped.toReversed()) {
    yield* explain(UNUSABLE, io.must(io.cx.rename(file, keptName("damaged", time, file))));
    yield* complete(io, [io.cx.syncDirectory(LOG_DIRECTORY)]);
  }
  io.cx.facts.log("warn", UNSYNCED_LOGS_DROPPED, {
    first: displayName(dropped[0]!.file, config.description),
    names: `damaged-${time}-*`,
  });
  return true;
}

function recoveredFrom(io: DiskIo, history: History): Recovered {
  const { tree, sessions, loaded, snapshotLoadTime, replay } = history;
  const { txnsReplayed, digestMismatches } = replay;
  if (digestMismatches > 0) {
    logRefusal(io.cx.facts, "error", "the tree does not have the digest it had when its transactions were logged", {
      mismatches: digestMismatches,
      firstAt: formatZxid(replay.firstMismatchAt),
      invalid: "digest",
    });
  }
  const closed = pathsWithoutAcl(tree);
  if (closed.length > 0) io.cx.facts.log("warn", ACLS_MISSING, { nodes: closed.length, first: closed[0]! });
  return {
    tree,
    sessions,
    lastZxid: tree.lastProcessedZxid,
    committed: replay.takeCommitted(),
    snapshot: loaded?.file,
    skipped: [...history.broken, ...history.incomplete].map(({ file }) => file),
    snapshotLoadTime,
    fuzzyUntil: replay.fuzzyUntil,
    replacedConfig: replay.replacedConfig,
    gaps: replay.jumps
      .filter(({ last, zxid }) => epochOf(last) === epochOf(zxid))
      .map(({ last, zxid }) => ({ from: nextZxid(last), to: (zxid - 1) as Zxid })),
    txnsReplayed,
    digestMismatches,
  };
}

/** Finishes an interrupted TRUNC or SNAP, and removes temporary files and an empty newest log (as 3.9.3 does). */
function* cleanUp(io: DiskIo, config: ServerConfig): DiskJob<Layout> {
  const listings = [SNAPSHOT_DIRECTORY, LOG_DIRECTORY].map((directory) => io.cx.list(directory));
  const roots = [LOG_ROOT, DATA_ROOT].map((directory) => io.track(io.cx.list(directory)));
  const [data = [], log = []] = (yield* complete(io, listings)).map(entriesOf);
  const snapshots = snapshotsIn(data);
  // If there are snapshots, a failure to list the parent directories does not stop a start.
  const [logRoot = [], dataRoot = []] = (yield* snapshots.length > 0 ? io.outcomes(roots) : complete(io, roots)).map(
    entriesOf,
  );
  if (hasRewriteNote(data)) {
    const error = yield* attempt(finishRewrite(io, config, { snapshots, logs: logsIn(log) }));
    if (!(error instanceof StorageError)) return yield* cleanUp(io, config);
    if (error instanceof DamageError) throw error;
    const message = `the interrupted change in ${displayName(REWRITE_NOTE, config.description)} cannot be finished: ${error.message}`;
    throw error.code === undefined ? new DamageError(message) : new StorageError(message, error.code);
  }
  const logs = logsIn(log);
  const leftovers = temporariesIn(data);
  if (log.some(({ name }) => name === baseNameOf(TEMPORARY_LOG))) leftovers.push(TEMPORARY_LOG);
  for (const file of [NEXT_TAIL, NEWEST_REPLACED])
    if (data.some(({ name }) => name === baseNameOf(file))) leftovers.push(file);
  if (logs.at(-1)?.size === 0) {
    const { file } = logs.pop()!;
    io.cx.facts.log("warn", "removing an empty transaction log", { file: displayName(file, config.description) });
    leftovers.push(file);
  }
  yield* complete(
    io,
    leftovers.map((file) => io.cx.remove(file)),
  );
  return { snapshots, logs, data, log, dataRoot, logRoot };
}

/**
 * Syncs the recovered files, which a killed process may have left in the page cache only. New txns go into another
 * file, so a power loss could otherwise keep them and lose the older ones. Java does not sync here.
 */
function* makeDurable(io: DiskIo, config: ServerConfig, logs: readonly LogFile[], { tree, replay }: History): DiskJob {
  const { emptyLogs: empty, tornTails } = replay;
  for (const tail of tornTails) yield* cutTornTail(io, config.description, tail);
  const { cx } = io;
  const ops: DiskOp[] = [];
  // The next log is named after the next txn, so an empty log must not have that name.
  for (const { file } of empty.filter(({ zxid }) => zxid > tree.lastProcessedZxid)) {
    cx.facts.mark?.("emptyLogRemoved");
    cx.facts.log("warn", "removing a transaction log without a complete entry", {
      file: displayName(file, config.description),
    });
    ops.push(cx.remove(file));
  }
  const withoutTxn = new Set(empty);
  const newest = logs.findLast((log) => !withoutTxn.has(log));
  if (newest !== undefined) ops.push(cx.sync(newest.file));
  yield* complete(io, [...ops, cx.syncDirectory(LOG_DIRECTORY), cx.syncDirectory(SNAPSHOT_DIRECTORY)]);
}

/** Writes snapshot.0: the first log needs a snapshot to continue from. */
function* createDatabase(
  io: DiskIo,
  config: ServerConfig,
  tree: DataTree,
  incomplete: SnapshotFile | undefined,
): DiskJob {
  // Java writes its empty snapshot.0 in place and may crash meanwhile. Any other snapshot held data.
  if (incomplete !== undefined && incomplete.zxid > 0) {
    throw new DamageError(
      `${displayName(incomplete.file, config.description)} is cut short, and there is nothing else to start from`,
    );
  }
  // Without the file, a crash in its first epoch would leave what Apache's files look like without their logs.
  if (config.ensemble !== undefined && !config.dbAutocreate) yield* new Lineage().write(io);
  tree.lastProcessedZxid = ZXID_ZERO;
  const writer = new SnapshotWriter(tree, [], ZXID_ZERO, config);
  yield* explain(
    `the first snapshot cannot be written: ${displayName(writer.file, config.description)}`,
    writer.write(io),
  );
}

function complete(io: DiskIo, ops: readonly DiskOp[]): DiskJob<DiskOutcome[]> {
  return explain(UNUSABLE, io.outcomes(ops, unlessMissing));
}
