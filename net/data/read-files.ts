/** Reads one transaction log or snapshot file for the `vivarium data` commands, as far as it is intact. */
import fs from "node:fs";
import path from "node:path";
import { ZXID_ZERO } from "../../core/base/zxid.ts";
import type { ServerConfig } from "../../core/config.ts";
import { LOG_CHUNK_BYTES } from "../../core/limits.ts";
import { emptyTree } from "../../core/storage/snapshot/empty-tree.ts";
import type { Compression, LogFile } from "../../core/storage/disk/files.ts";
import { KEPT_PREFIX } from "../../core/storage/disk/kept-files.ts";
import { compressionOf, logsIn } from "../../core/storage/disk/files.ts";
import { GZIP_MAGIC, SNAPPY_MAGIC } from "../../core/storage/disk/formats.ts";
import type { LiveLog } from "../../core/storage/log/live-log.ts";
import { nextConfirmed } from "../../core/storage/log/live-log.ts";
import type { FoundEntry } from "../../core/storage/log/log-scan.ts";
import { intactEntries, valuesEnd } from "../../core/storage/log/log-scan.ts";
import type { LoadedSnapshot } from "../../core/storage/snapshot/snapshot-loading.ts";
import { SnapshotReader } from "../../core/storage/snapshot/snapshot-reader.ts";
import { TxnLogReader } from "../../core/storage/log/txn-log-reader.ts";
import { awaitWrite } from "./live-files.ts";

export interface Damage {
  readonly damage: string;
}

export interface LogDamage extends Damage {
  readonly offset: number;
  /** An earlier startup took this damage for a torn end of the log, and continued in the next log. */
  readonly isContinued: boolean;
}

/** After damage, a log is searched in windows that overlap by half. A txn longer than half a window may be missed. */
const WINDOW_BYTES: number = 32 * 1024 * 1024;

/** The entries of a log. After the first damage come the entries that are still intact. */
export function* readLog(file: string, config: ServerConfig, next?: LogFile): Generator<FoundEntry | LogDamage> {
  const first = logsIn([{ name: originalName(file), size: 0 }])[0]?.zxid ?? ZXID_ZERO;
  const reader = new TxnLogReader(first, config.juteMaxBuffer + config.juteMaxBufferExtra);
  // It stays open, so that a purge does not interrupt the reading.
  const fd = fs.openSync(file, "r");
  const log: LiveLog = {
    read: (offset, length) => readAt(fd, offset, length),
    awaitWrite: (waits) => awaitWrite(file, waits),
  };
  try {
    yield* entriesOf(log, reader, next);
  } finally {
    fs.closeSync(fd);
  }
}

function* entriesOf(log: LiveLog, reader: TxnLogReader, next: LogFile | undefined): Generator<FoundEntry | LogDamage> {
  for (let step = nextConfirmed(reader, log); step !== "damaged"; step = nextConfirmed(reader, log)) {
    if (step === "end") return;
    yield { offset: reader.entryOffset, payload: reader.bytes.subarray(reader.start, reader.end) };
  }
  yield {
    damage: `at offset ${reader.damageOffset}: ${reader.damage}`,
    offset: reader.damageOffset,
    isContinued: reader.isContinuedBy(next),
  };
  for (let from = reader.damageOffset; ;) {
    const bytes = log.read(from, WINDOW_BYTES);
    let searched = WINDOW_BYTES / 2;
    for (const { offset, payload } of intactEntries(bytes, from === reader.damageOffset ? valuesEnd(bytes, 0) : 0)) {
      yield { offset: from + offset, payload };
      searched = Math.max(searched, offset + payload.length);
    }
    if (bytes.length < WINDOW_BYTES) return;
    from += searched;
  }
}

export function readSnapshot(
  file: string,
  config: ServerConfig,
  compression: Compression = compressionOf(file),
): LoadedSnapshot | Damage {
  const tree = emptyTree(config);
  const reader = new SnapshotReader(tree, compression, config.juteMaxBuffer + config.juteMaxBufferExtra);
  for (let offset = 0; ; offset += LOG_CHUNK_BYTES) {
    const bytes = readPart(file, offset, LOG_CHUNK_BYTES);
    const step = reader.feed(bytes, bytes.length < LOG_CHUNK_BYTES);
    if (step === "failed") return { damage: reader.failure };
    if (step === "loaded") return { kind: "loaded", tree, reader };
  }
}

/** Recognizes a file by its magic number or, since that may be damaged, by its name. */
export function kindOfFile(file: string): "log" | "snapshot" | undefined {
  const magic = Buffer.from(readPart(file, 0, 4)).toString("latin1");
  if (magic === "ZKLG" || (magic !== "ZKSN" && originalName(file).startsWith("log."))) return "log";
  return magic === "ZKSN" || originalName(file).startsWith("snapshot.") ? "snapshot" : undefined;
}

/** By the file's first bytes, since a backup may have any name. */
export function compressionIn(file: string): Compression {
  const start = readPart(file, 0, SNAPPY_MAGIC.length);
  const begins = (magic: ArrayLike<number>): boolean => Array.from(magic).every((byte, i) => start[i] === byte);
  return begins(GZIP_MAGIC) ? "gz" : begins(SNAPPY_MAGIC) ? "snappy" : "none";
}

/** The name that a kept file had. */
export function originalName(file: string): string {
  return path.basename(file).replace(KEPT_PREFIX, "");
}

function readPart(file: string, offset: number, length: number): Uint8Array {
  const fd = fs.openSync(file, "r");
  try {
    return readAt(fd, offset, length);
  } finally {
    fs.closeSync(fd);
  }
}

function readAt(fd: number, offset: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  return bytes.subarray(0, fs.readSync(fd, bytes, 0, length, offset));
}
