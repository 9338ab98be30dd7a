/**
 * Reads the leader's log for a learner that is further behind than the txns kept in memory (Java: FileTxnIterator as
 * LearnerHandler uses it). It reads one chunk at a time, up to the current end of the file that is being appended to.
 *
 * The txns returned are contiguous and begin right after the zxid asked for. If that cannot be shown the job throws,
 * and the learner gets a snapshot: a log may be left from an earlier history (ZOOKEEPER-2846), or a file may be missing
 * (ZOOKEEPER-3231). Inside an epoch the zxids show a gap. Between epochs, a snapshot whose zxid is in no log shows one,
 * and so does the lineage: another process may have removed that snapshot too.
 *
 * A first pass checks all logs before any txn is returned, because txns before a gap may never have been committed, and
 * a DIFF cannot turn into a SNAP. The txns after a SNAP need no such pass: this leader has logged them all.
 */
import { counterOf, epochOf, formatZxid, nextZxid } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { invariant } from "../../invariant.ts";
import { LOG_CHUNK_BYTES } from "../../limits.ts";
import type { Bugs } from "../../mutants.ts";
import { NO_BUGS } from "../../mutants.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { explain, StorageError } from "../disk/disk-runner.ts";
import { LOG_DIRECTORY, displayName, logsFrom, logsIn, snapshotAfter } from "../disk/files.ts";
import type { LogFile, SnapshotFile } from "../disk/files.ts";
import { entriesOf, listHistory } from "../disk/listing.ts";
import type { LoggedTxn } from "./log-replay.ts";
import { TxnLogReader } from "./txn-log-reader.ts";

export type LogTailConfig = Pick<ServerConfig, "juteMaxBuffer" | "juteMaxBufferExtra" | "description">;

export interface TailSizes {
  /** The size of the logs that would be read, with their padding, as Java counts. */
  readonly logBytes: number;
  /** The size of the newest snapshot. */
  readonly snapshotBytes: number;
}

export class LogTail {
  /** Grows while a job reads, also through txns that it does not return. */
  chunksRead = 0;
  /** Whether the lineage shows txns between these two. */
  hasTxnsBetween: (last: Zxid, zxid: Zxid) => boolean = () => false;
  readonly #config: LogTailConfig;
  readonly #lengthMax: number;
  readonly #from: Zxid;
  readonly #chunk: number;
  readonly #bugs: Bugs;
  #snapshots: readonly SnapshotFile[] = [];
  #logs: readonly LogFile[] = [];
  #index = 0;
  #reader: TxnLogReader | undefined;
  #atFileEnd = false;
  /** The last entry seen, returned or not. */
  #last: Zxid | undefined;

  /** Returns what comes after `from`. `chunk`: how many bytes are read at once. */
  constructor(config: LogTailConfig, from: Zxid, bugs: Bugs = NO_BUGS, chunk: number = LOG_CHUNK_BYTES) {
    this.#config = config;
    this.#lengthMax = config.juteMaxBuffer + config.juteMaxBufferExtra;
    this.#from = from;
    this.#chunk = chunk;
    this.#bugs = bugs;
  }

  *open(io: DiskIo): DiskJob<TailSizes> {
    const { snapshots, logs } = yield* explain("the logs cannot be listed", listHistory(io, true));
    this.#snapshots = snapshots;
    this.#logs = logsFrom(logs, this.#from);
    if (this.#logs.length === 0) throw new StorageError("there is no log");
    return { logBytes: this.#logs.reduce((sum, { size }) => sum + size, 0), snapshotBytes: snapshots[0]?.size ?? 0 };
  }

  /** After {@link open}, if this leader has logged everything that is asked for. */
  skipFirstPass(): void {
    this.#openLog(0);
  }

  /** The next txns, as views of the chunk read. None at the current end of the log; a later call may find more. */
  *next(io: DiskIo): DiskJob<LoggedTxn[]> {
    invariant(this.#logs.length > 0, "a log tail is opened before it is read");
    if (this.#reader === undefined) yield* this.#checkAll(io);
    for (;;) {
      if (this.#atFileEnd && !(yield* this.#advance(io))) return [];
      const batch = yield* this.#readChunk(io);
      if (batch.length > 0) return batch;
    }
  }

  *#checkAll(io: DiskIo): DiskJob {
    for (const index of this.#logs.keys()) {
      this.#openLog(index);
      while (!this.#atFileEnd) yield* this.#readChunk(io);
    }
    const last = this.#last;
    if (last === undefined) throw new StorageError("the log is empty");
    if (last < this.#from && counterOf(this.#from) !== 0)
      throw new StorageError(`the log ends with ${formatZxid(last)}`);
    this.#last = undefined;
    this.#openLog(0);
  }

  /** False if there is no later log yet. */
  *#advance(io: DiskIo): DiskJob<boolean> {
    if (this.#index < this.#logs.length - 1) {
      this.#openLog(this.#index + 1);
      return true;
    }
    const listing = yield* explain("the logs cannot be listed", io.must(io.cx.list(LOG_DIRECTORY)));
    const newest = this.#logs[this.#index]!;
    this.#logs = [newest, ...logsIn(entriesOf(listing)).filter(({ zxid }) => zxid > newest.zxid)];
    this.#index = 0;
    // This file may have grown between the last read and the start of the next file.
    this.#reader!.resume();
    this.#reader!.isGrowing = this.#logs.length === 1;
    this.#atFileEnd = false;
    return this.#logs.length > 1;
  }

  #openLog(index: number): void {
    this.#index = index;
    this.#reader = new TxnLogReader(this.#logs[index]!.zxid, this.#lengthMax, this.#chunk);
    this.#reader.isGrowing = index === this.#logs.length - 1;
    this.#atFileEnd = false;
  }

  *#readChunk(io: DiskIo): DiskJob<LoggedTxn[]> {
    const reader = this.#reader!;
    const { file } = this.#logs[this.#index]!;
    const name = displayName(file, this.#config.description);
    yield* explain(`${name} cannot be read`, reader.readMore(io, file));
    this.chunksRead++;
    const batch: LoggedTxn[] = [];
    let step = reader.next();
    for (; step === "entry"; step = reader.next()) {
      const { lastZxid: zxid, bytes, start, end } = reader;
      const gap = this.#bugs.diskLogTrusted ? undefined : this.#gapBefore(zxid);
      if (gap !== undefined) throw new StorageError(gap);
      this.#last = zxid;
      if (zxid <= this.#from) continue;
      if (end - start > this.#lengthMax) throw new StorageError(`${formatZxid(zxid)} is longer than a learner takes`);
      batch.push({ zxid, payload: bytes.subarray(start, end) });
    }
    if (step === "damaged" && !reader.isContinuedBy(this.#logs[this.#index + 1])) {
      throw new StorageError(`${name} is damaged at offset ${reader.damageOffset}: ${reader.damage}`);
    }
    this.#atFileEnd = step !== "more";
    return batch;
  }

  #gapBefore(zxid: Zxid): string | undefined {
    const last = this.#last;
    const from = this.#from;
    if (last === undefined) return zxid > nextZxid(from) ? `the log begins with ${formatZxid(zxid)}` : undefined;
    if (!this.#isNext(last, zxid)) return `in the log ${formatZxid(zxid)} comes after ${formatZxid(last)}`;
    if (zxid <= from || last >= from || counterOf(from) === 0) return undefined;
    return `the log has ${formatZxid(last)} and ${formatZxid(zxid)}, but not ${formatZxid(from)}`;
  }

  #isNext(last: Zxid, zxid: Zxid): boolean {
    if (zxid === nextZxid(last)) return true;
    if (epochOf(zxid) <= epochOf(last) || counterOf(zxid) !== 1 || this.hasTxnsBetween(last, zxid)) return false;
    return snapshotAfter(this.#snapshots, last) >= zxid;
  }
}
