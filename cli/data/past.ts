/** What `vivarium data history` and `export` share: their arguments, and their messages on standard error. */
import type { Millis } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import { shellQuote } from "../../core/base/printable.ts";
import { requirePath } from "../../core/client/paths.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { PastFiles, Target } from "../../core/storage/past/files.ts";
import { pastFilesOf, pastFilesOfBackup } from "../../net/data/past-files.ts";
import { kindOfFile } from "../../net/data/read-files.ts";
import type { LogDirOption } from "./arguments.ts";
import { configOf, refuse, statOf } from "./arguments.ts";
import { RECORD_BYTES_MAX } from "./inspect.ts";
import { formatTime, parseTarget } from "./moment.ts";
import { hex, say } from "./records.ts";

export function note(text: string): Promise<void> {
  return say(text, process.stderr);
}

export function isBackup(source: string): boolean {
  return statOf(source).isFile() && kindOfFile(source) === "snapshot";
}

/** `onDamage` is called after each damage has been printed. */
export function openPast(source: string, options: LogDirOption, onDamage?: () => void): PastFiles {
  const report = (file: string, damage: string): void => {
    void note(`${file} is damaged or incomplete: ${damage}`);
    onDamage?.();
  };
  if (isBackup(source)) {
    if (options.logDir !== undefined) refuse("--log-dir goes with a data directory, not with a backup");
    return pastFilesOfBackup(source, { ...DEFAULT_SERVER_CONFIG, juteMaxBuffer: RECORD_BYTES_MAX }, report);
  }
  // Apache's servers often get their limit from a flag, which zoo.cfg does not show.
  const config = configOf(source, options);
  return pastFilesOf({ ...config, server: { ...config.server, juteMaxBuffer: RECORD_BYTES_MAX } }, report);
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
