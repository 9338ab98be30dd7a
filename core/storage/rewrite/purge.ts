/**
 * Removes the snapshots and logs that recovery no longer needs (Java: PurgeTxnLog): those older than the oldest retained
 * snapshot, except the log that continues it. It also bounds the size of the kept files (kept-files.ts).
 *
 * - Java retains snapshots that only look complete. Here one that is known to be intact always stays as well.
 * - Snapshots go first, then logs from the oldest on, each removal durable before the next. A gap between two epochs
 *   cannot be seen in the zxids, so a crash must not leave one behind a snapshot or between two logs.
 *
 * If the retained snapshots are all damaged, a purge keeps everything from the newest intact one on. While damaged data
 * waits for a repair, nothing is purged, and `vivarium data purge` exits with 3.
 */
import type { FileName } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { anyError, attempt, StorageError, throwIf, unlessMissing } from "../disk/disk-runner.ts";
import type { SnapshotFile } from "../disk/files.ts";
import { LOG_DIRECTORY, SNAPSHOT_DIRECTORY, logsFrom, logsIn, snapshotsIn } from "../disk/files.ts";
import { hasRewriteNote } from "./history-rewrite.ts";
import type { KeptSet } from "../disk/kept-files.ts";
import { beyondLimit, keptSets } from "../disk/kept-files.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { entriesOf } from "../disk/listing.ts";
import { hasValidChecksum, whyIncomplete } from "../snapshot/snapshot-loading.ts";
import { invariant } from "../../invariant.ts";
import { logRefusal } from "../../base/invalid.ts";

/** Java: DatadirCleanupManager and PurgeTxnLog both insist on it. */
export const RETAINED_MIN = 3;

export interface PurgeOptions {
  /** The zxid of a snapshot that the caller has just loaded. Without it, checksums are read to find an intact one. */
  readonly loaded?: Zxid;
  /** The txns after this one stay in the logs. */
  readonly neededAfter?: Zxid | undefined;
  /** Once it is true, the purge ends before its next step. */
  readonly isAbandoned?: () => boolean;
  /** As {@link ServerConfig.keptSizeLimit}. Without it, no kept file is removed. */
  readonly keptSizeLimit?: number;
  /** Snapshots and logs of another process. They neither count nor are removed. */
  readonly foreign?: readonly FileName[];
}

export interface Purged {
  readonly removed: readonly FileName[];
  /** Why it stopped. The rest stays for the next run. */
  readonly failure?: string;
}

/** Writes nothing, so it works on a full disk. */
export function* purge(io: DiskIo, retain: number, options: PurgeOptions = {}): DiskJob<Purged> {
  const removed: FileName[] = [];
  function* both(): DiskJob {
    const listings = yield* io.outcomes([io.cx.list(SNAPSHOT_DIRECTORY), io.cx.list(LOG_DIRECTORY)], anyError);
    const [data = [], log = []] = listings.map(entriesOf);
    if (hasRewriteNote(data)) throw new StorageError("a repair or another change to the history is not finished");
    const foreign = new Set(options.foreign);
    const isOwn = ({ file }: { readonly file: FileName }): boolean => !foreign.has(file);
    const files = { snapshots: snapshotsIn(data).filter(isOwn), logs: logsIn(log).filter(isOwn) };
    yield* removeObsolete(io, files, retain, options, removed);
    const gone = new Set(removed);
    const left = [...files.snapshots, ...files.logs].reduce(
      (sum, { file, size }) => sum + (gone.has(file) ? 0 : size),
      0,
    );
    const { keptSizeLimit = Infinity } = options;
    yield* removeKept(io, beyondLimit(keptSets(data, log), keptSizeLimit, left), options, removed);
  }
  const error = yield* attempt(both());
  return error instanceof StorageError ? { removed, failure: error.message } : { removed };
}

/** A server's purge, which reports to the log. */
export function* autopurge(io: DiskIo, config: ServerConfig, options: PurgeOptions): DiskJob {
  const { removed, failure } = yield* purge(io, config.snapRetainCount, {
    ...options,
    keptSizeLimit: config.keptSizeLimit ?? -1,
  });
  const { facts } = io.cx;
  if (failure !== undefined)
    logRefusal(facts, "warn", "old snapshots and logs cannot be removed", { removed: removed.length, failure });
  else if (removed.length > 0) facts.log("info", "removed old snapshots and logs", { removed: removed.length });
}

function* removeKept(
  io: DiskIo,
  sets: readonly KeptSet[],
  { isAbandoned }: PurgeOptions,
  removed: FileName[],
): DiskJob {
  for (const { kind, time, files, bytes } of sets) {
    if (isAbandoned?.() === true) return;
    yield* io.remove(files);
    for (const file of files) removed.push(file);
    io.cx.facts.log("info", "removed kept files beyond their size limit", { names: `${kind}-${time}-*`, bytes });
  }
}

function* removeObsolete(
  io: DiskIo,
  files: HistoryFiles,
  retain: number,
  options: PurgeOptions,
  removed: FileName[],
): DiskJob {
  const oldest = yield* oldestRetained(io, files.snapshots, Math.max(RETAINED_MIN, retain));
  if (oldest === undefined || countOf(olderThan(files, oldest)) === 0) return;
  const intact = options.loaded ?? (yield* newestIntact(io, files.snapshots, options));
  if (options.isAbandoned?.() === true) return;
  if (intact === undefined) throw new StorageError("no snapshot is intact");
  const { snapshots, logs } = olderThan(files, Math.min(oldest, intact, options.neededAfter ?? Infinity) as Zxid);
  invariant(snapshots.length < files.snapshots.length, "a purge leaves a snapshot");
  // A killed process may have left a retained snapshot whose name is not durable, or a removal of a log that is not.
  // Without logs, their directory may be missing.
  const directories = files.logs.length > 0 ? [SNAPSHOT_DIRECTORY, LOG_DIRECTORY] : [SNAPSHOT_DIRECTORY];
  yield* io.outcomes(
    directories.map((directory) => io.cx.syncDirectory(directory)),
    anyError,
  );
  const steps = [
    { directory: SNAPSHOT_DIRECTORY, batch: snapshots },
    ...logs.map((one) => ({ directory: LOG_DIRECTORY, batch: [one] })),
  ];
  for (const { directory, batch } of steps) {
    if (options.isAbandoned?.() === true) return;
    const outcomes = yield* io.outcomes(batch.map(({ file }) => io.cx.remove(file)));
    for (const [i, { file }] of batch.entries()) if (outcomes[i]!.kind === "removed") removed.push(file);
    for (const outcome of outcomes) throwIf(outcome, unlessMissing);
    yield* io.must(io.cx.syncDirectory(directory));
  }
}

function* oldestRetained(io: DiskIo, snapshots: readonly SnapshotFile[], count: number): DiskJob<Zxid | undefined> {
  const retained: Zxid[] = [];
  for (const snapshot of snapshots) {
    if (retained.length >= count) break;
    if ((yield* attempt(whyIncomplete(io, snapshot))) === undefined) retained.push(snapshot.zxid);
  }
  return retained.at(-1);
}

function* newestIntact(
  io: DiskIo,
  snapshots: readonly SnapshotFile[],
  { isAbandoned }: PurgeOptions,
): DiskJob<Zxid | undefined> {
  for (const snapshot of snapshots) {
    if (isAbandoned?.() === true) break;
    if ((yield* attempt(hasValidChecksum(io, snapshot, isAbandoned))) === true) return snapshot.zxid;
  }
  return undefined;
}

/** The files that recovery from the snapshot of `bound`, or from a later one, does not need. */
function olderThan({ snapshots, logs }: HistoryFiles, bound: Zxid): HistoryFiles {
  return {
    snapshots: snapshots.filter(({ zxid }) => zxid < bound),
    logs: logs.slice(0, logs.length - logsFrom(logs, bound).length),
  };
}

function countOf({ snapshots, logs }: HistoryFiles): number {
  return snapshots.length + logs.length;
}
