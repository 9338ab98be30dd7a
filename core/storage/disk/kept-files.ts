/**
 * Files that a server no longer reads, and keeps because they may hold acknowledged txns. They stay in `version-2` as
 * `KIND-TIME-NAME`, where recovery and Apache's server ignore them. The files with one kind and time are a set. A purge
 * bounds their size. Another ensemble's history is not among them: see set-aside.ts.
 */
import type { DirectoryName, DiskError, FileEntry, FileName, Millis } from "../../actor.ts";
import { LOG_CHUNK_BYTES } from "../../limits.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { anyError, batchesOf, throwIf } from "./disk-runner.ts";
import { baseNameOf, fileIn, LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "./files.ts";
import { entriesOf } from "./listing.ts";

/** What a repair or a power loss left; what a leader may lack. Only 0.3.0 wrote `replaced`. */
export type KeptKind = "damaged" | "truncated" | "replaced";

export const KEPT_PREFIX: RegExp = /^(damaged|truncated|replaced)-(\d{1,15})-/;

export const FILES_KEPT = 'kept transactions that the leader may lack; "vivarium data kept" lists them';

const TAIL_SIZE = /-tailBytes\.(\d+)$/;

const UNSYNCED_BYTES_MAX: number = 32 * LOG_CHUNK_BYTES;

export interface KeptSet {
  readonly kind: KeptKind;
  readonly time: Millis;
  readonly files: FileName[];
  bytes: number;
  snapshotBytes: number;
  /** Set if a SNAP has kept more than the txns that the leader may lack: the size of those. See tail-plan.ts. */
  tailBytes?: number;
}

export function keptName(kind: KeptKind, time: Millis, file: FileName): FileName {
  return fileIn(directoryOf(file), `${kind}-${time}-${baseNameOf(file)}`);
}

/** An empty file in the set of `time`, whose name records {@link KeptSet.tailBytes}. */
export function tailSizeName(time: Millis, bytes: number): FileName {
  return keptName("truncated", time, fileIn(LOG_DIRECTORY, `tailBytes.${bytes}`));
}

export function* renameKept(
  io: DiskIo,
  files: readonly FileName[],
  kind: KeptKind,
  time: Millis,
  isFatal: (error: DiskError) => boolean = anyError,
): DiskJob {
  for (const batch of batchesOf(files)) {
    const renames = batch.map((file) => io.cx.rename(file, keptName(kind, time, file)));
    for (const outcome of yield* io.outcomes(renames)) throwIf(outcome, isFatal);
  }
  yield* io.all([SNAPSHOT_DIRECTORY, LOG_DIRECTORY].map((directory) => io.cx.syncDirectory(directory)));
}

export function directoryOf(file: FileName): DirectoryName {
  return file.slice(0, file.lastIndexOf("/")) as DirectoryName;
}

/** Newest first. `data` and `log` list the two `version-2` directories, which may be the same. */
export function keptSets(data: readonly FileEntry[], log: readonly FileEntry[]): KeptSet[] {
  const sets = new Map<string, KeptSet>();
  const inLog = new Set(log.map(({ name }) => name));
  const inData = new Set(data.map(({ name }) => name));
  for (const { name, size } of [...data, ...log.filter((entry) => !inData.has(entry.name))]) {
    const [prefix, kind, time] = KEPT_PREFIX.exec(name) ?? [];
    if (prefix === undefined) continue;
    const set = sets.get(prefix) ?? {
      kind: kind as KeptKind,
      time: Number(time),
      files: [],
      bytes: 0,
      snapshotBytes: 0,
    };
    sets.set(prefix, set);
    // A log is removed under the name by which the host may still have it open.
    const isLog = inLog.has(name) && (!inData.has(name) || name.includes("-log."));
    set.files.push(fileIn(isLog ? LOG_DIRECTORY : SNAPSHOT_DIRECTORY, name));
    set.bytes += size;
    if (isKeptSnapshot(name)) set.snapshotBytes += size;
    const [, tailBytes] = TAIL_SIZE.exec(name) ?? [];
    if (tailBytes !== undefined) set.tailBytes = Number(tailBytes);
  }
  return [...sets.values()].sort((a, b) => b.time - a.time);
}

function isKeptSnapshot(name: string): boolean {
  return name.includes("-snapshot.");
}

export function* listKept(io: DiskIo): DiskJob<KeptSet[]> {
  const listings = yield* io.outcomes([io.cx.list(SNAPSHOT_DIRECTORY), io.cx.list(LOG_DIRECTORY)], () => true);
  return keptSets(entriesOf(listings[0]), entriesOf(listings[1]));
}

/** The time for a new set. It is later than all others, whatever the clock has done, so a purge takes it for the newest. */
export function* timeForKept(io: DiskIo): DiskJob<Millis> {
  const [newest] = yield* listKept(io);
  return Math.max(io.cx.wall, (newest?.time ?? 0) + 1);
}

/**
 * The sets that a purge removes. From the newest on, sets stay while they fit into `limit` bytes. With the default limit,
 * which is below 0, the newest stays, and the others have the room of `historyBytes`.
 */
export function beyondLimit(sets: readonly KeptSet[], limit: number, historyBytes: number): KeptSet[] {
  const isDefault = limit < 0;
  let room = isDefault ? historyBytes : limit;
  const removed: KeptSet[] = [];
  for (const set of sets.slice(isDefault ? 1 : 0)) {
    const bytes = isDefault ? (set.tailBytes ?? set.bytes) : set.bytes;
    const logBytes = set.bytes - set.snapshotBytes;
    if (bytes <= room) room -= bytes;
    else if (set.tailBytes === undefined || logBytes > room) removed.push(set);
    else {
      // The snapshots beside a tail must not cost it its place.
      room -= logBytes;
      removed.push({ ...set, files: set.files.filter(isKeptSnapshot), bytes: set.snapshotBytes });
    }
  }
  return removed;
}

/** Appends the bytes of the log `file` from `start` to `end`, or to its end, to `copy`, and makes that durable. */
export function* copyLog(io: DiskIo, file: FileName, copy: FileName, start = 0, end: number = Infinity): DiskJob {
  for (let offset = start; offset < end; offset += LOG_CHUNK_BYTES) {
    const { bytes, endOfFile } = yield* io.bytes(io.cx.readAt(file, offset, Math.min(LOG_CHUNK_BYTES, end - offset)));
    io.cx.append(copy, bytes);
    if (endOfFile || bytes.length < LOG_CHUNK_BYTES) break;
    // Appends wait in memory, and a log may have gigabytes.
    if ((offset - start + LOG_CHUNK_BYTES) % UNSYNCED_BYTES_MAX === 0) yield* io.must(io.cx.sync(copy));
  }
  yield* io.must(io.cx.sync(copy));
  yield* io.must(io.cx.syncDirectory(LOG_DIRECTORY));
}
