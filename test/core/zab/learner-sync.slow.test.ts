/** A learner whose history is replaced: the leader's snapshot, or its own log cut; and what a crash leaves of that. */
import { expect, test } from "vitest";
import { formatZxid, packZxid } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { LearnerBench } from "./learner-bench.ts";
import { asked, betweenRoles, withHistory } from "./learner-scenes.ts";
import {
  History,
  commit,
  diff,
  leaderInfo,
  newLeader,
  pair,
  ping,
  proposal,
  trunc,
  upToDate,
} from "./scripted-leader.ts";

function expectTree(bench: LearnerBench, history: History): void {
  expect(bench.tree.treeDigest.equals(history.tree.treeDigest)).toBe(true);
  expect(new Map(bench.state.sessions.committed())).toEqual(history.sessions);
  expect(bench.lastZxid).toBe(formatZxid(history.last));
}

function cutInto(bytes: Uint8Array, size: number): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += size) parts.push(bytes.slice(at, at + size));
  return parts;
}

// SNAP

test("learner sync: a snapshot replaces all data in memory and on disk, however it is split", () => {
  const theirs = new History(1).fill(200, "/n", "y".repeat(100));
  theirs.createSession(0x300n, 4000);
  theirs.create("/e", "x", 0x300n, 1, true);
  theirs.closeSession(0x301n);
  for (const size of [1, 13, 4096, 1 << 20]) {
    const bench = withHistory(new History(1).fill(2, "/n", "y".repeat(100)));
    const rest = [newLeader(2), ping(0 as Zxid)];
    for (const part of cutInto(theirs.snap(), size)) bench.say(part);
    if (!bench.paused) throw new Error("the leader has to wait until the snapshot is durable");
    bench.run();
    bench.say(...rest);
    bench.run();
    expect(bench.heardLines()).toEqual(["ACK 0x200000000"]);
    bench.say(upToDate());
    expectTree(bench, theirs);
    bench.restart(true);
    expectTree(bench, theirs);
    expect(bench.names().filter((name) => /\/(snapshot|log)\./.test(name))).toEqual([
      `data/version-2/snapshot.${theirs.last.toString(16)}`,
    ]);
  }
});

test("learner sync: packets that arrive with the end of the snapshot wait until the snapshot is durable", () => {
  const theirs = new History(1).fill(3);
  const snap = theirs.snap();
  const [a, b] = [theirs.create("/a"), theirs.create("/b")];
  const bench = withHistory(new History(1));
  bench.say(snap, ...pair(a), proposal(b), newLeader(2), commit(b));
  expect(bench.paused).toBe(true);
  expect(bench.tree.find("/n0")).toBeLessThan(0);
  expect(bench.names().some((name) => name.endsWith("log.100000004"))).toBe(false);
  while (!bench.names().some((name) => name.startsWith("log/"))) {
    expect(bench.step()).toBe(true);
  }
  expect(bench.trace).toContain("database 0x100000003");
  expect(bench.paused).toBe(false);
  bench.run();
  expect(bench.heardLines()).toEqual(["ACK 0x200000000"]);
  expectTree(bench, theirs);
  expect(bench.trace.filter((line) => line.startsWith("error"))).toEqual([]);
});

test("ZOOKEEPER-2872: a received snapshot is durable under its final name before anything is acknowledged", () => {
  const theirs = new History(1).fill(3);
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const bench = withHistory(new History(1).fill(1, "/old"));
    bench.say(theirs.snap(), newLeader(2));
    isDone = bench.finishesWithin(steps);
    const acknowledged = bench.heardLines().includes("ACK 0x200000000");
    bench.restart(true);
    if (acknowledged) {
      expectTree(bench, theirs);
      expect(bench.epochs.current).toBe(2);
    }
  }
});

test("ZOOKEEPER-3642: an incomplete snapshot transfer changes nothing", () => {
  const mine = new History(1).fill(2, "/mine");
  const theirs = new History(1).fill(50);
  const snap = theirs.snap();
  for (const part of [20, 30, 500, snap.length - 1]) {
    const bench = withHistory(mine);
    bench.say(snap.slice(0, part));
    bench.cut("reset");
    expect(bench.left).toBe("the connection to the leader is gone (reset)");
    bench.settleRole();
    expectTree(bench, mine);
    asked(bench, 3);
    bench.say(diff(mine.last));
    expectTree(bench, mine);
    bench.restart(true);
    expectTree(bench, mine);
  }
});

test("learner sync: a damaged snapshot sends the learner back to election, and changes nothing", () => {
  const mine = new History(1).fill(2, "/mine");
  const snap = new History(1).fill(5).snap();
  snap[snap.length - 3]! ^= 1;
  const bench = withHistory(mine);
  bench.say(snap);
  expect(bench.left).toMatch(/^the leader's snapshot is damaged: .*signature/);
  bench.settleRole();
  expectTree(bench, mine);
});

/** Frees every tree before it loads another. */
function freeing(): LearnerBench {
  const sizes = { batchBytes: 1 << 20, queueBytes: 1, snapshotNodes: 1000, committedTxns: 500 };
  return new LearnerBench({ config: { sizes } });
}
const BENCHES: readonly (readonly [string, () => LearnerBench])[] = [
  ["kept", () => new LearnerBench()],
  ["freed", freeing],
];

test("learner sync: a large tree is freed when a snapshot starts, and reloaded if the transfer fails", () => {
  const mine = new History(1).fill(9, "/mine", "x".repeat(1_000_000));
  mine.createSession(0x300n, 4000);
  const snap = new History(1).fill(50).snap();
  for (const damaged of [false, true]) {
    const bench = withHistory(mine);
    bench.say(snap.slice(0, -3));
    expect(bench.tree.approximateDataSize).toBeLessThan(1000);
    if (damaged) bench.say(Uint8Array.of(0, 0, 0));
    else bench.cut("reset");
    expect(bench.left).toBeUndefined();
    bench.run();
    expect(bench.left).toMatch(damaged ? /snapshot is damaged/ : /is gone/);
    bench.settleRole();
    expectTree(bench, mine);
    bench.restart(true);
    expectTree(bench, mine);
  }
});

test.each(BENCHES)(
  "learner sync: stopping at any step of a snapshot transfer leaves the old or the new history (old tree %s)",
  (_, newBench) => {
    const mine = new History(1).fill(2, "/mine");
    const theirs = new History(1).fill(5);
    const outcomes = new Set<string>();
    for (let steps = 0, isDone = false; !isDone; steps++) {
      const bench = withHistory(mine, 2, newBench());
      bench.say(theirs.snap());
      isDone = bench.finishesWithin(steps);
      bench.cut();
      bench.run();
      expect(bench.left).toBe("the connection to the leader is gone (peer)");
      bench.settleRole();
      const [zxid, digest] = [bench.lastZxid, bench.tree.treeDigest.to53()];
      outcomes.add(zxid);
      const history = zxid === formatZxid(mine.last) ? mine : theirs;
      expectTree(bench, history);
      bench.settle({ onDiskDone: () => {} });
      expect(bench.names().filter((name) => name.endsWith(".tmp"))).toEqual([]);
      bench.restart(true);
      expect([bench.lastZxid, bench.tree.treeDigest.to53()]).toEqual([zxid, digest]);
    }
    expect(outcomes).toEqual(new Set(["0x100000002", "0x100000005"]));
  },
);

test.each(BENCHES)(
  "learner sync: a power failure at any step of a snapshot leaves the old or the new history (old tree %s)",
  (_, newBench) => {
    const mine = new History(1).fill(2, "/mine");
    const theirs = new History(2).fill(5);
    const outcomes = new Set<string>();
    for (let steps = 0, isDone = false; !isDone; steps++) {
      const bench = withHistory(mine, 2, newBench());
      bench.say(theirs.snap(), newLeader(2));
      isDone = bench.finishesWithin(steps);
      bench.restart(true);
      outcomes.add(bench.lastZxid);
      expectTree(bench, bench.lastZxid === formatZxid(mine.last) ? mine : theirs);
    }
    expect(outcomes).toEqual(new Set(["0x100000002", "0x200000005"]));
  },
);

test("learner sync: the txns after a fuzzy snapshot are applied again, without a digest mismatch", () => {
  const theirs = new History(2).fill(3);
  const zxid = theirs.last;
  const [a, b] = [theirs.create("/a"), theirs.create("/b")];
  const bench = withHistory(new History(1));
  bench.say(theirs.snap(zxid));
  bench.run();
  expect(bench.lastZxid).toBe("0x200000003");
  bench.say(...pair(theirs.txns[2]!), ...pair(a), ...pair(b), newLeader(2));
  bench.run();
  bench.say(upToDate(), ...pair(theirs.create("/c")));
  expectTree(bench, theirs);
  expect(bench.trace.filter((line) => line.startsWith("error"))).toEqual([]);
});

test("learner sync: a disk without space for the snapshot stops the server", () => {
  const bench = withHistory(new History(1).fill(1));
  bench.capacity = 0;
  bench.say(new History(1).fill(5).snap());
  bench.run();
  expect(bench.halted).toMatch(/^3 the leader's snapshot: data.*full/);
});

test("learner sync: the leader does not time out while the learner waits for its own disk", () => {
  const bench = withHistory(new History(1).fill(1));
  bench.say(new History(1).fill(5).snap());
  while (bench.learner.deadline() !== Infinity) expect(bench.step()).toBe(true);
  expect(bench.left).toBeUndefined();
  bench.advance(100_000);
  bench.run();
  expect(bench.left).toBeUndefined();
  bench.say(newLeader(2));
  bench.run();
  expect(bench.heardLines()).toEqual(["ACK 0x200000000"]);
});

// TRUNC

/** Logged in epoch 1, the last two by no other server. The leader has sent the TRUNC for them. */
function truncating(bench = new LearnerBench()) {
  const mine = new History(1).fill(5);
  const theirs = mine.forkAt(packZxid(1, 3));
  withHistory(mine, 2, bench).say(trunc(theirs.last));
  return { bench, mine, theirs };
}

test("learner sync: TRUNC permanently removes later txns from memory, log and snapshots", () => {
  const { bench, theirs } = truncating();
  expect(bench.paused).toBe(true);
  bench.run();
  expect(bench.paused).toBe(false);
  expectTree(bench, theirs);
  expect(bench.committedLog.max).toBe(theirs.last);
  bench.restart(true);
  expectTree(bench, theirs);
});

test("learner sync: a large tree is freed before the log is reloaded after a TRUNC", () => {
  const { bench, mine, theirs } = truncating(freeing());
  const counts = new Set([bench.tree.nodeCount]);
  while (bench.step()) counts.add(bench.tree.nodeCount);
  expect([...counts]).toEqual([mine, new History(1), theirs].map(({ tree }) => tree.nodeCount));
  expectTree(bench, theirs);
});

test("ZOOKEEPER-1489: txns logged after a TRUNC directly follow the remaining ones", () => {
  const mine = new History(1).fill(5);
  const [bench, theirs] = [withHistory(mine), mine.forkAt(packZxid(1, 3))];
  theirs.beginEpoch(2);
  const [a, b] = [theirs.create("/a"), theirs.create("/b")];
  bench.say(trunc(packZxid(1, 3)), ...pair(a), newLeader(2), proposal(b));
  bench.run();
  expect(bench.heardLines()).toEqual(["ACK 0x200000000", "ACK 0x200000002"]);
  bench.restart(true);
  expectTree(bench, theirs);
  expect(bench.epochs.current).toBe(2);
});

test("learner sync: a role change or power failure at any step of a TRUNC leaves the old or the new history", () => {
  for (const power of [false, true]) {
    const outcomes = new Set<string>();
    for (let steps = 0, isDone = false; !isDone; steps++) {
      const { bench, mine, theirs } = truncating();
      isDone = bench.finishesWithin(steps);
      if (!power) {
        bench.cut();
        bench.run();
        expect(bench.left).toBe("the connection to the leader is gone (peer)");
        bench.settleRole();
        expectTree(bench, theirs);
      }
      bench.restart(power);
      outcomes.add(bench.lastZxid);
      expectTree(bench, bench.lastZxid === formatZxid(mine.last) ? mine : theirs);
    }
    expect(outcomes).toEqual(new Set(power ? ["0x100000005", "0x100000003"] : ["0x100000003"]));
  }
});

test("learner sync: after a TRUNC to a zxid older than its files, the learner asks the same leader for a snapshot", () => {
  const theirs = new History(1).fill(3);
  const bench = asked(new LearnerBench(), 1);
  // All there is here is a snapshot of 1:3: nothing leads to 1:1.
  bench.say(theirs.snap(), newLeader(1));
  bench.run();
  betweenRoles(bench);
  asked(bench, 2);
  bench.say(trunc(packZxid(1, 1)));
  bench.run();
  expect(bench.left).toBeUndefined();
  expectTree(bench, theirs);
  bench.connected();
  expect(bench.heardLines()).toEqual(["FOLLOWERINFO 0x200000000"]);
  bench.say(leaderInfo(2));
  const [answer] = bench.heard();
  // It does not count with this answer, or it would be less than it has acknowledged.
  expect(answer).toMatchObject({ type: "ACKEPOCH", zxid: 0 });
  expect([...answer!.data!]).toEqual([255, 255, 255, 255]);
  const shorter = theirs.forkAt(packZxid(1, 1));
  bench.say(shorter.snap(), newLeader(2));
  bench.run();
  expect(bench.heardLines()).toEqual(["ACK 0x200000000"]);
  expectTree(bench, shorter);
  bench.cut();
  asked(bench, 2).say(diff(shorter.last));
  expect(bench.left).toBeUndefined();
});

test("learner sync: a learner that requested a snapshot refuses any other kind of sync", () => {
  const bench = asked(new LearnerBench(), 1);
  bench.say(new History(1).fill(3).snap(), newLeader(1));
  bench.run();
  betweenRoles(bench);
  // The first leader is lost before the TRUNC is refused.
  asked(bench, 2).say(trunc(packZxid(1, 1)));
  bench.cut();
  bench.run();
  expect(bench.left).toContain("is gone");
  asked(bench, 2).say(trunc(packZxid(1, 1)));
  bench.run();
  bench.connected();
  bench.say(leaderInfo(2), diff(packZxid(2, 0)));
  expect(bench.left).toBe("the leader sent DIFF, which cannot come while choosing");
});

test("ZOOKEEPER-3701: a disk error during a TRUNC stops the server", () => {
  const { bench, theirs } = truncating();
  while (!bench.trace.some((line) => line.startsWith("truncate log"))) expect(bench.step()).toBe(true);
  for (const [name, file] of bench.files) if (name.startsWith("log/")) file.failure = "io";
  bench.run();
  expect(bench.halted).toMatch(/^3 the transaction log cannot be cut after 0x100000003/);
  bench.restart(false);
  expectTree(bench, theirs);
});
