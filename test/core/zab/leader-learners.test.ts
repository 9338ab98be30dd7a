/** A leader whose learners come, go, lag or ask to lead. */
import { expect, test, vi } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { EARLY_LEARNERS_MAX } from "../../../core/limits.ts";
import { Request } from "../../../core/pipeline/request.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { PacketType, readTextData } from "../../../core/protocol/quorum-packets.ts";
import { parseLineage } from "../../../core/storage/member/lineage-file.ts";
import { configOf } from "../election/members.ts";
import { failSyncs } from "./failing-file.ts";
import type { JoinOptions, ScriptedLearner } from "./leader-bench.ts";
import { chat, established, LeaderBench, show, stretch, TICK, z } from "./leader-bench.ts";
import { History, packet } from "./scripted-leader.ts";

const OURS = { info: { takesExtensions: true, takesLineage: true } };
const TEN = stretch(1, 1, 10);
const FIVE = { voters: [1, 2, 3, 4, 5] };
const say = (learner: ScriptedLearner, type: number, hex?: string, zxid = 0): void =>
  learner.sayBytes(packet(type, zxid as Zxid, hex === undefined ? null : Buffer.from(hex, "hex")));

/** Servers 1 and 2 have promised the epoch. */
function promised(bench: LeaderBench) {
  const learners = [1, 2].map((id) => bench.join(id, { ...OURS, until: "announced" }));
  for (const learner of learners) learner.promise(bench.tree.lastProcessedZxid, 0);
  return learners as [ScriptedLearner, ScriptedLearner];
}

test.each<[string, JoinOptions["until"] | undefined, number, string?, number?]>([
  ["a negative epoch", undefined, PacketType.followerInfo, `${"00".repeat(7)}0200010000${"00".repeat(8)}`, -1],
  ["an ACKEPOCH without an epoch", "announced", PacketType.ackEpoch],
  ["a request to lead before UPTODATE", "promised", PacketType.requestLead],
  ["a REVALIDATE before UPTODATE", "promised", PacketType.revalidate, "00".repeat(12)],
  ["a REVALIDATE that is cut short", "acknowledged", PacketType.revalidate, "00"],
  ["a REQUEST without data", "acknowledged", PacketType.request],
  ["a session with a negative timeout", "acknowledged", PacketType.request, `${"00".repeat(12)}fffffff6ffffffff`],
])("leader: a learner that sends %s is dropped", (_, until, type, hex, zxid) => {
  const bench = new LeaderBench().lead();
  bench.join(1);
  const learner = until ? bench.join(2, { until }) : bench.accept(2);
  say(learner, type, hex, zxid);
  expect([learner.closed, bench.left, bench.leader.describe().learners.length]).toEqual([true, undefined, 1]);
});

test("leader: connections without a server id are limited, and are not listed as learners", () => {
  const bench = new LeaderBench().lead();
  bench.join(1);
  const silent = Array.from({ length: EARLY_LEARNERS_MAX + 1 }, () => bench.accept(9));
  expect(silent.findIndex(({ closed }) => closed)).toBe(EARLY_LEARNERS_MAX);
  expect(bench.leader.describe().learners).toMatchObject([{ id: 1, acknowledged: z("1:0") }]);
});

test("leader: it records that a voter has joined, and no other learner", () => {
  const bench = new LeaderBench().lead();
  const onJoined = vi.spyOn(bench, "onJoined");
  for (const id of [1, 9]) bench.join(id);
  expect(onJoined.mock.calls).toEqual([[expect.anything(), 1]]);
});

test("leader: a tree that is ahead of its log is written to a snapshot, and the leader serves", () => {
  const bench = new LeaderBench({ voters: [3], history: TEN });
  bench.committedLog.add(z("1:11"), new Uint8Array(0));
  expect(bench.lead().run().serving).toBe(true);
  expect(bench.names()).toContain("data/version-2/snapshot.10000000a");
});

test("leader: if it steps down while the snapshot of its tree gets its name, it accepts no new epoch", () => {
  const bench = new LeaderBench({ voters: [3], history: TEN });
  bench.committedLog.add(z("1:11"), new Uint8Array(0));
  bench.lead();
  while (!bench.names().includes("data/version-2/snapshot.10000000a")) bench.step();
  bench.happen((cx) => bench.leader.abort(cx, "over"));
  bench.run().settle(bench.disk);
  expect([bench.left, bench.epochs.accepted]).toEqual(["over", 1]);
});

test("leader: it takes the close of a learner's connection, and leaves any other to the election or client port", () => {
  const bench = new LeaderBench().lead();
  const close = (conn) => [
    bench.event((cx) => bench.leader.onClosed(cx, conn, "peer")),
    bench.leader.describe().learners,
  ];
  const { conn } = bench.join(1);
  expect(bench.event((cx) => bench.leader.onReceived(cx, 999, Uint8Array.of(0)))).toBe(false);
  expect(bench.event((cx) => bench.leader.onDrained(cx, 999))).toBe(false);
  expect(close(999)).toMatchObject([false, [{ id: 1 }]]);
  expect(close(conn)).toEqual([true, []]);
});

test("leader: learners that leave take no packets from the others, and all are closed when it steps down", () => {
  const bench = new LeaderBench({ voters: [3], observers: [5, 6] }).lead().run();
  const observer = bench.join(5, { observer: true });
  bench.pass(TICK / 2);
  expect(observer.takeHeard().at(-1)).toBe("PING 1:0");
  const [follower, invited] = [bench.join(1), bench.accept(4)];
  for (const gone of [bench.join(2), bench.join(6, { observer: true }), bench.accept(9)]) gone.cut();
  follower.takeHeard();
  bench.create("/a");
  bench.run();
  invited.announce(0);
  const heard = [follower, observer, invited].map((learner) => learner.takeHeard().join());
  expect(heard).toEqual(["PROPOSAL 1:1,COMMIT 1:1", "INFORM 1:1", "LEADERINFO 1:0"]);
  bench.happen((cx) => bench.leader.abort(cx, "over"));
  expect([follower.closed, observer.closed, invited.closed]).toEqual([true, true, true]);
});

test("leader: an ACK of NEWLEADER counts only for this epoch, and while its sender is connected", () => {
  const bench = new LeaderBench(FIVE).lead();
  const [one, two] = promised(bench);
  bench.run();
  one.ack(z("1:0"));
  two.ack(z("2:0"));
  one.cut();
  two.ack(z("1:0"));
  expect(bench.serving).toBe(false);
  // The ends of earlier connections arrive late.
  two.closed = true;
  const again = [bench.join(2), bench.join(2)];
  two.cut();
  bench.join(1);
  expect([bench.serving, again[0]!.closed]).toEqual([true, true]);
});

test("leader: early ACKs count for the acknowledged proposals only, and an observer's for none", () => {
  const bench = new LeaderBench().lead();
  const one = bench.join(1);
  bench.diskHeld = true;
  for (const path of ["/a", "/b", "/c"]) one.ack(bench.create(path).zxid);
  bench.join(2, { observer: true }).ack(z("1:1"));
  expect(bench.committed).toEqual([]);
  const late = bench.join(2, { until: "promised" });
  for (const zxid of ["1:2", "1:1", "1:0"]) late.ack(z(zxid));
  expect(bench.committed.map(({ zxid }) => show(zxid))).toEqual(["1:1", "1:2"]);
});

test("leader: a quorum of followers does not establish it before its own epoch and lineage are durable", () => {
  const bench = new LeaderBench({ history: stretch(1, 1, 2) }).lead();
  for (const learner of promised(bench)) learner.ack(z("2:0"));
  while (bench.pendingCount > 0) {
    expect(bench.serving).toBe(false);
    bench.completeDisk();
  }
  expect([bench.serving, bench.lineage.spans]).toMatchObject([true, [{ from: z("2:0"), after: z("1:2") }]]);
});

test.each([
  ["drops", "no history", {}],
  ["keeps", "an epoch", { epoch: 1 }],
  ["keeps", "a txn", { history: stretch(1, 1, 1) }],
])("leader: it %s the lineage of an interrupted SNAP if it has %s", (result, _, options) => {
  const bench = new LeaderBench(options);
  bench.lineage.adopt(parseLineage("ensemble 7 data 0\nspan 100000000 0 9\n"));
  bench.lead();
  bench.accept(1).announce(1);
  bench.run();
  bench.join(2, { accepted: 1 });
  const { identity, spans } = bench.lineage;
  const isKept = result === "keeps";
  expect(spans.map(({ from }) => show(from))).toEqual(isKept ? ["1:0", "2:0"] : ["2:0"]);
  expect(identity.id === 7).toBe(isKept);
  expect(identity.beganEmpty).toBe(!isKept);
});

test("leader: without a txn, it drops a lineage that goes beyond its own epoch, as an interrupted SNAP leaves it", () => {
  const bench = new LeaderBench({ epoch: 1 });
  bench.lineage.adopt(parseLineage("ensemble 7 data 0\nspan 100000000 0 9\nspan 200000000 100000005 8\n"));
  bench.lead();
  bench.accept(1).announce(2);
  bench.run();
  bench.join(2, { accepted: 2 });
  const { identity, spans } = bench.lineage;
  expect([spans.map(({ from }) => show(from)), identity.id === 7, identity.beganEmpty]).toEqual([["3:0"], false, true]);
});

test.each([
  ["keeps", "its own", 9],
  ["drops", "another", 5],
])("leader: without a txn, it %s a lineage that goes on from %s span of its epoch", (result, _, id) => {
  const bench = new LeaderBench({ epoch: 1 });
  bench.lineage.adopt(parseLineage("ensemble 7 data 0\nspan 100000000 0 9\n"));
  const theirs = `ensemble 7 data 0\nspan 100000000 0 ${id}\nspan 200000000 100000005 8\n`;
  // A second interrupted synchronization must not change the answer.
  for (const later of ["", "span 300000000 200000001 6\n"]) bench.lineage.adopt(parseLineage(theirs + later), 1);
  bench.lead();
  bench.accept(1).announce(3);
  bench.run();
  bench.join(2, { accepted: 3 });
  expect(bench.lineage.identity.id === 7).toBe(result === "keeps");
});

test("leader: with no txn, its lineage stays its own if currentEpoch cannot be written", () => {
  const bench = new LeaderBench({ epoch: 1 });
  bench.lineage.adopt(parseLineage("ensemble 7 data 0\nspan 100000000 0 9\n"));
  failSyncs(bench, "currentEpoch");
  bench.lead();
  bench.accept(1).announce(2);
  bench.run();
  bench.join(2, { accepted: 2 });
  bench.settle(bench.disk);
  expect(bench.left).toContain("cannot be written");
  expect([bench.lineage.spans.length, !bench.lineage.beginsNewEnsemble(1, 0)]).toEqual([2, true]);
});

test("leader: with no txn and a foreign lineage, it replaces that before it stores currentEpoch", () => {
  const bench = new LeaderBench({ epoch: 1 });
  bench.lineage.adopt(parseLineage("ensemble 7 data 0\nspan 100000000 0 9\nspan 200000000 100000005 8\n"));
  failSyncs(bench, "lineage");
  bench.lead();
  bench.accept(1).announce(2);
  bench.run();
  bench.join(2, { accepted: 2 });
  bench.settle(bench.disk);
  expect(bench.left).toContain("cannot be written");
  expect(bench.epochs.current).toBe(1);
});

test.each(["acceptedEpoch", "currentEpoch", "lineage"])("leader: it steps down if %s cannot be written", (file) => {
  const bench = new LeaderBench({ voters: [3] });
  failSyncs(bench, file);
  expect(bench.lead().run().left).toContain("cannot be written");
  expect(bench.journal).not.toContain("serves");
});

test("leader: a write that ends after it has stepped down does not make it serve", () => {
  for (let steps = 0; ; steps++) {
    const bench = new LeaderBench({ voters: [3] }).lead();
    for (let i = 0; i < steps; i++) bench.step();
    if (bench.serving) break;
    bench.happen((cx) => bench.leader.abort(cx, "over"));
    bench.settle(bench.disk);
    expect(bench.serving).toBe(false);
  }
});

test("leader: observers need not acknowledge, and a follower in sync supports it for initLimit", () => {
  const bench = new LeaderBench().lead();
  const [one, observer] = [bench.join(1), bench.join(5, { observer: true })];
  const syncing = bench.join(2, { until: "promised" });
  one.ack(bench.create("/a").zxid);
  bench.run();
  one.cut();
  chat(bench, 9, observer);
  expect([observer.closed, syncing.closed, bench.left]).toEqual([false, false, undefined]);
  // A voter that connects as an observer gives no support.
  chat(bench, 2, bench.join(2, { observer: true }));
  expect(bench.left).toBe("a quorum no longer supports this leader");
});

test("leader: a follower that falls silent late in its sync stops supporting it after syncLimit", () => {
  const { bench, one } = established();
  chat(bench, 16, one, bench.join(2, { until: "promised" }));
  bench.pass(7 * TICK);
  expect(bench.left).toBe("a quorum no longer supports this leader");
});

test("leader: time passes between two pings, even with a tick of one millisecond", () => {
  const bench = new LeaderBench({ config: { tickTime: 1 } }).lead();
  expect(bench.leader.deadline()).toBeGreaterThan(bench.now);
});

test("leader: sessions count as renewed up to the time when it last heard a quorum", () => {
  const bench = new LeaderBench(FIVE).lead();
  const [one, two] = promised(bench);
  for (const learner of [one, two]) learner.ack(z("1:0"));
  bench.join(4);
  chat(bench, 1, two);
  const heardAt = bench.now;
  chat(bench, 1, one, bench.join(5, { observer: true }));
  expect(bench.leader.confirmedAt(bench.now)).toBe(heardAt);
  for (const learner of bench.learners.values()) if (learner !== one) learner.cut();
  expect(bench.leader.confirmedAt(bench.now)).toBe(heardAt);
});

test.each<[string, Partial<JoinOptions>, boolean]>([
  ["a follower", {}, true],
  ["an observer", { observer: true }, false],
  ["Apache's follower", { info: {} }, false],
])("leader: whether the pings of %s during its sync extend initLimit", (_, options, isExtended) => {
  const bench = new LeaderBench(FIVE).lead();
  const [one, silent] = promised(bench);
  const slow = bench.join(4, { ...OURS, ...options, until: "promised" });
  one.ack(z("1:0"));
  chat(bench, 12, slow);
  slow.ack(z("1:0"));
  expect([bench.serving, silent.closed]).toEqual([isExtended, true]);
  chat(bench, 1, one, slow, bench.join(2, { ...OURS, until: "promised" }));
  chat(bench, 11, one, slow);
  expect(bench.serving).toBe(isExtended);
});

const LOG = "log/version-2/log.100000001";

/** It serves with two txns in memory, and reads and sends the others in small pieces. */
function lagging(history = TEN, more = {}): LeaderBench {
  const limits = { committedTxns: 2, logChunkBytes: 200, catchUpBytesPerEvent: 200, ...more };
  return new LeaderBench({ history, voters: [3], config: { limits } }).lead().run();
}

test.each<[string, string, string, string, Zxid[]?]>([
  ["has a gap", "1:2", "SNAP 2:0", "NEWLEADER 2:0", TEN.filter((zxid) => zxid !== z("1:6"))],
  ["ends with the learner's last txn", "1:5", "SNAP 2:0", "NEWLEADER 2:0"],
  ["ends early", "1:2", "DIFF 1:10", "COMMIT 1:5"],
  ["ends early, and then fails", "1:2", "DIFF 1:10", "COMMIT 1:5"],
  ["ends early, and then grows", "1:2", "DIFF 1:10", "NEWLEADER 2:0"],
  ["is not needed", "1:9", "DIFF 1:10", "NEWLEADER 2:0"],
  ["is not needed", "2:0", "DIFF 2:0", "NEWLEADER 2:0"],
])("catch-up: if the log on disk %s, a learner at %s gets %s up to %s", (how, last, first, end, history) => {
  const bench = lagging(history);
  const whole = bench.read(LOG);
  if (how.startsWith("ends")) bench.write(LOG, new LeaderBench({ history: TEN.slice(0, 5) }).read(LOG));
  const learner = bench.join(2, { last: z(last), until: "promised" });
  bench.pass(TICK);
  if (how.endsWith("fails")) bench.unreadable = LOG;
  if (how.endsWith("grows")) bench.write(LOG, whole);
  bench.pass(2 * TICK);
  const heard = learner.takeHeard().filter((line) => !line.startsWith("PING"));
  expect([heard[1], heard.at(-1), learner.closed]).toEqual([first, end, end.startsWith("COMMIT")]);
  expect([...bench.state.stats.counters.keys()]).toEqual([`${first.slice(0, 4).toLowerCase()}_count`]);
});

test.each(["0:0", "1:1", "1:31"])("catch-up: a stalled learner at %s gets little, and delays no other", (last) => {
  const bench = lagging(stretch(1, 1, 60), { catchUpQueueBytes: 1000, committedTxns: 30 });
  const [reading, stalled] = [bench.accept(1), Object.assign(bench.accept(2), { stalled: true })];
  for (const learner of [stalled, reading]) learner.join({ last: z(last), until: "promised" });
  expect([stalled.unread < 2000, reading.takeHeard().at(-1)]).toEqual([true, "NEWLEADER 2:0"]);
  // Its ACK does not make it look as if it had caught up.
  stalled.ack(z("1:60"));
  expect(bench.leader.describe().learners[1]).toMatchObject({ id: 2, acknowledged: 0 });
  bench.pass((bench.ensemble.initLimit + 1) * TICK);
  expect(stalled.closed).toBe(true);
});

test("catch-up: during a slow DIFF a learner is pinged, and it is dropped only when the disk stalls", () => {
  const bench = Object.assign(lagging(stretch(1, 1, 60)), { diskHeld: true });
  const learner = bench.join(2, { last: z("1:30"), until: "promised" });
  while (learner.history.length < 25) {
    bench.completeDisk();
    bench.pass(learner.history.length > 0 ? 2 * TICK : TICK / 10);
  }
  expect(learner.takeHeard().join()).toMatch(/^LEADERINFO 2:0,DIFF 1:60,.*PING -1/);
  expect([learner.closed, (bench.pass(12 * TICK), learner.closed)]).toEqual([false, true]);
});

test.each([true, false])("catch-up: our learners get the lineage, and SNAPEND with any digest (%s)", (hasDigests) => {
  const bench = new LeaderBench({ voters: [3], config: { digestEnabled: hasDigests } }).lead().run();
  const [ours, apache] = [bench.join(1, { ...OURS, until: "announced" }), bench.join(2, { until: "announced" })];
  const arrived = [ours, apache].map((learner) => vi.spyOn(learner, "arrive").mock.calls);
  for (const learner of [ours, apache]) learner.promise(z("0:0"), 0);
  expect(arrived.map((calls) => Buffer.concat(calls.flat()).includes("span 100000000"))).toEqual([true, false]);
  expect([ours.takeHeard().at(-1), ours.lastData?.length]).toEqual(["SNAPEND 1:0", hasDigests ? 8 : 0]);
});

test("catch-up: snapshots and DIFFs have separate limits, and only observers are refused", () => {
  const ensemble = { maxConcurrentSnapSyncs: 1, maxConcurrentDiffSyncs: 2 };
  const limits = { catchUpQueueBytes: 1, catchUpBytesPerEvent: 1 };
  const bench = new LeaderBench({ history: TEN, voters: [3], ensemble, config: { limits } }).lead().run();
  const refused = ["0:0", "1:1", "1:1", "0:0", "1:1", "0:0"].map((last, i) => {
    const learner = Object.assign(bench.accept(5 + i), { stalled: true });
    learner.join({ last: z(last), observer: i < 5, until: "promised" });
    return learner.closed;
  });
  expect(refused).toEqual([false, false, false, true, true, false]);
  expect(bench.journal.at(-1)).toBe("closing a learner's connection: too many concurrent syncs");
});

const WEIGHTLESS = configOf([1, 2, 3], [], "group.1=1:2:3\nweight.1=0");

test.each<[string, number, Partial<JoinOptions>, object]>([
  ["a reconfiguration is in progress", 1, OURS, { lastSeen: configOf([1, 2, 3], [], "version=1") }],
  ["server 9 has no vote", 9, OURS, {}],
  ["server 1 has no vote", 1, OURS, { current: WEIGHTLESS, lastSeen: WEIGHTLESS }],
  ["server 2 runs Apache ZooKeeper", 1, {}, {}],
])("leader: it refuses to hand over if %s", (reason, id, two, view) => {
  const bench = new LeaderBench().lead();
  bench.join(2, two);
  const asking = bench.join(id, OURS);
  Object.assign(bench.view, view);
  say(asking, PacketType.requestLead);
  expect([readTextData(asking.lastData), bench.left]).toEqual([expect.stringContaining(reason), undefined]);
});

test("leader: it announces a handover to the synchronized learners that understand it", () => {
  const bench = Object.assign(new LeaderBench(), { lacksExtensions: (id: number) => id === 3 }).lead();
  const learners = [bench.join(1, OURS), bench.join(2, { ...OURS, until: "announced" }), bench.join(9)];
  for (const learner of learners) learner.takeHeard();
  say(learners[0]!, PacketType.requestLead);
  expect(learners.map((learner) => learner.takeHeard())).toEqual([["HANDOVER 0:1"], [], []]);
  expect(bench.left).toBe("1 leads next");
});

test("leader: once it is about to step down, it proposes nothing and does not hand over", () => {
  const bench = new LeaderBench({ voters: [3] }).lead().run();
  bench.happen((cx) => {
    bench.leader.abort(cx, "over");
    bench.leader.requestLead(cx);
    bench.leader.submitCreateSession(cx, Request.internal(OpCode.createSession, 0), 4000);
  });
  expect([bench.left, bench.unapplied]).toEqual(["over", []]);
});

test("leader: a request to lead changes nothing once the epoch has run out of zxids", () => {
  const bench = new LeaderBench({ voters: [3], ensemble: { initialCounter: 2 ** 32 - 2 } }).lead().run();
  bench.happen((cx) => {
    bench.leader.submitCreateSession(cx, Request.internal(OpCode.createSession, 0), 4000);
    bench.leader.requestLead(cx);
  });
  expect(bench.left).toBe("the epoch has run out of zxids");
});

/** It leads after a handover, to restore a backup of epoch 7. Its follower has the first zxid of the last epoch. */
function restoring() {
  const bench = new LeaderBench({ epoch: 1 });
  const told: string[] = [];
  bench.restore.request(
    { image: new History(7).fill(3), veto: () => undefined, done: ({ kind }) => told.push(kind) },
    1,
  );
  bench.restore.asked();
  bench.event((cx) => bench.restore.onRoleEnded(cx, "", true));
  const one = bench.lead().join(1, { ...OURS, until: "announced" });
  bench.diskHeld = true;
  one.promise(z("1:0"), 1);
  return { bench, one, told };
}

test("leader: learners wait for a restored tree as long as its write makes progress, and then get it", () => {
  const { bench, one } = restoring();
  const [apache, invited] = [bench.join(9, { until: "promised" }), bench.join(2, { ...OURS, until: "announced" })];
  bench.pass(7 * TICK);
  bench.completeDisk();
  bench.pass(7 * TICK);
  bench.diskHeld = false;
  bench.run();
  one.ack(z("8:0"));
  expect(one.takeHeard().join()).toMatch(/^LEADERINFO 8:0,(PING -1,)+SNAP 8:1,/);
  expect([apache.takeHeard()[1], invited.takeHeard(), invited.closed]).toEqual(["SNAP 8:1", ["LEADERINFO 8:0"], true]);
  expect([bench.serving, show(bench.create("/a").zxid)]).toEqual([true, "8:2"]);
});

test("leader: if it steps down while a restored tree gets its name, it sends that tree to no learner", () => {
  const { bench, one } = restoring();
  bench.diskHeld = false;
  while (!bench.names().includes("data/version-2/snapshot.800000001")) bench.step();
  bench.happen((cx) => bench.leader.abort(cx, "over"));
  expect([bench.run().left, one.takeHeard()]).toEqual(["over", ["LEADERINFO 8:0"]]);
});

test("leader: if a restored tree cannot be written, the restore fails and it leads with its own history", () => {
  const { bench, one, told } = restoring();
  failSyncs(bench, "snapshot.8");
  bench.diskHeld = false;
  bench.run();
  one.ack(z("8:0"));
  expect([told, bench.serving, bench.tree.restoredAt]).toEqual([["failed"], true, 0]);
});
