/** Compares the size of a server's volumes with what a purge keeps on them. */
import fs from "node:fs";
import path from "node:path";
import { printable } from "../core/base/printable.ts";
import type { ServeConfig } from "./config/file.ts";
import { dataFiles } from "./data-directory.ts";

const MIB = 1024 * 1024;

export interface Volume {
  readonly device: number;
  /** In bytes, used or not. */
  readonly size: number;
}

/**
 * With n retained snapshots, a purge keeps the n - 1 logs between them, the log before the oldest, and the current one.
 * One more snapshot is being written. Without autopurge, the largest log so far stands in for the limit: the server may
 * never be purged, or never get large values.
 */
export function volumeWarnings(
  config: ServeConfig,
  volumeOf: (directory: string) => Volume | undefined = systemVolume,
): string[] {
  const { snapRetainCount, snapSizeLimit, snapCount, juteMaxBuffer, preAllocSize, purgeInterval } = config.server;
  const count = snapRetainCount + 1;
  const isBounded = purgeInterval > 0 && snapSizeLimit > 0;
  const oneLog = isBounded
    ? Math.min(snapSizeLimit, snapCount * juteMaxBuffer) + preAllocSize
    : largest(config.dataLogDir, "log");
  const [logs, snapshots] = [count * oneLog, count * largest(config.dataDir, "snapshot")];
  const [dataVolume, logVolume] = [volumeOf(config.dataDir), volumeOf(config.dataLogDir)];
  const isShared = dataVolume?.device === logVolume?.device;
  const check = (
    key: "dataDir" | "dataLogDir",
    volume: Volume | undefined,
    ofLogs: number,
    ofSnapshots: number,
  ): string[] => {
    if (volume === undefined || ofLogs + ofSnapshots <= volume.size) return [];
    const kept = [
      ofLogs > 0 && `${sizeText(ofLogs)} of logs`,
      ofSnapshots > 0 && `${sizeText(ofSnapshots)} of snapshots`,
    ];
    // Half of the volume stays free, for a recovery and for what is written between two purges.
    const limit = Math.floor(((volume.size / 2 - ofSnapshots) / count - preAllocSize) / MIB) * 1024;
    const lower = ofLogs > 0 && limit > 0 ? `, or write snapSizeLimitInKb=${limit}` : "";
    const problem = `the volume of ${config[key]} has ${sizeText(volume.size)}, and a purge can keep ${kept.filter(Boolean).join(" and ")}`;
    return [printable(`${config.where(key)}: ${problem}; enlarge the volume${lower}`)];
  };
  if (isShared) return check("dataDir", dataVolume, logs, snapshots);
  return [...check("dataDir", dataVolume, 0, snapshots), ...check("dataLogDir", logVolume, logs, 0)];
}

/** The volume on which `version-2` is, or would be created. Undefined if it states no size. */
function systemVolume(directory: string): Volume | undefined {
  let existing = path.join(directory, "version-2");
  while (!fs.existsSync(existing) && existing !== path.dirname(existing)) existing = path.dirname(existing);
  try {
    const { blocks, bsize } = fs.statfsSync(existing);
    return blocks > 0 ? { device: fs.statSync(existing).dev, size: blocks * bsize } : undefined;
  } catch {
    return undefined;
  }
}

function largest(directory: string, kind: "log" | "snapshot"): number {
  const inner = path.join(directory, "version-2");
  let most = 0;
  for (const name of dataFiles(inner, kind)) {
    try {
      most = Math.max(most, fs.statSync(path.join(inner, name)).size);
    } catch {
      // A running server has purged it, or recovery will report it.
    }
  }
  return most;
}

function sizeText(bytes: number): string {
  return bytes < 1024 * MIB ? `${Math.ceil(bytes / MIB)} MiB` : `${(bytes / 1024 / MIB).toFixed(1)} GiB`;
}
