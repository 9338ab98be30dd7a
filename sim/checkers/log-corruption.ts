/**
 * A server starts with its whole log, or reports the corruption and does not start (D9, ZOOKEEPER-3231). The violation
 * is unnoticed corruption. A torn tail is not corruption: the last, unacknowledged write may be partial.
 */
import { adler32 } from "../../core/base/checksums.ts";
import { ENTRY_END, ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES } from "../../core/storage/disk/formats.ts";
import { intAt } from "../../core/storage/snapshot/snapshot-body.ts";
import { zxidIn } from "../../core/storage/log/txn-log-reader.ts";
import { FAKE_SESSION } from "../workload/values.ts";
import type { Checker } from "./checker.ts";
import type { DiskTruth, FilesOf } from "./disk-truth.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

/** A txn header: session, cxid, zxid, time, type. */
const HEADER_BYTES = 32;
const isZero = (byte: number): boolean => byte === 0;

export class LogCorruption implements Checker {
  readonly name = "D9";
  readonly #report: ReportViolation;
  readonly #disks: DiskTruth;
  readonly #filesOf: FilesOf;
  premises = 0; // The number of checks made.

  constructor(report: ReportViolation, disks: DiskTruth, filesOf: FilesOf) {
    this.#report = report;
    this.#disks = disks;
    this.#filesOf = filesOf;
  }

  onRecovered(host: string, zxid: number): void {
    // A server that waits for a repair has recovered no history to check.
    if (zxid < 0 && this.#disks.isInRepair(host)) return;
    // A killed process's writes may be only in the page cache, and the server is about to vote with them.
    const disks = this.#disks;
    if (disks.logged(host, zxid) && !disks.holds(host, zxid) && !disks.mayBeDamaged(host))
      this.#report("D2", finding`${{ server: host }} starts from ${{ zxid }} before it is durable`);
    const log = this.#disks.newestLogOf(host);
    if (log === undefined) return;
    this.premises++;
    for (const [name, bytes] of this.#filesOf(host)) {
      if (!name.endsWith(log.file) || bytes.subarray(log.end, log.end + ENTRY_PREFIX_BYTES).every(isZero)) continue;
      const left = firstIntactZxid(bytes, log.end);
      if (left === undefined || left <= zxid) continue;
      const found = finding`${{ server: host }} starts at ${{ zxid }} although its log continues`;
      this.#report("D9", finding`${found}: ${{ zxid: left }} follows a corrupt entry`);
    }
  }
}

/** The zxid of the first intact entry at or after the offset `from`. */
function firstIntactZxid(bytes: Uint8Array, from: number): number | undefined {
  for (let at = from; at + ENTRY_OVERHEAD_BYTES + HEADER_BYTES <= bytes.length; at++) {
    const length = intAt(bytes, at + 8);
    const start = at + ENTRY_PREFIX_BYTES;
    const end = start + length;
    if (length < HEADER_BYTES || end >= bytes.length || bytes[end] !== ENTRY_END) continue;
    if (intAt(bytes, start) === FAKE_SESSION) continue;
    if (adler32(bytes, start, end) === intAt(bytes, at + 4) >>> 0) return zxidIn(bytes, start);
  }
  return undefined;
}
