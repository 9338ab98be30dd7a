/** Finds the largest subtrees in slices, between which the tree may change. Not in Apache. */
import { NO_NODE } from "../../tree/data-tree.ts";
import type { DataTree, NodeRef } from "../../tree/data-tree.ts";
import { PreorderCursor } from "../../tree/preorder-cursor.ts";
import { Ranking } from "./ranking.ts";

/** A node and its descendants, at the moment when the walk reached it. */
export interface Subtree {
  readonly path: string;
  readonly nodes: number;
  /** Of data. */
  readonly bytes: number;
  readonly children: number;
}

export interface LargestSubtrees {
  readonly byNodes: readonly Subtree[];
  readonly byBytes: readonly Subtree[];
}

/** In units of one visited node. A slice takes about a millisecond. */
const WORK_PER_SLICE = 8192;
const WORK_PER_ENTRY = 32;

/**
 * The `limit` largest subtrees at most `depth` levels below `top`. Yields between slices; a caller that stops early must
 * call `return`. The tree keeps each subtree's totals, so one that is too small to be listed is not entered.
 */
export function* largestSubtrees(
  tree: DataTree,
  top: NodeRef,
  depth: number,
  limit: number,
): Generator<void, LargestSubtrees> {
  const byNodes = new Ranking<Subtree>(limit, ({ nodes }) => nodes);
  const byBytes = new Ranking<Subtree>(limit, ({ bytes }) => bytes);
  const cursor = new PreorderCursor(tree, top);
  try {
    cursor.next();
    let work = 0;
    for (let node = cursor.next(); node !== NO_NODE; node = cursor.next()) {
      const { count: nodes, bytes } = tree.usage(node);
      if (byNodes.admits(nodes) || byBytes.admits(bytes)) {
        const subtree = { path: tree.path(node), nodes, bytes, children: tree.childCount(node) };
        byNodes.add(subtree);
        byBytes.add(subtree);
        work += WORK_PER_ENTRY + subtree.path.length / 8;
        if (depth !== Infinity && levelOf(tree, node, top) === depth) cursor.skipBelow(node);
      } else cursor.skipBelow(node);
      if (++work < WORK_PER_SLICE) continue;
      work = 0;
      yield;
    }
    return { byNodes: byNodes.items, byBytes: byBytes.items };
  } finally {
    cursor.close();
  }
}

function levelOf(tree: DataTree, node: NodeRef, top: NodeRef): number {
  let level = 0;
  for (let at = node; at !== top; at = tree.parent(at)) level++;
  return level;
}
