/** Recovery with forceSync=no, where a power loss can take any page of any recent log. */
import { expect, test } from "vitest";
import type { MemoryDisk } from "../../support/memory-disk.ts";
import { configWith, HistoryWriter, recover, recovered, zxidsIn } from "../../support/storage-history.ts";
import { entryOffsets } from "./disks.ts";
import { configFor, AFTER_POWER_LOSS, SAME_BOOT, LOG_1, upTo, zero, zxidsOn } from "./unsynced-logs-setup.ts";

const LOG_11 = "log/version-2/log.b";
const LOG_21 = "log/version-2/log.15";
const BROKEN = Buffer.from("only its end is right\0\0\0\x01/");
const marksOn = (disk: MemoryDisk): string[] => disk.names().filter((name) => !disk.historyNames().includes(name));

/** Three logs of ten txns, a minute apart, with the marks that 0.2.0 and 0.3.0 wrote in this mode too. */
function threeLogs(): MemoryDisk {
  const writer = new HistoryWriter(configWith({ preAllocSize: 8192 }));
  for (let i = 1; i <= 30; i++) {
    writer.write(300);
    writer.commit();
    writer.time += 60_000;
    if (i % 10 === 0) writer.roll();
  }
  writer.disk.write("data/version-2/reached.14", new Uint8Array(0));
  return writer.disk;
}
const entryOffset = (disk: MemoryDisk, log: string, index: number): number => entryOffsets(disk.read(log))[index]!;

const LOSSES: [string, number, (disk: MemoryDisk) => void][] = [
  ["the newest log is missing", 20, (disk) => disk.delete(LOG_21)],
  ["the newest log is empty", 20, (disk) => disk.write(LOG_21, new Uint8Array(0))],
  ["the newest log is zeroed", 20, (disk) => zero(disk, LOG_21)],
  ["the newest log lacks its first sector", 20, (disk) => zero(disk, LOG_21, 0, 512)],
  ["the newest log has a hole", 23, (disk) => zero(disk, LOG_21, entryOffset(disk, LOG_21, 3), 2048)],
  ["an older log is missing", 10, (disk) => disk.delete(LOG_11)],
  ["an older log is empty", 10, (disk) => disk.write(LOG_11, new Uint8Array(0))],
  ["an older log is zeroed", 10, (disk) => zero(disk, LOG_11)],
  ["an older log lacks its end", 15, (disk) => zero(disk, LOG_11, entryOffset(disk, LOG_11, 5))],
  ["an older log has a hole", 3, (disk) => zero(disk, LOG_1, entryOffset(disk, LOG_1, 3), 2048)],
  ["all logs are zeroed", 0, (disk) => [LOG_1, LOG_11, LOG_21].forEach((log) => zero(disk, log))],
];

test.each(LOSSES)("forceSync=no: if %s, a start serves %i txns and keeps the others", (_, last, lose) => {
  const disk = threeLogs();
  lose(disk);
  const intact = zxidsOn(disk);
  expect(zxidsIn(recovered(disk, AFTER_POWER_LOSS).tree)).toEqual(upTo(last));
  disk.crash();
  expect(zxidsOn(disk)).toEqual(intact);
  expect(marksOn(disk)).toEqual([]);
  expect(zxidsIn(recovered(disk).tree)).toEqual(upTo(last));
});

test.each(LOSSES)("forceSync=yes: if %s, that is damage even after a power loss", (_, _last, lose) => {
  const disk = threeLogs();
  lose(disk);
  expect(recover(disk, configFor(true, true))).toHaveProperty("fatal");
  expect(disk.names().join()).not.toContain("damaged-");
});

test.each(LOSSES.filter(([name]) => /older|hole|sector/.test(name)))(
  "forceSync=no: if %s, that is damage without a power loss",
  (_, _last, lose) => {
    const disk = threeLogs();
    lose(disk);
    expect(recover(disk, SAME_BOOT)).toHaveProperty("fatal");
  },
);

test.each<[string, (disk: MemoryDisk) => void]>([
  ["a flipped bit", (disk) => disk.write(LOG_11, disk.read(LOG_11).with(200, disk.read(LOG_11)[200]! ^ 1))],
  [
    "a gap inside a log",
    (disk) =>
      disk.write(LOG_11, disk.read(LOG_11).copyWithin(entryOffset(disk, LOG_11, 5), entryOffset(disk, LOG_11, 6))),
  ],
  ["a gap beside a broken snapshot", (disk) => [disk.delete(LOG_11), disk.write("data/version-2/snapshot.f", BROKEN)]],
  ["a gap right after the snapshot", (disk) => disk.delete(LOG_1)],
])("forceSync=no: %s is damage even after a power loss, and no file is changed", (_, damage) => {
  const disk = threeLogs();
  damage(disk);
  const names = disk.names();
  expect(recover(disk, AFTER_POWER_LOSS)).toHaveProperty("fatal");
  expect(disk.names()).toEqual(names);
});

test("forceSync=no: neither logging nor a start creates a mark", () => {
  const writer = new HistoryWriter(SAME_BOOT);
  writer.writeMany(3);
  writer.commit();
  expect(marksOn(writer.disk)).toEqual([]);
  recovered(writer.disk, SAME_BOOT);
  expect(marksOn(writer.disk)).toEqual([]);
});
