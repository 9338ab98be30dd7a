/**
 * Small files that are replaced atomically (Java: AtomicFileOutputStream). After a crash such a file holds the old
 * content or the new, never a part. Java does not sync the directory, so a power loss can bring the old content back.
 */
import type { Context, DiskOp, DiskOutcome, FileName } from "../actor.ts";
import { decodeUtf8, encodeUtf8 } from "../jute/utf8.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { SNAPSHOT_DIRECTORY, temporaryNameOf } from "./files.ts";

const BYTES_MAX = 256;

/** The content is durable afterwards; the name is once the caller has synced the directory. */
export function* replaceFile(io: DiskIo, file: FileName, bytes: Uint8Array): DiskJob {
  const temporary = temporaryNameOf(file);
  // An append would land behind what an earlier attempt left there.
  yield* io.remove([temporary]);
  io.cx.append(temporary, bytes);
  yield* io.must(io.cx.sync(temporary));
  yield* io.must(io.cx.rename(temporary, file));
}

/** Durably replaces a file of the snapshot directory. */
export function* writeSmallFile(io: DiskIo, file: FileName, text: string): DiskJob {
  yield* replaceFile(io, file, encodeUtf8(text));
  yield* io.must(io.cx.syncDirectory(SNAPSHOT_DIRECTORY));
}

/** Asks for the whole of such a file; {@link smallFileText} understands the outcome. */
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
