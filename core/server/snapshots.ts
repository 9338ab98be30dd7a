/**
 * Takes snapshots and purges old files while requests are served (Java: SyncRequestProcessor's snapshot thread,
 * DatadirCleanupManager). One snapshot at a time: one that comes due meanwhile is skipped. A failed snapshot is logged,
 * and the next one tries again.
 *
 * A periodic snapshot (`snapCount`, `snapSizeLimitInKb`) is taken exactly at the end of a log, so it needs only the
 * logs with a higher zxid. Any other may also need the log before those, and a snapshot's name does not show its kind.
 */
import type { Context, FileName, Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { formatZxid } from "../base/zxid.ts";
import { EXIT_UNEXPECTED_ERROR } from "../exit-codes.ts";
import { SNAPSHOT_SLICE_PAUSE } from "../limits.ts";
import type { ServerState } from "../pipeline/state.ts";
import type { DiskIo, DiskJob, DiskRunner, RunningJob } from "../storage/disk/disk-runner.ts";
import { StorageError, verifyRunning } from "../storage/disk/disk-runner.ts";
import { displayName } from "../storage/disk/files.ts";
import { markSnapshot } from "../storage/member/history-marks.ts";
import { autopurge } from "../storage/rewrite/purge.ts";
import { SnapshotWriter } from "../storage/snapshot/snapshot-writer.ts";
import { logRefusal } from "../base/invalid.ts";
import type { Audit } from "../verify.ts";

export class Snapshots {
  readonly #state: ServerState;
  readonly #disk: DiskRunner;
  readonly #loggedZxid: () => number;
  #current: { readonly writer: SnapshotWriter; readonly job: RunningJob } | undefined;
  #purging: { isAbandoned: boolean } | undefined;
  #purgeAt: Millis;
  /** The last txn of a log that was rolled for a snapshot, until it is applied. */
  #dueZxid: Zxid | undefined;
  /**
   * A snapshot came due during synchronization or at a txn that was then lost, or was abandoned. A member makes up for
   * it when it next begins to serve, and a standalone server when it takes writes again. Otherwise a series of short
   * roles or full disks could drop every snapshot, and no log would ever be purged.
   */
  wasDropped = false;

  /** `loggedZxid`: the end of the log, if the server may apply txns without logging them. */
  constructor(state: ServerState, disk: DiskRunner, now: Millis, loggedZxid: () => number = () => Infinity) {
    this.#loggedZxid = loggedZxid;
    this.#state = state;
    this.#disk = disk;
    this.#purgeAt = state.config.purgeInterval > 0 ? now : Infinity;
  }

  /**
   * The log was rolled after `zxid`. The snapshot begins exactly when that txn is applied, so it needs only the later
   * logs. An earlier one that still waits is kept: under constant load, the latest would never be reached.
   */
  takeAt(cx: Context, zxid: Zxid): void {
    this.#dueZxid ??= zxid;
    this.onApplied(cx, this.#state.tree.lastProcessedZxid);
  }

  onApplied(cx: Context, zxid: Zxid): void {
    if (zxid !== this.#dueZxid) return;
    this.#dueZxid = undefined;
    this.take(cx, zxid);
  }

  /** The unapplied txns are lost. Their zxids will be used again, in other files. */
  onTxnsLost(): void {
    this.#dropDue();
  }

  #dropDue(): void {
    this.wasDropped ||= this.#dueZxid !== undefined;
    this.#dueZxid = undefined;
  }

  /** Takes the snapshot that was dropped, if there is one. Like any other, it is skipped while one is being written. */
  makeUp(cx: Context): void {
    if (!this.wasDropped) return;
    this.wasDropped = false;
    this.take(cx);
  }

  /** `zxid` is the last txn applied. It differs from the tree's zxid on a leader that has just begun its epoch. */
  take(cx: Context, zxid: Zxid = this.#state.tree.lastProcessedZxid): void {
    if (this.#current !== undefined) return;
    this.wasDropped = false;
    const { tree, sessions, config, limits, bugs, stats } = this.#state;
    const startedAt = cx.now;
    const isUnlogged = zxid > this.#loggedZxid();
    const writer = new SnapshotWriter(tree, sessions.committed(), zxid, config, bugs);
    function* write(io: DiskIo): DiskJob {
      yield* io.sleep(0);
      yield* writer.write(io, SNAPSHOT_SLICE_PAUSE, limits.snapshotNodesPerEvent);
      // An observer without a log has these txns in no other file, so only a mark can show their loss.
      if (isUnlogged) yield* markSnapshot(io, config, writer.file);
    }
    const job = this.#disk.run(cx, write, (then, error) => {
      this.#current = undefined;
      const file = displayName(writer.file, config.description);
      if (error instanceof StorageError) return this.#onFailed(then, file, error.message);
      const milliseconds = then.now - startedAt;
      stats.lastSnapshot = { zxid: writer.zxid, size: writer.size, startedAt, wall: then.wall };
      stats.observe("snapshottime", milliseconds);
      then.facts.log("info", "took a snapshot", { file, zxid: formatZxid(writer.zxid), milliseconds });
    });
    this.#current = { writer, job };
  }

  /**
   * Abandons the current snapshot and purge, because the tree may be replaced. False while a file may still appear or disappear,
   * which a TRUNC or SNAP must not race with: ask again after the next disk operation.
   */
  abandon(cx: Context): boolean {
    this.#dropDue();
    if (this.#purging !== undefined) this.#purging.isAbandoned = true;
    if (this.#purging !== undefined || this.#current?.writer.isFinishing) return false;
    this.wasDropped ||= this.#current !== undefined;
    this.#current?.job.cancel();
    this.#current?.writer.abandon(cx);
    this.#current = undefined;
    return true;
  }

  deadline(): Millis {
    return Math.min(this.#current?.job.wakeAt ?? Infinity, this.#purgeAt);
  }

  /** A purge leaves the `foreign` files alone, and the logs with txns after `neededAfter`. */
  onDeadline(cx: Context, foreign: readonly FileName[] = [], neededAfter?: Zxid): void {
    this.#current?.job.onDeadline(cx);
    if (cx.now < this.#purgeAt) return;
    const { config } = this.#state;
    this.#purgeAt = cx.now + config.purgeInterval;
    if (this.#purging !== undefined) return;
    const purging = (this.#purging = { isAbandoned: false });
    this.#disk.run(
      cx,
      (io) => autopurge(io, config, { foreign, neededAfter, isAbandoned: () => purging.isAbandoned }),
      () => (this.#purging = undefined),
    );
  }

  #onFailed(cx: Context, file: string, failure: string): void {
    if (this.#state.bugs.snapshotFailureEnds) return cx.halt(EXIT_UNEXPECTED_ERROR, `no snapshot: ${failure}`);
    this.#state.stats.count("snapshot_error_count");
    cx.facts.mark?.("snapshotFailed");
    logRefusal(cx.facts, "error", "could not write a snapshot; the older ones and the log are as they were", {
      file,
      failure,
    });
  }

  verify(audit: Audit): void {
    verifyRunning(audit, "a snapshot", this.#current?.job);
    const applied = this.#state.tree.lastProcessedZxid;
    audit.holds((this.#dueZxid ?? Infinity) > applied, "a snapshot waits only for a txn that is not applied");
    audit.holds(!this.wasDropped || this.#dueZxid === undefined, "a dropped snapshot is made up for before the next");
    if (this.#current !== undefined) audit.mayIterate();
    audit.holds(this.#purging === undefined || audit.diskOperations > 0, "a purge waits for the disk");
  }
}
