/** Builds a release from this repository's history, once for each machine. */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { homedir } from "node:os";
import path from "node:path";
import { ROOT } from "../../support/project.ts";
import { removeDirectory, temporaryDirectory } from "./processes.ts";

const CACHE = path.join(homedir(), ".cache/vivarium/releases");

/** Returns the path of its command, in a copy that uses this checkout's dependencies. */
export function buildRelease(commit: string): string {
  const cached = path.join(CACHE, `${commit}.tar`);
  if (!fs.existsSync(cached)) build(commit, cached);
  return path.join(unpack(cached), "dist/cli/main.js");
}

function build(commit: string, cached: string): void {
  const source = path.join(temporaryDirectory("source"), "source.tar");
  execFileSync("git", ["archive", "--output", source, commit], { cwd: ROOT });
  const checkout = unpack(source);
  // Its types were checked when it was released.
  const manifest = path.join(checkout, "package.json");
  fs.writeFileSync(manifest, fs.readFileSync(manifest, "utf8").replace('"build": "tsc -b', "$& --noCheck"));
  execFileSync("npm", ["run", "build"], { cwd: checkout });
  // A name of its own until it is complete, so that an interrupted or concurrent build leaves no partial release.
  const archive = `${cached}.${process.pid}`;
  fs.mkdirSync(CACHE, { recursive: true });
  execFileSync("tar", ["-cf", archive, "package.json", "dist"], { cwd: checkout });
  fs.renameSync(archive, cached);
  removeDirectory(checkout);
}

function unpack(archive: string): string {
  const directory = temporaryDirectory("release");
  execFileSync("tar", ["-xf", archive], { cwd: directory });
  fs.symlinkSync(path.join(ROOT, "node_modules"), path.join(directory, "node_modules"));
  return directory;
}
