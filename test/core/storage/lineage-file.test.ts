import { expect, test } from "vitest";
import { StorageError } from "../../../core/storage/disk-runner.ts";
import { Lineage } from "../../../core/storage/lineage-file.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";

test.each([
  ["a member's start", (io) => new Lineage().load(io, { lastZxid: 0 })],
  ["a standalone start", (io) => Lineage.branch(io, 0, { below: () => 1 })],
  ["the check for gaps", (io) => Lineage.spansIn(io, [{ name: "currentEpoch", size: 1 }])],
])("lineage: %s fails if the file cannot be read, and not if it is missing", (_, job) => {
  const disk = new MemoryDisk();
  expect(runJob(disk, job)).not.toBeInstanceOf(StorageError);
  disk.unreadable = "data/version-2/lineage";
  expect(String(runJob(disk, job))).toContain("lineage cannot be read");
});
