/** A start compares its history with the record of its last commit. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { withChecksum } from "../../../core/storage/disk/small-file.ts";
import { COMMIT_FILE } from "../../../core/storage/member/commit-record.ts";
import { formatSpans } from "../../../core/storage/member/lineage.ts";
import { resetHistory, truncateHistory } from "../../../core/storage/rewrite/history-rewrite.ts";
import { setHistoryAside } from "../../../core/storage/rewrite/repair-files.ts";
import { recover as recoveryJob } from "../../../core/storage/startup/recovery.ts";
import { salvage } from "../../../core/storage/startup/salvage.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { configWith, HistoryWriter, recover } from "../../support/storage-history.ts";
import { diskOf, entryOffsets, filesOf } from "./disks.ts";
import { MEMBER } from "./rewrites.ts";

const LOG = "log.100000001";
const SPAN = { from: z(1, 0), after: 0, id: 7 };
const lineage = (...spans) => withChecksum(`version 1\n${formatSpans(spans)}`);
const record = (counter) => withChecksum(`version 1\ncommitted ${z(1, counter).toString(16)} 7\n`);

/** A member has logged nine txns, and recorded one as committed. Its log has `kept` of them. */
function member(kept = 9, committed = 8, snapshotAt?: number) {
  const writer = new HistoryWriter();
  writer.nextEpoch();
  writer.log.roll = () => {};
  for (let i = 1; i <= 9; i++) {
    writer.write();
    if (i === snapshotAt) writer.snapshot();
  }
  const files = writer.files();
  const log = files.get(`log/version-2/${LOG}`);
  const own = { acceptedEpoch: "1", currentEpoch: "1", lastCommitted: record(committed) };
  return filesOf(
    { ...own, "data/version-2/lineage": lineage(SPAN), [LOG]: log.slice(0, entryOffsets(log)[kept]) },
    files,
  );
}

test("last commit: a log of any earlier state is damaged exactly if it lacks the recorded txn", async () => {
  const counter = fc.integer({ min: 1, max: 9 });
  await fc.assert(
    fc.property(counter, counter, fc.constantFrom(MEMBER, configWith()), (kept, committed, config) => {
      const missing = `ends with 0x10000000${kept}, but this server had committed 0x10000000${committed}`;
      expect(recover(diskOf({}, member(kept, committed)), config)).toMatchObject(
        kept < committed ? { fatal: expect.stringContaining(missing) } : { lastZxid: z(1, kept) },
      );
    }),
  );
});

test("last commit: a refused start changes nothing, so the right log can be put back", () => {
  const disk = new SimStorage(member(5));
  for (let i = 0; i < 2; i++) expect(recover(disk, MEMBER)).toHaveProperty("fatal");
  expect(disk.files()).toEqual(member(5));
});

const WITHOUT_LOG_MARK = { [`newestLog.100000001`]: undefined };

test.each([
  ["an accepted loss", { lineage: lineage(SPAN, { from: z(1002, 0), after: z(1, 5), id: 8 }) }],
  ["a leader that has dropped the txn", { lineage: lineage(SPAN, { from: z(2, 0), after: z(1, 5), id: 8 }) }],
  ["a standalone server", { lineage: lineage(SPAN, { from: z(1, 6), after: z(1, 5), id: 8 }) }],
  ["another history in the same epoch", { lineage: lineage({ ...SPAN, id: 8 }) }],
  ["the loss of the lineage", { lineage: undefined }],
  ["a repair by 0.12.0, which leaves the record", { ...WITHOUT_LOG_MARK, "reached.100000005": "" }],
  ["a run with forceSync=no, which leaves no marks", WITHOUT_LOG_MARK],
  ["a seeding by hand", { ...WITHOUT_LOG_MARK, acceptedEpoch: undefined, currentEpoch: undefined }],
])("last commit: after %s a start goes on, and removes the record", (_, changes) => {
  const disk = diskOf(changes, member(5));
  expect(recover(disk, MEMBER)).toMatchObject({ lastZxid: z(1, 5) });
  expect(disk.text("lastCommitted")).toBeUndefined();
});

test.each([
  ["forceSync=no", {}, { ...MEMBER, forceSync: false }],
  ["a torn record", { lastCommitted: record(8).slice(0, -3) }, MEMBER],
])("last commit: with %s nothing is known", (_, changes, config) => {
  expect(recover(diskOf(changes, member(5)), config)).toMatchObject({ lastZxid: z(1, 5) });
});

test("last commit: a snapshot counts as far as it goes", () => {
  expect(recover(diskOf({}, member(5, 8, 8)), MEMBER)).toMatchObject({ lastZxid: z(1, 8) });
  expect(recover(diskOf({}, member(5, 8, 7)), MEMBER)).toHaveProperty("fatal");
});

test("last commit: a salvage gives up the record and currentEpoch, and keeps every readable txn", () => {
  const disk = diskOf({}, member(5));
  const { removed, recovered } = runJob(disk, (io) => salvage(io, () => recoveryJob(io, MEMBER), 1));
  expect([...removed]).toEqual(["data/version-2/currentEpoch", COMMIT_FILE]);
  expect(recovered.lastZxid).toBe(z(1, 5));
});

test.each([
  ["a TRUNC before it", (io) => truncateHistory(io, MEMBER, z(1, 7)), false],
  ["a TRUNC after it", (io) => truncateHistory(io, MEMBER, z(1, 8)), true],
  ["a SNAP before it", (io) => resetHistory(io, MEMBER, "data/version-2/snapshot.100000007"), false],
  ["a repair", (io) => setHistoryAside(io, MEMBER), false],
])("last commit: whether the record outlasts %s, at no point of which it raises an alarm", (_, rewrite, stays) => {
  for (let operations = 0, result = "unfinished"; result === "unfinished"; operations++) {
    for (const survival of [undefined, "nothing", "mixed"]) {
      const disk = new SimStorage(member(9, 8, 7));
      result = runJob(disk, rewrite, operations);
      if (result !== "unfinished") expect([result, disk.files().has(COMMIT_FILE)]).toEqual([undefined, stays]);
      disk.crash(survival, operations);
      expect(recover(disk, MEMBER).fatal ?? "").not.toContain("had committed");
    }
  }
});
