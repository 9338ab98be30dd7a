/**
 * Synchronizes one learner (Java: LearnerHandler.syncFollower, Leader.startForwarding). It sends a snapshot if needed,
 * then the later txns: from the log on disk until the in-memory committed log reaches back far enough, then from that.
 * sync-plan.ts chooses between DIFF, TRUNC and SNAP.
 *
 * Each txn is sent as PROPOSAL and COMMIT. In the event in which no committed txn is left to send, the leader also
 * queues NEWLEADER and the outstanding proposals, so none is missed. Sending obeys backpressure, so a learner's queue
 * stays bounded however far behind it is.
 */
import type { Context, Millis, SyncMode } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { formatZxid } from "../../base/zxid.ts";
import { encodeUtf8 } from "../../jute/utf8.ts";
import { Writer } from "../../jute/writer.ts";
import { CATCH_UP_BYTES_PER_EVENT, SNAPSHOT_NODES_PER_EVENT } from "../../limits.ts";
import { plantedPlanSync } from "../../planted/zab-catch-up.ts";
import { PacketType, writePacket, writeSnapEnd } from "../../protocol/quorum-packets.ts";
import type { DiskIo, DiskJob, RunningJob } from "../../storage/disk/disk-runner.ts";
import { StorageError, verifyRunning } from "../../storage/disk/disk-runner.ts";
import { formatLineage } from "../../storage/member/lineage-file.ts";
import type { LoggedTxn } from "../../storage/log/log-replay.ts";
import type { TailSizes } from "../../storage/log/log-tail.ts";
import { LogTail } from "../../storage/log/log-tail.ts";
import { SnapshotStreamWriter } from "../../storage/snapshot/snapshot-stream.ts";
import type { LearnerLink } from "./learner-link.ts";
import type { LearnerTable } from "./learner-table.ts";
import type { RoleHost } from "../role.ts";
import { planSync } from "./sync-plan.ts";
import { invariant } from "../../invariant.ts";
import type { Audit } from "../../verify.ts";
import { verifyPayload } from "../committed-log.ts";
import { hasTxnsBetween } from "../../storage/member/lineage.ts";

/** Snapshot records written between two checks of the batch size. */
const RECORDS_PER_STEP = 8;
/** The delay before reading the log again for txns that are not on disk yet. */
const LOG_TAIL_RETRY: Millis = 20;
const LOG_TAIL_RETRIES = 100;
/** Above this a scratch buffer is given back. */
const SCRATCH_KEPT_BYTES = 4 * CATCH_UP_BYTES_PER_EVENT;

export type CatchUpHost = Pick<RoleHost, "config" | "ensemble" | "state" | "committedLog" | "disk" | "lineage">;

export class CatchUp {
  readonly #host: CatchUpHost;
  readonly #table: LearnerTable;
  readonly #link: LearnerLink;
  readonly #planSync: typeof planSync;
  readonly #batchBytes: number;
  readonly #queueBytes: number;
  readonly #w = new Writer(1024);
  #state: "begun" | "busy" | "done" | "failed" = "begun";
  #failure = "";
  /** DIFF, TRUNC or SNAP has been sent. Until then the leader can still switch to SNAP. */
  #announced = false;
  /** The learner has the leader's history up to here, once all that was sent has arrived. */
  #sent: Zxid;
  #tree: SnapshotStreamWriter | undefined;
  #tail: LogTail | undefined;
  #reading: RunningJob | undefined;
  /** Txns read from {@link #tail} that were not committed yet. Its next read begins after them. */
  #uncommitted: readonly LoggedTxn[] = [];
  readonly #onRead: (cx: Context) => void;
  #turnAt: Millis = Infinity;
  /** How many reads of the log on disk in a row found no new txn. */
  #ends = 0;
  #followsSnapshot = false;
  #chunksSeen = 0;

  /** `onRead` is called after a read of the log on disk, which may have changed {@link state}. */
  constructor(host: CatchUpHost, table: LearnerTable, link: LearnerLink, onRead: (cx: Context) => void) {
    this.#onRead = onRead;
    this.#host = host;
    this.#planSync = plantedPlanSync(host) ?? planSync;
    this.#batchBytes = host.state.limits.catchUpBytesPerEvent;
    this.#queueBytes = host.state.limits.catchUpQueueBytes;
    this.#table = table;
    this.#link = link;
    this.#sent = link.lastZxid;
  }

  /** - `done`: nothing that is committed in this event is left to send; - `failed`: {@link failure} says why. */
  get state(): "begun" | "busy" | "done" | "failed" {
    return this.#state;
  }
  get failure(): string {
    return this.#failure;
  }
  get sent(): Zxid {
    return this.#sent;
  }
  /** Whether a snapshot is being sent. SNAP and DIFF have separate limits on concurrent syncs. */
  get isSnapshot(): boolean {
    return this.#tree !== undefined;
  }

  /**
   * Whether the learner waits for a read of the log that has advanced since the last call. The txns after a snapshot may
   * lie at the end of a file of gigabytes, which is read from its beginning.
   */
  takeReadProgress(): boolean {
    const before = this.#chunksSeen;
    this.#chunksSeen = this.#tail?.chunksRead ?? 0;
    return this.#announced && this.#reading !== undefined && this.#chunksSeen > before;
  }

  start(cx: Context): void {
    invariant(this.#state === "begun", "a synchronization starts once");
    const { state, committedLog, ensemble } = this.#host;
    const peer = this.#link.lastZxid;
    const last = state.tree.lastProcessedZxid;
    const plan = this.#planSync({
      peer,
      last,
      committed: committedLog,
      disk: ensemble.snapshotSizeFactor >= 0,
      mayTruncate: this.#link.isVivarium,
      forced: ensemble.forceSnapshotSync,
      isAgain: this.#link.isAgain,
    });
    this.#state = "busy";
    switch (plan.kind) {
      case "snap":
        if (ensemble.forceSnapshotSync) cx.facts.mark?.("snapshotForced");
        return this.#beginSnapshot(cx, plan.why);
      case "disk":
        return this.#beginDisk(cx, peer);
      case "diff":
        return this.#begin(cx, "diff", peer === last ? peer : committedLog.max, plan.after);
      case "trunc":
        return this.#begin(cx, "trunc", plan.after, plan.after);
    }
  }

  onDrained(cx: Context): void {
    if (this.#state === "busy" && this.#announced) this.#sendNext(cx);
  }

  deadline(): Millis {
    return this.#turnAt;
  }
  onDeadline(cx: Context): void {
    if (cx.now >= this.#turnAt) this.#sendNext(cx);
  }

  close(): void {
    this.#tree?.abandon();
    this.#tree = undefined;
    this.#closeTail();
    this.#turnAt = Infinity;
    if (this.#state === "busy") this.#fail("the connection is gone");
  }

  #begin(cx: Context, how: "diff" | "trunc", zxid: Zxid, after: Zxid): void {
    this.#sent = after;
    this.#announce(cx, how, zxid);
    this.#sendNext(cx);
  }

  #beginSnapshot(cx: Context, why: string): void {
    const { state } = this.#host;
    this.#closeTail();
    const zxid = state.tree.lastProcessedZxid;
    this.#sent = zxid;
    this.#followsSnapshot = true;
    this.#announce(cx, "snap", zxid, why);
    this.#tree = new SnapshotStreamWriter(state.tree, state.sessions.committed());
    this.#sendNext(cx);
  }

  #beginDisk(cx: Context, from: Zxid): void {
    const { config, ensemble } = this.#host;
    // Falls back to SNAP after half of the learner's timeout, since the tree is in memory.
    if (!this.#announced) this.#turnAt = cx.now + Math.ceil((ensemble.initLimit * config.tickTime) / 2);
    const tail = new LogTail(config, from, this.#host.state.bugs, this.#host.state.limits.logChunkBytes);
    tail.hasTxnsBetween = (last, zxid) =>
      hasTxnsBetween(this.#host.lineage.spans, last, zxid, ensemble.initialCounter ?? 0);
    this.#tail = tail;
    this.#read(
      cx,
      (io) => tail.open(io),
      (then, sizes) => {
        if (this.#followsSnapshot) tail.skipFirstPass();
        if (!this.#announced && this.#prefersSnapshot(sizes)) {
          this.#host.state.limits.crossed?.("snapshotSizeFactor");
          this.#beginSnapshot(then, "a snapshot is smaller than the log");
        } else this.#readBatch(then, tail);
      },
    );
  }

  /** Sends the next batch, and schedules the one after it. */
  #sendNext(cx: Context): void {
    this.#turnAt = Infinity;
    if (cx.queued(this.#link.conn) > this.#queueBytes) return this.#send(cx);
    if (this.#tree !== undefined) this.#writeSnapshot(this.#tree);
    else if (this.#host.committedLog.reaches(this.#sent)) this.#writeCommitted();
    else return this.#sendFromDisk(cx);
    this.#send(cx);
    // If too much is queued, `onDrained` continues.
    if (this.#state === "busy" && cx.queued(this.#link.conn) <= this.#queueBytes) this.#turnAt = cx.now;
    else if (this.#state === "busy") this.#host.state.limits.crossed?.("catchUpQueueBytes");
  }

  #sendFromDisk(cx: Context): void {
    this.#send(cx);
    if (this.#tail === undefined) this.#beginDisk(cx, this.#sent);
    else if (this.#uncommitted.length > 0) this.#onBatch(cx, this.#uncommitted);
    else if (this.#reading === undefined) this.#readBatch(cx, this.#tail);
    else if (!this.#announced) this.#beginSnapshot(cx, "the log on disk takes too long");
  }

  #writeSnapshot(tree: SnapshotStreamWriter): void {
    for (let records = 0; records < SNAPSHOT_NODES_PER_EVENT; records += RECORDS_PER_STEP) {
      if (tree.produce(this.#w, RECORDS_PER_STEP, CATCH_UP_BYTES_PER_EVENT)) {
        this.#tree = undefined;
        return this.#link.takesLineage ? this.#writeSnapEnd() : undefined;
      }
      if (this.#w.length >= this.#batchBytes) return;
    }
  }

  #writeSnapEnd(): void {
    const { committedLog, config, state } = this.#host;
    const zxid = Math.max(this.#sent, committedLog.max) as Zxid;
    writeSnapEnd(this.#w, zxid, config.digestEnabled ? state.tree.treeDigest : undefined);
  }

  #writeCommitted(): void {
    const log = this.#host.committedLog;
    this.#closeTail();
    if (this.#host.state.bugs.newleaderJumpsQueue) return void (this.#state = "done");
    for (let index = log.indexAfter(this.#sent); index < log.length; index++) {
      if (this.#w.length >= this.#batchBytes) return this.#host.state.limits.crossed?.("catchUpBytesPerEvent");
      this.#write(log.zxidAt(index), log.payloadAt(index));
    }
    this.#state = "done";
  }

  #write(zxid: Zxid, payload: Uint8Array): void {
    invariant(this.#announced, "txns follow DIFF, TRUNC or SNAP");
    invariant(
      zxid > this.#sent && zxid <= this.#host.committedLog.max,
      "a synchronization sends committed txns, in order",
    );
    writePacket(this.#w, PacketType.proposal, zxid, payload);
    writePacket(this.#w, PacketType.commit, zxid, null);
    this.#sent = zxid;
  }

  #read<Result>(cx: Context, job: (io: DiskIo) => DiskJob<Result>, use: (cx: Context, result: Result) => void): void {
    invariant(this.#reading === undefined, "one read of the log runs at a time");
    this.#reading = this.#host.disk.run(cx, job, (then, result) => {
      this.#reading = undefined;
      if (!(result instanceof StorageError)) use(then, result);
      else if (!this.#announced) this.#beginSnapshot(then, result.message);
      else this.#fail(`the log on disk does not reach back to ${formatZxid(this.#sent)}: ${result.message}`);
      this.#onRead(then);
    });
  }

  #readBatch(cx: Context, tail: LogTail): void {
    this.#read(
      cx,
      (io) => tail.next(io),
      (then, batch) => this.#onBatch(then, batch),
    );
  }

  #closeTail(): void {
    this.#reading?.cancel();
    this.#reading = undefined;
    this.#tail = undefined;
    this.#uncommitted = [];
  }

  #onBatch(cx: Context, batch: readonly LoggedTxn[]): void {
    if (batch.length === 0) return this.#onDiskEnd(cx);
    if (!this.#announced) {
      cx.facts.mark?.("diffFromDisk");
      this.#announce(cx, "diff", this.#host.committedLog.max, "from the log on disk");
    }
    this.#ends = 0;
    this.#writeBatch(batch);
    if (this.#uncommitted.length === 0 || this.#host.committedLog.reaches(this.#sent)) this.#sendNext(cx);
    else this.#fail(`the log on disk lacks the committed txns after ${formatZxid(this.#sent)}`);
  }

  /** The next txns are committed, but not yet written to the log file. */
  #onDiskEnd(cx: Context): void {
    if (this.#ends++ < LOG_TAIL_RETRIES) this.#turnAt = cx.now + LOG_TAIL_RETRY;
    else if (this.#announced) this.#fail(`the log on disk ends with ${formatZxid(this.#sent)}`);
    else this.#beginSnapshot(cx, "the log on disk ends too early");
  }

  /** As in Java, SNAP is preferred if the logs exceed snapshotSizeFactor (0: no limit) times the last snapshot. */
  #prefersSnapshot(disk: TailSizes): boolean {
    const limit = disk.snapshotBytes * this.#host.ensemble.snapshotSizeFactor;
    return limit > 0 && disk.logBytes > limit;
  }

  /** Logged txns that are not committed yet are held back, because they may never be. */
  #writeBatch(batch: readonly LoggedTxn[]): void {
    const { committedLog, state } = this.#host;
    for (const { zxid, payload } of batch)
      if (zxid > this.#sent && zxid <= committedLog.max) this.#write(zxid, payload);
    if (!state.bugs.diskBatchDropped) this.#uncommitted = batch.filter(({ zxid }) => zxid > committedLog.max);
  }

  #send(cx: Context): void {
    const w = this.#w;
    if (w.length > 0) this.#table.send(cx, this.#link, w);
    w.clear();
    if (w.bytes.length > SCRATCH_KEPT_BYTES) w.bytes = new Uint8Array(1024);
  }

  #announce(cx: Context, how: SyncMode, zxid: Zxid, why?: string): void {
    invariant(!this.#announced, "a learner gets one of DIFF, TRUNC and SNAP");
    this.#announced = true;
    const lineage = this.#link.takesLineage ? encodeUtf8(formatLineage(this.#host.lineage)) : null;
    writePacket(this.#w, PacketType[how], zxid, lineage);
    this.#host.state.stats.count(how === "snap" ? "snap_count" : "diff_count");
    cx.facts.log("info", "synchronizing a learner", {
      learner: this.#link.id,
      how,
      from: formatZxid(this.#link.lastZxid),
      zxid: formatZxid(zxid),
      ...(why === undefined ? {} : { why }),
    });
  }

  #fail(failure: string): void {
    this.#state = "failed";
    this.#failure = failure;
  }

  verify(audit: Audit): void {
    audit.equal("the state of a synchronization between events", this.#state, "busy");
    audit.equal("the unsent bytes of a synchronization", this.#w.length, 0);
    verifyRunning(audit, "a read of the log", this.#reading);
    const goesOn = this.#turnAt !== Infinity || this.#reading !== undefined || audit.willDrain(this.#link.conn);
    audit.holds(goesOn, "a synchronization waits for a turn, the disk or its socket");
    audit.holds(
      this.#tail !== undefined || this.#uncommitted.length === 0,
      "txns that were read ahead go with their read of the log",
    );
    for (const { zxid, payload } of this.#uncommitted) verifyPayload(audit, zxid, payload);
    if (this.#tree !== undefined) audit.mayIterate();
  }
}
