/** Creates directories, and locks them so that two processes never write into one. */
import fs from "node:fs";
import path from "node:path";
import { promisify } from "node:util";
import { bootId, isOnlyHolder, stateOfLock } from "./boot.ts";
import { modeOfDirectory } from "./data-access.ts";
import type { FlockOutcome } from "./flock.ts";
import { flock, flockLater, hasContainers, probeFlock } from "./flock.ts";
import { flagsForSync, lacksDirectorySync } from "./platform.ts";
import { ExitCode, StartError } from "./start-error.ts";
import { describeSystemError, isSystemError } from "./system-error.ts";

export const REASONS: Readonly<Record<string, string>> = {
  EACCES: "permission denied",
  ENOENT: "it cannot be created",
  EPERM: "permission denied",
  EROFS: "the file system is read-only",
  ENOTDIR: "part of the path is a file",
  EEXIST: "part of the path is a file",
  ENOSPC: "the disk is full",
  EDQUOT: "the disk is full",
};

const UNREACHABLE = new Set(["ENOENT", "ENOTDIR", "EACCES", "EPERM", "ELOOP", "ENAMETOOLONG", "EINVAL"]);

/** The refusal of a directory in which a system call has failed. That call's error is its `cause`. */
export function unusableDirectory(directory: string, where: string, cause: unknown): StartError {
  if (cause instanceof StartError) return cause;
  const reason = REASONS[(cause as NodeJS.ErrnoException).code ?? ""] ?? describeSystemError(cause);
  const error = new StartError(`${where}: ${directory} cannot be used (${reason})`, ExitCode.dataDirectory);
  return Object.assign(error, { cause });
}

/** The name of a lock: its process's id and start time, and its directory's identity. */
export const LOCK_FILE: RegExp = /^\.vivarium\.(\d+)\.(\d+)\.(\d+-\d+)\.lock$/;

/** Creates one level at a time: Node's `recursive` loops forever where mkdir fails with ENOENT, as in /proc. */
export function makeDirectories(directory: string): void {
  if (fs.statSync(directory, { throwIfNoEntry: false })?.isDirectory() === true) return;
  const parent = path.dirname(directory);
  if (parent !== directory) makeDirectories(parent);
  try {
    fs.mkdirSync(directory, modeOfDirectory(directory));
  } catch (error) {
    // Another process may have made it just now.
    if ((error as NodeJS.ErrnoException).code !== "EEXIST" || !fs.statSync(directory).isDirectory()) throw error;
  }
  // Otherwise a power failure could lose the directory, with synced files in it.
  syncDirectory(parent);
}

/** False if the path leads to no file. Unlike `existsSync`, throws if the disk fails. */
export function isPresent(file: string): boolean {
  try {
    fs.accessSync(file);
    return true;
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (!isSystemError(error) || UNREACHABLE.has(code)) return false;
    throw error;
  }
}

/** Where a file system ignores case, `realpath` keeps the given spelling, so the inodes are compared too. */
export function isSameDirectory(a: string, b: string): boolean {
  if (a === b) return true;
  if (!isPresent(a) || !isPresent(b)) return false;
  const id = directoryIdOf(a);
  // Some network file systems give every file the inode 0.
  return fs.realpathSync(a) === fs.realpathSync(b) || (id === directoryIdOf(b) && !id.endsWith("-0"));
}

/** False where directories cannot be synced. Throws if a sync fails. */
export function syncDirectory(directory: string): boolean {
  let fd: number | undefined;
  try {
    fd = fs.openSync(directory, flagsForSync());
    fs.fsyncSync(fd);
    return true;
  } catch (error) {
    if (!lacksDirectorySync(error as NodeJS.ErrnoException)) throw error;
    return false;
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}

/** Creates a directory. `where` is the option or key that names it, for the message. Throws {@link StartError}. */
export function prepareDirectory(directory: string, where: string): void {
  try {
    makeDirectories(path.resolve(directory));
  } catch (error) {
    throw unusableDirectory(directory, where, error);
  }
}

/** The descriptor of each claim that is kept open. */
const openClaims = new Map<string, number>();

/** A directory that was opened for its flock. */
interface Flocked {
  readonly fd: number;
  readonly directoryId: string;
  readonly outcome: FlockOutcome;
}

/** By claim. */
const flocked = new Map<string, Flocked>();

const UNSEEN_HOLDER = "another process, which may run in another container";

/**
 * Locks a directory in two ways. A {@link flock} keeps out the processes of every container on this machine. A claim
 * names the holder, and is all that 0.12.0 knows, or that there is where flock is not available.
 *
 * Returns the claim's file, for {@link releaseDirectory}; throws {@link StartError}.
 */
export function claimDirectory(
  directory: string,
  where: string,
  advice = "stop it or choose another directory",
): string {
  let fd: number | undefined;
  try {
    const directoryId = directoryIdOf(directory);
    if (!hasContainers()) return addClaim(directory, directoryId, where, advice);
    fd = fs.openSync(directory, "r");
    // It comes first, because the claim of a holder in another container would be removed as that of a dead process.
    const outcome = flock(fd, () => visibleHolderOf(directory) !== undefined);
    if (outcome === "busy") {
      const pid = visibleHolderOf(directory);
      const other = pid === undefined ? UNSEEN_HOLDER : `process ${pid}`;
      refuse(`${where}: ${directory} is in use by ${pid === process.pid ? "this process" : `${other}; ${advice}`}`);
    }
    const claim = addClaim(directory, directoryId, where, advice);
    closeQuietly(takeFlocked(claim));
    flocked.set(claim, { fd, directoryId, outcome });
    return claim;
  } catch (error) {
    closeQuietly(fd);
    throw unusableDirectory(directory, where, error);
  }
}

/** What taking the flock for `claim` has resulted in. Undefined where there are no containers. */
export function flockOutcomeOf(claim: string): FlockOutcome | undefined {
  return flocked.get(claim)?.outcome;
}

/** Forgets the flock of a claim, and returns its descriptor. */
function takeFlocked(claim: string): number | undefined {
  const fd = flocked.get(claim)?.fd;
  flocked.delete(claim);
  return fd;
}

/**
 * Adds a claim: a file named after the process's id and start time (ids are reused), and after
 * the directory's identity (a backup may contain the claim of a live process).
 *
 * A process creates its own claim first, and then looks for others. Two that start at once see each other, so both may
 * fail, but both never proceed. The claim of a dead process can be removed at any time, because its name is not
 * reused before the next boot. So no OS lock or timeout is needed. {@link stateOfLock} tells the boots apart; the name
 * cannot, because earlier releases must recognise it.
 *
 * Processes in other containers or on other machines are invisible and count as dead. Without /proc the start time is
 * unknown, so a process that got a dead server's id counts as that server.
 */
function addClaim(directory: string, directoryId: string, where: string, advice: string): string {
  let claim: string | undefined;
  try {
    const own = `${ownPrefix()}${directoryId}.lock`;
    const refuseUnlessStale = (name: string, pid: number, ownFd: number): void => {
      const file = path.join(directory, name);
      const state = stateOfLock(file, pid, ownFd);
      if (state === "stale") return;
      const holder = name === own ? "this process" : `process ${pid}; ${advice}`;
      const hint = state === "unknown" ? `. If that process runs no server, delete ${file}` : "";
      refuse(`${where}: ${directory} is in use by ${holder}${hint}`);
    };
    const fd = openClaim(path.join(directory, own), (existing) => refuseUnlessStale(own, process.pid, existing));
    claim = path.join(directory, own);
    // This process may have had a claim here that was removed.
    closeClaim(claim);
    openClaims.set(claim, fd);
    for (const name of fs.readdirSync(directory)) {
      const match = LOCK_FILE.exec(name);
      if (match === null || name === own) continue;
      const pid = Number(match[1]);
      if (match[3] === directoryId && isAlive(pid, Number(match[2]))) refuseUnlessStale(name, pid, fd);
      removeFile(path.join(directory, name));
    }
    const boot = bootId();
    if (boot === "") closeClaim(claim);
    else recordBoot(fd, boot);
    return claim;
  } catch (error) {
    if (claim !== undefined) releaseDirectory(claim);
    throw error;
  }
}

/**
 * As {@link claimDirectory}, for a running server whose claim was removed. It does not block. The server's last inspection
 * has shown no claim of another process, so any such claim is new, and counts as held. If this fails,
 * `previous` is still the claim to release.
 */
export async function claimDirectoryAgain(previous: string, where: string): Promise<string> {
  const directory = path.dirname(previous);
  let claim: string | undefined;
  try {
    await removeClaimLater(previous);
    const { dev, ino } = await fs.promises.stat(directory, { bigint: true });
    await renewFlock(previous, `${dev}-${ino}`, where);
    const own = `${ownPrefix()}${dev}-${ino}.lock`;
    const fd = await openClaimLater(path.join(directory, own));
    if (fd === undefined)
      refuse(`${where}: ${directory} is in use by this process. If it runs no other server, delete ${own} there`);
    claim = path.join(directory, own);
    await closeClaimLater(claim);
    openClaims.set(claim, fd);
    for (const name of await fs.promises.readdir(directory)) {
      const [, pid] = LOCK_FILE.exec(name) ?? [];
      if (pid === undefined || name === own) continue;
      if (!name.startsWith(ownPrefix())) refuse(`${where}: ${directory} is in use by process ${pid}; stop that server`);
      await fs.promises.rm(path.join(directory, name), { force: true });
    }
    const boot = bootId();
    if (boot === "") await closeClaimLater(claim);
    // On a full disk the claim stays empty, and locks all the same.
    else await promisify(fs.writeFile)(fd, boot, { flush: true }).catch(() => {});
    const held = flocked.get(previous);
    flocked.delete(previous);
    if (held !== undefined) flocked.set(claim, held);
    return claim;
  } catch (error) {
    if (claim !== undefined) await removeClaimLater(claim);
    throw unusableDirectory(directory, where, error);
  }
}

/** Keeps the flock without a gap, unless another directory has taken the name. */
async function renewFlock(claim: string, directoryId: string, where: string): Promise<void> {
  if (!hasContainers() || flocked.get(claim)?.directoryId === directoryId) return;
  // Some network file systems give the same directory a new number, and the old lock would refuse the new one.
  await closeLater(takeFlocked(claim));
  const directory = path.dirname(claim);
  const fd = await promisify(fs.open)(directory, "r");
  const outcome = await flockLater(fd);
  if (outcome === "busy") {
    await closeLater(fd);
    refuse(`${where}: ${directory} is in use by ${UNSEEN_HOLDER}; stop that server`);
  }
  flocked.set(claim, { fd, directoryId, outcome });
}

/** A directory that was moved away and back has this server's earlier claim. Undefined if another server may hold it. */
async function openClaimLater(claim: string): Promise<number | undefined> {
  try {
    return await promisify(fs.open)(claim, "wx");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  }
  const fd = await promisify(fs.open)(claim, fs.constants.O_WRONLY | fs.constants.O_NOFOLLOW);
  if (isOnlyHolder(claim, fd)) return fd;
  await promisify(fs.close)(fd);
  return undefined;
}

/** How the names of this process's claims begin. */
function ownPrefix(): string {
  return `.vivarium.${process.pid}.${startTimeOf(process.pid) ?? 0}.`;
}

/** Whether a process that seems alive has the directory. Writes nothing, and is false if it cannot tell. */
export function isLocked(directory: string): boolean {
  return visibleHolderOf(directory) !== undefined || probeFlock(directory) === "busy";
}

/** The id of a process in this container that has a claim, and seems alive. */
function visibleHolderOf(directory: string): number | undefined {
  try {
    for (const name of fs.readdirSync(directory)) {
      const [, pid, start, directoryId] = LOCK_FILE.exec(name) ?? [];
      if (pid === undefined || directoryId !== directoryIdOf(directory) || !isAlive(Number(pid), Number(start)))
        continue;
      // Containers that start together give their processes the same id and start time.
      if (Number(pid) !== process.pid || !isOnlyHolder(path.join(directory, name))) return Number(pid);
    }
  } catch {
    // The holder stays unknown.
  }
  return undefined;
}

/** Takes over an existing file unless `check` throws. It is opened first, so that two threads see each other. */
function openClaim(claim: string, check: (fd: number) => void): number {
  try {
    return fs.openSync(claim, "wx");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  }
  const fd = fs.openSync(claim, fs.constants.O_WRONLY | fs.constants.O_NOFOLLOW);
  try {
    check(fd);
    fs.ftruncateSync(fd);
    return fd;
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

function recordBoot(fd: number, boot: string): void {
  try {
    fs.writeSync(fd, boot);
    fs.fsyncSync(fd);
  } catch {
    // A server on a full disk still serves reads, and an empty claim locks too.
  }
}

function closeClaim(claim: string): void {
  const fd = openClaims.get(claim);
  openClaims.delete(claim);
  closeQuietly(fd);
}

function closeQuietly(fd: number | undefined): void {
  try {
    if (fd !== undefined) fs.closeSync(fd);
  } catch {
    // The descriptor is free even then.
  }
}

/** `rmSync` would report some failures as those of removing a directory. */
function removeFile(file: string): void {
  try {
    fs.unlinkSync(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}

/** Ends the lock whose claim {@link claimDirectory} returned. */
export function releaseDirectory(claim: string): void {
  try {
    fs.rmSync(claim, { force: true });
  } catch {
    // The file system may have become read-only. The next server sees that this process is gone.
  }
  closeClaim(claim);
  closeQuietly(takeFlocked(claim));
}

/** As {@link releaseDirectory}, without blocking. Never rejects. */
export async function releaseDirectoryLater(claim: string): Promise<void> {
  const fd = takeFlocked(claim);
  await removeClaimLater(claim);
  await closeLater(fd);
}

async function removeClaimLater(claim: string): Promise<void> {
  const fd = openClaims.get(claim);
  await fs.promises.unlink(claim).catch(() => {});
  // Another server of this process may have taken the name already.
  if (openClaims.get(claim) === fd) await closeClaimLater(claim);
}

async function closeClaimLater(claim: string): Promise<void> {
  const fd = openClaims.get(claim);
  openClaims.delete(claim);
  await closeLater(fd);
}

async function closeLater(fd: number | undefined): Promise<void> {
  if (fd !== undefined) await promisify(fs.close)(fd).catch(() => {});
}

function refuse(message: string): never {
  throw new StartError(message, ExitCode.dataDirectory);
}

/** Distinguishes a directory from its copies, under any path. */
function directoryIdOf(directory: string): string {
  const { dev, ino } = fs.statSync(directory, { bigint: true });
  return `${dev}-${ino}`;
}

function isAlive(pid: number, start: number): boolean {
  try {
    process.kill(pid, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EPERM") return false;
  }
  const now = startTimeOf(pid);
  return now !== ENDED && (now === undefined || start === 0 || now === start);
}

/** The start time given to a zombie process. */
const ENDED = -1;

/** In clock ticks since the machine started; undefined where there is no /proc. */
function startTimeOf(pid: number): number | undefined {
  try {
    const stat = fs.readFileSync(`/proc/${pid}/stat`, "utf8");
    // The second field is the command in brackets, and may itself hold blanks and brackets.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    // A zombie process holds no lock.
    return fields[0] === "Z" ? ENDED : Number(fields[19]);
  } catch {
    return undefined;
  }
}

export function isWritableDirectory(directory: string): boolean {
  try {
    fs.accessSync(directory, fs.constants.R_OK | fs.constants.W_OK | fs.constants.X_OK);
    return fs.statSync(directory).isDirectory();
  } catch {
    return false;
  }
}
