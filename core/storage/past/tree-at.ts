/** Finds the tree as it was at a zxid or a time. Only {@link unprovenTree} returns a tree that the files do not prove. */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf } from "../../base/zxid.ts";
import type { Logged, PastFiles } from "./files.ts";
import { follows, loggedFrom } from "./files.ts";
import { PastTree } from "./replay.ts";

const STEP_GROWTH = 1.25;

/** The tree after the txn `zxid`. `from`: the snapshot must not be newer. */
export function treeAt(files: PastFiles, zxid: Zxid, from: Zxid = zxid): PastTree | undefined {
  for (const past of basesFor(files, from)) {
    if (past.provenAt === zxid && from === zxid) return Object.assign(past, { zxid, isExact: true });
    if (past.zxid > zxid) continue;
    for (const logged of past.zxid === zxid ? [] : loggedFrom(files, past.zxid + 1)) {
      if (logged.zxid > zxid) break;
      if (logged.zxid > past.zxid) past.apply(logged);
      if (logged.zxid === zxid) break;
    }
    if (past.zxid === zxid && past.isExact) return past;
    // The logs lack that txn, so an older snapshot does not help.
    if (past.zxid < zxid && past.provenAt === undefined && past.fuzzyEnd <= past.zxid) return undefined;
  }
  return undefined;
}

/**
 * The newest snapshot comes first. An older one helps where the newer one is fuzzy or damaged. Each costs a replay of all
 * later logs, so beyond the newest few, the steps back to the oldest one grow.
 */
function* basesFor(files: PastFiles, zxid: Zxid): Generator<PastTree> {
  const older = files.snapshots.filter((snapshot) => snapshot.zxid <= zxid);
  // The snapshot at the start of an epoch has the tree of the last txn before it.
  const next = files.snapshots.findLast((snapshot) => snapshot.zxid > zxid);
  const candidates = next !== undefined && counterOf(next.zxid) === 0 ? [...older, next] : older;
  let due = 0;
  for (const [index, snapshot] of candidates.entries()) {
    const past = index >= due ? PastTree.of(files, snapshot) : undefined;
    if (past === undefined) continue;
    due = Math.min(Math.floor(index * STEP_GROWTH), older.length - 1);
    yield past;
  }
  const [first] = files.logs;
  if (first !== undefined && counterOf(first.zxid) === 1) yield PastTree.empty(files);
}

/** The tree to which the txn `zxid` was applied. */
export function treeBefore(files: PastFiles, zxid: Zxid): PastTree | undefined {
  let last = files.snapshots.find((snapshot) => snapshot.zxid < zxid)?.zxid;
  let txn: Logged | undefined;
  const earlierLog = files.logs.findLast((log) => log.zxid < zxid);
  for (txn of loggedFrom(files, earlierLog?.zxid ?? zxid)) {
    if (txn.zxid >= zxid) break;
    last = Math.max(last ?? 0, txn.zxid) as Zxid;
  }
  if (txn?.zxid !== zxid) return undefined;
  if (last === undefined || follows(files, last, txn) !== "likely")
    return counterOf(zxid) > 1 || last === zxid - 1 ? treeAt(files, (zxid - 1) as Zxid) : undefined;
  // If txns were missing between the two, the digest of the later one would not match.
  return treeAt(files, zxid, last) && treeAt(files, last);
}

/** The first txn with a later time. A leader's clock may step back, so txns behind it may have earlier times again. */
function firstAfter(files: PastFiles, time: Millis): { readonly zxid: Zxid; readonly isFirst: boolean } | undefined {
  let last: Zxid | undefined;
  for (const logged of loggedFrom(files, 0)) {
    // A txn that the logs lack may be later than `time` too.
    if (logged.time > time)
      return { zxid: logged.zxid, isFirst: last === undefined || follows(files, last, logged) === "no" };
    last = logged.zxid;
  }
  return undefined;
}

/** The tree at a time, which must lie between two txns of the logs. */
export function treeAtTime(files: PastFiles, time: Millis): PastTree | undefined {
  const next = firstAfter(files, time);
  return next === undefined || next.isFirst ? undefined : treeBefore(files, next.zxid);
}

/** The tree after the last txn of the files. That txn may not be committed. */
export function newestTree(files: PastFiles): PastTree | undefined {
  for (const past of basesFor(files, Infinity as Zxid)) {
    for (const logged of loggedFrom(files, past.zxid + 1)) if (logged.zxid > past.zxid) past.apply(logged);
    if (past.isExact) return past;
    if (past.time === undefined && past.provenAt !== undefined)
      return Object.assign(past, { zxid: past.provenAt, isExact: true });
  }
  return undefined;
}

/** The newest snapshot that loads, with every later txn that can be read. The ensemble may never have had this tree. */
export function unprovenTree(files: PastFiles): PastTree | undefined {
  const [past] = basesFor(files, Infinity as Zxid);
  if (past === undefined) return undefined;
  for (const logged of loggedFrom(files, past.zxid + 1)) if (logged.zxid > past.zxid) past.apply(logged);
  return past;
}
