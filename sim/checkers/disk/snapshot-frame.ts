/** Reads the header, the seals and the last sections of a snapshot, without the server's reader. */
import { adler32 } from "../../../core/base/checksums.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { compressionOf } from "../../../core/storage/disk/files.ts";
import { intAt, longAt } from "../../../core/storage/snapshot/snapshot-body.ts";
import { decoderFor } from "../../../core/storage/snapshot/snapshot-codecs.ts";

/** "ZKSN", the version, and the database id. */
const HEADER: readonly number[] = [0x5a4b534e, 2, -1, -1];
const [SEAL, ZXID, DIGEST] = [13, 8, 12];

export interface SnapshotFrame {
  /** The uncompressed file. */
  readonly bytes: Uint8Array;
  /** The last txn whose effects it may hold, if it names one. */
  readonly until: number | undefined;
  /** The version and the digest, as the txn `until` ends with them. */
  readonly digest: Uint8Array | undefined;
}

/** Undefined if the snapshot is incomplete or malformed. */
export function readFrame(name: string, stored: Uint8Array): SnapshotFrame | undefined {
  const plain = new Writer(stored.length);
  const isDecoded = decoderFor(compressionOf(name)).decode(stored, true, (piece, from, to) =>
    plain.raw(piece, from, to),
  );
  const bytes = plain.take();
  const hasSlash = (end: number): boolean => intAt(bytes, end - 5) === 1 && bytes[end - 1] === 0x2f;
  const isSealed = (end: number): boolean =>
    hasSlash(end) && longAt(bytes, end - SEAL) === adler32(bytes, 0, end - SEAL);
  let end = bytes.length;
  if (!isDecoded || HEADER.some((word, i) => intAt(bytes, 4 * i) !== word) || !isSealed(end)) return undefined;
  const section = (size: number): number | undefined =>
    isSealed(end - SEAL - size) ? longAt(bytes, (end -= SEAL + size)) : undefined;
  const last = section(ZXID);
  const digested = section(ZXID + DIGEST) || undefined;
  const until = last ?? digested;
  if (!hasSlash(end - SEAL) || until !== (digested ?? until)) return undefined;
  return { bytes, until, digest: digested === undefined ? undefined : bytes.subarray(end + ZXID, end + ZXID + DIGEST) };
}
