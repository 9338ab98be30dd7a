/** A snapshot's bytes give the same tree as inserting its nodes one by one, whatever their order and names. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Writer } from "../../../core/jute/writer.ts";
import { SnapshotBodyReader } from "../../../core/storage/snapshot/snapshot-body.ts";
import { DataTree, NO_NODE } from "../../../core/tree/data-tree.ts";
import { auditTree, compareTrees } from "../../support/tree-audit.ts";
import { collidingPaths, filled, TREE_OPTIONS } from "../../support/tree-txns.ts";

class OneByOne extends DataTree {
  override insertRecord() {
    return false;
  }
}

/** Each character of a path is one byte. Undefined if the tree refuses them. */
function load(tree: DataTree, paths: readonly string[], aclId = -1, owner = 0n) {
  const w = new Writer();
  w.long(0);
  for (const [i, path] of ["", ...paths].entries()) {
    w.buffer(Buffer.from(path, "latin1"));
    w.buffer(i % 5 === 1 ? null : filled((i * 67) % 300));
    for (const long of [i > 0 ? aclId : -1, 2 ** 33 + i, 2 ** 34 + i, 1.7e12 + i, -i]) w.long(long);
    for (const int of [i, 2 * i, -1]) w.int(int);
    w.int64(path.endsWith("e") ? -(2n ** 63n) : path === "/session" ? 5n : i > 0 ? owner : 0n);
    w.long(2 ** 35 + i);
  }
  w.string("/");
  return new SnapshotBodyReader(tree, 1 << 20).take(w.take(), 0) > 0 && tree.finishLoad() ? tree : undefined;
}

function expectSame(paths: readonly string[]): boolean {
  const [fast, slow] = [load(new DataTree(TREE_OPTIONS), paths), load(new OneByOne(TREE_OPTIONS), paths)];
  expect(fast === undefined).toBe(slow === undefined);
  if (!fast || !slow) return false;
  expect([...compareTrees(fast, slow), ...compareTrees(slow, fast), ...auditTree(fast, true)]).toEqual([]);
  expect([fast.treeDigest, fast.approximateDataSize]).toEqual([slow.treeDigest, slow.approximateDataSize]);
  return true;
}

test("bulk load: the result equals a node-by-node load, in any order and with duplicates, orphans and malformed UTF-8", async () => {
  const name = fc.constantFrom("a", "ab", "e", "zookeeper", "\xc3\xa4", "\xc3", "x".repeat(70));
  const leaves = fc.array(fc.array(name, { minLength: 1, maxLength: 3 }), { minLength: 1 });
  const outcomes = new Set<boolean>();
  await fc.assert(
    fc.property(leaves, fc.boolean(), fc.nat(3), fc.nat(), (lists, sorted, flaw, where) => {
      const paths = [...new Set(lists.flatMap((names) => names.map((_, i) => `/${names.slice(0, i + 1).join("/")}`)))];
      paths.push("/session");
      if (flaw === 0) paths.push(paths[where % paths.length]!);
      if (flaw === 1) paths.splice(where % paths.length, 1);
      outcomes.add(expectSame(sorted ? paths.toSorted() : paths));
    }),
    { seed: 1, numRuns: 300 },
  );
  expect(outcomes.size).toBe(2);
});

test.each([7, 8, 9, 8191, 8192])("bulk load: a path index presized for %i nodes can still grow", (count) => {
  const names = (length: number, parent: string) => Array.from({ length }, (_, i) => `${parent}/${i}`);
  const paths = [...names(count, ""), ...names(40, "/0")];
  const tree = load(new DataTree(TREE_OPTIONS), paths)!;
  expect(paths.filter((path) => tree.path(tree.find(path)) !== path)).toEqual([]);
});

test("bulk load: a loaded path is found even if it is longer than any path looked up before", () => {
  const path = `/${"x".repeat(1_000_000)}`;
  const tree = load(new DataTree(TREE_OPTIONS), [path])!;
  expect(tree.find(path)).not.toBe(NO_NODE);
});

test("bulk load: a node with an impossible ACL id or an unknown kind of owner is refused", () => {
  const loadWith = (aclId: number, owner = 0n) => load(new DataTree(TREE_OPTIONS), ["/a"], aclId, owner);
  expect([loadWith(-2), loadWith(-(2 ** 32)), loadWith(-1, -2n)]).toEqual([undefined, undefined, undefined]);
});

test("bulk load: two paths with the same hash are two nodes", () => {
  const paths = collidingPaths("0");
  const tree = load(new DataTree(TREE_OPTIONS), paths)!;
  expect(paths.map((path) => tree.path(tree.find(path)))).toEqual(paths);
});
