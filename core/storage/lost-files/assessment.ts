/**
 * Decides which changes by other processes matter to a restart, and whether the server may write its files again.
 *
 * A restart needs the newest snapshot, the logs that continue it, and the small files in `version-2`. Copies, links, a
 * purge, a snapshot that is replaced by the same bytes, and the removal of a lock, a boot marker or `myid` do not
 * matter.
 */
import type { DirectoryName, FileEntry, FileName, InspectedFile, Inspection } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import type { StorageError } from "../disk/disk-runner.ts";
import { EPOCH_FILES } from "../member/epochs.ts";
import { baseNameOf, LINEAGE_FILE, logsFrom, logsIn, REWRITE_NOTE, snapshotsIn } from "../disk/files.ts";
import { marksIn } from "../member/history-marks.ts";
import { isHistoryFile, isRecorded } from "./ledger.ts";

export interface Needs {
  /** A single server reads no epochs, and none of a member's other small files. */
  readonly isMember: boolean;
  /** The member waits for a repair, so its operator may well put files back. */
  readonly isDamaged: boolean;
  /** The snapshots that the start could not load. */
  readonly skipped: readonly FileName[];
  /** Whether no log has both this txn and a later one. */
  readonly endsLog: (zxid: Zxid) => boolean;
  /** The last txn that the server has logged. */
  readonly last: number;
  /** The last txn that the server has synced. A later log may not survive a power loss. */
  readonly durable: number;
  /** Whether a suspect has been there for so long, without any loss, that it is no part of a restore. */
  readonly isFamiliar: (name: string) => boolean;
}

export interface Change {
  readonly name: FileName | DirectoryName;
  readonly state: "removed" | "replaced" | "unknown" | "remounted";
}

export interface Assessment {
  /** What has to be written again. */
  readonly losses: readonly Change[];
  /** Signs of an operator's restore, another server or an unmounted volume. While there is one, nothing is written. */
  readonly conflicts: readonly Change[];
  /** Other files that no restart reads, such as an old snapshot that was compressed. Beside a loss they can be conflicts. */
  readonly suspects: readonly Change[];
  /** Only a single server's oldest mark is lost, as after every cleaner that goes by age. That is no cause for an alarm. */
  readonly isRoutine: boolean;
}

export function assess({ files, directories }: Inspection, needs: Needs): Assessment {
  const own = files.filter(({ state }) => state !== "unknown");
  const skipped = new Set(needs.skipped);
  const base = snapshotsIn(entriesFor(own)).find(({ file }) => !skipped.has(file));
  const needed = neededFiles(own, base, needs);
  const read = needs.isDamaged ? new Set<FileName>() : filesOfRestart(files, base?.zxid ?? -1, needs);
  const losses: Change[] = [];
  const conflicts: Change[] = [];
  const suspects: Change[] = [];
  for (const { directory: name, state } of directories)
    (state === "removed" ? losses : conflicts).push({ name, state });
  for (const { file: name, state } of files) {
    if (state === "intact") continue;
    if (state === "unknown") {
      if (read.has(name)) conflicts.push({ name, state });
      else if (holdsHistory(name) || isHostFile(name)) suspects.push({ name, state });
    } else if (state === "replaced" && holdsHistory(name))
      (needed.has(name) ? conflicts : suspects).push({ name, state });
    else if (needed.has(name)) losses.push({ name, state });
  }
  const forbidsRepair = ({ name }: Change): boolean => {
    // Only the lock of another server makes it unsafe to take a lost lock again.
    if (isHostFile(name)) return losses.length > 0;
    // A restore also removes or replaces a snapshot or a log.
    const isUnrelated = isHistoryFile(name) ? isSmallFile : isHostFile;
    return !needs.isFamiliar(name) && (conflicts.length > 0 || !losses.every((loss) => isUnrelated(loss.name)));
  };
  const obstacles = [...conflicts, ...suspects.filter(forbidsRepair)];
  const isRoutine = obstacles.length === 0 && losses.length > 0 && losses.every((loss) => isOldMarkRemoved(loss, own));
  return { losses, conflicts: obstacles, suspects, isRoutine };
}

function isOldMarkRemoved({ name, state }: Change, own: readonly InspectedFile[]): boolean {
  const marks = marksIn(entriesFor(own));
  const mark = marks.find(({ file }) => file === name);
  return state === "removed" && mark !== undefined && marks.some(({ zxid }) => zxid > mark.zxid);
}

/** Whether a write has failed for a cause that the next check repairs. A halt would discard the copy in memory. */
export function isRemoval(error: StorageError | undefined, { description }: ServerConfig): boolean {
  return error?.code === "missing" && description.canInspect?.() === true;
}

/** A file beside `version-2`, such as the lock. Only the host can write it. */
export function isHostFile(name: string): boolean {
  return name.split("/")[1] !== "version-2";
}

/** Neither a snapshot, a log nor a directory, so it can be written without the tree. */
export function isSmallFile(name: string): boolean {
  return isHostFile(name) || (isRecorded(name) && !isHistoryFile(name));
}

/** For the functions that read listings. */
export function entriesFor(files: readonly Pick<InspectedFile, "file">[]): FileEntry[] {
  return files.map(({ file }) => ({ name: baseNameOf(file), size: 0 }));
}

function neededFiles(
  own: readonly InspectedFile[],
  base: { readonly file: FileName; readonly zxid: Zxid } | undefined,
  { isMember, endsLog, durable }: Needs,
): Set<FileName> {
  const entries = entriesFor(own);
  const marks = marksIn(entries).sort((a, b) => b.zxid - a.zxid);
  const needed = new Set<FileName>();
  for (const { file } of own) if (isHostFile(file) || (isMember && !isHistoryFile(file))) needed.add(file);
  // The newest mark implies the others, except for the oldest one of a standalone server.
  for (const { file } of marks) needed.delete(file);
  for (const one of [marks[0], isMember ? undefined : marks.at(-1), base]) if (one !== undefined) needed.add(one.file);
  const logs = logsIn(entries);
  for (const [i, { file, zxid }] of logs.entries()) {
    const next = logs[i + 1]?.zxid ?? Infinity;
    if (base === undefined || zxid > base.zxid || (next > base.zxid + 1 && !endsLog(base.zxid))) needed.add(file);
  }
  const marked = logForMarks(own, durable);
  if (marked !== undefined) needed.add(marked);
  return needed;
}

/** A start insists on a marked log or a later one, even if a snapshot has all its txns. Only a synced log counts. */
function logForMarks(own: readonly InspectedFile[], durable: number): FileName | undefined {
  const intact = entriesFor(own.filter(({ state }) => state === "intact"));
  const marks = marksIn(intact).filter(({ isOfLog }) => isOfLog);
  if (marks.length === 0) return undefined;
  // A log is synced before it is marked, but its txns count as durable only afterwards.
  const synced = Math.max(durable, ...marks.map(({ zxid }) => zxid));
  return logsIn(entriesFor(own)).findLast(({ zxid }) => zxid <= synced)?.file;
}

/** Whether other contents would give a restart another history, or other promises. */
function holdsHistory(file: FileName): boolean {
  return isHistoryFile(file) || [...EPOCH_FILES, LINEAGE_FILE, REWRITE_NOTE].includes(file);
}

/** The files that would change or stop a restart from the snapshot `base`, if another process had written them. */
function filesOfRestart(files: readonly InspectedFile[], base: number, { last }: Needs): Set<FileName> {
  const entries = entriesFor(files.filter(({ state }) => state !== "removed"));
  const read = [
    ...snapshotsIn(entries).filter(({ zxid }) => zxid > base),
    ...logsFrom(logsIn(entries), (base + 1) as Zxid),
    ...marksIn(entries).filter(({ zxid }) => zxid > last),
  ];
  return new Set([REWRITE_NOTE, ...read.map(({ file }) => file)]);
}
