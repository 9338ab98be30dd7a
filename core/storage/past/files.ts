/**
 * Reads a server's snapshots and logs for a look at its past. Unlike recovery, it goes on behind damage and gaps, and
 * tells its caller where they are. The server may be running. Nothing here writes.
 */
import type { FileName, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf, epochOf, formatZxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { Reader } from "../../jute/reader.ts";
import { SNAPSHOT_CHUNK_BYTES } from "../../limits.ts";
import type { TxnEntry } from "../../protocol/txns.ts";
import { readTxnEntry } from "../../protocol/txns.ts";
import { StorageError } from "../disk/disk-runner.ts";
import { emptyTree } from "../snapshot/empty-tree.ts";
import type { SnapshotFile } from "../disk/files.ts";
import { firstLogFrom, snapshotAfter } from "../disk/files.ts";
import type { Spans } from "../member/lineage.ts";
import { hasTxnsBetween } from "../member/lineage.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import type { LiveLog } from "../log/live-log.ts";
import { nextConfirmed } from "../log/live-log.ts";
import { longAt } from "../snapshot/snapshot-body.ts";
import type { LoadedSnapshot } from "../snapshot/snapshot-loading.ts";
import { SnapshotReader } from "../snapshot/snapshot-reader.ts";
import { TxnLogReader, zxidIn } from "../log/txn-log-reader.ts";

export interface PastFiles extends HistoryFiles {
  readonly config: ServerConfig;
  /** The lineage. Apache's servers record none. */
  readonly spans: Spans;
  /** Returns fewer bytes than `length` only at the end of the file. */
  read(file: FileName, offset: number, length: number): Uint8Array;
  /** As in {@link LiveLog}. Absent for files that no server writes. */
  awaitWrite?(file: FileName, waits: number): boolean;
  /** May be called several times for the same damage. */
  onDamage(file: FileName, damage: string): void;
}

/** A txn, by its zxid and its leader's wall clock. */
export interface Moment {
  readonly zxid: Zxid;
  readonly time: Millis;
}

/** A point of the history, as an operator names it. */
export type Target = { readonly zxid: Zxid } | { readonly time: Millis };

/** Below 0 if the txn is earlier than the target. Without a target, 0. */
export function compareWith({ zxid, time }: Moment, target: Target | undefined): number {
  return target === undefined ? 0 : "zxid" in target ? zxid - target.zxid : time - target.time;
}

export interface Logged extends Moment {
  /** It begins its file, or follows damage. */
  readonly isFirst: boolean;
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** After the session, the cxid and the zxid. */
const TIME_OFFSET = 20;

/** The txns from `from` on, in order. It may begin earlier. */
export function* loggedFrom(files: PastFiles, from: number): Generator<Logged> {
  const { juteMaxBuffer, juteMaxBufferExtra } = files.config;
  let last = -1;
  let index = firstLogFrom(files.logs, from as Zxid);
  for (let log = files.logs[index]; log !== undefined; log = files.logs[++index]) {
    const reader = new TxnLogReader(log.zxid, juteMaxBuffer + juteMaxBufferExtra);
    let isFirst = true;
    const live: LiveLog = {
      read: (offset, length) => files.read(log.file, offset, length),
      awaitWrite: (waits) => files.awaitWrite?.(log.file, waits) ?? false,
    };
    for (let step = nextConfirmed(reader, live); step !== "end"; step = nextConfirmed(reader, live)) {
      if (step === "entry") {
        const { bytes, start, end } = reader;
        const zxid = zxidIn(bytes, start);
        if (zxid <= last) continue;
        yield { zxid, time: longAt(bytes, start + TIME_OFFSET), isFirst, bytes, start, end };
        last = zxid;
        isFirst = false;
        continue;
      }
      files.onDamage(log.file, `at offset ${reader.damageOffset}: ${reader.damage}`);
      isFirst = true;
      if (!reader.skipDamage()) break;
    }
  }
}

const READER = new Reader(new Uint8Array(0));

export function decode({ zxid, bytes, start, end }: Logged): TxnEntry {
  const entry = readTxnEntry(READER.reset(bytes, start, end));
  if (entry === undefined) throw new StorageError(`the transaction ${formatZxid(zxid)} is of an unknown kind`);
  return entry;
}

/**
 * Whether `next` directly follows the txn or snapshot `last`. The zxids leave that open where an epoch begins, and where
 * Apache's leader has skipped one for a malformed request. Only a digest can then show a missing txn.
 */
export function follows({ snapshots, spans, config }: PastFiles, last: Zxid, next: Logged): "yes" | "likely" | "no" {
  const { zxid, isFirst } = next;
  if (zxid === last + 1) return "yes";
  // A server that got a leader's snapshot has not logged the txns before it.
  for (let name = snapshotAfter(snapshots, last); name < zxid; name = snapshotAfter(snapshots, name))
    if (counterOf(name as Zxid) > 0) return "no";
  if (hasTxnsBetween(spans, last, zxid, config.ensemble?.initialCounter ?? 0)) return "no";
  return (epochOf(zxid) === epochOf(last) ? !isFirst : counterOf(zxid) === 1) ? "likely" : "no";
}

/** Undefined if it is damaged or incomplete. */
export function load(files: PastFiles, { file, compression }: SnapshotFile): LoadedSnapshot | undefined {
  const { config } = files;
  const tree = emptyTree({ ...config, digestEnabled: true });
  const reader = new SnapshotReader(tree, compression, config.juteMaxBuffer + config.juteMaxBufferExtra);
  for (let offset = 0; ; offset += SNAPSHOT_CHUNK_BYTES) {
    const bytes = files.read(file, offset, SNAPSHOT_CHUNK_BYTES);
    const step = reader.feed(bytes, bytes.length < SNAPSHOT_CHUNK_BYTES);
    if (step === "loaded") return { kind: "loaded", tree, reader };
    if (step !== "failed") continue;
    files.onDamage(file, reader.failure);
    return undefined;
  }
}
