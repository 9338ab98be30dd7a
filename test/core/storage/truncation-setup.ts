/** What truncation.test.ts and truncation.slow.test.ts share. */
import type { Zxid } from "../../../core/base/zxid.ts";
import { truncateHistory } from "../../../core/storage/rewrite/history-rewrite.ts";
import { TxnLogReader } from "../../../core/storage/log/txn-log-reader.ts";
import type { Files } from "../../support/sim-storage.ts";
import type { Survival } from "../../../sim/world/disk/file-image.ts";
import { runJob } from "../../support/disk-jobs.ts";
import type { SimStorage } from "../../support/sim-storage.ts";
import { HistoryWriter, configWith } from "../../support/storage-history.ts";

export const SURVIVALS: readonly Survival[] = ["nothing", "everything", "mixed"];

export function truncate(storage: SimStorage, zxid: number, operations = Infinity) {
  return runJob(storage, (io) => truncateHistory(io, configWith(), zxid as Zxid), operations) ?? "done";
}

export function failureOf(result: ReturnType<typeof truncate>): string {
  if (result instanceof Error) return `TOUCHED: ${result.message}`;
  return typeof result === "object" ? `untouched: ${result.refused}` : result;
}

export function upTo(zxids: readonly number[], zxid: number): number[] {
  return zxids.filter((one) => one <= zxid);
}

/** Three epochs over several logs; a snapshot in the first, one in the last. */
export function threeEpochs(): HistoryWriter {
  const history = new HistoryWriter(configWith({ preAllocSize: 512 }));
  history.nextEpoch();
  history.writeMany(5);
  history.snapshot();
  history.writeMany(5);
  history.nextEpoch();
  history.writeMany(4);
  history.roll();
  history.writeMany(3);
  history.nextEpoch();
  history.writeMany(2);
  history.snapshot();
  history.writeMany(2);
  return history;
}

export const ZXIDS: readonly Zxid[] = threeEpochs().zxids;

export const FILES = threeEpochs().files();

/** Several logs and a snapshot follow it. */
export const EARLY = ZXIDS[6]!;

/** The txns in the kept logs, without repetitions. */
export function keptTxns(files: Files): number[] {
  const zxids = new Set<number>();
  for (const [, bytes] of [...files].filter(([name]) => /\/truncated-\d+-log\./.test(name))) {
    const reader = new TxnLogReader(0 as Zxid, 1 << 20);
    reader.feed(bytes, true);
    while (reader.next() === "entry") zxids.add(reader.lastZxid);
  }
  return [...zxids].sort((a, b) => a - b);
}

/** log.1, snapshot.3, log.4, log.6, and two txns of the next epoch in a log and a snapshot. */
export function beforeSnap(): Files {
  const history = new HistoryWriter();
  for (let i = 1; i <= 8; i++) {
    history.write();
    if (i === 3 || i === 8) history.snapshot();
    if (i === 5 || i === 6) history.roll();
    if (i === 6) history.nextEpoch();
  }
  return history.files();
}
