/** What `vivarium data history` and `export` share: their arguments, and their messages on standard error. */
import fs from "node:fs";
import { basename, join, resolve } from "node:path";
import type { Millis } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import { shellQuote } from "../../core/base/printable.ts";
import { requirePath } from "../../core/client/paths.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { PastFiles, Target } from "../../core/storage/past/files.ts";
import { filesIn } from "../../net/backup/file.ts";
import { findKept } from "../../net/data/kept.ts";
import { pastFilesAmong, pastFilesOf, pastFilesOfBackup } from "../../net/data/past-files.ts";
import { compressionIn, kindOfFile } from "../../net/data/read-files.ts";
import type { LogDirOption } from "./arguments.ts";
import { configOf, refuse, statOf } from "./arguments.ts";
import { RECORD_BYTES_MAX } from "./inspect.ts";
import { formatTime, parseTarget } from "./moment.ts";
import { hex, say } from "./records.ts";

const ANY_SIZE = { ...DEFAULT_SERVER_CONFIG, juteMaxBuffer: RECORD_BYTES_MAX };

export function note(text: string): Promise<void> {
  return say(text, process.stderr);
}

export function isBackup(source: string): boolean {
  return statOf(source).isFile() && (kindOfFile(source) === "snapshot" || compressionIn(source) !== "none");
}

/** `onDamage` is called after each damage has been printed. */
export function openPast(source: string, options: LogDirOption, onDamage?: () => void): PastFiles {
  const report = (file: string, damage: string): void => {
    noteDamage(file, damage);
    onDamage?.();
  };
  if (isBackup(source)) {
    if (options.logDir !== undefined) refuse("--log-dir goes with a data directory, not with a backup");
    return pastFilesOfBackup(source, ANY_SIZE, report);
  }
  if (isBare(source)) {
    const files = pastFilesAmong([source, options.logDir ?? source].flatMap(filesOf), "", ANY_SIZE, report);
    if (files.logs.length > 0 || (files.snapshots.length > 0 && options.logDir !== undefined)) return files;
    if (files.snapshots.length > 0)
      refuse(
        `${source} holds no transaction log. If the logs are elsewhere, give their directory as --log-dir. If there are none, give the same directory again.`,
      );
  }
  // Apache's servers often get their limit from a flag, which zoo.cfg does not show.
  const config = configOf(source, options);
  return pastFilesOf({ ...config, server: { ...config.server, juteMaxBuffer: RECORD_BYTES_MAX } }, report);
}

/** One set of `vivarium data kept`, from both directories of the server. */
export async function openKept(server: string, name: string, { logDir }: LogDirOption): Promise<PastFiles> {
  if (isBackup(server)) refuse("--kept goes with a server's zoo.cfg or data directory, not with a backup");
  const { dataDir, dataLogDir } = configOf(server, { logDir });
  const sets = await findKept(dataDir, dataLogDir);
  const short = (text: string): string => text.replace(/-\*?$/, "");
  const names = sets.map((set) => short(set.name));
  const set =
    sets[names.indexOf(short(name))] ??
    refuse(`--kept ${name}: this server keeps ${names.length === 0 ? "no files" : `only ${names.join(", ")}`}`);
  if (set.name.startsWith("abandoned-restore.")) return pastFilesOfBackup(set.files[0]!, ANY_SIZE, noteDamage);
  const files = pastFilesAmong(set.files, set.isPermanent ? "" : `${short(name)}-`, ANY_SIZE, noteDamage);
  return files.snapshots.length > 0
    ? files
    : refuse(`${name} has no snapshot. To read its logs, use "vivarium data print"`);
}

function noteDamage(file: string, damage: string): void {
  void note(`${file} is damaged or incomplete: ${damage}`);
}

/** A directory without `version-2`, as a restore keeps it. */
function isBare(source: string): boolean {
  return (
    statOf(source).isDirectory() &&
    basename(resolve(source)) !== "version-2" &&
    !fs.existsSync(join(source, "version-2"))
  );
}

function filesOf(directory: string): string[] {
  if (!statOf(directory).isDirectory()) refuse(`${directory} is not a directory`);
  const inner = filesIn(directory);
  return fs.readdirSync(inner).map((name) => join(inner, name));
}

export function pathArgument(path: string): string {
  try {
    requirePath(path);
    return path;
  } catch (error) {
    return refuse((error as Error).message);
  }
}

export function sessionArgument(option: string, text: string): SessionId {
  if (!/^0x[\da-f]{1,16}$/i.test(text.trim()))
    refuse(`${option} ${text}: expected a session such as 0x100000d8f4a0000`);
  return BigInt.asIntN(64, BigInt(text.trim().toLowerCase())) as SessionId;
}

/** Says how it has understood a time. */
export async function targetArgument(option: string, text: string | undefined): Promise<Target | undefined> {
  if (text === undefined) return undefined;
  const target = await parseTarget(option, text);
  if ("time" in target) await note(`${option} is ${formatTime(target.time)}.`);
  return target;
}

export function formatMoment({ zxid, time }: { readonly zxid: number; readonly time: Millis | undefined }): string {
  return time === undefined ? hex(zxid) : `${hex(zxid)} at ${formatTime(time)}`;
}

/** The beginning of a command for the same files. */
export function commandFor(name: string, source: string, path: string, { logDir }: LogDirOption): string {
  const words = [source, ...(logDir === undefined ? [] : ["--log-dir", logDir])].map((word) => shellQuote(word));
  return `vivarium data ${name} ${words.join(" ")} ${shellQuote(path, false)}`;
}
