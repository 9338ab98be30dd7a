import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SESSION_NONE } from "../../../core/base/ids.ts";
import { nextZxid } from "../../../core/base/zxid.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { Txn } from "../../../core/protocol/txns.ts";
import { largestSubtrees } from "../../../core/server/monitoring/largest-subtrees.ts";
import type { LargestSubtrees } from "../../../core/server/monitoring/largest-subtrees.ts";
import { DataTree, NO_LISTENER } from "../../../core/tree/data-tree.ts";
import { anyEntries, contentOf, TREE_OPTIONS } from "../../support/tree-txns.ts";

function apply(tree: DataTree, txn: Txn): void {
  const zxid = nextZxid(tree.lastProcessedZxid);
  tree.apply({ clientId: SESSION_NONE, cxid: 0, zxid, time: 0, type: txn.type }, txn, NO_LISTENER);
}
function create(tree: DataTree, path: string, bytes = 0): void {
  const data = new Uint8Array(bytes);
  apply(tree, { type: OpCode.create, path, data, acl: OPEN_ACL_UNSAFE, ephemeral: false, parentCVersion: -1 });
}
const remove = (tree: DataTree, path: string): void => apply(tree, { type: OpCode.delete, path });

function finish(walk: Generator<void, LargestSubtrees>): LargestSubtrees {
  for (;;) {
    const step = walk.next();
    if (step.done === true) return step.value;
  }
}

/** More children of /wide than one slice visits. The walk comes to /old last. */
function wideTree(): DataTree {
  const tree = new DataTree({ ...TREE_OPTIONS, digest: false });
  create(tree, "/old", 900);
  create(tree, "/wide");
  create(tree, "/wide/large", 500);
  for (let i = 0; i < 20_000; i++) create(tree, `/wide/${i}`);
  return tree;
}

test("largest subtrees: the result equals that of adding up every node, for any tree, depth and limit", async () => {
  const small = fc.integer({ min: 1, max: 4 });
  const property = fc.property(anyEntries(40), small, small, fc.nat(), (entries, depth, limit, which) => {
    const tree = new DataTree(TREE_OPTIONS);
    for (const { header, txn } of entries) tree.apply(header, txn, NO_LISTENER);
    const paths = [...contentOf(tree).keys()].map((path) => (path === "/" ? "" : path));
    const top = which % 2 === 0 ? "" : paths[which % paths.length]!;
    const all = paths
      .filter((path) => path.startsWith(`${top}/`) && path.slice(top.length).split("/").length <= depth + 1)
      .map((path) => {
        const inside = paths.filter((each) => `${each}/`.startsWith(`${path}/`));
        const bytes = inside.reduce((sum, each) => sum + tree.dataLength(tree.find(each)), 0);
        return { path, nodes: inside.length, bytes, children: tree.children(tree.find(path)).length };
      });
    const { byNodes, byBytes } = finish(largestSubtrees(tree, tree.find(top), depth, limit));
    expect(all).toEqual(expect.arrayContaining([...byNodes, ...byBytes]));
    for (const [key, found] of [["nodes", byNodes] as const, ["bytes", byBytes] as const]) {
      const sizes = all.map((each) => each[key]).filter((size) => size > 0);
      expect(found.map((each) => each[key])).toEqual(sizes.sort((a, b) => b - a).slice(0, limit));
    }
  });
  await fc.assert(property, { seed: 1 });
});

test("largest subtrees: nodes that change between slices do not hide or repeat the others", () => {
  const tree = wideTree();
  const walk = largestSubtrees(tree, tree.find("/"), Infinity, 5);
  expect(walk.next().done).toBe(false);
  for (let i = 0; i < 20_000; i++) remove(tree, `/wide/${i}`);
  // These reuse the deleted nodes' records.
  for (let i = 0; i < 20_000; i++) create(tree, `/new${i}`, 1);
  const sizes = finish(walk).byBytes.map(({ path, bytes }) => `${path} ${bytes}`);
  expect(sizes).toEqual(["/old 900", "/wide 500", "/wide/large 500"]);
});

test("largest subtrees: the walk ends with its subtree if that is deleted, and an abandoned one leaves no cursor", () => {
  const tree = wideTree();
  const [walk, abandoned] = [1, 2].map(() => largestSubtrees(tree, tree.find("/wide"), Infinity, 5));
  expect([walk!.next().done, abandoned!.next().done]).toEqual([false, false]);
  abandoned!.return(undefined as never);
  remove(tree, "/wide");
  expect(finish(walk!).byBytes).toEqual([]);
  expect(tree.cursors.size).toBe(0);
});
