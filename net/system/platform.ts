/** What differs between operating systems. docs/start/install.md lists the effects. */

export function isWindows(): boolean {
  return process.platform === "win32";
}

/** How to open a file or a directory in order to sync it. Windows syncs only through a descriptor that can write. */
export function flagsForSync(): "r" | "r+" {
  return isWindows() ? "r+" : "r";
}

/**
 * Whether the error of opening or syncing a directory means that the operation is not available. Some network file
 * systems lack it, and Windows may refuse to open a directory for writing. Any other error is a failed sync.
 */
export function lacksDirectorySync({ code, syscall }: NodeJS.ErrnoException): boolean {
  if (isWindows()) return ["EISDIR", "EPERM", "EINVAL", "ENOTSUP", "EBUSY"].includes(code ?? "");
  return (code === "EINVAL" || code === "ENOTSUP") && syscall === "fsync";
}

/** The command that a user types to end a process at once. */
export function killCommand(pid: number | string): string {
  return isWindows() ? `taskkill /F /PID ${pid}` : `kill -9 ${pid}`;
}
