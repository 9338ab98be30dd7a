import { expect, test, vi } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { Context, DiskError, FileName } from "../../../core/actor.ts";
import { adler32 } from "../../../core/base/checksums.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { intactEntries } from "../../../core/storage/log/log-scan.ts";
import { TxnLogReader } from "../../../core/storage/log/txn-log-reader.ts";
import { TxnLog } from "../../../core/storage/log/txn-log.ts";
import type { TxnLogConfig } from "../../../core/storage/log/txn-log.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { configWith } from "../../support/storage-history.ts";

const LOG_1 = "log/version-2/log.1";

function newLog(changes: Partial<TxnLogConfig> = {}, lastZxid = 0) {
  return { disk: new MemoryDisk(), log: new TxnLog(configWith(changes), lastZxid as Zxid) };
}

/** A payload that has a zxid and the time 0 where a txn header has them, and is otherwise filled. */
function payload(zxid: number, length = 60): Uint8Array {
  const bytes = new Uint8Array(length).fill(zxid);
  bytes.fill(0, 12, 28);
  new DataView(bytes.buffer).setUint32(16, zxid);
  return bytes;
}

function append(disk: MemoryDisk, log: TxnLog, ...zxids: number[]): void {
  disk.event((cx: Context) => {
    for (const zxid of zxids) log.append(cx, zxid as Zxid, payload(zxid));
  });
}

function commit(disk: MemoryDisk, log: TxnLog): boolean {
  return disk.event((cx) => log.sync(cx));
}

/** Appends and commits them, and completes every disk operation. */
function store(disk: MemoryDisk, log: TxnLog, ...zxids: number[]): void {
  append(disk, log, ...zxids);
  commit(disk, log);
  disk.settle(log);
}

/** The zxids in a file, and how it ends. */
function entriesOf(bytes: Uint8Array, chunk = 1 << 20, isGrowing = false) {
  const reader = Object.assign(new TxnLogReader(1 as Zxid, 2_097_150, chunk), { isGrowing });
  const zxids: number[] = [];
  for (;;) {
    const step = reader.next();
    if (step === "entry")
      zxids.push(new DataView(reader.bytes.buffer, reader.bytes.byteOffset).getUint32(reader.start + 16));
    else if (step === "more") {
      const end = Math.min(bytes.length, reader.wantedOffset + reader.wantedLength);
      reader.feed(bytes.slice(reader.wantedOffset, end), end === bytes.length);
    } else return { zxids, reader, end: step };
  }
}

test("txn log: the file is a header, then entries of payload checksum, length, payload and the byte B", () => {
  const { disk, log } = newLog();
  const reserve = vi.spyOn(disk, "reserve");
  append(disk, log, 1);
  const file = disk.read(LOG_1);
  expect(Buffer.from(file.subarray(0, 16)).toString("hex")).toBe("5a4b4c47000000020000000000000000");
  const view = new DataView(file.buffer);
  expect(view.getBigInt64(16)).toBe(BigInt(adler32(payload(1), 0, 60)));
  expect(view.getInt32(24)).toBe(60);
  expect(file.subarray(28, 88)).toEqual(payload(1));
  expect(file[88]).toBe(0x42);
  expect([file.length, reserve.mock.calls]).toEqual([89, []]);
});

test("txn log: a file is preallocated to its header plus preAllocSize, then in steps of preAllocSize", () => {
  const { disk, log } = newLog({ preAllocSize: 65536 });
  append(disk, log, 1);
  expect(disk.read(LOG_1).length).toBe(65552);
  disk.event((cx) => log.append(cx, 2 as Zxid, payload(2, 61_400)));
  expect(disk.read(LOG_1).length).toBe(65552);
  append(disk, log, 3);
  expect(disk.read(LOG_1).length).toBe(131_088);
  disk.event((cx) => log.append(cx, 4 as Zxid, payload(4, 200_000)));
  append(disk, log, 5);
  expect(disk.read(LOG_1).length % 65536).toBe(0);
  expect(entriesOf(disk.read(LOG_1)).zxids).toEqual([1, 2, 3, 4, 5]);
});

test("txn log: one fsync commits a batch; a new file also syncs its directory, then the newestLog marker", () => {
  const { disk, log } = newLog();
  append(disk, log, 1, 2, 3);
  expect(log.durableZxid).toBe(0);
  expect(commit(disk, log)).toBe(false);
  append(disk, log, 4);
  for (let i = 0; i < 3; i++) expect(disk.completeOne(log)).toBe("waiting");
  expect(log.durableZxid).toBe(0);
  expect(disk.completeOne(log)).toBe("durable");
  expect(log.durableZxid).toBe(3);
  expect(log.unsynced).toBe(true);
  commit(disk, log);
  expect(disk.completeOne(log)).toBe("durable");
  expect(log.durableZxid).toBe(4);
  expect(commit(disk, log)).toBe(true);
  expect(disk.trace).toEqual([
    `sync ${LOG_1}`,
    "syncDirectory log/version-2",
    "sync data/version-2/newestLog.1",
    "syncDirectory data/version-2",
    `sync ${LOG_1}`,
  ]);
});

test("txn log: after a roll the old file is synced before the new one receives its first entry", () => {
  const { disk, log } = newLog();
  append(disk, log, 1, 2);
  log.roll();
  append(disk, log, 3, 4);
  expect(disk.historyNames()).toEqual([LOG_1]);
  commit(disk, log);
  for (let i = 0; i < 3; i++) disk.completeOne(log);
  expect(disk.completeOne(log)).toBe("durable");
  expect(log.durableZxid).toBe(2);
  expect(log.syncing).toBe(true);
  append(disk, log, 5);
  disk.settle(log);
  expect(log.durableZxid).toBe(4);
  expect(entriesOf(disk.read("log/version-2/log.3")).zxids).toEqual([3, 4, 5]);
  commit(disk, log);
  disk.settle(log);
  disk.crash();
  expect(entriesOf(disk.read(LOG_1)).zxids).toEqual([1, 2]);
  expect(entriesOf(disk.read("log/version-2/log.3")).zxids).toEqual([3, 4, 5]);
});

test.each([1, 2])("txn log: a roll during the commit of txn %i loses nothing and keeps the order", (first) => {
  const { disk, log } = newLog();
  for (const zxid of [1, 2]) {
    append(disk, log, zxid);
    if (zxid === first) commit(disk, log);
  }
  log.roll();
  append(disk, log, 3);
  disk.settle(log);
  expect(log.durableZxid).toBe(first);
  store(disk, log, 4);
  expect(log.durableZxid).toBe(4);
  expect(entriesOf(disk.read(LOG_1)).zxids).toEqual([1, 2]);
  expect(entriesOf(disk.read("log/version-2/log.3")).zxids).toEqual([3, 4]);
});

test("txn log: rolling a fully synced file starts the next one immediately", () => {
  const { disk, log } = newLog();
  store(disk, log, 1);
  expect(log.txnsSinceRoll).toBe(1);
  log.roll();
  expect([log.txnsSinceRoll, log.bytesSinceRoll]).toEqual([0, 0]);
  append(disk, log, 2);
  expect(disk.historyNames()).toEqual([LOG_1, "log/version-2/log.2"]);
  expect([log.txnsSinceRoll, log.bytesSinceRoll]).toEqual([1, 73]);
});

test("txn log: after a commit exceeds txnLogSizeLimit, the next entry starts a new file", () => {
  const { disk, log } = newLog({ txnLogSizeLimit: 100 });
  for (let zxid = 1; zxid <= 5; zxid++) {
    store(disk, log, zxid);
  }
  expect(disk.historyNames()).toEqual([LOG_1, "log/version-2/log.3", "log/version-2/log.5"]);
  expect(log.txnsSinceRoll).toBe(5);
});

test("txn log: a full disk is reported, the unsynced tail can be dropped, and logging resumes in a new file", () => {
  const { disk, log } = newLog();
  store(disk, log, 1, 2);
  disk.capacity = disk.read(LOG_1).length + 80;
  append(disk, log, 3, 4);
  commit(disk, log);
  append(disk, log, 5);
  expect(disk.completeOne(log)).toBe("full");
  expect(log.failure).toContain(LOG_1);
  expect(log.durableZxid).toBe(2);

  disk.event((cx) => log.abandonTail(cx));
  expect(log.syncing).toBe(true);
  expect(disk.completeOne(log)).toBe("waiting");
  expect(disk.completeOne(log)).toBe("abandoned");
  disk.crash();
  expect(entriesOf(disk.read(LOG_1))).toMatchObject({ zxids: [1, 2], end: "end" });

  disk.capacity = Infinity;
  store(disk, log, 3);
  expect(log.durableZxid).toBe(3);
  expect(entriesOf(disk.read("log/version-2/log.3")).zxids).toEqual([3]);
});

test("txn log: a file whose first commit failed is removed, because its name will be used again", () => {
  const { disk, log } = newLog();
  disk.capacity = 50;
  append(disk, log, 1);
  commit(disk, log);
  disk.completeOne(log);
  expect(disk.completeOne(log)).toBe("full");
  disk.event((cx) => log.abandonTail(cx));
  disk.settle(log);
  expect(disk.historyNames()).toEqual([]);
  disk.capacity = Infinity;
  store(disk, log, 1);
  expect(entriesOf(disk.read(LOG_1)).zxids).toEqual([1]);
});

test("txn log: a slow fsync logs a warning", () => {
  const lines: string[] = [];
  const disk = new MemoryDisk({
    ...NO_FACTS,
    log: (level, message, fields) => lines.push(`${level} ${message}: ${String(fields?.["file"])}`),
  });
  const { log } = newLog({ description: { ...DEFAULT_SERVER_CONFIG.description, dataLogDir: "/var/zk" } });
  append(disk, log, 1);
  commit(disk, log);
  disk.advance(1500);
  disk.settle(log);
  expect(lines).toEqual(["warn syncing the transaction log was slow and delays every write: /var/zk/version-2/log.1"]);
  expect(log.lastSyncDuration).toBeGreaterThan(1000);
});

function logWith(...lengths: number[]): Uint8Array {
  const { disk, log } = newLog();
  disk.event((cx) => lengths.forEach((length, i) => log.append(cx, (i + 1) as Zxid, payload(i + 1, length))));
  return disk.read(LOG_1);
}

test("txn log: entries are read with any chunk size, even if they are longer than a chunk", () => {
  const bytes = logWith(40, 3000, 33, 70_000, 60, 40);
  for (const chunk of [1, 17, 100, 1000, 4096, 1 << 20]) {
    const { zxids, end, reader } = entriesOf(bytes, chunk);
    expect(zxids).toEqual([1, 2, 3, 4, 5, 6]);
    expect(end).toBe("end");
    expect(reader.endedCleanly).toBe(true);
  }
});

test("txn log: a log that is cut off at any byte is read without error, minus the incomplete entry", () => {
  const bytes = logWith(40, 40, 40);
  const ends = [16, 69, 122, 175];
  for (let length = 16; length <= bytes.length; length++) {
    const { zxids, end } = entriesOf(bytes.slice(0, length));
    expect(end).toBe("end");
    expect(zxids.length).toBe(ends.filter((at) => at <= length).length - 1);
    // Padding behind the tear changes nothing.
    const padded = new Uint8Array(5000);
    padded.set(bytes.subarray(0, length));
    const torn = entriesOf(padded);
    if (torn.end === "end") expect(torn.zxids.length).toBe(zxids.length);
    else expect(torn.reader.damage).toContain("checksum");
  }
});

test("txn log: zeros are not treated as the end if an intact entry follows them, wherever the zeros start", () => {
  const bytes = logWith(...Array.from({ length: 200 }, () => 87));
  // Entries take 100 bytes.
  for (const from of [16, 1016, 1050]) {
    for (const chunk of [64, 1000, 1 << 20]) {
      const { zxids, end, reader } = entriesOf(bytes.slice().fill(0, from, from + 4096), chunk);
      expect([zxids.length, end, reader.isTorn]).toEqual([Math.floor((from - 16) / 100), "damaged", true]);
    }
  }
  const padded = new Uint8Array(200_000);
  padded.set(bytes);
  const { zxids, end, reader } = entriesOf(padded, 1000);
  expect([zxids.length, end, reader.endedCleanly]).toEqual([200, "end", true]);
});

test("txn log: every flipped bit in a middle entry or the last one is detected", () => {
  const bytes = logWith(40, 40, 40);
  for (let bit = 69 * 8; bit < 175 * 8; bit++) {
    const flipped = bytes.slice();
    flipped[bit >> 3]! ^= 1 << (bit & 7);
    const { end, reader } = entriesOf(flipped);
    expect(end).toBe("damaged");
    expect(reader.damageOffset).toBe(bit < 122 * 8 ? 69 : 122);
  }
});

test("txn log: an oversized entry is accepted if it is intact, and an oversized length is damage otherwise", () => {
  const bytes = logWith(40, 3_000_000, 40);
  expect(entriesOf(bytes).zxids).toEqual([1, 2, 3]);
  expect(entriesOf(bytes.slice().fill(0, 1000)).reader.damage).toContain("claims a length");
  expect(entriesOf(bytes.slice().fill(0, 50))).toMatchObject({ end: "end", zxids: [] });
  expect(entriesOf(logWith(40).fill(0, 16).with(24, 0x80)).end).toBe("damaged");
  for (const offset of [69 + 8, 69 + 9]) {
    const flipped = logWith(40, 40, 40);
    flipped[offset]! ^= 0x40;
    expect(entriesOf(flipped, 100).reader.wantedLength, "the bytes that are read at once").toBeLessThan(2 ** 29);
    expect(entriesOf(flipped)).toMatchObject({ end: "damaged" });
    expect(entriesOf(flipped).reader.damage).toMatch(/claims a length of \d+ bytes, and 2097150 is the most/);
  }
});

test("txn log: a header truncated by a crash means an empty file, and a wrong header is damage", () => {
  const bytes = logWith(40);
  for (let length = 0; length < 16; length++) {
    const cut = entriesOf(bytes.slice(0, length));
    expect([cut.end, cut.reader.lacksHeader, cut.reader.endedCleanly]).toEqual(["end", true, length === 0]);
    const padded = new Uint8Array(600);
    padded.set(bytes.subarray(0, length));
    expect(entriesOf(padded).reader.lacksHeader).toBe(length < 8);
  }
  const wrong = bytes.slice();
  wrong[0] = 0;
  expect(entriesOf(wrong)).toMatchObject({ end: "damaged", zxids: [] });
  expect(entriesOf(Uint8Array.of(1, 2, 3))).toMatchObject({ end: "damaged" });
  expect(entriesOf(bytes.slice(0, 9).with(8, 1))).toMatchObject({ end: "damaged" });
});

test("txn log: the property log.file is the name of the file being written", () => {
  const { disk, log } = newLog({}, 0x1_0000_0000);
  expect(log.file).toBe(undefined);
  append(disk, log, 0x1_0000_0001);
  expect(log.file).toBe("log/version-2/log.100000001" as FileName);
});

/** Completes the pending operations. The first ones report these errors. */
function failWith(disk: MemoryDisk, log: TxnLog, ...errors: (DiskError | undefined)[]): unknown {
  let progress: unknown;
  disk.settle({
    onDiskDone(cx, op, outcome) {
      const error = errors.shift();
      progress = log.onDiskDone(cx, op, error ? { kind: "failed", error, detail: error } : outcome);
    },
  });
  return progress;
}

test.each([
  ["sync", ["io", "full"], "io"],
  ["sync", ["missing"], "io"],
  ["abandonTail", ["io"], "io"],
  ["abandonTail", ["missing"], "abandoned"],
] as const)("txn log: %s with the disk errors %j ends as %s", (step, errors, progress) => {
  const { disk, log } = newLog();
  append(disk, log, 1);
  disk.event((cx) => log[step](cx));
  expect(failWith(disk, log, ...errors)).toBe(progress);
});

test("txn log: if the mark of a new log cannot be written, the txn is durable and the earlier mark stays", () => {
  const { disk, log } = newLog();
  for (const [i, error] of [undefined, "full" as const].entries()) {
    append(disk, log, i + 1);
    commit(disk, log);
    failWith(disk, log, undefined, undefined, error);
    log.roll();
  }
  expect([log.durableZxid, disk.files.has("data/version-2/newestLog.1")]).toEqual([2, true]);
});

test("txn log: a txn whose sync was reported as failed does not come back after a power loss", () => {
  const { disk, log } = newLog();
  for (const [i, error] of [undefined, "full" as const].entries()) {
    append(disk, log, i + 1);
    commit(disk, log);
    expect(disk.event((cx) => log.onDiskDone(cx, -1, { kind: "synced" }))).toBe("not-mine");
    failWith(disk, log, error);
  }
  disk.event((cx) => log.abandonTail(cx));
  disk.settle(log);
  disk.crash();
  expect(entriesOf(disk.read(LOG_1)).zxids).toEqual([1]);
});

test("txn log: nothing is written behind the bytes that a failed sync has lost", () => {
  const { disk, log } = newLog();
  disk.capacity = 50;
  append(disk, log, 1);
  commit(disk, log);
  disk.completeOne(log);
  disk.capacity = Infinity;
  append(disk, log, 2);
  expect(disk.read(LOG_1).length).toBe(50);
});

function entryOf(epoch: number, counter: number, length = 40): Uint8Array {
  const entry = Buffer.alloc(length + 13, 1).fill(0, 0, 4);
  for (const [at, int] of [
    [8, length],
    [24, epoch],
    [28, counter],
  ])
    entry.writeUInt32BE(int!, at);
  entry.writeUInt32BE(adler32(entry, 12, 12 + length), 4);
  return entry.fill(0x42, length + 12);
}

test.each([
  ["the next txn but one", entryOf(1, 6, 3000), "damaged"],
  ["the first txn of a later epoch", entryOf(2, 1), "damaged"],
  ["the next txn, which leaves none for the hole", entryOf(1, 5), "end"],
  ["a txn that leaves too many for the hole", entryOf(2, 4), "end"],
  ["a txn of an earlier epoch", entryOf(0, 1), "end"],
  ["an entry too short for a txn", entryOf(1, 6, 24), "end"],
  ...[0, 5, 52].map((at) => [`an entry whose byte ${at} is wrong`, entryOf(1, 6).with(at, 7), "end"] as const),
])("txn log: whether a hole is damage or the end, if a torn log goes on with %s", (_, entry, end) => {
  const bytes = Buffer.concat([logWith(40).subarray(0, 16), entryOf(1, 4), new Uint8Array(60), entry, payload(1)]);
  for (const chunk of [64, 1 << 20]) expect(entriesOf(bytes, chunk).end).toBe(end);
});

test("txn log: in a log that is being written, only a frame of zeros marks the current end", () => {
  const zeroed = logWith(40, 40, 40).fill(0, 69, 81);
  const ends = [zeroed, zeroed.with(70, 1), zeroed.with(75, 1)].map((bytes) => entriesOf(bytes, 999, true).end);
  expect(ends).toEqual(["end", "damaged", "damaged"]);
  expect(entriesOf(logWith(2000).fill(0, 0, 999), 999, true).end).toBe("end");
});

test("txn log: a reader that has reached a half-written entry finds it once it is complete", () => {
  const bytes = logWith(40, 40);
  const { reader } = entriesOf(Buffer.concat([bytes.subarray(0, 100)], 3_000_000));
  reader.resume();
  reader.feed(bytes.subarray(reader.wantedOffset), true);
  expect([reader.wantedOffset, reader.next(), reader.lastZxid]).toEqual([69, "entry", 2]);
});

test("txn log: a scan of damaged bytes finds only entries whose frame is right, and that can hold a txn", () => {
  const entries = [...[0, 5, 52].map((at) => entryOf(1, 1).with(at, 7)), entryOf(1, 1, 24), entryOf(1, 1)];
  expect(Array.from(intactEntries(Buffer.concat(entries)), ({ offset }) => offset)).toEqual([3 * 53 + 37]);
});

test("a txn out of zxid order is refused, also if servers behave as Apache's or as an earlier release", () => {
  for (const bugs of [NO_BUGS, { ...NO_BUGS, syncNotConfirmed: true }]) {
    const log = new TxnLog(configWith(), 0 as Zxid, bugs);
    expect(() => append(new MemoryDisk(), log, 2, 1)).toThrow("txns are logged in zxid order");
  }
});
