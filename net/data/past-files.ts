/** Opens the files of a server, or one backup, for a look at the past. It only reads. */
import fs from "node:fs";
import path from "node:path";
import type { FileName } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import type { ServerConfig } from "../../core/config.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import { baseNameOf, LINEAGE_FILE, logsIn, REWRITE_NOTE, snapshotsIn } from "../../core/storage/disk/files.ts";
import { parseSpans } from "../../core/storage/member/lineage.ts";
import type { PastFiles } from "../../core/storage/past/files.ts";
import type { DataConfig } from "./config.ts";
import { hasEpochs, historyOf } from "./dry-runs.ts";
import { awaitWrite } from "./live-files.ts";
import { compressionIn, originalName } from "./read-files.ts";
import { pathOf } from "./read-only-host.ts";

/** Gets each damage once, with the path of its file. */
export type OnDamage = (file: string, damage: string) => void;

export function pastFilesOf(config: DataConfig, onDamage: OnDamage): PastFiles {
  const rewriting = pathOf(config, REWRITE_NOTE);
  if (fs.existsSync(rewriting))
    throw new StorageError(
      `${rewriting} shows that the server is replacing a part of its history. Let the server finish that, or use the files of another member`,
    );
  const lineage = pathOf(config, LINEAGE_FILE);
  // Beside data that was copied in, the lineage describes the previous data.
  const spans = hasEpochs(config) && fs.existsSync(lineage) ? parseSpans(fs.readFileSync(lineage, "latin1")) : [];
  return { ...historyOf(config), spans, ...access(config.server, (file) => pathOf(config, file), onDamage) };
}

/** A download has no zxid in its name. It then counts as older than any txn, so only its own digest can prove it. */
export function pastFilesOfBackup(file: string, config: ServerConfig, onDamage: OnDamage): PastFiles {
  const [named] = snapshotsIn([{ name: originalName(file), size: 0 }]);
  const snapshot = {
    file: path.basename(file) as FileName,
    zxid: named?.zxid ?? (-1 as Zxid),
    size: fs.statSync(file).size,
    compression: compressionIn(file),
  };
  return { snapshots: [snapshot], logs: [], spans: [], ...access(config, () => file, onDamage) };
}

/** The snapshots and logs among `files`, which may be in any directories. `prefix` precedes the usual name of each. */
export function pastFilesAmong(
  files: readonly string[],
  prefix: string,
  config: ServerConfig,
  onDamage: OnDamage,
): PastFiles {
  const byName = new Map(files.map((file) => [path.basename(file).slice(prefix.length), file]));
  const entries = Array.from(byName, ([name, file]) => ({ name, size: fs.statSync(file).size }));
  const locate = (file: FileName): string => byName.get(baseNameOf(file))!;
  return { snapshots: snapshotsIn(entries), logs: logsIn(entries), spans: [], ...access(config, locate, onDamage) };
}

function access(
  config: ServerConfig,
  locate: (file: FileName) => string,
  onDamage: OnDamage,
): Pick<PastFiles, "config" | "read" | "awaitWrite" | "onDamage"> {
  const reported = new Set<string>();
  return {
    config,
    read(file, offset, length) {
      const fd = open(locate(file));
      try {
        const bytes = new Uint8Array(length);
        return bytes.subarray(0, fs.readSync(fd, bytes, 0, length, offset));
      } finally {
        fs.closeSync(fd);
      }
    },
    awaitWrite: (file, waits) => awaitWrite(locate(file), waits),
    onDamage(file, damage) {
      if (!reported.has(`${file} ${damage}`)) onDamage(locate(file), damage);
      reported.add(`${file} ${damage}`);
    },
  };
}

function open(file: string): number {
  try {
    return fs.openSync(file, "r");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    throw new StorageError(`${file} was removed while it was read, most likely by a purge. Repeat the command`);
  }
}
