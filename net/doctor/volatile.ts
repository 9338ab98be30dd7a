/** Finds data directories whose files do not last. The sample configurations of Apache and Debian have one. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { nearestExisting } from "../directories/volume-size.ts";

/** The types of tmpfs and ramfs in Linux's statfs. */
const IN_MEMORY = [0x0102_1994, 0x8584_58f6];
const REMEDY =
  "to keep the data, stop the server, move the directory with all its files to a disk outside the temporary directories, and name the new path here";

/** Undefined if nothing is known against `directory`, which need not exist. */
export function whyVolatile(directory: string): string | undefined {
  const existing = nearestExisting(directory);
  if (isInMemory(existing))
    return `${directory} is on a file system in memory, so a reboot loses all its data; ${REMEDY}`;
  // A link in a temporary directory is removed too, and the server then starts empty.
  const names = [directory, resolved(existing)];
  const temporary = [os.tmpdir(), ...(path.sep === "/" ? ["/tmp", "/var/tmp"] : [])].find((each) =>
    [each, resolved(each)].some((parent) =>
      names.some((name) => path.join(name, "/").startsWith(path.join(parent, "/"))),
    ),
  );
  return (
    temporary &&
    `${directory} is in the temporary directory ${temporary}, which a reboot or a cleaner may empty; ${REMEDY}`
  );
}

/** Other checks report a directory that cannot be read. */
function isInMemory(directory: string): boolean {
  try {
    return IN_MEMORY.includes(fs.statfsSync(directory).type);
  } catch {
    return false;
  }
}

function resolved(directory: string): string {
  try {
    return fs.realpathSync(directory);
  } catch {
    return directory;
  }
}
