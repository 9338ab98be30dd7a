/** Builds a release from this repository's history. */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { ROOT } from "../../support/project.ts";
import { temporaryDirectory } from "./processes.ts";

/** Returns the path of its command. */
export function buildRelease(commit: string): string {
  const checkout = temporaryDirectory("release");
  const archive = path.join(checkout, "source.tar");
  execFileSync("git", ["archive", "--output", archive, commit], { cwd: ROOT });
  execFileSync("tar", ["-xf", archive], { cwd: checkout });
  fs.symlinkSync(path.join(ROOT, "node_modules"), path.join(checkout, "node_modules"));
  execFileSync("npm", ["run", "build"], { cwd: checkout });
  return path.join(checkout, "dist/cli/main.js");
}
