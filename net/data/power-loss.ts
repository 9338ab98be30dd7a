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
import type { Facts } from "../../core/actor.ts";
import { BOOT_FILE, bootId, readBootId } from "../system/boot.ts";
import { syncDirectory } from "../system/directories.ts";
import { describeSystemError } from "../system/system-error.ts";

export { BOOT_FILE };

export class BootMarker {
  /** If true, recovery may find partly written, unsynced data. {@link set} resets it. */
  lostPower: boolean;
  readonly #file: string;
  readonly #forceSync: boolean;
  readonly #boot = bootId();
  readonly #facts: Pick<Facts, "log"> | undefined;
  readonly #isOtherDisk: () => boolean;
  #hasFailed = false;

  /** Only reads. While `isOtherDisk`, the marker is that of a disk which this server has not recovered from. */
  constructor(
    logDirectory: string,
    forceSync: boolean,
    facts?: Pick<Facts, "log">,
    isOtherDisk = (): boolean => false,
  ) {
    this.#isOtherDisk = isOtherDisk;
    this.#facts = facts;
    this.#forceSync = forceSync;
    this.#file = path.join(logDirectory, BOOT_FILE);
    const last = this.#read();
    this.lostPower = this.#boot === "" || last === "" ? !forceSync : last !== this.#boot;
  }

  /**
   * Call it after recovery and before the first write, and again if the file is gone. Returns whether the marker is
   * stored, or the platform needs none.
   */
  set(): boolean {
    this.lostPower = false;
    if (this.#boot === "") return true;
    try {
      if (this.#isOtherDisk()) return false;
      // Overwrite in place, which needs no free space on a full disk.
      const fd = fs.openSync(this.#file, fs.constants.O_WRONLY | fs.constants.O_CREAT, 0o644);
      try {
        // A disk may have appeared since the first check. One that appears after this check does not get the write.
        if (this.#isOtherDisk()) return false;
        fs.writeFileSync(fd, this.#boot);
        fs.ftruncateSync(fd, this.#boot.length);
        fs.fsyncSync(fd);
      } finally {
        fs.closeSync(fd);
      }
      syncDirectory(path.dirname(this.#file));
    } catch (error) {
      // A server on a full disk still serves reads. Without the file a torn log counts as damaged, which loses nothing.
      if (!this.#hasFailed)
        this.#warn("cannot write the boot marker; until a retry succeeds, a power loss may need a repair", error);
      this.#hasFailed = true;
      return false;
    }
    if (this.#hasFailed) this.#facts?.log("info", "the boot marker is written", { file: this.#file });
    this.#hasFailed = false;
    return true;
  }

  /** Makes no system call unless the last {@link set} failed. */
  retry(): void {
    if (this.#hasFailed) this.set();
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

  #read(): string {
    try {
      return readBootId(this.#file);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT")
        this.#warn("cannot read the boot marker, which tells whether the machine lost power", error);
      return "";
    }
  }

  #warn(message: string, error: unknown): void {
    this.#facts?.log("warn", message, { file: this.#file, reason: describeSystemError(error) });
  }
}
