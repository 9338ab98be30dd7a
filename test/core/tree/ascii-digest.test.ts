import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DataTree, NO_LISTENER } from "../../../core/tree/data-tree.ts";
import { AdHash } from "../../../core/tree/digest.ts";
import { CHARSETS, digestIn } from "../../support/charsets.ts";
import { NaiveTree } from "../../support/naive-tree.ts";
import { anyEntries, TREE_OPTIONS } from "../../support/tree-txns.ts";
import { History } from "../zab/scripted-leader.ts";

function treeWith(path: string, data = "x"): DataTree {
  const history = new History();
  history.create(path, data);
  return history.tree;
}

test.each([
  ["/café", "/caf?"],
  ["/日本語", "/???"],
  ["/a😀b", "/a?b"],
  [`/${"é".repeat(600)}`, `/${"?".repeat(600)}`],
])("ASCII digest: each code point that is not ASCII counts as one question mark (%#)", (path, ascii) => {
  const tree = treeWith(path, "dätä");
  const own = tree.treeDigest.copy();
  const apaches = treeWith(ascii, "dätä").treeDigest;
  expect([tree.hasDigest(apaches), tree.hasDigest53(apaches.to53())]).toEqual([true, true]);
  expect([tree.hasDigest(own), tree.hasDigest53(own.to53())]).toEqual([true, true]);
  expect(tree.treeDigest).toEqual(own);
  expect(tree.findNonAsciiPath()).toBe(path);
});

test.each([
  ["other data", treeWith("/café", "y")],
  ["other data that is not ASCII", treeWith("/café", "?")],
  ["another path", treeWith("/cafés", "é")],
  ["no such node", new History().tree],
])("ASCII digest: a tree with %s matches in no charset", (_, other) => {
  const tree = treeWith("/café", "é");
  for (const digest of [digestIn("ASCII", other), other.treeDigest])
    expect([tree.hasDigest(digest), tree.hasDigest53(digest.to53())]).toEqual([false, false]);
});

test("ASCII digest: it follows any txns, from whichever one it is first needed", async () => {
  await fc.assert(
    fc.property(anyEntries(120), fc.nat({ max: 60 }), (entries, first) => {
      const tree = new DataTree(TREE_OPTIONS);
      const naive = new NaiveTree();
      for (const [i, { header, txn }] of entries.entries()) {
        tree.apply(header, txn, NO_LISTENER);
        naive.apply(header, txn);
        if (i < first) continue;
        const sum = naive.digest(CHARSETS.ASCII);
        const expected = new AdHash(Number(sum >> 32n), Number(sum & 0xffff_ffffn));
        expect(tree.hasDigest(expected)).toBe(true);
        expected.add(1);
        expect(tree.hasDigest(expected)).toBe(false);
      }
    }),
    { numRuns: 60 },
  );
});
