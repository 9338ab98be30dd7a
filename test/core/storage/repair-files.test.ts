import { expect, test } from "vitest";
import { REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import { finishRewrite } from "../../../core/storage/rewrite/history-rewrite.ts";
import { listHistory } from "../../../core/storage/disk/listing.ts";
import { readRemains } from "../../../core/storage/startup/remains.ts";
import { noteRepair, setHistoryAside, UnfinishedRepair } from "../../../core/storage/rewrite/repair-files.ts";
import type { EventHost } from "../../support/disk-jobs.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, newTree } from "../../support/storage-history.ts";
import { diskOf, failing, filesOf } from "./disks.ts";

const FILES = { "log.6": "x", "snapshot.5": "x" };
const keptIn = (disk: SimStorage): string[] =>
  [...disk.files().keys()].flatMap((name) => /damaged-\d+-(.*)/.exec(name)?.[1] ?? []).toSorted();

test("repair: files that appear after an empty member has noted its loss are kept", () => {
  const empty = new SimStorage(filesOf({ "snapshot.0": "x" }));
  runJob(empty, (io) => noteRepair(io, true));
  const disk = new SimStorage(filesOf(FILES, empty.files()));
  runJob(disk, setHistoryAside);
  expect(keptIn(disk)).toEqual(Object.keys(FILES));
});

test.each(["repair requested", "repair receiving"])("repair: a second attempt after %j deletes no file", (note) => {
  const disk = new SimStorage(filesOf({ ...FILES, [REWRITE_NOTE]: note }));
  expect(runJob(disk, (io) => finishRewrite(io, configWith()))).toBeInstanceOf(UnfinishedRepair);
  runJob(disk, setHistoryAside);
  expect(keptIn(disk)).toEqual(Object.keys(FILES));
});

test.each([
  [false, { "snapshot.0": "x" }],
  [true, { "snapshot.0": "x", "log.1": "x" }],
  [true, { "snapshot.5": "x" }],
])("repair: noting it deletes no file that may hold data (the tree is empty: %s, files: %j)", (isEmpty, files) => {
  const disk = diskOf(files);
  runJob(disk, (io) => noteRepair(io, isEmpty));
  expect(disk.names()).toEqual(expect.arrayContaining([...filesOf(files).keys()]));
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
