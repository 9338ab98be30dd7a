/**
 * What not every platform or file system has. A test that needs one of these asks for it here, and never for the name
 * of the platform. In .ci/run on Linux with ext4 a missing feature is an error, so that no test is left out there unnoticed.
 */
import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import type { TestAPI } from "vitest";

const [EXT4, XFS] = [0xef53, 0x58465342];
const isLinuxOn = (...types: number[]): boolean =>
  process.platform === "linux" && types.includes(fs.statfsSync(os.tmpdir()).type);

/** The start of a command that runs in the feature "namespaces". Its processes end with it. */
export const CONTAINER: string[] = "unshare --map-root-user --net --pid --fork --kill-child --mount-proc".split(" ");
const succeeds = (...[program, ...args]: string[]): boolean => spawnSync(program, args).status === 0;

/** Whether no process holds a flock on the directory. As for a server, the program need not be on the PATH. */
export const canFlock = (directory: string): boolean =>
  spawnSync("flock", ["-n", directory, "true"], { env: { PATH: `/usr/bin:/bin:${process.env["PATH"]}` } }).status === 0;

/** Each probe gets an empty temporary directory. One that throws counts as false. */
const PROBES = {
  /** Linux's files about processes. */
  "/proc": () => fs.readFileSync("/proc/self/stat").length > 0,
  /** The server has a path for direct writes, which tests may take on a fake ext4. */
  O_DIRECT: () => process.platform === "linux",
  /** A log in the temporary directory is written with O_DIRECT. */
  "direct writes": () => isLinuxOn(EXT4, XFS),
  /** A link of the type "junction", which is a symbolic link outside Windows. */
  "links to directories": (directory) => {
    fs.mkdirSync(path.join(directory, "target"));
    fs.symlinkSync(path.join(directory, "target"), path.join(directory, "link"), "junction");
    return fs.lstatSync(path.join(directory, "link")).isSymbolicLink();
  },
  /** Windows allows them only to administrators, and in its developer mode. */
  "symbolic links": (directory) => {
    fs.writeFileSync(path.join(directory, "target"), "");
    fs.symlinkSync("target", path.join(directory, "link"));
    return fs.lstatSync(path.join(directory, "link")).isSymbolicLink();
  },
  /** Permissions for the owner, the group and others. */
  "file modes": (directory) => {
    fs.chmodSync(directory, 0o750);
    return (fs.statSync(directory).mode & 0o777) === 0o750;
  },
  /** Many containers have no IPv6. */
  "IPv6 on loopback": () =>
    Object.values(os.networkInterfaces())
      .flat()
      .some(({ address }) => address === "::1"),
  /** Windows keeps the name of an open file, and its directory. */
  "removal of open files": () => process.platform !== "win32",
  /** `sh` and the POSIX utilities. */
  "a POSIX shell": () => process.platform !== "win32" && execFileSync("sh", ["-c", "echo yes"]).length > 0,
  /** Slim images have none, and that of BusyBox lacks options. */
  ps: () => execFileSync("ps", ["-A", "-o", "lstart="], { stdio: "pipe" }).length > 0,
  /** The program with which a server locks its directories against other containers. */
  flock: (directory) => process.platform === "linux" && canFlock(directory),
  /** Mounts, process ids and a network of its own for a process, as in a container. */
  namespaces: () =>
    process.platform === "linux" && succeeds(...CONTAINER, "mount", "--bind", "/etc/fstab", "/etc/fstab"),
  /** Signals that a process can catch, SIGSTOP, and process groups. */
  "POSIX signals": () => process.platform !== "win32",
} satisfies Record<string, (directory: string) => boolean>;

export type Feature = keyof typeof PROBES;
const known = new Map<Feature, boolean>();

function probe(feature: Feature): boolean {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-feature-"));
  try {
    return PROBES[feature](directory);
  } catch {
    return false;
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
}

/** The notes that have been printed, each with its test file. */
const noted = new Set<string>();

/** Returns `isThere`, and names a missing feature in the output. For a feature that only one file needs, and that it probes itself. */
export function found(feature: string, isThere: boolean): boolean {
  if (isThere) return true;
  // .ci/imitate names the feature that it takes away.
  if (process.env["CI_STAGE"] && feature !== process.env["CI_LACKS"] && isLinuxOn(EXT4))
    throw new Error(`CI on Linux with ext4 must run every test, but this machine lacks: ${feature}`);
  const note = `${expect.getState().testPath} ${feature}`;
  if (!noted.has(note)) console.log(`Some checks of this file are skipped, because this machine lacks: ${feature}`);
  noted.add(note);
  return false;
}

/** For a part of a test. */
export function has(feature: Feature): boolean {
  if (!known.has(feature)) known.set(feature, probe(feature));
  return found(feature, known.get(feature)!);
}

/** A test that is skipped where a feature is missing: `testWith("/proc")("title", ...)`. A boolean is from `found` or `sized`. */
export const testWith = (...features: (Feature | boolean)[]): TestAPI =>
  test.runIf(features.every((feature) => (typeof feature === "string" ? has(feature) : feature))) as TestAPI;
