/**
 * Logs txns, and passes them to the next stage in order once they are durable (Java: SyncRequestProcessor). Group
 * commit: one fsync runs at a time, and the txns that arrive meanwhile share the next.
 *
 * The next stage acknowledges or answers what it gets, so a txn that is passed on must survive a crash. An fsync covers
 * only the txns that were appended before it began. The log's `durableZxid` therefore decides what is passed on.
 */
import type { Context, DiskOp, DiskOutcome, Millis } from "../actor.ts";
import { Deque } from "../base/deque.ts";
import type { Prng } from "../base/prng.ts";
import type { Zxid } from "../base/zxid.ts";
import { invariant } from "../invariant.ts";
import type { TxnLog } from "../storage/log/txn-log.ts";
import type { TxnSink } from "./prepare.ts";
import type { Request } from "./request.ts";
import type { ServerState } from "./state.ts";
import type { Audit } from "../verify.ts";

/** Without this, a DIFF of old txns would become one small staged log for each read from the network. */
const POSTPONED_BYTES_MAX: number = 4 * 1024 * 1024;

/** The next stage, which also receives the log's other notifications. */
export interface LogSink {
  /** The txn of `request` is durable. For a barrier (a request without a txn), all earlier txns are. */
  onLogged(cx: Context, request: Request): void;
  /** The log was rolled after its last appended txn, and a snapshot of that txn is due (Java: shouldSnapshot). */
  onSnapshotDue(cx: Context): void;
  /**
   * The disk is full: the requests in `lost` are not durable and never will be. Nothing can be logged until the tail is
   * truncated ({@link TxnLog.abandonTail}). If that fails for lack of space too, this is called again.
   */
  onLogFull(cx: Context, lost: Iterable<Request>): void;
  /** The lost txns are truncated from the disk, so their zxids may be used again. */
  onLogEmptied(cx: Context): void;
  /** Whether nothing waits for the disk. That may end only just before a txn or a barrier. */
  mayPostponeSync?(): boolean;
}

export class LogAndSync implements TxnSink {
  readonly #state: ServerState;
  readonly #log: TxnLog;
  readonly #next: LogSink;
  readonly #prng: Prng;
  /** Txns and barriers in zxid order. Invariant: while it has any, an fsync is in progress, due or postponed, or the log is suspended. */
  readonly #queue = new Deque<Request>();
  /** Txns appended since the last sync was begun. */
  #unsynced = 0;
  /** When the next fsync begins. Even without a flushDelay that is a later event, so that txns can share it. */
  #flushAt: Millis = Infinity;
  #snapshotAfterTxns = 0;
  #snapshotAfterBytes = 0;
  /** The zxid that a new barrier waits for. */
  #lastLogged: Zxid;

  constructor(state: ServerState, log: TxnLog, prng: Prng, next: LogSink) {
    this.#state = state;
    this.#log = log;
    this.#next = next;
    this.#prng = prng;
    this.#lastLogged = state.tree.lastProcessedZxid;
    this.#drawSnapshotThresholds();
  }

  /** Requests that wait for the disk. */
  get waiting(): number {
    return this.#queue.length;
  }

  /** Those of them that have come from a client of this server. */
  get waitingOfClients(): number {
    return this.#queue.toArray().filter(({ origin }) => origin !== undefined).length;
  }

  /** The log asserts that zxids ascend, and that it has not failed. */
  logTxn(cx: Context, request: Request, payload: Uint8Array): void {
    invariant(request.txn !== undefined, "only a request with a txn is logged");
    this.#log.append(cx, request.zxid, payload);
    this.#lastLogged = request.zxid;
    this.#unsynced++;
    if (this.#state.bugs.ackBeforeSync) this.#next.onLogged(cx, request);
    else this.#queue.push(request);
    this.#considerSnapshot(cx);
    this.#scheduleSync(cx);
  }

  /** A full batch is synced at once. Otherwise its first txn sets the time, and later ones do not postpone it. */
  #scheduleSync(cx: Context): void {
    if (this.#unsynced >= this.#state.config.maxBatchSize) {
      this.#state.limits.crossed?.("maxBatchSize");
      this.#sync(cx);
    } else if (this.#flushAt === Infinity) this.#flushAt = cx.now + this.#state.config.flushDelay;
  }

  /** Passes `request` on once everything logged before it is durable: at once when it is. */
  barrier(cx: Context, request: Request): void {
    invariant(request.txn === undefined, "a barrier has no txn");
    // Every txn that is not durable is in the queue, so the barrier overtakes none.
    if (this.#queue.length === 0) return this.#next.onLogged(cx, request);
    request.zxid = this.#lastLogged;
    this.#queue.push(request);
    // A sync that is not due may have been postponed.
    if (this.deadline() === Infinity) this.#sync(cx);
  }

  deadline(): Millis {
    return this.#flushAt;
  }

  onDeadline(cx: Context): void {
    if (cx.now >= this.#flushAt) this.#sync(cx);
  }

  /** Returns false when `op` is not the log's. */
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): boolean {
    switch (this.#log.onDiskDone(cx, op, outcome)) {
      case "not-mine":
        return false;
      case "waiting":
        return true;
      case "durable":
        this.#measureSync();
        this.#release(cx);
        // Txns that arrived during the fsync do not wait for flushDelay.
        if (this.#unsynced > 0) this.#sync(cx);
        this.#considerSnapshot(cx);
        // A roll ends a postponement.
        if (this.#log.isHolding) this.#sync(cx);
        return true;
      case "full":
        this.#next.onLogFull(cx, this.takeAll());
        return true;
      case "abandoned":
        invariant(this.#queue.length === 0, "no request waits for a txn that was truncated");
        this.#next.onLogEmptied(cx);
        return true;
      case "io":
        // After a failed fsync the kernel may have dropped the bytes, so a second one that succeeds would prove nothing.
        cx.halt(1, `the transaction log can no longer be trusted: ${this.#log.failure}`);
        return true;
    }
  }

  #measureSync(): void {
    const { stats, config } = this.#state;
    stats.observe("fsynctime", this.#log.lastSyncDuration);
    stats.observe("sync_processor_queue_size", this.#queue.length);
    if (this.#log.lastSyncDuration > config.fsyncWarningThreshold) stats.count("fsync_threshold_exceed_count");
  }

  #sync(cx: Context): void {
    this.#flushAt = Infinity;
    // No txn is left waiting: when the running fsync completes, `onDiskDone` begins the next.
    if (this.#log.syncing || this.#unsynced === 0 || this.#isPostponed()) return;
    this.#state.stats.batchSize.add(this.#unsynced);
    this.#unsynced = 0;
    // True means that no disk operation was needed, so no `onDiskDone` will follow.
    if (this.#log.sync(cx)) this.#release(cx);
  }

  /** Entries that are held to keep the log's bounds wait for more. Those behind a roll do not delay the next one. */
  #isPostponed(): boolean {
    const { heldBytes } = this.#log;
    if (heldBytes === 0 || heldBytes >= POSTPONED_BYTES_MAX || this.#log.isHolding) return false;
    return !this.#log.isSuspended && this.#next.mayPostponeSync?.() === true;
  }

  /** Passes on the durable requests. The queue is in zxid order, so none of them is behind one that must wait. */
  #release(cx: Context): void {
    if (this.#log.isSuspended) return;
    const durable = this.#log.durableZxid;
    for (;;) {
      const request = this.#queue.peek();
      if (request === undefined || request.zxid > durable) return;
      this.#queue.shift();
      request.readyAfter = cx.now - request.receivedAt;
      if (request.txn !== undefined) this.#state.stats.durableLatency.addElapsed(cx.wall - request.time);
      this.#next.onLogged(cx, request);
    }
  }

  #considerSnapshot(cx: Context): void {
    const due =
      this.#log.txnsSinceRoll > this.#snapshotAfterTxns ||
      (this.#snapshotAfterBytes > 0 && this.#log.bytesSinceRoll > this.#snapshotAfterBytes);
    // Each file takes several syncs, so a roll waits until the file of the last one has begun.
    if (!due || this.#log.isHolding || this.#log.isSuspended) return;
    this.#state.limits.crossed?.(this.#log.txnsSinceRoll > this.#snapshotAfterTxns ? "snapCount" : "snapSizeLimit");
    this.#drawSnapshotThresholds();
    this.#log.roll();
    this.#next.onSnapshotDue(cx);
  }

  /** Randomized, so that the servers of an ensemble do not all take a snapshot at once. */
  #drawSnapshotThresholds(): void {
    const { snapCount, snapSizeLimit } = this.#state.config;
    const half = Math.floor(snapCount / 2);
    this.#snapshotAfterTxns = half + this.#prng.below(Math.max(1, half));
    const halfKib = Math.floor(snapSizeLimit / 2048);
    this.#snapshotAfterBytes = halfKib > 0 ? (halfKib + this.#prng.below(halfKib)) * 1024 : 0;
  }

  /** The txns that have not been passed on. */
  txns(): Request[] {
    return this.#queue.toArray().filter(({ txn }) => txn !== undefined);
  }

  /** The log is no longer suspended. */
  onResumed(cx: Context): void {
    this.#unsynced = this.txns().filter(({ zxid }) => zxid > this.#log.durableZxid).length;
    this.#release(cx);
    this.#sync(cx);
  }

  /** No queued txn was passed on, so this server has acknowledged none of the txns that it loses. */
  takeAll(): Request[] {
    const lost: Request[] = [];
    for (let request = this.#queue.shift(); request !== undefined; request = this.#queue.shift()) lost.push(request);
    this.#unsynced = 0;
    this.#flushAt = Infinity;
    this.#lastLogged = this.#state.tree.lastProcessedZxid;
    return lost;
  }

  /** Returns the requests that wait for the disk. */
  verify(audit: Audit): Request[] {
    const log = this.#log;
    const queue = this.#queue.toArray();
    for (const [i, { zxid }] of queue.entries())
      audit.holds(
        (zxid > log.durableZxid || log.isSuspended) && zxid >= (queue[i - 1]?.zxid ?? 0),
        "requests wait in order, for txns that are not durable",
      );
    if (queue.length > 0) audit.equal("the last logged txn", this.#lastLogged, log.appendedZxid);
    audit.equal("whether txns wait for a sync to begin", this.#unsynced > 0, log.unsynced);
    audit.holds(
      queue.length === 0 || log.isSuspended || log.syncing || this.#flushAt !== Infinity || this.#isPostponed(),
      "a sync is in progress or due for the queued txns",
    );
    return queue;
  }
}
