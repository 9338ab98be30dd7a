/** What differs between operating systems. docs/package.md lists the effects. */

export function isWindows(): boolean {
  return process.platform === "win32";
}

/**
 * Whether the error of opening or syncing a directory means that there is no such operation: Windows has none, and
 * some network file systems answer EINVAL. Any other error means that a name may not be durable.
 */
export function lacksDirectorySync({ code, syscall }: NodeJS.ErrnoException): boolean {
  if (isWindows()) return code === "EISDIR" || code === "EPERM" || code === "EINVAL";
  return code === "EINVAL" && syscall === "fsync";
}

/** The command that a user types to end a process at once. */
export function killCommand(pid: number | string): string {
  return isWindows() ? `taskkill /F /PID ${pid}` : `kill -9 ${pid}`;
}
