import { expect, test, vi } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { LINEAGE_FILE, REWRITE_NOTE, snapshotFileName, temporaryNameOf } from "../../../core/storage/disk/files.ts";
import { finishRewrite, replaceKeeping } from "../../../core/storage/rewrite/history-rewrite.ts";
import { parseLineage } from "../../../core/storage/member/lineage-file.ts";
import { HISTORY_SET_ASIDE, logSetAside } from "../../../core/storage/rewrite/set-aside.ts";
import { ascii } from "../../support/bytes.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith } from "../../support/storage-history.ts";
import { diskOf, filesOf } from "./disks.ts";

const SNAPSHOT = snapshotFileName(packZxid(2, 0), "none");
const NEXT = "data/version-2/nextIdentity";
const IDENTITY = { id: 0xbeef, beganEmpty: true, since: 0x1234 };
const OLD: readonly [string, Uint8Array][] = [
  ["data/version-2/snapshot.5", ascii("old")],
  [LINEAGE_FILE, ascii("version 1\nensemble 1 empty 1\nspan 100000000 0 7\n")],
  [temporaryNameOf(SNAPSHOT), ascii("new")],
];

function lineageOn(disk: SimStorage) {
  const bytes = disk.files().get(LINEAGE_FILE);
  return bytes && parseLineage(new TextDecoder().decode(bytes));
}

test.each([IDENTITY, undefined])("set aside: the leader's identity %j replaces the old lineage", (identity) => {
  const disk = new SimStorage(new Map(OLD));
  runJob(disk, (io) => replaceKeeping(io, configWith(), SNAPSHOT, "aside", false, identity));
  expect(lineageOn(disk)).toEqual(identity && { identity, spans: [] });
  expect(disk.files().has(NEXT)).toBe(false);
});

test.each([
  ["", "9\nensemble beef empty 1234\n", { identity: IDENTITY, spans: [] }],
  [" repair", "9\nensemble beef empty 1234\n", { identity: IDENTITY, spans: [] }],
  ["", "8\nensemble beef empty 1234\n", undefined],
  ["", undefined, undefined],
])("set aside: a start finishes a note that ends in %j with the identity in %j", (end, next, lineage) => {
  const files = new Map(OLD).set(REWRITE_NOTE, ascii(`aside snapshot.200000000 9${end}`));
  const disk = new SimStorage(next === undefined ? files : files.set(NEXT, ascii(next)));
  runJob(disk, (io) => finishRewrite(io, configWith()));
  expect(lineageOn(disk)).toEqual(lineage);
  expect([disk.files().has(SNAPSHOT), disk.files().has(REWRITE_NOTE)]).toEqual([true, end !== ""]);
});

test.each([
  ["aside", false, "data/set-aside.TIME/version-2/"],
  ["replaced", true, "data/version-2/truncated-TIME-"],
] as const)("a SNAP that keeps files (%s, repair: %s) is finished after a kill at any step", (how, isRepair, kept) => {
  for (let operations = 1, result: unknown = "unfinished"; result === "unfinished"; operations++) {
    const disk = new SimStorage(filesOf({ [SNAPSHOT]: "same zxid" }, new Map(OLD)));
    result = runJob(disk, (io) => replaceKeeping(io, configWith(), SNAPSHOT, how, isRepair, IDENTITY), operations);
    disk.crash(undefined, 1);
    if (disk.files().has(REWRITE_NOTE)) runJob(disk, (io) => finishRewrite(io, configWith()));
    else if (result !== undefined) continue;
    const texts = [...disk.files()].map(([name, bytes]) => [
      name.replace(/\d{13}/, "TIME"),
      String(Buffer.from(bytes)),
    ]);
    expect(Object.fromEntries(texts)).toEqual({
      [SNAPSHOT]: "new",
      "data/version-2/reached.200000000": "",
      [`${kept}snapshot.200000000`]: "same zxid",
      [`${kept}snapshot.5`]: "old",
      [LINEAGE_FILE]: expect.stringContaining(how === "aside" ? "ensemble beef" : "ensemble 1 "),
      [REWRITE_NOTE]: isRepair ? "repair requested" : undefined,
    });
  }
});

test("a SNAP that keeps files in version-2 warns of them", () => {
  const disk = diskOf({}, new Map(OLD));
  runJob(disk, (io) => replaceKeeping(io, configWith(), SNAPSHOT, "replaced", false));
  expect(disk.said).toEqual([expect.stringMatching(/^warn: kept transactions .* truncated-\d+-\*$/)]);
});

test("set aside: the log names the directories that hold files, and no other", () => {
  const log = vi.fn();
  const disk = new MemoryDisk({ ...NO_FACTS, log });
  disk.write("data/set-aside.7/version-2/snapshot.0", ascii("x"));
  disk.write("log/set-aside.9/version-2/log.1", ascii("x"));
  const description = { ...configWith().description, dataLogDir: "/logs" };
  const hasFilesOf = (time: number) => runJob(disk, (io) => logSetAside(io, description, time));
  expect([7, 8, 9].map(hasFilesOf)).toEqual([true, false, true]);
  expect(log.mock.calls).toEqual([
    ["warn", HISTORY_SET_ASIDE, { dataDir: "data/set-aside.7" }],
    ["warn", HISTORY_SET_ASIDE, { dataLogDir: "/logs/set-aside.9" }],
  ]);
  expect(HISTORY_SET_ASIDE).toContain("has the steps");
});
