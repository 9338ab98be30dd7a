/** The descriptors of a process, from Linux's /proc. */
import fs from "node:fs";

export function openFiles(pid: number): { target: string; isRemoved: boolean; size: number }[] {
  return fs.readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    const link = `/proc/${pid}/fd/${fd}`;
    try {
      const stat = fs.statSync(link);
      return [{ target: fs.readlinkSync(link), isRemoved: stat.isFile() && stat.nlink === 0, size: stat.size }];
    } catch {
      // It was closed after the listing.
      return [];
    }
  });
}
