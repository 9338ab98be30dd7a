/**
 * A snapshot has its table of ACLs before its nodes, so it lacks an ACL that was first used in between. Only the log has
 * that. Apache writes an id that the table lacks, and then fails each request that needs the ACL. Our snapshots have the
 * server's own open ACL there, which no setACL can give a node.
 */
import type { SessionId } from "../base/ids.ts";
import { OpCode } from "../protocol/op-codes.ts";
import { CLOSED_ACL, OPEN_ACL_ID } from "../tree/acl-cache.ts";
import type { DataTree } from "../tree/data-tree.ts";
import { NO_LISTENER, NO_NODE } from "../tree/data-tree.ts";
import { PreorderCursor } from "../tree/preorder-cursor.ts";

export function pathsWithoutAcl(tree: DataTree): string[] {
  const paths: string[] = [];
  const cursor = new PreorderCursor(tree);
  for (let node = cursor.next(); node !== NO_NODE; node = cursor.next())
    if (tree.aclId(node) === OPEN_ACL_ID ? tree.aversion(node) > 0 : tree.acl(node) === CLOSED_ACL)
      paths.push(tree.path(node));
  cursor.close();
  return paths;
}

/** For a tree that no log will complete. Gives those nodes an ACL that admits no client, and returns their paths. */
export function closeMissingAcls(tree: DataTree): string[] {
  const paths = pathsWithoutAcl(tree);
  const type = OpCode.setACL;
  const header = { clientId: 0n as SessionId, cxid: 0, zxid: tree.lastProcessedZxid, time: 0, type };
  for (const path of paths)
    tree.apply(header, { type, path, acl: CLOSED_ACL, version: tree.aversion(tree.find(path)) }, NO_LISTENER);
  return paths;
}
