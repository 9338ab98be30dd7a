/**
 * Prepares a closeSession txn, and records its effects in the pending changes (Java: outstandingChanges). It is one txn
 * however many ephemerals it deletes, so the work cannot be spread over time and must be cheap: an ephemeral without a
 * pending change gets no change record and no path string, and each parent gets one record.
 */
import type { SessionId } from "../base/ids.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import type { Zxid } from "../base/zxid.ts";
import { utf8Length } from "../jute/utf8.ts";
import type { Limits } from "../limits.ts";
import type { DataTree, NodeRef } from "../tree/data-tree.ts";
import { parentPath } from "../tree/paths.ts";
import type { PendingChanges } from "./pending-changes.ts";

/** The children that one parent loses. */
interface Siblings {
  readonly first: string;
  count: number;
}

/**
 * Records the deletion of the session's ephemerals, and returns the paths for the txn: at most `closeSessionPathBytes`.
 *
 * Java lists all paths, and learners reject the txn if it exceeds jute.maxbuffer. But every server also deletes the
 * ephemerals that the txn does not list (Java: DataTree.killSession). The list only serves to update a parent's stat on
 * replay, if a fuzzy snapshot has the old stat but lacks the children. Our snapshots need no list
 * (snapshot/closed-ephemerals.ts). For Apache's, one child per parent suffices, and as many of those as fit are listed.
 */
export function deleteEphemerals(
  tree: DataTree,
  pending: PendingChanges,
  session: SessionId,
  zxid: Zxid,
  { closeSessionPathBytes: room, crossed }: Limits,
): string[] {
  const { nodes, paths } = pending.deleteEphemerals(session, zxid);
  if (nodes.length === 0 && paths.length === 0) return [];
  const byParent = new Map<NodeRef, Siblings>();
  let bytes = 0;
  for (const node of nodes) {
    bytes += 4 + tree.pathLength(node);
    const siblings = byParent.get(tree.parent(node));
    if (siblings === undefined) byParent.set(tree.parent(node), { first: tree.path(node), count: 1 });
    else siblings.count++;
  }
  const groups = [...byParent.values(), ...paths.map((first) => ({ first, count: 1 }))];
  const firsts = new KeyedMap<string, string>();
  for (const { first, count } of groups) {
    const path = parentPath(first);
    const before = pending.get(path);
    if (before === undefined) continue;
    const parent = pending.change(before, zxid);
    parent.childCount -= count;
    if (zxid > parent.pzxid) parent.pzxid = zxid;
    pending.put(parent);
    if (!firsts.has(path)) firsts.set(path, first);
  }
  for (const path of paths) bytes += 4 + utf8Length(path);
  if (bytes <= room) return [...nodes.map((node) => tree.path(node)), ...paths];
  crossed?.("closeSessionPathBytes");
  let left = room;
  return [...firsts.values()].filter((path) => (left -= 4 + utf8Length(path)) >= 0);
}
