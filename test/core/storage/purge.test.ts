import { expect, test } from "vitest";
import type { DiskIo } from "../../../core/storage/disk/disk-runner.ts";
import { DiskRunner } from "../../../core/storage/disk/disk-runner.ts";
import { LOG_DIRECTORY, REWRITE_NOTE, SNAPSHOT_DIRECTORY } from "../../../core/storage/disk/files.ts";
import { directoryOf, keptSets, timeForKept } from "../../../core/storage/disk/kept-files.ts";
import { purge as purgeJob } from "../../../core/storage/rewrite/purge.ts";
import type { Purged } from "../../../core/storage/rewrite/purge.ts";
import { REPAIR_REQUESTED } from "../../../core/storage/rewrite/repair-files.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import type { Files } from "../../support/sim-storage.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, recover, recovered, zxidsIn } from "../../support/storage-history.ts";
import { diskOf, failing, filesOf } from "./disks.ts";

const VALID = new HistoryWriter().disk.read("data/version-2/snapshot.0");
const AUTOPURGE = configWith({ purgeInterval: 1000 });

function diskWith(snapshots: readonly string[], logs: readonly string[]): MemoryDisk {
  const disk = new MemoryDisk();
  for (const name of snapshots) disk.write(`data/version-2/snapshot.${name}`, VALID);
  for (const name of logs) disk.write(`log/version-2/log.${name}`, VALID);
  return disk;
}
function purge(disk: MemoryDisk, retain = 3) {
  const result = runJob(disk, (io) => purgeJob(io, retain));
  expect(result).toEqual({ removed: expect.any(Array) });
  return (result as Purged).removed.length;
}
function left(disk: MemoryDisk): string[] {
  return disk.names().map((name) => name.slice(name.lastIndexOf("/") + 1));
}

test("purge: the newest snapshots and the logs they need are kept, and older files are removed", () => {
  const disk = diskWith(["0", "10", "20", "30", "40"], ["1", "8", "15", "21", "31", "41"]);
  expect(purge(disk, 5)).toBe(0);
  const run = purge(disk);
  expect(left(disk)).toEqual(["snapshot.20", "snapshot.30", "snapshot.40", "log.15", "log.21", "log.31", "log.41"]);
  expect(run).toBe(4);
});

test("purge: if a log starts right after the oldest kept snapshot, the previous log is removed", () => {
  const disk = diskWith(["10", "20", "30", "40"], ["15", "20", "21"]);
  purge(disk);
  expect(left(disk)).toEqual(["snapshot.20", "snapshot.30", "snapshot.40", "log.20", "log.21"]);
});

test("purge: at least three snapshots are kept, and with fewer only older logs are removed", () => {
  const disk = diskWith(["10", "20", "30"], ["1", "11", "21"]);
  expect(purge(disk, 1)).toBe(0);
  const few = diskWith(["20", "30"], ["1", "11", "21"]);
  purge(few);
  expect(left(few)).toEqual(["snapshot.20", "snapshot.30", "log.11", "log.21"]);
});

test("purge: an incomplete snapshot does not count towards the retained number", () => {
  const disk = diskWith(["10", "20", "30", "40"], []);
  disk.write("data/version-2/snapshot.35", Uint8Array.of(1, 2, 3));
  disk.write("data/version-2/snapshot.36", VALID.slice(0, 11));
  purge(disk);
  expect(left(disk)).toEqual(["snapshot.20", "snapshot.30", "snapshot.35", "snapshot.36", "snapshot.40"]);
});

test("purge: compressed snapshots are validated by their first bytes, and unrelated files are kept", () => {
  const disk = diskWith(["10", "20"], []);
  disk.write("data/version-2/snapshot.30.gz", Uint8Array.of(0x1f, 0x8b, 8));
  disk.write("data/version-2/snapshot.40.snappy", Uint8Array.of(0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0, 0));
  disk.write("data/version-2/acceptedEpoch", Uint8Array.of(0x31));
  disk.write("log/version-2/logger.1", Uint8Array.of(0x31));
  purge(disk);
  expect(left(disk)).toEqual(["acceptedEpoch", "snapshot.20", "snapshot.30.gz", "snapshot.40.snappy", "logger.1"]);
});

test("purge: without any snapshot, no file is removed", () => {
  const disk = diskWith([], ["1", "5"]);
  expect(purge(disk)).toBe(0);
});

/** Six snapshots after snapshot.0, and an epoch in each log. */
function longHistory(config = configWith()): { files: Map<string, Uint8Array>; zxids: number[] } {
  const writer = new HistoryWriter(config);
  for (let i = 0; i < 6; i++) {
    writer.nextEpoch();
    writer.writeMany(2);
    writer.snapshot();
  }
  writer.writeMany(2);
  return { files: new Map(writer.files()), zxids: writer.zxids };
}
const named = (files: Files, kind: string): string[] => [...files.keys()].filter((name) => name.includes(`/${kind}.`));

test("purge: at startup it runs before any write, so that it can free a full disk", () => {
  const { files, zxids } = longHistory();
  const disk = diskOf({}, files);
  // A torn tail, of which a start keeps a copy.
  const newest = named(files, "log").at(-1)!;
  disk.write(newest, files.get(newest)!.fill(0, 16, 40));
  disk.withoutMarks();
  disk.capacity = disk.names().reduce((sum, name) => sum + disk.read(name).length, 0);
  const description = { ...AUTOPURGE.description, lostPower: () => true };
  const before = disk.names();
  expect(recover(disk, configWith({ description }))).toEqual({ fatal: expect.stringContaining("cannot be copied") });
  expect(disk.names()).toEqual(before);
  expect(zxidsIn(recovered(disk, { ...AUTOPURGE, description }).tree)).toEqual(zxids.slice(0, -2));
  expect(disk.names().filter((name) => name.includes("/snapshot.")).length).toBe(3);
});

test.each(["none", "gz", "snappy"] as const)(
  "purge: the files that recovery needs are kept if the newest snapshots only look complete (%s)",
  (snapshotCompression) => {
    const { files, zxids } = longHistory(configWith({ snapshotCompression }));
    const snapshots = named(files, "snapshot");
    for (const name of snapshots.slice(-4)) files.get(name)![100]! ^= 1;
    for (const run of [
      (disk: SimStorage) => recovered(disk, AUTOPURGE),
      (disk: SimStorage) => runJob(disk, (io) => purgeJob(io, 3)),
    ]) {
      const disk = new SimStorage(files);
      run(disk);
      expect(named(disk.files(), "snapshot")).toEqual(snapshots.slice(-5));
      expect(zxidsIn(recovered(disk).tree)).toEqual(zxids);
    }
  },
);

test("purge: nothing is removed while the history is damaged or a repair is pending", () => {
  const damaged = longHistory().files;
  damaged.get(named(damaged, "log").at(-1)!)![50]! ^= 1;
  const noted = longHistory().files.set(REWRITE_NOTE, new TextEncoder().encode(REPAIR_REQUESTED));
  for (const files of [damaged, noted]) {
    const disk = new SimStorage(files);
    expect(recover(disk, AUTOPURGE)).toHaveProperty("fatal");
    expect(disk.files().size).toBe(files.size);
  }
  expect(runJob(new SimStorage(noted), (io) => purgeJob(io, 3))).toEqual({
    removed: [],
    failure: expect.stringContaining("repair"),
  });
});

test("purge: a power loss at any operation leaves no gap between logs or after a snapshot", () => {
  const { files } = longHistory();
  const logs = named(files, "log");
  for (let operations = 0, isDone = false; !isDone; operations++) {
    for (let seed = 0; seed < 12; seed++) {
      const disk = new SimStorage(files, seed);
      isDone = runJob(disk, (io) => purgeJob(io, 3), operations) !== "unfinished";
      disk.crash("mixed", seed);
      const kept = named(disk.files(), "log");
      expect(kept).toEqual(logs.slice(-kept.length));
      if (kept.length < logs.length) expect(named(disk.files(), "snapshot").length).toBe(3);
    }
  }
});

function withKept(sets: Record<string, number>): MemoryDisk {
  const disk = diskWith(["10"], []);
  for (const [prefix, bytes] of Object.entries(sets)) {
    disk.write(`data/version-2/${prefix}-snapshot.1`, new Uint8Array(bytes / 2));
    disk.write(`log/version-2/${prefix}-log.1`, new Uint8Array(bytes / 2));
  }
  disk.write("data/set-aside.1/version-2/snapshot.1", new Uint8Array(10_000));
  return disk;
}

test.each([
  [0, []],
  [150, ["damaged-8", "truncated-7", "truncated-1"]],
  [-1, ["damaged-9", "damaged-8", "damaged-5", "truncated-7", "truncated-1"]],
])("purge: with a limit of %i, the newest kept files stay that fit", (limit, stay) => {
  const sizes = { "damaged-9": 9000, "damaged-8": 100, "damaged-5": 100, "damaged-3": 9000, "replaced-2": 9000 };
  const disk = withKept({ ...sizes, "truncated-7": 10, "truncated-2": 9000, "truncated-1": 10 });
  runJob(disk, (io) => purgeJob(io, 3, { keptSizeLimit: limit }));
  const expected = stay.flatMap((prefix) => [`${prefix}-snapshot.1`, `${prefix}-log.1`]);
  expect(left(disk).sort()).toEqual([...expected, "snapshot.10", "snapshot.1"].sort());
});

test("purge: kept files stay if no limit is known, or while a repair is pending", () => {
  const disk = withKept({ "damaged-9": 9000, "damaged-8": 9000 });
  expect(purge(disk)).toBe(0);
  disk.write(REWRITE_NOTE, Buffer.from(REPAIR_REQUESTED));
  expect(runJob(disk, (io) => purgeJob(io, 3, { keptSizeLimit: 0 }))).toMatchObject({ removed: [] });
});

test("kept files get a later time than all others, also if the clock has gone back", () => {
  expect(runJob(withKept({ "damaged-9999999999999": 2 }), timeForKept)).toBe(10_000_000_000_000);
  expect(runJob(withKept({ "damaged-5": 2 }), timeForKept)).toBeGreaterThan(1_700_000_000_000);
});

test("purge: nothing is removed without an intact snapshot, and the checksum of a large one is verified", () => {
  const history = new HistoryWriter();
  history.write(1_000_000);
  history.write(1_000_000);
  history.snapshot();
  const large = history.files().get("data/version-2/snapshot.2")!;
  const purgeWith = (bytes: Uint8Array, more = { "log.1": "", "log.2": "" } as object) =>
    runJob(diskOf({ "snapshot.2": bytes, ...more }), (io) => purgeJob(io, 3));
  expect(purgeWith(large)).toEqual({ removed: ["log/version-2/log.1"] });
  expect(purgeWith(large.with(1_500_000, large[1_500_000]! ^ 1))).toMatchObject({ failure: "no snapshot is intact" });
  const damaged = VALID.with(-13, 1);
  expect(purgeWith(damaged)).toEqual({ removed: [], failure: "no snapshot is intact" });
  expect(purgeWith(damaged, {})).toEqual({ removed: [] });
});

test("purge: once it is abandoned, it starts no removal and reports no failure", () => {
  const { files } = longHistory();
  for (let operations = 0, isDone = false; !isDone; operations++) {
    const [disk, runner, results] = [diskOf({ "damaged-1-snapshot.1": "x" }, files), new DiskRunner(), [] as unknown[]];
    let isAbandoned = false;
    const job = (io: DiskIo) => purgeJob(io, 3, { keptSizeLimit: 0, isAbandoned: () => isAbandoned });
    disk.event((cx) => runner.run(cx, job, (_, result) => results.push(result)));
    for (let i = 0; i < operations; i++) disk.completeOne(runner);
    [isDone, isAbandoned, disk.trace.length] = [results.length > 0, true, 0];
    disk.settle(runner);
    expect(disk.trace.join()).not.toContain("remove");
    expect(results).toEqual([{ removed: expect.any(Array) }]);
  }
});

test("purge: by default, older kept files may be as large as the history that the purge leaves", () => {
  const kept = { "damaged-2-snapshot.1": "x", "damaged-1-snapshot.1": new Uint8Array(3.5 * VALID.length) };
  const snapshots = Object.fromEntries([1, 2, 3, 4].map((zxid) => [`snapshot.${zxid}`, VALID]));
  const disk = failing(filesOf({ ...kept, ...snapshots }), "syncDirectory", "log/", "missing");
  expect(runJob(disk, (io) => purgeJob(io, 3, { keptSizeLimit: -1 }))).toEqual({
    removed: ["data/version-2/snapshot.1", "data/version-2/damaged-1-snapshot.1"],
  });
});

test("kept files are listed once, under the name that wrote them, if dataDir and dataLogDir are the same", () => {
  const both = ["damaged-1-log.1", "damaged-1-snapshot.1"].map((name) => ({ name, size: 1 }));
  const filesIn = (data: typeof both, log: typeof both) => keptSets(data, log)[0]!.files.map(directoryOf);
  expect(filesIn(both, both)).toEqual([LOG_DIRECTORY, SNAPSHOT_DIRECTORY]);
  expect(filesIn(both, [])).toEqual([SNAPSHOT_DIRECTORY, SNAPSHOT_DIRECTORY]);
  expect(filesIn([], both)).toEqual([LOG_DIRECTORY, LOG_DIRECTORY]);
});
