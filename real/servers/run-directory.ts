/** Temporary data directories for real servers. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";

/** Creates a directory, which the caller removes. Also removes those left by killed test processes. */
export function makeRunDirectory(): string {
  const all = os.tmpdir();
  // Containers may share the temporary directory without sharing process ids.
  const ours = `vivarium-test-${os.hostname()}-`;
  for (const name of readdirSync(all)) {
    const pid = name.startsWith(ours) ? Number.parseInt(name.slice(ours.length)) : process.pid;
    if (!isAlive(pid)) remove(path.join(all, name));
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

function remove(directory: string): void {
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch {
    // Its servers may still be exiting. The next run tries again.
  }
}
