/**
 * Runs a disk job (a generator that requests file operations) synchronously on a server's directories, for tools that
 * change them from outside the server. It is the runner of read-only-host.ts with real writes.
 */
import fs from "node:fs";
import path from "node:path";
import type { DiskOp, DiskOutcome } from "../../core/actor.ts";
import type { DiskIo, DiskJob } from "../../core/storage/disk/disk-runner.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import { LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "../../core/storage/disk/files.ts";
import { directoryOf } from "../../core/storage/disk/kept-files.ts";
import type { DataConfig } from "./config.ts";
import { DATA_FILE_MODE, giveToOwnerOf } from "../system/data-access.ts";
import { makeDirectories, syncDirectory } from "../system/directories.ts";
import { flagsForSync } from "../system/platform.ts";
import type { ReadOnlyOptions } from "./read-only-host.ts";
import { outcomeOf, pathOf, runJobReadOnly } from "./read-only-host.ts";

/** Throws the job's error. */
export function runJobWriting<Result>(config: DataConfig, job: (io: DiskIo) => DiskJob<Result>): Result {
  const at = (name: string): string => pathOf(config, name);
  /** `make` creates `name`, or some directories down to it, unless they exist. */
  const creating = (name: string, make: (file: string) => void): void => {
    const missing: string[] = [];
    for (let file = at(name); !fs.existsSync(file); file = path.dirname(file)) missing.push(file);
    make(at(name));
    if (missing.length > 0) giveToOwnerOf(at(name.startsWith("log/") ? LOG_DIRECTORY : SNAPSHOT_DIRECTORY), missing);
  };
  /** The error of a failed append to each file, which its next sync reports. */
  const failures = new Map<string, DiskOutcome>();
  const writes: ReadOnlyOptions["writes"] = (done) => {
    const act = (op: DiskOp, kind: "synced" | "renamed" | "removed" | "truncated", action: () => void): void =>
      done(
        op,
        outcomeOf(() => (action(), { kind })),
      );
    return {
      append(name, bytes, start, end) {
        if (failures.has(name)) return;
        const write = (file: string): void =>
          fs.appendFileSync(file, bytes.subarray(start, end), { mode: DATA_FILE_MODE });
        const outcome = outcomeOf(() => (creating(name, write), { kind: "synced" }));
        if (outcome.kind === "failed") failures.set(name, outcome);
      },
      sync(op, name) {
        const failure = failures.get(name);
        failures.delete(name);
        if (failure === undefined) act(op, "synced", () => syncFile(at(name)));
        else done(op, failure);
      },
      syncDirectory: (op, name) => act(op, "synced", () => syncDirectory(at(name))),
      rename: (op, from, to) =>
        act(op, "renamed", () => (creating(directoryOf(to), makeDirectories), fs.renameSync(at(from), at(to)))),
      remove: (op, name) => act(op, "removed", () => fs.unlinkSync(at(name))),
      truncate: (op, name, length) => act(op, "truncated", () => fs.truncateSync(at(name), length)),
    };
  };
  const result = runJobReadOnly(config, job, { writes });
  if (result instanceof StorageError) throw result;
  return result;
}

export function syncFile(file: string): void {
  const fd = fs.openSync(file, flagsForSync());
  try {
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}
