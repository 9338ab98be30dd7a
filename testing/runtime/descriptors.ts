/**
 * Closes the file descriptors of simulated processes that have ended. A shared module, such as a logger that opens its
 * file on first use, may still hold the number. The number is therefore kept open on /dev/null, so that a write through
 * it cannot reach another file.
 */
import fs from "node:fs";
import { devNull } from "node:os";

const { closeSync, fstatSync, openSync } = fs;
/** How many descriptors of earlier runs stay reserved, besides all those of the latest run. */
const RESERVED_MAX = 6;
/** Free numbers below the wanted one that may have to be filled first. */
const GAPS_MAX = 256;
/** For how many milliseconds another thread may hold the number, as it does while it reads a file. */
const WAIT_MAX = 200;

interface Reserved {
  readonly file: string;
  readonly isForWriting: boolean;
  readonly run: object;
}

const reserved = new Map<number, Reserved>();
/** Maps a reserved number that a later process has used to a new descriptor of the same file, which stays open. */
const reopened = new Map<number, number>();

/** Returns a function that closes the descriptor and reserves its number. Call both outside the simulation. */
export function closerOf(descriptor: number, entry: Reserved): () => void {
  // A module that opens the file again has let go of its old number.
  for (const [number, { file }] of reserved) if (file === entry.file) release(number);
  const opened = identityOf(descriptor);
  return () => {
    // Native code or the test may have closed it, and the number may now be another file's.
    if (opened === undefined || identityOf(descriptor) !== opened) return;
    closeSync(descriptor);
    for (const [number, { run }] of reserved) if (reserved.size >= RESERVED_MAX && run !== entry.run) release(number);
    if (occupy(descriptor)) reserved.set(descriptor, entry);
  };
}

/** The descriptor that a call on `descriptor` must use. Throws if the position in its file is needed, which is lost. */
export function currentDescriptor(descriptor: number, call: string): number {
  const entry = reserved.get(descriptor);
  if (entry === undefined && !reopened.has(descriptor)) return descriptor;
  if (call === "close") {
    const other = reopened.get(descriptor);
    if (other !== undefined) closeSync(other);
    reopened.delete(descriptor);
    reserved.delete(descriptor);
    return descriptor;
  }
  if (entry !== undefined) {
    if (!entry.isForWriting) {
      throw new TypeError(
        `the descriptor of ${entry.file} was closed when its process ended: open the file in each process, or start each from a module`,
      );
    }
    reopened.set(descriptor, openSync(entry.file, "a"));
    reserved.delete(descriptor);
  }
  return reopened.get(descriptor)!;
}

function identityOf(descriptor: number): string | undefined {
  try {
    const { dev, ino } = fstatSync(descriptor);
    return `${dev} ${ino}`;
  } catch {
    return undefined;
  }
}

/** Opens /dev/null under this number, by using up the lower free ones. False if another thread took it, and keeps it. */
function occupy(descriptor: number): boolean {
  for (let waited = 0; ; waited++) {
    const others: number[] = [];
    let next = openSync(devNull, "r+");
    for (; next < descriptor && others.length < GAPS_MAX; next = openSync(devNull, "r+")) others.push(next);
    for (const other of next === descriptor ? others : [...others, next]) closeSync(other);
    if (next <= descriptor || waited === WAIT_MAX) return next === descriptor;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
  }
}

function release(descriptor: number): void {
  reserved.delete(descriptor);
  // Code outside the processes may have closed it.
  const { dev, ino } = fs.statSync(devNull);
  if (identityOf(descriptor) === `${dev} ${ino}`) closeSync(descriptor);
}
