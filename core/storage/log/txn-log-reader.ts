/**
 * Splits a log file, read piece by piece, into entries (Java: FileTxnLog.FileTxnIterator). An entry is a checksum, a
 * length, the txn and an end byte. The reader distinguishes the end of the log, which a crash may have left half
 * written ("torn"), from damage. If a piece ends inside an entry, the next piece is read from that entry's start.
 */
import type { FileName } from "../../actor.ts";
import { adler32 } from "../../base/checksums.ts";
import { counterOf, epochOf, formatZxid } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import { LOG_CHUNK_BYTES } from "../../limits.ts";
import { TXN_HEADER_BYTES } from "../../protocol/txns.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import type { LogFile } from "../disk/files.ts";
import {
  ENTRY_END,
  ENTRY_OVERHEAD_BYTES,
  ENTRY_PREFIX_BYTES,
  FILE_HEADER_BYTES,
  LOG_MAGIC,
  logHeader,
} from "../disk/formats.ts";
import { hasDamagedFrame, skipZeros, valuesEnd } from "./log-scan.ts";
import { intAt } from "../snapshot/snapshot-body.ts";
import { filledEnd, firstFilled } from "../disk/zeros.ts";

/**
 * Java refuses entries longer than jute.maxbuffer and its extra, although it writes them: a closeSession lists all of
 * the session's ephemerals. Here a length is believed up to this, if checksum and end byte confirm it.
 */
const OVERSIZED_MAX: number = 256 * 1024 * 1024;
/** How far from an unreadable entry its real end is looked for. */
const FRAME_SEARCH_BYTES = 4 * 1024 * 1024;

/**
 * - `entry`: {@link TxnLogReader.start} and {@link TxnLogReader.end} bound its payload in {@link TxnLogReader.bytes};
 * - `more`: feed the bytes from {@link TxnLogReader.wantedOffset}, {@link TxnLogReader.wantedLength} of them;
 * - `end`: nothing more in this file;
 * - `damaged`: {@link TxnLogReader.damage} says what is wrong, at {@link TxnLogReader.damageOffset}.
 */
export type LogStep = "entry" | "more" | "end" | "damaged";

export class TxnLogReader {
  readonly #payloadMax: number;
  readonly #chunk: number;
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  end = 0;
  wantedOffset = 0;
  wantedLength: number;
  damage = "";
  damageOffset = 0;
  /** Ended where zeros or the end of the file begin, rather than inside an entry. */
  endedCleanly = true;
  /** The damage could be mistaken for an interrupted write. */
  isTorn = false;
  /** The damage begins with zeros in the place of an entry. */
  isHole = false;
  /** No intact entry follows the damage, but the end byte of a later entry does. */
  isFragment = false;
  /** The header was never fully written: a crash interrupted the file's creation, and it holds no entry. */
  lacksHeader = false;
  /** The file is being written, so zeros mark its current end and are not searched for entries. */
  isGrowing = false;
  entryCount = 0;

  /** Where {@link bytes} begins in the file, and where the next entry begins in {@link bytes}. */
  #base = 0;
  #at = 0;
  #endOfFile = false;
  #inHeader = true;
  /** The header is missing, and so far there has been nothing else either. */
  #isHeaderless = false;
  /** Where an unreadable entry, or zeros, begin, while an intact entry is looked for behind them. */
  #tornAt = -1;
  /** Where the unreadable entry says that it ends. */
  #claimedEnd = 0;
  /** The last non-zero byte found since {@link #tornAt}, and its offset; -1 if there is none. */
  #lastByte = 0;
  #lastByteAt = -1;
  /** Where the intact entry behind the damage begins; -1 if there is none. */
  #intactAt = -1;
  /** The unreadable entry was written completely, and its length or end byte changed later. */
  #hasDamagedFrame = false;
  #previousZxid: number;

  /** `firstZxid` is the one in the name. `payloadMax` is jute.maxbuffer and its extra. */
  constructor(firstZxid: Zxid, payloadMax: number, chunk: number = LOG_CHUNK_BYTES) {
    this.#previousZxid = firstZxid - 1;
    this.#payloadMax = payloadMax;
    this.#chunk = Math.max(chunk, FILE_HEADER_BYTES);
    this.wantedLength = this.#chunk;
  }

  /** Before the first read: begins with `length` bytes at `offset`, where the entry of `firstZxid` is. */
  seek(offset: number, length: number): void {
    this.#inHeader = false;
    this.wantedOffset = offset;
    this.wantedLength = length;
  }

  /** Bytes of the file from {@link wantedOffset} on; `endOfFile` when there are none behind them. */
  feed(bytes: Uint8Array, endOfFile: boolean): void {
    this.bytes = bytes;
    this.#base = this.wantedOffset;
    this.#at = 0;
    this.#endOfFile = endOfFile;
  }

  /** After `more`: reads and feeds the bytes that are wanted. */
  *readMore(io: DiskIo, file: FileName): DiskJob {
    const { bytes, endOfFile } = yield* io.bytes(io.cx.readAt(file, this.wantedOffset, this.wantedLength));
    this.feed(bytes, endOfFile || bytes.length < this.wantedLength);
  }

  /** After `damaged`: whether an earlier start took the damage for the log's end, and continued in `next`. */
  isContinuedBy(next: LogFile | undefined): boolean {
    return this.isTorn && next?.zxid === this.lastZxid + 1;
  }

  next(): LogStep {
    if (this.#tornAt >= 0) return this.#search();
    if (this.#isHeaderless) return this.#searchHeaderless(0);
    if (this.#inHeader) {
      const step = this.#readHeader();
      if (step !== undefined) return step;
    }
    const { bytes } = this;
    const at = this.#at;
    const available = bytes.length - at;
    if (available < ENTRY_PREFIX_BYTES) return this.#short(ENTRY_PREFIX_BYTES);
    const length = intAt(bytes, at + 8);
    if (length === 0) {
      // All zeros are padding, or a page that the disk has lost. A checksum without a payload is neither.
      const isPadding = intAt(bytes, at) === 0 && intAt(bytes, at + 4) === 0;
      return isPadding && this.isGrowing ? this.#finish(true) : this.#torn(isPadding);
    }
    const isOversized = length > this.#payloadMax;
    if (length < 0 || length > OVERSIZED_MAX) return this.#oversized(at, length);
    if (available < length + ENTRY_OVERHEAD_BYTES) {
      if (isOversized && this.#endOfFile) return this.#oversized(at, length);
      return this.#short(length + ENTRY_OVERHEAD_BYTES);
    }
    const start = at + ENTRY_PREFIX_BYTES;
    const end = start + length;
    if (bytes[end] !== ENTRY_END) return isOversized ? this.#oversized(at, length) : this.#torn();
    if (intAt(bytes, at) !== 0 || intAt(bytes, at + 4) >>> 0 !== adler32(bytes, start, end)) {
      return this.#damaged(at, "the checksum of an entry does not match its contents");
    }
    this.start = start;
    this.end = end;
    this.#at = end + 1;
    this.entryCount++;
    this.#previousZxid = zxidIn(bytes, start);
    return "entry";
  }

  /** After `end`: goes back to where the last entry ended, to find what has been appended since. */
  resume(): void {
    const offset = this.#tornAt >= 0 ? this.#tornAt : this.#base + this.#at;
    this.#tornAt = -1;
    this.#inHeader = offset < FILE_HEADER_BYTES;
    this.wantedOffset = this.#inHeader ? 0 : offset;
    this.wantedLength = this.#chunk;
    this.endedCleanly = true;
    this.lacksHeader = false;
  }

  /** After `damaged`: forgets the damage, and wants the bytes from its place on again. */
  rereadDamage(): void {
    this.wantedOffset = this.damageOffset;
    this.wantedLength = this.#chunk;
    this.#inHeader = this.damageOffset === 0;
    this.#isHeaderless = false;
    this.#tornAt = this.#intactAt = -1;
    this.damage = "";
    this.isTorn = this.isHole = this.isFragment = false;
  }

  /** After `damaged`: goes on at the intact entry behind the damage. False if none was found. */
  skipDamage(): boolean {
    if (this.#intactAt < 0) return false;
    this.#at = this.#intactAt - this.#base;
    this.#tornAt = this.#intactAt = -1;
    this.damage = "";
    this.isTorn = this.isHole = false;
    return true;
  }

  /** Where the entry last returned begins in the file. */
  get entryOffset(): number {
    return this.#base + this.start - ENTRY_PREFIX_BYTES;
  }

  /** Where that entry ends in the file. */
  get entryEnd(): number {
    return this.#base + this.end + 1;
  }

  /** The zxid of the last entry, or the one before the first. */
  get lastZxid(): Zxid {
    return this.#previousZxid as Zxid;
  }

  #readHeader(): LogStep | undefined {
    const { bytes } = this;
    if (bytes.length === 0 && !this.#endOfFile) return "more";
    this.#inHeader = false;
    if (bytes.length === 0) {
      this.lacksHeader = true;
      return this.#finish(true);
    }
    const begun = this.#headerBytes();
    if (begun < FILE_HEADER_BYTES && firstFilled(bytes, begun) === bytes.length) return this.#searchHeaderless(begun);
    if (bytes.length < FILE_HEADER_BYTES) return this.#damaged(0, "the file ends inside its header");
    if (intAt(bytes, 0) !== LOG_MAGIC)
      return this.#damaged(0, "this is not a transaction log: it does not begin with ZKLG");
    this.#at = FILE_HEADER_BYTES;
    return undefined;
  }

  /** How much of the header is there. */
  #headerBytes(): number {
    const header = logHeader();
    let same = 0;
    while (same < FILE_HEADER_BYTES && this.bytes[same] === header[same]) same++;
    return same;
  }

  /**
   * The header reaches the disk with the first entries, so a crash may leave a prefix of it, followed by zeros to the
   * end of the file. Any other content shows that the header was complete once, and is damaged.
   */
  #searchHeaderless(from: number): LogStep {
    const { bytes } = this;
    this.#isHeaderless = true;
    const filled = firstFilled(bytes, from);
    if (filled < bytes.length) {
      return this.#damaged(
        -this.#base,
        `its beginning is lost, and what follows at offset ${this.#base + filled} is not`,
      );
    }
    if (!this.#endOfFile && !this.isGrowing) {
      this.wantedOffset = this.#base + bytes.length;
      return "more";
    }
    this.#isHeaderless = false;
    this.lacksHeader = true;
    return this.#finish(false);
  }

  /** The bytes end before the entry does. */
  #short(needed: number): LogStep {
    if (this.#endOfFile) return this.#at === this.bytes.length ? this.#finish(true) : this.#torn();
    this.wantedOffset = this.#base + this.#at;
    this.wantedLength = Math.max(this.#chunk, needed);
    return "more";
  }

  /**
   * The entry here is incomplete. That is how a log ends after a crash, and such an entry was never acknowledged. But
   * an intact entry behind it, or the end of one, shows that it was complete once and damaged later. Treating that as
   * the end would silently lose everything from here on.
   */
  #torn(isPadding: boolean = false): LogStep {
    const { bytes } = this;
    const at = this.#at;
    // A length that has shrunk shows only at the entry's real end, which may be in the next piece.
    const longest = Math.min(this.#payloadMax, FRAME_SEARCH_BYTES) + ENTRY_OVERHEAD_BYTES;
    if (!isPadding && !this.#endOfFile && bytes.length - at < longest) return this.#short(longest);
    this.#hasDamagedFrame = hasDamagedFrame(bytes, at);
    this.isHole = isPadding;
    this.#tornAt = this.#base + at;
    this.#claimedEnd = this.#tornAt + ENTRY_PREFIX_BYTES + intAt(bytes, at + 8);
    this.#lastByteAt = -1;
    const isOwnHeader = !this.#hasDamagedFrame && zxidIn(bytes, at + ENTRY_PREFIX_BYTES) > this.#previousZxid;
    return this.#search(Math.max(at + 1, isOwnHeader ? valuesEnd(bytes, at) : 0));
  }

  /** Looks for an intact entry from `from` to the end of the file. */
  #search(from: number = this.#at): LogStep {
    const { bytes } = this;
    const filled = filledEnd(bytes, this.#at);
    if (filled > this.#at) [this.#lastByte, this.#lastByteAt] = [bytes[filled - 1]!, this.#base + filled - 1];
    const undecided = bytes.length - ENTRY_PREFIX_BYTES - TXN_HEADER_BYTES;
    for (let at = from; at < Math.min(undecided, filled); at++) {
      at = skipZeros(bytes, at);
      if (at >= undecided || intAt(bytes, at) !== 0) continue;
      const length = intAt(bytes, at + 8);
      const start = at + ENTRY_PREFIX_BYTES;
      if (length < TXN_HEADER_BYTES || length > this.#payloadMax || !this.#followsTorn(zxidIn(bytes, start), at))
        continue;
      const end = start + length;
      if (end >= bytes.length) {
        if (!this.#endOfFile) return this.#searchFrom(at, length + ENTRY_OVERHEAD_BYTES);
        continue;
      }
      if (bytes[end] !== ENTRY_END || intAt(bytes, at + 4) >>> 0 !== adler32(bytes, start, end)) continue;
      this.#intactAt = this.#base + at;
      return this.#notTheEnd(
        `an entry is unreadable, but an intact one (zxid ${formatZxid(zxidIn(bytes, start))}) follows at offset ${this.#intactAt}`,
      );
    }
    if (!this.#endOfFile)
      return this.#searchFrom(Math.max(from, undecided), ENTRY_OVERHEAD_BYTES + TXN_HEADER_BYTES + 1);
    if (this.#hasDamagedFrame) return this.#notTheEnd("the length or the end byte of the last entry has changed");
    if (this.#lastByte !== ENTRY_END || this.#lastByteAt < this.#claimedEnd) return this.#finish(this.#lastByteAt < 0);
    this.isFragment = true;
    return this.#notTheEnd(`an entry is unreadable, but the log goes on to offset ${this.#lastByteAt + 1}`);
  }

  #notTheEnd(damage: string): LogStep {
    this.isTorn = true;
    return this.#damaged(this.#tornAt - this.#base, damage);
  }

  #searchFrom(at: number, needed: number): LogStep {
    this.wantedOffset = this.#base + at;
    this.wantedLength = Math.max(this.#chunk, needed);
    return "more";
  }

  /**
   * Whether an entry at `at` with this zxid can follow the unreadable ones: at least one zxid is missing before it, and
   * no more than there is room for. Across epochs, the number missing from the earlier epoch is unknown.
   */
  #followsTorn(zxid: Zxid, at: number): boolean {
    const previous = this.#previousZxid as Zxid;
    const isSameEpoch = epochOf(zxid) === epochOf(previous);
    const missing = isSameEpoch ? zxid - previous - 1 : counterOf(zxid) - 1;
    const room = (this.#base + at - this.#tornAt) / (ENTRY_OVERHEAD_BYTES + TXN_HEADER_BYTES);
    return zxid > previous && missing >= (isSameEpoch ? 1 : 0) && missing <= room;
  }

  #oversized(at: number, length: number): LogStep {
    return this.#damaged(at, `an entry claims a length of ${length} bytes, and ${this.#payloadMax} is the most`);
  }

  #finish(cleanly: boolean): LogStep {
    this.endedCleanly = cleanly;
    return "end";
  }

  #damaged(at: number, damage: string): LogStep {
    this.damage = damage;
    this.damageOffset = this.#base + at;
    return "damaged";
  }
}

/** The zxid of a serialised txn, which follows clientId (long) and cxid (int). */
export function zxidIn(payload: Uint8Array, start: number): Zxid {
  return (intAt(payload, start + 12) * 0x1_0000_0000 + (intAt(payload, start + 16) >>> 0)) as Zxid;
}
