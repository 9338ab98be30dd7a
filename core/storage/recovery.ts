/**
 * From a data directory to a server's state: the newest snapshot that loads, and every logged txn after it (Java:
 * FileTxnSnapLog.restore). Files are read in chunks, so the tree bounds the memory needed.
 *
 * Where durable txns would be lost silently, recovery fails and says what is wrong, where, and what to do.
 */
import type { DiskOp, DiskOutcome, FileName, Millis } from "../actor.ts";
import type { SessionId } from "../base/ids.ts";
import { ZXID_ZERO, formatZxid, nextZxid } from "../base/zxid.ts";
import type { Zxid } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import { invariant } from "../invariant.ts";
import type { Mutants } from "../mutants.ts";
import { NO_MUTANTS } from "../mutants.ts";
import type { DataTree } from "../tree/data-tree.ts";
import { DamageError } from "./damage.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { attempt, explain, StorageError, unlessMissing } from "./disk-runner.ts";
import { emptyTree } from "./empty-tree.ts";
import {
  INITIALIZE_MARKER,
  LOG_DIRECTORY,
  MARKER_DIRECTORY,
  REWRITE_NOTE,
  SNAPSHOT_DIRECTORY,
  displayName,
  logsFrom,
  logsIn,
  snapshotsIn,
  temporariesIn,
} from "./files.ts";
import type { LogFile, SnapshotFile } from "./files.ts";
import { finishRewrite, hasRewriteNote } from "./history-rewrite.ts";
import type { HistoryFiles } from "./listing.ts";
import { entriesOf } from "./listing.ts";
import { LogReplay } from "./log-replay.ts";
import type { LoggedTxn } from "./log-replay.ts";
import type { LoadedSnapshot } from "./snapshot-loading.ts";
import { loadSnapshot } from "./snapshot-loading.ts";
import { SnapshotWriter } from "./snapshot-writer.ts";

export interface Recovered {
  readonly tree: DataTree;
  /** Of committed sessions, with the timeouts they were created with. */
  readonly sessions: Map<SessionId, Millis>;
  /** The tree's lastProcessedZxid; -1 when the data may be missing (nothing found, and db.autocreate is off). */
  readonly lastZxid: Zxid;
  /** The last txns replayed, at most commitLogCount, oldest first: what a learner may still need. */
  readonly committed: readonly LoggedTxn[];
  /** What was loaded; undefined when there was nothing. */
  readonly snapshot: FileName | undefined;
  readonly snapshotLoadTime?: Millis;
  readonly txnsReplayed: number;
  readonly digestMismatches: number;
}

/** Snapshots that are tried at most (Java: FileSnap.deserialize). */
const SNAPSHOTS_MAX = 100;

export function* recover(io: DiskIo, config: ServerConfig, mutants: Mutants = NO_MUTANTS): DiskJob<Recovered> {
  const { snapshots, logs, isMarked } = yield* cleanUp(io, config);
  const startedAt = io.cx.now;
  const search = yield* loadNewest(io, config, snapshots, mutants);
  const snapshotLoadTime = io.cx.now - startedAt;
  const { loaded, broken, incomplete } = search;
  const tree = loaded?.tree ?? emptyTree(config);
  const sessions = loaded?.reader.sessions ?? new Map<SessionId, Millis>();
  const from = loaded === undefined ? ZXID_ZERO : nextZxid(loaded.zxid);
  const canBeRepaired = config.ensemble?.autoRepair === true;
  const replay = new LogReplay(config, {
    tree,
    sessions,
    from,
    fuzzyUntil: loaded?.reader.writtenUntil ?? ZXID_ZERO,
    logs: logsFrom(logs, from),
    digest: loaded?.reader.digest,
    // Without a snapshot the logs may begin in the middle of the history.
    refuseEntries: loaded === undefined && !config.snapshotTrustEmpty,
    followsSnapshot: loaded !== undefined,
    // Java ignores an incomplete snapshot. A member that can be repaired does so only if its logs cover it.
    mustReach: canBeRepaired && loaded !== undefined ? [...broken, ...incomplete] : broken,
    incomplete: incomplete[0],
    mutants,
  });
  const error = yield* attempt(replay.run(io));
  if (error instanceof StorageError) throw unlessUnreadable(search, error);
  invariant(tree.lastProcessedZxid >= (loaded?.zxid ?? ZXID_ZERO), "replay never goes behind its snapshot");
  yield* makeDurable(io, config, logs, replay.emptyLogs, tree.lastProcessedZxid);

  const { txnsReplayed, digestMismatches } = replay;
  if (loaded === undefined && txnsReplayed === 0) {
    if (isMarked || config.dbAutocreate) yield* createDatabase(io, config, tree, isMarked ? undefined : incomplete[0]);
    else tree.lastProcessedZxid = -1 as Zxid;
  }
  if (isMarked) yield* complete(io, [io.cx.remove(INITIALIZE_MARKER)]);
  if (digestMismatches > 0) {
    io.cx.facts.log("error", "the tree does not have the digest it had when its transactions were logged", {
      mismatches: digestMismatches,
      firstAt: formatZxid(replay.firstMismatchAt),
    });
  }
  const committed = replay.takeCommitted();
  return {
    tree,
    sessions,
    lastZxid: tree.lastProcessedZxid,
    committed,
    snapshot: loaded?.file,
    snapshotLoadTime,
    txnsReplayed,
    digestMismatches,
  };
}

/** Finishes an interrupted TRUNC or SNAP, and removes unfinished snapshots and an empty newest log (as 3.9.3 does). */
function* cleanUp(io: DiskIo, config: ServerConfig): DiskJob<HistoryFiles & { readonly isMarked: boolean }> {
  const listings = [SNAPSHOT_DIRECTORY, LOG_DIRECTORY, MARKER_DIRECTORY].map((directory) => io.cx.list(directory));
  const [data = [], log = [], markers = []] = (yield* complete(io, listings)).map(entriesOf);
  if (hasRewriteNote(data)) {
    const error = yield* attempt(finishRewrite(io, config));
    if (!(error instanceof StorageError)) return yield* cleanUp(io, config);
    if (error instanceof DamageError) throw error;
    const message = `the interrupted change in ${displayName(REWRITE_NOTE, config.description)} cannot be finished: ${error.message}`;
    throw error.code === undefined ? new DamageError(message) : new StorageError(message, error.code);
  }
  const logs = logsIn(log);
  const leftovers = temporariesIn(data);
  if (logs.at(-1)?.size === 0) {
    const { file } = logs.pop()!;
    io.cx.facts.log("warn", "removing an empty transaction log", { file: displayName(file, config.description) });
    leftovers.push(file);
  }
  yield* complete(
    io,
    leftovers.map((file) => io.cx.remove(file)),
  );
  return { snapshots: snapshotsIn(data), logs, isMarked: markers.some(({ name }) => name === "initialize") };
}

interface SnapshotSearch {
  loaded: Pick<LoadedSnapshot & SnapshotFile, "tree" | "reader" | "file" | "zxid"> | undefined;
  /** Newer snapshots that look complete and do not load. */
  readonly broken: (SnapshotFile & { readonly error: StorageError })[];
  /** Newer snapshots that are cut short. */
  readonly incomplete: SnapshotFile[];
}

function* loadNewest(
  io: DiskIo,
  config: ServerConfig,
  snapshots: readonly SnapshotFile[],
  mutants: Mutants,
): DiskJob<SnapshotSearch> {
  const search: SnapshotSearch = { loaded: undefined, broken: [], incomplete: [] };
  for (const snapshot of snapshots) {
    if (search.broken.length >= SNAPSHOTS_MAX) break;
    const file = displayName(snapshot.file, config.description);
    const outcome = yield* loadSnapshot(io, snapshot, config);
    const { facts } = io.cx;
    if (outcome.kind === "loaded") {
      outcome.tree.lastProcessedZxid = snapshot.zxid;
      if (outcome.reader.isOldOrCut)
        facts.log("debug", "the snapshot lacks sections that newer servers write", { file });
      search.loaded = { tree: outcome.tree, reader: outcome.reader, file: snapshot.file, zxid: snapshot.zxid };
      return search;
    }
    if (outcome.kind === "incomplete") {
      facts.log("warn", "ignoring an incomplete snapshot", { file, reason: outcome.reason });
      search.incomplete.push(snapshot);
      continue;
    }
    const { message, code } = outcome.error;
    facts.log("warn", "a snapshot cannot be loaded, trying the one before", { file, reason: message });
    if (!mutants.has("broken-snapshot-ignored"))
      search.broken.push({ ...snapshot, error: new StorageError(`${file}: ${message}`, code) });
  }
  if (search.broken.length === 0) return search;
  const reasons = search.broken.map(({ error }) => error.message).join("; ");
  throw unlessUnreadable(
    search,
    new DamageError(`no snapshot can be loaded: ${reasons}. The transaction logs alone do not hold everything`),
  );
}

/** A snapshot that could not be read may be intact, so what is missing without it does not count as damage. */
function unlessUnreadable({ broken }: SnapshotSearch, error: StorageError): StorageError {
  const code = broken.find((snapshot) => snapshot.error.code !== undefined)?.error.code;
  if (code === undefined) return error;
  const advice =
    code === "denied"
      ? "Let the user that this server runs as read the files in its directories"
      : "A snapshot could not be read: check the disk";
  return new StorageError(`${error.message}. ${advice}`, code);
}

/**
 * What a killed process wrote may be in the page cache only. New txns go into another file, so a power loss could keep
 * them and lose the older ones. Java builds on what it has read without a sync.
 */
function* makeDurable(
  io: DiskIo,
  config: ServerConfig,
  logs: readonly LogFile[],
  empty: readonly LogFile[],
  last: Zxid,
): DiskJob {
  const { cx } = io;
  const ops: DiskOp[] = [];
  // The next log is named after the next txn, so an empty log must not have that name.
  for (const { file } of empty.filter(({ zxid }) => zxid > last)) {
    cx.facts.log("warn", "removing a transaction log without a complete entry", {
      file: displayName(file, config.description),
    });
    ops.push(cx.remove(file));
  }
  const newest = logs.findLast((log) => !empty.includes(log));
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
  tree.lastProcessedZxid = ZXID_ZERO;
  const writer = new SnapshotWriter(tree, [], ZXID_ZERO, config);
  yield* explain(
    `the first snapshot cannot be written: ${displayName(writer.file, config.description)}`,
    writer.write(io),
  );
}

function complete(io: DiskIo, ops: readonly DiskOp[]): DiskJob<DiskOutcome[]> {
  return explain("the data directory cannot be used", io.outcomes(ops, unlessMissing));
}
