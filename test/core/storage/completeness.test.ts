/** Losses that no digest shows, and the directories of other servers, which must still open. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { logFileName } from "../../../core/storage/disk/files.ts";
import { Lineage } from "../../../core/storage/member/lineage-file.ts";
import { recover as recoveryJob } from "../../../core/storage/startup/recovery.ts";
import { salvage } from "../../../core/storage/startup/salvage.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import { encodeLog, TxnLog } from "../../../core/storage/log/txn-log.ts";
import { writeTxnEntry } from "../../support/codecs.ts";
import { runJob, writeSnapshot } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, newTree, recover, recovered } from "../../support/storage-history.ts";
import { diskOf } from "./disks.ts";

const MISSING = { fatal: expect.stringMatching(/transactions are missing|this server had a history/) };
const CONFIG = configWith();

/** The digest is `right`, `wrong`, `absent`, or of a `future` version. */
function sessionTxn(zxid, kind = "right") {
  const { high, low } = newTree().treeDigest;
  const txn = { type: OpCode.createSession, timeOut: 1000 };
  const header = { clientId: BigInt(zxid), cxid: 0, zxid, time: 1, type: txn.type };
  const w = new Writer();
  const digest = { version: kind === "future" ? 3 : 2, high: kind === "wrong" ? high + 1 : high, low };
  writeTxnEntry(w, { header, txn, digest: kind === "absent" ? undefined : digest });
  return w.take();
}

/** Each step runs one program on the directory of a standalone server, and returns the last zxid. */
const STEPS = {
  vivarium(disk, last) {
    expect(recover(disk)).toMatchObject({ lastZxid: last });
    const log = new TxnLog(CONFIG, last);
    for (const zxid of [last + 1, last + 2, last + 3]) {
      disk.event((cx) => [log.append(cx, zxid, sessionTxn(zxid)), log.sync(cx)]);
      disk.settle(log);
      log.roll();
    }
    return last + 3;
  },
  restart: (disk) => recovered(disk).lastZxid,
  "an earlier release"(disk, last) {
    disk.withoutMarks().write(logFileName(last + 1), encodeLog([sessionTxn(last + 1)]));
    for (const name of [`reached.${last.toString(16)}`, `newestLog.${(last + 1).toString(16)}`])
      disk.write(`data/version-2/${name}`, new Uint8Array(0));
    return last + 1;
  },
  "Apache, which skips a zxid"(disk, last) {
    disk.write(logFileName(last + 2), encodeLog([sessionTxn(last + 2)]));
    return last + 2;
  },
  snapshot(disk, last) {
    const tree = Object.assign(newTree(), { lastProcessedZxid: last });
    writeSnapshot(disk, new SnapshotWriter(tree, [], last, CONFIG));
    return last;
  },
};

function after(steps) {
  const disk = diskOf();
  return { disk, last: ["vivarium", ...steps].reduce((last, step) => STEPS[step](disk, last), 0) };
}
const stepsOf = (names) => fc.array(fc.constantFrom(...names), { maxLength: 6 });
function removeLaterSnapshots(disk) {
  for (const name of disk.names()) if (/snapshot\.[^0]/.test(name)) disk.delete(name);
}

test("a standalone server notices the loss of any log that it replays, even one with only sessions", async () => {
  await fc.assert(
    fc.property(stepsOf(["vivarium", "restart", "snapshot"]), fc.nat(), (steps, nth) => {
      const { disk, last } = after(steps);
      removeLaterSnapshots(disk);
      disk.delete(logFileName(1 + (nth % last)));
      expect(recover(disk)).toEqual(MISSING);
      expect(disk.names().filter((name) => /newestLog|reached/.test(name)).length).toBeLessThanOrEqual(3);
    }),
  );
});

test("a standalone server opens what Apache and earlier releases have written in any order, also from an older snapshot", async () => {
  await fc.assert(
    fc.property(stepsOf(Object.keys(STEPS)), (steps) => {
      const { disk, last } = after([...steps, "restart"]);
      expect(recover(disk)).toMatchObject({ lastZxid: last });
      removeLaterSnapshots(disk);
      expect(recover(disk)).toMatchObject({ lastZxid: last });
    }),
  );
});

test("after one start, a standalone server also notices the loss of an earlier release's log", () => {
  const { disk } = after(["an earlier release", "an earlier release", "restart"]);
  disk.delete(logFileName(2));
  expect(recover(disk)).toEqual(MISSING);
});

test.each([
  ["\n", MISSING],
  ["1 2 3\n", { lastZxid: packZxid(2, 3) }],
])(
  "in a member's directory, marks show a gap only if a standalone server has emptied the joined voters: %j",
  (joinedMembers, outcome) => {
    const disk = diskOf({ currentEpoch: "2", joinedMembers, "reached.200000001": "", "newestLog.200000003": "" });
    STEPS["Apache, which skips a zxid"](disk, STEPS.snapshot(disk, packZxid(2, 1)));
    expect(recover(disk)).toMatchObject(outcome);
  },
);

/** Each word is a log with one txn and that kind of digest, or a log that is `lost`. Marks enclose them all. */
function withLogs(words) {
  const kinds = words.split(" ");
  const disk = diskOf({ "newestLog.1": "", [`newestLog.${kinds.length}`]: "" });
  STEPS.snapshot(disk, 0);
  for (const [i, kind] of kinds.entries())
    if (kind !== "lost") disk.write(logFileName(i + 1), encodeLog([sessionTxn(i + 1, kind)]));
  return disk;
}
const repair = (disk, config, operations) =>
  runJob(disk, (io) => salvage(io, () => recoveryJob(io, config), 1), operations);

test.each([
  ["right lost right right", {}, 4, [2]],
  ["lost right", {}, 2, [1]],
  ["right lost absent right absent", {}, 5, [2]],
  ["right lost right lost right", {}, 5, [2, 4]],
  ["right lost right lost", {}, 3, [2]],
  ["right lost right lost wrong", {}, 3, [2]],
  ["right lost right lost absent", {}, 3, [2]],
  ["right lost wrong right", {}, 1, []],
  ["right lost right wrong", {}, 1, []],
  ["wrong lost right", {}, 1, []],
  ["right lost absent", {}, 1, []],
  ["right lost future", {}, 1, []],
  ["right lost right", { digestEnabled: false }, 1, []],
  ["right lost right", { ensemble: DEFAULT_ENSEMBLE_CONFIG }, 1, []],
])(
  "a repair keeps the txns behind a single server's gap only if the digests match: %s (%#)",
  (words, settings, lastZxid, missing) => {
    const disk = withLogs(words);
    const config = configWith(settings);
    expect(recover(disk, config)).toEqual(MISSING);
    const { gaps } = repair(disk, config).recovered;
    expect(recover(disk, config)).toMatchObject({ lastZxid });
    expect(gaps).toEqual(missing.map((zxid) => ({ from: zxid, to: zxid })));
  },
);

test("the repair of a gap can be repeated after a power loss at any step, and a later loss is still noticed", () => {
  const damaged = withLogs("right lost right right right");
  const files = new Map(damaged.names().map((name) => [name, damaged.read(name)]));
  for (let operations = 0, isDone = false; !isDone; operations++) {
    const disk = new SimStorage(files, operations);
    isDone = repair(disk, CONFIG, operations) !== "unfinished";
    disk.crash("mixed", operations);
    expect(repair(disk, CONFIG).recovered.lastZxid).toBe(5);
    const left = new Map([...disk.files()].filter(([name]) => name !== logFileName(4)));
    expect(recover(new SimStorage(left))).toEqual(MISSING);
  }
});

const FIRST = packZxid(3, 1);
test.each([
  ["ZooKeeper 3.4's directory without a txn", {}, { lastZxid: 0 }],
  ["ZooKeeper 3.4's logs, whose first epochs had no txn", { first: FIRST }, { lastZxid: FIRST }],
  ["logs that the lineage shows to be the first", { first: FIRST, before: 0 }, { lastZxid: FIRST }],
  ["logs that begin inside an epoch", { first: FIRST + 1 }, MISSING],
  ["logs after a marked snapshot", { first: FIRST, files: { "reached.200000000": "" } }, MISSING],
  ["logs after txns that the lineage shows", { first: FIRST, before: packZxid(1, 5) }, MISSING],
  ["only a mark", { files: { "reached.100000004": "" } }, MISSING],
  ["only a lineage", { before: 0 }, MISSING],
])(
  "with snapshot.trust.empty, no digests and no snapshot, a member judges %s",
  (_, { first, before, files }, outcome) => {
    const disk = diskOf({ currentEpoch: "3", ...files });
    if (first !== undefined) disk.write(logFileName(first), encodeLog([sessionTxn(first)]));
    if (before !== undefined) {
      const lineage = new Lineage();
      lineage.begin(before, packZxid(3, 0), new Prng(1));
      runJob(disk, (io) => lineage.write(io));
    }
    const config = configWith({ snapshotTrustEmpty: true, digestEnabled: false, ensemble: DEFAULT_ENSEMBLE_CONFIG });
    expect(recover(disk, config)).toMatchObject(outcome);
  },
);
