import { expect, test } from "vitest";
import { packZxid } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { DamageError } from "../../../core/storage/disk/damage.ts";
import { REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import { finishRewrite } from "../../../core/storage/rewrite/history-rewrite.ts";
import { TxnLog } from "../../../core/storage/log/txn-log.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import type { Files } from "../../support/sim-storage.ts";
import { HistoryWriter, configWith, recover, recovered, zxidsIn } from "../../support/storage-history.ts";
import { failing, filesOf } from "./disks.ts";
import {
  SURVIVALS,
  truncate,
  failureOf,
  upTo,
  threeEpochs,
  ZXIDS,
  FILES,
  EARLY,
  beforeSnap,
  keptTxns,
} from "./truncation-setup.ts";

/** Everything that a start reads, and that a later txn would show in. */
function namesAfter(files: Files, zxid: number): string[] {
  const names = [...files.keys()].filter((name) => !name.includes("/truncated-"));
  return names.filter((name) => Number.parseInt(name.split(".")[1] ?? "0", 16) > zxid);
}

const NOTED = filesOf({ rewriting: `truncate ${EARLY.toString(16)}` }, FILES);

test("truncation: everything after the zxid leaves tree, log and snapshots for kept files, and the rest stays", () => {
  for (const zxid of ZXIDS) {
    const storage = new SimStorage(FILES);
    expect(truncate(storage, zxid)).toBe("done");
    storage.crash("nothing", 1);
    expect(namesAfter(storage.files(), zxid)).toEqual([]);
    expect(keptTxns(storage.files())).toEqual(ZXIDS.filter((one) => one > zxid));
    const { tree, lastZxid, committed } = recovered(storage);
    expect(lastZxid).toBe(zxid);
    expect(zxidsIn(tree)).toEqual(upTo(ZXIDS, zxid));
    expect(committed.every((txn) => txn.zxid <= zxid)).toBe(true);
  }
});

test("truncation: txns logged afterwards are recovered (ZOOKEEPER-1489)", () => {
  const history = threeEpochs();
  const target = history.zxids[7]!;
  const storage = new SimStorage(history.files());
  truncate(storage, target);
  const { tree } = recovered(storage);
  const log = new TxnLog(configWith(), target);
  const next = packZxid(9, 1);
  // With the digest of the tree that remains.
  const payload = Object.assign(history, { tree: recovered(storage).tree }).payload(next);
  storage.event((cx) => {
    log.append(cx, next, payload);
    log.sync(cx);
  });
  storage.settle(log);
  storage.crash("nothing", 1);
  expect(zxidsIn(recovered(storage).tree)).toEqual([...zxidsIn(tree), next]);
});

test("truncation: a second crash while completing an interrupted truncation is safe too", () => {
  for (let operations = 1; operations < 80; operations++) {
    const storage = new SimStorage(NOTED);
    const result = runJob(storage, (io) => finishRewrite(io, configWith()), operations);
    storage.crash(SURVIVALS[operations % SURVIVALS.length], operations);
    expect(zxidsIn(recovered(storage).tree)).toEqual(upTo(ZXIDS, EARLY));
    if (result === undefined) return;
  }
  throw new Error("it never ended");
});

test("truncation: a fuzzy snapshot with later changes is removed, although its name has an earlier zxid", () => {
  const history = new HistoryWriter();
  history.writeMany(4);
  history.snapshot();
  history.writeMany(4);
  history.snapshot(() => history.writeMany(3));
  const storage = new SimStorage(history.files());
  expect([...storage.files().keys()]).toContain("data/version-2/snapshot.8");
  expect(truncate(storage, 9)).toBe("done");
  expect([...storage.files().keys()]).not.toContain("data/version-2/snapshot.8");
  expect(zxidsIn(recovered(storage).tree)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
});

test("truncation: truncating to the unlogged first zxid of an epoch keeps the txns before it (ZOOKEEPER-2832)", () => {
  const storage = new SimStorage(FILES);
  expect(truncate(storage, packZxid(2, 0))).toBe("done");
  expect(recovered(storage).lastZxid).toBe(packZxid(1, 10));
});

test("truncation: a fuzzy snapshot whose last included zxid is unknown is not used to rebuild the tree", () => {
  const history = new HistoryWriter(configWith({ digestEnabled: false }));
  history.writeMany(3);
  const storage = new SimStorage(history.files());
  expect(failureOf(truncate(storage, 2))).toMatch(/untouched: .*there is no snapshot from before 0x2/);
});

test("truncation: a snapshot that extends past the zxid is kept if it is the only copy of an epoch's end", () => {
  const history = new HistoryWriter();
  history.nextEpoch();
  history.writeMany(3);
  history.roll();
  history.writeMany(2);
  history.nextEpoch();
  history.snapshot(() => history.writeMany(3));
  const complete = history.files();
  expect(truncate(new SimStorage(complete), packZxid(2, 2))).toBe("done");
  // These txns came in a SNAP, and a crash kept the older files from being removed.
  const files: Files = new Map([...complete].filter(([name]) => name !== "log/version-2/log.100000004"));
  const storage = new SimStorage(files);
  expect(failureOf(truncate(storage, packZxid(2, 2)))).toMatch(
    /^untouched: .*may lack txns of the snapshot at 0x100000005/,
  );
  expect(storage.files()).toEqual(new SimStorage(files).files());
  // An earlier release noted such a TRUNC. Only damage makes a member ask for a repair.
  const noted = new SimStorage(new Map([...files, [REWRITE_NOTE, Buffer.from("truncate 200000002")]]));
  const before = noted.files();
  expect(runJob(noted, (io) => finishRewrite(io, configWith()))).toBeInstanceOf(DamageError);
  expect(noted.files()).toEqual(before);
});

test.each(SURVIVALS)("truncation: after a power loss at any step, each txn is in the history or kept (%s)", (power) => {
  const outcomes = new Set<number>();
  for (let operations = 0, result: unknown = "unfinished"; result !== "done"; operations++) {
    const storage = new SimStorage(FILES);
    result = truncate(storage, EARLY, operations);
    storage.crash(power, operations);
    const left = zxidsIn(recovered(storage).tree);
    outcomes.add(left.length);
    expect([...new Set([...left, ...keptTxns(storage.files())])], `${operations}`).toEqual(ZXIDS);
  }
  expect([...outcomes]).toEqual([ZXIDS.length, 7]);
});

test("truncation: a kill, and a power loss during the next start, undo no part of it", () => {
  for (let operations = 0, result: unknown = "unfinished"; result !== "done"; operations++) {
    const killed = new SimStorage(FILES);
    result = truncate(killed, EARLY, operations);
    killed.crash(undefined, 1);
    if (!killed.files().has(REWRITE_NOTE)) continue;
    runJob(killed, (io) => finishRewrite(io, configWith()));
    killed.crash("nothing", 1);
    expect(recovered(killed).lastZxid, `${operations}`).toBe(EARLY);
    expect(new Set([...killed.files().keys()].flatMap((name) => /truncated-\d+/.exec(name) ?? [])).size).toBe(1);
  }
});

test("truncation: one that 0.2.0 noted keeps its tail too", () => {
  const storage = new SimStorage(NOTED);
  expect([zxidsIn(recovered(storage).tree), keptTxns(storage.files())]).toEqual([ZXIDS.slice(0, 7), ZXIDS.slice(7)]);
});

test("truncation: without room for the tail it is refused, and leaves no file", () => {
  const storage = new SimStorage(FILES);
  storage.fail({ verb: "sync", name: "truncated-", error: "full", times: 1 });
  expect(failureOf(truncate(storage, EARLY))).toMatch(/^untouched: the end of the log cannot be kept/);
  expect(storage.files()).toEqual(FILES);
});

test("truncation: a gap in the log before the zxid is detected", () => {
  const history = new HistoryWriter();
  history.writeMany(3);
  history.last = 7 as Zxid;
  history.writeMany(3);
  const storage = new SimStorage(history.files());
  expect(failureOf(truncate(storage, 9))).toMatch(/untouched: .*in the log 0x8 comes after 0x3/);
});

test("truncation: a disk error aborts it, and the next start completes it (ZOOKEEPER-3701)", () => {
  const names = ["snapshot.300000002", "log.300000003", "log.100000006"];
  for (const [i, verb] of (["rename", "rename", "truncate"] as const).entries()) {
    const storage = new SimStorage(FILES);
    storage.fail({ verb, name: names[i]!, error: "io", times: 1 });
    expect(failureOf(truncate(storage, EARLY))).toMatch(/^TOUCHED: /);
    storage.crash(undefined, 1);
    expect(zxidsIn(recovered(storage).tree)).toEqual(upTo(ZXIDS, EARLY));
  }
  const storage = new SimStorage(FILES);
  storage.fail({ verb: "sync", name: "rewriting", error: "full", times: 1 });
  expect(failureOf(truncate(storage, EARLY))).toMatch(/^untouched: /);
  expect(zxidsIn(recovered(storage).tree)).toEqual(ZXIDS);
});

test("truncation: unreadable bytes after the zxid are removed with the rest", () => {
  const history = new HistoryWriter();
  history.writeMany(6);
  const files = new Map(history.files());
  const log = files.get("log/version-2/log.1")!.slice();
  // The length of the last entry but one.
  const entry = (log.length - 16) / 6;
  log[16 + 4 * entry + 8]! ^= 0x40;
  files.set("log/version-2/log.1", log);
  const storage = new SimStorage(files);
  expect(truncate(storage, 4)).toBe("done");
  expect(storage.files().get("log/version-2/log.1")!.length).toBe(16 + 4 * entry);
  expect(zxidsIn(recovered(storage).tree)).toEqual([1, 2, 3, 4]);
});

test("truncation: the server does not start if an interrupted truncation's marker file is unusable", () => {
  const cases: readonly (readonly [note: string, why: RegExp])[] = [
    ["shuffle 5", /rewriting cannot be finished: it cannot be understood.*data repair/],
    ["keep 100000001", /100000001 is not there/],
    ["truncate zz", /it cannot be understood/],
    ["aside snapshot.0", /it cannot be understood/],
    ["keep snapshot.77", /cannot be finished: data\/version-2\/snapshot\.77 is not there/],
    ["truncate 200000009", /cannot be finished: the history cannot be truncated to 0x200000009/],
  ];
  for (const [note, why] of cases) {
    const storage = new SimStorage(filesOf({ rewriting: note }, FILES));
    expect(recover(storage)).toEqual({ fatal: expect.stringMatching(why) as string });
  }
  // A note that cannot be read may be intact, so no repair is advised.
  expect(recover(failing(filesOf({ rewriting: "" }, FILES), "readAt", "rewriting"))).toEqual({
    fatal: expect.stringMatching(/cannot be finished(?!.*repair)/),
  });
});

test("truncation: a snapshot and a log stand in for each other if cut short, and a read error is no damage", () => {
  const files = filesOf({ "snapshot.3": "cut short" }, beforeSnap());
  expect(truncate(new SimStorage(files), 4)).toBe("done");
  const shortLog = { "log.1": files.get("log/version-2/log.1")!.subarray(0, 200) };
  expect(truncate(new SimStorage(filesOf(shortLog, beforeSnap())), 3)).toBe("done");
  const disk = failing(filesOf({ rewriting: "truncate 4" }, beforeSnap()), "readAt", "snapshot.");
  expect(runJob(disk, (io) => finishRewrite(io, configWith()))).toMatchObject({ code: "io" });
});

test.each([0, 1])("truncation: a tail of megabytes is kept to its last byte, with %i damaged entries", (damaged) => {
  const history = new HistoryWriter(configWith({ preAllocSize: 2 ** 21 }));
  for (const size of [0, 0, 700_000, 700_000, 0]) history.write(size);
  const log = history.files().get("log/version-2/log.1")!;
  log[1000]! ^= damaged;
  const disk = new SimStorage(filesOf({ "log.1": log }, history.files()));
  expect(truncate(disk, 1)).toBe("done");
  const [, copy] = [...disk.files()].find(([name]) => name.includes("truncated-"))!;
  const end = damaged ? log.length : log.lastIndexOf(0x42) + 1;
  const head = disk.files().get("log/version-2/log.1")!;
  expect(Buffer.concat([head, copy.subarray(16)]).equals(log.subarray(0, end))).toBe(true);
});
