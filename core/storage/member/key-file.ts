/**
 * The file `sessionKey`. It lies beside `myid`, so that neither a copy of `version-2` nor a backup has it, and a seed keeps
 * it. No failure to read or write it stops a server.
 */
import type { Context, FileName, Millis } from "../../actor.ts";
import { logRefusal } from "../../base/invalid.ts";
import { DISK_RETRY_INTERVAL } from "../../limits.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../disk/disk-runner.ts";
import { StorageError } from "../disk/disk-runner.ts";
import { fileIn } from "../disk/files.ts";
import { DATA_ROOT } from "../disk/listing.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "../disk/small-file.ts";

export const KEY_FILE: FileName = fileIn(DATA_ROOT, "sessionKey");

/** It has a line for each member at most. */
const BYTES_MAX = 64 * 1024;

export class KeyFile {
  /** The durable content, if that is known. */
  stored: string | undefined;
  /** When a failed write is due to be repeated. */
  retryAt: Millis = Infinity;
  readonly #disk: DiskRunner;
  #wanted: string | undefined;
  /** Set during a write. */
  #waiting: ((cx: Context) => void)[] | undefined;
  #lastFailure: string | undefined;

  constructor(disk: DiskRunner) {
    this.#disk = disk;
  }

  *read(io: DiskIo): DiskJob<ReturnType<typeof smallFileText>> {
    const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, KEY_FILE, BYTES_MAX)), BYTES_MAX);
    // The last process may have been killed between the rename and the sync of the directory.
    if (typeof text === "string" && (yield* io.outcome(io.cx.syncDirectory(DATA_ROOT))).kind === "synced")
      this.stored = text;
    return text;
  }

  /** Writes in the background, one write at a time. */
  store(cx: Context, text: string | undefined = this.#wanted): void {
    this.#wanted = text;
    this.retryAt = Infinity;
    if (this.#waiting !== undefined || text === undefined || text === this.stored) return;
    const waiting = (this.#waiting = [] as ((cx: Context) => void)[]);
    this.#disk.run(
      cx,
      (io) => writeSmallFile(io, KEY_FILE, text),
      (then, error) => {
        this.#waiting = undefined;
        this.stored = error instanceof StorageError ? undefined : text;
        if (error instanceof StorageError && text === this.#wanted) this.#onFailure(then, error);
        else this.store(then);
        for (const next of waiting) this.afterWrites(then, next);
      },
    );
  }

  /** Calls `then` once the latest text is durable, or its write has failed. That may be at once. */
  afterWrites(cx: Context, then: (cx: Context) => void): void {
    if (this.#waiting === undefined) then(cx);
    else this.#waiting.push(then);
  }

  /** Repeats a write that has failed, once it is due. */
  retry(cx: Context): void {
    if (cx.now >= this.retryAt) this.store(cx);
  }

  /** Another process may have removed the file. */
  rewrite(cx: Context): void {
    this.stored = undefined;
    this.store(cx);
  }

  #onFailure(cx: Context, { message: failure }: StorageError): void {
    this.retryAt = cx.now + DISK_RETRY_INTERVAL;
    if (failure !== this.#lastFailure)
      logRefusal(cx.facts, "warn", "the file sessionKey could not be written, and is tried again", { failure });
    this.#lastFailure = failure;
  }
}
