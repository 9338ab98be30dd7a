/** A snapshot that is written while txns are applied, plus the replay of those txns, is exactly the final tree. */
import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { Writer } from "../../../core/jute/writer.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { SnapshotStreamReader, SnapshotStreamWriter } from "../../../core/storage/snapshot/snapshot-stream.ts";
import { DataTree, NO_LISTENER, NO_NODE } from "../../../core/tree/data-tree.ts";
import { sized } from "../../support/size.ts";
import { configWith } from "../../support/storage-history.ts";
import { History } from "../../support/tree-history.ts";
import { contentOf, type Entry, TREE_OPTIONS } from "../../support/tree-txns.ts";
import { apply, create, SESSIONS } from "./snapshot-stream-setup.ts";

const newTree = () => new DataTree(TREE_OPTIONS);

function load(w: Writer): DataTree {
  const reader = new SnapshotStreamReader(newTree, configWith());
  expect([reader.accept(w.take()), reader.failure]).toEqual(["done", ""]);
  return reader.tree;
}

/** Applies each txn to `tree` after so many more records of a snapshot, and returns what that snapshot loads as. */
function snapshotDuring(tree: DataTree, steps: readonly { records: number; entry: Entry }[]): DataTree {
  const [w, writer] = [new Writer(), new SnapshotStreamWriter(tree, [])];
  // The counts of sessions and ACLs, and the ACLs, come before the nodes.
  let isDone = writer.produce(w, 2 + tree.aclEntries().length);
  for (const { records, entry } of steps) {
    isDone ||= writer.produce(w, records);
    tree.apply(entry.header, entry.txn, NO_LISTENER);
  }
  if (!isDone) writer.produce(w, Infinity);
  expect(tree.cursors.size).toBe(0);
  return load(w);
}

/** Returns txns that set and delete a quota on /a in turn, as the shell does. */
function quotaToggler(): (zxid: number) => Entry {
  const paths = ["", "/zookeeper_limits", "/zookeeper_stats"].map((name) => `/zookeeper/quota/a${name}`);
  let count = 0;
  return (zxid) => {
    const created = { type: OpCode.create, data: null, acl: OPEN_ACL_UNSAFE, ephemeral: false };
    const txns =
      ++count % 2 === 0
        ? paths.toReversed().map((path) => ({ type: OpCode.delete, path }))
        : paths.map((path, i) => ({ ...created, path, parentCVersion: i || (count + 1) / 2 }));
    const type = OpCode.multi;
    return { header: { clientId: 1n, cxid: 0, zxid, time: zxid, type }, txn: { type, txns } };
  };
}

const number = fc.nat({ max: 0xffff });
/** In tree-history.ts, kind 0 ends a session, 3 creates a persistent node and 4 an ephemeral one. */
const choiceWith = (...likely: number[]) =>
  fc.record({ kind: fc.oneof(number, fc.constantFrom(...likely)), where: number, what: number });
const records = fc.constantFrom(0, 0, 1, 1, 2, 3);

test("fuzzy snapshot: replay gives the same tree, however few of its nodes a closeSession lists", async () => {
  // Such a load would be several times slower.
  const insertRaw = vi.spyOn(DataTree.prototype, "insertRaw");
  onTestFinished(() => insertRaw.mockRestore());
  const before = fc.array(choiceWith(3, 4), { minLength: 20, maxLength: 80, size: "max" });
  const step = fc.record({ choice: choiceWith(0), listed: fc.nat({ max: 2 }), records, later: records });
  await fc.assert(
    fc.property(before, fc.array(step, { maxLength: 25, size: "max" }), (choices, during) => {
      const [history, tree] = [new History(), newTree()];
      const toggleQuota = quotaToggler();
      for (const { header, txn } of choices.map((choice, i) => history.next(choice) ?? toggleQuota(i + 1)))
        tree.apply(header, txn, NO_LISTENER);
      const steps = during.map(({ choice, listed, ...pace }, i) => {
        const entry = history.next(choice) ?? toggleQuota(choices.length + i + 1);
        if (entry.txn.type === OpCode.closeSession) entry.txn.paths &&= entry.txn.paths.slice(0, listed);
        return { entry, ...pace };
      });
      const learner = snapshotDuring(tree, steps);
      // A learner may write a snapshot of its own while its tree is still fuzzy.
      learner.lastProcessedZxid = choices.length;
      const restarted = snapshotDuring(
        learner,
        steps.map(({ entry, later }) => ({ entry, records: later })),
      );
      for (const { entry } of steps) restarted.apply(entry.header, entry.txn, NO_LISTENER);
      for (const copy of [learner, restarted]) {
        expect(contentOf(copy)).toEqual(contentOf(tree));
        expect(copy.treeDigest.toBigInt()).toBe(history.model.digest());
      }
    }),
    { seed: 1, numRuns: sized(150, 3000) },
  );
  expect(insertRaw.mock.calls.filter(([path]) => path !== "")).toEqual([]);
});

test("fuzzy snapshot: of the sessions that end while it is below a parent, it keeps one node for that parent", () => {
  const [tree, w] = [newTree(), new Writer()];
  const sessions = [1n, 2n, 3n];
  create(tree, "/p");
  for (const session of sessions) {
    for (const name of ["a", "b"]) {
      const node = {
        path: `/p/${name}${session}`,
        data: null,
        acl: OPEN_ACL_UNSAFE,
        ephemeral: true,
        parentCVersion: -1,
      };
      apply(tree, { type: OpCode.create, ...node }, session);
    }
  }
  const writer = new SnapshotStreamWriter(tree, SESSIONS);
  while (writer.nodeCount < 2) writer.produce(w, 1);
  for (const session of sessions) apply(tree, { type: OpCode.closeSession, paths: [] }, session);
  writer.produce(w, Infinity);
  const loaded = load(w);
  expect(loaded.children(loaded.find("/p"))).toEqual([expect.stringMatching(/^[ab]3$/)]);
  expect(writer.nodeCount).toBe(loaded.nodeCount);
  expect(tree.firstChild(tree.find("/p"))).toBe(NO_NODE);
});
