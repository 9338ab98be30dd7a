/** What unsynced-logs.test.ts and unsynced-logs.slow.test.ts share. */
import type { ServerConfig } from "../../../core/config.ts";
import { intactEntries } from "../../../core/storage/log/log-scan.ts";
import { zxidIn } from "../../../core/storage/log/txn-log-reader.ts";
import type { MemoryDisk } from "../../support/memory-disk.ts";
import { configWith } from "../../support/storage-history.ts";

export const configFor = (forceSync: boolean, lostPower: boolean): ServerConfig =>
  configWith({ forceSync, description: { ...configWith().description, lostPower: () => lostPower } });

export const AFTER_POWER_LOSS = configFor(false, true);

export const SAME_BOOT = configFor(false, false);

export const LOG_1 = "log/version-2/log.1";

export const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);

export function zero(disk: MemoryDisk, log: string, from = 0, to?: number): void {
  disk.write(log, disk.read(log).fill(0, from, to));
}

/** The intact txns in logs and kept files. */
export function zxidsOn(disk: MemoryDisk): number[] {
  const entries = disk.names().flatMap((name) => (name.includes("log.") ? [...intactEntries(disk.read(name))] : []));
  return entries.map(({ payload }) => zxidIn(payload, 0)).toSorted((a, b) => a - b);
}
