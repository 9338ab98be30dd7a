import { expect, test } from "vitest";
import { REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import { finishRewrite } from "../../../core/storage/rewrite/history-rewrite.ts";
import { listHistory } from "../../../core/storage/disk/listing.ts";
import { readRemains } from "../../../core/storage/startup/remains.ts";
import { noteRepair, setHistoryAside, UnfinishedRepair } from "../../../core/storage/rewrite/repair-files.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import type { EventHost } from "../../support/disk-jobs.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, newTree, recovered } from "../../support/storage-history.ts";
import { diskOf, failing, filesOf } from "./disks.ts";

const FILES = { "log.6": "x", "snapshot.5": "x" };
const keptIn = (disk: SimStorage): string[] =>
  [...disk.files().keys()].flatMap((name) => /damaged-\d+-(.*)/.exec(name)?.[1] ?? []).toSorted();
const setAside = (io) => setHistoryAside(io, configWith());
const FIRST_SNAPSHOT = "data/version-2/snapshot.0";

function firstStart(): SimStorage {
  const disk = new SimStorage(new Map());
  recovered(disk);
  return disk;
}

test("repair: files that appear after an empty member has noted its loss are kept", () => {
  const empty = firstStart();
  runJob(empty, noteRepair);
  const disk = new SimStorage(filesOf(FILES, empty.files()));
  runJob(disk, setAside);
  expect(keptIn(disk)).toEqual(["log.6", "snapshot.0", "snapshot.5"]);
});

test.each(["repair requested", "repair receiving"])("repair: a second attempt after %j deletes no file", (note) => {
  const disk = new SimStorage(filesOf({ ...FILES, [REWRITE_NOTE]: note }));
  expect(runJob(disk, (io) => finishRewrite(io, configWith()))).toBeInstanceOf(UnfinishedRepair);
  runJob(disk, setAside);
  expect(keptIn(disk)).toEqual(Object.keys(FILES));
});

test("repair: an empty member keeps its first snapshot while it waits, and makes no kept file of it", () => {
  const disk = firstStart();
  runJob(disk, noteRepair);
  expect([...disk.files().keys()]).toEqual([REWRITE_NOTE, FIRST_SNAPSHOT]);
  runJob(disk, setAside);
  expect([...disk.files().keys()]).toEqual([REWRITE_NOTE]);
});

test.each([
  ["cannot be read", { "snapshot.0": "x" }],
  ["has a log", { "log.1": "x" }],
  ["has a log on a volume that is missing", { "newestLog.1": "" }],
])("repair: a first snapshot is kept if it %s", (_, changes) => {
  const disk = new SimStorage(filesOf(changes, firstStart().files()));
  runJob(disk, setAside);
  expect(keptIn(disk)).toContain("snapshot.0");
});

test("repair: a snapshot with nodes is kept, although its name has the zxid 0", () => {
  const history = new HistoryWriter();
  history.writeMany(2);
  const disk = new SimStorage(new Map());
  runJob(disk, (io) => new SnapshotWriter(history.tree, [], 0, configWith()).write(io));
  runJob(disk, setAside);
  expect(keptIn(disk)).toEqual(["snapshot.0"]);
});

test("repair: the remains of a damaged history give a lower bound for its last zxid, and since when it exists", () => {
  const history = Object.assign(new HistoryWriter(), { time: 500 });
  history.writeMany(2);
  history.roll();
  history.time = -7;
  history.writeMany(2);
  const files = history.files();
  const remains = (disk: EventHost, tree?: typeof history.tree) =>
    runJob(disk, function* (io) {
      return yield* readRemains(io, configWith(), tree, yield* listHistory(io));
    });
  expect(remains(diskOf({ "snapshot.0": "x" }))).toBeUndefined();
  expect(remains(diskOf({ "snapshot.5": "x", "log.1": "x" }))).toEqual({ reached: 5 });
  expect(remains(diskOf({}, files), newTree())).toEqual({ reached: 3, since: 500 });
  expect(remains(failing(files, "readAt", "log.1"))).toEqual({ reached: 3, since: 0 });
  expect(remains(diskOf(), history.tree)).toMatchObject({ reached: 4, since: 500, oldestNode: { path: "/z1" } });
});
