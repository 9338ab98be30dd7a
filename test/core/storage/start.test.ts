/** What a start makes of a directory with unusual files. */
import { expect, test } from "vitest";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { displayName } from "../../../core/storage/disk/files.ts";
import { directorySizes } from "../../../core/storage/disk/listing.ts";
import { reload } from "../../../core/storage/startup/recovery.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { configWith, HistoryWriter, recover, recovered } from "../../support/storage-history.ts";
import { diskOf, failing, filesOf } from "./disks.ts";

const writer = new HistoryWriter();
writer.writeMany(100);
/** snapshot.0, log.1 and its mark. */
const HISTORY = writer.files();
const OWN = Object.fromEntries(HISTORY);
const MEMBER = { ensemble: DEFAULT_ENSEMBLE_CONFIG };
const BROKEN = "only its end is right\0\0\0\x01/";
const brokenSnapshots = Array.from({ length: 100 }, (_, i) => [`snapshot.${(i + 1).toString(16)}`, BROKEN]);
const INITIALIZE = { "data/initialize": "", "log/initialize": "" };

test.each([
  ["a standalone server ignores a truncated newer snapshot", {}, { ...OWN, "snapshot.ff": "x" }, 100],
  ["the logs replace a truncated snapshot", { digestEnabled: false }, { ...OWN, "snapshot.5": "x" }, 100],
  ["a member needs the txns of a truncated snapshot", MEMBER, { ...OWN, "snapshot.ff": "x" }, "nothing after 0x64"],
  ["initialize overrides a member's truncated snapshot", MEMBER, { ...INITIALIZE, "snapshot.4": "x" }, 0],
  ["a truncated snapshot.0 held nothing", {}, { "snapshot.0": "x" }, 0],
  ["a log needs the snapshot that it continues", {}, { ...OWN, "snapshot.0": "x" }, "snapshot.0 is cut short, and"],
  ["logs alone can be trusted", { snapshotTrustEmpty: true }, { ...OWN, "snapshot.0": undefined }, 100],
  ["at most 100 snapshots are tried", {}, { ...OWN, ...Object.fromEntries(brokenSnapshots) }, "no snapshot can be"],
  ["a member with an epoch has lost its data", MEMBER, { currentEpoch: "3" }, "this server had a history"],
  ["a member with the epoch 0 is new", MEMBER, { currentEpoch: "0" }, 0],
  ["a member of 3.4 wrote no first snapshot", { ...MEMBER, snapshotTrustEmpty: true }, { currentEpoch: "3" }, 0],
  ["a standalone server ignores epoch files", {}, { currentEpoch: "3" }, 0],
  ["a TRUNC to the first snapshot needs no log", {}, { ...OWN, "log.1": undefined, rewriting: "truncate 0" }, 0],
  ["a file too short for a snapshot is a truncated one", {}, { "snapshot.0": "\0\0\0\x01/" }, 0],
  ["logs that crashes left empty are skipped", {}, { ...OWN, "log.65": "", "log.66": "ZK", "log.67": "" }, 100],
  ["a restore that got no snapshot changes nothing", {}, { ...OWN, rewriting: "restore snapshot.ff" }, 100],
])("start: %s", (_, config, files, outcome) => {
  const expected = typeof outcome === "number" ? { lastZxid: outcome } : { fatal: expect.stringContaining(outcome) };
  expect(recover(diskOf(files), configWith(config))).toMatchObject(expected);
});

const description = { ...DEFAULT_SERVER_CONFIG.description, hasTwoDirectories: () => true };
const TWO_VOLUMES = { ...MEMBER, description };
const FIRST_SNAPSHOT = { "snapshot.0": OWN["data/version-2/snapshot.0"], currentEpoch: "1" };

test.each([
  ["TRUNC to the start of an epoch", { rewriting: "truncate 100000000 7", "newestLog.1": "" }],
  ["TRUNC that has removed the marks", { rewriting: "truncate 100000000 7" }],
  ["SNAP of another history", { rewriting: "aside snapshot.0 7", "newestLog.1": "" }],
])("start: without its log volume, a member leaves an interrupted %s as it is", (_, files) => {
  const disk = diskOf({ ...FIRST_SNAPSHOT, ...files });
  const before = disk.names();
  expect(recover(disk, configWith(TWO_VOLUMES))).toMatchObject({ fatal: expect.stringContaining("are mounted") });
  expect(disk.names()).toEqual(before);
});

test.each([
  ["misses them", { dbAutocreate: false }, {}, false],
  ["starts with default settings", {}, {}, true],
  ["starts with one volume", { dbAutocreate: false, description: DEFAULT_SERVER_CONFIG.description }, {}, true],
  ["starts if it was seeded", { dbAutocreate: false }, { currentEpoch: undefined }, true],
])("start: a member with Apache's dataDir and no logs %s", (_, config, files, starts) => {
  const result = recover(diskOf({ ...FIRST_SNAPSHOT, ...files }), configWith({ ...TWO_VOLUMES, ...config }));
  expect(result).toMatchObject(starts ? { lastZxid: 0 } : { fatal: expect.stringContaining("are mounted") });
});

test("start: an initialized member that has taken an epoch and logged nothing misses no log", () => {
  const config = configWith({ ...TWO_VOLUMES, dbAutocreate: false });
  const disk = diskOf({ "data/initialize": "" });
  recover(disk, config);
  disk.write("data/version-2/currentEpoch", Buffer.from("1"));
  expect(recover(disk, config)).toMatchObject({ lastZxid: 0 });
});

test("start: a member finishes a TRUNC that has already taken all its logs", () => {
  const kept = { "log/version-2/truncated-7-log.1": OWN["log/version-2/log.1"] };
  const disk = diskOf({ ...FIRST_SNAPSHOT, ...kept, rewriting: "truncate 100000000 7" });
  expect(recover(disk, configWith(TWO_VOLUMES))).toMatchObject({ lastZxid: 0 });
  expect(disk.text("rewriting")).toBeUndefined();
});

test("start: other files are kept without a warning, and an unfinished snapshot is not loaded", () => {
  const others = { "log-ff": "x", "log/version-2/old.ff": "x", "currentEpoch.tmp": "1" };
  const disk = diskOf({ ...others, "snapshot.ff.tmp": OWN["data/version-2/snapshot.0"] }, HISTORY);
  expect(recovered(disk).lastZxid).toBe(100);
  expect(disk.names()).toEqual(expect.arrayContaining([...filesOf(others).keys()]));
  expect(disk.said).toEqual([]);
});

test("start: if dataDir cannot be listed, only a server with a snapshot starts, as the others may miss their files", () => {
  for (const files of [HISTORY, filesOf({})]) {
    const disk = diskOf({}, files);
    const list = disk.list.bind(disk);
    disk.list = (op, directory) => (directory === "data" ? disk.readAt(op, "unlisted", 0, 1) : list(op, directory));
    disk.unreadable = "unlisted";
    expect("fatal" in recover(disk)).toBe(files !== HISTORY);
  }
});

test("marks: one that cannot be replaced at a start stays, and a reload marks only a synced log", () => {
  const full = failing(HISTORY, "sync", "reached", "full");
  recovered(full);
  expect(full.files().has("data/version-2/newestLog.1")).toBe(true);
  for (const forceSync of [true, false]) {
    const disk = diskOf({}, HISTORY);
    runJob(disk, (io) => reload(io, configWith({ forceSync })));
    expect(disk.files.has("data/version-2/reached.64")).toBe(forceSync);
  }
});

test("messages name a file by its path in dataDir or dataLogDir", () => {
  const description = { ...configWith().description, dataDir: "/d", dataLogDir: "/l" };
  expect(["data/a", "log/a", "conf/a"].map((file) => displayName(file, description))).toEqual([
    "/d/a",
    "/l/a",
    "conf/a",
  ]);
});

test("the size of a directory that cannot be listed is reported as 0", () => {
  expect(runJob(failing(filesOf({ "snapshot.0": "abc", "log.1": "x" }), "list", "log"), directorySizes)).toEqual([
    3, 0,
  ]);
});
