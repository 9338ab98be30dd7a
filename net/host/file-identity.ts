/** Tells from `stat` alone whether a name still refers to the same file. In doubt it does, so there is no false alarm. */
import type { BigIntStats } from "node:fs";

export type FileStat = Pick<BigIntStats, "ino" | "size" | "birthtimeNs" | "ctimeNs" | "mtimeNs">;

/** Whether nothing has happened to a file between two results, not even a change of its owner. */
export function isUntouched(before: FileStat | undefined, now: FileStat): boolean {
  return before?.ctimeNs === now.ctimeNs && before.mtimeNs === now.mtimeNs && before.size === now.size;
}

/** One for each file system, since it learns what that one reports. */
export class FileIdentities {
  #hasBirthTimes = false;
  #hasStableInodes = true;

  /** Where there is no time of birth, Node reports 0 or one of the other times. */
  observe({ birthtimeNs, ctimeNs, mtimeNs }: FileStat): void {
    this.#hasBirthTimes ||= birthtimeNs > 0n && birthtimeNs !== ctimeNs && birthtimeNs !== mtimeNs;
  }

  /** Takes two results in a row for one file. */
  observeTwice(first: FileStat, second: FileStat): void {
    if (first.ino !== second.ino && first.ctimeNs === second.ctimeNs) this.#hasStableInodes = false;
  }

  /** `before` is the last result for which the file was the server's own. */
  isReplaced(before: FileStat, now: FileStat): boolean {
    // A file that has been cut in place has lost its contents just the same.
    if (now.size < before.size) return true;
    if (this.#hasBirthTimes && before.birthtimeNs > 0n) {
      // ext4 gives a new file the inode of the one just removed. An earlier birth proves nothing: `touch` does that on macOS.
      if (now.birthtimeNs >= before.birthtimeNs) return now.birthtimeNs > before.birthtimeNs;
    }
    // Some network file systems number a file anew whenever it leaves their cache. That changes none of its times.
    const hasInodes = this.#hasStableInodes && before.ino !== 0n && now.ino !== 0n;
    return hasInodes && now.ino !== before.ino && now.ctimeNs !== before.ctimeNs;
  }
}
