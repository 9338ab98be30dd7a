/** Checks and writes the files that flags such as `--save` name. */
import fs from "node:fs";
import path from "node:path";
import type { OutputKind } from "../../net/system/output-file.ts";
import { whyProtected } from "../../net/system/output-file.ts";
import { makeDirectories } from "../../net/system/directories.ts";
import { UsageError } from "./usage.ts";

export interface Output {
  readonly flag: string;
  /** Undefined if the flag was not given. */
  readonly file: string | undefined;
  readonly kind: OutputKind;
}

/** Call it before the work begins. Throws a {@link UsageError} if an output would replace a user's file or another output. */
export function checkOutputs(outputs: readonly Output[]): void {
  for (const [i, { flag, file, kind }] of outputs.entries()) {
    if (file === undefined || redirectedStream(file) !== undefined) continue;
    if (statOf(file)?.isDirectory()) throw new UsageError(`${flag}: cannot write ${file}: it is a directory`);
    const reason = whyProtected(file, kind);
    if (reason !== undefined) throw new UsageError(`${flag}: ${reason}. Give ${flag} the name of a new file`);
    const other = outputs.slice(0, i).find((one) => one.file !== undefined && isSameFile(one.file, file));
    if (other !== undefined)
      throw new UsageError(`${other.flag} and ${flag} both name ${file}. Give each its own file`);
  }
}

/** Writes a file that has been checked. Throws a {@link UsageError}. */
export function writeOutput(
  file: string,
  content: string | Buffer,
  { makesDirectories = false }: { readonly makesDirectories?: boolean } = {},
): void {
  try {
    if (makesDirectories) makeDirectories(path.dirname(file));
    fs.writeFileSync(redirectedStream(file) ?? file, content);
  } catch (error) {
    throw new UsageError(`cannot write ${file}: ${(error as Error).message}`, { cause: error });
  }
}

/** Whether both names lead to one regular file, which need not exist yet. */
export function isSameFile(first: string, second: string): boolean {
  const a = statOf(first);
  const b = statOf(second);
  if (a !== undefined && !a.isFile()) return false;
  // Some network file systems have no inode numbers.
  if (a !== undefined && b !== undefined && a.ino !== 0n) return a.dev === b.dev && a.ino === b.ino;
  return destinationOf(first) === destinationOf(second);
}

/** Whether a second write would not replace the first, as with a pipe, a terminal or a redirected descriptor. */
export function isStream(file: string): boolean {
  return statOf(file)?.isFile() === false || redirectedStream(file) !== undefined;
}

/** The descriptor behind a name such as /dev/stdout, if it is a regular file. Opening it again would truncate a log. */
export function redirectedStream(file: string): number | undefined {
  if (statOf(file)?.isFile() !== true) return undefined;
  if (file === "/dev/stdout") return 1;
  if (file === "/dev/stderr") return 2;
  const [, fd] = /^\/(?:dev|proc\/self)\/fd\/(\d+)$/.exec(file) ?? [];
  return fd === undefined ? undefined : Number(fd);
}

/** The absolute path at which a write would create the file, through any symbolic links. */
function destinationOf(file: string): string {
  try {
    return fs.realpathSync.native(file);
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    if (!isMissing || path.dirname(file) === file) return path.resolve(file);
  }
  const directory = destinationOf(path.dirname(file));
  const isLink = fs.lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return path.resolve(directory, isLink ? fs.readlinkSync(file) : path.basename(file));
}

function statOf(file: string): fs.BigIntStats | undefined {
  try {
    return fs.statSync(file, { bigint: true });
  } catch {
    // The guard or the write reports the error.
    return undefined;
  }
}
