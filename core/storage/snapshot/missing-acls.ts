/**
 * A snapshot has its table of ACLs before its nodes, so it lacks an ACL that was first used in between. Only the log has
 * that. Such a node is loaded with an ACL that admits no client.
 */
import { CLOSED_ACL } from "../../tree/acl-cache.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { NO_NODE } from "../../tree/data-tree.ts";
import { PreorderCursor } from "../../tree/preorder-cursor.ts";

export function pathsWithoutAcl(tree: DataTree): string[] {
  if (tree.aclUses(CLOSED_ACL) === 0) return [];
  const paths: string[] = [];
  const cursor = new PreorderCursor(tree);
  for (let node = cursor.next(); node !== NO_NODE; node = cursor.next())
    if (tree.acl(node) === CLOSED_ACL) paths.push(tree.path(node));
  cursor.close();
  return paths;
}
