/** What the commands of `vivarium data` share: finding a server's files, and turning errors into exit codes. */
import fs from "node:fs";
import path from "node:path";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../core/config.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { configFromSettings, readConfigFile } from "../../net/config/file.ts";
import { hasEpochs, historyOf } from "../../net/data/dry-runs.ts";
import { kindOfFile } from "../../net/data/read-files.ts";
import { checkMounts } from "../../net/config/missing-mounts.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import { RECORD_BYTES_MAX } from "./inspect.ts";
import { formatComplaint } from "../../core/base/printable.ts";

export interface LogDirOption {
  readonly logDir?: string | undefined;
}

export async function run(action: () => Promise<boolean>, command: string = "data"): Promise<void> {
  try {
    process.exitCode = (await action()) ? 0 : 1;
  } catch (error) {
    if (!(
      error instanceof StartError ||
      error instanceof StorageError ||
      (error instanceof Error && "syscall" in error)
    ))
      throw error;
    process.stderr.write(`${formatComplaint(error.message, `vivarium ${command}`)}\n`);
    process.exitCode = error instanceof StartError ? error.exitCode : ExitCode.dataDirectory;
  }
}

/** With `logs`, dataDir may be a new volume on which the member has not started yet. */
type Needed = "both volumes" | "logs";

export function configOf(server: string, { logDir }: LogDirOption, needed: Needed = "both volumes"): ServeConfig {
  if (statOfServerFiles(server).isFile()) {
    if (logDir !== undefined) refuse("--log-dir goes with a data directory; a zoo.cfg names its own dataLogDir");
    if (kindOfFile(server) !== undefined)
      refuse(`${server} is a data file; name its data directory, or use "vivarium data print"`);
    return requireDataDirectories(readConfigFile(server, { env: process.env }), needed);
  }
  const root = (directory: string): string =>
    path.resolve(directory, path.basename(path.resolve(directory)) === "version-2" ? ".." : ".");
  const settings = {
    clientPort: 0,
    dataDir: root(server),
    dataLogDir: root(logDir ?? server),
    "jute.maxbuffer": RECORD_BYTES_MAX,
  };
  const config = requireDataDirectories(configFromSettings(settings), needed);
  // Without its logs a healthy history can look damaged, and a damaged one healthy.
  if (logDir === undefined && historyOf(config).logs.length === 0) {
    refuse(
      `${server} holds no transaction log. First check that the server's volumes are mounted. ` +
        "If the logs are elsewhere, name the server's zoo.cfg, or give its dataLogDir as --log-dir. " +
        "If there are no logs, as in a backup of only a snapshot, give the same directory again as --log-dir.",
    );
  }
  const mayBeMember = hasEpochs(config) || !isDataDirectory(config.dataDir);
  return mayBeMember ? { ...config, server: { ...config.server, ensemble: DEFAULT_ENSEMBLE_CONFIG } } : config;
}

export function isDataDirectory(directory: string): boolean {
  return fs.existsSync(path.join(directory, "version-2"));
}

function requireDataDirectories(config: ServeConfig, needed: Needed): ServeConfig {
  const directories = needed === "logs" ? [config.dataLogDir] : [config.dataDir, config.dataLogDir];
  const missing = directories.find((directory) => !isDataDirectory(directory));
  if (missing === undefined) return config;
  checkMounts(config);
  return refuse(`${missing} is not a data directory: it has no version-2. First check that its volume is mounted`);
}

export function statOf(file: string): fs.Stats {
  return fs.statSync(file, { throwIfNoEntry: false }) ?? refuse(`${file} does not exist`);
}

/** For a server's zoo.cfg or directory. */
export function statOfServerFiles(file: string): fs.Stats {
  const stats = fs.statSync(file, { throwIfNoEntry: false });
  return stats ?? refuse(`${file} does not exist; check the name, and that its volume is mounted`);
}

export function refuse(message: string): never {
  throw new StartError(message, ExitCode.invocation);
}
