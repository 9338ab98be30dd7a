import { expect, test } from "vitest";
import { intactEntries } from "../../../core/storage/log/log-scan.ts";
import type { MemoryDisk } from "../../support/memory-disk.ts";
import { configWith, HistoryWriter, recover, recovered } from "../../support/storage-history.ts";
import { diskOf } from "./disks.ts";

const LOG = "log/version-2/log.1";
const AFTER_POWER_LOSS = configWith({ description: { ...configWith().description, lostPower: () => true } });

function history(paddings: (number | Uint8Array)[], gaps: number[] = []) {
  const writer = new HistoryWriter(configWith({ preAllocSize: 1024 }));
  for (const [i, padding] of paddings.entries()) {
    writer.write(padding);
    writer.time += gaps[i] ?? 0;
  }
  const files = writer.files();
  const entries = [...intactEntries(files.get(LOG)!)];
  const changed = (change: (log: Uint8Array) => unknown) => {
    const log = files.get(LOG)!.slice();
    change(log);
    return diskOf({ [LOG]: log }, files).withoutMarks();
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

test("torn tail: the truncated bytes are saved to a file, without the megabytes of padding behind them", () => {
  const { changed, ends } = history([10, 1100, 0]);
  const disk = changed((log) => log.fill(0, 512, 1024));
  const before = disk.read(LOG).subarray(0, ends.at(-1));
  disk.event((cx) => cx.reserve(LOG, 17 * 2 ** 20));
  recovered(disk, AFTER_POWER_LOSS);
  const copy = disk.names().find((name) => name.includes("/damaged-"))!;
  expect(new Uint8Array([...disk.read(LOG), ...disk.read(copy)])).toEqual(before);
});

test("torn tail: a hole is damage if there was no power loss, or if much of the log follows it", () => {
  const hole = (log: Uint8Array) => log.fill(0, 512, 1024);
  const damaged = { fatal: expect.stringContaining("is damaged at offset") };
  expect(recover(history([10, 1100, 0, 0]).changed(hole))).toEqual(damaged);
  const twoHoles = history([1100, 1100, 0], [0, 6000]).changed((log) => hole(log).fill(0, 1536, 2048));
  expect(recover(twoHoles, AFTER_POWER_LOSS)).toEqual(damaged);
  // The clock was set back before these txns, or among them.
  for (const gaps of [
    [0, -60_000, 6000],
    [0, 0, 6000, -6000],
  ])
    expect(recover(history([10, 1100, 0, 0, 0], gaps).changed(hole), AFTER_POWER_LOSS)).toEqual(damaged);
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

const verdictOn = (disk: MemoryDisk) => ("fatal" in recover(disk, AFTER_POWER_LOSS) ? "damage" : "a torn tail");

test("torn tail: wherever a sector ends in an entry's frame, its loss is a torn tail and a changed byte is not", () => {
  for (let start = 500; start <= 513; start++) {
    const { changed, ends } = history([start - history([0]).ends[0]!, 900, 0]);
    for (const lose of [(log: Uint8Array) => log.fill(0, ends[0], 512), (log: Uint8Array) => log.fill(0, 512, 1024)])
      expect(verdictOn(changed(lose)), `${start}`).toBe("a torn tail");
    expect(verdictOn(changed((log) => (log[700]! ^= 3))), `${start}`).toBe("damage");
    if (start < 512) expect(verdictOn(changed((log) => (log.fill(0, 512, 1024)[start] = 1)))).toBe("damage");
    if (start < 504) expect(verdictOn(changed((log) => (log.fill(0, 512, 1024)[start + 8] = 0x80)))).toBe("damage");
  }
});

/** The offsets in the log at which a value has data. The rest of it is zeros. */
const run = (from: number, length = 8): number[] => Array.from({ length }, (_, i) => from + i);
const [BEFORE, AFTER, BETWEEN] = [run(504), run(1024), run(1296)];

test.each([
  ["two bytes of a sector that follows data", BEFORE, [600, 900], "a torn tail"],
  ["two bytes of a sector that precedes data", AFTER, [600, 900], "a torn tail"],
  ["two bytes of a sector near data", [...run(490), ...run(1040)], [600, 900], "damage"],
  ["two bytes of a sector between stray bytes", [511, 1024], [600, 900], "damage"],
  ["a hundred bytes of a sector among zeros", [], run(600, 100), "a torn tail"],
  ["a hundred bytes of a sector that has other data", [513, 1030, 1540], run(600, 100), "damage"],
  ["one byte of a sector that follows data", BEFORE, [600], "a torn tail"],
  ["one byte before the sectors of zeros", BEFORE, [100], "damage"],
  ["one byte behind the sectors of zeros", AFTER, [2060], "damage"],
  ["bytes whose sum no single byte could lose", [...BEFORE, ...BETWEEN], [1000, 1600], "a torn tail"],
  ["bytes of sectors that cut data on both sides", [...BEFORE, ...AFTER], [1000, 1600], "a torn tail"],
])("torn tail: in a value that is mostly zeros, whether the loss of %s counts as damage", (_, data, lost, verdict) => {
  const value = new Uint8Array(2000);
  // The value begins at offset 71.
  for (const at of [...data, ...lost]) value[at - 71] = lost.includes(at) ? 3 : 255;
  expect(verdictOn(history([value]).changed((log) => lost.forEach((at) => (log[at] = 0))))).toBe(verdict);
});

test("torn tail: one flipped bit or checksum byte is damage, even beside zeros that fill a sector exactly", () => {
  const value = new Uint8Array(1500).fill(1).fill(0, 512 - 71, 1024 - 71);
  for (const [at, bits] of [
    [100, 2],
    [20, 3],
    [19, 3],
  ] as const)
    expect(verdictOn(history([value]).changed((log) => (log[at]! ^= bits))), `${at}`).toBe("damage");
});

test.each([true, false])(
  "torn tail: zeros in a header are damage unless they fill its sector (forceSync %s)",
  (forceSync) => {
    const { changed } = history([0, 0, 600, 0]);
    const zeroedTo = (end: number) =>
      recover(
        changed((log) => log.fill(0, 0, end)),
        { ...AFTER_POWER_LOSS, forceSync },
      );
    for (let end = 1; end < 512; end++)
      expect(zeroedTo(end), `${end}`).toEqual({ fatal: expect.stringContaining("damaged at offset 0") });
    expect(zeroedTo(512)).toMatchObject({ lastZxid: 0 });
  },
);

test("torn tail: the times of entries inside a value are not those of the log", () => {
  const value = new Uint8Array(2500).fill(1);
  history([0, 0, 0], [0, 6000]).changed((log) => value.set(log.subarray(0, 400), 450));
  expect(verdictOn(history([value, 0]).changed((log) => log.fill(0, 2048, 2560)))).toBe("a torn tail");
  // Without the entry's beginning, only their zxids show it.
  const { changed, ends } = history([0, 0, 0, value, 0]);
  expect(verdictOn(changed((log) => log.fill(0, ends[2], 512)))).toBe("a torn tail");
});
