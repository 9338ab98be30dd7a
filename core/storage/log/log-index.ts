/**
 * Where this process has logged its recent txns. A leader reads them back for a learner that lags, without a search
 * through a file of gigabytes.
 */
import type { FileName } from "../../actor.ts";
import { Deque } from "../../base/deque.ts";
import type { Zxid } from "../../base/zxid.ts";
import { formatZxid } from "../../base/zxid.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { StorageError } from "../disk/disk-runner.ts";
import type { LoggedTxn } from "./log-replay.ts";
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

  /** The stretch that has `zxid`, as it is now. */
  find(zxid: Zxid): Stretch | undefined {
    let [low, high] = [0, this.#stretches.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#stretches.at(middle)!.last < zxid) low = middle + 1;
      else high = middle;
    }
    const found = this.#stretches.at(low);
    return found !== undefined && found.first <= zxid ? { ...found } : undefined;
  }
}

/** The txns of `stretch` up to `until`, which must be durable: the bytes behind it may be half written. */
export function* readStretch(io: DiskIo, stretch: Stretch, until: Zxid): DiskJob<LoggedTxn[]> {
  const { file, first, last, start, end } = stretch;
  const reader = new TxnLogReader(first, end - start);
  reader.seek(start, end - start);
  yield* reader.readMore(io, file);
  const txns: LoggedTxn[] = [];
  while (reader.lastZxid < Math.min(last, until)) {
    const before = reader.lastZxid;
    if (reader.next() !== "entry" || reader.lastZxid <= before)
      throw new StorageError(`the entry after ${formatZxid(before)} is damaged`);
    txns.push({ zxid: reader.lastZxid, payload: reader.bytes.subarray(reader.start, reader.end) });
  }
  return txns;
}
