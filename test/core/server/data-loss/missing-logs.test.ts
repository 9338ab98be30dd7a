/** Voters with `recoverFromBestCopy` that start without their logs. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../../core/base/zxid.ts";
import { AHEAD, damaged, EMPTIED, emptied, intact, LAST, MemberBench } from "../member-bench.ts";

const UNATTENDED = ["1 2 3", { recoverFromBestCopy: true }];
const unmounted = (reached, more = {}) => damaged(z(1, 1), { missingLogs: { reached, ...more }, ...more });

function withoutLogs(bench = new MemberBench().withData()) {
  for (const name of bench.names()) if (name.includes("/log.")) bench.delete(name);
  return bench.boot(...UNATTENDED);
}

test.each([
  ["reach further", unmounted(AHEAD), 0],
  ["are of a later epoch", unmounted(z(1, 2), { currentEpoch: 2 }), 0],
  ["have been awaited", unmounted(z(1, 2), { areAwaited: true }), 0],
  ["are not known to reach further", unmounted(LAST), 2],
])("an intact copy is accepted only if it is the best, beside missing logs that %s", (_, other, vote) => {
  expect(emptied(...UNATTENDED).meet(intact(LAST), other).votesFor).toBe(vote);
});

test("missing logs of an earlier epoch delay no recovery", () => {
  const later = intact(z(2, 1), { currentEpoch: 2 });
  expect(emptied(...UNATTENDED).meet(later, unmounted(AHEAD, { areAwaited: true })).votesFor).toBe(2);
});

test("a member without logs names their directory, and reports after a restart that they are awaited", () => {
  const bench = withoutLogs().meet(damaged(z(1, 2)), EMPTIED);
  const { name, reason } = bench.member.waiting;
  expect([name, bench.votesFor]).toEqual(["logsMissing", 0]);
  expect(reason).toContain(`Check that ${bench.config.description.dataLogDir} is mounted`);
  expect(bench.boot(...UNATTENDED).meet(intact(LAST), EMPTIED).votesFor).toBe(0);
  expect(bench.says.missingLogs).toEqual({ reached: z(1, 1), areAwaited: true });
  expect([bench.acceptLoss("a:0x100000003"), bench.votesFor]).toEqual(["taken", 2]);
});

test("logs that the snapshot has superseded do not stand in for the missing ones", () => {
  const bench = new MemberBench().withData().withData(["/later"]);
  const logs = bench
    .names()
    .filter((name) => name.includes("/log."))
    .toSorted();
  expect(logs).toHaveLength(2);
  bench.delete(logs[1]);
  expect([bench.boot(...UNATTENDED).meet(EMPTIED, EMPTIED).votesFor, bench.member.waiting.name]).toEqual([
    0,
    "logsMissing",
  ]);
});

test("a member whose logs appear while it runs asks for a restart, and accepts no loss", () => {
  const bench = new MemberBench().withData();
  const log = bench.names().find((name) => name.includes("/log."));
  const bytes = bench.read(log);
  withoutLogs(bench)
    .meet(intact(z(1, 0)), EMPTIED)
    .write(log, bytes);
  expect([bench.acceptLoss(), bench.member.waiting.name]).toEqual([
    expect.stringContaining("restart it"),
    "logsAppeared",
  ]);
  expect(bench.boot(...UNATTENDED).meet(EMPTIED).says.lastZxid).toBe(LAST);
});

test("an intact best copy is accepted although its member starts last", () => {
  expect(withoutLogs().meet(EMPTIED).meet(EMPTIED, intact(LAST)).votesFor).toBe(3);
});
