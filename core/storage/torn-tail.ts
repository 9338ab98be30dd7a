/**
 * After a power loss, cuts off the end of the newest log if it was being written. A disk stores unsynced sectors in any
 * order, so that end can have holes of zeros with intact entries behind them. docs/repair.md states the rule and its limit.
 */
import type { FileName, Millis } from "../actor.ts";
import { adler32 } from "../base/checksums.ts";
import type { ServerDescription } from "../config.ts";
import { Reader } from "../jute/reader.ts";
import { asideName } from "./damage.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { attempt, explain, StorageError } from "./disk-runner.ts";
import { LOG_DIRECTORY, displayName, temporaryNameOf } from "./files.ts";
import { ENTRY_END, ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES } from "./formats.ts";
import { intactEntries } from "./log-scan.ts";
import { replaceFile } from "./small-file.ts";
import { intAt } from "./snapshot-body.ts";
import type { TxnLogReader } from "./txn-log-reader.ts";

export const TORN_TAIL_CUT = "cut off the end of a transaction log that a power loss interrupted";

const SECTOR_BYTES = 512;
/** More than this, or txns further apart, cannot all have been waiting for a sync. */
const UNSYNCED_BYTES_MAX: number = 16 * 1024 * 1024;
const UNSYNCED_TIME_MAX: Millis = 5000;
/** Of the time in a txn header: after the session, the cxid and the zxid. */
const TIME_OFFSET = 20;

export interface TornTail {
  readonly file: FileName;
  /** Where the first unreadable entry begins. */
  readonly offset: number;
  /** From there to the last byte that is not zero. */
  readonly bytes: Uint8Array;
}

/** Only reads. Undefined if what `reader` has stopped at is damage. */
export function* findTornTail(io: DiskIo, file: FileName, reader: TxnLogReader): DiskJob<TornTail | undefined> {
  const offset = reader.damageOffset;
  const { bytes } = yield* io.bytes(io.cx.readAt(file, offset, 2 * UNSYNCED_BYTES_MAX));
  let length = bytes.length;
  while (length > 0 && bytes[length - 1] === 0) length--;
  const tail = bytes.subarray(0, length);
  if (length > UNSYNCED_BYTES_MAX || !lacksSector(tail, offset) || timeSpan(tail) > UNSYNCED_TIME_MAX) return undefined;
  return { file, offset, bytes: tail };
}

/** Keeps a copy first. */
export function* cutTornTail(io: DiskIo, description: ServerDescription, { file, offset, bytes }: TornTail): DiskJob {
  const copy = `${asideName(file, io.cx.wall)}-from-${offset}` as FileName;
  const name = displayName(file, description);
  const error = yield* attempt(explain(`the unfinished end of ${name} cannot be copied`, replaceFile(io, copy, bytes)));
  if (error instanceof StorageError) {
    // Each attempt has another name, and would take more of a full disk.
    yield* io.outcome(io.cx.remove(temporaryNameOf(copy)));
    throw error;
  }
  yield* explain(name, io.must(io.cx.syncDirectory(LOG_DIRECTORY)));
  yield* explain(name, io.must(io.cx.truncate(file, offset)));
  yield* explain(name, io.must(io.cx.sync(file)));
  io.cx.facts.log("warn", TORN_TAIL_CUT, { file: name, offset, copy: displayName(copy, description) });
}

/** Whether an unwritten sector explains the first entry of `tail`, which begins at `offset` of its file. */
function lacksSector(tail: Uint8Array, offset: number): boolean {
  const isZero = (from: number, to: number): boolean => tail.subarray(from, to).every((byte) => byte === 0);
  if (offset === 0) return tail[0] === 0;
  // The checksum is never zero.
  if (isZero(0, 8)) return true;
  const length = intAt(tail, 8);
  if (!isZero(0, 4) || length < 0) return false;
  const end = length + ENTRY_OVERHEAD_BYTES;
  // Where the payload is intact, only the beginning of the checksum can be missing. One missing bit is a flipped bit.
  if (tail[end - 1] === ENTRY_END) {
    const sum = adler32(tail, ENTRY_PREFIX_BYTES, end - 1);
    const stored = intAt(tail, 4) >>> 0;
    const missing = sum ^ stored;
    if ([2 ** 8, 2 ** 16, 2 ** 24].some((kept) => sum % kept === stored)) return (missing & (missing - 1)) !== 0;
  }
  // A damaged length can reach over later entries and into the padding, whose zeros prove nothing.
  const [next] = intactEntries(tail);
  const limit = Math.min(end, next?.offset ?? tail.length);
  for (let at = SECTOR_BYTES - (offset % SECTOR_BYTES); at < limit; at += SECTOR_BYTES) {
    if (isZero(at, Math.min(at + SECTOR_BYTES, limit))) return true;
  }
  return false;
}

function timeSpan(tail: Uint8Array): Millis {
  let [first, last] = [Infinity, -Infinity];
  for (const { payload } of intactEntries(tail)) {
    const time = new Reader(payload, TIME_OFFSET).long();
    [first, last] = [Math.min(first, time), Math.max(last, time)];
  }
  return last - first;
}
