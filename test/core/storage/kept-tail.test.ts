import * as fc from "fast-check";
import { expect, test } from "vitest";
import { packZxid } from "../../../core/base/zxid.ts";
import { DiskRunner } from "../../../core/storage/disk/disk-runner.ts";
import { logFileName, REWRITE_NOTE, snapshotFileName } from "../../../core/storage/disk/files.ts";
import { finishRewrite, replaceKeepingTail } from "../../../core/storage/rewrite/history-rewrite.ts";
import { NEXT_TAIL } from "../../../core/storage/rewrite/kept-tail.ts";
import { NEWEST_REPLACED } from "../../../core/storage/rewrite/outdated-note.ts";
import { purge } from "../../../core/storage/rewrite/purge.ts";
import { planTail } from "../../../core/storage/rewrite/tail-plan.ts";
import { TxnLogReader } from "../../../core/storage/log/txn-log-reader.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { OLD_TIME, oldData } from "../../support/old-data.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, recovered } from "../../support/storage-history.ts";
import { diskOf, filesOf } from "./disks.ts";
import { beforeSnap, keptTxns, SURVIVALS } from "./truncation-setup.ts";

const E1 = packZxid(1, 1);
const E2 = packZxid(1, 2);
const TIME = new HistoryWriter().time;
const SNAPSHOT = snapshotFileName(packZxid(2 ** 20 + 9, 0), "none");
const LEADERS_TREE = new HistoryWriter().files().get("data/version-2/snapshot.0");
/** 8 KiB of a tail are read, and 256 bytes are copied. */
const LOW = { limits: { logChunkBytes: 32 } };

const received = (files, snapshot = SNAPSHOT) => new SimStorage(filesOf({ [`${snapshot}.tmp`]: LEADERS_TREE }, files));
const keptOn = (disk) => [...disk.files()].filter(([name]) => name.includes("/truncated-"));
const keptBytes = (disk) => keptOn(disk).reduce((sum, [, bytes]) => sum + bytes.length, 0);
const requested = (disk, verb) => disk.requests.filter((request) => request.verb === verb);
const written = (disk) => requested(disk, "append").reduce((sum, { length }) => sum + length, 0);
/** Without the record beside the note, which has a time, and which a start removes. */
const contents = (disk) =>
  [...disk.files()]
    .filter(([name]) => name !== NEWEST_REPLACED)
    .map(([name, bytes]) => [name.replace(/-\d+-/, "-TIME-"), bytes.join()]);

/** False if the logs do not prove a tail. */
function snap(disk, zxid, { config = {}, operations = Infinity, snapshot = SNAPSHOT } = {}) {
  const common = typeof zxid === "number" ? { zxid, time: OLD_TIME } : zxid;
  function* job(io) {
    const plan = yield* planTail(io, configWith(config), common);
    if (typeof plan === "object") yield* replaceKeepingTail(io, configWith(config), snapshot, plan);
    return plan !== "unproven";
  }
  return runJob(disk, job, operations);
}

/** The txns after `common`, and their size as logs of their own, which is how 0.9.0 keeps them. */
function tailOf(files, common) {
  const tail = { zxids: [], bytes: 0 };
  for (const [, log] of [...files].filter(([name]) => name.startsWith("log/"))) {
    const reader = new TxnLogReader(0, 1 << 20);
    reader.feed(log, true);
    while (reader.next() === "entry") {
      if (reader.lastZxid <= common) continue;
      tail.zxids.push(reader.lastZxid);
      tail.bytes += reader.entryEnd - reader.entryOffset;
    }
    if (reader.lastZxid > common) tail.bytes += 16;
  }
  return tail;
}

test.each([
  ["the last txn of an epoch", { zxid: 6 }, {}, [E1, E2]],
  ["a txn with the same time", { zxid: 4, time: TIME }, {}, [5, 6, E1, E2]],
  ["a txn with another time", { zxid: 4, time: TIME + 1 }, {}, false],
  ["the txn before the oldest log", { zxid: 3 }, { "log.1": undefined }, [4, 5, 6, E1, E2]],
  ["a txn whose time was purged", { zxid: 3, time: TIME }, { "log.1": undefined }, false],
  ["a txn whose successor was purged", { zxid: 4 }, { "log.1": undefined, "log.4": undefined }, false],
  ["a txn before a snapshot without a log", { zxid: 5 }, { "log.100000001": undefined }, false],
  ["a txn before a damaged log", { zxid: 4 }, { "log.6": "damaged" }, false],
])("before a SNAP, the txns after %s are kept alone only if the logs have them all", (_, common, changes, kept) => {
  const disk = received(filesOf(changes, beforeSnap()));
  expect(snap(disk, common) && keptTxns(disk.files())).toEqual(kept);
});

test("a SNAP keeps every txn of the tail, and a purge leaves them wherever it would leave a copy", async () => {
  const upTo = (max) => fc.integer({ min: 1, max });
  const ages = fc.record({
    logs: upTo(12),
    txnsPerLog: fc.integer({ min: 2, max: 12 }),
    preAllocBytes: fc.constantFrom(1, 4096),
    logsPerSnapshot: upTo(4),
    logsPerEpoch: upTo(4),
  });
  const seen = new Set();
  const property = fc.property(ages, fc.nat(), fc.boolean(), (age, index, hasLimit) => {
    const { files } = oldData(age);
    const all = tailOf(files, 0).zxids;
    const common = all[index % (all.length - 1)];
    const tail = tailOf(files, common);
    const keptSizeLimit = hasLimit ? tail.bytes : -1;
    const disk = received(files);
    expect(snap(disk, common, { config: { ...LOW, keptSizeLimit } })).toBe(true);
    if (keptOn(disk).some(([name]) => name.includes("snapshot"))) seen.add("snapshots too");
    else seen.add(keptBytes(disk) === tail.bytes ? "the tail" : "whole logs");

    // The set is no longer the newest, and there is just room for its tail.
    const later = { "truncated-9000000000000-other": "", [SNAPSHOT]: new Uint8Array(tail.bytes) };
    const purged = new SimStorage(filesOf(later, disk.files()));
    expect(runJob(purged, (io) => purge(io, 3, { keptSizeLimit }))).toEqual({ removed: [] });
    expect(keptTxns(purged.files()).filter((zxid) => zxid > common)).toEqual(tail.zxids);
  });
  await fc.assert(property, { numRuns: 150, seed: 1 });
  expect(seen).toEqual(new Set(["snapshots too", "whole logs", "the tail"]));
});

test("a configured limit counts all files of a set that has more than its tail", () => {
  const { files, first } = oldData();
  const disk = received(files);
  snap(disk, first, { config: LOW });
  const keptSizeLimit = 2 * tailOf(files, first).bytes;
  expect(keptBytes(disk)).toBeGreaterThan(keptSizeLimit);
  runJob(disk, (io) => purge(io, 3, { keptSizeLimit }));
  expect(keptOn(disk)).toEqual([]);
});

test.each([
  ["files", (size) => ({ logs: 20 * size })],
  ["bytes", (size) => ({ logs: 1, txnsPerLog: 150 * size, valueBytes: 1000 })],
])("a SNAP reads and writes no more for a tail of ten times the %s", (_, ageOf) => {
  const [small, large] = [1, 10].map((size) => {
    const { files, first } = oldData(ageOf(size));
    const disk = received(files);
    snap(disk, first, { config: LOW });
    expect(keptTxns(disk.files())).toEqual(tailOf(files, 0).zxids);
    return { reads: requested(disk, "readAt").length, written: written(disk) };
  });
  expect(large.reads).toBe(small.reads);
  expect(large.written).toBeLessThan(250);
});

test("a SNAP does not read the padding of a log that the next one continues", () => {
  const { files, first } = oldData({ logs: 4, preAllocBytes: 2 ** 21 });
  const disk = received(files);
  snap(disk, first);
  expect(new Set(requested(disk, "readAt").flatMap(({ name, offset }) => (offset > 4096 ? name : []))).size).toBe(1);
  expect(keptBytes(disk)).toBe(tailOf(files, first).bytes);
});

test.each([
  ["the tail alone", { logs: 3 }, {}],
  ["whole logs", { logs: 2, txnsPerLog: 9 }, LOW],
  ["snapshots too", { logs: 3, preAllocBytes: 9000 }, LOW],
])("a SNAP that keeps %s leaves the same files after two crashes at any step", (_, age, config) => {
  const { files, first, last } = oldData(age);
  // The old history has a snapshot of that name too.
  const snapshot = snapshotFileName(last, "none");
  const whole = received(files, snapshot);
  snap(whole, first, { config, snapshot });
  for (let operations = 1; operations < whole.operations; operations++) {
    for (const survival of [undefined, ...SURVIVALS]) {
      let disk = received(files, snapshot);
      snap(disk, first, { config, snapshot, operations });
      disk.crash(survival, operations);
      if (disk.files().has(REWRITE_NOTE)) runJob(disk, (io) => finishRewrite(io, configWith()), (operations * 7) % 30);
      disk.crash("mixed", operations);
      const { tree, lastZxid } = recovered(disk);
      expect(lastZxid).toBe(last);
      if (tree.nodeCount > 4) {
        expect([keptOn(disk), disk.files().has(NEXT_TAIL)]).toEqual([[], false]);
        disk = received(disk.files(), snapshot);
        snap(disk, first, { config, snapshot });
      }
      expect(contents(disk), `${survival} after ${operations}`).toEqual(contents(whole));
    }
  }
});

test("a SNAP renames the whole log if the copy of its end does not fit on the disk", () => {
  const disk = received(beforeSnap());
  disk.fail({ verb: "sync", name: "txns.tmp", error: "full", times: Infinity });
  expect(snap(disk, { zxid: 4 })).toBe(true);
  expect(keptTxns(disk.files())).toEqual([4, 5, 6, E1, E2]);
});

test.each([0, 3])(
  "whenever another process removes a log (%i), a SNAP keeps its txns or a later snapshot",
  (offset) => {
    const { files, first, last } = oldData({ logs: 3 });
    const plan = runJob(received(files), (io) => planTail(io, configWith(), { zxid: first }));
    for (let steps = 0; steps < 70; steps++) {
      const disk = diskOf({}, received(files).files());
      const runner = new DiskRunner();
      const results = [];
      const job = (io) => replaceKeepingTail(io, configWith(), SNAPSHOT, plan);
      disk.event((cx) => runner.run(cx, job, (_, error) => results.push(error)));
      for (let i = 0; i < steps && disk.pendingCount > 0; i++) disk.completeOne(runner);
      disk.delete(logFileName(first + offset));
      disk.settle(runner);
      expect(results).toEqual([undefined]);
      const hasSnapshot = disk.names().some((name) => name.endsWith(`-snapshot.${last.toString(16)}`));
      const txns = keptTxns(new Map(disk.names().map((name) => [name, disk.read(name)])));
      expect(hasSnapshot, `step ${steps}`).toBe(txns.filter((zxid) => zxid > first).length < last - first);
    }
  },
);

test("a SNAP keeps a snapshot that stands for a gap between two logs, and a purge gives it up before the logs", () => {
  const old = oldData({ logs: 3 });
  const files = filesOf({ [logFileName(old.first + 3)]: undefined }, old.files);
  const { bytes: keptSizeLimit, zxids } = tailOf(files, old.first);
  const disk = received(files);
  snap(disk, old.first, { config: { keptSizeLimit } });
  expect(keptOn(disk).map(([, bytes]) => bytes)).toContainEqual(files.get(snapshotFileName(old.first + 5, "none")));
  runJob(disk, (io) => purge(io, 3, { keptSizeLimit }));
  expect([keptBytes(disk), keptTxns(disk.files())]).toEqual([keptSizeLimit, zxids]);
});

test.each([
  [7, [6, E1, E2]],
  [8, [1, 2, 3, 4, 5, 6, E1, E2]],
])("a start follows a stored tail only under the same note (time %i)", (time, kept) => {
  const note = `replaced ${SNAPSHOT.split("/").at(-1)}`;
  const disk = received(
    filesOf({ rewriting: `${note} ${time}`, nextTail: `${note} 7\nbytes 999\nlogs 6 2\n` }, beforeSnap()),
  );
  recovered(disk);
  expect([keptTxns(disk.files()), disk.files().has(NEXT_TAIL)]).toEqual([kept, false]);
});
