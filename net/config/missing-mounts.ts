/** Refuses directories whose disk /etc/fstab lists, and is not mounted. A server would take them for new, and start empty. */
import fs from "node:fs";
import path from "node:path";
import { cite } from "../../core/base/manual.ts";
import { shellQuote } from "../../core/base/printable.ts";
import type { ServeConfig } from "./file.ts";
import { FSTAB, parseFstab, parseMountInfo, readFstab, readMountInfo } from "../system/mount-table.ts";
import { isWindows } from "../system/platform.ts";
import { ExitCode, StartError } from "../system/start-error.ts";
import type { Unmounted } from "../system/unmounted.ts";
import { findUnmounted } from "../system/unmounted.ts";

/** Call it before anything is created in the directories. Throws {@link StartError}. */
export function checkMounts(config: Pick<ServeConfig, "dataDir" | "dataLogDir" | "where">): void {
  const problems = mountProblems(config);
  if (problems.length > 0) throw new StartError(problems.join("\n"), ExitCode.dataDirectory);
}

/** One message for each line of /etc/fstab. */
export function mountProblems(config: Pick<ServeConfig, "dataDir" | "dataLogDir" | "where">): string[] {
  const fstab = isWindows() ? [] : parseFstab(readFstab());
  const found = (["dataDir", "dataLogDir"] as const).flatMap((key) => {
    const files = path.resolve(config[key], "version-2");
    return findUnmounted(files, fstab, () => parseMountInfo(readMountInfo())).map((one) => ({ ...one, key, files }));
  });
  // The advice for one directory must not hide the files of the other.
  const used = found.find(({ files }) => mayHaveFiles(files))?.files;
  return Map.groupBy(found, ({ entry }) => entry.line)
    .values()
    .map(
      ([first]) => `${config.where(first!.key)}: ${problemOf(first!, config[first!.key])}. ${adviceFor(first!, used)}`,
    )
    .toArray();
}

/** The line's source and options may hold a password. */
function problemOf({ entry, earlyBind }: Unmounted, directory: string): string {
  const listed = `${FSTAB}:${entry.line} lists a mount at ${entry.point}, which ${directory} needs`;
  return earlyBind === undefined
    ? `${listed}, but it is not mounted`
    : `${listed}, but ${earlyBind.point} (line ${earlyBind.line}) was bound without it`;
}

/** `used` is a `version-2` that has files without its disk. */
function adviceFor({ entry, earlyBind }: Unmounted, used: string | undefined): string {
  if (used !== undefined) {
    return (
      `${used} may have files that were written without their disk, and a mount would hide them. ` +
      `Before you mount anything, follow ${cite("unmountedDisk")}`
    );
  }
  const steps =
    earlyBind === undefined
      ? `run "mount ${shellQuote(entry.point)}"`
      : `unmount ${earlyBind.point}, mount ${entry.point} if it is not mounted, and mount ${earlyBind.point} again`;
  return `While the server is stopped, ${steps}. If that disk does not exist, see ${cite("unmountedDisk")}`;
}

function mayHaveFiles(directory: string): boolean {
  try {
    return fs.readdirSync(directory).length > 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES";
  }
}
