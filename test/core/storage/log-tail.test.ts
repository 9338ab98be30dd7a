import * as fc from "fast-check";
import { expect, test } from "vitest";
import { packZxid } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { LogTail } from "../../../core/storage/log/log-tail.ts";
import type { TailSizes } from "../../../core/storage/log/log-tail.ts";
import type { LoggedTxn } from "../../../core/storage/log/log-replay.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { HistoryWriter, configWith, recovered } from "../../support/storage-history.ts";
import type { MemoryDisk } from "../../support/memory-disk.ts";
import type { Files } from "../../support/sim-storage.ts";
import { diskOf } from "./disks.ts";

/** Small pieces, so that entries lie across their ends. */
const CHUNK = 300;

function begin(disk: MemoryDisk, from: number, chunk = CHUNK, config = configWith()) {
  const log = new LogTail(config, from as Zxid, NO_BUGS, chunk);
  const sizes = runJob(disk, (io) => log.open(io));
  const reason = sizes instanceof Error ? sizes.message : "";
  return { ...(sizes as TailSizes), log, state: reason ? "gap" : "ready", reason, batch: [] as LoggedTxn[] };
}
/** Until the end, or the gap; `between` happens after each batch. */
function readOn(disk: MemoryDisk, tail: ReturnType<typeof begin>, between: () => void = () => {}): number[] {
  const found: number[] = [];
  while (tail.state !== "gap") {
    const batch = runJob(disk, (io) => tail.log.next(io));
    Object.assign(
      tail,
      batch instanceof Error ? { state: "gap", reason: batch.message, batch: [] } : { state: "end", batch },
    );
    if (tail.batch.length === 0) break;
    found.push(...tail.batch.map(({ zxid }) => zxid));
    between();
  }
  return found;
}
function allAfter(disk: MemoryDisk, from: number): readonly [state: string, found: readonly number[]] {
  const tail = begin(disk, from);
  const found = readOn(disk, tail);
  return [tail.state, found];
}
const diskWith = (files: Files) => diskOf({}, files);
/** Epochs 1 to 3, a log of its own for every few txns, padded; snapshots in between. */
function threeEpochs(): HistoryWriter {
  const history = new HistoryWriter(configWith({ preAllocSize: 512 }));
  for (let epoch = 1; epoch <= 3; epoch++) {
    history.nextEpoch();
    for (let part = 0; part < 3; part++) {
      for (let i = 0; i < 4; i++) history.write(i * 100);
      if (part === 1) history.snapshot();
      else history.roll();
    }
  }
  return history;
}

const ZXIDS = threeEpochs().zxids;
const FILES = threeEpochs().files();
function without(...names: string[]): MemoryDisk {
  return diskWith(new Map([...FILES].filter(([name]) => !names.some((one) => name.endsWith(one)))));
}

test("log tail: the txns after any given zxid are returned in order, followed by the end", () => {
  const disk = diskWith(FILES);
  for (const from of ZXIDS) {
    expect(allAfter(disk, from)).toEqual(["end", ZXIDS.filter((zxid) => zxid > from)]);
  }
});

test("log tail: the returned payloads equal the logged ones", () => {
  const history = new HistoryWriter();
  history.writeMany(30);
  const disk = diskWith(history.files());
  const { committed } = recovered(disk);
  const tail = begin(disk, 10);
  const payloads: string[] = [];
  readOn(disk, tail, () => payloads.push(...tail.batch.map(({ payload }) => Buffer.from(payload).toString("hex"))));
  expect(payloads).toEqual(committed.slice(10).map(({ payload }) => Buffer.from(payload).toString("hex")));
});

test("log tail: before reading for a DIFF, it gives the sizes of the needed logs and the newest snapshot", () => {
  const disk = diskWith(FILES);
  const tail = begin(disk, packZxid(3, 6));
  expect(tail.state).toBe("ready");
  const sizeOf = (name: string): number => FILES.get(name)!.length;
  expect(tail.logBytes).toBe(sizeOf("log/version-2/log.300000005") + sizeOf("log/version-2/log.300000009"));
  expect(tail.snapshotBytes).toBe(sizeOf("data/version-2/snapshot.300000008"));
});

test("log tail: no batch exceeds the requested size, unless a single entry does", () => {
  const history = new HistoryWriter();
  for (let i = 0; i < 20; i++) history.write(i === 10 ? 5000 : 10);
  const disk = diskWith(history.files());
  const tail = begin(disk, 1);
  const sizes: number[] = [];
  readOn(disk, tail, () => {
    sizes.push(tail.batch.reduce((sum, { payload }) => sum + payload.length, 0));
  });
  expect(sizes.filter((size) => size > CHUNK).length).toBe(1);
  expect(sizes.length).toBeGreaterThan(5);
});

test("log tail: txns appended during or after a read are returned, including those in new files", () => {
  for (const preAllocSize of [0, 4096]) {
    const history = new HistoryWriter(configWith({ preAllocSize }));
    history.writeMany(10);
    history.commit();
    const { disk } = history;
    const tail = begin(disk, 2);
    let left = 12;
    const found = readOn(disk, tail, () => {
      if (left-- <= 0) return;
      if (left % 3 === 0) history.roll();
      history.writeMany(2);
      history.commit();
    });
    expect(tail.state).toBe("end");
    for (const rolls of [false, true, true]) {
      if (rolls) history.roll();
      history.writeMany(3);
      history.commit();
      found.push(...readOn(disk, tail));
    }
    expect(found).toEqual(history.zxids.filter((zxid) => zxid > 2));
    expect(readOn(disk, tail)).toEqual([]);
  }
});

test("log tail: a gap is reported at once if the log starts after the requested zxid", () => {
  const disk = without("log.100000001", "log.100000005");
  expect(allAfter(disk, packZxid(1, 7))).toEqual(["gap", []]);
  expect(begin(without("log"), 5).state).toBe("ready");
  expect(allAfter(diskOf({ "log.1": "" }), 5)).toEqual(["gap", []]);
  // The very next one will do: a server that has it had the one before.
  expect(allAfter(disk, packZxid(1, 8))[0]).toBe("end");
});

test("log tail: a gap is reported if the requested zxid is not in this server's history", () => {
  const disk = diskWith(FILES);
  for (const from of [packZxid(1, 13), packZxid(2, 40), packZxid(3, 40)])
    expect(allAfter(disk, from)).toEqual(["gap", []]);
  // But no server logs the first zxid of an epoch.
  expect(allAfter(disk, packZxid(4, 0))).toEqual(["end", []]);
  expect(allAfter(disk, packZxid(2, 0))).toEqual(["end", ZXIDS.filter((zxid) => zxid > packZxid(2, 0))]);
});

test("log tail: a gap is reported if a log file is missing, repeated or damaged (ZOOKEEPER-3231)", () => {
  // Nothing of what stands before it was handed out: it might be what another history ended with.
  expect(allAfter(without("log.200000005"), packZxid(1, 3))).toEqual(["gap", []]);
  expect(allAfter(without("log.200000001"), packZxid(1, 3))).toEqual(["gap", []]);
  const copy = { "log.200000002": FILES.get("log/version-2/log.200000001") };
  expect(allAfter(diskOf(copy, FILES), packZxid(1, 3))).toEqual(["gap", []]);
  const log = FILES.get("log/version-2/log.200000005")!.slice();
  log[100]! ^= 1;
  const disk = diskOf({ "log.200000005": log }, FILES);
  const tail = begin(disk, packZxid(2, 2));
  expect(readOn(disk, tail)).toEqual([]);
  expect([tail.state, tail.reason]).toEqual(["gap", expect.stringContaining("log.200000005 is damaged at offset")]);
});

test("log tail: logs from before a received snapshot are not treated as its history (ZOOKEEPER-2846)", () => {
  const history = new HistoryWriter();
  history.nextEpoch();
  history.writeMany(9);
  // Other servers went on; this one was sent their tree, and logs what comes after it.
  history.nextEpoch();
  history.tree.lastProcessedZxid = packZxid(2, 0);
  history.snapshot();
  history.writeMany(5);
  const disk = diskWith(history.files());
  expect(allAfter(disk, packZxid(1, 4))).toEqual(["gap", []]);
  expect(allAfter(disk, packZxid(2, 2))).toEqual(["end", [3, 4, 5].map((counter) => packZxid(2, counter))]);
});

test("log tail: a gap is reported if an epoch's first txn is missing", () => {
  const history = new HistoryWriter();
  history.nextEpoch();
  history.writeMany(4);
  history.last = packZxid(2, 7);
  history.writeMany(3);
  expect(allAfter(diskWith(history.files()), packZxid(1, 2))).toEqual(["gap", []]);
});

test("log tail: a gap is reported if a learner lacks a txn that is too large to send", () => {
  const history = new HistoryWriter(configWith({ juteMaxBuffer: 1000, juteMaxBufferExtra: 0 }));
  for (const padding of [0, 2000, 0]) history.write(padding);
  const disk = diskWith(history.files());
  const read = (from: number): readonly [string, readonly number[], string] => {
    const tail = begin(disk, from, CHUNK, history.config);
    return [tail.state, readOn(disk, tail), tail.reason];
  };
  expect(read(1)).toEqual(["ready", [], "0x2 is longer than a learner takes"]);
  expect(read(2)).toEqual(["ready", [3], ""]);
});

test("log tail: a gap is reported if a disk read fails", () => {
  const disk = diskWith(FILES);
  const tail = begin(disk, packZxid(1, 3));
  for (const name of disk.names()) if (name.includes("log.")) disk.delete(name);
  readOn(disk, tail);
  expect([tail.state, tail.reason]).toEqual(["gap", expect.stringContaining("cannot be read")]);
});

test("log tail: any history is returned completely, with any batch size", async () => {
  const sizes = fc.array(fc.integer({ min: 0, max: 400 }), { minLength: 1, maxLength: 40 });
  const property = fc.property(sizes, fc.integer({ min: 16, max: 700 }), fc.nat(), (program, chunk, which) => {
    const history = new HistoryWriter(configWith({ preAllocSize: which % 2 === 0 ? 0 : 1024 }));
    history.nextEpoch();
    history.write();
    for (const size of program) {
      if (size % 11 === 0) history.roll();
      if (size % 13 === 0) history.nextEpoch();
      history.write(size);
    }
    const disk = diskWith(history.files());
    const from = history.zxids[which % history.zxids.length]!;
    const tail = begin(disk, from, chunk);
    expect(readOn(disk, tail)).toEqual(history.zxids.filter((zxid) => zxid > from));
  });
  await fc.assert(property, { seed: 11, numRuns: 100 });
});
