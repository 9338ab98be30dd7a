/** The names, order and directories of snapshots and logs (Java: Util, FileTxnLog.getLogFiles, FileSnap). */
import type { DirectoryName, FileEntry, FileName } from "../../actor.ts";
import { parseZxidHex, zxidHex } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";

export const SNAPSHOT_DIRECTORY: DirectoryName = "data/version-2" as DirectoryName;
export const LOG_DIRECTORY: DirectoryName = "log/version-2" as DirectoryName;

/** Records an unfinished change to the snapshots and logs: see history-rewrite.ts. */
export const REWRITE_NOTE: FileName = "data/version-2/rewriting" as FileName;

/** Records which leaders wrote the history: see lineage-file.ts. */
export const LINEAGE_FILE: FileName = "data/version-2/lineage" as FileName;

export type Compression = ServerConfig["snapshotCompression"];

const SNAPSHOT_PREFIX = "snapshot";
const LOG_PREFIX = "log";

export interface SnapshotFile {
  readonly file: FileName;
  /** lastProcessedZxid when its serialisation began. */
  readonly zxid: Zxid;
  readonly size: number;
  /** Taken from the name's suffix, not from the configuration. */
  readonly compression: Compression;
}
export interface LogFile {
  readonly file: FileName;
  /** The zxid of its first txn, according to its name. */
  readonly zxid: Zxid;
  readonly size: number;
}

export function fileIn(directory: DirectoryName, name: string): FileName {
  return `${directory}/${name}` as FileName;
}

export function baseNameOf(file: FileName): string {
  return file.slice(file.lastIndexOf("/") + 1);
}

export function logFileName(zxid: Zxid): FileName {
  return fileIn(LOG_DIRECTORY, `${LOG_PREFIX}.${zxidHex(zxid)}`);
}

export function snapshotFileName(zxid: Zxid, compression: Compression): FileName {
  const suffix = compression === "none" ? "" : `.${compression}`;
  return fileIn(SNAPSHOT_DIRECTORY, `${SNAPSHOT_PREFIX}.${zxidHex(zxid)}${suffix}`);
}

/** What a file is called until it is complete (Java: AtomicFileOutputStream). */
export function temporaryNameOf(file: FileName): FileName {
  return `${file}.tmp` as FileName;
}

/** The second dot-separated part, when the first is `prefix`; further parts do not matter (Java: Util.getZxidFromName). */
function zxidInName(name: string, prefix: string): Zxid | undefined {
  if (name[prefix.length] !== "." || !name.startsWith(prefix)) return undefined;
  const end = name.indexOf(".", prefix.length + 1);
  return parseZxidHex(name.slice(prefix.length + 1, end < 0 ? undefined : end));
}

export function compressionOf(name: string): Compression {
  if (name.endsWith(".gz")) return "gz";
  return name.endsWith(".snappy") ? "snappy" : "none";
}

/** Newest first. Unfinished ones (`.tmp`) are not snapshots: {@link temporariesIn}. */
export function snapshotsIn(entries: readonly FileEntry[]): SnapshotFile[] {
  const found: SnapshotFile[] = [];
  for (const { name, size } of entries) {
    const zxid = zxidInName(name, SNAPSHOT_PREFIX);
    if (zxid === undefined || name.endsWith(".tmp")) continue;
    found.push({ file: fileIn(SNAPSHOT_DIRECTORY, name), zxid, size, compression: compressionOf(name) });
  }
  return found.sort((a, b) => b.zxid - a.zxid);
}

/** Snapshots whose writing was interrupted. */
export function temporariesIn(entries: readonly FileEntry[]): FileName[] {
  const found: FileName[] = [];
  for (const { name } of entries) {
    if (zxidInName(name, SNAPSHOT_PREFIX) !== undefined && name.endsWith(".tmp")) {
      found.push(fileIn(SNAPSHOT_DIRECTORY, name));
    }
  }
  return found;
}

/** Oldest first. */
export function logsIn(entries: readonly FileEntry[]): LogFile[] {
  const found: LogFile[] = [];
  for (const { name, size } of entries) {
    const zxid = zxidInName(name, LOG_PREFIX);
    if (zxid !== undefined) found.push({ file: fileIn(LOG_DIRECTORY, name), zxid, size });
  }
  return found.sort((a, b) => a.zxid - b.zxid);
}

/**
 * The `logs` (ascending) that may hold txns from `zxid` on: the newest that starts at or before it, and all later ones.
 * Several may have the same zxid in their names, such as a log and a copy of it; any of them may be the longest.
 */
export function logsFrom(logs: readonly LogFile[], zxid: Zxid): LogFile[] {
  return logs.slice(firstLogFrom(logs, zxid));
}

/** The index at which {@link logsFrom} begins. */
export function firstLogFrom(logs: readonly LogFile[], zxid: Zxid): number {
  const newest = logs[countWhile(logs, (log) => log.zxid <= zxid) - 1];
  return newest === undefined ? 0 : countWhile(logs, (log) => log.zxid < newest.zxid);
}

/** Of `snapshots` (newest first), the zxid of the oldest one after `zxid`. Infinity if there is none. */
export function snapshotAfter(snapshots: readonly SnapshotFile[], zxid: number): number {
  return snapshots[countWhile(snapshots, (snapshot) => snapshot.zxid > zxid) - 1]?.zxid ?? Infinity;
}

/** A binary search. The `files` for which `holds` is true must come first. */
export function countWhile<File>(files: readonly File[], holds: (file: File) => boolean): number {
  let low = 0;
  let high = files.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const file = files[middle];
    if (file !== undefined && holds(file)) low = middle + 1;
    else high = middle;
  }
  return low;
}

const COMPRESSED_LOG = /(^|\/)log\.[0-9a-f]+\.([^/]*\.)?(t?gz|bz2|xz|zstd?|lz(4|ma|o)?|br|7z|zip|Z|snappy)$/;

/** No server writes such a file or can read it, though its name counts as that of a log. */
export function isCompressedLog(file: string): boolean {
  return COMPRESSED_LOG.test(file);
}

/** The end of a message about an intact record that was written under a larger jute.maxbuffer. */
export function largerThanAllowed(length: number): string {
  return `larger than jute.maxbuffer allows here: write jute.maxbuffer=${length}, or what it was before, into zoo.cfg`;
}

/** The file as the operator knows it, for messages. */
export function displayName(file: FileName | DirectoryName, description: ServerConfig["description"]): string {
  if (file.startsWith("data/")) return `${description.dataDir}/${file.slice("data/".length)}`;
  if (file.startsWith("log/")) return `${description.dataLogDir}/${file.slice("log/".length)}`;
  return file;
}

/** The zxid in the name of a snapshot, with or without its directory. 0 for any other name. */
export function snapshotZxidOf(file: string): Zxid {
  return snapshotsIn([{ name: baseNameOf(file as FileName), size: 0 }])[0]?.zxid ?? (0 as Zxid);
}
