/**
 * After a power loss, cuts off the half-written end (the "torn tail") of the newest log. A disk stores unsynced sectors
 * in any order, so that end can have holes of zeros with intact entries after them. Those txns were never acknowledged.
 * Corrupted txns may have been, so a tail is cut only if an unwritten sector explains its first unreadable entry better
 * than a few changed bits do. An entry is an Adler-32 checksum (8 bytes), a length (4), the txn and an end byte.
 * Without `forceSync` any log can have such a tail, and its txns may have been acknowledged.
 *
 * A hole is zeros where a sector or a write begins. Where a torn tail and damage leave the same bytes, two cases count
 * as damage although nothing acknowledged is lost. In one, the unwritten sectors change the checksum as a small
 * corruption would, which is likely only if they held almost nothing but zeros, or if one sector at the end of the last entry
 * had bytes whose sum is just below the modulus of Adler-32. In the other, the beginning of an entry
 * is unwritten, and its value is a log with higher zxids that spans more than UNSYNCED_TIME_MAX.
 *
 * With `forceSync=no` a power loss can take any part of any recent log. The server cuts every log that it replays at
 * its first hole, whatever the size and age of the rest. It renames the logs behind a gap, and those without a txn, to
 * `damaged-TIME-LOG`, and reads the history again. Changed bits are still damage, and so is a gap before the first log
 * or beside a snapshot that does not load. In this mode the stored boot id stays after a clean stop. The server assumes
 * a power loss unless the stored boot id is the current one. Only appends to logs go unsynced: truncations and kept
 * files are durable in this mode too.
 */
import type { FileName, Millis } from "../../actor.ts";
import { ADLER_BASE, adler32 } from "../../base/checksums.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerDescription } from "../../config.ts";
import { LOG_CHUNK_BYTES } from "../../limits.ts";
import { TXN_HEADER_BYTES } from "../../protocol/txns.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, explain, StorageError } from "../disk/disk-runner.ts";
import { displayName } from "../disk/files.ts";
import { ENTRY_END, ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES } from "../disk/formats.ts";
import { copyLog, keptName, timeForKept } from "../disk/kept-files.ts";
import { hasIntactPayload, intactEntries, valuesEnd } from "./log-scan.ts";
import { intAt } from "../snapshot/snapshot-body.ts";
import { zxidIn } from "./txn-log-reader.ts";
import { timeIn, UNSYNCED_BYTES_MAX, UNSYNCED_TIME_MAX } from "./unsynced-bounds.ts";
import { filledEnd } from "../disk/zeros.ts";

const TORN_TAIL_CUT = "cut off the end of a transaction log that a power loss interrupted";

const SECTOR_BYTES = 512;
/** If the sum of an entry's bytes rose or fell by at most this (four bytes; two bits), it may be corruption. */
const GAINED_MAX: number = 4 * 255;
const LOST_MAX: number = 2 * 128;
/** Data within this distance of a sector counts as touching it, because numbers have leading zeros. */
const EDGE_BYTES = 8;
/** One or two non-zero bytes among this many do not count as data, because they may be the corruption. */
const DATA_BYTES = 32;

export interface TornTail {
  readonly file: FileName;
  /** Where the first unreadable entry begins, and where the zeros at the end of the file begin. */
  readonly offset: number;
  readonly end: number;
}

/** The last txn before the hole. */
interface Before {
  readonly zxid: Zxid;
  readonly time: Millis | undefined;
}

/**
 * Only reads. `offset` is where the first unreadable entry begins. Undefined if that is damage. Without `before` the
 * log was never synced, and the tail may have any size and age.
 */
export function* findTornTail(
  io: DiskIo,
  file: FileName,
  offset: number,
  before?: Before,
): DiskJob<TornTail | undefined> {
  let { bytes, endOfFile } = yield* io.bytes(io.cx.readAt(file, offset, UNSYNCED_BYTES_MAX));
  const tail = bytes.subarray(0, filledEnd(bytes));
  let end = offset + tail.length;
  for (let at = offset + bytes.length; !endOfFile && bytes.length > 0; at += bytes.length) {
    ({ bytes, endOfFile } = yield* io.bytes(io.cx.readAt(file, at, LOG_CHUNK_BYTES)));
    if (filledEnd(bytes) === 0) continue;
    if (before !== undefined) return undefined;
    end = at + filledEnd(bytes);
  }
  // The header is the first write, so a first sector that has any later byte had the whole header too.
  const hasHole = offset === 0 ? filledEnd(tail.subarray(0, SECTOR_BYTES)) === 0 : lacksSector(tail, offset);
  const isTorn = hasHole && (before === undefined || timeSpan(tail, before) <= UNSYNCED_TIME_MAX);
  return isTorn ? { file, offset, end } : undefined;
}

/** Truncates the log, after saving a copy of the tail. */
export function* cutTornTail(io: DiskIo, description: ServerDescription, { file, offset, end }: TornTail): DiskJob {
  const copy = `${keptName("damaged", yield* timeForKept(io), file)}-from-${offset}` as FileName;
  const name = displayName(file, description);
  const error = yield* attempt(
    explain(`the unfinished end of ${name} cannot be copied`, copyLog(io, file, copy, offset, end)),
  );
  if (error instanceof StorageError) {
    // Each attempt has another name, and would take more of a full disk.
    yield* io.outcome(io.cx.remove(copy));
    throw error;
  }
  yield* explain(name, io.must(io.cx.truncate(file, offset)));
  yield* explain(name, io.must(io.cx.sync(file)));
  io.cx.facts.mark?.("tornTailCut");
  io.cx.facts.log("warn", TORN_TAIL_CUT, { file: name, offset, copy: displayName(copy, description) });
}

/** Whether an unwritten sector explains the first entry of `tail`, which begins at `offset` of its file. */
function lacksSector(tail: Uint8Array, offset: number): boolean {
  const isZero = (from: number, to: number): boolean => tail.subarray(from, to).every((byte) => byte === 0);
  // The checksum is never zero.
  if (isZero(0, 8)) return true;
  if (!isZero(0, 4) || intAt(tail, 8) < 0 || hasIntactPayload(tail, 0)) return false;
  const sector = SECTOR_BYTES - (offset % SECTOR_BYTES);
  // A txn header is never zero either, so here the length is incomplete.
  if (sector < ENTRY_PREFIX_BYTES && isZero(sector, ENTRY_PREFIX_BYTES + TXN_HEADER_BYTES)) return true;
  const end = ENTRY_PREFIX_BYTES + intAt(tail, 8);
  // Only all-zero sectors can be unwritten, but a node's data can contain such sectors too.
  const zeroSectors: number[] = [];
  for (let at = sector; at <= Math.min(end, tail.length + SECTOR_BYTES); at += SECTOR_BYTES)
    if (isZero(at, Math.min(at + SECTOR_BYTES, end + 1))) zeroSectors.push(at);
  if (tail[end] === ENTRY_END) return checksumLacksSector(tail, end, zeroSectors);
  if (!isZero(Math.max(0, end - ((offset + end) % SECTOR_BYTES)), end + 1)) return false;
  // A damaged length can reach over later entries and into the padding, whose zeros prove nothing.
  const [next] = intactEntries(tail, valuesEnd(tail, 0));
  return zeroSectors.some((at) => at < (next?.offset ?? Infinity));
}

/**
 * The same, for an entry with a valid end byte but a wrong checksum. False if a small corruption explains it too.
 * What counts as small depends on where the entry's sectors of zeros meet other data:
 *
 * - on both sides: one flipped bit, or one changed byte of the checksum;
 * - on one side: also one changed byte outside them, or a sum of bytes that is unchanged or up by at most GAINED_MAX;
 * - nowhere: also a sum that is down by at most LOST_MAX, and so any two flipped bits in the txn.
 */
function checksumLacksSector(tail: Uint8Array, end: number, zeroSectors: readonly number[]): boolean {
  const sum = adler32(tail, ENTRY_PREFIX_BYTES, end);
  const stored = intAt(tail, 4) >>> 0;
  const changed = sum ^ stored;
  // The payload is intact, and the beginning of the checksum is missing.
  if ([2 ** 8, 2 ** 16, 2 ** 24].some((kept) => sum % kept === stored)) return !isOneBit(changed);
  if (zeroSectors.length === 0 || [0, 8, 16, 24].some((shift) => (changed & ~(0xff << shift)) === 0)) return false;
  // Adler-32 is the sum of the bytes, and their sum weighted by the distance from the end.
  const lost = modulo((stored & 0xffff) - (sum & 0xffff) + GAINED_MAX) - GAINED_MAX;
  const weighted = modulo((stored >>> 16) - (sum >>> 16));
  // An unwritten sector cuts through data. A value's own zeros begin and end anywhere.
  const filled = (from: number, to: number): number =>
    tail.subarray(Math.max(0, from), to).filter((byte) => byte !== 0).length;
  const cutsBefore = zeroSectors.some((at) => filled(at - EDGE_BYTES, at) > 0 && filled(at - DATA_BYTES, at) > 2);
  const cutsAfter = zeroSectors
    .map((at) => at + SECTOR_BYTES)
    .some((at) => filled(at, at + EDGE_BYTES) > 0 && filled(at, at + DATA_BYTES) > 2);
  const cutsBoth = cutsBefore && cutsAfter;
  if (!cutsBoth && lost <= (cutsBefore || cutsAfter ? 0 : LOST_MAX)) return false;
  for (let at = ENTRY_PREFIX_BYTES; lost !== 0 && Math.abs(lost) <= 255 && at < end; at++) {
    const original = tail[at]! + lost;
    if (original < 0 || original > 255 || modulo(lost * (end - at)) !== weighted) continue;
    if (isOneBit(original ^ tail[at]!)) return false;
    if (!cutsBoth && !zeroSectors.some((start) => start <= at && at < start + SECTOR_BYTES)) return false;
  }
  return true;
}

function isOneBit(bits: number): boolean {
  return (bits & (bits - 1)) === 0;
}

function modulo(n: number): number {
  return ((n % ADLER_BASE) + ADLER_BASE) % ADLER_BASE;
}

/**
 * The time between the first and the last txn in `tail`. If the beginning of an entry is lost, its node data can look
 * like entries of an earlier time. So a txn that is older than the hole is compared only with adjacent entries.
 */
function timeSpan(tail: Uint8Array, before: Before): Millis {
  const own = tail.subarray(ENTRY_PREFIX_BYTES, ENTRY_PREFIX_BYTES + intAt(tail, 8));
  // The type is the header's last field.
  const hasHeader = intAt(tail, 4) !== 0 && intAt(own, TXN_HEADER_BYTES - 4) !== 0 && zxidIn(own, 0) > before.zxid;
  const entries = [
    ...(hasHeader ? [{ offset: 0, payload: own }] : []),
    ...intactEntries(tail, Math.max(1, hasHeader ? valuesEnd(tail, 0) : 0)),
  ];
  const earliest = (hasHeader ? timeIn(own, 0) : before.time) ?? Infinity;
  let [span, adjoiningAt, adjoiningSince, since] = [0, -1, 0, Infinity];
  for (const { offset, payload } of entries) {
    if (zxidIn(payload, 0) <= before.zxid) continue;
    const time = timeIn(payload, 0);
    if (offset !== adjoiningAt) adjoiningSince = time;
    adjoiningAt = offset + payload.length + ENTRY_OVERHEAD_BYTES;
    if (time >= earliest) since = Math.min(since, time);
    span = Math.max(span, Math.abs(time - adjoiningSince), time - since);
  }
  return span;
}
