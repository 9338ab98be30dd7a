/**
 * Shows a dry run the newest logs as they were at one moment. Recovery expects files that no other process writes, so
 * it sees padding in place of what a running server appends later. A damaged log is shown as it is.
 */
import type { DirectoryName, DiskOutcome, FileEntry, FileName } from "../../core/actor.ts";
import type { ServerConfig } from "../../core/config.ts";
import type { LogFile } from "../../core/storage/disk/files.ts";
import { LOG_DIRECTORY, logsIn } from "../../core/storage/disk/files.ts";
import { FILE_HEADER_BYTES } from "../../core/storage/disk/formats.ts";
import type { LiveLog } from "../../core/storage/log/live-log.ts";
import { nextConfirmed } from "../../core/storage/log/live-log.ts";
import { TxnLogReader } from "../../core/storage/log/txn-log-reader.ts";
import { awaitWrite } from "./live-files.ts";

export interface ReadableFiles {
  list(directory: DirectoryName): FileEntry[];
  read(name: FileName, offset: number, length: number): DiskOutcome;
}

/** A server may create its next log before it has finished the present one. */
const GROWING_MAX = 2;

export class StillLogs implements ReadableFiles {
  readonly #files: ReadableFiles;
  readonly #pathOf: (name: FileName) => string;
  readonly #payloadMax: number;
  /** As of the last listing. */
  #newest: readonly LogFile[] = [];
  /** Where the entries of those logs ended at their first read since then. */
  readonly #ends = new Map<FileName, number>();

  constructor(files: ReadableFiles, pathOf: (name: FileName) => string, config: ServerConfig) {
    this.#files = files;
    this.#pathOf = pathOf;
    this.#payloadMax = config.juteMaxBuffer + config.juteMaxBufferExtra;
  }

  list(directory: DirectoryName): FileEntry[] {
    const entries = this.#files.list(directory);
    if (directory === LOG_DIRECTORY) {
      this.#newest = logsIn(entries).slice(-GROWING_MAX);
      this.#ends.clear();
    }
    return entries;
  }

  read(name: FileName, offset: number, length: number): DiskOutcome {
    const log = this.#newest.find(({ file }) => file === name);
    if (log === undefined) return this.#files.read(name, offset, length);
    const end = this.#ends.get(name) ?? this.#findEnd(log);
    this.#ends.set(name, end);
    const outcome = this.#files.read(name, offset, length);
    if (outcome.kind === "read") outcome.bytes.fill(0, Math.max(0, end - offset));
    return outcome;
  }

  /** Infinity if the log is damaged. */
  #findEnd({ file, zxid }: LogFile): number {
    const log: LiveLog = {
      read: (offset, length) => {
        const outcome = this.#files.read(file, offset, length);
        return outcome.kind === "read" ? outcome.bytes : new Uint8Array(0);
      },
      awaitWrite: (waits) => awaitWrite(this.#pathOf(file), waits),
    };
    const reader = new TxnLogReader(zxid, this.#payloadMax);
    let end = FILE_HEADER_BYTES;
    for (let step = nextConfirmed(reader, log); step !== "end"; step = nextConfirmed(reader, log)) {
      if (step === "damaged") return Infinity;
      end = reader.entryEnd;
    }
    return reader.lacksHeader ? 0 : end;
  }
}
