/** Files in the wrong places, on a simulated disk. Whatever a refusal advises is carried out word for word. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import type { ServerConfig } from "../../../core/config.ts";
import type { Files } from "../../support/sim-storage.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, recover, recovered, zxidsIn } from "../../support/storage-history.ts";
import { diskOf, failing, filesOf, nineTxns } from "./disks.ts";

const CONFIG = configWith({
  description: { ...configWith().description, dataDir: "data", dataLogDir: "log", hasTwoDirectories: () => true },
});
const PLACES = ["data", "log", "data/version-2", "log/version-2"];

const ALL = [1, 2, 3, 4, 5, 6, 7, 8, 9];
const BACKUP = nineTxns().get("data/version-2/snapshot.3")!;
const baseOf = (name: string): string => name.slice(name.lastIndexOf("/"));
const without = (files: Files, part: string) => new Map([...files].filter(([name]) => !name.includes(part)));

/** The txns that the server ends up with, or the refusal that advises no command. */
function startAsAdvised(files: Files, config: ServerConfig = CONFIG): number[] | string {
  const disk = new SimStorage(files);
  const result = recover(disk, config);
  if (!("fatal" in result)) return zxidsIn(result.tree);
  expect([...disk.files().keys()]).toEqual([...files.keys()].toSorted());
  const moves = [...result.fatal.matchAll(/mv -n (.*?) (\S+) &&/g)];
  if (moves.length === 0) return result.fatal;
  const moved = new Map(files);
  for (const [, sources, target] of moves) {
    for (const source of sources!.split(" ")) {
      expect(moved.has(target + baseOf(source))).toBe(false);
      moved.set(target + baseOf(source), moved.get(source)!).delete(source);
    }
  }
  return startAsAdvised(moved, config);
}

test("misplaced files: wherever logs and snapshots are, the server loads the whole history or refuses to start", async () => {
  const files = [...nineTxns()];
  const places = fc.array(fc.constantFrom(...PLACES), { minLength: files.length, maxLength: files.length });
  await fc.assert(
    fc.property(places, fc.option(fc.constantFrom("data", "log")), (chosen, backup) => {
      const spread = new Map(files.map(([name, bytes], i) => [chosen[i] + baseOf(name), bytes]));
      if (backup !== null) spread.set(`${backup}/snapshot.20260105`, BACKUP);
      const result = startAsAdvised(spread);
      if (typeof result !== "string") expect(result).toEqual(ALL);
    }),
    { numRuns: 60 },
  );
});

test.each(PLACES.flatMap((logs) => PLACES.map((snapshots) => [logs, snapshots])))(
  "misplaced files: with the logs in %s and the snapshots in %s, following the advice restores all data",
  (logs, snapshots) => {
    const files = [...nineTxns()].map(
      ([name, bytes]) => [(name.includes("/log.") ? logs : snapshots) + baseOf(name), bytes] as const,
    );
    expect(startAsAdvised(new Map(files))).toEqual(ALL);
  },
);

test.each([
  ["a dated backup", "data/snapshot.20260105", BACKUP],
  ["a file that is no snapshot", "log/snapshot.ff", Uint8Array.of(1)],
  ["a copy of a log", "data/log.7", nineTxns().get("log/version-2/log.7")!],
  ["a dated copy of a log", "log/log.20260105", nineTxns().get("log/version-2/log.4")!],
  ["a log of another history", "log/log.a", laterForeignLog()],
])("misplaced files: %s next to a valid history causes a warning", (_what, name, bytes) => {
  const disk = diskOf({ [name]: bytes }, nineTxns());
  expect(zxidsIn(recovered(disk, CONFIG).tree)).toEqual(ALL);
  expect(disk.said).toContainEqual(expect.stringContaining(`holds ${baseOf(name).slice(1)} in`));
});

function laterForeignLog(): Uint8Array {
  const writer = new HistoryWriter();
  for (let i = 0; i < 9; i++) writer.write(5);
  writer.roll();
  writer.write();
  return writer.files().get("log/version-2/log.a")!;
}

test("misplaced files: the error does not suggest a backup copy for lost snapshots, or to an empty member", () => {
  const lost = without(nineTxns(), "snapshot").set("data/snapshot.20260105", BACKUP);
  expect(startAsAdvised(lost)).toContain("put the snapshots back");
  const member = { ...CONFIG, ensemble: DEFAULT_ENSEMBLE_CONFIG };
  expect(startAsAdvised(new Map([["data/snapshot.3", BACKUP]]), member)).toContain("a copy, another history");
});

test("misplaced files: the file named initialize allows an empty start next to a backup directory", () => {
  const files = new Map([["data/snapshot.3", BACKUP]]);
  expect(startAsAdvised(files)).toEqual([1, 2, 3]);
  expect(startAsAdvised(files.set("data/initialize", new Uint8Array(0)))).toEqual([]);
});

const [LOG_1, LOG_4] = ["log/version-2/log.1", "log/version-2/log.4"].map((name) => nineTxns().get(name)!);
const FIRST = nineTxns().get("data/version-2/snapshot.0")!;
const SEED = { "data/snapshot.3": BACKUP };
const EPOCH = { "data/currentEpoch": "0" };

test.each([
  ["/zk/version-2", SEED, /^dataDir: holds snapshot.3 in \/zk\/version-2, .*; write dataDir=\/zk$/],
  ["/zk/version-2", { ...SEED, "log.4": LOG_4 }, /; move them all/],
  ["/zk/version-2", { ...SEED, "log/log.4": LOG_4 }, /^dataLogDir: holds log.4 in \/logs, .*; move them all/],
  ["C:\\zk", SEED, /; move them all, and replace no file: \S+ into the directory \S+$/],
  ["/zk", { ...SEED, ...EPOCH, "data/log.4": LOG_4 }, /mv -n \/zk\/log.4 .*mv -n \/zk\/currentEpoch \/zk\/snapshot.3 /],
  ["/zk", { ...SEED, ...EPOCH, currentEpoch: "0" }, /mv -n \/zk\/snapshot.3 /],
  ["/zk", { ...SEED, "data/log.1": LOG_1, "data/log.4": LOG_4 }, /holds log.1 and 1 more/],
  ["/zk/version-2", { "data/log.4": LOG_4, "log/snapshot.3": BACKUP }, /; move them all/],
  ["/zk", { "log/version-2/snapshot.3": BACKUP }, /; move them all/],
  ["/zk", { "data/snapshot.0": FIRST }, /; move them all/],
  ["/zk", { "snapshot.0": FIRST, "log.4": LOG_4, "data/log.1": LOG_1 }, /; move them all/],
  ["/zk", { "snapshot.3": BACKUP, "log/version-2/snapshot.3": BACKUP }, /a copy, another history/],
  ["/zk", { "data/log.4": LOG_4, "log/log.4": LOG_4 }, /^dataDir: holds log.4 [^;]*a copy/],
  ["/zk", { "data/snapshot.0": "cut short" }, /a copy, another history, or damaged/],
  ["/zk", { "data/log.4": LOG_4 }, /a copy, another history, or damaged/],
  ["/zk", { "snapshot.3": BACKUP, "data/version-2/log.1": "no log" }, /a copy, another history, or damaged/],
  ["/zk", { "snapshot.3": BACKUP, "data/version-2/log.1": LOG_1!.subarray(0, 200) }, /; move them all/],
  ["/zk", { "snapshot.3": BACKUP, "log.4": LOG_4, "data/version-2/log.1": LOG_1 }, /a copy, another history/],
  ["/zk", { "snapshot.3": BACKUP, "log.4": LOG_4, "data/version-2/log.4": LOG_4 }, /a copy, another history/],
  ["/zk", { "data/snapshot.100000000": BACKUP, "log.1": LOG_1 }, /; move them all/],
])(
  "misplaced files: with dataDir=%s, the refusal has advice that fits the files (case %#)",
  (dataDir, files, advice) => {
    const description = { ...CONFIG.description, dataDir, dataLogDir: "/logs" };
    expect(recover(diskOf(files), { ...CONFIG, description })).toEqual({ fatal: expect.stringMatching(advice) });
  },
);

test("misplaced files: a member takes a snapshot with its epoch file, and snapshot.trust.empty takes logs alone", () => {
  const member = { ...CONFIG, ensemble: DEFAULT_ENSEMBLE_CONFIG };
  expect(startAsAdvised(filesOf({ ...SEED, ...EPOCH }), member)).toEqual([1, 2, 3]);
  for (const files of [
    { "data/log.1": LOG_1 },
    { "log.1": LOG_1!.subarray(0, 200), "data/snapshot.100000000": BACKUP },
  ])
    expect(startAsAdvised(filesOf(files), { ...CONFIG, snapshotTrustEmpty: true })).toEqual([1, 2, 3]);
});

test("misplaced files: a text file named log.1 does not stop a first start, unless it cannot be read", () => {
  const files = filesOf({ "data/log.1": "rotated lines" });
  expect(startAsAdvised(files)).toEqual([]);
  expect(recover(failing(files, "readAt", "log.1"), CONFIG)).toEqual({ fatal: expect.stringContaining("holds log.1") });
});

test("misplaced files: no move is advised while the server's own files cannot be read", () => {
  const disk = failing(filesOf({ "snapshot.3": BACKUP, "data/version-2/log.4": LOG_4 }), "readAt", "snapshot.3");
  expect(recover(disk, CONFIG)).toEqual({ fatal: expect.stringMatching(/could not be read: check the disk$/) });
});
