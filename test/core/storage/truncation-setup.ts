/** What truncation.test.ts and truncation.slow.test.ts share. */
import type { Zxid } from "../../../core/base/zxid.ts";
import { truncateHistory } from "../../../core/storage/history-rewrite.ts";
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
