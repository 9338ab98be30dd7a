/** The constants of the transaction log and snapshot formats (Java: FileTxnLog, FileSnap, SnapStream). */
import { Writer } from "../../jute/writer.ts";

/** "ZKLG" and "ZKSN". */
export const LOG_MAGIC = 0x5a4b4c47;
export const SNAPSHOT_MAGIC = 0x5a4b534e;
const FORMAT_VERSION = 2;

/** Both kinds of file begin with a magic number, a version and a database id. */
export const FILE_HEADER_BYTES = 16;
/** A log entry's checksum (long) and length (int), before its payload. */
export const ENTRY_PREFIX_BYTES = 12;
/** After the payload: shows that the entry was written to its end. */
export const ENTRY_END = 0x42;
/** What an entry takes besides its payload. */
export const ENTRY_OVERHEAD_BYTES: number = ENTRY_PREFIX_BYTES + 1;

/** The path that marks the end of a snapshot's nodes. No node has it, because the root is stored as "". */
export const TERMINATOR = "/";
/** A seal ends each section of a snapshot: a checksum (long), and then the terminator as a string. */
export const SEAL_BYTES = 13;
/** The size of a stored node without its path and data: two lengths, the ACL id and the stat. */
export const NODE_FIXED_BYTES = 76;

/** Every complete uncompressed snapshot ends with these bytes: the terminator of its last seal. */
export const SNAPSHOT_TAIL: readonly number[] = [0, 0, 0, 1, 0x2f];
/** No complete snapshot is shorter (Java: SnapStream.isValidSnapshot). */
export const SNAPSHOT_BYTES_MIN = 10;
export const GZIP_MAGIC: readonly number[] = [0x1f, 0x8b];
/** xerial's snappy stream: "\x82SNAPPY\0". */
export const SNAPPY_MAGIC: readonly number[] = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00];

/** The database id of logs is 0, of snapshots -1. */
export function logHeader(): Uint8Array {
  return header(LOG_MAGIC, 0);
}
export function snapshotHeader(): Uint8Array {
  return header(SNAPSHOT_MAGIC, -1);
}

function header(magic: number, databaseId: number): Uint8Array {
  const w = new Writer(FILE_HEADER_BYTES);
  w.int(magic);
  w.int(FORMAT_VERSION);
  w.long(databaseId);
  return w.take();
}
