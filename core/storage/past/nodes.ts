/** The nodes of a past tree, as an export has them. Parents come first. */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { Acl } from "../../protocol/data.ts";
import type { DataTree, NodeRef } from "../../tree/data-tree.ts";
import { NO_NODE, OwnerKind } from "../../tree/data-tree.ts";
import { isTtlOwner } from "../../tree/owner.ts";
import { ZOOKEEPER_PATH } from "../../tree/paths.ts";
import { PreorderCursor } from "../../tree/preorder-cursor.ts";

export interface ExportedNode {
  readonly path: string;
  readonly data: Uint8Array | null;
  readonly acl: readonly Acl[];
  readonly mode: "persistent" | "ephemeral" | "container" | "ttl";
  readonly ttl?: Millis | undefined;
  readonly version: number;
  /** The number of its next sequential child. Exports of 0.5.0 lack this and `czxid`. */
  readonly counter: number | undefined;
  readonly czxid: Zxid | undefined;
  /** In an export of ACLs: the one with which a session has replaced `acl`. */
  readonly setTo?: readonly Acl[] | undefined;
}

const MODES = ["persistent", "ephemeral", "container", "ttl"] as const;

export function nodeOf(tree: DataTree, node: NodeRef, path: string): ExportedNode {
  const kind = tree.ownerKind(node);
  // The server may have had TTL nodes enabled by a flag, which its zoo.cfg does not show.
  const owner = kind === OwnerKind.session ? tree.owner(node) : 0n;
  const hidden = owner !== 0n && isTtlOwner(owner) ? Number(BigInt.asUintN(40, owner)) : undefined;
  const ttl = kind === OwnerKind.ttl ? tree.ttl(node) : hidden;
  const mode = ttl === undefined ? MODES[kind] : "ttl";
  return {
    path,
    data: tree.data(node),
    acl: tree.acl(node),
    mode,
    ttl,
    version: tree.version(node),
    counter: tree.cversion(node) >>> 0,
    czxid: tree.czxid(node),
  };
}

/** The digests leave out /zookeeper, whose nodes also change without a txn. So no export has it. */
export function* subtreeOf(tree: DataTree, root: string): Generator<ExportedNode> {
  const top = tree.find(root);
  const system = tree.find(ZOOKEEPER_PATH);
  const cursor = new PreorderCursor(tree, top);
  for (let node = top === NO_NODE ? NO_NODE : cursor.next(); node !== NO_NODE; node = cursor.next()) {
    if (node === system) cursor.skipBelow(node);
    else yield nodeOf(tree, node, tree.path(node));
  }
  cursor.close();
}
