/** The nodes of an export: a subtree of a past tree, or the nodes that one session has deleted. Parents come first. */
import type { Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import type { Acl } from "../../protocol/data.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import type { DataTree, NodeRef } from "../../tree/data-tree.ts";
import { NO_NODE, OwnerKind } from "../../tree/data-tree.ts";
import { isTtlOwner } from "../../tree/owner.ts";
import { isAtOrBelow, parentPath, ZOOKEEPER_PATH } from "../../tree/paths.ts";
import { PreorderCursor } from "../../tree/preorder-cursor.ts";
import { changesIn, isDelete } from "./changes.ts";
import type { PastFiles } from "./files.ts";
import { follows, loggedFrom } from "./files.ts";
import type { PastTree } from "./replay.ts";

export interface ExportedNode {
  readonly path: string;
  readonly data: Uint8Array | null;
  readonly acl: readonly Acl[];
  readonly mode: "persistent" | "ephemeral" | "container" | "ttl";
  readonly ttl?: Millis | undefined;
  readonly version: number;
}

const MODES = ["persistent", "ephemeral", "container", "ttl"] as const;

function nodeOf(tree: DataTree, node: NodeRef, path: string): ExportedNode {
  const kind = tree.ownerKind(node);
  // The server may have had TTL nodes enabled by a flag, which its zoo.cfg does not show.
  const owner = kind === OwnerKind.session ? tree.owner(node) : 0n;
  const hidden = owner !== 0n && isTtlOwner(owner) ? Number(BigInt.asUintN(40, owner)) : undefined;
  const ttl = kind === OwnerKind.ttl ? tree.ttl(node) : hidden;
  const mode = ttl === undefined ? MODES[kind] : "ttl";
  return { path, data: tree.data(node), acl: tree.acl(node), mode, ttl, version: tree.version(node) };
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

/**
 * Replays the rest of the logs onto `past`. Returns each node that `session` deletes meanwhile, as it was at that moment,
 * with its ancestors up to `root`. Other sessions may write to a subtree while it is being deleted, and the tree before
 * the first delete lacks those writes. Undefined if the files lack a txn, since that may have been a delete.
 */
export function deletedBy(
  files: PastFiles,
  past: PastTree,
  root: string,
  session: SessionId,
): ExportedNode[] | undefined {
  const { tree } = past;
  /** The last state of each node that the session has deleted, and of each ancestor that went with them. */
  const gone = new Map<string, ExportedNode>();
  const ancestors = new Set<string>();
  for (const logged of loggedFrom(files, past.zxid + 1)) {
    if (logged.zxid <= past.zxid) continue;
    if (follows(files, past.zxid, logged) === "no") return undefined;
    past.apply(logged, ({ header, txn }) => {
      for (const change of changesIn(txn)) {
        const { path, type } = change;
        if (!isDelete(change) || !isAtOrBelow(path, root) || isAtOrBelow(path, ZOOKEEPER_PATH)) continue;
        const isOwn = type === OpCode.delete && header.clientId === session;
        const node = tree.find(path);
        if (node === NO_NODE || !(isOwn || ancestors.has(path))) continue;
        gone.set(path, nodeOf(tree, node, path));
        for (let above = path; above !== root && !ancestors.has((above = parentPath(above)));) ancestors.add(above);
      }
    });
    if (!past.isExact) return undefined;
  }
  for (const path of ancestors) if (!gone.has(path)) gone.set(path, nodeOf(tree, tree.find(path), path));
  return [...gone.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}
