/**
 * Puts a backup into a stopped server's directories, as one snapshot. The snapshot is complete and has passed a dry run
 * of the start before any file of the server moves, and it arrives by one rename. While files move, a mark in dataDir
 * keeps the server from starting, since it has only a part of its files or none. Seeding again finishes the job.
 */
import fs from "node:fs";
import path from "node:path";
import type { Zxid } from "../../core/base/zxid.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import { baseNameOf, snapshotFileName } from "../../core/storage/disk/files.ts";
import type { ServeConfig } from "../config/file.ts";
import { SEED_MARK } from "../directories/data-directory.ts";
import { tryStart } from "../data/dry-runs.ts";
import { syncFile } from "../data/writing-host.ts";
import { DATA_FILE_MODE, giveToOwnerOf } from "../system/data-access.ts";
import { isSameDirectory, makeDirectories, syncDirectory } from "../system/directories.ts";
import type { Backup } from "./file.ts";
import { encodeImage } from "./image.ts";

/** Beside `version-2`. It holds only a copy of the backup, so a leftover may be removed. */
const STAGING = "seeding.tmp";

/** dataDir, and dataLogDir if that is another directory. */
export function volumesOf({ dataDir, dataLogDir }: ServeConfig): string[] {
  return isSameDirectory(dataDir, dataLogDir) ? [dataDir] : [dataDir, dataLogDir];
}

/** The `version-2` directories that hold any file. */
export function occupiedDirectories(config: ServeConfig): string[] {
  return volumesOf(config)
    .map((volume) => path.join(volume, "version-2"))
    .filter((directory) => fs.existsSync(directory) && fs.readdirSync(directory).length > 0);
}

/** The caller holds the directories' locks. Returns the directories to which the server's own files have moved. */
export async function seed(config: ServeConfig, { image, zxid, mayBeFuzzy }: Backup): Promise<string[]> {
  // The server's own snapshots will certify this tree for its zxid. So the seed of a tree that may not be the one at the
  // backup's zxid counts as the first txn after it.
  image.tree.lastProcessedZxid = (zxid + Number(mayBeFuzzy)) as Zxid;
  const staging = path.join(config.dataDir, STAGING);
  const staged = path.join(staging, "version-2");
  fs.rmSync(staging, { recursive: true, force: true });
  try {
    makeDirectories(staged);
    const snapshot = path.join(staged, baseNameOf(snapshotFileName(image.tree.lastProcessedZxid, "none")));
    await fs.promises.writeFile(snapshot, encodeImage(image, config.server, mayBeFuzzy), { mode: DATA_FILE_MODE });
    syncFile(snapshot);
    syncDirectory(staged);
    const description = {
      ...config.server.description,
      dataDir: staging,
      dataLogDir: staging,
      hasTwoDirectories: () => false,
    };
    const start = tryStart({
      ...config,
      dataDir: staging,
      dataLogDir: staging,
      server: { ...config.server, description },
    });
    if (start instanceof StorageError)
      throw new StorageError(`the server would not start from this backup, so nothing was changed: ${start.message}`);
    giveToOwnerOf(config.dataDir, [staged, snapshot]);
    return whileMarked(config, (onChange) => putInPlace(config, staged, onChange));
  } finally {
    fs.rmSync(staging, { recursive: true, force: true });
  }
}

/** After an error the mark stays, unless the server still has all the files that it could start from before. */
function whileMarked(config: ServeConfig, exchange: (onChange: () => void) => string[]): string[] {
  const mark = path.join(config.dataDir, SEED_MARK);
  let isChanged = fs.existsSync(mark);
  const unmark = (): void => {
    fs.rmSync(mark, { force: true });
    syncDirectory(config.dataDir);
  };
  try {
    if (!isChanged) fs.writeFileSync(mark, "");
    syncDirectory(config.dataDir);
    const moved = exchange(() => (isChanged = true));
    unmark();
    return moved;
  } catch (error) {
    const { message } = error as Error;
    if (isChanged)
      throw new StorageError(
        `${message}. The seed has not finished, and the server does not start until it has. Remove the cause, and ` +
          "run the command again. Files that have moved are in old.TIME, beside version-2",
      );
    unmark();
    throw new StorageError(`nothing was changed: ${message}`);
  }
}

function putInPlace(config: ServeConfig, staged: string, onChange: () => void): string[] {
  const moved = moveAside(config, onChange);
  const target = path.join(config.dataDir, "version-2");
  // It is empty by now, and Windows renames onto no directory.
  if (fs.existsSync(target)) fs.rmdirSync(target);
  onChange();
  fs.renameSync(staged, target);
  syncDirectory(config.dataDir);
  const logs = path.join(config.dataLogDir, "version-2");
  makeDirectories(logs);
  giveToOwnerOf(config.dataLogDir, [logs]);
  return moved;
}

/** As the runbook "Empty a member". dataDir goes first: snapshots without their logs could pass for a history. */
function moveAside(config: ServeConfig, onChange: () => void): string[] {
  const time = new Date().toISOString().slice(0, 19).replaceAll(/[-:]/g, "").replace("T", "-");
  let name = `old.${time}`;
  for (let n = 2; volumesOf(config).some((volume) => fs.existsSync(path.join(volume, name))); n++)
    name = `old.${time}-${n}`;
  return occupiedDirectories(config).map((directory) => {
    const old = path.join(path.dirname(directory), name);
    makeDirectories(old);
    giveToOwnerOf(path.dirname(old), [old]);
    fs.renameSync(directory, path.join(old, "version-2"));
    onChange();
    syncDirectory(old);
    syncDirectory(path.dirname(directory));
    return old;
  });
}
