import { expect, test } from "vitest";
import type { DiskIo } from "../../../core/storage/disk/disk-runner.ts";
import { DiskRunner } from "../../../core/storage/disk/disk-runner.ts";
import { LOG_DIRECTORY } from "../../../core/storage/disk/files.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";

test("disk runner: a bug in a job is thrown, and not reported as the job's result", () => {
  function* job(io: DiskIo) {
    yield* io.must(io.cx.list(LOG_DIRECTORY));
    throw new TypeError("a bug");
  }
  expect(() => runJob(new MemoryDisk(), job)).toThrow("a bug");
});

test("disk runner: neither a disk outcome nor an earlier deadline wakes a sleeping job", () => {
  const [disk, runner, wokenAt] = [new MemoryDisk(), new DiskRunner(), [] as number[]];
  function* job(io: DiskIo) {
    io.track(io.cx.list(LOG_DIRECTORY));
    yield* io.sleep(50);
  }
  const running = disk.event((cx) => runner.run(cx, job, ({ now }) => wokenAt.push(now)));
  disk.settle(runner);
  while (disk.now < 60) disk.event((cx) => running.onDeadline(cx));
  expect(wokenAt).toEqual([51]);
});
