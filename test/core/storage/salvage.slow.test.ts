import { expect, test } from "vitest";
import { recover as recoveryJob } from "../../../core/storage/startup/recovery.ts";
import { salvage } from "../../../core/storage/startup/salvage.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, recover, recovered, zxidsIn } from "../../support/storage-history.ts";
import { failing, filesOf, nineTxns } from "./disks.ts";

const CURRENT_EPOCH = "data/version-2/currentEpoch";

/** The bytes at these offsets are changed. */
function damaged(offsets: Record<string, number>): Map<string, Uint8Array> {
  const files = nineTxns().set(CURRENT_EPOCH, Uint8Array.of(0x30));
  for (const [name, bytes] of files) {
    const offset = offsets[name.slice(name.lastIndexOf("/") + 1)];
    if (offset !== undefined) bytes[offset]! ^= 1;
  }
  return files;
}

const run = (disk: SimStorage, when: number, operations?: number) =>
  runJob(disk, (io) => salvage(io, () => recoveryJob(io, configWith()), when), operations);
const hex = (files: ReadonlyMap<string, Uint8Array>): string[] =>
  [...files.values()].map((bytes) => Buffer.from(bytes).toString("hex"));

test.each([
  ["a log", { "log.4": 160 }, [1, 2, 3, 4]],
  ["a snapshot and the log before it", { "snapshot.3": 100, "log.1": 160 }, [1]],
])("offline repair of %s can be rerun after a power loss at any step, and loses no file", (_what, offsets, kept) => {
  const files = damaged(offsets);
  for (let operations = 0, isDone = false; !isDone; operations++) {
    const disk = new SimStorage(files, operations);
    isDone = run(disk, 1, operations) !== "unfinished";
    disk.crash("mixed", operations);
    if (isDone || !("fatal" in recover(disk))) expect(disk.files().has(CURRENT_EPOCH)).toBe(false);
    run(disk, 2);
    expect(zxidsIn(recovered(disk).tree)).toEqual(kept);
    expect(hex(disk.files())).toEqual(expect.arrayContaining(hex(files)));
  }
});

test.each([{ "log.4": 160 }, { "snapshot.0": 100, "snapshot.3": 100 }])(
  "a purge cannot remove the files that are given up for %j, nor earlier kept files, also after a power loss",
  (offsets) => {
    const files = damaged(offsets).set("log/version-2/damaged-0-log.a", Uint8Array.of(1, 2, 3));
    const history = new Map([...files].filter(([name]) => /(snapshot|log)\./.test(name)));
    for (let operations = 0, isDone = false; !isDone; operations++) {
      const disk = new SimStorage(files, operations);
      isDone = run(disk, 1, operations) !== "unfinished";
      disk.crash("mixed", operations);
      run(disk, 2);
      const permanent = new Map([...disk.files()].filter(([name]) => !/^\w+\/version-2\/damaged-/.test(name)));
      expect(hex(permanent), `operation ${operations}`).toEqual(expect.arrayContaining(hex(history)));
    }
  },
);

test("offline repair moves every file out of the way, and deletes none, if there is no usable snapshot", () => {
  const files = damaged({ "snapshot.0": 100, "snapshot.3": 100 });
  const disk = new SimStorage(files);
  expect(run(disk, 1)).toEqual({ removed: new Set(files.keys()), lengths: new Map(), recovered: undefined });
  expect(hex(disk.files()).toSorted()).toEqual(hex(files).toSorted());
  expect([...disk.files().keys()]).toContain("data/version-2/damaged-1-currentEpoch");
});

test("offline repair gives up nothing for a read error, and only the note if that cannot be understood", () => {
  const unreadable = failing(damaged({}), "readAt", "log.4");
  expect(run(unreadable, 1)).toMatchObject({ code: "io" });
  expect(unreadable.files()).toEqual(damaged({}));
  expect(run(new SimStorage(filesOf({ rewriting: "x" }, damaged({}))), 1)).toMatchObject({
    recovered: { lastZxid: 9 },
  });
});

test.each([
  ["cut again", "log.4"],
  ["given up", "log.7"],
])("offline repair keeps the whole of a log that is cut, and then %s for an earlier gap", (_, log) => {
  const files = filesOf({ "log.1": undefined, "snapshot.3": undefined }, damaged({ [log]: 160 }));
  const disk = new SimStorage(files);
  const result = runJob(disk, (io) => salvage(io, () => recoveryJob(io, configWith({ digestEnabled: false })), 1));
  expect(result).toMatchObject({ recovered: { lastZxid: 0 } });
  expect([...disk.files().keys()]).toContain("data/version-2/damaged-1-currentEpoch");
  expect(hex(disk.files())).toEqual(expect.arrayContaining(hex(files)));
});

test("offline repair: the cut of a log is durable, even if it leaves no txn", () => {
  const disk = new SimStorage(filesOf({ "log.4": undefined, "log.7": undefined }, damaged({ "log.1": 50 })));
  run(disk, 1);
  disk.crash("nothing", 1);
  expect(recovered(disk).lastZxid).toBe(3);
});
