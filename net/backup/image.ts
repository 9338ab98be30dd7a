/** Backup images (copies of the database at one zxid): takes one from a server, and encodes or decodes it. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { adler32 } from "../../core/base/checksums.ts";
import { KeyedMap } from "../../core/base/keyed-map.ts";
import { counterOf } from "../../core/base/zxid.ts";
import type { ServerConfig } from "../../core/config.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Writer } from "../../core/jute/writer.ts";
import { SNAPSHOT_NODES_PER_EVENT } from "../../core/limits.ts";
import type { ServerState } from "../../core/pipeline/state.ts";
import { readTxnEntry, writeTxn, writeTxnHeader } from "../../core/protocol/txns.ts";
import { emptyTree } from "../../core/storage/snapshot/empty-tree.ts";
import { snapshotHeader, TERMINATOR } from "../../core/storage/disk/formats.ts";
import type { Image } from "../../core/storage/rewrite/restore-files.ts";
import { SnapshotBodyWriter } from "../../core/storage/snapshot/snapshot-body.ts";
import { SnapshotReader } from "../../core/storage/snapshot/snapshot-reader.ts";
import { SnapshotStreamReader, SnapshotStreamWriter } from "../../core/storage/snapshot/snapshot-stream.ts";
import { NO_LISTENER } from "../../core/tree/data-tree.ts";
import { DIGEST_VERSION } from "../../core/tree/digest.ts";

const SLICE_BYTES = 64 * 1024;
/** The limit on bytes of transactions applied during the copy. If the tree is larger, its size is the limit. */
const MISSED_BYTES_MAX = 256 * 1024 * 1024;

/**
 * An ordinary snapshot is fuzzy: without its log it may hold half of a multi. So this does what a learner does. It
 * copies the tree in slices while the server serves, then replays the transactions that were applied meanwhile.
 */
export async function takeImage(
  { tree, sessions, config, stats }: ServerState,
  isServing: () => boolean,
): Promise<Image> {
  const source = new SnapshotStreamWriter(tree, []);
  const copy = new SnapshotStreamReader(() => emptyTree(config, true), config);
  const w = new Writer();
  const missed: Uint8Array[] = [];
  let bytesLeft = Math.max(MISSED_BYTES_MAX, tree.approximateDataSize);
  stats.onApplied = (header, txn) => {
    writeTxnHeader(w.clear(), header);
    writeTxn(w, txn);
    missed.push(w.bytes.slice(0, w.length));
    bytesLeft -= w.length;
  };
  try {
    for (let done = false; !done;) {
      await nextTurn();
      if (!isServing()) throw new Error("the server stopped serving during the snapshot");
      if (bytesLeft < 0) throw new Error("too much was written during the snapshot; take it under less load");
      done = source.produce(w.clear(), Infinity, SLICE_BYTES);
      if (copy.accept(w.bytes.subarray(0, w.length)) === "malformed") throw new Error(copy.failure);
    }
  } finally {
    stats.onApplied = undefined;
    source.abandon();
  }
  const image = { tree: copy.tree, sessions: new KeyedMap(sessions.committed()) };
  const [zxid, digest] = [tree.lastProcessedZxid, tree.treeDigest.to53()];
  let inTurn = 0;
  for (const [i, bytes] of missed.entries()) {
    const { header, txn } = readTxnEntry(new Reader(bytes))!;
    copy.tree.apply(header, txn, NO_LISTENER);
    inTurn += bytes.length;
    if (i % SNAPSHOT_NODES_PER_EVENT !== 0 && inTurn < SLICE_BYTES) continue;
    inTurn = 0;
    await nextTurn();
  }
  if (copy.tree.treeDigest.to53() !== digest) throw new Error("the snapshot's digest differs from the tree's");
  copy.tree.lastProcessedZxid = zxid;
  return image;
}

/**
 * An uncompressed snapshot with all three sections, which is what Apache's restore command reads.
 *
 * A matching digest would certify a fuzzy tree as exact. So that gets a digest that does not match, as its source had.
 * It is recorded for the zxid before, because servers ignore a digest that is older than its snapshot.
 */
export async function* encodeImage(
  { tree, sessions }: Image,
  { digestEnabled }: ServerConfig,
  isFuzzy: boolean = false,
): AsyncIterable<Uint8Array> {
  const w = new Writer();
  const body = new SnapshotBodyWriter(tree, sessions);
  let sum = 1;
  const writeChecksum = (): void => {
    w.long(adler32(w.bytes, 0, w.length, sum));
    w.string(TERMINATOR);
  };
  w.raw(snapshotHeader());
  while (body.next(w)) {
    if (w.length < SLICE_BYTES) continue;
    sum = adler32(w.bytes, 0, w.length, sum);
    yield w.bytes.slice(0, w.length);
    w.clear();
    await nextTurn();
  }
  writeChecksum();
  const hasDigest = (digestEnabled || isFuzzy) && counterOf(tree.lastProcessedZxid) > 0;
  w.long(hasDigest ? tree.lastProcessedZxid - Number(isFuzzy) : 0);
  w.int(DIGEST_VERSION);
  w.int(hasDigest ? tree.treeDigest.high : 0);
  w.int(hasDigest ? tree.treeDigest.low ^ Number(isFuzzy) : 0);
  writeChecksum();
  w.long(tree.lastProcessedZxid);
  writeChecksum();
  yield w.bytes.slice(0, w.length);
}

/** Returns an error message if the bytes are not a usable snapshot. */
export async function decodeImage(chunks: AsyncIterable<Uint8Array>, config: ServerConfig): Promise<Image | string> {
  const tree = emptyTree(config, true);
  const reader = new SnapshotReader(tree, "none", config.juteMaxBuffer + config.juteMaxBufferExtra);
  for await (const chunk of chunks) if (reader.feed(new Uint8Array(chunk), false) === "failed") return reader.failure;
  if (reader.feed(new Uint8Array(0), true) !== "loaded") return reader.failure;
  const zxid = reader.lastZxid ?? reader.writtenUntil;
  if (zxid === undefined) return "it does not record its last zxid";
  tree.lastProcessedZxid = zxid;
  return { tree, sessions: reader.sessions };
}
