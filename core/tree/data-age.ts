/** What the stats of a tree's nodes show about when it was written. */
import type { Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import type { DataTree, NodeRef } from "./data-tree.ts";
import { NO_NODE } from "./data-tree.ts";
import { CONFIG_PATH } from "./paths.ts";
import { PreorderCursor } from "./preorder-cursor.ts";

/** The root, /zookeeper and its two children. */
const BUILT_IN_NODES = 4;

/** Outlives its tree. */
export interface NodeOrigin {
  readonly path: string;
  readonly czxid: Zxid;
  readonly ctime: Millis;
}

/** Whether a client has ever written a node. Sessions are no data. */
export function hasData(tree: DataTree): boolean {
  const root = tree.find("/");
  return tree.nodeCount > BUILT_IN_NODES || tree.pzxid(root) > 0 || tree.mzxid(root) > 0;
}

/** The oldest node that a client made, apart from ephemerals. It reads the root's children, as no node predates its parent. */
export function oldestNode(tree: DataTree): NodeOrigin | undefined {
  let oldest = NO_NODE;
  for (let n = tree.firstChild(tree.find("/")); n !== NO_NODE; n = tree.nextSibling(n)) {
    if (tree.czxid(n) === 0 || tree.isSessionEphemeral(n)) continue;
    if (oldest === NO_NODE || tree.czxid(n) < tree.czxid(oldest)) oldest = n;
  }
  if (oldest === NO_NODE) return undefined;
  return { path: tree.path(oldest), czxid: tree.czxid(oldest), ctime: tree.ctime(oldest) };
}

export function hasNode(tree: DataTree, { path, czxid, ctime }: NodeOrigin): boolean {
  const n = tree.find(path);
  return n !== NO_NODE && tree.czxid(n) === czxid && tree.ctime(n) === ctime;
}

/** The newest txn up to `limit` that made or changed a node of the tree. */
export function newestWrite(tree: DataTree, limit: Zxid): { readonly zxid: Zxid; readonly time: Millis } {
  let [zxid, time] = [0 as Zxid, 0];
  const cursor = new PreorderCursor(tree);
  for (let n = cursor.next(); n !== NO_NODE; n = cursor.next()) {
    const isChanged = tree.mzxid(n) <= limit;
    const own = isChanged ? tree.mzxid(n) : tree.czxid(n);
    if (own > zxid && own <= limit && !isBuiltIn(tree, n))
      [zxid, time] = [own, isChanged ? tree.mtime(n) : tree.ctime(n)];
  }
  return { zxid, time };
}

/** Whether a stat in the tree has a zxid above `zxid`. A changed ACL or a deletion may leave no such trace. */
export function hasChangeAfter(tree: DataTree, zxid: Zxid): boolean {
  let newest = 0;
  const cursor = new PreorderCursor(tree);
  for (let n = cursor.next(); n !== NO_NODE; n = cursor.next())
    if (!isBuiltIn(tree, n)) newest = Math.max(newest, tree.mzxid(n), tree.pzxid(n));
  return newest > zxid;
}

/** /zookeeper/config, whose stat changes without a txn. */
function isBuiltIn(tree: DataTree, n: NodeRef): boolean {
  return tree.version(n) === -1 && tree.path(n) === CONFIG_PATH;
}
