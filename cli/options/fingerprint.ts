/**
 * The simulator's fingerprint, whose runs take seconds. A package has recorded it. A clone computes it when a command
 * first needs it, and keeps it for as long as the code stays the same.
 */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { packageFile } from "../../net/system/package-files.ts";
import { VERSION } from "../../real/version.ts";
import { computeFingerprint } from "../../sim/explore/fingerprint.ts";
import { RECORDED_FINGERPRINT } from "./recorded-fingerprint.ts";

const SIMULATED_FOLDERS = ["core", "check", "sim"];

/** Named while the code loads, because a file may be edited during a campaign. */
const CACHE_FILE = RECORDED_FINGERPRINT === undefined ? cacheFile() : undefined;
let known = RECORDED_FINGERPRINT;

export function fingerprint(): string {
  return (known ??= readCached() ?? computeAndCache());
}

/** As a failure file records it. */
export function buildName(): string {
  return `${VERSION}+${fingerprint()}`;
}

function cacheFile(): string | undefined {
  // A package that was packed with --ignore-scripts has neither a record nor a lock file.
  const versions = packageFile("package-lock.json") ?? packageFile("package.json");
  if (versions === undefined) return undefined;
  const extension = path.extname(import.meta.filename);
  const modules = SIMULATED_FOLDERS.map((folder) => path.join(import.meta.dirname, "../..", folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile() && entry.name.endsWith(extension))
    .map((entry) => path.join(entry.parentPath, entry.name))
    .toSorted((a, b) => (a < b ? -1 : 1));
  const hash = createHash("sha256");
  for (const file of [versions, ...modules]) hash.update(readFileSync(file));
  return path.join(path.dirname(versions), "node_modules/.cache/vivarium/fingerprints", hash.digest("hex"));
}

function readCached(): string | undefined {
  if (CACHE_FILE === undefined || !existsSync(CACHE_FILE)) return undefined;
  // Another process may be writing it.
  return /^([0-9a-f]+)\n$/.exec(readFileSync(CACHE_FILE, "utf8"))?.[1];
}

function computeAndCache(): string {
  if (process.stderr.isTTY) process.stderr.write("Computing the fingerprint of this code, which takes some seconds.\n");
  const computed = computeFingerprint();
  if (CACHE_FILE === undefined) return computed;
  try {
    mkdirSync(path.dirname(CACHE_FILE), { recursive: true });
    writeFileSync(CACHE_FILE, `${computed}\n`);
  } catch {
    // If the folder is read-only, each command computes it again.
  }
  return computed;
}
