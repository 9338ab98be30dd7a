/** `vivarium backup seed`: gives a stopped server the data of a backup, and sets its own files aside. */
import { cite } from "../../core/base/manual.ts";
import { EPOCH_MAX, epochOf } from "../../core/base/zxid.ts";
import type { EnsembleConfig } from "../../core/config.ts";
import { BACKUP_EPOCH_MAX } from "../../core/storage/member/epochs.ts";
import type { Backup } from "../../net/backup/file.ts";
import { filesIn, readBackupDirectory } from "../../net/backup/file.ts";
import { occupiedDirectories, seed, volumesOf } from "../../net/backup/seed.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { readConfigFile } from "../../net/config/file.ts";
import { dataFiles } from "../../net/directories/data-directory.ts";
import { checkMounts } from "../../net/config/missing-mounts.ts";
import type { Damage } from "../../net/data/read-files.ts";
import { kindOfFile } from "../../net/data/read-files.ts";
import { claimDirectory, prepareDirectory, releaseDirectory } from "../../net/system/directories.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import type { LogDirOption } from "../data/arguments.ts";
import { refuse, statOf, statOfServerFiles } from "../data/arguments.ts";
import { confirm } from "../data/confirm.ts";
import { RECORD_BYTES_MAX } from "../data/inspect.ts";
import { say } from "../data/records.ts";
import { describe, inspect } from "./status.ts";

export interface SeedOptions extends LogDirOption {
  readonly yes?: true;
}

export async function seedServer(file: string, source: string, options: SeedOptions): Promise<boolean> {
  if (!statOf(file).isFile() || kindOfFile(file) !== undefined)
    refuse(`${file} is not a zoo.cfg; name the server's zoo.cfg, and then the backup`);
  const config = readConfigFile(file, { env: process.env });
  checkMounts(config);
  const backup = read(source, options, config);
  if ("damage" in backup)
    throw new StartError(
      `nothing was changed: ${source} is not a usable backup: ${backup.damage}`,
      ExitCode.unexpected,
    );
  const locks: string[] = [];
  try {
    for (const key of ["dataDir", "dataLogDir"] as const) {
      if (config.createDirectories) prepareDirectory(config[key], config.where(key));
      else statOfServerFiles(config[key]);
    }
    for (const volume of volumesOf(config)) locks.push(claimDirectory(volume, "the server must be stopped"));
    await describe(`${source} has`, backup);
    const epoch = epochOf(backup.zxid);
    // Unlike an online restore, this may be the only way back to the data.
    if (epoch > BACKUP_EPOCH_MAX)
      await say(
        `Warning: the backup leaves ${EPOCH_MAX - epoch} of ${EPOCH_MAX} epochs, and each election takes one. See ${cite("epochs")}.`,
      );
    const occupied = occupiedDirectories(config);
    if (occupied.length > 0) {
      await say(`This server has files in ${occupied.join(" and ")}. They would move to old.TIME, beside version-2.`);
      await say("Writes that the backup lacks are no longer served. The server must be stopped.");
      if (!(await confirm("Replace this server's data?", options))) return false;
    }
    for (const directory of await seed(config, backup)) await say(`The previous files are in ${directory}`);
  } finally {
    for (const lock of locks) releaseDirectory(lock);
  }
  await say(`Seeded. ${nextSteps(config)}`);
  return true;
}

function nextSteps({ server }: ServeConfig): string {
  const { ensemble, dbAutocreate } = server;
  if (ensemble === undefined) return "Start the server.";
  const runbook = `See ${cite("offlineRestore")}.`;
  const reason = whyEveryVoter(ensemble, dbAutocreate);
  if (reason === undefined) {
    return (
      "Before you start any member, every other member must be stopped, and be empty or seeded with the same backup. " +
      `Start the seeded members, then only as many empty voters as a quorum needs, and the rest when those serve. ${runbook}`
    );
  }
  return (
    `Seed every voter with the same backup, because ${reason}. Before you start any member, all must be stopped, ` +
    `every voter seeded, and any observer empty or seeded. Then start them all. If a voter cannot be reached, a seeded quorum is enough. ${runbook}`
  );
}

/** Undefined if empty voters would elect this member as soon as they are a quorum with it. */
function whyEveryVoter(ensemble: EnsembleConfig, dbAutocreate: boolean): string | undefined {
  if (ensemble.peerType === "observer") return "this member is an observer, which cannot lead";
  if (!dbAutocreate) return "an empty one does not vote with db.autocreate=false";
  if (ensemble.emptyStartNeedsAllVoters) return "an empty one waits for all voters";
  return undefined;
}

function read(source: string, { logDir }: LogDirOption, { server }: ServeConfig): Backup | Damage {
  if (!statOf(source).isDirectory())
    return logDir === undefined ? inspect(source, server) : refuse("--log-dir goes with a backup that is a directory");
  if (logDir !== undefined && !statOf(logDir).isDirectory()) refuse(`--log-dir ${logDir} is not a directory`);
  const logs = logDir ?? source;
  const isConfirmed = logDir === source;
  if (!isConfirmed && dataFiles(filesIn(logs), "log").length === 0) {
    refuse(
      `${logs} holds no transaction log. If the logs are elsewhere, give their directory as --log-dir. ` +
        "If the backup is a snapshot without logs, name that file.",
    );
  }
  return readBackupDirectory(source, logs, { ...server, juteMaxBuffer: RECORD_BYTES_MAX });
}
