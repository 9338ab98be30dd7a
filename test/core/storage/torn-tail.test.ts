import { expect, test } from "vitest";
import { intactEntries } from "../../../core/storage/log-scan.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { configWith, HistoryWriter, recover, recovered } from "../../support/storage-history.ts";

const LOG = "log/version-2/log.1";
const AFTER_POWER_LOSS = configWith({ description: { ...configWith().description, lostPower: () => true } });

function history(paddings: number[], gap = 0) {
  const writer = new HistoryWriter(configWith({ preAllocSize: 1024 }));
  for (const padding of paddings) {
    writer.write(padding);
    writer.time += gap;
  }
  const files = writer.files();
  const entries = [...intactEntries(files.get(LOG)!)];
  const changed = (change: (log: Uint8Array) => unknown) => {
    const disk = new MemoryDisk();
    for (const [name, bytes] of files) disk.write(name, bytes);
    const log = disk.read(LOG);
    change(log);
    disk.write(LOG, log);
    return disk.withoutMarks();
  };
  return { changed, ends: entries.map(({ offset, payload }) => offset + payload.length + 13) };
}

test.each([0, 2])(
  "torn tail: the server starts whichever sectors survive a power loss after %i synced txns",
  (synced) => {
    const { changed, ends } = history([10, 90, 1100, 0, 0, 300, 0, 700, 0]);
    const durable = ends[synced - 1] ?? 0;
    const sectors = Math.ceil(ends.at(-1)! / 512);
    for (let lost = 1; lost < 2 ** sectors; lost++) {
      const starts = [...Array(sectors).keys()].filter((i) => lost & (1 << i)).map((i) => i * 512);
      const disk = changed((log) => starts.forEach((at) => log.fill(0, Math.max(durable, at), at + 512)));
      const whole = ends.filter((end) => end <= Math.max(durable, starts[0]!)).length;
      expect(recovered(disk, AFTER_POWER_LOSS).lastZxid).toBe(whole);
      // The cut is durable, and a start that knows of no power loss finds an ordinary log.
      disk.crash();
      expect(recovered(disk).lastZxid).toBe(whole);
    }
  },
);

test("torn tail: the truncated bytes are saved to a file", () => {
  const { changed, ends } = history([10, 1100, 0]);
  const disk = changed((log) => log.fill(0, 512, 1024));
  const before = disk.read(LOG).subarray(0, ends.at(-1));
  recovered(disk, AFTER_POWER_LOSS);
  const copy = disk.names().find((name) => name.includes("/damaged-"))!;
  expect(new Uint8Array([...disk.read(LOG), ...disk.read(copy)])).toEqual(before);
});

test("torn tail: a hole is damage if there was no power loss, or if much of the log follows it", () => {
  const hole = (log: Uint8Array) => log.fill(0, 512, 1024);
  const damaged = { fatal: expect.stringContaining("is damaged at offset") };
  expect(recover(history([10, 1100, 0, 0]).changed(hole))).toEqual(damaged);
  expect(recover(history([10, 1100, 0, 0], 6000).changed(hole), AFTER_POWER_LOSS)).toEqual(damaged);
});

test("a flipped bit is never mistaken for a torn write, even in the last log entry after a power loss", () => {
  const { changed, ends } = history([0, 270, 0]);
  const frames = [16, ...ends.slice(0, -1)].flatMap((start) => [...Array(14).keys()].map((i) => start + i));
  for (const at of [0, 511, 512, ...frames, ...ends.map((end) => end - 1)]) {
    for (let bit = 1; bit < 256; bit *= 2) {
      const result = recover(
        changed((log) => (log[at]! ^= bit)),
        AFTER_POWER_LOSS,
      );
      expect("fatal" in result, `bit ${bit} of byte ${at}`).toBe(true);
    }
  }
});

test("a last log entry with both damaged framing and damaged contents is not mistaken for a torn write", () => {
  const { changed, ends } = history([0, 270]);
  const [start, end] = ends as [number, number];
  for (const frame of [start + 10, start + 11, end - 1]) {
    for (const content of [start + 5, start + 20, end - 2]) {
      const disk = changed((log) => [frame, content].forEach((at) => (log[at]! ^= 16)));
      expect(recover(disk), `${frame}, ${content}`).toEqual({ fatal: expect.stringContaining("is damaged") });
    }
  }
});

test("torn tail: a reduced length field in the last entry is detected with any read size", () => {
  const { changed, ends } = history([0, 270]);
  for (let batchBytes = 128; batchBytes < ends[1]!; batchBytes += 16) {
    const sizes = { batchBytes, queueBytes: 1000, snapshotNodes: 9, committedTxns: 9 };
    // The length now ends on a zero of the txn header.
    const disk = changed((log) => log.set([0, 12], ends[0]! + 10));
    expect(recover(disk, configWith({ sizes }))).toEqual({ fatal: expect.stringContaining("is damaged") });
  }
});

test("a copy that read a block before the server filled it is damage, and the error names that cause", () => {
  const { changed, ends } = history([10, 1100, 0, 0]);
  const disk = changed((log) => log.fill(0, ends[0], 512));
  expect(recover(disk)).toEqual({ fatal: expect.stringContaining("a copy that was made while the server wrote") });
  expect(recover(changed((log) => (log[600]! ^= 1)))).toEqual({ fatal: expect.not.stringContaining("a copy") });
});
