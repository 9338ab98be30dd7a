/** Which directories root may create and give to the server's user: none that this user could have named. */
import fs from "node:fs";
import path from "node:path";
import { Findings } from "../config/findings.ts";
import type { Environment } from "../config/system-properties.ts";
import { isWithin } from "./mounts.ts";
import type { Mounts } from "./mounts.ts";
import { readSettings, valuesOfLines } from "./settings.ts";
import { hasForeignLink, SERVER_USER } from "./user.ts";
import { IMAGE_DIRECTORIES } from "./volumes.ts";

/** Those of `directories`, and those above them, that the image, a variable or a protected `file` names. */
export function trustedDirectories(
  directories: readonly string[],
  file: string | undefined,
  env: Environment,
  mounts: Mounts,
): readonly string[] {
  const named = file !== undefined && isProtected(file, mounts) ? directories : namedDirectories(env, mounts);
  return named.filter(
    (each) => directories.some((directory) => isWithin(directory, each)) && !isBehindForeignLink(each),
  );
}

function namedDirectories(env: Environment, mounts: Mounts): string[] {
  const trusted = Object.entries(env).filter(([name, value]) => !name.endsWith("_FILE") || isProtected(value!, mounts));
  const settings = readSettings(Object.fromEntries(trusted), new Findings(), mounts);
  const values = valuesOfLines(settings);
  const named = [
    ...IMAGE_DIRECTORIES,
    ...["dataDir", "dataLogDir"].flatMap((key) => values.get(key) ?? []),
    ...["ZOO_DATA_DIR", "ZOO_DATA_LOG_DIR"].flatMap((name) => settings.given.get(name) ?? []),
  ].map((each) => path.resolve(each));
  return [...new Set(named)];
}

/** The directory need not exist. */
function isBehindForeignLink(directory: string): boolean {
  try {
    return hasForeignLink(directory);
  } catch {
    return isBehindForeignLink(path.dirname(directory));
  }
}

/** Whether the server's user can neither change this file nor put another in its place. */
function isProtected(name: string, mounts: Mounts): boolean {
  try {
    const file = path.resolve(name);
    return (
      !hasForeignLink(file) &&
      [file, fs.realpathSync(file)].every((each) => {
        // A mount point cannot be replaced, even by a user who may write to its directory.
        const parents = parentsOf(each).slice(mounts.isMountPoint(each) ? 1 : 0);
        return ![each, ...parents].some(isChangeable);
      })
    );
  } catch {
    return false;
  }
}

function parentsOf(file: string): string[] {
  const parent = path.dirname(file);
  return parent === file ? [] : [parent, ...parentsOf(parent)];
}

function isChangeable(file: string): boolean {
  try {
    fs.accessSync(file, fs.constants.W_OK);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EROFS") return false;
  }
  const stats = fs.statSync(file);
  const isSticky = stats.isDirectory() && (stats.mode & 0o1000) !== 0;
  return stats.uid === SERVER_USER || ((stats.mode & 0o022) !== 0 && !isSticky);
}
