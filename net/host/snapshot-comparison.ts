/**
 * Reads a whole snapshot that has changed on disk, in small parts, and compares it with the server's checksums.
 *
 * The host keeps the size and the CRC-32 of each snapshot that the server writes or loads. If such a file changes, or
 * returns after a removal, the host reads all of it. A file that matches is synced, and is the server's own again. A
 * TRUNC or SNAP makes the host forget the removed ones.
 */
import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { flagsForSync } from "../system/platform.ts";
import { syncDirectoryLater } from "./disk-calls.ts";
import type { FileStat } from "./file-identity.ts";
import { inTurn } from "./in-turn.ts";
import type { Sum } from "./snapshot-sums.ts";
import { EMPTY_SUM, extended } from "./snapshot-sums.ts";

/** The checksum of one part takes well under a millisecond of the event loop. */
const PART_BYTES = 256 * 1024;
/** A file that is too short may still be unpacked. It gets 10 seconds, as long as it grows. */
const GROWTH_POLL_MS = 250;
const GROWTH_POLLS_MAX = 40;

export interface Comparison {
  /** From before the reading, so a later change shows in the next `stat`. */
  readonly stat: FileStat;
  /** Undefined if the contents differ. Otherwise the file and its name are durable now. */
  readonly match: Sum | undefined;
}

/** `root` is the dataDir. Rejects if the file cannot be read or synced. */
export async function compareSnapshot(root: string, file: string, sums: readonly Sum[]): Promise<Comparison> {
  const handle = await inTurn(root, () => fs.promises.open(file, flagsForSync()));
  try {
    const stat = await statWhenGrown(root, handle, sums);
    if (!hasSizeOf(sums, stat)) return { stat, match: undefined };
    const found = await sumOf(root, handle);
    const match = sums.find(({ size, crc }) => size === found.size && crc === found.crc);
    if (match !== undefined) {
      // gunzip and cp sync nothing, and the original is gone.
      await inTurn(root, () => handle.sync());
      await inTurn(root, () => promisify(syncDirectoryLater)(path.dirname(file)));
    }
    return { stat, match };
  } finally {
    await inTurn(root, () => handle.close());
  }
}

async function statWhenGrown(root: string, handle: fs.promises.FileHandle, sums: readonly Sum[]): Promise<FileStat> {
  let sizeBefore = -1n;
  for (let polls = 0; ; polls++) {
    const stat = await inTurn(root, () => handle.stat({ bigint: true }));
    const isShort = !hasSizeOf(sums, stat) && sums.some(({ size }) => stat.size < size);
    if (!isShort || stat.size <= sizeBefore || polls === GROWTH_POLLS_MAX) return stat;
    sizeBefore = stat.size;
    await sleep(GROWTH_POLL_MS);
  }
}

async function sumOf(root: string, handle: fs.promises.FileHandle): Promise<Sum> {
  const part = Buffer.allocUnsafeSlow(PART_BYTES);
  for (let sum = EMPTY_SUM; ;) {
    const { bytesRead } = await inTurn(root, () => handle.read(part, 0, part.length, null));
    if (bytesRead === 0) return sum;
    sum = extended(sum, part.subarray(0, bytesRead));
  }
}

function hasSizeOf(sums: readonly Sum[], stat: FileStat): boolean {
  return sums.some(({ size }) => size === Number(stat.size));
}
