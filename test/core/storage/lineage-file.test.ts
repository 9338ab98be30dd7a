import { expect, test } from "vitest";
import { StorageError } from "../../../core/storage/disk/disk-runner.ts";
import { Lineage } from "../../../core/storage/member/lineage-file.ts";
import type { EventHost } from "../../support/disk-jobs.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { lineageWith } from "../../support/lineages.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { diskOf, failing, filesOf } from "./disks.ts";

test.each([
  ["a member's start", (io) => new Lineage().load(io, { lastZxid: 0 })],
  ["a standalone start", (io) => Lineage.branch(io, 0, { below: () => 1 })],
  ["the check for gaps", (io) => Lineage.spansIn(io, [{ name: "currentEpoch", size: 1 }])],
])("lineage: %s fails if the file cannot be read, and not if it is missing", (_, job) => {
  const disk = new MemoryDisk();
  expect(runJob(disk, job)).not.toBeInstanceOf(StorageError);
  expect(disk.names()).toEqual([]);
  disk.unreadable = "data/version-2/lineage";
  expect(String(runJob(disk, job))).toContain("lineage cannot be read");
});

const OWN = { identity: { id: 7, beganEmpty: false, since: 9 }, spans: [{ from: 2 ** 32, after: 0, id: 5 }] };
const NONE = { identity: undefined, spans: [], seededEpoch: undefined, isGivenUp: false };
const source = diskOf();
runJob(source, (io) => lineageWith({ ...OWN, isGivenUp: true }).write(io));
const STORED = { lineage: source.text("lineage")!, currentEpoch: "1" };

function loaded(disk: EventHost, lastZxid = 0): Lineage {
  const lineage = new Lineage();
  expect(runJob(disk, (io) => lineage.load(io, { lastZxid }))).toBeUndefined();
  return lineage;
}

test.each([
  ["its own file", STORED, 2 ** 32, { ...OWN, isGivenUp: true }],
  ["a changed file", { ...STORED, lineage: STORED.lineage.replace("7", "8") }, 2 ** 32, NONE],
  ["an oversized file", { ...STORED, lineage: "x".repeat(5000) }, 2 ** 32, NONE],
  ["a file whose data is gone", { lineage: STORED.lineage }, 0, NONE],
  ["data that was copied in", {}, 3 * 2 ** 32, { ...NONE, seededEpoch: 3 }],
])("lineage: a member with %s knows the same origin at its first and second start", (_, files, last, origin) => {
  const disk = diskOf(files);
  expect(loaded(disk, last)).toMatchObject(origin);
  disk.write("data/version-2/currentEpoch", Buffer.from("3"));
  expect(loaded(disk, last)).toMatchObject(origin);
});

test("lineage: a standalone run in a member's directory gets its own span, or drops the file on a full disk", () => {
  const disks = [diskOf(STORED), failing(filesOf(STORED), "sync", "lineage", "full"), diskOf({ currentEpoch: "1" })];
  for (const disk of disks) runJob(disk, (io) => Lineage.branch(io, 2 ** 32 + 4, { below: () => 1 }));
  const branched = [...OWN.spans, { from: 2 ** 32 + 5, after: 2 ** 32 + 4, id: 2 }];
  expect(disks.map((disk) => loaded(disk).spans)).toEqual([branched, [], []]);
});

test("lineage: after an accepted loss the ensemble stays the same, unless no txn is left", () => {
  const disk = diskOf(STORED);
  const lineage = loaded(disk);
  runJob(disk, (io) => lineage.resume(io, 2 ** 32 + 1));
  expect(loaded(disk)).toMatchObject({ ...OWN, isGivenUp: false });
  runJob(disk, (io) => lineage.resume(io, 0));
  expect(loaded(disk)).toMatchObject(NONE);
  // A server that found no data at all has the zxid -1.
  lineage.begin(-1, 2 ** 32, { below: () => 4 });
  expect(lineage.spans).toEqual(OWN.spans);
});
