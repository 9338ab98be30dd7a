/** The dialogue of a learner and its leader, from the first byte until clients may come. */
import { expect, test } from "vitest";
import { packZxid } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { PacketType } from "../../../core/protocol/quorum-packets.ts";
import { LearnerBench, MEMBERS, membersWith } from "./learner-bench.ts";
import { asked, inDiff, introduced, serving } from "./learner-scenes.ts";
import {
  History,
  commit,
  diff,
  leaderInfo,
  newLeader,
  packet,
  pair,
  ping,
  proposal,
  upToDate,
} from "./scripted-leader.ts";

test("learner: its FOLLOWERINFO packet is the same as Java's, plus nine extra bytes", () => {
  const bench = new LearnerBench();
  bench.begin();
  expect([bench.dialled, bench.learner.kind]).toEqual([["10.0.0.3:2888"], "following"]);
  bench.connected();
  expect(bench.heardBytes()).toBe(
    "0000000b00000000000000000000001d00000000000000010001000000000000000000005649" + "56410000000301ffffffff",
  );
  bench.say(leaderInfo(1));
  bench.run();
  expect(bench.heardBytes()).toBe("0000001200000000000000000000000400000000ffffffff");
  bench.say(diff(0 as Zxid), newLeader(1));
  bench.run();
  expect(bench.heardBytes()).toBe("000000030000000100000000ffffffffffffffff");
  bench.say(upToDate());
  expect(bench.heardBytes()).toBe("000000030000000100000000ffffffffffffffff");
  expect(bench.serving).toBe(true);
  expect(bench.voteEpoch).toBe(1);
  bench.say(ping(packZxid(1, 7)));
  expect(bench.heardBytes()).toBe("00000005000000010000000700000000ffffffff");
});

test("learner: an observer sends OBSERVERINFO", () => {
  const bench = new LearnerBench({ observer: true });
  bench.begin();
  bench.connected();
  expect(bench.heardLines()).toEqual(["OBSERVERINFO 0x0"]);
  expect(bench.learner.kind).toBe("observing");
});

test("learner: the accepted epoch is durable before ACKEPOCH is sent", () => {
  const bench = introduced(new LearnerBench());
  bench.say(leaderInfo(4));
  while (bench.epochs.accepted < 4) {
    expect(bench.heard()).toEqual([]);
    expect(bench.step()).toBe(true);
  }
  expect(bench.heardLines()).toEqual(["ACKEPOCH 0x0"]);
  bench.restart(true);
  expect(bench.epochs.accepted).toBe(4);
});

test("learner: an already accepted epoch is answered with -1, and an earlier one sends it back to election", () => {
  const bench = new LearnerBench();
  inDiff(bench, 4);
  bench.cut();
  expect(bench.left).toContain("the connection to the leader is gone");
  introduced(bench);
  bench.say(leaderInfo(4));
  const [answer] = bench.heard();
  expect(answer).toMatchObject({ type: "ACKEPOCH", zxid: 0 });
  expect([...answer!.data!]).toEqual([255, 255, 255, 255]);
  bench.cut();
  introduced(bench);
  bench.say(leaderInfo(3));
  expect(bench.left).toBe("the leader's epoch 3 is over: this server has accepted epoch 4");
});

test("learner: a non-voter follows a leader with an earlier epoch, and keeps its later accepted epoch", () => {
  const bench = inDiff(new LearnerBench({ observer: true }), 5);
  bench.say(newLeader(5));
  bench.run();
  bench.cut();
  bench.makeStranger();
  inDiff(bench, 4);
  bench.say(newLeader(4));
  bench.run();
  expect(bench.heardLines()).toEqual(["ACK 0x400000000"]);
  expect([bench.epochs.accepted, bench.epochs.current]).toEqual([5, 5]);
});

test("learner: a leader with another protocol version is refused", () => {
  const bench = introduced(new LearnerBench());
  bench.say(packet(PacketType.leaderInfo, packZxid(1, 0), Uint8Array.of(0, 1, 0x10, 0)));
  expect(bench.left).toContain("the leader speaks version 69632 of the protocol");
});

test("learner: dials an unreachable leader ten times with pauses, then returns to election", () => {
  const bench = new LearnerBench();
  bench.begin();
  const times: number[] = [];
  for (let i = 0; i < 9; i++) {
    bench.cut("refused");
    times.push(bench.learner.deadline() - bench.now);
    bench.toDeadline();
  }
  expect(times).toEqual(Array.from({ length: 9 }, () => 100));
  expect(bench.dialled.length).toBe(10);
  bench.cut("refused");
  expect(bench.left).toBe("the leader cannot be reached (refused)");
});

test("learner: a connection that closes before the leader sends anything counts as a failed attempt", () => {
  const bench = introduced(new LearnerBench());
  bench.advance(50);
  bench.cut("peer");
  expect(bench.left).toBeUndefined();
  expect(bench.learner.deadline() - bench.now).toBe(100);
  bench.toDeadline();
  expect(bench.dialled.length).toBe(2);
  bench.connected();
  expect(bench.heardLines()).toEqual(["FOLLOWERINFO 0x0"]);
});

test("learner: stops redialing a leader whose connection stays open for a second and closes without data", () => {
  const bench = introduced(new LearnerBench());
  bench.advance(1000);
  bench.cut("peer");
  expect(bench.left).toBe("the leader cannot be reached (peer)");
});

test("learner: all connection attempts together take at most initLimit, even if one hangs", () => {
  const bench = new LearnerBench();
  bench.begin();
  const began = bench.now;
  expect(bench.toDeadline() - began).toBe(10_000);
  expect(bench.left).toBe("the leader could not be reached in time");
  expect(bench.closed).toBe(true);
});

test("learner: a leader with an unknown address is retried as long as one that refuses connections", () => {
  const bench = new LearnerBench();
  bench.makeStranger(3);
  bench.begin();
  for (let i = 0; i < 9; i++) bench.toDeadline();
  expect(bench.left).toBe("the leader's address is unknown");
  expect(bench.dialled).toEqual([]);
});

test("learner: a silent leader times out after initLimit before NEWLEADER, and after syncLimit afterwards", () => {
  const early = inDiff(new LearnerBench(), 1);
  const heardAt = early.now;
  expect(early.toDeadline() - heardAt).toBeGreaterThan(9_000);
  expect(early.left).toMatch(/^the leader was silent for 100\d\d ms$/);
  const bench = serving(new LearnerBench(), new History(1).fill(1), 1);
  const at = bench.now;
  const deadline = bench.toDeadline();
  expect(deadline - at).toBeGreaterThan(4_900);
  expect(deadline - at).toBeLessThanOrEqual(5_000);
  expect(bench.left).toMatch(/^the leader was silent/);
});

test("ZOOKEEPER-2355: a learner does not adopt the zxid of a DIFF packet as its last zxid", () => {
  const bench = asked(new LearnerBench(), 1);
  bench.say(diff(packZxid(1, 9)));
  bench.cut();
  expect(bench.lastZxid).toBe("0x0");
  bench.settleRole();
  introduced(bench);
  bench.say(leaderInfo(2));
  bench.run();
  expect(bench.heardLines()).toEqual(["ACKEPOCH 0x0"]);
});

test("ZOOKEEPER-1367: the txns of a DIFF are applied like any others, including session txns", () => {
  const history = new History(1);
  history.createSession(0x300n, 4000);
  history.create("/a", "hello");
  history.create("/e", "x", 0x300n, 2, true);
  const bench = serving(new LearnerBench(), history, 1);
  expect(bench.tree.treeDigest.equals(history.tree.treeDigest)).toBe(true);
  expect([...bench.state.sessions.committed()]).toEqual([[0x300n, 4000]]);
  expect(bench.committedLog.max).toBe(history.last);
  expect(bench.trace.filter((line) => line.startsWith("error"))).toEqual([]);
});

test("ZOOKEEPER-3911, 4643, 4646: the history is durable before the epoch, and the epoch before NEWLEADER is acknowledged", () => {
  const bench = inDiff(new LearnerBench(), 1);
  const history = new History(1).fill(3);
  bench.trace.length = 0;
  bench.say(...history.txns.flatMap(pair), newLeader(1));
  bench.run();
  const order = bench.trace.map((line) => line.replace(/\/version-2\//, ":"));
  expect(order).toEqual([
    "sync log:log.100000001",
    "syncDirectory log/version-2",
    "sync data:newestLog.100000001",
    "syncDirectory data/version-2",
    "remove data:currentEpoch.tmp",
    "sync data:currentEpoch.tmp",
    "rename data:currentEpoch.tmp data/version-2/currentEpoch",
    "syncDirectory data/version-2",
    "adopted 1",
    "said ACK 0x100000000",
  ]);
});

test("ZOOKEEPER-4643: a power failure before NEWLEADER is acknowledged never leaves the epoch ahead of the history", () => {
  const history = new History(1).fill(3);
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const bench = inDiff(new LearnerBench(), 1);
    bench.say(...history.txns.flatMap(pair), newLeader(1));
    isDone = bench.finishesWithin(steps);
    const acknowledged = bench.heardLines().includes("ACK 0x100000000");
    bench.restart(true);
    if (bench.epochs.current === 1) expect(bench.lastZxid).toBe("0x100000003");
    if (acknowledged) expect(bench.epochs.current).toBe(1);
  }
});

test("ZOOKEEPER-4685: NEWLEADER is acknowledged first, and then the uncommitted proposals", () => {
  const bench = inDiff(new LearnerBench(), 1);
  const history = new History(1).fill(4);
  const [a, b, c, d] = history.txns;
  bench.say(...pair(a!), proposal(b!), proposal(c!));
  bench.run();
  expect(bench.heard()).toEqual([]);
  bench.say(newLeader(1), proposal(d!));
  bench.run();
  expect(bench.heardLines()).toEqual(["ACK 0x100000000", "ACK 0x100000002", "ACK 0x100000003", "ACK 0x100000004"]);
});

test("ZOOKEEPER-4394: a proposal from before NEWLEADER may be committed between NEWLEADER and UPTODATE", () => {
  const bench = inDiff(new LearnerBench(), 1);
  const [a, b] = new History(1).fill(2).txns;
  bench.say(proposal(a!), newLeader(1), commit(a!));
  expect(bench.lastZxid).toBe("0x100000001");
  bench.run();
  bench.say(proposal(b!), commit(b!), upToDate());
  bench.run();
  expect(bench.lastZxid).toBe("0x100000002");
  // What came after NEWLEADER is acknowledged even if others were faster: a leader watches for it.
  expect(bench.heardLines()).toEqual(["ACK 0x100000000", "ACK 0x100000000", "ACK 0x100000002"]);
  expect(bench.left).toBeUndefined();
});

test("learner: a NEWLEADER of another epoch sends it back to election", () => {
  const bench = inDiff(new LearnerBench(), 2);
  bench.say(newLeader(1));
  expect(bench.left).toBe("the leader said NEWLEADER of 0x100000000 in epoch 2");
});

test("learner: proposals that are already logged are skipped, and so are their commits", () => {
  const history = new History(1).fill(3);
  const bench = serving(new LearnerBench(), history, 1);
  bench.say(...history.txns.flatMap(pair));
  expect(bench.left).toBeUndefined();
  expect(bench.committed.length).toBe(3);
});

test("learner: a COMMIT that is out of order or has no proposal sends it back to election", () => {
  const [a, b] = new History(1).fill(2).txns;
  const unknown = inDiff(new LearnerBench(), 1);
  unknown.say(commit(a!));
  expect(unknown.left).toBe("the leader committed 0x100000001, which it had not proposed");
  const early = inDiff(new LearnerBench(), 1);
  early.say(proposal(a!), proposal(b!), commit(b!));
  expect(early.left).toBe("the leader committed 0x100000002 where 0x100000001 has to come");
  expect(early.unapplied.map(({ request }) => request.zxid)).toEqual([a!.zxid, b!.zxid]);
});

test("learner: a proposal with an undecodable txn or a wrong zxid is not logged, and it leaves the leader", () => {
  const [a, b] = new History(1).fill(2).txns;
  const garbage = inDiff(new LearnerBench(), 1);
  garbage.say(proposal({ zxid: a!.zxid, payload: a!.payload.slice(0, 40) }));
  expect(garbage.left).toBe("the leader proposed 0x100000001, which cannot be decoded");
  const other = inDiff(new LearnerBench(), 1);
  other.say(proposal({ zxid: a!.zxid, payload: b!.payload }));
  expect(other.left).toBe("the leader proposed 0x100000001 with the txn of 0x100000002");
  for (const bench of [garbage, other]) {
    bench.settleRole();
    expect(bench.names().some((name) => name.startsWith("log/"))).toBe(false);
  }
});

test("learner: a malformed packet sends it back to election", () => {
  const bench = inDiff(new LearnerBench(), 1);
  bench.say(new Uint8Array(20).fill(0x7f));
  expect(bench.left).toBe("the leader sent a malformed packet");
  expect(bench.closed).toBe(true);
});

test("learner: an unexpected packet sends it back to election, and the log names the packet and the phase", () => {
  const zxid = packZxid(1, 1);
  const known = Object.values(PacketType);
  const expected = new Map<string, readonly number[]>([
    ["introduced", [PacketType.leaderInfo]],
    ["choosing", [PacketType.diff, PacketType.trunc, PacketType.snap]],
    ["syncing", [2, 4, 5, 9, 10]],
    ["adopted", [2, 4, 5, 9, 12]],
    ["broadcasting", [2, 4, 5, 6, 7, 9, 12]],
  ]);
  for (const [phase, may] of expected) {
    for (const type of known.filter((each) => !may.includes(each))) {
      const bench = introduced(new LearnerBench());
      if (phase !== "introduced") bench.say(leaderInfo(1));
      bench.run();
      if (phase !== "introduced" && phase !== "choosing") bench.say(diff(0 as Zxid));
      if (phase === "adopted" || phase === "broadcasting") bench.say(newLeader(1));
      bench.run();
      if (phase === "broadcasting") bench.say(upToDate());
      bench.say(packet(type, zxid));
      expect(bench.left).toMatch(new RegExp(`^the leader sent [A-Z]+, which cannot come while ${phase}$`));
    }
  }
});

test("learner: an unknown packet type and a repeated UPTODATE are ignored", () => {
  const bench = serving(new LearnerBench(), new History(1).fill(1), 1);
  bench.say(packet(77, 0 as Zxid), upToDate(), packet(-5, 0 as Zxid), ping(packZxid(1, 1)));
  expect(bench.left).toBeUndefined();
  expect(bench.heardLines()).toEqual(["PING 0x100000001"]);
  expect(bench.trace.at(-2)).toBe("error: the leader said UPTODATE again");
});

test("learner: pings before UPTODATE are not answered", () => {
  const bench = inDiff(new LearnerBench(), 1);
  bench.say(ping(0 as Zxid), newLeader(1), ping(0 as Zxid));
  bench.run();
  bench.say(ping(0 as Zxid));
  expect(bench.heardLines()).toEqual(["ACK 0x100000000"]);
});

test("learner: the result does not depend on how the stream is split", () => {
  const history = new History(1).fill(3);
  const whole = [diff(0 as Zxid), ...history.txns.flatMap(pair), newLeader(1)];
  for (const size of [1, 7, 64]) {
    const bench = asked(new LearnerBench(), 1);
    const bytes = whole.flatMap((each) => [...each]);
    for (let at = 0; at < bytes.length; at += size) bench.say(Uint8Array.from(bytes.slice(at, at + size)));
    bench.run();
    expect(bench.heardLines()).toEqual(["ACK 0x100000000"]);
    expect(bench.tree.treeDigest.equals(history.tree.treeDigest)).toBe(true);
  }
});

test("ZOOKEEPER-2845: a learner that leaves its leader keeps uncommitted txns, so memory matches the log", () => {
  const history = new History(1).fill(2);
  const bench = serving(new LearnerBench(), history, 1);
  const [c, d] = [history.create("/c"), history.create("/d")];
  bench.say(proposal(c), proposal(d), commit(c));
  bench.cut();
  expect(bench.unapplied.map(({ request }) => request.zxid)).toEqual([d.zxid]);
  bench.settleRole();
  expect(bench.lastZxid).toBe("0x100000004");
  introduced(bench);
  bench.say(leaderInfo(2));
  bench.run();
  expect(bench.heardLines()).toEqual(["ACKEPOCH 0x100000004"]);
  bench.restart(true);
  expect(bench.lastZxid).toBe("0x100000004");
  expect(bench.tree.treeDigest.equals(history.tree.treeDigest)).toBe(true);
});

test("learner: the leader's config is ignored with reconfig off; else used at once, activated at UPTODATE", () => {
  const text = `${MEMBERS}\nversion=100000000`;
  const off = inDiff(new LearnerBench(), 1);
  off.say(newLeader(1, text));
  off.run();
  off.say(upToDate());
  expect(off.trace.filter((line) => line.startsWith("config "))).toEqual([]);
  const on = inDiff(new LearnerBench({ config: { reconfigEnabled: true } }), 1);
  on.trace.length = 0;
  on.say(newLeader(1, text));
  expect(on.trace[0]).toBe("config 1:0 proposed");
  on.run();
  expect(on.trace.filter((line) => line.includes("in force"))).toEqual([]);
  on.trace.length = 0;
  on.say(upToDate());
  expect(on.trace).toEqual(["config 1:0 in force, no server designated", "serves", "said ACK 0x100000000"]);
  const bad = inDiff(new LearnerBench({ config: { reconfigEnabled: true } }), 1);
  bad.say(newLeader(1, "nonsense"));
  expect(bad.left).toContain("the leader's configuration is invalid");
});

test.each([
  ["participant", 0],
  ["observer", 1],
] as const)("learner: a leader's config of its own version that lists it as %s logs %d errors", (role, errors) => {
  const bench = inDiff(new LearnerBench({ config: { reconfigEnabled: true } }), 1);
  bench.view.current = bench.view.lastSeen = membersWith("participant", "100000000");
  bench.say(newLeader(1, membersWith(role, "100000000").text()));
  expect(bench.trace.filter((line) => /^error: .* version and other members/.test(line))).toHaveLength(errors);
  expect(bench.left).toBeUndefined();
});

test("learner: if the leader's config changes this server's role, it returns to election at UPTODATE", () => {
  const bench = inDiff(new LearnerBench({ config: { reconfigEnabled: true } }), 1);
  bench.changesRole = true;
  bench.say(newLeader(1, `${MEMBERS}\nversion=100000000`));
  bench.run();
  bench.say(upToDate());
  expect(bench.left).toBe("the configuration changed, no server leads");
  expect(bench.serving).toBe(false);
});
