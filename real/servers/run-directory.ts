/** Temporary data directories for real servers. */
import { chmodSync, lstatSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";

/** Creates a directory, which the caller removes. Also removes those left by killed test processes. */
export function makeRunDirectory(): string {
  const all = os.tmpdir();
  // Containers may share the temporary directory without sharing process ids.
  const ours = `vivarium-test-${os.hostname()}-`;
  for (const name of readdirSync(all)) {
    const pid = name.startsWith(ours) ? Number.parseInt(name.slice(ours.length)) : process.pid;
    if (!isAlive(pid)) removeRunDirectory(path.join(all, name));
  }
  return mkdtempSync(path.join(all, `${ours}${process.pid}-`));
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    // It may be another user's.
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

/** Never throws, since that would hide the run's verdict. */
export function removeRunDirectory(directory: string): void {
  const remove = (): void => rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  try {
    remove();
  } catch {
    try {
      makeWritable(directory);
      remove();
    } catch {
      // Its servers may still be exiting. A later process tries again.
    }
  }
}

/** A command may have left read-only directories. Links are not followed. */
function makeWritable(directory: string): void {
  if (!lstatSync(directory).isDirectory()) return;
  chmodSync(directory, 0o700);
  for (const name of readdirSync(directory)) makeWritable(path.join(directory, name));
}
