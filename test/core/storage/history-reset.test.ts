import { expect, test } from "vitest";
import { packZxid } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { resetHistory } from "../../../core/storage/rewrite/history-rewrite.ts";
import { NEWEST_REPLACED } from "../../../core/storage/rewrite/outdated-note.ts";
import { snapshotFileName } from "../../../core/storage/disk/files.ts";
import type { Survival } from "../../../sim/world/disk/file-image.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import type { Files } from "../../support/sim-storage.ts";
import { HistoryWriter, configWith, recovered, zxidsIn } from "../../support/storage-history.ts";

const SURVIVALS: readonly Survival[] = ["nothing", "everything", "mixed"];

/** Of a server that was away: epochs 1 and 2, several logs and snapshots. */
function oldHistory(): HistoryWriter {
  const history = new HistoryWriter();
  history.nextEpoch();
  history.writeMany(4);
  history.snapshot();
  history.writeMany(4);
  history.nextEpoch();
  history.writeMany(3);
  history.snapshot(() => history.writeMany(2));
  history.writeMany(2);
  return history;
}

/** The snapshot a leader's tree comes to: it has other txns in place of the old history's last ones. */
function received(
  epochs: number,
  zxid: Zxid,
): { readonly name: string; readonly bytes: Uint8Array; readonly zxids: number[] } {
  const leader = new HistoryWriter();
  for (let epoch = 1; epoch <= epochs; epoch++) {
    leader.nextEpoch();
    leader.writeMany(3);
  }
  leader.tree.lastProcessedZxid = zxid;
  leader.snapshot();
  const name = snapshotFileName(zxid, "none");
  return { name, bytes: leader.files().get(name)!, zxids: [...leader.zxids].filter((each) => each <= zxid) };
}

function reset(storage: SimStorage, zxid: Zxid, operations = Infinity, compression: "none" | "gz" = "none") {
  return (
    runJob(storage, (io) => resetHistory(io, configWith(), snapshotFileName(zxid, compression)), operations) ?? "done"
  );
}

test("replacing a history with a snapshot leaves only that snapshot and its mark, and the next start loads it", () => {
  const zxid = packZxid(4, 3);
  const { name, bytes, zxids } = received(4, zxid);
  const storage = new SimStorage(new Map(oldHistory().files()).set(name, bytes));
  expect(reset(storage, zxid)).toBe("done");
  storage.crash("nothing", 1);
  expect([...storage.files().keys()]).toEqual([NEWEST_REPLACED, "data/version-2/reached.400000003", name]);
  const { tree, lastZxid, committed } = recovered(storage);
  expect([zxidsIn(tree), lastZxid, committed]).toEqual([zxids, zxid, []]);
});

test("a crash while a snapshot replaces the history leaves the new one, or the old if its zxid is higher", () => {
  const old = oldHistory();
  // Newer than all the server has; the first zxid of an epoch; and older, as when a leader cannot have it cut back.
  for (const zxid of [packZxid(4, 3), packZxid(3, 0), packZxid(2, 1)]) {
    const { name, bytes, zxids } = received(2, zxid);
    const files: Files = new Map(old.files()).set(name, bytes);
    const isOlder = zxid < old.last;
    for (let operations = 1; ; operations++) {
      const storage = new SimStorage(files, operations);
      const result = reset(storage, zxid, operations);
      storage.crash(SURVIVALS[operations % SURVIVALS.length], operations);
      const found = recovered(storage);
      if (isOlder) expect([zxids, [...old.zxids]]).toContainEqual(zxidsIn(found.tree));
      else expect(zxidsIn(found.tree)).toEqual(zxids);
      expect(storage.files().has("data/version-2/rewriting")).toBe(false);
      if (result === "done") {
        expect(found.lastZxid).toBe(zxid);
        break;
      }
    }
  }
});

test("replacing a history also removes an old snapshot with the same zxid but another compression", () => {
  const history = new HistoryWriter(configWith({ snapshotCompression: "gz" }));
  history.writeMany(3);
  history.snapshot();
  const plain = new HistoryWriter();
  plain.writeMany(3);
  plain.snapshot();
  const name = "data/version-2/snapshot.3";
  const storage = new SimStorage(new Map(history.files()).set(name, plain.files().get(name)!));
  expect(reset(storage, 3 as Zxid, Infinity, "gz")).toBe("done");
  expect([...storage.files().keys()]).toEqual(["data/version-2/reached.3", `${name}.gz`]);
});

test("replacing a history with a snapshot removes nothing if that snapshot is missing", () => {
  const files = oldHistory().files();
  const storage = new SimStorage(files);
  expect(reset(storage, packZxid(9, 9))).toMatchObject({ message: expect.stringContaining("is not there") });
  expect(storage.files()).toEqual(new SimStorage(files).files());
});

test("a disk error while a snapshot replaces the history is reported, and the next start finishes the job", () => {
  const zxid = packZxid(4, 3);
  const { name, bytes, zxids } = received(4, zxid);
  const storage = new SimStorage(new Map(oldHistory().files()).set(name, bytes));
  storage.fail({ verb: "remove", name: "log.1", error: "io", times: 1 });
  expect(reset(storage, zxid)).toMatchObject({ code: "io" });
  storage.crash(undefined, 1);
  expect(zxidsIn(recovered(storage).tree)).toEqual(zxids);
  expect([...storage.files().keys()]).toEqual(["data/version-2/reached.400000003", name]);
});
