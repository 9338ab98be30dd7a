/**
 * Writes the transaction log: entries, padding, group commit and rolling to a new file (Java: FileTxnLog, FilePadding).
 * The pipeline decides when to sync and when to roll.
 *
 * A new file receives its first entry only when everything in the one before it is durable. Java writes both at once; a
 * crash between the two can then leave the later txns without the earlier ones.
 *
 * The unsynced end of the file stays within the bounds of unsynced-bounds.ts. An entry that would break them is held
 * until the file is durable. Held entries are then appended one group per sync, or become a staged log.
 */
import type { Context, DiskError, DiskOp, DiskOutcome, FileName, Millis } from "../../actor.ts";
import { adler32 } from "../../base/checksums.ts";
import { ZXID_ZERO, formatZxid, nextZxid } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { invariant } from "../../invariant.ts";
import { Writer } from "../../jute/writer.ts";
import { LOG_CHUNK_BYTES } from "../../limits.ts";
import type { Bugs } from "../../mutants.ts";
import { NO_BUGS } from "../../mutants.ts";
import { LOG_DIRECTORY, displayName, logFileName } from "../disk/files.ts";
import { ENTRY_END, ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES, FILE_HEADER_BYTES, logHeader } from "../disk/formats.ts";
import type { Entries } from "./held-entries.ts";
import { HeldEntries } from "./held-entries.ts";
import { LogIndex } from "./log-index.ts";
import { makeMarks, markName } from "../member/history-marks.ts";
import { StagedLog, TEMPORARY_LOG } from "./staged-log.ts";
import { timeIn, TimeRange, UNSYNCED_BYTES_MAX } from "./unsynced-bounds.ts";
import type { Audit } from "../../verify.ts";

export type TxnLogConfig = Pick<
  ServerConfig,
  "preAllocSize" | "txnLogSizeLimit" | "forceSync" | "fsyncWarningThreshold" | "description" | "limits"
> &
  Partial<Pick<ServerConfig, "ensemble">>;

/**
 * The meaning of a completed disk operation:
 * - `not-mine`: the log did not start it;
 * - `waiting`: nothing to act upon yet;
 * - `durable`: {@link TxnLog.durableZxid} has moved;
 * - `full`, `io`: the sync or the truncation failed, see {@link TxnLog.failure}. Nothing after durableZxid may be
 * acknowledged: the caller halts, or drops those txns with {@link TxnLog.abandonTail};
 * - `abandoned`: the tail is durably removed, and appending may continue from durableZxid.
 */
export type LogProgress = "not-mine" | "waiting" | "durable" | "full" | "io" | "abandoned";

/** Room that must be left before the padding is extended (Java: FilePadding). */
const PADDING_MARGIN = 4096;
/** A standalone server keeps its oldest mark. That is this one, or else its start has written one. */
const FIRST_MARK = markName("newestLog", nextZxid(ZXID_ZERO));
/** A scratch buffer for the start of an entry. Its first four bytes, the high half of the checksum, stay zero. */
const prefix = new Uint8Array(ENTRY_PREFIX_BYTES);
/** Between two snapshots. A follower that keeps failing must not fill the disk with preallocated logs. */
const EXTRA_FILES_MAX = 8;
const SUFFIX = Uint8Array.of(ENTRY_END);

type Activity = "idle" | "syncing" | "marking" | "cutting" | "settling-cut" | StagedLog;

export class TxnLog {
  readonly index: LogIndex;
  readonly #config: TxnLogConfig;
  /** Those that {@link markNext} has begun since the last roll. */
  #extraFiles = 0;
  readonly #bugs: Bugs;
  /** The file that takes entries; undefined until the first one. */
  #file: FileName | undefined;
  /** The length of {@link #file}, how much of it is durable, and how far it is padded. */
  #position = 0;
  #durablePosition = 0;
  #padded = 0;
  #nameDurable = true;
  /** A marker file names the newest log, so that recovery notices its loss: the next to create, and the last one. */
  #dueMark: FileName | undefined;
  #lastMark: FileName | undefined;
  /** The zxid of the last entry in {@link #file}. */
  #filedZxid: Zxid;
  #rolled = false;
  readonly #held: HeldEntries;
  /** Leaves room for the header of a new file. */
  readonly #unsyncedBytesMax: number;
  /** The times of the file's unsynced txns: those that the running sync covers, and the later ones. */
  #syncingTimes = new TimeRange();
  #laterTimes = new TimeRange();
  #appendedZxid: Zxid;
  #durableZxid: Zxid;

  #activity: Activity = "idle";
  readonly #ops: DiskOp[] = [];
  #syncTarget: Zxid;
  #syncingZxid: Zxid;
  #syncingPosition = 0;
  #syncStarted: Millis = 0;
  /** The worst failure among the operations in flight, and the result of the sync once all have completed. */
  #worst: "full" | "io" | undefined;
  #failed: "full" | "io" | undefined;
  #failure = "";
  /** The txns that end a file although no log is named after the next zxid: one for each epoch at most. */
  readonly #fileEnds = new Set<Zxid>();

  /** See {@link suspend}. */
  isSuspended = false;
  /** The log has suspended itself, because a sync found that this file or its directory is gone. */
  missingFile: FileName | undefined;

  /** Entries and bytes appended since {@link roll}: what snapCount and snapSizeLimit are compared with. */
  txnsSinceRoll = 0;
  bytesSinceRoll = 0;
  lastSyncDuration: Millis = 0;

  /** `lastZxid` is where recovery ended. Existing files are never appended to. */
  constructor(config: TxnLogConfig, lastZxid: Zxid, bugs: Bugs = NO_BUGS) {
    this.index = new LogIndex(config.limits?.logChunkBytes ?? LOG_CHUNK_BYTES);
    this.#config = config;
    this.#bugs = bugs;
    this.#unsyncedBytesMax = config.forceSync === false ? Infinity : UNSYNCED_BYTES_MAX - FILE_HEADER_BYTES;
    this.#held = new HeldEntries(this.#unsyncedBytesMax);
    this.#appendedZxid = lastZxid;
    this.#durableZxid = lastZxid;
    this.#filedZxid = lastZxid;
    this.#syncTarget = lastZxid;
    this.#syncingZxid = lastZxid;
    this.#fileEnds.add(lastZxid);
  }

  /** Everything up to here survives a crash. */
  get durableZxid(): Zxid {
    return this.#durableZxid;
  }
  get appendedZxid(): Zxid {
    return this.#appendedZxid;
  }
  /** A sync, or {@link abandonTail}, is under way. Appending is allowed during a sync. */
  get syncing(): boolean {
    return this.#activity !== "idle";
  }
  /** When the sync that is under way began; Infinity if there is none. */
  get syncingSince(): Millis {
    return this.syncing ? this.#syncStarted : Infinity;
  }
  /** Something was appended that the last sync does not cover. */
  get unsynced(): boolean {
    return this.#appendedZxid !== this.#syncTarget;
  }
  /** Some entries wait in memory for the next file. */
  get isHolding(): boolean {
    return this.#held.length > 0 && (this.#rolled || this.#held.hasRoll || this.#worst !== undefined);
  }
  /** The size of the entries that wait in memory, for any reason. */
  get heldBytes(): number {
    return this.#held.length;
  }
  get failure(): string {
    return this.#failure;
  }
  get file(): FileName | undefined {
    return this.#file;
  }

  /** Adds an entry: `payload[start..end)` is a serialised txn header, txn and digest. Not durable until a sync. */
  append(cx: Context, zxid: Zxid, payload: Uint8Array, start = 0, end: number = payload.length): void {
    invariant(this.#failed === undefined, "nothing is appended to a log that failed");
    // These planted bugs log a txn twice. They are left to the simulator's checkers, which explain them.
    const mayRepeat = this.#bugs.logOutlivesRole || this.#bugs.skipFastForward;
    invariant(zxid > this.#appendedZxid || mayRepeat, "txns are logged in zxid order");
    invariant(
      this.#activity !== "cutting" && this.#activity !== "settling-cut",
      "nothing is appended while the tail is removed",
    );
    const total = end - start + ENTRY_OVERHEAD_BYTES;
    this.txnsSinceRoll++;
    this.bytesSinceRoll += total;
    this.#appendedZxid = zxid;
    // Without forceSync no sync makes a txn durable, and recovery assumes no bounds.
    const time = this.#config.forceSync === false ? 0 : timeIn(payload, start);
    if (this.#mustHold() || !this.#isWithinBounds(time, total)) {
      writeEntry(this.#held.add(zxid, time, total), payload, start, end);
    } else {
      if (this.#file === undefined || this.#rolled) this.#open(cx, zxid);
      this.#filedZxid = zxid;
      this.#laterTimes.add(time);
      const file = this.#advance(cx, total);
      this.index.add(file, zxid, zxid, total, this.#position);
      cx.append(file, prefixOf(payload, start, end));
      cx.append(file, payload, start, end);
      cx.append(file, SUFFIX);
    }
    cx.facts.logged(zxid);
  }

  /** The next entry begins a new file, and the counters begin again: a snapshot is about to be taken. */
  roll(): void {
    this.#endFile();
    this.txnsSinceRoll = 0;
    this.bytesSinceRoll = 0;
    this.#extraFiles = 0;
  }

  /** The next entry begins a new file, so that a mark shows that the log has gone beyond its present end. */
  markNext(): void {
    if (this.#extraFiles === EXTRA_FILES_MAX || (this.#rolled && this.#held.length === 0)) return;
    this.#extraFiles++;
    this.#endFile();
  }

  #endFile(): void {
    if (this.#held.length > 0) this.#held.roll();
    else this.#rolled = this.#file !== undefined;
  }

  /** Whether no file has both this txn and a later one. It may be false where the next file's name shows that. */
  endsFile(zxid: Zxid): boolean {
    return zxid > this.#appendedZxid || this.#fileEnds.has(zxid);
  }

  /**
   * Another process has changed the server's files. Until {@link resume}, new entries are held, no file is created, and
   * no txn may be acknowledged. The entries that the open file already has are still synced.
   */
  suspend(): void {
    this.isSuspended = true;
  }
  /** Whether a suspended log has no disk work left. */
  get isAtRest(): boolean {
    const hasFailed = (this.#failed ?? this.missingFile) !== undefined;
    return !this.syncing && (hasFailed || this.#position === this.#durablePosition);
  }
  /** The last txn that is neither held nor to be abandoned. */
  get writtenZxid(): Zxid {
    return this.#failed === undefined ? this.#filedZxid : this.#durableZxid;
  }
  /** Drops the held entries of a suspended log, so that their zxids may be used again. */
  dropHeld(): void {
    this.#held.clear();
    this.#appendedZxid = this.#syncTarget = this.writtenZxid;
  }
  /** The txns up to {@link writtenZxid} are durable again. The next sync puts the held ones into a new file. */
  resume(cx: Context): void {
    invariant(this.isSuspended && this.isAtRest, "a suspended log resumes once it is at rest");
    this.isSuspended = false;
    this.missingFile = undefined;
    this.#fileEnds.add(this.writtenZxid);
    // The tail of a failed log is still to be cut, which also ends its file.
    if (this.#failed !== undefined) return;
    if (this.#filedZxid > this.#durableZxid) cx.facts.durable(this.#filedZxid);
    this.#durableZxid = this.#syncTarget = this.#filedZxid;
    this.#leaveFile();
  }

  /**
   * Starts to make durable what has been appended. One sync at a time: ask {@link syncing} first. True when
   * there is nothing to sync: no `onDiskDone` will report it.
   */
  sync(cx: Context): boolean {
    invariant(!this.syncing, "one sync at a time");
    invariant(this.#failed === undefined, "a log that failed is not synced");
    this.#syncTarget = this.#appendedZxid;
    return !this.#syncNext(cx);
  }

  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): LogProgress {
    if (!take(this.#ops, op)) return "not-mine";
    if (this.#activity instanceof StagedLog) return this.#onStaging(cx, this.#activity, outcome);
    if (this.#activity === "marking") return this.#onMarking(cx, outcome);
    if (outcome.kind === "failed" && !this.#bugs.appendErrorSwallowed && !this.#toleratesMissing(outcome.error)) {
      this.#failure = `${this.#display()}: ${outcome.detail}`;
      if (this.#worst !== "io") this.#worst = outcome.error === "full" ? "full" : "io";
    }
    if (this.#ops.length > 0) return "waiting";
    if (this.#worst !== undefined) {
      this.#activity = "idle";
      this.#failed = this.#worst;
      this.#worst = undefined;
      return this.#failed;
    }
    if (this.#activity !== "syncing") return this.#onCut(cx);
    if (this.missingFile !== undefined) {
      this.#activity = "idle";
      return "waiting";
    }
    if (this.#dueMark === undefined || this.isSuspended) return this.#onSynced(cx);
    this.#activity = "marking";
    this.#ops.push(...makeMarks(cx, [this.#dueMark]));
    return "waiting";
  }

  /** A tail that is already gone is as good as cut. For a sync, a halt would lose the last copy of the tree. */
  #toleratesMissing(error: DiskError): boolean {
    if (error !== "missing") return false;
    if (this.#config.description.canInspect?.() !== true) return this.#activity === "cutting";
    if (this.#activity === "syncing") [this.isSuspended, this.missingFile] = [true, this.#file];
    return true;
  }

  /** The entries stay held until their file has its name. From then on it is synced and marked like any new log. */
  #onStaging(cx: Context, staged: StagedLog, outcome: DiskOutcome): LogProgress {
    const step = staged.onDiskDone(cx, outcome, this.isSuspended);
    if (step.kind === "waiting") {
      this.#ops.push(step.op);
      return "waiting";
    }
    if (step.kind === "failed" && step.error !== "missing") {
      this.#activity = "idle";
      this.#failure = `${displayName(TEMPORARY_LOG, this.#config.description)}: ${step.detail}`;
      this.#failed = step.error === "full" ? "full" : "io";
      return this.#failed;
    }
    if (step.kind === "renamed") {
      this.#enterFile(staged.entries.first);
      this.#position += staged.entries.bytes.length;
      this.#onFiled(staged.entries);
    } else if (!this.isSuspended) {
      // Another process has removed the temporary file or its directory. Appending makes progress, or reports the loss.
      this.#appendGroup(cx);
    }
    this.#syncFile(cx);
    return "waiting";
  }

  #onMarking(cx: Context, outcome: DiskOutcome): LogProgress {
    if (outcome.kind === "failed") this.#dueMark = undefined;
    if (this.#ops.length > 0) return "waiting";
    if (this.#dueMark !== undefined) {
      const isOldest = this.#config.ensemble === undefined && this.#lastMark === FIRST_MARK;
      if (this.#lastMark !== undefined && !isOldest) cx.remove(this.#lastMark);
      [this.#lastMark, this.#dueMark] = [this.#dueMark, undefined];
    }
    return this.#onSynced(cx);
  }

  /**
   * After a failed sync: drops every txn that is not durable, from memory and from the file, so that their zxids may be
   * used again. `onDiskDone` reports `abandoned` when the truncation is durable. Until then nothing may be appended.
   */
  abandonTail(cx: Context): void {
    invariant(!this.syncing, "a sync that is under way cannot be abandoned");
    this.#failed = undefined;
    this.#held.clear();
    this.#rolled = false;
    this.#appendedZxid = this.#durableZxid;
    this.#syncTarget = this.#durableZxid;
    this.#activity = "cutting";
    if (this.#file === undefined) this.#ops.push(cx.syncDirectory(LOG_DIRECTORY));
    else if (this.#durablePosition === 0) this.#ops.push(cx.remove(this.#file));
    else this.#ops.push(cx.truncate(this.#file, this.#durablePosition));
  }

  /**
   * Entries are held until the previous file is durable (see the top of this file). They are also held while a failed
   * sync is still completing, or recovery would find them behind missing bytes.
   */
  #mustHold(): boolean {
    if (this.#held.length > 0 || this.#worst !== undefined || this.isSuspended) return true;
    return this.#rolled && this.#position > this.#durablePosition;
  }

  #isWithinBounds(time: Millis, length: number): boolean {
    if (this.#position - this.#durablePosition + length > this.#unsyncedBytesMax) return false;
    return this.#syncingTimes.admits(time) && this.#laterTimes.admits(time);
  }

  #display(): string {
    return displayName(this.#file ?? LOG_DIRECTORY, this.#config.description);
  }

  #open(cx: Context, zxid: Zxid): void {
    cx.append(this.#enterFile(zxid), logHeader());
  }

  /** Later entries go behind the header of the log with this name. */
  #enterFile(zxid: Zxid): FileName {
    invariant(this.#position === this.#durablePosition, "a log file begins after the one before it is durable");
    if (zxid !== this.#filedZxid + 1) this.#fileEnds.add(this.#filedZxid);
    this.#file = logFileName(zxid);
    this.#rolled = false;
    this.#position = this.#padded = FILE_HEADER_BYTES;
    this.#durablePosition = 0;
    this.#nameDurable = false;
    if (this.#config.forceSync !== false) this.#dueMark = markName("newestLog", zxid);
    return this.#file;
  }

  /** The file was cut or written again, so its entries may have moved. */
  #leaveFile(): void {
    this.index.clear();
    this.#file = undefined;
    this.#position = this.#durablePosition = 0;
    this.#syncingTimes.clear();
    this.#laterTimes.clear();
  }

  /** Returns the file, padded if that is due, to which the caller must append `length` bytes. */
  #advance(cx: Context, length: number): FileName {
    const file = this.#file!;
    const step = this.#config.preAllocSize;
    if (step > 0 && this.#position + PADDING_MARGIN >= this.#padded) {
      if (this.#position > this.#padded) this.#padded = Math.floor((this.#position + step) / step) * step;
      else this.#padded += step;
      if (this.#padded > step) this.#config.limits?.crossed?.("preAllocSize");
      cx.reserve(file, this.#padded);
    }
    this.#position += length;
    return file;
  }

  #appendGroup(cx: Context): void {
    invariant(this.#position === this.#durablePosition, "held entries follow a file that is durable");
    const group = this.#held.firstGroup();
    if (this.#file === undefined || this.#rolled) this.#open(cx, group.first);
    cx.append(this.#advance(cx, group.bytes.length), group.bytes);
    this.#laterTimes = group.times;
    this.#onFiled(group);
  }

  #onFiled(entries: Entries): void {
    this.index.add(this.#file!, entries.first, entries.last, entries.bytes.length, this.#position);
    this.#rolled = this.#held.remove(entries);
    this.#filedZxid = entries.last;
  }

  /** Syncs the file, or else the next held entries. False when nothing needs it. */
  #syncNext(cx: Context): boolean {
    if (this.#position === this.#durablePosition && this.#held.length > 0 && !this.isSuspended) {
      if (this.#held.needsStaging) {
        this.#activity = new StagedLog(this.#held.closeFirstBatch());
        this.#syncStarted = cx.now;
        this.#ops.push(this.#activity.begin(cx));
        return true;
      }
      this.#appendGroup(cx);
    }
    this.#syncStarted = cx.now;
    return this.#syncFile(cx);
  }

  #syncFile(cx: Context): boolean {
    if (this.#file === undefined || this.#position === this.#durablePosition || this.missingFile !== undefined) {
      this.#activity = "idle";
      return false;
    }
    this.#activity = "syncing";
    const empty = this.#syncingTimes;
    this.#syncingTimes = this.#laterTimes;
    this.#laterTimes = empty;
    this.#syncingPosition = this.#position;
    this.#syncingZxid = this.#filedZxid;
    this.#ops.push(cx.sync(this.#file));
    if (!this.#nameDurable && !this.#bugs.skipDirectorySync) this.#ops.push(cx.syncDirectory(LOG_DIRECTORY));
    return true;
  }

  #onSynced(cx: Context): LogProgress {
    invariant(this.#syncingZxid >= this.#durableZxid, "a sync makes no txn less durable");
    this.lastSyncDuration = cx.now - this.#syncStarted;
    if (this.lastSyncDuration > this.#config.fsyncWarningThreshold) {
      cx.facts.log("warn", "syncing the transaction log was slow and delays every write", {
        file: this.#display(),
        milliseconds: this.lastSyncDuration,
        size: this.#syncingPosition,
      });
    }
    this.#nameDurable = true;
    this.#durablePosition = this.#syncingPosition;
    this.#syncingTimes.clear();
    this.#activity = "idle";
    this.#durableZxid = this.#syncingZxid;
    cx.facts.durable(this.#durableZxid);
    const limit = this.#config.txnLogSizeLimit;
    if (limit > 0 && this.#position > limit) {
      this.#rolled = true;
      this.#config.limits?.crossed?.("txnLogSizeLimit");
    }
    // A sync that reaches into the held entries goes on with them.
    if (this.#durableZxid < this.#syncTarget) this.#syncNext(cx);
    return "durable";
  }

  /** Cutting must be durable before the zxids are used again, or a crash could bring the old txns back. */
  #onCut(cx: Context): LogProgress {
    if (this.#activity === "settling-cut" || this.#file === undefined) {
      this.#activity = "idle";
      this.#leaveFile();
      this.#filedZxid = this.#durableZxid;
      cx.facts.log("warn", "discarded the transactions that could not be written", {
        after: formatZxid(this.#durableZxid),
      });
      return "abandoned";
    }
    this.#activity = "settling-cut";
    if (this.#durablePosition === 0) this.#ops.push(cx.syncDirectory(LOG_DIRECTORY));
    else this.#ops.push(cx.sync(this.#file));
    return "waiting";
  }

  /** @internal */
  verify(audit: Audit): void {
    audit.equal("whether the log waits for the disk", this.syncing, this.#ops.length > 0);
    audit.holds(this.#ops.length <= audit.diskOperations, "the disk operations that the log waits for are in progress");
    audit.holds(Math.max(this.#durableZxid, this.#syncTarget) <= this.#appendedZxid, "only appended txns are synced");
    audit.holds(this.isSuspended || this.missingFile === undefined, "a log whose file is missing is suspended");
    this.#held.verify(audit);
    audit.holds(this.#extraFiles <= EXTRA_FILES_MAX, "only a few logs begin for their marks");
    if (this.syncing || this.#failed !== undefined || this.isSuspended) return;
    audit.equal("the failure of an idle log", this.#worst, undefined);
    audit.holds(this.#syncTarget <= this.#durableZxid, "an idle log has finished its last sync");
    audit.holds(this.#syncingTimes.isEmpty, "an idle log has no times of txns that are being synced");
    audit.equal("whether the log's file is synced", this.#laterTimes.isEmpty, this.#position === this.#durablePosition);
    const hasUnsynced = this.#position !== this.#durablePosition || this.#held.length > 0;
    audit.equal(
      "whether an idle log has bytes that are not durable",
      hasUnsynced,
      this.#durableZxid !== this.#appendedZxid,
    );
    if (this.#held.length === 0) audit.equal("the last txn in the log's file", this.#filedZxid, this.#appendedZxid);
  }
}

/** A whole log file, without padding. */
export function encodeLog(payloads: readonly Uint8Array[]): Uint8Array {
  const w = new Writer();
  w.raw(logHeader());
  for (const payload of payloads) writeEntry(w, payload, 0, payload.length);
  return w.bytes.subarray(0, w.length);
}

function writeEntry(w: Writer, payload: Uint8Array, start: number, end: number): void {
  w.raw(prefixOf(payload, start, end));
  w.raw(payload, start, end);
  w.raw(SUFFIX);
}

/** The checksum and the length. The result is valid until the next call. */
function prefixOf(payload: Uint8Array, start: number, end: number): Uint8Array {
  patchInt(prefix, 4, adler32(payload, start, end));
  patchInt(prefix, 8, end - start);
  return prefix;
}

/** Removes `op` from `ops`; false when it is not among them. */
function take(ops: DiskOp[], op: DiskOp): boolean {
  const at = ops.indexOf(op);
  if (at >= 0) ops.splice(at, 1);
  return at >= 0;
}

function patchInt(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}
