/**
 * Compares the history that a start has read with what the server has recorded about it: its marks, its lineage, its
 * currentEpoch and its last commit. A lost file leaves no trace in the digests if they are off, if it is the newest, or if its txns only
 * concern sessions or the nodes below /zookeeper.
 */
import { cite } from "../../base/manual.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf, epochOf, formatZxid, nextZxid, packZxid, ZXID_ZERO } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { CHECK_MOUNTS, DamageError, GapInMarksOnly, UNUSABLE } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { explain } from "../disk/disk-runner.ts";
import { COMMIT_FILE, hasCommitFile } from "../member/commit-record.ts";
import { hasLostCommit } from "../member/evidence.ts";
import type { Commit } from "../member/recovery-state.ts";
import { storedCurrentEpoch } from "../member/epochs.ts";
import { baseNameOf, displayName, LINEAGE_FILE, LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import type { Mark } from "../member/history-marks.ts";
import { checkMarks, isGapMarked, markReached, marksIn } from "../member/history-marks.ts";
import type { History } from "./history-reading.ts";
import { isEarlierRestore } from "./leftover-restore.ts";
import { hasEpochFiles, Lineage } from "../member/lineage-file.ts";
import type { Spans } from "../member/lineage.ts";
import { hasTxnsBetween, spanOf } from "../member/lineage.ts";
import type { Layout } from "../disk/listing.ts";
import type { Jump } from "../log/log-replay.ts";

/** No txn comes before it, although a leader's snapshot may be named after it. */
const FIRST_EPOCH_START = packZxid(1, 0);

/** The history loads, but ends before the txn that the server has recorded as `committed`. */
export class MissingCommit extends DamageError {
  readonly committed: Zxid;

  constructor(message: string, surviving: Zxid, committed: Zxid) {
    super(message, { kind: "files", files: [COMMIT_FILE] }, surviving);
    this.committed = committed;
  }
}

/** Throws if the history lacks txns that this server had. */
export function* checkComplete(io: DiskIo, config: ServerConfig, files: Layout, history: History): DiskJob {
  // A restore by an earlier release left the marker files of the replaced history behind.
  if (yield* isEarlierRestore(io, config, history)) return;
  const { tree, replay, loaded, isEmpty } = history;
  if (config.forceSync !== false)
    checkMarks(config.description, files.data, files.logs, replay.emptyLogs, tree.lastProcessedZxid);
  if (isEmpty) return yield* checkEmpty(io, config, files);
  if (loaded !== undefined) yield* checkUnmarkedLogs(io, config, files, loaded.zxid);
  if (loaded !== undefined && replay.jumps.length === 0) return;
  const spans = yield* Lineage.spansIn(io, files.data);
  const marks = marksIn(files.data);
  if (loaded === undefined) checkBeginning(config, marks, spans, replay.firstReplayed!);
  const records = { spans, marks, wasMember: wasMemberLast(files.data) };
  const gaps = replay.jumps.filter((jump) => hasLostTxns(config, records, jump));
  const cut = gaps.find((gap) => !mayKeepLaterTxns(config, spans, history, gap));
  if (cut !== undefined) throw cut.report;
  const [gap] = gaps;
  if (gap === undefined) return;
  const before = marks.filter(({ zxid }) => zxid < gap.zxid);
  throw new GapInMarksOnly(
    gap.report.message,
    { kind: "files", files: before.map(({ file }) => file) },
    tree.lastProcessedZxid,
  );
}

/**
 * A digest after the gap must have been compared, and none may differ. A member keeps no such txns: another member may have
 * those of the gap, and the two would then differ at the same zxid.
 */
function mayKeepLaterTxns(config: ServerConfig, spans: Spans, { replay }: History, { last, zxid }: Jump): boolean {
  if (config.ensemble !== undefined || hasTxnsBetween(spans, last, zxid, 0)) return false;
  return replay.lastMatchAt >= zxid && replay.digestMismatches === 0;
}

function* checkEmpty(io: DiskIo, config: ServerConfig, { data }: Layout): DiskJob {
  if (config.ensemble === undefined || !data.some(({ name }) => name === "currentEpoch")) return;
  // ZooKeeper 3.4 wrote no first snapshot. Every server that writes a lineage does.
  if (config.snapshotTrustEmpty && (yield* Lineage.spansIn(io, data)).length === 0) return;
  if ((yield* storedCurrentEpoch(io)) > 0)
    throw new DamageError(
      `there is no snapshot and no log, but currentEpoch shows that this server had a history. First ${CHECK_MOUNTS}`,
    );
}

/**
 * Apache's server writes no marks, so a member with its files cannot tell whether it had logs. It takes them for missing
 * only with `db.autocreate=false`, because a member that has logged nothing since a SNAP has none either.
 */
function* checkUnmarkedLogs(io: DiskIo, config: ServerConfig, { data, logs }: Layout, snapshot: Zxid): DiskJob {
  if (config.ensemble === undefined || config.dbAutocreate || logs.length > 0) return;
  const hasRecords = marksIn(data).length > 0 || data.some(({ name }) => name === baseNameOf(LINEAGE_FILE));
  if (hasRecords || config.description.hasTwoDirectories?.() !== true) return;
  if ((yield* storedCurrentEpoch(io)) === 0) return;
  const logDirectory = displayName(LOG_DIRECTORY, config.description);
  throw new DamageError(
    `transactions may be missing: this server has had a leader, but there is no log in ${logDirectory}. First ${CHECK_MOUNTS}`,
    { kind: "files", files: [] },
    snapshot,
  );
}

/** With `snapshot.trust.empty`, logs without a snapshot must begin with the first txn of the history. */
function checkBeginning(config: ServerConfig, marks: readonly Mark[], spans: Spans, first: Zxid): void {
  const initialCounter = config.ensemble?.initialCounter ?? 0;
  const beginsEpoch = counterOf(first) === 1 || counterOf(first) === initialCounter + 1;
  const hasEarlierMark = marks.some(({ zxid }) => zxid < first && zxid !== FIRST_EPOCH_START);
  if (beginsEpoch && !hasEarlierMark && !hasTxnsBetween(spans, ZXID_ZERO, first, initialCounter)) return;
  throw new DamageError(
    `transactions are missing: the logs begin with ${formatZxid(first)}, and no snapshot in ` +
      `${displayName(SNAPSHOT_DIRECTORY, config.description)} has the earlier ones. ` +
      `First ${CHECK_MOUNTS}. If they are, put the snapshots back`,
  );
}

/** What the small files record about the history. */
interface Records {
  readonly spans: Spans;
  readonly marks: readonly Mark[];
  readonly wasMember: boolean;
}

function hasLostTxns(config: ServerConfig, { spans, marks, wasMember }: Records, { last, zxid }: Jump): boolean {
  if (hasTxnsBetween(spans, last, zxid, config.ensemble?.initialCounter ?? 0)) return true;
  if (epochOf(last) !== epochOf(zxid)) return false;
  // A member's marks say nothing about gaps, because its leader may have been Apache's.
  const isOfStandalone =
    epochOf(zxid) === 0 ||
    counterOf(spanOf(spans, zxid)?.from ?? ZXID_ZERO) > 0 ||
    (config.ensemble === undefined && !wasMember);
  return isOfStandalone && config.forceSync !== false && isGapMarked(marks, last, zxid);
}

/** A standalone server in a member's directory leaves only a line break in the list of joined voters. */
function wasMemberLast(data: Layout["data"]): boolean {
  return hasEpochFiles(data) && !data.some(({ name, size }) => name === "joinedMembers" && size === 1);
}

/**
 * A mark shows that a log is gone, and only the record of the last `commit` that its end is. Throws if it does. A record
 * beyond the history that proves no loss is removed, before the mark of a new log could make it count.
 */
export function* checkCommit(
  io: DiskIo,
  config: ServerConfig,
  { data }: Layout,
  last: Zxid,
  commit: Commit | undefined,
): DiskJob {
  // A rewrite that this start has finished may have removed the file since it was read.
  if (commit === undefined || commit.zxid <= last || !hasCommitFile(data) || config.forceSync === false) return;
  const hasMarkedLog = marksIn(data).some(({ isOfLog }) => isOfLog);
  if (!hasLostCommit(yield* Lineage.spansIn(io, data), commit, hasMarkedLog))
    return yield* explain(UNUSABLE, removeDurably(io, [{ file: COMMIT_FILE }]));
  io.cx.facts.mark?.("logBehindRecord");
  const message =
    `transactions are missing: the history ends with ${formatZxid(last)}, but this server had committed ${formatZxid(commit.zxid)}. ` +
    `First ${CHECK_MOUNTS}. The logs in ${displayName(LOG_DIRECTORY, config.description)} may be an earlier copy than ` +
    `its dataDir: see ${cite("earlierLogs")}`;
  throw new MissingCommit(message, last, commit.zxid);
}

/** Records how far a complete and durable history goes, for the next {@link checkComplete}. */
export function* markComplete(io: DiskIo, config: ServerConfig, files: Layout, history: History): DiskJob {
  const marks = marksIn(files.data);
  const last = history.tree.lastProcessedZxid;
  if (config.forceSync === false) return yield* markReached(io, marks, ZXID_ZERO);
  if (config.ensemble !== undefined) return yield* markReached(io, marks, last);
  const jump = history.replay.jumps.at(-1);
  if (jump === undefined) return yield* markReached(io, marks, last, gaplessSince(marks, files, history));
  // With marks on both sides, a later start would take this jump for a loss.
  const before = marks.filter(({ zxid }) => zxid < jump.zxid);
  const after = marks.filter(({ zxid }) => zxid >= jump.zxid);
  if (before.length > 0) yield* explain(UNUSABLE, removeDurably(io, before));
  yield* markReached(io, after, last, jump.zxid);
}

function* removeDurably(io: DiskIo, files: readonly Pick<Mark, "file">[]): DiskJob {
  yield* io.remove(files.map(({ file }) => file));
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
}

/** The oldest txn from which each log is known to continue the one before, if the replayed logs all do. */
function gaplessSince(marks: readonly Mark[], { logs }: Layout, { loaded, replay }: History): Zxid {
  const replayedFrom = replay.firstReplayed ?? nextZxid(loaded?.zxid ?? ZXID_ZERO);
  const marked = marks.map(({ zxid }) => zxid).filter((zxid) => epochOf(zxid) === epochOf(replayedFrom));
  const newest = Math.max(...marked);
  // Apache's server may have written a log that is neither marked nor replayed.
  const hasUnknownLog = logs.some(({ zxid }) => newest < zxid && zxid < replayedFrom);
  return hasUnknownLog ? replayedFrom : (Math.min(replayedFrom, ...marked) as Zxid);
}
