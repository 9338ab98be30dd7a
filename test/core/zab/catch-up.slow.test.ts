import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import type { JoinOptions, ScriptedLearner } from "./leader-bench.ts";
import { LeaderBench, TICK, show, stretch, z } from "./leader-bench.ts";

const LONG = stretch(1, 1, 1300);

/** A leader in epoch 2 that is established with server 1, which has its whole history. */
function established(...[options]: ConstructorParameters<typeof LeaderBench>): LeaderBench {
  const bench = new LeaderBench(options).lead();
  const last = options?.history?.at(-1) ?? z("0:0");
  bench.join(1, { last });
  expect(bench.serving).toBe(true);
  bench.journal.length = 0;
  return bench;
}

/** Server 2 joins with `history`. */
function joinWith(bench: LeaderBench, history: readonly Zxid[], options?: Partial<JoinOptions>): ScriptedLearner {
  const learner = Object.assign(bench.accept(2), { history: [...history] });
  learner.join(options);
  return learner;
}

/** A new server whose snapshot has begun. The leader has taken no further step. */
function inSnap(bench: LeaderBench, id: number, { stalled = false } = {}): ScriptedLearner {
  const learner = Object.assign(bench.accept(id), { stalled });
  learner.announce(0);
  learner.promise(z("0:0"), 0);
  return learner;
}

describe("synchronizing a learner", () => {
  test("a learner that is far behind gets txns from the log on disk, then from memory", () => {
    const bench = established({ history: LONG });
    bench.create("/uncommitted");
    const learner = joinWith(bench, LONG.slice(0, 100));
    const heard = learner.takeHeard();
    expect(heard.slice(0, 4)).toEqual(["LEADERINFO 2:0", "DIFF 1:1300", "PROPOSAL 1:101", "COMMIT 1:101"]);
    expect(heard.slice(-5).join()).toBe("PROPOSAL 1:1300,COMMIT 1:1300,NEWLEADER 2:0,PROPOSAL 2:1,UPTODATE -1");
    expect([learner.history, show(learner.committed)]).toEqual([[...LONG, z("2:1")], "1:1300"]);
  });

  test("a learner gets a snapshot if log sync is off or the log is too large relative to the snapshot", () => {
    for (const ensemble of [{ snapshotSizeFactor: -1 }, { snapshotSizeFactor: 0.0001 }]) {
      const bench = established({ history: LONG, ensemble });
      const learner = joinWith(bench, LONG.slice(0, 100));
      expect(learner.takeHeard().slice(1, 3)).toEqual(["SNAP 2:0", "tree of 1300"]);
    }
  });

  test("a learner gets a snapshot if the log on disk cannot be read", () => {
    const bench = established({ history: LONG });
    bench.diskHeld = true;
    const learner = joinWith(bench, LONG.slice(0, 100), { until: "promised" });
    bench.drained(learner.conn);
    bench.pass(5 * TICK - 1);
    expect(learner.takeHeard()).not.toContain("SNAP 2:0");
    bench.pass(1);
    expect(learner.takeHeard()).toContain("SNAP 2:0");
  });

  test("a learner with txns that the leader lacks gets a TRUNC and then the later txns", () => {
    const bench = established({ history: [...stretch(1, 1, 5), ...stretch(2, 1, 2)] });
    const learner = joinWith(bench, stretch(1, 1, 8));
    expect(learner.takeHeard().slice(1, 4)).toEqual(["TRUNC 1:5", "PROPOSAL 2:1", "COMMIT 2:1"]);
    expect(learner.history).toEqual([...stretch(1, 1, 5), ...stretch(2, 1, 2)]);
  });

  test("ZOOKEEPER-2832, 1549: a Java learner gets a snapshot instead of a TRUNC", () => {
    const bench = established({ history: stretch(1, 1, 5) });
    const learner = joinWith(bench, stretch(1, 1, 8), { info: { isVivarium: false } });
    expect(learner.takeHeard().slice(1, 3)).toEqual(["SNAP 2:0", "tree of 5"]);
    expect(learner.history).toEqual(stretch(1, 1, 5));
  });

  test("ZOOKEEPER-4352: a new server gets a snapshot, however short the history is", () => {
    const bench = established({ history: stretch(1, 1, 2) });
    const learner = bench.join(2);
    expect(learner.takeHeard().slice(1, 3)).toEqual(["SNAP 2:0", "tree of 2"]);
  });

  test("ZOOKEEPER-3104: NEWLEADER follows all txns that were committed while the snapshot was sent", () => {
    const bench = established({ history: stretch(1, 1, 3000) });
    bench.join(2, { last: z("1:3000") });
    const followers = [...bench.learners.values()];
    const learner = inSnap(bench, 5);
    // The first slice is on its way; txns are committed before the next.
    for (let i = 1; i <= 3; i++) {
      bench.create(`/during-${i}`);
      for (const follower of followers) follower.ack(z(`2:${i}`));
    }
    expect(bench.committed.length).toBe(3);
    expect(learner.takeHeard().join(" ")).toBe("LEADERINFO 2:0 SNAP 2:0");
    bench.run();
    expect(learner.takeHeard()).toEqual([
      "tree of 3000",
      "PROPOSAL 2:1",
      "COMMIT 2:1",
      "PROPOSAL 2:2",
      "COMMIT 2:2",
      "PROPOSAL 2:3",
      "COMMIT 2:3",
      "NEWLEADER 2:0",
    ]);
  });

  test("txns committed during a snapshot transfer are read from disk if they no longer fit in memory", () => {
    const bench = established({ history: stretch(1, 1, 2500), ensemble: { snapshotSizeFactor: 0.0001 } });
    const learner = inSnap(bench, 2, { stalled: true });
    for (let i = 1; i <= 1200; i++) bench.create(`/z2:${i}`);
    bench.diskHeld = false;
    while (bench.pendingCount > 0) bench.completeDisk();
    const one = bench.learners.values().next().value!;
    for (let i = 1; i <= 1200; i++) one.ack(z(`2:${i}`));
    expect(bench.committed.length).toBe(1200);
    learner.resume();
    bench.run();
    const heard = learner.takeHeard();
    expect(heard.slice(-3)).toEqual(["PROPOSAL 2:1200", "COMMIT 2:1200", "NEWLEADER 2:0"]);
    expect(learner.history).toEqual([...stretch(1, 1, 2500), ...stretch(2, 1, 1200)]);
  });

  test("the send queue for a slow learner stays bounded during a snapshot", () => {
    const bench = established({ history: stretch(1, 1, 400), bytesOfData: 20_000 });
    const learner = inSnap(bench, 2, { stalled: true });
    let rounds = 0;
    let most = 0;
    for (; !learner.takeHeard().includes("NEWLEADER 2:0"); rounds++) {
      expect(rounds).toBeLessThan(100);
      bench.run();
      most = Math.max(most, learner.unread);
      learner.resume();
      learner.stalled = true;
    }
    expect(rounds).toBeGreaterThan(5);
    expect(most).toBeLessThan(2 * 1024 * 1024);
    expect(learner.history.length).toBe(400);
  });

  test("a learner that reads nothing is dropped after initLimit ticks, and one that reads slowly is not", () => {
    const bench = established({ history: stretch(1, 1, 400), bytesOfData: 20_000 });
    const dead = inSnap(bench, 2, { stalled: true });
    const slow = inSnap(bench, 4, { stalled: true });
    for (let i = 0; i < 4; i++) {
      bench.learners.values().next().value!.ack(z("2:0"));
      bench.pass(4 * TICK);
      slow.resume();
      slow.stalled = true;
    }
    expect([dead.closed, slow.closed]).toEqual([true, false]);
  });

  test("a learner that disconnects during its sync leaves no state on the leader", () => {
    const bench = established({ history: stretch(1, 1, 3000) });
    const learner = inSnap(bench, 2);
    expect(bench.tree.cursors.size).toBe(1);
    learner.cut();
    expect(bench.tree.cursors.size).toBe(0);
    inSnap(bench, 2);
    bench.happen((cx) => bench.leave(cx, "test"));
    expect(bench.tree.cursors.size).toBe(0);
  });
});

test("from any starting history, a learner has the leader's history when it is sent NEWLEADER", async () => {
  const steps = fc.record({
    /** How far it shares the leader's history, what it has beyond that, and whether that is of an epoch of its own. */
    shared: fc.nat(1300),
    extra: fc.nat(3),
    foreign: fc.boolean(),
    isVivarium: fc.boolean(),
  });
  const history = [...stretch(1, 1, 400), ...stretch(2, 1, 450), ...stretch(4, 1, 450)];
  await fc.assert(
    fc.property(fc.array(steps, { minLength: 1, maxLength: 4 }), (learners) => {
      const bench = established({ history });
      for (const { shared, extra, foreign, isVivarium } of learners) {
        const kept = history.slice(0, shared);
        const last = kept.at(-1) ?? z("0:0");
        const own = [...kept, ...beyond(last, history, extra, foreign)];
        const learner = joinWith(bench, own, { accepted: 4, current: 0, info: { isVivarium } });
        expect(learner.takeHeard().at(-1)).toBe("UPTODATE -1");
        expect(learner.history).toEqual(history);
        expect(isVivarium || !learner.wasCut).toBe(true);
      }
    }),
    { seed: 3, numRuns: 15 },
  );
});

/** Txns that were proposed after `last` and are in no other history: of an epoch that got no further, or the rest of one. */
function beyond(last: Zxid, history: readonly Zxid[], count: number, foreign: boolean): Zxid[] {
  if (foreign && last >= z("2:450")) return last === z("2:450") ? stretch(3, 1, count) : [];
  const ends = ["1:400", "2:450", "4:450"].map(z);
  if (!ends.includes(last) || !history.includes(last)) return [];
  return Array.from({ length: count }, (_, i) => (last + 1 + i) as Zxid);
}
