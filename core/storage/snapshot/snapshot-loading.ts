/**
 * Loads a snapshot file into a new tree (Java: FileSnap.findNValidSnapshots, SnapStream.isValidSnapshot).
 * snapshot-reader.ts parses the bytes.
 */
import type { DiskOp } from "../../actor.ts";
import { adler32 } from "../../base/checksums.ts";
import type { ServerConfig } from "../../config.ts";
import { COMPRESSED_CHUNK_BYTES, limitsOf, SNAPSHOT_CHUNK_BYTES } from "../../limits.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, StorageError } from "../disk/disk-runner.ts";
import { emptyTree } from "./empty-tree.ts";
import type { SnapshotFile } from "../disk/files.ts";
import { displayName } from "../disk/files.ts";
import { GZIP_MAGIC, SEAL_BYTES, SNAPPY_MAGIC, SNAPSHOT_BYTES_MIN, SNAPSHOT_TAIL } from "../disk/formats.ts";
import { progressLog } from "../disk/progress.ts";
import { intAt } from "./snapshot-body.ts";
import type { ByteSink } from "./snapshot-codecs.ts";
import { decoderFor, joined } from "./snapshot-codecs.ts";
import { SnapshotReader } from "./snapshot-reader.ts";

const READS_AHEAD = 2;

export interface LoadedSnapshot {
  readonly kind: "loaded";
  readonly tree: DataTree;
  readonly reader: SnapshotReader;
}

export type SnapshotOutcome =
  | LoadedSnapshot
  /** It fails {@link whyIncomplete}, and counts as absent, as in Java. */
  | { readonly kind: "incomplete"; readonly reason: string }
  /** Includes I/O errors: a server that treated such a snapshot as absent could start without its data. */
  | { readonly kind: "broken"; readonly error: StorageError };

export function* loadSnapshot(io: DiskIo, snapshot: SnapshotFile, config: ServerConfig): DiskJob<SnapshotOutcome> {
  const reason = yield* attempt(whyIncomplete(io, snapshot));
  if (typeof reason === "string") return { kind: "incomplete", reason };
  const loaded = reason ?? (yield* attempt(readWhole(io, snapshot, config)));
  return loaded instanceof StorageError ? { kind: "broken", error: loaded } : loaded;
}

/** Java's quick test: the magic bytes of a compressed file, the last bytes of a plain one. Undefined if it passes. */
export function* whyIncomplete(io: DiskIo, { file, compression, size }: SnapshotFile): DiskJob<string | undefined> {
  const isPlain = compression === "none";
  const expected = { none: SNAPSHOT_TAIL, gz: GZIP_MAGIC, snappy: SNAPPY_MAGIC }[compression];
  if (size < (isPlain ? SNAPSHOT_BYTES_MIN : expected.length)) return `it has only ${size} bytes`;
  const { bytes } = yield* io.bytes(io.cx.readAt(file, isPlain ? size - expected.length : 0, expected.length));
  if (expected.every((byte, i) => bytes[i] === byte)) return undefined;
  return isPlain ? "its end is missing" : "its magic number is wrong";
}

/** Whether the file ends with a checksum (`seal`) of all earlier bytes. Reads the whole file, and builds no tree. */
export function* hasValidChecksum(
  io: DiskIo,
  { file, compression }: SnapshotFile,
  isAbandoned?: () => boolean,
): DiskJob<boolean> {
  const decoder = decoderFor(compression);
  const chunk = compression === "none" ? SNAPSHOT_CHUNK_BYTES : COMPRESSED_CHUNK_BYTES;
  let sum = 1;
  let seal: Uint8Array = new Uint8Array(0);
  const add: ByteSink = (plain, start, end) => {
    const bytes = joined(seal, plain.subarray(start, end));
    const summed = Math.max(0, bytes.length - SEAL_BYTES);
    sum = adler32(bytes, 0, summed, sum);
    seal = bytes.slice(summed);
  };
  for (let offset = 0; ; offset += chunk) {
    const { bytes, endOfFile } = yield* io.bytes(io.cx.readAt(file, offset, chunk));
    const isLast = endOfFile || bytes.length < chunk;
    if (isAbandoned?.() === true || !decoder.decode(bytes, isLast, add)) return false;
    if (isLast) return seal.length === SEAL_BYTES && intAt(seal, 0) === 0 && intAt(seal, 4) >>> 0 === sum;
  }
}

function* readWhole(
  io: DiskIo,
  { file, compression, size }: SnapshotFile,
  config: ServerConfig,
): DiskJob<LoadedSnapshot> {
  const tree = emptyTree(config);
  const reader = new SnapshotReader(tree, compression, config.juteMaxBuffer + config.juteMaxBufferExtra);
  const limits = limitsOf(config);
  const chunk = compression === "none" ? limits.snapshotChunkBytes : limits.compressedChunkBytes;
  const progress = progressLog(io.cx, "loading a snapshot");
  const name = displayName(file, config.description);
  const reads: DiskOp[] = [];
  for (let offset = 0; ;) {
    for (; reads.length < READS_AHEAD && offset < size; offset += chunk)
      reads.push(io.track(io.cx.readAt(file, offset, chunk)));
    const { bytes, endOfFile } = yield* io.bytes(reads.shift()!);
    const step = reader.feed(bytes, endOfFile || bytes.length < chunk || reads.length === 0);
    if (step === "failed") throw new StorageError(reader.failure);
    if (step === "loaded") return { kind: "loaded", tree, reader };
    limits.crossed?.(compression === "none" ? "snapshotChunkBytes" : "compressedChunkBytes");
    progress(io.cx, { file: name, percent: Math.floor((100 * (offset - chunk)) / size), nodes: reader.nodeCount });
  }
}
