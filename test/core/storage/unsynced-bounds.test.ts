import { expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { intactEntries } from "../../../core/storage/log/log-scan.ts";
import { TEMPORARY_LOG } from "../../../core/storage/log/staged-log.ts";
import { encodeLog, TxnLog } from "../../../core/storage/log/txn-log.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, recover, recovered } from "../../support/storage-history.ts";

const AFTER_POWER_LOSS = configWith({ description: { ...configWith().description, lostPower: () => true } });
const MIB = 2 ** 20;

const apart = (gap: number, length: number): number[] => Array.from({ length }, (_, i) => i * gap);

/** A log that has begun to sync txns with these times. */
function syncing(times: number[], { size = 200, rollAfter = 0, forceSync = true, leftovers = [] } = {}) {
  const writer = new HistoryWriter();
  const disk = new SimStorage(new Map([...writer.files(), ...leftovers]));
  const log = new TxnLog(configWith({ forceSync }), 0 as Zxid);
  const append = (time: number): void => {
    const zxid = (log.appendedZxid + 1) as Zxid;
    writer.time = 1_700_000_000_000 + time;
    disk.event((cx) => log.append(cx, zxid, writer.payload(zxid, size)));
    if (zxid === rollAfter) log.roll();
  };
  const sync = () => disk.event((cx) => log.sync(cx));
  times.forEach(append);
  sync();
  return { disk, log, append, sync };
}

/** The number of entries in each file of the log directory. */
function logsOn(disk: SimStorage) {
  const files = [...disk.files()].filter(([name]) => name.startsWith("log/"));
  return Object.fromEntries(files.map(([name, bytes]) => [name.split("/")[2], [...intactEntries(bytes)].length]));
}

const syncsOn = (disk: SimStorage) => disk.requests.filter(({ verb }) => verb.startsWith("sync")).length;

test.each([
  ["a second apart", apart(1000, 20), 0],
  ["hours apart", apart(3_600_000, 20), 0],
  ["hours apart, around a roll", apart(3_600_000, 20), 10],
  ["of a clock that goes back", apart(-2000, 12), 0],
  ["of a clock that steps back and forth", [0, 0, 4000, -4000, 4000, -4000, 0, 60_000, 0, 0], 0],
])("unsynced bounds: a power loss at any moment is no damage, with txns %s", (_, times, rollAfter) => {
  for (let operations = 1, isDone = false; !isDone; operations++) {
    for (let seed = 0; seed < 4; seed++) {
      const { disk, log } = syncing(times, { rollAfter });
      disk.settle(log, operations);
      isDone = log.durableZxid === times.length;
      disk.crash(seed === 0 ? "mixed" : "sectors", 4 * operations + seed);
      expect(recovered(disk, AFTER_POWER_LOSS).lastZxid).toBeGreaterThanOrEqual(log.durableZxid);
      expect(disk.files().has(TEMPORARY_LOG)).toBe(false);
    }
  }
});

test("unsynced bounds: the txns of a running sync count, and durable ones do not", () => {
  const { disk, log, append, sync } = syncing([0]);
  append(5000);
  expect(log.heldBytes).toBe(0);
  append(5001);
  expect(log.heldBytes).toBeGreaterThan(0);
  disk.settle(log);
  sync();
  disk.settle(log);
  append(60_000);
  expect(log).toMatchObject({ durableZxid: 3, heldBytes: 0 });
});

test("unsynced bounds: 1,000 txns that are hours apart take no more syncs than 10", () => {
  const [few, many] = [10, 1000].map((count) => {
    const { disk, log } = syncing(apart(3_600_000, count));
    disk.settle(log);
    expect(log.durableZxid).toBe(count);
    return syncsOn(disk);
  });
  expect(many).toBe(few);
});

test.each([
  ["a few groups stay in their file", apart(6000, 6), {}, { "log.1": 7 }],
  ["a staged log takes later txns too", apart(6000, 7), {}, { "log.1": 1, "log.2": 7 }],
  ["a roll among held txns keeps its place", apart(6000, 5), { rollAfter: 3 }, { "log.1": 3, "log.4": 3 }],
  ["a roll ends a staged log", apart(6000, 8), { rollAfter: 8 }, { "log.1": 1, "log.2": 7, "log.9": 1 }],
  ["nothing is staged without forceSync", apart(6000, 20), { forceSync: false }, { "log.1": 21 }],
  [
    "a leftover temporary file is replaced",
    apart(6000, 7),
    { leftovers: [[TEMPORARY_LOG, encodeLog([new Uint8Array(60)])]] },
    { "log.1": 1, "log.2": 7 },
  ],
])("unsynced bounds: %s", (_, times, options, logs) => {
  const { disk, log, append, sync } = syncing(times, options);
  disk.settle(log);
  append(0);
  sync();
  disk.settle(log);
  disk.crash("nothing", 1);
  expect(logsOn(disk)).toEqual(logs);
});

test.each([
  [18, MIB],
  [1, 16 * MIB],
])("unsynced bounds: with %i txns of %i bytes, at most 16 MiB of a log wait for a sync", (count, size) => {
  const { disk, log } = syncing(apart(0, count), { size });
  disk.settle(log);
  let unsynced = 0;
  for (const { verb, length } of disk.requests.filter(({ name }) => name.includes("/log."))) {
    unsynced = verb === "sync" ? 0 : unsynced + length;
    expect(unsynced).toBeLessThanOrEqual(16 * MIB);
  }
  expect(logsOn(disk)).toEqual({ "log.1": count });
});

test("staged log: a hole in it is damage, even after a power loss", () => {
  const { disk, log } = syncing(apart(6000, 20));
  disk.settle(log);
  const files = disk.files();
  files.get("log/version-2/log.2")!.fill(0, 512, 1024);
  expect(recover(new SimStorage(files), AFTER_POWER_LOSS)).toEqual({ fatal: expect.stringContaining("is damaged") });
});

test.each([
  ["remove", "io"],
  ["append", "full"],
  ["sync", "io"],
  ["rename", "full"],
] as const)("staged log: if its %s fails with %s, the log fails and keeps none of its txns", (verb, error) => {
  const { disk, log } = syncing(apart(6000, 20));
  disk.fail({ verb, error, name: "txns.tmp", times: 1 });
  const progress = [];
  const user = { onDiskDone: (cx, op, outcome) => progress.push(log.onDiskDone(cx, op, outcome)) };
  disk.settle(user);
  disk.event((cx) => log.abandonTail(cx));
  disk.settle(user);
  expect(progress.filter((one) => one !== "waiting" && one !== "not-mine")).toEqual(["durable", error, "abandoned"]);
  expect(log.appendedZxid).toBe(1);
  expect(logsOn(disk)).toEqual({ "log.1": 1 });
});

test("staged log: if another process removes the temporary file, the txns are written again", () => {
  const { disk, log } = syncing(apart(6000, 20));
  disk.fail({ verb: "rename", error: "missing", name: "txns.tmp", times: 1 });
  disk.settle(log);
  expect(logsOn(disk)).toEqual({ "log.1": 2, "log.3": 18 });
});

test("staged log: a log that is suspended at any moment renames no file, and writes each txn once when it resumes", () => {
  for (let operations = 1, isDone = false; !isDone; operations++) {
    const { disk, log, sync } = syncing(apart(6000, 20));
    disk.settle(log, operations);
    isDone = !log.syncing;
    disk.requests.length = 0;
    log.suspend();
    disk.settle(log);
    expect(disk.requests.map(({ verb }) => verb)).not.toContain("rename");
    disk.event((cx) => log.resume(cx));
    sync();
    disk.settle(log);
    expect(logsOn(disk)).toEqual({ "log.1": 1, "log.2": 19 });
  }
});
