/** Properties of the log reader and the torn-tail rule, for values with zeros and values that look like log entries. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { adler32 } from "../../../core/base/checksums.ts";
import { Prng } from "../../../core/base/prng.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { copyLog } from "../../../core/storage/disk/kept-files.ts";
import { intactEntries, valuesEnd } from "../../../core/storage/log/log-scan.ts";
import { LogTail } from "../../../core/storage/log/log-tail.ts";
import { planTruncation } from "../../../core/storage/rewrite/truncation.ts";
import { filledEnd, firstFilled } from "../../../core/storage/disk/zeros.ts";
import { generatedValue } from "../../../sim/workload/values.ts";
import { runJob } from "../../support/disk-jobs.ts";
import type { MemoryDisk } from "../../support/memory-disk.ts";
import { configWith, HistoryWriter, recover, recovered } from "../../support/storage-history.ts";
import { diskOf } from "./disks.ts";
import { writeTxnEntry } from "../../support/codecs.ts";

const LOG = "log/version-2/log.1";
const MiB = 2 ** 20;
const RUNS = { numRuns: Number(process.env["LOG_DAMAGE_RUNS"] ?? 200) };
const DAMAGED = { fatal: expect.stringContaining("is damaged at offset") };

const configFor = (lostPower: boolean, batchBytes = MiB) =>
  configWith({
    description: { ...configWith().description, lostPower: () => lostPower },
    sizes: { batchBytes, queueBytes: 1000, snapshotNodes: 9, committedTxns: 9 },
  });

function written(
  values: readonly (Uint8Array | number)[],
  preAllocSize = 0,
  writer = new HistoryWriter(configWith({ preAllocSize })),
) {
  for (const one of values) writer.write(one);
  const files = writer.files();
  const log = files.get(LOG)!;
  const ends = [16, ...[...intactEntries(log)].map(({ offset, payload }) => offset + payload.length + 13)];
  const diskWith = (changed: Uint8Array) => diskOf({ [LOG]: changed }, files).withoutMarks();
  return { log, ends, diskWith };
}

/** Entries with the zxids of the log that they are stored in. */
const OTHER_LOG = written([0, 9, 600, 0, 0, 40, 0, 700, 0, 0]).log;
const piece = fc.oneof(
  fc.nat(1500).map((length) => new Uint8Array(length)),
  fc.nat(700).map((length) => new Uint8Array(length).fill(0x42)),
  fc.uint8Array({ maxLength: 40 }),
  // Apart from other pieces: entries that adjoin over more than five seconds are evidence of damage.
  fc.nat(2000).map((length) => Uint8Array.of(1, ...generatedValue(length), 1)),
  fc.nat(OTHER_LOG.length).map((from) => OTHER_LOG.subarray(from)),
);
const value = fc.array(piece, { maxLength: 3 }).map((pieces) => new Uint8Array(Buffer.concat(pieces)));
const logs = fc
  .tuple(fc.array(value, { minLength: 1, maxLength: 6 }), fc.constantFrom(0, 8192))
  .map(([values, preAllocSize]) => written(values, preAllocSize));
const chunks = fc.constantFrom(128, 1000, MiB);
/** Uniform, where fast-check's integers prefer the bounds. */
const anyIndex = fc.noBias(fc.nat());
/** Half of them near the frame of an entry. */
const places = fc.tuple(anyIndex, fc.option(fc.integer({ min: -2, max: 60 }), { freq: 2 }));
const placeIn = (ends: number[], [index, near]: [number, number | null]): number =>
  near === null ? index % ends.at(-1)! : Math.min(ends[index % ends.length]! + near, ends.at(-1)! - 1);

function expectDamageOrAll(disk: MemoryDisk, config: ReturnType<typeof configFor>, count: number): void {
  const result = recover(disk, config);
  if ("fatal" in result) expect(result).toEqual(DAMAGED);
  else expect(result.lastZxid).toBe(count);
}

test("log damage: a flipped bit is reported, even after a power loss", async () => {
  await fc.assert(
    fc.property(
      logs,
      places,
      fc.nat(7),
      fc.boolean(),
      chunks,
      ({ log, ends, diskWith }, place, bit, lostPower, chunk) => {
        const at = placeIn(ends, place);
        expectDamageOrAll(diskWith(log.with(at, log[at]! ^ (1 << bit))), configFor(lostPower, chunk), ends.length - 1);
      },
    ),
    RUNS,
  );
});

test("log damage: a byte changed to a non-zero value is reported, even after a power loss", async () => {
  await fc.assert(
    fc.property(logs, places, fc.integer({ min: 1, max: 255 }), ({ log, ends, diskWith }, place, byte) => {
      const changed = log.with(placeIn(ends, place), byte);
      fc.pre(!hasAlignedZeros(changed));
      expectDamageOrAll(diskWith(changed), configFor(true), ends.length - 1);
    }),
    RUNS,
  );
});

/** Whether zeros begin at a sector and end at one, as unwritten sectors do. */
function hasAlignedZeros(log: Uint8Array): boolean {
  const isZero = (from: number, length: number): boolean =>
    log.subarray(from, from + length).every((byte) => byte === 0);
  const sectors = Array.from({ length: log.length >> 9 }, (_, i) => 512 * i).filter((at) => isZero(at, 512));
  return sectors.some((at) => !isZero(at - 8, 8)) && sectors.some((at) => !isZero(at + 512, 8));
}

test("log damage: a zeroed range before the last byte is reported by both recovery and TRUNC", async () => {
  await fc.assert(
    fc.property(logs, places, places, chunks, ({ log, ends, diskWith }, a, b, chunk) => {
      const [from, to] = [placeIn(ends, a), placeIn(ends, b)].sort((x, y) => x - y);
      const changed = log.slice().fill(0, from, to);
      const last = (ends.length - 1) as Zxid;
      expectDamageOrAll(diskWith(changed), configFor(false, chunk), last);
      const plan = runJob(diskWith(changed), (io) => planTruncation(io, configWith(), last, NO_BUGS));
      expect(plan instanceof Error).toBe("fatal" in recover(diskWith(changed)));
    }),
    RUNS,
  );
});

test("log damage: a write that is cut off at any byte is not damage", async () => {
  await fc.assert(
    fc.property(logs, places, fc.boolean(), chunks, ({ log, ends, diskWith }, place, isPadded, chunk) => {
      const at = placeIn(ends, place);
      const disk = diskWith(isPadded ? log.slice().fill(0, at) : log.slice(0, at));
      expect(recovered(disk, configFor(false, chunk)).lastZxid).toBe(ends.slice(1).filter((end) => end <= at).length);
    }),
    RUNS,
  );
});

/** The exception in core/storage/log/torn-tail.ts: the unwritten sectors changed the checksum only a little. */
function isSmallChange(entry: Uint8Array): boolean {
  const stored = new DataView(entry.buffer, entry.byteOffset).getUint32(4);
  const sum = adler32(entry, 12, entry.length - 1);
  if ([0, 8, 16, 24].some((shift) => ((stored ^ sum) & ~(0xff << shift)) === 0)) return true;
  return entry.at(-1) === 0x42 && ((stored & 0xffff) - (sum & 0xffff) + 65_521 + 1020) % 65_521 <= 1020 + 256;
}

test("log damage: a lost sector is a torn tail, not corruption, even if its checksum is near that of zeros", () => {
  const prng = new Prng(1);
  const { log, diskWith } = written([Uint8Array.from({ length: 40_000 }, () => prng.below(256)), 0]);
  for (let at = 512; at < 39_000; at += 512)
    expect(recovered(diskWith(log.slice().fill(0, at, at + 512)), configFor(true)).lastZxid).toBe(0);
});

test("log damage: two flipped bits in an entry with all-zero data are reported, even after a power loss", async () => {
  const { log, ends, diskWith } = written([0, 0, new Uint8Array(1900)]);
  // Behind the length and before the end byte; half of them in the txn header.
  const offsets = fc.oneof(
    anyIndex.map((n) => n % 32),
    anyIndex.map((n) => n % (ends[3]! - ends[2]! - 13)),
  );
  await fc.assert(
    fc.property(fc.array(fc.tuple(offsets, fc.nat(7)), { minLength: 2, maxLength: 2 }), (flips) => {
      const changed = log.slice();
      for (const [offset, bit] of flips) changed[ends[2]! + 12 + offset]! ^= 1 << bit;
      expectDamageOrAll(diskWith(changed), configFor(true), 3);
    }),
    RUNS,
  );
});

test("log damage: whichever unsynced sectors survive a power loss, the server starts with every synced entry", async () => {
  const lostSectors = fc.noBias(fc.array(fc.boolean(), { minLength: 64, maxLength: 64 }));
  await fc.assert(
    fc.property(logs, anyIndex, lostSectors, chunks, ({ log, ends, diskWith }, index, lost, chunk) => {
      const synced = index % (ends.length - 1);
      const durable = synced === 0 ? 0 : ends[synced]!;
      const changed = log.slice();
      for (let at = 0; at < log.length; at += 512)
        if (lost[(at / 512) % 64]!) changed.fill(0, Math.max(at, durable), at + 512);
      const first = changed.findIndex((byte, at) => byte !== log[at]);
      const whole = ends.slice(1).filter((end) => first < 0 || end <= first).length;
      const disk = diskWith(changed);
      const result = recover(disk, configFor(true, chunk));
      if ("fatal" in result) {
        expect(isSmallChange(changed.subarray(ends[whole], ends[whole + 1]))).toBe(true);
        return;
      }
      expect(result.lastZxid).toBe(whole);
      disk.crash();
      expect(recovered(disk).lastZxid).toBe(whole);
    }),
    RUNS,
  );
});

test.each([5, 20, 70])("log damage: %i MiB of zeros in the middle of a log are reported as corruption", (size) => {
  const { log, ends, diskWith } = written([0, 0, 0]);
  const changed = new Uint8Array(size * MiB + log.length);
  changed.set(log.subarray(0, ends[1]));
  changed.set(log.subarray(ends[2]), size * MiB + ends[2]!);
  expect(recover(diskWith(changed), configFor(size > 16))).toEqual(DAMAGED);
});

test("log damage: an unreadable entry is reported if its timestamp shows that it had been synced", () => {
  const writer = new HistoryWriter();
  writer.write(2000);
  writer.time += 6000;
  const { log, diskWith } = written([0], 0, writer);
  expect(recover(diskWith(log.slice().fill(0, 512, 1024)), configFor(true))).toEqual(DAMAGED);
});

test("log damage: a zeroed gap in a log is tolerated only if the snapshot covers the whole log", () => {
  for (const later of [0, 1]) {
    const writer = new HistoryWriter();
    writer.writeMany(4);
    const { log, ends } = written([], 0, writer);
    writer.snapshot();
    writer.writeMany(later);
    const next = writer.files().get("log/version-2/log.5")?.subarray(16) ?? new Uint8Array(0);
    writer.disk.delete("log/version-2/log.5");
    writer.disk.write(LOG, new Uint8Array(Buffer.concat([log, next])).fill(0, ends[1], ends[2]));
    expect(recover(writer.disk, configFor(false, 128))).toMatchObject(later === 0 ? { lastZxid: 4 } : DAMAGED);
  }
});

/** Three txns in log.1, and one in the next log, which begins an epoch unless `last` is the zxid before it. */
function twoLogs(last = 2 ** 32): { disk: MemoryDisk; log: Uint8Array; ends: number[] } {
  const writer = new HistoryWriter();
  const { log, ends } = written([0, 0, 0], 0, writer);
  writer.roll();
  writer.last = last;
  writer.write();
  writer.commit();
  return { disk: writer.disk, log, ends };
}

test("log damage: an incomplete last entry in an older log is a torn tail only if the next epoch continued without it", () => {
  const { disk, log, ends } = twoLogs();
  disk.write(LOG, new Uint8Array(Buffer.concat([log, new Uint8Array(50), log.subarray(-50)])));
  expect(recovered(disk).txnsReplayed).toBe(4);
  const sameEpoch = twoLogs(4).disk;
  sameEpoch.write(LOG, disk.read(LOG));
  disk.write(LOG, Buffer.concat([log, log.subarray(ends[2]).with(50, 1)]));
  expect([recover(sameEpoch), recover(disk)]).toEqual([DAMAGED, DAMAGED]);
  disk.write(LOG, log.slice().fill(0, ends[2], ends[2]! + 50));
  expect(recover(disk, configFor(true))).toEqual({ fatal: expect.stringMatching(/is damaged at offset(?!.*a copy)/) });
});

test("log damage: a learner is not sent txns across a hole in an older log", () => {
  const { disk, log, ends } = twoLogs();
  disk.write(LOG, log.slice().fill(0, ends[1], ends[2]));
  const tail = new LogTail(configWith(), 1 as Zxid);
  runJob(disk, (io) => tail.open(io));
  expect(runJob(disk, (io) => tail.next(io))).toMatchObject({ message: DAMAGED.fatal });
});

test("log damage: the length of a run of zero bytes is measured exactly, at any alignment", async () => {
  await fc.assert(
    fc.property(value, fc.nat(9), fc.nat(99), (whole, skipped, from) => {
      const bytes = whole.subarray(skipped);
      const first = bytes.findIndex((byte, at) => at >= from && byte !== 0);
      expect(firstFilled(bytes, from)).toBe(first < 0 ? bytes.length : first);
      expect(filledEnd(bytes)).toBe(bytes.findLastIndex((byte) => byte !== 0) + 1);
    }),
  );
});

test("log damage: entries in the values of a half-written multi are not taken for the log's own", () => {
  const [writer, w] = [new HistoryWriter(), new Writer()];
  const txns = ["/a", "/b", "/c"].map((path) => ({ type: OpCode.setData, path, data: OTHER_LOG, version: 1 }));
  const header = { clientId: 1n, cxid: 1, zxid: 1, time: 1, type: OpCode.multi };
  writeTxnEntry(w, { header, txn: { type: OpCode.multi, txns }, digest: undefined });
  writer.disk.event((cx) => writer.log.append(cx, 1, w.take()));
  const { log, diskWith } = written([], 0, writer);
  for (const chunk of [128, MiB])
    expect(recovered(diskWith(log.slice(0, -9)), configFor(false, chunk)).lastZxid).toBe(0);
});

test.each([
  ["a setData", 99, [OpCode.setData, 4, 1, 4, 1, 4, 1], 60],
  ["a setData with a null value", 99, [OpCode.setData, 4, 1, -1], 52],
  ["a setData whose value is longer than the entry", 99, [OpCode.setData, 4, 1, 999], 52],
  ["a multi that is cut off before its operations", 99, [OpCode.multi, 9], 48],
  ["a delete, which has no value", 99, [OpCode.delete, 4, 1, 4, 1], 0],
  ["an entry that is shorter than a txn header", 8, [OpCode.setData, 4, 1], 0],
])("log damage: where the search for intact entries may begin in %s", (_, length, txn, begin) => {
  const w = new Writer();
  // The frame and the txn header take 44 bytes, and end with the type.
  for (const int of [0, 1, length, 0, 0, 0, 0, 0, 0, 0, ...txn]) w.int(int);
  expect(valuesEnd(w.take(), 0)).toBe(begin);
});

test("log damage: the copy of a large log is synced on the way, so that not all of it waits in memory", () => {
  const disk = diskOf({ [LOG]: new Uint8Array(40 * MiB) });
  runJob(disk, (io) => copyLog(io, LOG, `${LOG}.copy`));
  expect([disk.read(`${LOG}.copy`).length, disk.unsyncedBytesMax < 40 * MiB]).toEqual([40 * MiB, true]);
});

test("log damage: recovery, DIFF and TRUNC pass a torn end that the next log continues, but no changed entry", () => {
  const writer = new HistoryWriter();
  const { log, ends } = written([0, 0, 0], 0, writer);
  writer.roll();
  const { diskWith } = written([0, 0], 0, writer);
  const last = log.subarray(ends[2]);
  for (const [end, isDamage] of [
    [last.slice().fill(0, 0, 50), false],
    [last.with(50, 1), true],
  ] as const) {
    const [disk, tail] = [diskWith(Buffer.concat([log, end])), new LogTail(configWith(), 1)];
    runJob(disk, (io) => tail.open(io));
    const jobs = [
      runJob(disk, (io) => tail.next(io)),
      runJob(disk, (io) => planTruncation(io, configWith(), 4, NO_BUGS)),
    ];
    expect(["fatal" in recover(disk), ...jobs.map((one) => one instanceof Error)]).toEqual(Array(3).fill(isDamage));
  }
});
