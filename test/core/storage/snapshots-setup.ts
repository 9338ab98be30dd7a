/** What snapshots.test.ts and snapshots.slow.test.ts share. */
import type { SessionId } from "../../../core/base/ids.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import type { Acl } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { DataTree, NO_LISTENER } from "../../../core/tree/data-tree.ts";

export const SESSIONS: readonly (readonly [SessionId, number])[] = [
  [0x100000000000001n as SessionId, 4000],
  [-0x7f00000000000001n as SessionId, 30_000],
];

export function newTree(digest = true): DataTree {
  return new DataTree({ extendedTypes: true, emulate353: false, digest });
}

export function create(
  tree: DataTree,
  path: string,
  data: Uint8Array | null,
  acl: readonly Acl[] = OPEN_ACL_UNSAFE,
): void {
  const zxid = (tree.lastProcessedZxid + 1) as Zxid;
  const header = { clientId: SESSIONS[1]![0], cxid: 1, zxid, time: 1_700_000_000_000, type: OpCode.create };
  const parent = tree.find(path.slice(0, path.lastIndexOf("/")));
  const ephemeral = path.endsWith("~");
  const parentCVersion = tree.cversion(parent) + 1;
  tree.apply(header, { type: OpCode.create, path, data, acl, ephemeral, parentCVersion }, NO_LISTENER);
}

export const bytesOf = (hex: string) => Buffer.from(hex.replaceAll(" ", ""), "hex");
