/** The free space on a server's volumes, and what a message says when there is none. */
import { statfs } from "node:fs/promises";
import path from "node:path";
import { cite } from "../../core/base/manual.ts";
import type { ServerDescription } from "../../core/config.ts";
import { backgroundGauge } from "../system/background-gauge.ts";
import { inTurn } from "../host/in-turn.ts";

export interface Space {
  /** The bytes that this process may still write. */
  readonly free: number;
  readonly size: number;
  readonly hasInodes: boolean;
}

export const FULL_DISK_PROCEDURE: string = `follow ${cite("fullDisk")}`;
const MEASURE_INTERVAL_MS = 1000;

/** Rejects if the file system states no size. */
export async function spaceOf(directory: string): Promise<Space> {
  const { bsize, blocks, bavail, bfree, files, ffree } = await statfs(directory);
  if (blocks === 0) throw new Error(`the file system of ${directory} states no size`);
  // Some blocks are reserved for root. A file system without a limit on inodes reports none.
  const free = (process.getuid?.() === 0 ? bfree : bavail) * bsize;
  return { free, size: blocks * bsize, hasInodes: files === 0 || ffree > 0 };
}

export function volumesGauge(dataDir: string, dataLogDir: string): NonNullable<ServerDescription["volumes"]> {
  const measure = (root: string): Promise<Space> => inTurn(root, () => spaceOf(path.join(root, "version-2")));
  return backgroundGauge(MEASURE_INTERVAL_MS, async () => ({
    snapshot: await measure(dataDir),
    log: await measure(dataLogDir),
  }));
}

/** For a server's last message. Whichever file a full disk has stopped it at, the remedy is the same. */
export function withFullDiskAdvice(reason: string): string {
  const isFull = /\b(ENOSPC|EDQUOT)\b|the disk is full|no room for the transaction log/.test(reason);
  return isFull ? `${reason}. There is no room on the disk: ${FULL_DISK_PROCEDURE}` : reason;
}
