/**
 * What a start and `doctor` say about directories without data. A first start looks the same as volumes that are not
 * mounted, so the mounts come first, and the file `initialize` is advised only with its condition.
 */
import fs from "node:fs";
import path from "node:path";
import type { Facts } from "../../core/actor.ts";
import { printable } from "../../core/base/printable.ts";
import { QuorumConfig } from "../../core/quorum/config.ts";
import { CHECK_MOUNTS } from "../../core/storage/disk/damage.ts";
import type { ServeConfig } from "../config/file.ts";
import { dataFiles } from "./data-directory.ts";

export const MEMBER_WITHOUT_DATABASE: string =
  `there is no database, and db.autocreate is false, so this member waits for a leader's data. First ${CHECK_MOUNTS}. ` +
  "A new or emptied member of an ensemble that serves needs nothing else. Only if this ensemble never had data, " +
  "create the empty file `initialize` in each voter's dataDir, and then start or restart the voters";

export const EMPTY_DATABASE: string = `the database is empty; if this server had data, first ${CHECK_MOUNTS}`;

const EMPTY_START = `starting without data; if this server had data, stop it, and ${CHECK_MOUNTS}`;

const SECOND_VOTER = ", or if you are adding this member as a single server's second voter";

export function hasNoDataFiles({ dataDir, dataLogDir }: ServeConfig): boolean {
  const snapshots = dataFiles(path.join(dataDir, "version-2"), "snapshot");
  const logs = dataFiles(path.join(dataLogDir, "version-2"), "log");
  return snapshots.length === 0 && logs.length === 0;
}

/** Call this before recovery, which removes `initialize`. */
export function logMissingData(config: ServeConfig, facts: Facts): void {
  if (!hasNoDataFiles(config)) return;
  const mayStartEmpty = config.server.dbAutocreate || initializeFiles(config).length > 0;
  if (mayStartEmpty) facts.log("info", EMPTY_START);
  // A standalone server halts instead, and says why.
  else if (config.ensemble !== undefined)
    facts.log("warn", printable(`${config.where("dataDir")}: ${MEMBER_WITHOUT_DATABASE}`));
}

/** What each `initialize` file does to the next start. */
export function initializeWarnings(config: ServeConfig): string[] {
  const owner = config.ensemble === undefined ? "server" : "ensemble";
  const isSecondVoter = voterCountOf(config) === 2;
  const effect = hasNoDataFiles(config)
    ? `allows the next start to create an empty database, and that start removes it. First ${CHECK_MOUNTS}. ` +
      `Keep the file only if this ${owner} never had data${isSecondVoter ? SECOND_VOTER : ""}`
    : "is left over, and a start that loads the data removes it. Remove it now, because it allows a start with an " +
      "empty database if the data is missing by then";
  return initializeFiles(config).map((file) => `${config.where("db.autocreate")}: ${file} ${effect}`);
}

function voterCountOf({ server }: ServeConfig): number {
  const members = QuorumConfig.parse(server.ensemble?.members ?? "");
  return "error" in members ? 0 : members.voters.length;
}

function initializeFiles({ dataDir, dataLogDir }: ServeConfig): string[] {
  const directories = [...new Set([dataDir, dataLogDir])];
  return directories.map((directory) => path.join(directory, "initialize")).filter((file) => fs.existsSync(file));
}
