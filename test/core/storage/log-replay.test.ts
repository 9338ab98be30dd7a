import { describe, expect, test } from "vitest";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import { NO_NODE } from "../../../core/tree/data-tree.ts";
import { writeSnapshot } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, recover, recovered } from "../../support/storage-history.ts";
import { diskOf } from "./disks.ts";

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

test("log replay: digests that differ only for txns that a fuzzy snapshot may contain are not reported", () => {
  expect(recovered(new SimStorage(afterSnap().files()))).toMatchObject({ txnsReplayed: 6, digestMismatches: 0 });
});

function afterExactSnapshot() {
  const history = new HistoryWriter();
  history.writeMany(2);
  history.snapshot();
  return history;
}

test.each([
  ["once a digest has matched, a differing one", afterSnap],
  ["a wrong digest right after a non-fuzzy snapshot", afterExactSnapshot],
])("log replay: %s is reported, even if later ones match", (_, begin) => {
  const history = begin();
  history.tree.treeDigest.add(1);
  history.write();
  history.tree.treeDigest.subtract(1);
  history.write();
  expect(recovered(new SimStorage(history.files())).digestMismatches).toBe(1);
});

/** Txns 1 and 2 of one epoch, then four of the next, which a snapshot that is named after txn 2 holds as well. */
function fuzzyOverAnEpoch(fuzzyEnd: "recorded" | "unknown" | "unrecorded") {
  const history = new HistoryWriter();
  history.writeMany(2);
  history.roll();
  history.nextEpoch();
  history.writeMany(4);
  history.commit();
  const { tree } = history;
  const writer = new SnapshotWriter(tree, [], 2, history.config);
  const end = { zxid: history.last, high: tree.treeDigest.high, low: tree.treeDigest.low };
  writer.fuzzyEnd = { recorded: end, unknown: "unknown" as const, unrecorded: undefined }[fuzzyEnd];
  tree.lastProcessedZxid = 2;
  expect(writeSnapshot(history.disk, writer, 1000)).toBeFalsy();
  return history;
}

describe.each(["recorded", "unknown", "unrecorded"] as const)(
  "after a fuzzy snapshot from the leader, whose last included zxid is %s",
  (fuzzyEnd) => {
    test("recovery reports neither damage nor a digest mismatch", () => {
      const history = fuzzyOverAnEpoch(fuzzyEnd);
      // The tree is known to be exact from the last txn that the snapshot has, and not before the logs reach it.
      const fuzzyUntil = history.last;
      const withoutLog = diskOf({ "log.100000001": undefined }, history.files()).withoutMarks();
      if (fuzzyEnd !== "unrecorded") expect(recovered(withoutLog).fuzzyUntil).toBeGreaterThanOrEqual(fuzzyUntil);
      expect(withoutLog.said.join().includes("the logs end before")).toBe(fuzzyEnd === "recorded");
      history.write();
      const found = recovered(new SimStorage(history.files()));
      expect(found).toMatchObject({ lastZxid: history.last, digestMismatches: 0, fuzzyUntil });
    });

    test("recovery still detects a missing log between two later epochs", () => {
      const history = fuzzyOverAnEpoch(fuzzyEnd);
      history.roll();
      const lost = history.write();
      history.roll();
      history.nextEpoch();
      history.write();
      const files = history.files();
      expect(files.delete(`log/version-2/log.${lost.toString(16)}`)).toBe(true);
      expect(recover(new SimStorage(files))).toEqual({ fatal: expect.stringContaining("transactions are missing") });
    });
  },
);

test.each([
  ["a standalone server", undefined],
  ["a member with autoRepair=false", { ...DEFAULT_ENSEMBLE_CONFIG, autoRepair: false }],
])(
  "log replay: without digests, %s does not skip a truncated snapshot that is the only copy of an epoch's end",
  (_, ensemble) => {
    const history = new HistoryWriter(configWith({ digestEnabled: false, ensemble }));
    history.writeMany(2);
    history.roll();
    const unlogged = history.write();
    history.snapshot();
    history.nextEpoch();
    history.write();
    const files = history.files();
    expect(files.delete(`log/version-2/log.${unlogged}`)).toBe(true);
    expect(recovered(new SimStorage(files), history.config).tree.find("/z3")).not.toBe(NO_NODE);
    const snapshot = `data/version-2/snapshot.${unlogged}`;
    files.set(snapshot, files.get(snapshot)!.subarray(0, 200));
    expect(recover(new SimStorage(files), history.config)).toEqual({
      fatal: expect.stringMatching(/transactions are missing: .* 0x100000001 comes after 0x2/),
    });
  },
);

test.each([0, 2])(
  "log replay: a wrong digest of a snapshot with %i later txns is reported, if digests are on",
  (later) => {
    const history = new HistoryWriter();
    history.writeMany(2);
    history.snapshot(() => [history.writeMany(later), history.tree.treeDigest.add(1)]);
    const start = (digestEnabled: boolean) =>
      recovered(diskOf({}, history.files()), configWith({ digestEnabled, limits: { snapshotChunkBytes: 128 } }));
    expect([start(true).digestMismatches, start(false).digestMismatches]).toEqual([1, 0]);
  },
);

test("log replay: digests that go wrong inside a log are logged with the first zxid, and not taken for a lost log", () => {
  const history = new HistoryWriter();
  history.write();
  history.tree.treeDigest.add(1);
  for (let epoch = 1; epoch <= 2; epoch++) {
    history.nextEpoch();
    history.write();
    history.roll();
  }
  const disk = diskOf({}, history.files());
  expect(recovered(disk).lastZxid).toBe(history.last);
  expect(disk.said).toEqual([expect.stringMatching(/^error: .* digest .* 2 0x100000001 /)]);
});
