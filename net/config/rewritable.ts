/** Whether a reconfiguration can store its result: it adds files beside zoo.cfg, and renames one over it. */
import fs from "node:fs";
import path from "node:path";
import { isUtf16 } from "../system/decode.ts";
import { isWritableDirectory } from "../system/directories.ts";
import { parseMountInfo, readMountInfo } from "../system/mount-table.ts";

const RISK = "so a restart would bring back the members from before a reconfig, which can cost the quorum";

/** Undefined if it can. `mounts` is the text of Linux's mountinfo. */
export function whyNotRewritable(file: string, mounts: string = readMountInfo()): string | undefined {
  const directory = path.dirname(file);
  const remedy = `keep ${path.basename(file)} in a writable directory that outlasts a restart`;
  if (!isWritableDirectory(directory)) return `this user cannot write to ${directory}, ${RISK}; ${remedy}`;
  const real = path.join(fs.realpathSync(directory), path.basename(file));
  if (parseMountInfo(mounts).some(({ point }) => point === real))
    return `${file} is mounted on its own and cannot be replaced, ${RISK}; ${remedy}, and mount that`;
  return undefined;
}

/** The server edits the file's bytes, and adds a line in UTF-8. Says so if that would damage the file. */
export function whyGarbled(file: string): string | undefined {
  // Reading a pipe again would block.
  if (!fs.statSync(file).isFile() || !isUtf16(fs.readFileSync(file))) return undefined;
  return `the server rewrites ${file}, and would damage it because it is in UTF-16; save it as UTF-8`;
}
