import { expect, test } from "vitest";
import { SnapshotWriter } from "../../../core/storage/snapshot-writer.ts";
import { writeSnapshot } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { HistoryWriter, recovered } from "../../support/storage-history.ts";

/** As SNAP leaves it: the snapshot is named after txn 2, has the effects of txns 3 to 6, and does not say so. */
function afterSnap() {
  const history = new HistoryWriter();
  history.writeMany(2);
  history.roll();
  history.writeMany(4);
  history.commit();
  history.tree.lastProcessedZxid = 2;
  expect(writeSnapshot(history.disk, new SnapshotWriter(history.tree, [], 2, history.config), 1000)).toBeFalsy();
  history.writeMany(2);
  return history;
}

test("digests that differ only until a leader's fuzzy snapshot is complete are no mismatch", () => {
  expect(recovered(new SimStorage(afterSnap().files()))).toMatchObject({ txnsReplayed: 6, digestMismatches: 0 });
});

test("a digest that differs after the first match is a mismatch, even if later ones match", () => {
  const history = afterSnap();
  history.tree.treeDigest.add(1);
  history.write();
  history.tree.treeDigest.subtract(1);
  history.write();
  expect(recovered(new SimStorage(history.files())).digestMismatches).toBe(1);
});
