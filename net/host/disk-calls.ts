/** Wrappers around node:fs that handle short reads and writes, list files with sizes, and classify errors. */
import fs from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import type { DiskError, FileEntry } from "../../core/actor.ts";
import { modeOfDirectory } from "../system/data-access.ts";
import { flagsForSync, isWindows, lacksDirectorySync } from "../system/platform.ts";
import { inTurn } from "./in-turn.ts";

type Failure = NodeJS.ErrnoException | undefined;
export type Listed = (error: Failure, files: FileEntry[]) => void;

/** How Windows refuses to replace or remove a file that another program has open, such as a virus scanner. */
const IN_USE = ["EPERM", "EBUSY", "EACCES"];
const IN_USE_ATTEMPTS = 20;
const IN_USE_PAUSE_MS = 50;
/** A directory may have the files of years, and the log's writes must not queue behind a call for each. */
const STATS_AT_ONCE = 256;
/** Node throws if the length of one read or write needs more than 31 bits. */
const CALL_BYTES_MAX = 2 ** 30;

export function diskError(error: NodeJS.ErrnoException): DiskError {
  switch (error.code) {
    case "ENOENT":
      return "missing";
    case "ENOSPC":
    case "EDQUOT":
      return "full";
    case "EACCES":
    case "EPERM":
    case "EROFS":
      return "denied";
    default:
      return "io";
  }
}

/** Writes `bytes[from..to)` at `position` of the file. */
export function writeAll(
  fd: number,
  bytes: Uint8Array,
  from: number,
  to: number,
  position: number,
  then: (error: Failure) => void,
): void {
  fs.write(fd, bytes, from, Math.min(to - from, CALL_BYTES_MAX), position, (error, written) => {
    if (error) return then(error);
    if (from + written === to) return then(undefined);
    writeAll(fd, bytes, from + written, to, position + written, then);
  });
}

/** Fills `bytes[from..]` from `offset + from` of the file. `got` is less than the length if the file ends first. */
export function readAll(
  fd: number,
  bytes: Uint8Array,
  from: number,
  offset: number,
  then: (error: Failure, got: number) => void,
): void {
  if (from === bytes.length) return then(undefined, from);
  fs.read(fd, bytes, from, Math.min(bytes.length - from, CALL_BYTES_MAX), offset + from, (error, got) => {
    if (error) return then(error, from);
    if (got === 0) return then(undefined, from);
    readAll(fd, bytes, from + got, offset, then);
  });
}

/** Succeeds where directories cannot be synced, if this one exists. */
export function syncDirectoryLater(directory: string, then: (error: Failure) => void): void {
  const done = (error: NodeJS.ErrnoException | null): void =>
    then(error === null || lacksDirectorySync(error) ? undefined : error);
  fs.open(directory, flagsForSync(), (openError, fd) => {
    if (openError) return done(openError);
    fs.fsync(fd, (error) => fs.close(fd, () => done(error)));
  });
}

/** As `makeDirectories`, for a running server. */
export async function makeDirectoriesLater(directory: string): Promise<void> {
  if (await isDirectory(directory)) return;
  const parent = path.dirname(directory);
  if (parent !== directory) await makeDirectoriesLater(parent);
  try {
    await fs.promises.mkdir(directory, modeOfDirectory(directory));
  } catch (error) {
    if (!(await isDirectory(directory))) throw error;
  }
  await promisify(syncDirectoryLater)(parent);
}

async function isDirectory(file: string): Promise<boolean> {
  const stat = await fs.promises.stat(file).catch(() => undefined);
  return stat?.isDirectory() === true;
}

/** A close error is irrelevant, as the data is synced or abandoned. On Windows the file is free when this returns. */
export function closeFile(fd: number): void {
  if (!isWindows()) return fs.close(fd, () => {});
  try {
    fs.closeSync(fd);
  } catch {}
}

export function removeFile(file: string, then: (error: Failure) => void): void {
  retryWhileInUse((done) => fs.unlink(file, done), then);
}

function retryWhileInUse(
  attempt: (done: fs.NoParamCallback) => void,
  then: (error: Failure) => void,
  left: number = IN_USE_ATTEMPTS,
): void {
  attempt((error) => {
    if (!error || !isWindows() || !IN_USE.includes(error.code ?? "") || left === 1) return then(error ?? undefined);
    setTimeout(() => retryWhileInUse(attempt, then, left - 1), IN_USE_PAUSE_MS);
  });
}

/** A rename that makes the directory of `to` if it is missing, and that works when version-2 is a mount point. */
export function moveFile(from: string, to: string, then: (error: Failure) => void): void {
  if (path.dirname(from) === path.dirname(to)) return renameFile(from, to, then);
  moveAcross(from, to).then(() => then(undefined), then);
}

function renameFile(from: string, to: string, then: (error: Failure) => void): void {
  retryWhileInUse((done) => fs.rename(from, to, done), then);
}

async function moveAcross(from: string, to: string): Promise<void> {
  await makeDirectoriesLater(path.dirname(to));
  try {
    await promisify(renameFile)(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EXDEV") throw error;
    // Copy under a temporary name, so that a crash cannot leave a partial file at `to`.
    await fs.promises.copyFile(from, `${to}.tmp`);
    await fs.promises.appendFile(`${to}.tmp`, "", { flush: true });
    await promisify(renameFile)(`${to}.tmp`, to);
    await promisify(syncDirectoryLater)(path.dirname(to));
    await promisify(removeFile)(from);
  }
}

/** Files only, in code-unit order. A missing directory is empty. `atOnce` limits the threads that it takes. */
function listDirectory(directory: string, then: Listed, atOnce: number = STATS_AT_ONCE): void {
  fs.readdir(directory, (listError, names) => {
    if (listError) return then(listError.code === "ENOENT" ? undefined : listError, []);
    const files: FileEntry[] = [];
    let failure: Failure;
    let missing = names.length;
    const finish = (): void =>
      then(
        failure,
        files.sort((a, b) => (a.name < b.name ? -1 : 1)),
      );
    if (missing === 0) return finish();
    const statNext = (): void => {
      const name = names.pop()!;
      fs.stat(`${directory}${path.sep}${name}`, (error, stat) => {
        // Skip directories, and files that were removed since the listing.
        if (!error && stat.isFile()) files.push({ name, size: stat.size });
        else if (error && error.code !== "ENOENT") failure ??= error;
        if (--missing === 0) finish();
        else if (names.length > 0) statNext();
      });
    };
    for (let started = 0; started < atOnce && names.length > 0; started++) statNext();
  });
}

/** The callbacks that wait for the listing of a directory to begin. */
const dueListings = new Map<string, Listed[]>();

/** As {@link listDirectory}. A server lists its snapshots and its logs together, and they are often in one directory. */
export function listOnce(directory: string, then: Listed): void {
  const waiting = dueListings.get(directory) ?? [];
  waiting.push(then);
  if (dueListings.has(directory)) return;
  dueListings.set(directory, waiting);
  process.nextTick(() => {
    dueListings.delete(directory);
    listDirectory(directory, (error, files) => waiting.forEach((listed) => listed(error, files)));
  });
}

/** As {@link listDirectory}, on the one thread that the calls below `root` share. */
export function listInTurn(root: string, directory: string, then: Listed): void {
  const list = (endTurn: () => void): void => {
    const listed: typeof then = (error, files) => {
      endTurn();
      then(error, files);
    };
    listDirectory(directory, listed, 1);
  };
  void inTurn(root, () => new Promise<void>(list));
}

export function unlessGone(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT" && error.code !== "ENOTDIR") throw error;
}
