/**
 * The file `sessionKey`. It lies beside `myid`, so that neither a copy of `version-2` nor a backup has it, and a seed keeps
 * it. No failure to read or write it stops a server.
 *
 * Two files in `version-2` go with the history. The empty `secretPasswords` tells a lost key from an upgrade, and
 * `keyFingerprint` tells a foreign key from the history's own. A server works without them, so their failures are ignored,
 * and their names become durable with the directory's next sync.
 */
import type { Context, FileName, Millis } from "../../actor.ts";
import { logRefusal } from "../../base/invalid.ts";
import { encodeUtf8 } from "../../jute/utf8.ts";
import { DISK_RETRY_INTERVAL } from "../../limits.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../disk/disk-runner.ts";
import { attempt, StorageError } from "../disk/disk-runner.ts";
import { fileIn, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import { DATA_ROOT } from "../disk/listing.ts";
import {
  readSmallFile,
  replaceFile,
  smallFileText,
  withChecksum,
  withoutChecksum,
  writeSmallFile,
} from "../disk/small-file.ts";

export const KEY_FILE: FileName = fileIn(DATA_ROOT, "sessionKey");
export const SECRET_MARK: FileName = fileIn(SNAPSHOT_DIRECTORY, "secretPasswords");
export const FINGERPRINT_FILE: FileName = fileIn(SNAPSHOT_DIRECTORY, "keyFingerprint");

/** It has a line for each member at most. */
const BYTES_MAX = 64 * 1024;

interface Content {
  readonly text: string;
  readonly isSecret: boolean;
  readonly fingerprint: string;
}

export class KeyFile {
  /** The last text that was durable. */
  stored: string | undefined;
  hasMark = false;
  /** The last one that was read, or whose write has begun. */
  fingerprint: string | undefined;
  /** Why the last write has failed. */
  failure: string | undefined;
  /** When a failed write is due to be repeated. */
  retryAt: Millis = Infinity;
  readonly #disk: DiskRunner;
  #wanted: Content | undefined;
  /** A write may have replaced {@link stored}, and has not completed. */
  #isTouched = false;
  /** Set during a write. */
  #waiting: ((cx: Context) => void)[] | undefined;

  constructor(disk: DiskRunner) {
    this.#disk = disk;
  }

  *read(io: DiskIo): DiskJob<ReturnType<typeof smallFileText>> {
    const [key, mark, fingerprint] = yield* io.outcomes([
      readSmallFile(io.cx, KEY_FILE, BYTES_MAX),
      readSmallFile(io.cx, SECRET_MARK),
      readSmallFile(io.cx, FINGERPRINT_FILE),
    ]);
    const text = smallFileText(key!, BYTES_MAX);
    this.hasMark = mark!.kind === "read";
    this.fingerprint = /^sha256 ([0-9a-f]{64})$/m.exec(withoutChecksum(smallFileText(fingerprint!) ?? "") ?? "")?.[1];
    // The last process may have been killed between the rename and the sync of the directory.
    if (typeof text === "string" && (yield* io.outcome(io.cx.syncDirectory(DATA_ROOT))).kind === "synced")
      this.stored = text;
    return text;
  }

  /** Writes in the background, one write at a time. */
  store(cx: Context, content: Content | undefined = this.#wanted): void {
    this.#wanted = content;
    this.retryAt = Infinity;
    if (this.#waiting !== undefined || content === undefined) return;
    // The fingerprint is written beside the key, and also if that fails. An old key that stays then counts as foreign.
    const jobs: ((io: DiskIo) => DiskJob)[] = [];
    if (content.fingerprint !== this.fingerprint) jobs.push((io) => this.#writeFingerprint(io, content.fingerprint));
    if (!this.#has(content.text) || content.isSecret !== this.hasMark) jobs.push((io) => this.#write(io, content));
    if (jobs.length === 0) return;
    const waiting = (this.#waiting = [] as ((cx: Context) => void)[]);
    let writes = jobs.length;
    let error: StorageError | undefined;
    const onWritten = (then: Context, failure: StorageError | void): void => {
      if (failure instanceof StorageError) error = failure;
      if (--writes > 0) return;
      this.#waiting = undefined;
      if (!(error instanceof StorageError)) this.failure = undefined;
      if (error instanceof StorageError && content.text === this.#wanted!.text) this.#onFailure(then, error);
      else this.store(then);
      for (const next of waiting) this.afterWrites(then, next);
    };
    for (const job of jobs) this.#disk.run(cx, job, onWritten);
  }

  #has(text: string): boolean {
    return text === this.stored && !this.#isTouched;
  }

  *#write(io: DiskIo, { text, isSecret }: Content): DiskJob {
    if (!this.#has(text)) {
      this.#isTouched = true;
      yield* writeSmallFile(io, KEY_FILE, text);
      [this.stored, this.#isTouched] = [text, false];
    }
    if (isSecret === this.hasMark) return;
    this.hasMark = isSecret;
    if (isSecret) io.cx.append(SECRET_MARK, new Uint8Array(0));
    yield* io.outcome(isSecret ? io.cx.sync(SECRET_MARK) : io.cx.remove(SECRET_MARK));
  }

  *#writeFingerprint(io: DiskIo, fingerprint: string): DiskJob {
    this.fingerprint = fingerprint;
    const error = yield* attempt(
      replaceFile(io, FINGERPRINT_FILE, encodeUtf8(withChecksum(`sha256 ${fingerprint}\n`))),
    );
    // The earlier fingerprint would speak against the new key.
    if (error instanceof StorageError) yield* io.remove([FINGERPRINT_FILE]);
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

  /** Writes the files again that another process has removed. For a check that has found the directories intact. */
  *restore(io: DiskIo): DiskJob {
    if (this.#wanted === undefined || this.#waiting !== undefined) return;
    const outcomes = yield* io.outcomes(
      [KEY_FILE, SECRET_MARK, FINGERPRINT_FILE].map((file) => io.cx.readAt(file, 0, 0)),
    );
    if (this.#waiting !== undefined || this.failure !== undefined) return;
    const [lacksKey, lacksMark, lacksFingerprint] = outcomes.map(
      (one) => one.kind === "failed" && one.error === "missing",
    );
    if (lacksKey) {
      io.cx.facts.log("warn", "another process has removed the file sessionKey: writing it again");
      this.stored = undefined;
    }
    if (lacksMark) this.hasMark = false;
    if (lacksFingerprint) this.fingerprint = undefined;
    this.store(io.cx);
    // A server that stops waits for its last check.
    while (this.#waiting !== undefined) yield* io.sleep(1);
  }

  #onFailure(cx: Context, { message: failure }: StorageError): void {
    this.retryAt = cx.now + DISK_RETRY_INTERVAL;
    if (failure !== this.failure)
      logRefusal(cx.facts, "warn", "the file sessionKey could not be written, and is tried again", { failure });
    this.failure = failure;
  }
}
