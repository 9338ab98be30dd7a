/**
 * Detects whether the machine crashed or lost power while a server was using a directory. A running server keeps the id
 * of the current boot in a file, and removes it when it stops. Only Linux has such an id; elsewhere no power loss is
 * ever assumed.
 *
 * Without `forceSync` the logs are not durable after a stop either. So the file stays, and a power loss is assumed
 * unless it shows that the machine has been up since.
 */
import fs from "node:fs";
import path from "node:path";
import { syncDirectory } from "./directories.ts";

export const BOOT_FILE = ".vivarium.boot";

export class BootMarker {
  /** If true, recovery may find partly written, unsynced data. {@link set} resets it. */
  lostPower: boolean;
  readonly #file: string;
  readonly #forceSync: boolean;
  readonly #boot = readOrNothing("/proc/sys/kernel/random/boot_id");

  /** Only reads. */
  constructor(logDirectory: string, forceSync: boolean) {
    this.#forceSync = forceSync;
    this.#file = path.join(logDirectory, BOOT_FILE);
    const last = readOrNothing(this.#file);
    this.lostPower = this.#boot === "" || last === "" ? !forceSync : last !== this.#boot;
  }

  /** Call it after recovery and before the first write. */
  set(): void {
    this.lostPower = false;
    if (this.#boot === "") return;
    try {
      // Overwrite in place, which needs no free space on a full disk.
      const fd = fs.openSync(this.#file, fs.constants.O_WRONLY | fs.constants.O_CREAT, 0o644);
      try {
        fs.ftruncateSync(fd, fs.writeSync(fd, this.#boot));
        fs.fsyncSync(fd);
      } finally {
        fs.closeSync(fd);
      }
      syncDirectory(path.dirname(this.#file));
    } catch {
      // A server on a full disk still serves reads. Without the file a torn log counts as damaged, which loses nothing.
    }
  }

  /** After a clean stop. */
  clear(): void {
    if (this.lostPower || !this.#forceSync) return;
    try {
      fs.rmSync(this.#file, { force: true });
      syncDirectory(path.dirname(this.#file));
    } catch {
      // The file system is read-only. The file means nothing until the next boot.
    }
  }
}

function readOrNothing(file: string): string {
  try {
    return fs.readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
