/**
 * Replaces a server's history on disk: with a tree (SNAP, or a restored backup), or with its own truncated log (TRUNC)
 * (Java: Learner.syncWithLeader). The database in memory is replaced once the new one is durable, and nothing is
 * appended before that. A disk failure halts the server. The `lineage` file, which records the leader of each range
 * ("span") of zxids, is updated too. Files that are "set aside" are moved to a subdirectory for the operator.
 */
import type { Context, Millis, SyncMode } from "../actor.ts";
import type { SessionId } from "../base/ids.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import { formatZxid } from "../base/zxid.ts";
import type { Zxid } from "../base/zxid.ts";
import { EXIT_DATA_DIRECTORY } from "../exit-codes.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import type { DiskIo, DiskJob, RunningJob } from "../storage/disk/disk-runner.ts";
import { attempt, explain, StorageError } from "../storage/disk/disk-runner.ts";
import { markReached, reachedBy } from "../storage/member/history-marks.ts";
import {
  replaceKeeping,
  replaceKeepingTail,
  resetHistory,
  truncateHistory,
} from "../storage/rewrite/history-rewrite.ts";
import type { SharedLineage } from "../storage/member/recovery-state.ts";
import { isEpochGivenUp } from "../storage/member/evidence.ts";
import { hasTxnsBetween, lastTxnUpTo } from "../storage/member/lineage.ts";
import { FUZZY_END_UNKNOWN } from "../storage/log/log-replay.ts";
import { isRemoval } from "../storage/lost-files/assessment.ts";
import { reload } from "../storage/startup/recovery.ts";
import type { Recovered } from "../storage/startup/recovery.ts";
import { noteRepair, setHistoryAside } from "../storage/rewrite/repair-files.ts";
import type { Image } from "../storage/rewrite/restore-files.ts";
import { RestoreWriter } from "../storage/rewrite/restore-files.ts";
import { logSetAside, setAside, timeForAside } from "../storage/rewrite/set-aside.ts";
import type { FuzzyEnd } from "../storage/snapshot/snapshot-writer.ts";
import { SnapshotWriter } from "../storage/snapshot/snapshot-writer.ts";
import type { CommonTxn } from "../storage/rewrite/tail-plan.ts";
import { planTail } from "../storage/rewrite/tail-plan.ts";
import type { DataTree } from "../tree/data-tree.ts";
import type { RoleHost } from "./role.ts";
import { emptyIn } from "./role.ts";
import { invariant } from "../invariant.ts";

const CONFIG_POLL: Millis = 1;
const CONFIG_UNWRITTEN = "the active configuration must be written before a snapshot that has a newer one";

export type InstallResult =
  /** `zxid` is where the history should end now. */
  | { readonly how: SyncMode; readonly zxid: Zxid }
  /** The log cannot be cut there, or the restored tree cannot be written. Nothing has changed. */
  | { readonly refused: string };
export type Installed = (cx: Context, result: InstallResult) => void;

export interface Install {
  readonly job: RunningJob;
  /** Grows while a snapshot is written, and while the old files are read, renamed or removed. */
  readonly progress: number;
  /**
   * Cancels the installation, unless it may already have changed the files that a restart reads. In that case it
   * returns false: memory and disk differ until it is done, and the server must not vote or log.
   */
  abandon(cx: Context): boolean;
}

/** What a SNAP keeps of the old files: the txns after one that the leader has, or all in a `set-aside` directory. */
export type Keeping = CommonTxn | "aside";

export interface ReceivedSnapshot {
  readonly tree: DataTree;
  readonly sessions: Map<SessionId, Millis>;
  /** The last txn that a fuzzy snapshot may reflect. Undefined if the tree is exactly that of its zxid. */
  readonly fuzzyEnd?: FuzzyEnd | undefined;
  /** The leader's lineage, if it keeps one. */
  readonly theirs?: SharedLineage | undefined;
  /** Undefined: the present snapshots and logs are deleted, unless they are damaged. */
  readonly keeping?: Keeping | undefined;
  /** The leader's epoch. */
  readonly epoch?: number;
  /** The server's own tree has been freed for this one. */
  readonly isTreeFreed?: boolean;
}

export function installSnapshot(cx: Context, host: RoleHost, received: ReceivedSnapshot, done: Installed): Install {
  const { config, lineage, repair } = host;
  const { bugs, stats } = host.state;
  const { tree, sessions, fuzzyEnd, theirs, epoch = Infinity } = received;
  const keeping = host.holdsBackup === true ? "aside" : received.keeping;
  const zxid = tree.lastProcessedZxid;
  const isDamaged = repair.isNeeded && keeping === undefined && !(bugs.otherHistoryDeleted && lineage.isGivenUp);
  const writer = new SnapshotWriter(tree, sessions, zxid, config, bugs);
  if (!bugs.snapFuzzinessUnrecorded) writer.fuzzyEnd = fuzzyEnd;
  const fuzzyUntil = fuzzyEnd === "unknown" ? FUZZY_END_UNKNOWN : fuzzyEnd?.zxid;
  const isDescribed = keeping !== "aside" && keeping?.time === undefined;
  const first = (step: DiskJob): DiskJob =>
    received.isTreeFreed === true || isDamaged || isConfigDropped ? step : beforeChange(step);
  // No client is served meanwhile, so the snapshot's slices follow each other at once.
  function* replace(io: DiskIo): DiskJob {
    if (isDamaged) {
      yield* explain("the damaged history cannot be set aside", setHistoryAside(io, config));
      lineage.reset();
    }
    // If the leader's lineage describes the old history too, it comes first: a crash then leaves no txn without its span.
    if (isDescribed) yield* first(adoptLineage(io, host, theirs));
    yield* first(explain("the leader's snapshot", writer.writeTemporary(io, 0)));
    // The install can no longer be abandoned. So however long the old files take, no later attempt has to read them again.
    const kept = yield* planKeeping(io);
    if (kept === "empty") {
      yield* explain("the leader's snapshot", writer.publish(io));
      yield* isDamaged ? markReached(io, [], reachedBy(config, writer.file)) : resetHistory(io, config, writer.file);
    } else if (kept === "unproven") yield* replaceAndKeep(io, keeping === "aside" ? "aside" : "replaced");
    else yield* explain("the history cannot be kept", replaceKeepingTail(io, config, writer.file, kept));
    if (!isDescribed) lineage.reset();
    yield* adoptLineage(io, host, theirs);
  }
  function* planKeeping(io: DiskIo): ReturnType<typeof planTail> {
    if (keeping === undefined) return "empty";
    // The note of a repair is written only when all files are kept.
    if (keeping === "aside" || repair.isNeeded) return "unproven";
    return yield* planTail(io, config, keeping);
  }
  function* replaceAndKeep(io: DiskIo, how: "aside" | "replaced"): DiskJob {
    const replacing = replaceKeeping(io, config, writer.file, how, repair.isNeeded, theirs?.identity);
    yield* explain("the history cannot be kept", replacing);
    if (how === "aside") stats.count("histories_set_aside");
    // A diverged server with a higher epoch than the leader's (an observer: no leader steps down for it) resets its
    // epochs. If it later became a voter, it would otherwise win elections with any data.
    if (lineage.isGivenUp && host.epochs.current > epoch) yield* host.epochs.restart(io, zxid, epoch);
  }
  // An interrupted repair has turned the history into kept files, and the ensemble has accepted a loss since.
  const followsLoss = isEpochGivenUp(theirs?.spans ?? [], host.epochs.current);
  function* setKeptAside(io: DiskIo): DiskJob {
    const time = yield* timeForAside(io);
    yield* setAside(io, time);
    if (yield* logSetAside(io, config.description, time)) stats.count("histories_set_aside");
  }
  // Without its configuration the old history must not be used again, except by a start, which finds it in the log.
  const isConfigDropped = received.keeping === "aside" && host.dropDivergedConfig(cx, tree);
  const job = run(cx, host, done, function* (io) {
    // The tree may have a pending configuration. Only the files then tell a restart which one that replaces.
    while (host.isWritingConfig) yield* io.sleep(CONFIG_POLL);
    if (host.storeConfigBefore !== undefined) yield* explain(CONFIG_UNWRITTEN, host.storeConfigBefore(io, tree));
    if (followsLoss && repair.isNeeded && keeping !== "aside") yield* setKeptAside(io);
    yield* replace(io);
    host.replaceDatabase(io.cx, { ...databaseOf(tree, sessions), snapshot: writer.file, fuzzyUntil });
    return { how: "snap", zxid };
  });
  return writing(job, writer, !isDamaged && !isConfigDropped);
}

/** Writes the lineage before a DIFF, so that no txn is on disk without the record of its leader. */
export function installLineage(cx: Context, host: RoleHost, done: Installed): Install {
  const job = run(cx, host, done, function* (io) {
    yield* beforeChange(host.lineage.write(io));
    return { how: "diff", zxid: host.state.tree.lastProcessedZxid };
  });
  return { job, progress: 0, abandon: () => (job.cancel(), true) };
}

function* adoptLineage(io: DiskIo, host: RoleHost, theirs: SharedLineage | undefined, cutAfter?: Zxid): DiskJob {
  if (host.lineage.adopt(theirs, emptyIn(host, cutAfter))) yield* host.lineage.write(io);
}

/** Makes the backup `image` this server's history, as `zxid`. The members stay: it may be another ensemble's. */
export function installRestored(cx: Context, host: RoleHost, image: Image, zxid: Zxid, done: Installed): Install {
  const { tree } = image;
  const { current } = host.view;
  tree.fillConfig(encodeUtf8(current.text()), current.version, cx.wall);
  const writer = new RestoreWriter(image, zxid, host.state.tree.lastProcessedZxid, host.config);
  const job = run(cx, host, done, function* (io) {
    const refusal = yield* writer.write(io, () => host.restore.onCommitPoint());
    if (refusal !== undefined) return refusal;
    host.lineage.onRestored(tree);
    host.replaceDatabase(io.cx, databaseOf(tree, new KeyedMap(image.sessions)));
    return { how: "snap", zxid };
  });
  return writing(job, writer.snapshot, true);
}

function writing(job: RunningJob, writer: SnapshotWriter, mayAbandon: boolean): Install {
  return {
    job,
    get progress() {
      return writer.size + job.completed;
    },
    abandon(now) {
      if (!mayAbandon || writer.isFinishing) return false;
      job.cancel();
      writer.abandon(now);
      return true;
    },
  };
}

/** Snapshots the tree of an observer that kept no log and needs one now, since its disk is behind its memory. */
export function installFromMemory(cx: Context, host: RoleHost, done: Installed): Install {
  const { tree, sessions } = host.state;
  // Its last role may have ended before the txns that complete a SNAP.
  const fuzzyEnd = host.isTreeFuzzy === true ? "unknown" : undefined;
  // A copy, because the lineage is reset if the files are set aside.
  const { spans, identity } = host.lineage;
  const own = { tree, sessions: new KeyedMap(sessions.committed()), theirs: { spans, identity } };
  return installSnapshot(cx, host, { ...own, fuzzyEnd }, done);
}

/** `beforeReload` is called once the log is cut, when the tree in memory is of no more use. */
export function installTruncation(
  cx: Context,
  host: RoleHost,
  { zxid, theirs }: { readonly zxid: Zxid; readonly theirs: SharedLineage | undefined },
  beforeReload: (cx: Context) => void,
  done: Installed,
): Install {
  const { config, bugs } = host.state;
  const job = run(cx, host, done, function* (io) {
    yield* beforeChange(adoptLineage(io, host, theirs, zxid));
    const cut = explain(
      `the transaction log cannot be cut after ${formatZxid(zxid)}`,
      truncateHistory(io, config, zxid, bugs, host.lineage.spans),
    );
    if (bugs.truncateErrorIgnored) yield* attempt(cut);
    else {
      const refusal = yield* cut;
      if (refusal !== undefined) return refusal;
    }
    beforeReload(io.cx);
    // Like Java, a server with one of these bugs does not check where the truncation ended.
    const isUnchecked = bugs.truncateCutsTooMuch || bugs.truncateKeepsNext || bugs.truncateErrorIgnored;
    const recovered = yield* isUnchecked ? reload(io, config, bugs) : reloadUpTo(io, host, zxid);
    host.replaceDatabase(io.cx, recovered);
    return { how: "trunc", zxid: isUnchecked ? recovered.lastZxid : zxid };
  });
  return { job, progress: 0, abandon: () => false };
}

/** Reads the unchanged history again, as a start does: its tree was freed for a snapshot that was not installed. */
export function installFromDisk(cx: Context, host: RoleHost, durable: Zxid, done: Installed): Install {
  const job = run(cx, host, done, function* (io) {
    const recovered = yield* reloadUpTo(io, host, durable);
    host.replaceDatabase(io.cx, recovered);
    return { how: "trunc", zxid: recovered.lastZxid };
  });
  return { job, progress: 0, abandon: () => false };
}

/** If files were removed while the tree was not in memory, the server halts, and its next start asks for a repair. */
function reloadUpTo(io: DiskIo, { state, lineage, ensemble }: RoleHost, end: Zxid): DiskJob<Recovered> {
  const initialCounter = ensemble.initialCounter ?? 0;
  const expected = lastTxnUpTo(lineage.spans, end, initialCounter);
  return reload(io, state.config, state.bugs, function* ({ tree, replay }) {
    const gap = replay.jumps.find(({ last, zxid }) => hasTxnsBetween(lineage.spans, last, zxid, initialCounter));
    if (gap === undefined && tree.lastProcessedZxid >= expected) return;
    yield* attempt(noteRepair(io));
    if (gap !== undefined) throw gap.report;
    throw new StorageError(
      `transactions are missing: the files end with ${formatZxid(tree.lastProcessedZxid)}, but this server had ${formatZxid(expected)}`,
    );
  });
}

/** A database that has no log behind it. */
export function databaseOf(tree: DataTree, sessions: Map<SessionId, Millis>): Recovered {
  const lastZxid = tree.lastProcessedZxid;
  return { tree, sessions, lastZxid, committed: [], snapshot: undefined, txnsReplayed: 0, digestMismatches: 0 };
}

/** The tree in memory is still the server's history. */
class FailureBeforeChange extends StorageError {}

function* beforeChange(step: DiskJob): DiskJob {
  const error = yield* attempt(step);
  if (error instanceof StorageError) throw new FailureBeforeChange(error.message, error.code);
}

function run(cx: Context, host: RoleHost, done: Installed, job: (io: DiskIo) => DiskJob<InstallResult>): RunningJob {
  invariant(!host.log.syncing && !host.log.unsynced, "the log is idle while a history is replaced");
  return host.disk.run(cx, job, (then, result) => {
    if (result instanceof FailureBeforeChange && isRemoval(result, host.config)) host.leave(then, result.message);
    else if (result instanceof StorageError) then.halt(EXIT_DATA_DIRECTORY, result.message);
    else done(then, result);
  });
}
