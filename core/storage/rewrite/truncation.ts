/**
 * Plans a TRUNC: which files to take out and where to cut, so that nothing after a zxid remains (Java:
 * FileTxnLog.truncate, ZKDatabase.truncateLog). history-rewrite.ts carries the plan out.
 *
 * - The cut is before the first record beyond the zxid. Java cuts after the first at or beyond it (ZOOKEEPER-2832).
 * - Snapshots that hold effects of later txns go too; Java loads them again (ZOOKEEPER-1549). A snapshot is fuzzy,
 *   so both its name and the last txn applied while it was written are checked.
 * - The files that will remain are checked first: a snapshot must load, and the logs must reach the zxid without a gap.
 * - Zxids cannot show a gap at the end of an epoch, but a newer snapshot named after a txn that the logs lack does. A
 *   crash during SNAP leaves such a gap, and so does Java's SNAP. If another process has removed files, only the
 *   lineage may show the gap.
 */
import type { DiskError, FileName, Millis } from "../../actor.ts";
import { epochOf, formatZxid, nextZxid } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { invariant } from "../../invariant.ts";
import { Reader } from "../../jute/reader.ts";
import type { Bugs } from "../../mutants.ts";
import { readTxnEntry } from "../../protocol/txns.ts";
import { DamageError } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { explain, StorageError } from "../disk/disk-runner.ts";
import { displayName, logsFrom } from "../disk/files.ts";
import type { SnapshotFile } from "../disk/files.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { listHistory } from "../disk/listing.ts";
import { loadSnapshot } from "../snapshot/snapshot-loading.ts";
import { TxnLogReader } from "../log/txn-log-reader.ts";
import type { Spans } from "../member/lineage.ts";
import { hasTxnsBetween, lastTxnUpTo } from "../member/lineage.ts";

/** The snapshots and logs that leave the history, and the logs to shorten. */
export interface RewritePlan extends HistoryFiles {
  readonly cuts: readonly Cut[];
  /** The last txn that stays, if it is to be marked. */
  readonly last?: Zxid;
}

export interface Cut {
  readonly file: FileName;
  readonly length: number;
  /** The first txn that is cut off, and where the last one ends. */
  readonly first: Zxid;
  readonly end: number;
}

/** Only reads. Throws if the history up to `zxid` would not remain whole. */
export function planTruncation(
  io: DiskIo,
  config: ServerConfig,
  zxid: Zxid,
  bugs: Bugs,
  spans: Spans = [],
): DiskJob<RewritePlan> {
  return explain(`the history cannot be truncated to ${formatZxid(zxid)}`, plan(io, config, zxid, bugs, spans));
}

function* plan(io: DiskIo, config: ServerConfig, zxid: Zxid, bugs: Bugs, spans: Spans): DiskJob<RewritePlan> {
  const { snapshots, logs } = yield* listHistory(io);
  const removed = snapshots.filter((snapshot) => snapshot.zxid > zxid);
  let readError: DiskError | undefined;
  for (const snapshot of snapshots.slice(removed.length)) {
    const loaded = yield* loadSnapshot(io, snapshot, { ...config, digestEnabled: false });
    if (loaded.kind === "broken") readError ??= loaded.error.code;
    if (loaded.kind !== "loaded") continue;
    // A snapshot that does not record its last txn may hold anything.
    if ((loaded.reader.writtenUntil ?? Infinity) > zxid) removed.push(snapshot);
    else
      return { snapshots: removed, ...(yield* planLogs(io, config, snapshot, { snapshots, logs }, zxid, bugs, spans)) };
  }
  throw new StorageError(`there is no snapshot from before ${formatZxid(zxid)} to restore`, readError);
}

function* planLogs(
  io: DiskIo,
  config: ServerConfig,
  base: SnapshotFile,
  { snapshots, logs }: HistoryFiles,
  zxid: Zxid,
  bugs: Bugs,
  spans: Spans,
): DiskJob<Omit<RewritePlan, "snapshots">> {
  invariant(base.zxid <= zxid, "the remaining snapshot is not newer than the cut");
  const kept = logsFrom(logs, base.zxid).filter((log) => log.zxid <= zxid);
  const cuts: Cut[] = [];
  const unlogged = new Set(snapshots.map((newer) => newer.zxid).filter((name) => name > base.zxid && name <= zxid));
  const initialCounter = config.ensemble?.initialCounter ?? 0;
  let last = base.zxid;
  let lastOffset = 0;
  let isLogged = false;
  for (const [index, { file, zxid: first }] of kept.entries()) {
    const name = displayName(file, config.description);
    const reader = new TxnLogReader(first, config.juteMaxBuffer + config.juteMaxBufferExtra);
    for (let step = reader.next(); step !== "end"; step = reader.next()) {
      const entry = reader.lastZxid;
      if (step === "more") yield* explain(name, reader.readMore(io, file));
      else if (step === "damaged") {
        // Damage behind everything that stays is cut too: it could stop a start once the later files are gone.
        if (entry >= zxid) cuts.push({ file, length: reader.damageOffset, first: nextZxid(entry), end: Infinity });
        else if (!reader.isContinuedBy(kept[index + 1])) {
          throw new StorageError(`${name} is damaged at offset ${reader.damageOffset}: ${reader.damage}`);
        }
        break;
      } else if (entry > zxid) {
        const length = bugs.truncateKeepsNext && !isLogged ? reader.entryEnd : reader.entryOffset;
        const end = yield* explain(name, endOfEntries(io, file, reader));
        cuts.push({ file, length: bugs.truncateCutsTooMuch ? lastOffset : length, first: entry, end });
        break;
      } else if (
        entry > last + 1 &&
        (epochOf(entry) === epochOf(last) || hasTxnsBetween(spans, last, entry, initialCounter))
      ) {
        throw new StorageError(`in the log ${formatZxid(entry)} comes after ${formatZxid(last)}`);
      } else {
        unlogged.delete(entry);
        if (entry > last) last = entry;
        if (entry === zxid) isLogged = true;
        lastOffset = reader.entryOffset;
      }
    }
  }
  // No txn has the first zxid of an epoch: truncating to it keeps all earlier epochs.
  if (last < lastTxnUpTo(spans, zxid, initialCounter)) {
    throw new StorageError(`there is no ${formatZxid(zxid)} here to go back to, ${formatZxid(last)} is the last`);
  }
  const [missing] = unlogged;
  // A DamageError, so that a member that finds such a TRUNC unfinished at startup asks its leader for a snapshot.
  if (missing !== undefined) throw new DamageError(`the logs may lack txns of the snapshot at ${formatZxid(missing)}`);
  const later = logs.filter((log) => log.zxid > zxid);
  return { last, cuts, logs: bugs.truncateKeepsNext && !isLogged && cuts.length === 0 ? later.slice(1) : later };
}

export function timeOfEntry({ bytes, start, end }: TxnLogReader): Millis | undefined {
  return readTxnEntry(new Reader(bytes, start, end))?.header.time;
}

/** Where the preallocated zeros begin. Infinity if damage hides that. */
function* endOfEntries(io: DiskIo, file: FileName, reader: TxnLogReader): DiskJob<number> {
  let end = reader.entryEnd;
  for (let step = reader.next(); step !== "end"; step = reader.next()) {
    if (step === "damaged") return Infinity;
    if (step === "more") yield* reader.readMore(io, file);
    else end = reader.entryEnd;
  }
  return end;
}
