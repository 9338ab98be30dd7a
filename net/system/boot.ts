/** Tells this boot of the machine from earlier ones. A process's id and start time are unique only within one boot. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";

/** The boot marker, in dataLogDir. */
export const BOOT_FILE = ".vivarium.boot";

/** Some file systems round a file's time to two seconds. */
const FILE_TIME_SLACK_MS = 2000;

/** Empty outside Linux. */
export function bootId(): string {
  return orUndefined(() => fs.readFileSync("/proc/sys/kernel/random/boot_id", "utf8")) ?? "";
}

/** From a marker or a lock. Given an encoding, `readFileSync` would abort the process if `close` fails. */
export function readBootId(file: string): string {
  return fs.readFileSync(file).toString();
}

/**
 * Whether a lock, whose name fits the live process `pid`, belongs to that process or is left from an earlier boot.
 * `ownFd` is the caller's own lock in the same directory, which is the same file if the names are equal.
 *
 * A holder keeps its lock open, and writes the boot id into it. The id is missing after a full disk, and releases up to
 * 0.6.0 do neither. Only then does the file's time count.
 */
export function stateOfLock(lock: string, pid: number, ownFd: number): "held" | "stale" | "unknown" {
  const boot = bootId();
  if (boot === "") return "unknown";
  const isSelf = pid === process.pid;
  const open = orUndefined(() => (isSelf ? openFilesOf("self", ownFd) : openFilesOf(pid)));
  if (open !== undefined && includesLock(open, lock)) return "held";
  const written = orUndefined(() => readBootId(lock));
  if (written === undefined) return "unknown";
  // A virtual machine that resumes from a saved state repeats even its boot id.
  if (written === boot) return isSelf && open !== undefined ? "stale" : "held";
  if (written.length === boot.length && written.endsWith("\n")) return "stale";

  const directory = fs.realpathSync(path.dirname(lock));
  if (open?.some((file) => file.startsWith(path.join(directory, "version-2"))) === true) return "held";
  const { mtimeMs } = fs.statSync(lock);
  if (isSelf) return isInOwnLifetime(mtimeMs) ? "unknown" : "stale";
  // The server that wrote this marker had removed the older locks. An old marker proves nothing: recovery precedes it.
  if (orUndefined(() => readBootId(path.join(directory, BOOT_FILE))) === boot) return "held";
  return mtimeMs < earliestTimeOfBoot(pid, ownFd) - FILE_TIME_SLACK_MS ? "stale" : "unknown";
}

/** True if this process is known to have no descriptor of `lock` but `ownFd`. It does not touch the lock's volume. */
export function isOnlyHolder(lock: string, ownFd?: number): boolean {
  const open = bootId() === "" ? undefined : orUndefined(() => openFilesOf("self", ownFd));
  return open !== undefined && !includesLock(open, lock);
}

function includesLock(open: readonly string[], lock: string): boolean {
  return open.some((file) => path.basename(file).startsWith(path.basename(lock)));
}

/** By the wall clock as it was at the start, or as it is now. */
function isInOwnLifetime(time: number): boolean {
  const age = process.uptime() * 1000;
  const starts = [performance.timeOrigin, Date.now() - age];
  return time >= Math.min(...starts) - FILE_TIME_SLACK_MS && time <= Math.max(...starts) + age + FILE_TIME_SLACK_MS;
}

/**
 * No file that `pid` has made is older than this. The uptime alone would not do, since the wall clock may have been
 * stepped forward. An entry of /proc keeps the time at which it was mounted or first used, by the clock of that moment.
 */
function earliestTimeOfBoot(pid: number, newFile: number): number {
  const now = Date.now();
  const recorded = ["/proc", `/proc/${pid}`, `/proc/${pid}/root/proc`].map(
    (entry) => orUndefined(() => fs.statSync(entry).mtimeMs) ?? now,
  );
  // A network file system has its own clock.
  const lag = Math.max(0, now - fs.fstatSync(newFile).mtimeMs);
  return Math.min(now - os.uptime() * 1000, ...recorded) - lag;
}

/** Linux appends " (deleted)" to a removed file. Throws for another user's process. */
function openFilesOf(pid: number | "self", exceptFd?: number): string[] {
  return fs.readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return Number(fd) === exceptFd ? [] : [fs.readlinkSync(`/proc/${pid}/fd/${fd}`)];
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
      throw error;
    }
  });
}

function orUndefined<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
