import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll } from "vitest";

/** A temporary directory that is removed after the last test of the file. */
export function directoryForFile(prefix: string): string {
  const directory = mkdtempSync(path.join(tmpdir(), prefix));
  afterAll(() => rmSync(directory, { recursive: true }));
  return directory;
}
