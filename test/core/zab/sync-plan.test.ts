import { describe, expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { CommittedLog } from "../../../core/zab/committed-log.ts";
import type { SyncFacts } from "../../../core/zab/leader/sync-plan.ts";
import { planSync } from "../../../core/zab/leader/sync-plan.ts";
import { show, stretch, z } from "./leader-bench.ts";
import { PAYLOAD, leader } from "./sync-plan-setup.ts";

function plan(peer: string, committed: CommittedLog, more: Partial<SyncFacts> = {}): string {
  const facts = { peer: z(peer), last: committed.max, committed, disk: true, mayTruncate: true, forced: false };
  const decided = planSync({ ...facts, ...more });
  return decided.kind === "snap" ? "snap" : `${decided.kind} after ${show(decided.after)}`;
}

describe("choosing between DIFF, TRUNC and SNAP", () => {
  const log = leader(z("2:4"), [...stretch(2, 5, 9), ...stretch(3, 1, 4)]);

  test("with snapshot sync forced, every learner gets a snapshot", () => {
    expect(plan("3:4", log, { forced: true })).toBe("snap");
    // Both have nothing, unless the learner wants to be rid of what it has.
    expect(plan("0:0", leader(z("0:0"), []))).toBe("diff after 0:0");
    expect(plan("0:0", leader(z("0:0"), []), { isAgain: true })).toBe("snap");
  });
  test("a learner at the leader's zxid gets no txns", () => {
    expect(plan("3:4", log)).toBe("diff after 3:4");
    expect(plan("5:0", log, { last: z("5:0"), isAgain: true })).toBe("diff after 5:0");
    expect(plan("5:0", log, { last: z("5:0") })).toBe("diff after 5:0");
  });
  test("a learner that is ahead gets a TRUNC, or a snapshot if it cannot truncate safely", () => {
    expect(plan("3:7", log)).toBe("trunc after 3:4");
    expect(plan("4:1", log)).toBe("trunc after 3:4");
    expect(plan("4:0", log)).toBe("snap");
    expect(plan("3:7", log, { mayTruncate: false })).toBe("snap");
  });
  test("a learner that is a few txns behind gets those txns", () => {
    expect(plan("2:5", log)).toBe("diff after 2:5");
    expect(plan("3:3", log)).toBe("diff after 3:3");
    expect(plan("2:9", log, { last: z("4:0") })).toBe("diff after 2:9");
  });
  test("a learner just before the oldest txn in memory gets all txns in memory", () => {
    expect(plan("2:4", log)).toBe("diff after 2:4");
  });
  test("ZOOKEEPER-1154: a learner whose last txn the leader lacks does not keep it", () => {
    expect(plan("2:11", log)).toBe("trunc after 2:9");
    expect(plan("2:11", leader(z("2:9"), stretch(3, 1, 4)))).toBe("trunc after 2:9");
    expect(plan("2:11", log, { mayTruncate: false })).toBe("snap");
  });
  test("a TRUNC never crosses an epoch boundary", () => {
    const later = leader(z("2:4"), [...stretch(2, 5, 9), ...stretch(5, 1, 4)]);
    expect(plan("4:2", later)).toBe("snap");
  });
  test("a learner at the first zxid of an epoch is treated as having all earlier txns", () => {
    expect(plan("3:0", log)).toBe("diff after 3:0");
    expect(plan("3:0", leader(z("2:9"), stretch(3, 1, 4)))).toBe("diff after 3:0");
    expect(plan("3:0", leader(z("3:2"), stretch(3, 3, 4)))).toBe("snap");
  });
  test("a learner that is further behind gets txns from the log on disk, if that is enabled", () => {
    expect(plan("2:2", log)).toBe("disk after 2:2");
    expect(plan("2:2", log, { disk: false })).toBe("snap");
  });
  test("a learner from an older epoch gets a snapshot if the leader's in-memory log begins at an epoch's start", () => {
    expect(plan("2:2", leader(z("3:0"), stretch(3, 1, 4)))).toBe("snap");
    expect(plan("2:2", leader(z("3:0"), []), { last: z("4:0") })).toBe("snap");
  });
  test("ZOOKEEPER-4352: a learner without history is not treated as being at the end of an empty epoch", () => {
    expect(plan("0:0", leader(z("0:0"), stretch(1, 1, 3)))).toBe("snap");
    expect(plan("0:0", leader(z("1:7"), []))).toBe("snap");
    expect(plan("0:0", leader(z("1:7"), []), { peer: -1 as Zxid })).toBe("snap");
    expect(plan("0:0", leader(z("0:0"), []))).toBe("diff after 0:0");
  });
  test("an empty committed log is treated as ending at the last zxid", () => {
    const empty = leader(z("4:9"), []);
    expect(plan("4:9", empty, { last: z("5:0") })).toBe("diff after 4:9");
    expect(plan("4:11", empty, { last: z("5:0") })).toBe("trunc after 4:9");
    expect(plan("4:7", empty, { last: z("5:0") })).toBe("disk after 4:7");
  });
  test("after recovery, the zxid that precedes the in-memory committed log is not assumed to be known", () => {
    const recovered = new CommittedLog(
      { committedTxns: 500, committedBytes: Infinity },
      stretch(2, 5, 9).map((zxid) => ({ zxid, payload: PAYLOAD })),
      z("2:9"),
    );
    expect(recovered.base).toBe(undefined);
    expect(plan("2:4", recovered)).toBe("disk after 2:4");
    expect(plan("2:5", recovered)).toBe("diff after 2:5");
  });
});
