/** What snapshot-stream.test.ts and snapshot-stream.slow.test.ts share. */
import type { SessionId } from "../../../core/base/ids.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import type { Acl } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { Txn } from "../../../core/protocol/txns.ts";
import { SnapshotStreamReader, SnapshotStreamWriter } from "../../../core/storage/snapshot/snapshot-stream.ts";
import type { StreamStep } from "../../../core/storage/snapshot/snapshot-stream.ts";
import { NO_LISTENER } from "../../../core/tree/data-tree.ts";
import type { DataTree } from "../../../core/tree/data-tree.ts";
import { configWith, newTree } from "../../support/storage-history.ts";

export const SESSIONS: readonly (readonly [SessionId, number])[] = [
  [0x0100000efc650000n as SessionId, 30_000],
  [-5n as SessionId, 4000],
];

export const CREATOR: readonly Acl[] = [{ perms: 31, scheme: "digest", id: "user:hash" }];

export function apply(tree: DataTree, txn: Txn, session = SESSIONS[0]![0]): void {
  const zxid = (tree.lastProcessedZxid + 1) as Zxid;
  tree.apply({ clientId: session, cxid: 1, zxid, time: 1_700_000_000_000 + zxid, type: txn.type }, txn, NO_LISTENER);
}

export function nextCVersion(tree: DataTree, path: string): number {
  return tree.cversion(tree.find(path.slice(0, path.lastIndexOf("/")))) + 1;
}

export function create(tree: DataTree, path: string, size = 10, ephemeral = false, acl = OPEN_ACL_UNSAFE): void {
  const data = size < 0 ? null : new Uint8Array(size).fill(path.length);
  const parentCVersion = nextCVersion(tree, path);
  apply(tree, { type: OpCode.create, path, data, acl, ephemeral, parentCVersion });
}

export function someTree(): DataTree {
  const tree = newTree();
  for (const path of ["/a", "/a/b", "/ä €", "/a/b/c"]) create(tree, path);
  create(tree, "/null", -1);
  create(tree, "/empty", 0);
  create(tree, "/large", 20_000);
  create(tree, "/mine", 5, true);
  create(tree, "/closed", 5, false, CREATOR);
  for (let i = 0; i < 200; i++) create(tree, `/a/n${i}`, i);
  return tree;
}

export function streamOf(tree: DataTree, records = 7, between: () => void = () => {}): Uint8Array {
  const w = new Writer();
  const writer = new SnapshotStreamWriter(tree, SESSIONS);
  while (!writer.produce(w, records)) between();
  return w.take();
}

export function readerOf(): SnapshotStreamReader {
  return new SnapshotStreamReader(newTree, configWith());
}

/** In pieces of the sizes given, the last one over and over. Every piece is overwritten after its call: it was lent. */
export function read(reader: SnapshotStreamReader, bytes: Uint8Array, sizes: readonly number[]): [StreamStep, number] {
  let at = 0;
  for (let i = 0; at < bytes.length; i++) {
    const piece = bytes.slice(at, at + Math.max(1, sizes[Math.min(i, sizes.length - 1)]!));
    at += piece.length;
    const step = reader.accept(piece);
    piece.fill(0xee);
    if (step !== "more") return [step, at];
  }
  return ["more", at];
}
