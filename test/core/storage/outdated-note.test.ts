import { expect, test } from "vitest";
import { REWRITE_NOTE, snapshotFileName } from "../../../core/storage/disk/files.ts";
import {
  noteRestore,
  replaceKeeping,
  resetHistory,
  truncateHistory,
} from "../../../core/storage/rewrite/history-rewrite.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, recover, recovered } from "../../support/storage-history.ts";
import { filesOf } from "./disks.ts";
import { beforeSnap } from "./truncation-setup.ts";

const config = configWith();
const NEWEST = 0x100000002;
const named = (zxid) => snapshotFileName(zxid, "none");

/** The files after a kill that directly follows the note. */
function interrupted(job) {
  for (let operations = 1; operations < 100; operations++) {
    const disk = new SimStorage(beforeSnap());
    runJob(disk, job, operations);
    if (disk.files().has(REWRITE_NOTE)) return disk.files();
  }
  throw new Error("the job has written no note");
}

test.each([
  ["TRUNC", 4, (io) => truncateHistory(io, config, 4)],
  ["restore", NEWEST, (io) => noteRestore(io, named(NEWEST))],
  ...[3, NEWEST].flatMap((zxid) => [
    ["SNAP", zxid, (io) => resetHistory(io, config, named(zxid))],
    ["SNAP that keeps files", zxid, (io) => replaceKeeping(io, config, named(zxid), "replaced", false)],
    ["SNAP that sets files aside", zxid, (io) => replaceKeeping(io, config, named(zxid), "aside", false)],
  ]),
])("a start finishes a %s at %i, unless another server has written a file since", (_, zxid, job) => {
  const files = interrupted(job);
  expect(recovered(new SimStorage(files)).lastZxid).toBe(zxid);
  for (const name of ["log.100000003", "snapshot.200000000"]) {
    const continued = filesOf({ [name]: "later txns" }, files);
    const disk = new SimStorage(continued);
    expect(recover(disk)).toEqual({ fatal: expect.stringMatching(/another server.*vivarium data repair/) });
    expect(disk.files()).toEqual(continued);
  }
});

test("the record of another change does not apply to a TRUNC of an earlier release", () => {
  const files = filesOf({ rewriting: "truncate 4", newestReplaced: "truncate 1 7\n1" }, beforeSnap());
  expect(recovered(new SimStorage(files)).lastZxid).toBe(4);
});

test("without a record, a SNAP is finished over later files of its epoch, as an earlier release leaves them", () => {
  const files = filesOf({ rewriting: "keep snapshot.3" }, beforeSnap());
  expect(recover(new SimStorage(files))).toEqual({ fatal: expect.stringContaining("another server") });
  const oneEpoch = filesOf({ "log.100000001": undefined, "snapshot.100000002": undefined }, files);
  expect(recovered(new SimStorage(oneEpoch)).lastZxid).toBe(3);
});
