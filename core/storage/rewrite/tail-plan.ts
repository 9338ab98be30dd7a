/**
 * Plans what a SNAP keeps of the old files. The "tail" is the txns after the last one that the leader is proven to have.
 * After a fail-over those are few. Without a lineage they can be the history of years, which must not be copied, or even
 * read: Apache's leader ends a synchronization after `initLimit`, whatever its progress.
 *
 * A purge goes by size, so a set that has more than the tail must not be removed where the tail alone would stay. Under
 * the default limit, such a set therefore counts with the size of its tail. A configured limit is strict, so a tail that
 * fits into it is always read to its end, and its logs hold nothing else.
 */
import type { FileName, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { limitsOf } from "../../limits.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, StorageError } from "../disk/disk-runner.ts";
import type { LogFile } from "../disk/files.ts";
import { logFileName, logsFrom, snapshotAfter } from "../disk/files.ts";
import { FILE_HEADER_BYTES } from "../disk/formats.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { listHistory } from "../disk/listing.ts";
import type { Cut } from "./truncation.ts";
import { timeOfEntry } from "./truncation.ts";
import { TxnLogReader } from "../log/txn-log-reader.ts";

// These sizes are in units of `logChunkBytes`, which is 1 MiB unless the simulator lowers it.
/** So much is read of a tail. */
const READ_CHUNKS_MAX = 256;
/** What a read counts as at least, so that the number of files is bounded too. */
const CHUNKS_PER_READ_MIN = 1 / 8;
/** The end of a log is copied up to this size, or if it is the smaller part of that log. */
const COPIED_CHUNKS_MAX = 8;

/** Most of a quiet server's log is padding. */
const FIRST_READ_BYTES = 64 * 1024;

/** A txn that the leader has. With `time` that is proven only if the log has the same time for it. */
export interface CommonTxn {
  readonly zxid: Zxid;
  readonly time?: Millis;
}

/** The files that hold a tail. */
export interface Tail {
  /** The size of the tail as logs of its own, as far as it was read. */
  readonly bytes: number;
  /** The zxid in the name of the first log, and the number of logs from there on. */
  readonly from: Zxid;
  readonly count: number;
  /** The snapshots from this zxid on may have txns that the logs lack. Infinity if there is none. */
  readonly snapshotsFrom: number;
  /** Of the first log, only this end is kept. */
  readonly copied: Cut | undefined;
}

/** A log, and the offset at which its last entry ends. */
export interface LogEnd {
  readonly file: FileName;
  readonly end: number;
}

export interface TailPlan {
  readonly files: HistoryFiles;
  readonly tail: Tail;
  readonly padded: readonly LogEnd[];
}

/** Only reads. `unproven`: the logs do not show `common`, or cannot be read, or some later txns are only in a snapshot. */
export function* planTail(
  io: DiskIo,
  config: ServerConfig,
  common: CommonTxn,
): DiskJob<TailPlan | "empty" | "unproven"> {
  const files = yield* attempt(listHistory(io));
  if (files instanceof StorageError) return "unproven";
  const search = new TailSearch(config, files, common);
  const logs = logsFrom(files.logs, common.zxid);
  for (const [index, log] of logs.entries()) {
    const result = yield* attempt(search.read(io, log, logs[index + 1]));
    if (result === "too long") return search.planUnread(log);
    if (result !== "read") return "unproven";
  }
  return search.plan();
}

class TailSearch {
  readonly #files: HistoryFiles;
  readonly #common: CommonTxn;
  readonly #lengthMax: number;
  readonly #chunk: number;
  /** Below 0 unless a limit is configured. */
  readonly #limit: number;
  readonly #padded: (LogFile & LogEnd)[] = [];
  #isProven: boolean;
  /** The oldest snapshot after `common` whose txn the logs have not reached. */
  #dueSnapshot: number;
  /** The oldest snapshot that a log continues although no log has its txn, as after a SNAP of Apache's server. */
  #gapSnapshot = Infinity;
  #start: { readonly log: LogFile; readonly cut: Cut } | undefined;
  #bytes = 0;
  #chunksRead = 0;

  constructor(config: ServerConfig, files: HistoryFiles, common: CommonTxn) {
    const { keptSizeLimit = -1 } = config;
    this.#files = files;
    this.#common = common;
    this.#lengthMax = config.juteMaxBuffer + config.juteMaxBufferExtra;
    this.#chunk = limitsOf(config).logChunkBytes;
    this.#limit = keptSizeLimit;
    this.#dueSnapshot = snapshotAfter(files.snapshots, common.zxid);
    // Behind a later snapshot, a purge may have removed the logs that follow `common`.
    this.#isProven = common.time === undefined && this.#dueSnapshot === Infinity;
  }

  *read(io: DiskIo, log: LogFile, next: LogFile | undefined): DiskJob<"read" | "too long" | "unproven"> {
    if (this.#passSnapshot(log.zxid - 1)) this.#gapSnapshot = Math.min(this.#gapSnapshot, log.zxid - 1);
    const reader = new TxnLogReader(log.zxid, this.#lengthMax);
    reader.wantedLength = FIRST_READ_BYTES;
    let start: Pick<Cut, "first" | "length"> | undefined;
    let end = FILE_HEADER_BYTES;
    for (let step = reader.next(); step !== "end"; step = reader.next()) {
      if (step === "damaged") return "unproven";
      if (step === "more") {
        yield* reader.readMore(io, log.file);
        if (this.#bytes > 0) this.#chunksRead += Math.max(CHUNKS_PER_READ_MIN, reader.bytes.length / this.#chunk);
        continue;
      }
      const zxid = reader.lastZxid;
      end = reader.entryEnd;
      // If the next log continues here, the padding hides no txn of the history.
      reader.isGrowing = next?.zxid === zxid + 1;
      this.#isProven ||= this.#proves(reader);
      if (zxid <= this.#common.zxid) continue;

      if (!this.#isProven || zxid > this.#dueSnapshot) return "unproven";
      this.#passSnapshot(zxid);
      if (start === undefined) this.#bytes += FILE_HEADER_BYTES;
      start ??= { first: zxid, length: reader.entryOffset };
      this.#bytes += end - reader.entryOffset;
      if (this.#chunksRead > READ_CHUNKS_MAX && !this.#fitsLimit) return "too long";
    }
    if (start !== undefined) this.#start ??= { log, cut: { file: log.file, ...start, end } };
    if (end < log.size) this.#padded.push({ ...log, end });
    return "read";
  }

  /** After the last log is read. */
  plan(): TailPlan | "empty" | "unproven" {
    if (!this.#isProven || this.#dueSnapshot !== Infinity) return "unproven";
    if (this.#start === undefined) return this.#gapSnapshot === Infinity ? "empty" : "unproven";
    const { log, cut } = this.#start;
    const copied = this.#isCopied(log, cut) ? cut : undefined;
    return {
      files: this.#files,
      tail: this.#tailFrom(log, this.#gapSnapshot, copied),
      padded: this.#padded.filter(({ file, zxid }) => zxid >= log.zxid && file !== copied?.file),
    };
  }

  /** If the reading has stopped in `current`. Every later file is kept as it is. */
  planUnread(current: LogFile): TailPlan {
    const snapshotsFrom = Math.min(this.#gapSnapshot, this.#dueSnapshot);
    return {
      files: this.#files,
      tail: this.#tailFrom(this.#start?.log ?? current, snapshotsFrom, undefined),
      padded: [],
    };
  }

  #tailFrom({ zxid: from }: LogFile, snapshotsFrom: number, copied: Cut | undefined): Tail {
    const count = this.#files.logs.filter(({ zxid }) => zxid >= from).length;
    return { bytes: this.#bytes, from, count, snapshotsFrom, copied };
  }

  get #fitsLimit(): boolean {
    return this.#bytes <= this.#limit;
  }

  #proves(reader: TxnLogReader): boolean {
    const { zxid, time } = this.#common;
    if (time === undefined) return reader.lastZxid === zxid || reader.lastZxid === zxid + 1;
    return reader.lastZxid === zxid && timeOfEntry(reader) === time;
  }

  /** Returns whether the due snapshot was that of `zxid`. */
  #passSnapshot(zxid: number): boolean {
    if (zxid !== this.#dueSnapshot) return false;
    this.#dueSnapshot = snapshotAfter(this.#files.snapshots, zxid);
    return true;
  }

  #isCopied(log: LogFile, { first, length, end }: Cut): boolean {
    // The copy is named after its first txn, and a start finds its source by the zxid alone.
    if (this.#files.logs.some(({ zxid }) => zxid === first) || log.file !== logFileName(log.zxid)) return false;
    return this.#fitsLimit || end - length <= Math.max(COPIED_CHUNKS_MAX * this.#chunk, length);
  }
}
