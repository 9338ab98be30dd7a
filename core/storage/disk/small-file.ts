/**
 * Small files that are replaced atomically (Java: AtomicFileOutputStream). After a crash such a file holds the old
 * content or the new, never a part. Java does not sync the directory, so a power loss can bring the old content back.
 */
import type { Context, DiskOp, DiskOutcome, FileName } from "../../actor.ts";
import { crc32 } from "../../base/checksums.ts";
import { decodeUtf8, encodeUtf8 } from "../../jute/utf8.ts";
import type { DiskIo, DiskJob, DiskRunner } from "./disk-runner.ts";
import { attempt, StorageError } from "./disk-runner.ts";
import { temporaryNameOf } from "./files.ts";
import { directoryOf } from "./kept-files.ts";

const BYTES_MAX = 256;

/** The content is durable afterwards; the name is once the caller has synced the directory. */
export function* replaceFile(
  io: DiskIo,
  file: FileName,
  bytes: Uint8Array,
  temporary: FileName = temporaryNameOf(file),
): DiskJob {
  // An earlier attempt may have left a temporary file, which `append` would extend.
  yield* io.remove([temporary]);
  io.cx.append(temporary, bytes);
  yield* io.must(io.cx.sync(temporary));
  yield* io.must(io.cx.rename(temporary, file));
}

/** Durably replaces a file. */
export function* writeSmallFile(io: DiskIo, file: FileName, text: string): DiskJob {
  yield* replaceFile(io, file, encodeUtf8(text));
  yield* io.must(io.cx.syncDirectory(directoryOf(file)));
}

/** Keeps a small file equal to `text()` in the background, with one write at a time. */
export class SmallFileWriter {
  /** The file's content, if that is known. */
  stored: string | undefined;
  readonly #disk: DiskRunner;
  readonly #file: FileName;
  readonly #text: () => string;
  readonly #onFailure: (cx: Context, error: StorageError) => void;
  #isWriting = false;

  constructor(
    disk: DiskRunner,
    file: FileName,
    text: () => string,
    onFailure: (cx: Context, error: StorageError) => void,
  ) {
    this.#disk = disk;
    this.#file = file;
    this.#text = text;
    this.#onFailure = onFailure;
  }

  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** Writes the file again if it is `lost`. */
  *rewrite(io: DiskIo, lost: ReadonlySet<FileName>): DiskJob {
    if (!lost.has(this.#file)) return;
    while (this.#isWriting) yield* io.sleep(1);
    const text = this.#text();
    this.#isWriting = true;
    const error = yield* attempt(writeSmallFile(io, this.#file, text));
    this.#isWriting = false;
    if (error instanceof StorageError) throw error;
    this.stored = text;
    this.store(io.cx);
  }

  /** A write that fails is repeated only by the next call. */
  store(cx: Context): void {
    const text = this.#text();
    if (this.#isWriting || text === this.stored) return;
    this.#isWriting = true;
    this.#disk.run(
      cx,
      (io) => writeSmallFile(io, this.#file, text),
      (then, error) => {
        this.#isWriting = false;
        if (error instanceof StorageError) return this.#onFailure(then, error);
        this.stored = text;
        this.store(then);
      },
    );
  }
}

/** Starts to read such a file. Pass the outcome to {@link smallFileText}. */
export function readSmallFile(cx: Context, file: FileName, bytesMax: number = BYTES_MAX): DiskOp {
  return cx.readAt(file, 0, bytesMax + 1);
}

/** Its text; undefined when there is no such file; an error when it cannot be read or is not small. */
export function smallFileText(
  outcome: DiskOutcome,
  bytesMax: number = BYTES_MAX,
): string | undefined | { readonly error: string } {
  if (outcome.kind === "failed") return outcome.error === "missing" ? undefined : { error: outcome.detail };
  if (outcome.kind !== "read") return { error: outcome.kind };
  if (outcome.bytes.length > bytesMax) return { error: `it has more than ${bytesMax} bytes` };
  return decodeUtf8(outcome.bytes, 0, outcome.bytes.length);
}

/** Appends a line with the checksum of `text`. */
export function withChecksum(text: string): string {
  return `${text}crc ${(crc32(encodeUtf8(text)) >>> 0).toString(16)}\n`;
}

/** Undefined unless `whole` is a text that ends with its checksum. */
export function withoutChecksum(whole: string | { readonly error: string }): string | undefined {
  const text = typeof whole === "string" ? whole.slice(0, whole.lastIndexOf("crc ")) : "";
  return whole === withChecksum(text) ? text : undefined;
}
