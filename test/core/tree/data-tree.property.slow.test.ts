/** The tree against the naive model: any transactions, in any order, replays included. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DataTree, NO_LISTENER } from "../../../core/tree/data-tree.ts";
import { type NaiveEvent, NaiveTree } from "../../support/naive-tree.ts";
import { anyEntries, expectEqualsNaive, recordingListener, TREE_OPTIONS } from "../../support/tree-txns.ts";

test.each([
  ["any txns produce the same error codes, events, nodes and digest as the model", true, { seed: 1, numRuns: 50 }],
  ["the same txns give the same tree with or without a change listener", false, { seed: 2, numRuns: 20 }],
])("data tree: %s", async (_, isListening, runs) => {
  await fc.assert(
    fc.property(anyEntries(150), (entries) => {
      const tree = new DataTree(TREE_OPTIONS);
      const naive = new NaiveTree();
      const events: NaiveEvent[] = [];
      const listener = isListening ? recordingListener(events) : NO_LISTENER;
      for (const { header, txn } of entries) {
        expect(tree.apply(header, txn, listener).err).toBe(naive.apply(header, txn));
      }
      expect(events).toEqual(isListening ? naive.events : []);
      expect(tree.lastProcessedZxid).toBe(naive.lastProcessedZxid);
      expectEqualsNaive(tree, naive);
    }),
    runs,
  );
});
