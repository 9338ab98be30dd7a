/** Copies the repository as a fresh clone would have it, and runs commands in the copy. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import * as readline from "node:readline";
import { fileURLToPath } from "node:url";
import { registryVariables } from "../support/machine.ts";

export const ROOT: string = fileURLToPath(new URL("../..", import.meta.url));

/** Copies the files that are or could be committed: no node_modules and no build output. */
export function copyOfRepository(): string {
  const place = temporaryDirectory("checkout (2)");
  const list = execFileSync("git", ["ls-files", "-z", "--cached", "--others", "--exclude-standard"], { cwd: ROOT });
  for (const file of list.toString().split("\0").filter(Boolean)) {
    // A file that is deleted but not committed is still listed.
    if (existsSync(path.join(ROOT, file))) cpSync(path.join(ROOT, file), path.join(place, file));
  }
  return place;
}

/** Spares a copy the compilation that .ci/run has just done on the same sources. */
export function reuseBuild(copy: string): void {
  const dist = path.join(copy, "dist");
  cpSync(path.join(ROOT, "dist"), dist, { recursive: true });
  // tsc compiles a project again if an installed package is newer than its record.
  const afterInstall = new Date(Date.now() + 3_600_000);
  const records = readdirSync(dist, { recursive: true }).filter((file) => file.endsWith(".tsbuildinfo"));
  for (const file of records) utimesSync(path.join(dist, file), afterInstall, afterInstall);
}

/** Spares an installed copy the runs of the fingerprint, which .ci/run has just computed for the same code. */
export function reuseFingerprint(copy: string): void {
  const cache = "node_modules/.cache/vivarium/fingerprints";
  cpSync(path.join(ROOT, cache), path.join(copy, cache), { recursive: true });
}

/** A project with nothing in it that has `tarball` installed. */
export function projectWith(tarball: string): string {
  const place = temporaryDirectory("project (2)");
  writeFileSync(path.join(place, "package.json"), JSON.stringify({ name: "consumer", private: true, type: "module" }));
  must(run(place, "npm", "install", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts", tarball));
  return place;
}

/** Packs `vivarium-client` from this build, and installs it alone. The tarball is in the project. */
export function projectWithClient(): { readonly project: string; readonly tarball: string } {
  const packed = temporaryDirectory("tarball");
  must(run(ROOT, "node", "packaging/client.mjs", "--pack-destination", packed));
  const name = readdirSync(packed)[0]!;
  const project = projectWith(path.join(packed, name));
  renameSync(path.join(packed, name), path.join(project, name));
  rmSync(packed, { recursive: true });
  return { project, tarball: path.join(project, name) };
}

function temporaryDirectory(name: string): string {
  return realpathSync(mkdtempSync(path.join(tmpdir(), `vivarium-${name}-`)));
}

export interface Done {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export function run(cwd: string, command: string, ...args: readonly string[]): Done {
  // Drops the settings of the npm that runs these tests, which a user's shell would not have.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(npm_|VITEST|NODE_ENV)/.test(name)));
  Object.assign(env, registryVariables(env));
  const { status, stdout, stderr } = spawnSync(command, args, { cwd, env, encoding: "utf8", timeout: 400_000 });
  return { code: status, stdout, stderr };
}

/** Throws with the command's output if it failed. */
export function must(done: Done): Done {
  if (done.code === 0) return done;
  throw new Error(`exit code ${done.code}\n${done.stdout}\n${done.stderr}`);
}

/** The addresses and the end of a server that `npm start` has started. */
export interface Started {
  readonly address: string;
  stop(): Promise<number | null>;
}

export async function npmStart(cwd: string, ...options: readonly string[]): Promise<Started> {
  // In its own process group, as in a terminal: Ctrl-C goes to npm and its children.
  const npm = spawn("npm", ["start", "--", ...options], { cwd, detached: true, stdio: ["ignore", "pipe", "inherit"] });
  for await (const line of readline.createInterface({ input: npm.stdout })) {
    const [, hosts] = /ensemble is listening on (\S+)$/.exec(line) ?? [];
    if (hosts === undefined) continue;
    npm.stdout.resume();
    const stop = async (): Promise<number | null> => {
      const ended = once(npm, "exit");
      process.kill(-npm.pid!, "SIGINT");
      return ((await ended) as [number | null])[0];
    };
    return { address: hosts, stop };
  }
  throw new Error("npm start ended without a server");
}

/** The modules that loading `entry` loads, and the names of other packages and of Node that they import. */
export function reachable(entry: string): { readonly files: string[]; readonly outside: string[] } {
  const files = new Set<string>([entry]);
  const outside = new Set<string>();
  for (const file of files) {
    const pattern = /(?:^|[}\s*])(?:from\s*|import\s*\(?\s*)["']([^"'\n]+)["']/gm;
    for (const [, name] of readFileSync(file, "utf8")
      .replace(/^ \*.*/gm, "")
      .matchAll(pattern)) {
      if (name!.startsWith(".")) files.add(path.resolve(path.dirname(file), name!));
      else outside.add(name!);
    }
  }
  return { files: [...files], outside: [...outside].sort((a, b) => (a < b ? -1 : 1)) };
}
