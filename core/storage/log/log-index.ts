/**
 * Where this process has logged its recent txns. A leader reads them back for a learner that lags, without a search
 * through a file of gigabytes.
 */
import type { FileName } from "../../actor.ts";
import { Deque } from "../../base/deque.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { TxnLogReader } from "./txn-log-reader.ts";

/** With stretches of 1 MiB that is 64 GiB, far more than a leader logs within `syncLimit`. */
const STRETCHES_MAX = 65_536;

/** Consecutive entries of one file, in `[start, end)`. */
export interface Stretch {
  readonly file: FileName;
  readonly first: Zxid;
  last: Zxid;
  readonly start: number;
  end: number;
}

export class LogIndex {
  readonly #stretchBytes: number;
  /** In zxid order. */
  readonly #stretches = new Deque<Stretch>();
  #newest: Stretch | undefined;

  constructor(stretchBytes: number) {
    this.#stretchBytes = stretchBytes;
  }

  /** The entries from `first` to `last` were appended to `file`, which now ends at `end`. */
  add(file: FileName, first: Zxid, last: Zxid, length: number, end: number): void {
    const newest = this.#newest;
    if (newest?.file === file && newest.end - newest.start < this.#stretchBytes) {
      newest.last = last;
      newest.end = end;
      return;
    }
    if (this.#stretches.length === STRETCHES_MAX) this.#stretches.shift();
    this.#stretches.push((this.#newest = { file, first, last, start: end - length, end }));
  }

  clear(): void {
    this.#stretches.clear();
    this.#newest = undefined;
  }

  /** The stretch that has `zxid`, as it is now, joined with those behind it in the same file: `count` at most. */
  find(zxid: Zxid, count: number): Stretch | undefined {
    let [low, high] = [0, this.#stretches.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#stretches.at(middle)!.last < zxid) low = middle + 1;
      else high = middle;
    }
    const found = this.#stretches.at(low);
    if (found === undefined || found.first > zxid) return undefined;
    while (high + 1 < low + count && this.#stretches.at(high + 1)?.file === found.file) high++;
    const { last, end } = this.#stretches.at(high)!;
    return { ...found, last, end };
  }
}

/** The txns of a stretch that was read. Each is checked when it is asked for, so a long stretch stalls no event. */
export class ReadStretch {
  readonly #reader: TxnLogReader;
  /** The last txn that may be asked for. */
  readonly last: Zxid;

  private constructor(reader: TxnLogReader, last: Zxid) {
    this.#reader = reader;
    this.last = last;
  }

  /** `until` must be durable: the bytes behind it may be half written. */
  static *read(io: DiskIo, { file, first, last, start, end }: Stretch, until: Zxid): DiskJob<ReadStretch> {
    const reader = new TxnLogReader(first, end - start);
    reader.seek(start, end - start);
    yield* reader.readMore(io, file);
    return new ReadStretch(reader, Math.min(last, until) as Zxid);
  }

  /** Frees the bytes now. The garbage collector would let several stretches pile up. */
  free(): void {
    const { buffer, length } = this.#reader.bytes;
    // A short read may share its buffer.
    if (length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0);
  }

  /** Ask in zxid order. Undefined if that txn is missing, or if it or an earlier one is damaged. */
  payloadOf(zxid: Zxid): Uint8Array | undefined {
    const reader = this.#reader;
    while (reader.lastZxid < zxid) {
      const before = reader.lastZxid;
      if (reader.next() !== "entry" || reader.lastZxid <= before) return undefined;
    }
    return reader.lastZxid === zxid ? reader.bytes.subarray(reader.start, reader.end) : undefined;
  }
}
