/**
 * What the tools need to read the files of a running server. No fault counts until a second reading has found it too:
 * core/storage/log/live-log.ts applies that rule to a place in a log, and {@link confirmed} to a whole history.
 */
import fs from "node:fs";
import path from "node:path";
import type { Millis } from "../../core/actor.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import { isLocked } from "../system/directories.ts";

const READINGS_MAX = 10;
/** A write in progress gets about two seconds. */
const PAUSES: readonly Millis[] = [5, 25, 100, 400, 1500];
/** No write is in progress on a file that has not changed for so long. */
const QUIET: Millis = 60_000;

/**
 * Repeats `read` until it finds no fault, or the same one twice in a row. A purge or a new log can make one reading
 * miss txns, but not the next one in the same place. Throws if the files never hold still.
 */
export function confirmed<Result>(read: () => Result, faultOf: (result: Result) => string | undefined): Result {
  let previous: string | undefined;
  for (let readings = 0; readings < READINGS_MAX; readings++) {
    const result = read();
    const fault = faultOf(result);
    if (fault === undefined || fault === previous) return result;
    previous = fault;
  }
  throw new StorageError(
    `the files changed during each of ${READINGS_MAX} readings, so it is unknown whether they are intact. Repeat the command`,
  );
}

/**
 * Pauses and returns true, if a direct write to this log may still be in progress after `waits` pauses. The blocks of
 * such a write appear in any order. Only Vivarium's servers write that way, and they claim their directories.
 */
export function awaitWrite(log: string, waits: number): boolean {
  const pause = PAUSES[waits];
  const changedAt = fs.statSync(log, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (pause === undefined || Date.now() - changedAt > QUIET || !isLocked(path.resolve(log, "../.."))) return false;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pause);
  return true;
}

/** Undefined if the file that `read` opens has been removed since it was listed. */
export function unlessPurged<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    return undefined;
  }
}
