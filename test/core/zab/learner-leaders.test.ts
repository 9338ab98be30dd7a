/** A learner with our own leader, with a leader at several addresses, and in the states in which it refuses one. */
import { expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { PacketType, readLearnerInfo, writeSnapEnd } from "../../../core/protocol/quorum-packets.ts";
import { Continuity } from "../../../core/zab/learner/continuity.ts";
import { LeaderLink, Pause } from "../../../core/zab/learner/leader-link.ts";
import { configFrom } from "../election/members.ts";
import { changeStored } from "../../support/lineages.ts";
import { failSyncs } from "./failing-file.ts";
import { show, TICK, z } from "./leader-bench.ts";
import type { BenchOptions } from "./learner-bench.ts";
import { LearnerBench, MEMBERS, membersWith } from "./learner-bench.ts";
import { asked, betweenRoles, inDiff, serving } from "./learner-scenes.ts";
import * as leader from "./scripted-leader.ts";
import { bytesOf, History, newLeader, packet, pair, proposal } from "./scripted-leader.ts";

type Change = (bench: LearnerBench) => unknown;

const RECONFIGURABLE = { config: { reconfigEnabled: true } };
const LINEAGE = encodeUtf8("ensemble 7 data 0\nspan 100000000 0 9\n");
const MINE = new History(1).fill(2, "/mine");

/** It has served with `MINE` in `epoch`, and has no role now. */
function after(epoch: number, options?: BenchOptions): LearnerBench {
  return betweenRoles(serving(new LearnerBench(options), MINE, epoch));
}

/** Like {@link asked}, by a leader that runs Vivarium. Its ACKEPOCH has not been read. */
function askedByOurs(bench: LearnerBench, epoch = 2): LearnerBench {
  bench.begin();
  bench.run();
  bench.connected();
  bench.say(leader.leaderInfo(epoch, true));
  bench.run();
  return bench;
}

/** SNAP with a lineage, and the tree. SNAPEND has to follow. */
const snapOf = (history: History, zxid = history.last): Uint8Array[] => [
  packet(PacketType.snap, zxid, LINEAGE),
  history.snap().subarray(packet(PacketType.snap, zxid).length),
];
const snapEnd = (zxid: Zxid, history?: History) => bytesOf((w) => writeSnapEnd(w, zxid, history?.tree.treeDigest));
const writer = (id: number) => (bench: LearnerBench) =>
  changeStored(bench.recovery, { spans: [{ from: z("1:0"), after: z("0:0"), id }] });
const [same, other] = [writer(9), writer(8)];
const oldFile = (bench: LearnerBench) => bench.write("log/version-2/damaged-1-log.1", new Uint8Array(1));
const LOSS = encodeUtf8("span 100000000 0 9\nspan 3ea00000000 100000002 5\n");
const DROPPED = encodeUtf8("span 100000000 0 9\nspan 200000000 100000001 5\n");
const damage = (bench: LearnerBench) => bench.recovery.apply({ does: "findDamage", damage: "damaged" });
const giveUp = (bench: LearnerBench) => changeStored(bench.recovery, { isGivenUp: true });
const acceptLoss = (bench: LearnerBench) =>
  bench.recovery.apply({ does: "castProxyVote", vote: { leader: 3, zxid: z("1:2"), peerEpoch: 1 } });

test.each<[string, string, string, { initialCounter?: number; after?: string; how?: "snap"; isApache?: true }]>([
  ["requests a snapshot at", "1:5", "2:2", {}],
  ["leaves at", "1:5", "1:7", { how: "snap" }],
  ["accepts", "1:5", "1:7", { how: "snap", isApache: true }],
  ["accepts", "1:0", "1:8", { initialCounter: 7 }],
  ["requests a snapshot at", "0:0", "1:5", { initialCounter: 7 }],
  ["requests a snapshot at", "1:3", "1:8", { initialCounter: 7 }],
  ["requests a snapshot at", "1:5", "3:1", { after: "1:7" }],
  ["accepts", "1:5", "3:1", { after: "2:0" }],
  ["accepts", "2:0", "3:1", { after: "1:7" }],
])("zxid gaps: without digests, a learner %s the step from %s to %s, given %j", (verb, last, next, given) => {
  const { initialCounter = 0, after: before = last, how = "diff", isApache = false } = given;
  const repair = { needsSnapshot: false };
  const continuity = new Continuity({ ensemble: { initialCounter }, state: { bugs: NO_BUGS }, repair } as never);
  const spans = [{ from: z("3:0"), after: z(before), id: 1 }];
  continuity.begin({ how, zxid: z(last), spans, maySkipZxids: isApache, isProven: true });
  const reason = continuity.onProposed({ facts: NO_FACTS } as never, z(last), { zxid: z(next), digest: -1 } as never);
  expect(reason === undefined ? "accepts" : repair.needsSnapshot ? "requests a snapshot at" : "leaves at").toBe(verb);
});

test.each([
  { history: "the same history", isSame: true, digestEnabled: true, logged: "1:5" },
  { history: "the same history and no digests to wait for", isSame: true, digestEnabled: false, logged: "1:5" },
  { history: "another history", isSame: false, digestEnabled: true, logged: "1:3" },
])(
  "diverged history: proposals are logged only as far as commits have checked them, until a digest matches: $history",
  ({ isSame, digestEnabled, logged }) => {
    const theirs = isSame ? MINE.forkAt(MINE.last) : new History(1).fill(2, "/theirs");
    const txns = [theirs.error(-5), theirs.create("/a"), theirs.create("/b")] as const;
    const bench = asked(after(1, { config: { digestEnabled } }), 2);
    bench.say(leader.diff(txns[1].zxid), ...txns.map(proposal), leader.commit(txns[0]));
    expect(show(bench.log.appendedZxid)).toBe("1:3");
    bench.say(leader.commit(txns[1]));
    expect([show(bench.log.appendedZxid), bench.unapplied]).toEqual([logged, []]);
  },
);

test("diverged history: a gap is checked by the digest after it, even if earlier proposals commit first", () => {
  const [a, , c] = new History(1).fill(3).txns;
  const bench = inDiff(new LearnerBench(), 1);
  bench.say(proposal(a!));
  expect(bench.log.appendedZxid).toBe(a!.zxid);
  bench.say(newLeader(1), proposal(c!));
  bench.run();
  expect(bench.heardLines().at(-1)).toBe("ACK 0x100000003");
  bench.say(leader.commit(a!), leader.commit(c!));
  expect(bench.otherHistory).toContain("digest after 0x100000003");
});

test.each<[string, Change, string | undefined, Uint8Array?]>([
  ["is damaged", damage, "the leader sent DIFF, which cannot come while choosing"],
  ["has another ensemble's data", () => {}, "the leader has another ensemble's data", LINEAGE],
  ["has a txn that the leader has dropped", same, undefined, DROPPED],
  ["has accepted its loss", acceptLoss, undefined],
  ["has no txns of the leader's span", () => {}, undefined, LOSS],
  ["has a txn that its log lacks", (bench) => (bench.tree.lastProcessedZxid = z("1:3")), undefined],
])("learner: it leaves its leader, or dials it again, at a DIFF if it %s", (_, change, left, lineage) => {
  const bench = Object.assign(askedByOurs(after(1)), {
    objectionTo: (_, { identity }) => identity && { does: "refuseLeader" },
  });
  change(bench);
  bench.say(packet(PacketType.diff, MINE.last, lineage), newLeader(2));
  expect([bench.left, bench.dialled.length]).toEqual([left, left ? 1 : 2]);
});

test.each<[string, number, Change[], boolean, BenchOptions?]>([
  ["refuses an earlier epoch while it is damaged", 4, [damage], false],
  ["accepts its own epoch while it is damaged", 5, [damage], true],
  ["accepts an earlier epoch while it is intact", 4, [], true],
  ["accepts an earlier epoch once its history is given up", 4, [damage, giveUp], true],
  ["accepts an earlier epoch without reconfig", 4, [damage], true, { config: {} }],
])("learner: an observer %s", (_, epoch, changes, isAccepted, options = RECONFIGURABLE) => {
  const bench = after(5, { observer: true, ...options });
  for (const change of changes) change(bench);
  expect(asked(bench, epoch).left === undefined).toBe(isAccepted);
});

test("learner: an observer leaves a leader of an earlier epoch that lacks its txns, or when it gets a vote", () => {
  const [ahead, promoted] = [asked(after(5, { observer: true }), 4), inDiff(after(5, { observer: true }), 4)];
  ahead.say(leader.diff(z("1:1")));
  promoted.becomeFollower();
  promoted.say();
  expect([ahead.left, promoted.left].join()).toMatch(/may have been replaced,this server may have a vote/);
});

test.each<[string, number, Change, string]>([
  ["an intact history", 1, () => {}, "config 1:0, zxid 1:2, epoch ffffffff"],
  ["a history that is given up", 2, giveUp, "config 0:0, zxid 1:2, epoch 00000001"],
  ["an accepted loss", 2, acceptLoss, "config 1:0, zxid 0:0, epoch 00000000"],
])("learner: what its handshake reports of %s", (_, epoch, change, report) => {
  const bench = after(1);
  bench.view.current = membersWith("participant", "100000000");
  change(bench);
  const [info, ack] = askedByOurs(bench, epoch).heard();
  const [config, current] = [readLearnerInfo(info!.data)!.configVersion, Buffer.from(ack!.data!).toString("hex")];
  expect(`config ${show(config)}, zxid ${show(ack!.zxid)}, epoch ${current}`).toBe(report);
});

test.each(["acceptedEpoch", "currentEpoch"])("learner: the server stops if %s cannot be written", (file) => {
  const bench = new LearnerBench();
  failSyncs(bench, file);
  asked(bench, 1);
  if (!bench.halted) bench.say(leader.diff(0 as Zxid), newLeader(1));
  bench.run();
  expect(bench.halted).toMatch(new RegExp(`^3 .*${file} cannot be written: .`));
});

test("learner: each of its leader's addresses gets a share of connectToLearnerMasterLimit", () => {
  const bench = new LearnerBench({ ensemble: { connectToLearnerMasterLimit: 2, leaderConnectRetryDelay: 0 } });
  bench.view.current = configFrom("server.3=a:1:2|b:1:2|c:1:2|d:1:2");
  bench.begin();
  const [began, first] = [bench.now, bench.conn!];
  bench.ask((cx, learner) => learner.onDeadline(cx));
  expect([bench.dialled.join(), bench.toDeadline() - began]).toEqual(["a:1", 500]);
  bench.ask((cx, learner) => {
    expect([learner.onConnected(cx, first), learner.onReceived(cx, first, leader.sync())]).toEqual([false, false]);
  });
  bench.cut("refused");
  bench.connected();
  for (const cause of ["peer", "refused"] as const) bench.cut(cause);
  expect([bench.dialled, bench.left]).toEqual([["a:1", "b:1", "c:1", "d:1"], undefined]);
});

test.each<[string, Uint8Array[], string | undefined]>([
  ["SNAP without a lineage, and so without SNAPEND", [MINE.snap(), newLeader(2)], undefined],
  ["ping before the sync", [leader.ping(z("0:0"))], undefined],
  [
    "handover during the sync",
    [leader.diff(z("0:0")), packet(PacketType.handOver, z("0:2"))],
    "the leader has handed over",
  ],
  ["request to lead", [leader.diff(z("0:0")), packet(PacketType.requestLead, z("0:0"))], "the leader sent REQUESTLEAD"],
  ["DIFF in place of SNAPEND", [...snapOf(MINE), leader.diff(z("0:0"))], "the leader sent a malformed packet after"],
])("learner: its own leader's %s", (_, packets, left) => {
  const bench = askedByOurs(new LearnerBench());
  bench.say(...packets);
  expect(bench.left?.slice(0, left?.length)).toBe(left);
});

/** A link on a host that has only its connections. `sent` has the connection of each send. */
function linkOnHost() {
  const host = { open: new Set<number>(), paused: new Set<number>(), sent: [] as number[], dialled: 0 };
  const cx = {
    now: 0,
    facts: NO_FACTS,
    connect(): number {
      expect(host.open, "dials with no connection open").toEqual(new Set());
      host.open.add(++host.dialled);
      return host.dialled;
    },
    close: (conn: number) => expect(host.open.delete(conn), "closes an open connection").toBe(true),
    send: (conn: number) => host.sent.push(conn),
    pause(conn: number): void {
      expect(host.paused, "pauses a connection once").not.toContain(conn);
      host.paused.add(conn);
    },
    resume: (conn: number) => expect(host.paused.delete(conn), "resumes a paused connection").toBe(true),
  } as never;
  const link = new LeaderLink({ addresses: () => ["a:1" as never], retryDelay: 1, connectWithin: 99, dataMax: 99 });
  return { host, cx, link };
}

test("leader link: without a connection, it neither pauses, sends nor resumes", () => {
  const { host, cx, link } = linkOnHost();
  link.pause(cx, Pause.backlog);
  link.ack(z("1:1"));
  link.flush(cx);
  expect(host).toEqual({ open: new Set(), paused: new Set(), sent: [], dialled: 0 });
  link.resume(cx, Pause.backlog);
  expect(link.isPaused).toBe(false);
});

test("leader link: reading resumes when no reason for a pause is left, and sending goes on meanwhile", () => {
  const { host, cx, link } = linkOnHost();
  link.start(cx);
  link.pause(cx, Pause.backlog);
  link.pause(cx, Pause.installing);
  link.resume(cx, Pause.backlog);
  link.ack(z("1:1"));
  link.flush(cx);
  expect(host).toEqual({ open: new Set([1]), paused: new Set([1]), sent: [1], dialled: 1 });
  link.resume(cx, Pause.installing);
  expect(host.paused).toEqual(new Set());
  // A reason that has already ended resumes nothing.
  link.resume(cx, Pause.backlog);
  expect(host).toEqual({ open: new Set([1]), paused: new Set(), sent: [1], dialled: 1 });
});

test("leader link: a new start closes the old connection first, and drops its read timeout", () => {
  const { host, cx, link } = linkOnHost();
  link.start(cx);
  link.onConnected(cx, 5);
  expect(link.deadline()).toBe(5);
  link.start(cx);
  expect(host).toEqual({ open: new Set([2]), paused: new Set(), sent: [], dialled: 2 });
  expect(link.deadline(), "the time to connect").toBe(99);
});

test("learner: it asks its own leader, and not Apache's, to hand over, and passes on the answer", () => {
  const [bench, apache] = [askedByOurs(new LearnerBench()), serving(new LearnerBench(), MINE, 1)];
  bench.say(leader.diff(z("0:0")), newLeader(2));
  bench.run();
  bench.say(leader.upToDate());
  const told: unknown[] = [];
  for (const each of [apache, bench]) each.ask((cx, learner) => told.push(learner.requestLead(cx)));
  expect([apache.heard(), bench.heard().at(-1)!.type]).toEqual([[], "REQUESTLEAD"]);
  bench.restore.request({ image: MINE, veto: () => undefined, done: (outcome) => told.push(outcome) }, 1);
  bench.restore.asked();
  bench.say(packet(PacketType.refuseLead, z("0:0"), encodeUtf8("no")), packet(PacketType.handOver, z("0:2")));
  expect(told).toEqual([expect.stringContaining("cannot take part"), undefined, { kind: "refused", reason: "no" }]);
  expect(bench.left).toBe("2 leads next");
});

test.each([1, 0])("learner sync: only our leader gets the progress of a snapshot, once in a tick (%d)", (pings) => {
  const bench = pings ? askedByOurs(new LearnerBench()) : asked(new LearnerBench(), 2);
  const [announcement, tree] = snapOf(new History(1).fill(9));
  bench.say(announcement!);
  const reports = [0, TICK, TICK, 0, 0].map((wait, i) => {
    bench.advance(wait);
    bench.say(tree!.subarray(...[0, 200, 400, 400, 600, 800].slice(i, i + 2)));
    return bench.heard().filter(({ type }) => type === "PING").length;
  });
  expect(reports).toEqual([0, pings, 0, pings, 0]);
  bench.say(tree!.subarray(800), ...(pings ? [snapEnd(z("1:9"))] : []), newLeader(2));
  bench.run();
  bench.heard();
  bench.advance(TICK);
  bench.say(leader.upToDate());
  expect(bench.heardLines()).toEqual(["ACK 0x200000000"]);
});

test.each([
  ["at the snapshot's zxid", "1:2", true, [false, false]],
  ["at the snapshot's zxid and without a digest", "1:2", false, [false, false]],
  ["with a later zxid and its digest", "1:3", true, [true, false]],
  ["with a later zxid and no digest", "1:3", false, [true, true]],
])("learner sync: how long a tree stays fuzzy after a SNAPEND %s, in pieces", (_, end, hasDigest, fuzzy) => {
  const theirs = MINE.forkAt(MINE.last);
  const bench = askedByOurs(new LearnerBench());
  bench.say(...snapOf(theirs));
  const next = theirs.create("/next");
  for (const byte of snapEnd(z(end), hasDigest ? theirs : undefined)) bench.say(Uint8Array.of(byte));
  bench.run();
  const wasFuzzy = bench.isTreeFuzzy;
  bench.say(...pair(next));
  expect([bench.left, wasFuzzy, bench.isTreeFuzzy]).toEqual([undefined, ...fuzzy]);
});

/** The files that were put in place since the trace was emptied, in order. */
const written = (bench: LearnerBench): string =>
  bench.trace.flatMap((line) => /^rename \S+\/(lineage|snapshot|current)\S*tmp /.exec(line)?.[1] ?? []).join();
const NEXT = MINE.forkAt(MINE.last).fill(1);

/** It has received `NEXT` in a SNAP with `lineage`, and has not written it yet. */
function receiving(changes: Change[], lineage: Uint8Array = LINEAGE, bench = after(1)): LearnerBench {
  askedByOurs(bench);
  for (const change of changes) change(bench);
  bench.trace.length = 0;
  bench.say(packet(PacketType.snap, NEXT.last, lineage), snapOf(NEXT)[1]!, snapEnd(NEXT.last));
  return bench;
}

test.each<[string, Change[], string, string, Uint8Array?]>([
  ["its own history", [same], "lineage,snapshot", ""],
  ["a history without a lineage", [], "snapshot,lineage", ""],
  ["another history", [other], "snapshot,lineage", "set-aside", LOSS],
  ["a history that is given up", [giveUp], "snapshot,lineage", "set-aside", LOSS],
  ["its own damaged history", [same, damage, oldFile], "lineage,snapshot", "damaged"],
  ["a damaged history without a lineage", [damage], "snapshot,lineage", "truncated"],
  ["its own history, after a loss", [same, oldFile], "lineage,snapshot", "damaged", LOSS],
  ["a damaged history, after a loss", [same, damage], "lineage,snapshot", "damaged", LOSS],
  ["an interrupted repair, after a loss", [same, damage, oldFile], "lineage,snapshot", "damaged,set-aside", LOSS],
  ["another damaged history, after a loss", [other, damage, oldFile], "snapshot,lineage", "set-aside", LOSS],
])("SNAP over %s: the order of its writes, and the files that it keeps", (_, changes, order, kept, lineage) => {
  const bench = receiving(changes, lineage);
  bench.run();
  const kinds = new Set(bench.names().flatMap((name) => /set-aside|damaged|truncated|log\.1\d/.exec(name) ?? []));
  expect([written(bench), [...kinds].sort().join()]).toEqual([order, kept]);
  expect(bench.state.stats.counters.get("histories_set_aside")).toBe(kept.includes("set-aside") ? 1 : undefined);
});

test("SNAP: a learner forgets its lineage under Apache's leader, and keeps its epoch", () => {
  const bench = asked(after(5, { observer: true }), 2);
  other(bench);
  bench.say(new History(1).fill(3).snap());
  bench.run();
  expect([bench.lastZxid, bench.lineage.spans, bench.epochs.current]).toEqual(["0x100000003", [], 5]);
});

const divergedConfig = (bench: LearnerBench) => (bench.dropDivergedConfig = () => true);

test.each<[string, Change[], Zxid]>([
  ["abandons it", [other], MINE.last],
  ["finishes it if it has dropped the old history's configuration", [other, divergedConfig], NEXT.last],
  ["drops no configuration of a shared history", [same, divergedConfig], MINE.last],
  ["finishes it if it may have moved its damaged files", [same, damage], NEXT.last],
])("SNAP: a learner that loses its leader before the write %s", (_, changes, last) => {
  const bench = receiving(changes);
  bench.cut();
  bench.run();
  expect([bench.left, bench.tree.lastProcessedZxid]).toEqual([expect.stringContaining("is gone"), last]);
});

test("SNAP: a server that stops at any step of a repair neither installs the tree nor ends the repair afterwards", () => {
  for (let steps = 0; ; steps++) {
    const bench = receiving([same, damage]);
    bench.say(newLeader(2));
    for (let i = 0; i < steps; i++) bench.step();
    if (bench.repair.isFinishing) break;
    const before = bench.lastZxid;
    bench.event((cx) => bench.leave(cx, "stopped"));
    bench.settle(bench.disk);
    expect([bench.lastZxid, bench.repair.isNeeded]).toEqual([before, true]);
  }
});

test("SNAP: a large tree is not freed if its files are damaged, since they could not be read again", () => {
  const bench = receiving([damage], LINEAGE, after(1, { config: { limits: { staleTreeKeptBytes: 1 } } }));
  expect(bench.tree.nodeCount).toBe(MINE.tree.nodeCount);
});

test("SNAP: nothing is written until the configuration files are up to date", () => {
  const filesOf = (each: LearnerBench) => each.names().map((name) => [name, each.read(name).slice()]);
  let before: unknown;
  const bench = receiving([(each) => (before = filesOf(Object.assign(each, { isWritingConfig: true })))]);
  for (let i = 0; i < 50; i++) bench.step();
  expect(filesOf(bench)).toEqual(before);
  Object.assign(bench, { isWritingConfig: false }).run();
  expect(written(bench)).toBe("snapshot,lineage");
});

const treeAt = (zxid: string) => (bench: LearnerBench) => (bench.tree.lastProcessedZxid = z(zxid));
function receiveFuzzy(bench: LearnerBench): void {
  asked(bench, 1).say(NEXT.snap());
  betweenRoles(bench.run());
}
const needSnapshot = (bench: LearnerBench) => (bench.repair.needsSnapshot = true);

test.each<[string, Change[], string, BenchOptions?]>([
  ["the lineage that a digest has disproved", [other, needSnapshot], "lineage"],
  ["no other lineage", [other], ""],
  ["a tree that is ahead of its log", [treeAt("1:3")], "snapshot"],
  ["a fuzzy tree, which stays fuzzy", [receiveFuzzy, treeAt("1:4")], "snapshot"],
  ["no tree at the start of an epoch", [treeAt("2:0")], ""],
  ["no damaged tree", [treeAt("1:3"), damage], ""],
  ["no tree that a snapshot is to replace", [treeAt("1:3"), needSnapshot], ""],
  ["no tree as an observer without a log", [], "", { observer: true, ensemble: { observerLogs: false } }],
])("learner: before it dials its leader, it writes %s", (_, changes, files, options) => {
  const bench = after(1, options);
  for (const change of changes) change(bench);
  bench.trace.length = 0;
  const reported = askedByOurs(bench, 1).heard()[1]!.zxid;
  expect([written(bench), reported === 0]).toEqual([files, changes.includes(needSnapshot)]);
  expect(bench.isTreeFuzzy).toBe(changes.includes(receiveFuzzy));
});

const reconfig = (text: string | null, type: number = OpCode.reconfig) =>
  new History(1).txn({ type, path: "/", data: text === null ? null : encodeUtf8(text), version: -1 } as never);

test.each([
  ["proposed", reconfig("nonsense")],
  ["proposed", reconfig(null)],
  ["committed", reconfig(MEMBERS, OpCode.setData)],
])("learner: it leaves a leader that has %s a txn without a valid configuration as a reconfig", (step, txn) => {
  const bench = inDiff(new LearnerBench(RECONFIGURABLE), 1);
  bench.say(proposal(txn), leader.activate(txn, 3));
  expect(bench.left).toBe(`the configuration ${step} at 0x100000001 is invalid`);
});

test.each([true, false])("learner: a reconfig of another ensemble is ignored only in a DIFF (DIFF: %s)", (isInDiff) => {
  const bench = inDiff(Object.assign(new LearnerBench(RECONFIGURABLE), { isOwnConfig: () => false }), 1);
  bench.say(...(isInDiff ? [] : [newLeader(1, MEMBERS)]), proposal(reconfig(`${MEMBERS}\nversion=100000001`)));
  expect(bench.view.pending).toBe(!isInDiff);
});

test.each([
  ["drops a pending reconfig that a later leader lacks", "100000005", "0", "0:0"],
  ["keeps a pending reconfig of the leader's own epoch", "200000005", "100000000", "2:5"],
  ["keeps a pending reconfig that the leader has", "100000005", "100000005", "1:5"],
])("learner: at NEWLEADER it %s", (_, pending, leaders, kept) => {
  const bench = inDiff(new LearnerBench(RECONFIGURABLE), 2);
  bench.view.lastSeen = membersWith("observer", pending);
  bench.trace.length = 0;
  bench.say(newLeader(2, membersWith(leaders === "0" ? "participant" : "observer", leaders).text()));
  expect([show(bench.view.lastSeen.version), bench.trace.filter((line) => /config/.test(line))]).toEqual([kept, []]);
});
