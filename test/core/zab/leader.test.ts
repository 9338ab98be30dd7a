import { describe, expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { PacketType, writePacket } from "../../../core/protocol/quorum-packets.ts";
import { established, LeaderBench, TICK, show, stretch, z } from "./leader-bench.ts";

/** How a learner without a history joins where there is none to speak of. */
const EMPTY = ["SNAP 1:0", "tree of 0"];
const HISTORY = stretch(1, 1, 3);

describe("discovery", () => {
  test("the new epoch exceeds every epoch that a quorum has accepted, and is durable before it is sent", () => {
    const bench = new LeaderBench({ history: HISTORY });
    bench.diskHeld = true;
    bench.lead();
    const learner = bench.accept(1);
    learner.announce(4);
    expect([bench.journal, learner.takeHeard(), bench.leader.epoch]).toEqual([[], [], 0]);
    bench.diskHeld = false;
    bench.run();
    expect([bench.journal, learner.takeHeard()]).toEqual([["promised 5"], ["LEADERINFO 5:0"]]);
    expect(bench.leader.epoch).toBe(5);
  });

  test("observers and non-members do not count towards the quorum, but the new epoch exceeds theirs", () => {
    const bench = new LeaderBench({ observers: [4] }).lead();
    bench.accept(4).announce(7, { observer: true });
    bench.accept(9).announce(3);
    bench.run();
    expect(bench.journal).toEqual([]);
    bench.accept(2).announce(0);
    bench.run();
    expect(bench.journal).toEqual(["promised 8"]);
  });

  test("a server that connects after the epoch is chosen is sent that epoch", () => {
    const bench = new LeaderBench({ observers: [4] }).lead();
    bench.join(1, { until: "announced" });
    const late = bench.accept(2);
    late.announce(1);
    const observer = bench.accept(4);
    observer.announce(9, { observer: true });
    expect([late.takeHeard(), observer.takeHeard()]).toEqual([["LEADERINFO 1:0"], ["LEADERINFO 1:0"]]);
  });

  test("a voter that has accepted a later epoch can only follow after another election", () => {
    const bench = new LeaderBench().lead();
    bench.join(1);
    const late = bench.accept(2);
    late.announce(9);
    bench.run();
    expect([late.takeHeard(), bench.left, bench.epochs.accepted]).toEqual([
      [],
      "server 2 has promised epoch 9 before",
      9,
    ]);
  });

  test("a learner that is ahead of the leader is refused, and the leader waits for others", () => {
    const bench = new LeaderBench({ history: HISTORY }).lead();
    const longer = bench.join(1, { last: z("1:4"), current: 1, until: "promised" });
    const newer = bench.join(2, { last: z("1:1"), current: 2, accepted: 1, until: "promised" });
    expect([longer.closed, newer.closed, bench.left]).toEqual([true, true, undefined]);
    expect(bench.journal.at(-1)).toBe("closing a learner's connection: it is ahead of this leader");
    expect(new LeaderBench({ epoch: 1 }).lead().join(1, { last: z("1:0") }).closed).toBe(true);
    bench.join(1, { last: z("1:2") });
    expect(bench.serving).toBe(true);
  });

  test("an ACKEPOCH with zxid -1 is not counted", () => {
    const bench = new LeaderBench({ history: HISTORY }).lead();
    const empty = bench.join(2, { last: -1 as Zxid, current: 0, accepted: 0, until: "promised" });
    expect([empty.closed, bench.journal]).toEqual([false, ["promised 2"]]);
  });

  test("the leader steps down at once if its quorum needs a voter that accepted the epoch from another leader", () => {
    const bench = new LeaderBench({ history: HISTORY }).lead();
    bench.join(1, { last: z("1:3"), current: -1, until: "promised" });
    expect(bench.left).toBe("epoch 2 was promised to another leader as well");
  });

  test("a learner with an invalid handshake is refused, and one line is logged", () => {
    const bench = new LeaderBench().lead();
    const why = (): string => bench.journal.at(-1)!.replace(/^closing a learner's connection: /, "");
    const reasons: string[] = [];
    const turnedAway = (act: (learner: ReturnType<LeaderBench["accept"]>) => void): void => {
      const learner = bench.accept(1);
      act(learner);
      expect(learner.closed).toBe(true);
      reasons.push(why());
      bench.run();
    };
    turnedAway((learner) => learner.announce(0, { info: { protocolVersion: 1 } }));
    turnedAway((learner) => learner.announce(0, { info: { protocolVersion: 0x11000 } }));
    turnedAway((learner) => learner.announce(0, { info: { configVersion: 5 as Zxid } }));
    turnedAway((learner) => learner.announce(0, { info: { serverId: 3 } }));
    turnedAway((learner) => learner.announce(2 ** 21 - 2));
    turnedAway((learner) => learner.say((w) => writePacket(w, PacketType.followerInfo, 0 as Zxid, new Uint8Array(7))));
    turnedAway((learner) => learner.ack(z("1:1")));
    turnedAway((learner) => learner.sayBytes(new Uint8Array(64).fill(0x7f)));
    turnedAway((learner) => learner.sayBytes(new Uint8Array(64).fill(0xff)));
    turnedAway((learner) => {
      learner.announce(0);
      bench.run();
      learner.ack(z("1:1"));
    });
    expect(reasons).toEqual([
      "it speaks version 1 of the protocol",
      "it speaks version 69632 of the protocol",
      "it knows a newer configuration",
      "it has the id of this server",
      "it says that it has accepted epoch 2097150",
      "it sent no server id",
      "ACK is not what it may send now (arriving)",
      "it sent a malformed packet",
      "type -1 is not what it may send now (arriving)",
      "ACK is not what it may send now (invited)",
    ]);
    expect(bench.left).toBe(undefined);
  });

  test("if a server connects twice, its older connection is closed", () => {
    const bench = new LeaderBench().lead();
    const older = bench.join(1, { until: "announced" });
    const newer = bench.join(1);
    expect([older.closed, newer.closed, bench.serving]).toEqual([true, false, true]);
    expect(bench.leader.describe().learners.map(({ id }) => id)).toEqual([1]);
  });

  test.each([
    ["no quorum agreed on an epoch within initLimit", () => {}],
    [
      "no quorum acknowledged the new epoch within initLimit",
      (bench: LeaderBench) => void bench.join(1, { until: "announced" }),
    ],
    [
      "no quorum acknowledged this leader's history in time",
      (bench: LeaderBench) => void bench.join(1, { until: "promised" }),
    ],
  ])("the leader steps down after initLimit ticks if %s", (reason, prepare) => {
    const bench = new LeaderBench().lead();
    bench.pass(TICK / 4);
    prepare(bench);
    bench.pass(9 * TICK);
    expect(bench.left).toBe(undefined);
    bench.pass(TICK + 10);
    expect(bench.left).toBe(reason);
  });

  test("after leader.maxTimeToWaitForEpoch, the leader steps down as soon as a voter is looking again", () => {
    const bench = new LeaderBench({ ensemble: { maxTimeToWaitForEpoch: 500 } }).lead();
    const voterLooks = (): void => bench.happen((cx) => bench.leader.onVoterLooks(cx));
    voterLooks();
    bench.pass(600);
    expect(bench.left).toBe(undefined);
    voterLooks();
    expect(bench.left).toBe("voters look for a leader again");
  });

  test("leader.maxTimeToWaitForEpoch has no effect once the epoch is agreed, or if it is unset", () => {
    const agreed = new LeaderBench({ ensemble: { maxTimeToWaitForEpoch: 0 } }).lead();
    agreed.join(1, { until: "announced" });
    const untold = new LeaderBench().lead();
    for (const bench of [agreed, untold]) {
      bench.pass(600);
      bench.happen((cx) => bench.leader.onVoterLooks(cx));
      expect(bench.left).toBe(undefined);
    }
  });
});

describe("becoming established", () => {
  test("a leader serves once a quorum has its history and its own epoch is durable", () => {
    const bench = new LeaderBench({ history: HISTORY }).lead();
    const learner = bench.join(1, { last: z("1:3"), until: "promised" });
    expect(learner.takeHeard()).toEqual(["LEADERINFO 2:0", "DIFF 1:3", "NEWLEADER 2:0"]);
    expect(bench.journal).toEqual(["promised 2", "adopted 2"]);
    expect([bench.serving, bench.leader.describe().learners[0]!.synced]).toEqual([false, false]);
    learner.ack(z("2:0"));
    expect(learner.takeHeard()).toEqual(["UPTODATE -1"]);
    expect(bench.journal.slice(2)).toEqual(["established 2 with 1:3", "serves"]);
    expect([bench.voteEpoch, show(bench.tree.lastProcessedZxid)]).toEqual([2, "2:0"]);
    expect(bench.leader.describe().learners[0]).toMatchObject({ id: 1, synced: true, observer: false });
    // It says so again after UPTODATE.
    learner.ack(z("2:0"));
    expect(learner.takeHeard()).toEqual([]);
  });

  test("the leader of a one-server ensemble serves without followers", () => {
    const bench = new LeaderBench({ voters: [3] }).lead().run();
    expect(bench.journal).toEqual(["promised 1", "adopted 1", "established 1 with 0:0", "serves"]);
    bench.create("/a");
    bench.run();
    expect(bench.committed.map(({ zxid }) => show(zxid))).toEqual(["1:1"]);
  });

  test("with reconfig on, the initial configuration gets its version from the first epoch", () => {
    const bench = new LeaderBench({ config: { reconfigEnabled: true } }).lead();
    const learner = bench.join(1, { until: "promised" });
    expect(Buffer.from(learner.lastData!).toString()).toMatch(/^server\.1=.*\nversion=100000000$/s);
    learner.ack(z("1:0"));
    expect(bench.journal).toEqual([
      "promised 1",
      "config 1:0 proposed",
      "adopted 1",
      "established 1 with 0:0",
      "config 1:0 in force, no server designated",
      "serves",
    ]);
  });

  test.each([
    [true, "current", 4],
    [false, "lastSeen", 1],
  ])("only with reconfig on (%s) does the new epoch exceed a config's version", (reconfigEnabled, which, epoch) => {
    const bench = new LeaderBench({ voters: [3], config: { reconfigEnabled } });
    const config = bench.view.current.withVersion(z("3:2"));
    Object.assign(bench.view, { lastSeen: config, [which]: config });
    const { journal } = bench.lead().run();
    expect(journal).toEqual([`promised ${epoch}`, `adopted ${epoch}`, `established ${epoch} with 0:0`, "serves"]);
  });

  test("testingonly.initialZxid applies to the first epoch only", () => {
    const bench = new LeaderBench({ voters: [3], epoch: 1, ensemble: { initialCounter: 7 } }).lead().run();
    expect(show(bench.create("/a").zxid)).toBe("2:1");
  });

  test("sessions get a full timeout when the leader is established", () => {
    const bench = new LeaderBench().lead();
    bench.happen((cx) => bench.state.sessions.add(77n as never, 4000, cx.now));
    bench.pass(8 * TICK);
    bench.join(1);
    expect(bench.state.sessions.earliest()).toBeGreaterThanOrEqual(bench.now + 4000);
  });
});

describe("an established leader", () => {
  test("ZOOKEEPER-1319: a follower that connects before the first txn is sent that txn", () => {
    const bench = new LeaderBench({ history: HISTORY }).lead();
    bench.join(1, { last: z("1:3") });
    const late = bench.join(2, { last: z("1:3") });
    bench.create("/a");
    expect(late.takeHeard().at(-1)).toBe("PROPOSAL 2:1");
  });

  test("the leader commits in order what a quorum has logged, and counts itself once its log is durable", () => {
    const { bench, one, two } = established();
    bench.diskHeld = true;
    bench.create("/a");
    bench.create("/b");
    expect(one.takeHeard()).toEqual(["PROPOSAL 1:1", "PROPOSAL 1:2"]);
    one.ack(z("1:2"));
    expect(bench.committed).toEqual([]);
    // Followers alone are a quorum; the second one has a quorum already.
    two.ack(z("1:1"));
    one.ack(z("1:1"));
    expect(bench.committed.map(({ zxid }) => show(zxid))).toEqual(["1:1"]);
    expect([one.takeHeard(), two.takeHeard()]).toEqual([
      ["COMMIT 1:1"],
      ["PROPOSAL 1:1", "PROPOSAL 1:2", "COMMIT 1:1"],
    ]);
    bench.diskHeld = false;
    bench.run();
    expect(one.takeHeard()).toEqual(["COMMIT 1:2"]);
    expect(bench.journal).toEqual(["proposed 1:1", "proposed 1:2", "committed 1:1", "durable 1:2", "committed 1:2"]);
    expect([bench.leader.outstanding, bench.releases]).toEqual([0, 2]);
  });

  test("an ACK of an unknown zxid, or from a non-voter, commits nothing", () => {
    const { bench, one } = established();
    bench.diskHeld = true;
    const stranger = bench.join(9);
    bench.create("/a");
    one.ack(z("1:5"));
    one.ack(z("7:1"));
    stranger.ack(z("1:1"));
    one.ack(z("1:1"));
    one.ack(z("1:1"));
    expect(bench.committed).toEqual([]);
    expect(one.closed).toBe(false);
  });

  test("ZOOKEEPER-4685: if a follower acknowledges a proposal before NEWLEADER, both ACKs count", () => {
    const { bench, one, two } = established();
    two.cut();
    bench.diskHeld = true;
    bench.create("/a");
    const late = bench.join(2, { until: "promised" });
    expect(late.takeHeard()).toEqual(["LEADERINFO 1:0", ...EMPTY, "NEWLEADER 1:0", "PROPOSAL 1:1"]);
    late.ack(z("1:1"));
    one.ack(z("1:1"));
    expect(bench.committed).toEqual([]);
    late.ack(z("1:0"));
    expect(late.takeHeard()).toEqual(["UPTODATE -1", "COMMIT 1:1"]);
    expect(bench.committed.length).toBe(1);
  });

  test("ZOOKEEPER-4685: an early ACK of a proposal is not mistaken for the ACK of NEWLEADER", () => {
    const bench = new LeaderBench({ history: HISTORY }).lead();
    const learner = bench.join(1, { last: z("1:2"), current: 0, until: "promised" });
    learner.ack(z("1:3"));
    expect([bench.serving, learner.closed]).toEqual([false, false]);
    learner.ack(z("2:0"));
    expect(bench.serving).toBe(true);
  });

  test("ZOOKEEPER-4394: uncommitted proposals are sent only after NEWLEADER, and may then commit at any time", () => {
    const { bench, one } = established();
    bench.diskHeld = true;
    bench.create("/a");
    bench.create("/b");
    one.ack(z("1:1"));
    const late = bench.join(4, { until: "promised" });
    expect(late.takeHeard()).toEqual(["LEADERINFO 1:0", ...EMPTY, "NEWLEADER 1:0", "PROPOSAL 1:1", "PROPOSAL 1:2"]);
    bench.create("/c");
    bench.diskHeld = false;
    bench.run();
    expect(late.takeHeard()).toEqual(["PROPOSAL 1:3", "COMMIT 1:1"]);
    late.ack(z("1:0"));
    expect(late.takeHeard()).toEqual(["UPTODATE -1"]);
  });

  test("observers are sent only committed txns, each complete in an INFORM", () => {
    const { bench } = established({ observers: [5] });
    const observer = bench.join(5, { observer: true });
    expect(observer.takeHeard()).toEqual(["LEADERINFO 1:0", ...EMPTY, "NEWLEADER 1:0", "UPTODATE -1"]);
    bench.diskHeld = true;
    bench.create("/a");
    expect(observer.takeHeard()).toEqual([]);
    [...bench.learners.values()][0]!.ack(z("1:1"));
    [...bench.learners.values()][1]!.ack(z("1:1"));
    expect(observer.takeHeard()).toEqual(["INFORM 1:1"]);
    expect(observer.lastData!.length).toBeGreaterThan(32);
  });

  test("ZOOKEEPER-1277: the last zxid of an epoch is never assigned", () => {
    const bench = new LeaderBench({ ensemble: { initialCounter: 0xffff_fffd } }).lead();
    const one = bench.join(1);
    one.takeHeard();
    bench.create("/a");
    bench.create("/b");
    expect(bench.left).toBe("the epoch has run out of zxids");
    expect(one.takeHeard()).toEqual([`PROPOSAL ${show(packZxid(1, 0xffff_fffe))}`]);
    expect(bench.unapplied.map(({ request }) => show(request.zxid))).toEqual([show(packZxid(1, 0xffff_fffe))]);
  });

  test("a leader that steps down hands its uncommitted proposals back to its server's next role", () => {
    const { bench, one, two } = established();
    bench.diskHeld = true;
    bench.create("/a");
    bench.create("/b");
    one.ack(z("1:1"));
    two.ack(z("1:1"));
    one.cut();
    two.cut();
    bench.pass(20 * TICK);
    expect(bench.left).toBe("a quorum no longer supports this leader");
    expect(bench.unapplied.map(({ request }) => show(request.zxid))).toEqual(["1:2"]);
    expect(bench.committed.length).toBe(1);
  });

  test("a full disk stops the leader's process, since followers may have txns that it could not log", () => {
    const { bench } = established();
    bench.capacity = 0;
    bench.create("/a");
    bench.run();
    expect(bench.halted).toMatch(/^1 no room for the transaction log: /);
    expect(bench.committed).toEqual([]);
  });
});
