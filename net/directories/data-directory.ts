/** Creates and locks a server's directories, so that two servers never share one. Java's FileTxnSnapLog has no lock. */
import fs from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { printable } from "../../core/base/printable.ts";
import { EXTENDED_SERVER_ID_MAX } from "../../core/session/tracker.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import { purge } from "../../core/storage/rewrite/purge.ts";
import { FILE_NAMES } from "../../core/storage/startup/stray-files.ts";
import type { ServeConfig } from "../config/file.ts";
import { runJobWriting } from "../data/writing-host.ts";
import {
  claimDirectory,
  claimDirectoryAgain,
  flockOutcomeOf,
  isPresent,
  isSameDirectory,
  makeDirectories,
  releaseDirectory,
  releaseDirectoryLater,
  syncDirectory,
  unusableDirectory,
} from "../system/directories.ts";
import { syncDirectoryLater, unlessGone } from "../host/disk-calls.ts";
import type { HostFile } from "../host/inventory.ts";
import type { FlockOutcome } from "../system/flock.ts";
import { ExitCode, StartError } from "../system/start-error.ts";
import { asStartError } from "../system/system-error.ts";
import { readServerId } from "../config/server-id.ts";

export interface DataDirectories {
  readonly serverId: number | undefined;
  readonly warnings: readonly string[];
  /** The locks, and a member's `myid`. */
  readonly files: readonly HostFile[];
  release(): void;
  /** For a server that has run. Its dataDir may have stalled since, and the process may have other work. */
  releaseLater(): Promise<void>;
}

/** A file in dataDir, while `vivarium backup seed` exchanges the server's files. */
export const SEED_MARK = "seeding.unfinished";

const NOT_WRITABLE: ReadonlySet<string | undefined> = new Set(["EACCES", "EPERM", "EROFS"]);
const NO_VERSION_2 = "it has no version-2, so first check that its volume is mounted";

/** Throws {@link StartError}. */
export function openDirectories(config: ServeConfig): DataDirectories {
  const warnings = newLogDirWarnings(config);
  const lockFiles: string[] = [];
  const files: HostFile[] = [];
  const release = (): void => {
    for (const file of lockFiles.splice(0)) releaseDirectory(file);
  };
  const releaseLater = async (): Promise<void> => {
    for (const file of lockFiles.splice(0)) await releaseDirectoryLater(file);
  };
  try {
    // Before `version-2` is created, which would be in the way of the previous one.
    checkSeedFinished(config);
    for (const key of ["dataDir", "dataLogDir"] as const) {
      if (key === "dataLogDir" && isSameDirectory(config.dataDir, config.dataLogDir)) break;
      prepareDirectory(config[key], config.where(key), config.createDirectories);
      const i = lockFiles.push(lock(config, key)) - 1;
      files.push({
        volume: key === "dataDir" ? "data" : "log",
        name: () => path.basename(lockFiles[i] ?? ""),
        async write() {
          lockFiles[i] = await claimDirectoryAgain(lockFiles[i]!, config.where(key));
        },
      });
      warnings.push(...flockWarnings(config.where(key), flockOutcomeOf(lockFiles[i]!)));
      warnings.push(...directorySyncWarnings(config, key));
    }
    // A seed may have begun and died before the locks were taken.
    checkSeedFinished(config);
    const serverId = readServerId(config.dataDir);
    checkServerId(serverId, config);
    if (config.ensemble !== undefined && serverId !== undefined) files.push(myidFile(config.dataDir, serverId));
    return { serverId, files, release, releaseLater, warnings };
  } catch (error) {
    release();
    throw asStartError(error, "the data directories cannot be used", ExitCode.dataDirectory);
  }
}

/** Configuration management may write it again at any time, and no write here replaces that file. */
function myidFile(dataDir: string, serverId: number): HostFile {
  const file = path.join(dataDir, "myid");
  const write = async (): Promise<void> => {
    try {
      await fs.promises.writeFile(`${file}.tmp`, `${serverId}\n`, { flush: true });
      const present = await fs.promises.stat(file).catch(unlessGone);
      if (present === undefined) await fs.promises.rename(`${file}.tmp`, file);
      await promisify(syncDirectoryLater)(dataDir);
    } catch (error) {
      throw asStartError(error, `${file} cannot be written`, ExitCode.dataDirectory);
    } finally {
      await fs.promises.rm(`${file}.tmp`, { force: true });
    }
  };
  return { volume: "data", name: () => "myid", write, mayBeReplaced: true };
}

/** Halfway through a seed the directories are empty, and the server would take them for a new database. */
export function checkSeedFinished({ dataDir, where }: ServeConfig): void {
  const mark = path.join(dataDir, SEED_MARK);
  try {
    if (!isPresent(mark)) return;
  } catch (error) {
    throw unusableDirectory(dataDir, where("dataDir"), error);
  }
  refuse(
    `${mark}: "vivarium backup seed" has not finished; run it again. To keep the previous data instead, put back ` +
      "each version-2 that it has moved to old.TIME in dataDir and dataLogDir, and delete this file",
  );
}

/** Creates the lock file. If the disk is too full even for that, purges first; a purge is safe without the lock. */
function lock(config: ServeConfig, key: "dataDir" | "dataLogDir"): string {
  // Do not give the usual advice to choose another directory, which would be an empty database.
  const attempt = (): string => claimDirectory(config[key], config.where(key), "stop that server first");
  try {
    return attempt();
  } catch (error) {
    const { purgeInterval, snapRetainCount } = config.server;
    const code = ((error as Error).cause as NodeJS.ErrnoException | undefined)?.code;
    if (purgeInterval <= 0 || (code !== "ENOSPC" && code !== "EDQUOT")) throw error;
    try {
      runJobWriting(config, (io) => purge(io, snapRetainCount));
    } catch (failure) {
      if (!(failure instanceof StorageError)) throw failure;
      refuse(`${(error as Error).message}\nthe purge to make room failed: ${failure.message}`);
    }
    return attempt();
  }
}

function refuse(message: string): never {
  throw new StartError(message, ExitCode.dataDirectory);
}

/** Changes nothing unless it `mayCreate`. Throws {@link StartError}. */
export function prepareDirectory(directory: string, where: string, mayCreate: boolean): void {
  const inner = path.join(directory, "version-2");
  try {
    if (mayCreate) makeDirectories(inner);
    else if (!fs.statSync(inner).isDirectory()) refuse(`${where}: ${inner} is not a directory`);
    fs.accessSync(inner, fs.constants.R_OK | fs.constants.W_OK | fs.constants.X_OK);
  } catch (error) {
    if (error instanceof StartError) throw error;
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" && !mayCreate) {
      refuse(`${where}: ${inner} does not exist and datadir.autocreate is false; check that the volume is mounted`);
    }
    const unusable = unusableDirectory(directory, where, error);
    // A mount point without its volume usually belongs to root, or lies on a read-only file system.
    if (NOT_WRITABLE.has(code) && isAbsent(inner)) unusable.message += `; ${NO_VERSION_2}`;
    throw unusable;
  }
}

/** False if that cannot be told. */
function isAbsent(file: string): boolean {
  try {
    return fs.statSync(file, { throwIfNoEntry: false }) === undefined;
  } catch {
    return false;
  }
}

export function flockWarnings(where: string, outcome: FlockOutcome | undefined): string[] {
  if (typeof outcome !== "object") return [];
  const risk = "a server in another container could start on this directory, and writes would be lost";
  return [printable(`${where}: the lock holds only within this container (${outcome.unavailable}); ${risk}`)];
}

function directorySyncWarnings(config: ServeConfig, key: "dataDir" | "dataLogDir"): string[] {
  try {
    if (syncDirectory(path.join(config[key], "version-2"))) return [];
  } catch {
    // Recovery syncs it too, and reports the error.
    return [];
  }
  const risk = "a power failure may lose a file that was just created or renamed, with its writes";
  return [printable(`${config.where(key)}: directories cannot be synced on this file system; ${risk}`)];
}

/** Call this before the directories are created. */
function newLogDirWarnings({ dataDir, dataLogDir, where }: ServeConfig): string[] {
  if (
    fs.existsSync(path.join(dataLogDir, "version-2")) ||
    dataFiles(path.join(dataDir, "version-2"), "snapshot").length === 0
  )
    return [];
  return [
    printable(
      `${where("dataLogDir")}: is new, but dataDir has snapshots; first check that its volume is mounted. If the logs are elsewhere, writes since the last snapshot are missing`,
    ),
  ];
}

/** Empty if the directory cannot be listed. */
export function dataFiles(directory: string, kind: "log" | "snapshot"): string[] {
  try {
    return fs.readdirSync(directory).filter((name) => FILE_NAMES[kind].test(name));
  } catch {
    return [];
  }
}

/** With such an id, this server's ephemeral nodes would be read back from a snapshot as TTL nodes. */
export function checkServerId(serverId: number | undefined, config: ServeConfig): void {
  if (!config.server.extendedTypesEnabled || serverId === undefined || serverId <= EXTENDED_SERVER_ID_MAX) return;
  throw new StartError(
    `${config.where("extendedTypesEnabled")}: requires a server id of at most ${EXTENDED_SERVER_ID_MAX}, and ${path.join(config.dataDir, "myid")} says ${serverId}`,
    ExitCode.invocation,
  );
}
