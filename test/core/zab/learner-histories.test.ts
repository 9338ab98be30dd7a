/** A learner whose leader keeps no lineage, as Apache's does: gaps, other histories, and snapshots that are fuzzy. */
import { expect, test } from "vitest";
import { formatZxid, packZxid } from "../../../core/base/zxid.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { recover } from "../../../core/storage/startup/recovery.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { changeStored } from "../../support/lineages.ts";
import { LearnerBench } from "./learner-bench.ts";
import { asked, betweenRoles, inDiff, introduced, withHistory } from "./learner-scenes.ts";
import { History, diff, leaderInfo, newLeader, pair, trunc, upToDate } from "./scripted-leader.ts";
import { setAside, kept, continued } from "./learner-histories-setup.ts";

const setData = (history: History, path: string, version: number, time = 1000) =>
  history.txn({ type: OpCode.setData, path, data: encodeUtf8(`v${version}`), version }, 5n, 1, time);

/** Its second txn takes up a zxid, and changes nothing. */
function withUnusedZxid() {
  const history = new History(1);
  return [history.create("/a"), history.error(-5), history.create("/b")] as const;
}

test("zxid gaps: a learner accepts a gap from Apache's leader if the skipped zxid changed nothing", () => {
  const [a, , b] = withUnusedZxid();
  const bench = inDiff(new LearnerBench(), 1);
  bench.say(...pair(a), ...pair(b));
  expect([bench.left, bench.lastZxid]).toEqual([undefined, formatZxid(b.zxid)]);
  expect(bench.log.appendedZxid).toBe(b.zxid);
});

test("zxid gaps: a learner that missed a change does not log the next txn, and leaves its leader", () => {
  const [a, , c] = new History(1).fill(3).txns;
  const bench = inDiff(new LearnerBench(), 1);
  bench.say(...pair(a!), ...pair(c!));
  expect(bench.otherHistory).toBe("the tree lacks the leader's digest after 0x100000003");
  expect([bench.left, bench.log.appendedZxid, bench.unapplied]).toEqual([bench.otherHistory, a!.zxid, []]);
});

test("zxid gaps: without digests, a learner disconnects at a gap in a DIFF, and then requests a snapshot", () => {
  const [a, , b] = withUnusedZxid();
  const bench = inDiff(new LearnerBench({ config: { digestEnabled: false } }), 1);
  bench.say(...pair(a), ...pair(b));
  expect([bench.left, bench.lastZxid]).toEqual(["the leader's txns do not continue 0x100000001", "0x100000001"]);
  bench.settleRole();
  // The next leader is lost before it gets the request.
  introduced(bench).say(leaderInfo(2));
  betweenRoles(bench).settle(bench.disk);
  introduced(bench).say(leaderInfo(2));
  expect(bench.heardLines()).toEqual([expect.stringMatching(/^ACKEPOCH 0x0\b/)]);
});

test("zxid gaps: a learner accepts no gap from Vivarium's leader", () => {
  const [a, , b] = withUnusedZxid();
  const bench = introduced(new LearnerBench());
  bench.say(leaderInfo(1, true));
  bench.run();
  bench.say(diff(packZxid(1, 0)), ...pair(a), ...pair(b));
  expect([bench.left, bench.lastZxid]).toEqual(["the leader's txns do not continue 0x100000001", "0x100000001"]);
});

test("zxid gaps: a learner leaves its leader if NEWLEADER arrives before the end of a DIFF", () => {
  const [a, b] = new History(1).fill(2).txns;
  const bench = asked(new LearnerBench(), 2);
  bench.say(diff(b!.zxid), ...pair(a!), newLeader(2));
  expect(bench.left).toBe("the leader's txns do not continue 0x100000001");
  expect(bench.epochs.current).toBe(0);
});

test("diverged history: a DIFF with matching zxids is detected by its first digest, before it is logged", () => {
  const mine = new History(1).fill(2, "/mine");
  const theirs = new History(1).fill(4, "/theirs");
  const bench = withHistory(mine, 3);
  bench.say(diff(theirs.last), ...theirs.txns.slice(2).flatMap(pair));
  expect(bench.otherHistory).toMatch(/digest after 0x100000003/);
  expect(bench.log.appendedZxid).toBe(mine.last);
});

test("diverged history: the tail that a TRUNC cut off goes with the other files when they are set aside", () => {
  const mine = new History(1).fill(5, "/mine");
  const theirs = new History(1).fill(2, "/theirs");
  const bench = withHistory(mine, 3);
  bench.say(trunc(theirs.last));
  bench.run();
  expect([bench.lastZxid, kept(bench, "truncated")]).toEqual([formatZxid(theirs.last), ["log.100000003"]]);
  betweenRoles(bench);
  asked(bench, 4).say(theirs.snap());
  bench.run();
  expect(setAside(bench)).toEqual(["snapshot.0", "log.100000001", expect.stringMatching(/^truncated-/)]);
});

const ALL = ["snapshot.0", "log.100000001"];
/** The leader's history, the files that are kept, and those that are set aside. The learner has five txns. */
const LATER_TREES: [string, (mine: History) => History, string[], string[]][] = [
  ["more nodes", (mine) => mine.forkAt(mine.last).fill(3, "/more"), [], []],
  [
    "new nodes in place of the newest",
    (mine) => continued(mine.forkAt(packZxid(1, 2)), (t) => t.fill(9, "/x")),
    ["log.100000003"],
    [],
  ],
  [
    "no trace of the last write",
    (mine) => continued(mine.forkAt(mine.last), (t) => setData(t, "/n0", 2)),
    ["log.100000005"],
    [],
  ],
  [
    "another write under the same zxid",
    (mine) => {
      const theirs = mine.forkAt(packZxid(1, 4));
      setData(theirs, "/n0", 1, 2000);
      return theirs;
    },
    ALL,
    [],
  ],
  ["unrelated nodes under the same zxids", () => new History(1).fill(20, "/theirs"), [], ALL],
  ["an earlier state", (mine) => mine.forkAt(packZxid(1, 2)), [], ALL],
];

test.each(LATER_TREES)("SNAP with %s: only the txns that the tree proves are deleted", (_, make, tail, aside) => {
  const mine = new History(1).fill(4);
  setData(mine, "/n0", 1);
  const bench = withHistory(mine, 3);
  bench.say(make(mine).snap());
  bench.run();
  expect([kept(bench, "truncated"), setAside(bench)]).toEqual([tail, aside]);
});

test("SNAP: a fuzzy snapshot and the txns after it recover without damage or a digest mismatch", () => {
  const theirs = new History(1).fill(3);
  const begin = theirs.last;
  theirs.beginEpoch(2);
  const later = [setData(theirs, "/n0", 1), setData(theirs, "/n1", 1), setData(theirs, "/n2", 1)];
  const bench = asked(new LearnerBench(), 2);
  bench.say(theirs.snap(begin));
  bench.run();
  const recovered = () => runJob(bench, (io) => recover(io, bench.config));
  bench.say(...pair(later[0]!));
  bench.run();
  bench.restart(false);
  expect(recovered()).toMatchObject({ lastZxid: later[0]!.zxid, digestMismatches: 0 });
  inDiff(bench, 2).say(...later.slice(1).flatMap(pair), newLeader(2));
  bench.run();
  bench.say(upToDate());
  expect([bench.serving, bench.otherHistory]).toEqual([true, undefined]);
  bench.restart(false);
  expect(recovered()).toMatchObject({ lastZxid: theirs.last, digestMismatches: 0 });
});

test("an observer that takes a SNAP of another history archives its files and adopts the lower epoch", () => {
  const bench = new LearnerBench({ observer: true });
  asked(bench, 6).say(new History(6).fill(2, "/mine").snap(), newLeader(6));
  bench.run();
  betweenRoles(bench);
  changeStored(bench.recovery, { isGivenUp: true });
  asked(bench, 2).say(new History(1).fill(3, "/theirs").snap(), newLeader(2));
  bench.run();
  bench.restart(true);
  expect([bench.epochs.accepted, bench.epochs.current, setAside(bench)]).toEqual([2, 2, ["snapshot.600000002"]]);
});

test("diverged history: kept files of every kind are set aside with their history", () => {
  const bench = withHistory(new History(1).fill(2, "/mine"), 3);
  const names = ["damaged-1-log.1", "replaced-2-log.1", "truncated-3-log.1"];
  for (const name of names) bench.write(`log/version-2/${name}`, new Uint8Array(1));
  bench.say(new History(1).fill(3, "/theirs").snap());
  bench.run();
  expect(setAside(bench)).toEqual(expect.arrayContaining(names));
});

test("two histories that are set aside at the same time get two directories", () => {
  const bench = withHistory(new History(1).fill(2, "/first"), 3);
  for (const [i, prefix] of ["/second", "/third"].entries()) {
    // Kept files from the future, as after a clock that was ahead.
    bench.write("data/version-2/damaged-9999999999999-snapshot.1", new Uint8Array(1));
    bench.say(new History(1).fill(3 + i, prefix).snap());
    bench.run();
    betweenRoles(bench);
    asked(bench, 4 + i);
  }
  expect(new Set(bench.names().flatMap((name) => /set-aside\.\d+/.exec(name) ?? [])).size).toBe(2);
});
