/**
 * Linux's flock(2) on a directory. The kernel keeps such a lock with the inode, so it holds in every container of the
 * machine, also for a stopped process, and it ends with the holder. It adds no file that a copy or a crash could leave.
 *
 * Node lacks the call, so the program `flock` of util-linux or BusyBox makes it on an inherited descriptor. The lock
 * belongs to the open directory, and lasts until this process closes its descriptor.
 */
import childProcess from "node:child_process";
import type { SpawnOptions } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { text } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import { describeSystemError } from "./system-error.ts";

/** `unavailable` has the reason, and leaves it unknown whether the directory is in use. */
export type FlockOutcome = "locked" | "busy" | { readonly unavailable: string };

/** In milliseconds. A probe holds the lock for a moment, and a killed holder until the kernel has freed its memory. */
const RETRY_PAUSES: readonly number[] = [10, 50, 200, 500];
const PROGRAM = "flock";
const EXCLUSIVE = ["-x", "-n", "3"];
const SHARED = ["-s", "-n", "3"];

/** Only there can a process that has another's files not see that process. */
export function hasContainers(): boolean {
  return process.platform === "linux";
}

/** Locks the open directory `fd`. A busy one is tried again, unless `isHolderKnown`. */
export function flock(fd: number, isHolderKnown: () => boolean): FlockOutcome {
  let outcome = run(EXCLUSIVE, fd);
  for (const milliseconds of RETRY_PAUSES) {
    if (outcome !== "busy" || isHolderKnown()) break;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, milliseconds);
    outcome = run(EXCLUSIVE, fd);
  }
  return outcome;
}

/** As {@link flock}, without blocking. Never rejects. */
export async function flockLater(fd: number): Promise<FlockOutcome> {
  let outcome = await runLater(EXCLUSIVE, fd);
  for (const milliseconds of RETRY_PAUSES) {
    if (outcome !== "busy") break;
    await pause(milliseconds);
    outcome = await runLater(EXCLUSIVE, fd);
  }
  return outcome;
}

/** Takes a shared lock and gives it up, so that two probes do not see each other. Undefined if it cannot try. */
export function probeFlock(directory: string): FlockOutcome | undefined {
  if (!hasContainers()) return undefined;
  try {
    const fd = fs.openSync(directory, fs.constants.O_RDONLY | fs.constants.O_DIRECTORY);
    try {
      return run(SHARED, fd);
    } finally {
      fs.closeSync(fd);
    }
  } catch {
    return undefined;
  }
}

function run(args: readonly string[], fd: number): FlockOutcome {
  try {
    const { error, status, stderr } = childProcess.spawnSync(PROGRAM, args, optionsFor(fd));
    return error === undefined ? outcomeOf(status, String(stderr)) : notStarted(error);
  } catch (error) {
    // Node's permission model throws.
    return notStarted(error);
  }
}

async function runLater(args: readonly string[], fd: number): Promise<FlockOutcome> {
  try {
    const child = childProcess.spawn(PROGRAM, args, optionsFor(fd));
    const [, stderr] = await Promise.all([once(child, "close"), child.stderr ? text(child.stderr) : ""]);
    return outcomeOf(child.exitCode, stderr);
  } catch (error) {
    return notStarted(error);
  }
}

/** The system's program comes first, because a service may have no PATH, and npm puts its packages' programs there. */
function optionsFor(fd: number): SpawnOptions {
  const inherited = (process.env["PATH"] ?? "").split(":").filter((directory) => directory.startsWith("/"));
  return { stdio: ["ignore", "ignore", "pipe", fd], env: { PATH: ["/usr/bin", "/bin", ...inherited].join(":") } };
}

/** BusyBox exits with 1 after any error, but is silent only about a lock that is taken. */
function outcomeOf(status: number | null, stderr: string): FlockOutcome {
  if (status === 0) return "locked";
  if (status === 1 && stderr === "") return "busy";
  return { unavailable: stderr.trim().split("\n")[0] || `${PROGRAM} has failed` };
}

function notStarted(error: unknown): FlockOutcome {
  return (error as NodeJS.ErrnoException).code === "ENOENT"
    ? { unavailable: `the program ${PROGRAM} is missing; install util-linux` }
    : { unavailable: `${PROGRAM} cannot be started: ${describeSystemError(error)}` };
}
