/** A learner that serves: what it logs, acknowledges and applies, and what it asks for its clients. */
import { expect, test } from "vitest";
import type { ConnId } from "../../../core/actor.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Request } from "../../../core/pipeline/request.ts";
import type { Origin } from "../../../core/pipeline/request.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { PacketType, readRequestHead, readTouches } from "../../../core/protocol/quorum-packets.ts";
import { failSyncs } from "./failing-file.ts";
import { LearnerBench, MEMBERS, membersWith } from "./learner-bench.ts";
import type { Said } from "./learner-bench.ts";
import { inDiff, serving } from "./learner-scenes.ts";
import {
  History,
  activate,
  commit,
  inform,
  newLeader,
  packet,
  pair,
  ping,
  proposal,
  revalidated,
  sync,
  upToDate,
} from "./scripted-leader.ts";
import { SESSION, OTHER, follower } from "./learner-broadcast-setup.ts";

const BODY = Uint8Array.of(9, 8, 7, 6, 5);

class Client implements Origin {
  readonly conn: ConnId = 900 as ConnId;
  readonly session: SessionId;
  readonly ids = [{ scheme: "ip", id: "10.1.1.1" }];
  readonly closed = false;
  readonly replies: number[] = [];
  constructor(session: SessionId) {
    this.session = session;
  }
  watchFired(): void {}
  replied(xid: number): void {
    this.replies.push(xid);
  }
  request(xid: number, type: number = OpCode.create): Request {
    return new Request(this, this.session, xid, type, 0);
  }
}

function write(bench: LearnerBench, request: Request, body: Uint8Array = BODY): void {
  bench.ask((cx, learner) => learner.submitWrite(cx, request, new Reader(body, 1, body.length)));
}

test("learner: a proposal is acknowledged once durable and applied once committed, in either order", () => {
  const { bench, history } = follower();
  const [a, b] = [history.create("/a"), history.create("/b")];
  bench.say(proposal(a));
  expect(bench.heard()).toEqual([]);
  bench.run();
  expect(bench.heardLines()).toEqual(["ACK 0x100000003"]);
  expect(bench.lastZxid).toBe("0x100000002");
  bench.say(commit(a), proposal(b), commit(b));
  expect(bench.lastZxid).toBe("0x100000004");
  expect(bench.heard()).toEqual([]);
  bench.run();
  expect(bench.heardLines()).toEqual(["ACK 0x100000004"]);
  expect(bench.learner.outstanding).toBe(0);
  expect(bench.tree.treeDigest.equals(history.tree.treeDigest)).toBe(true);
  expect(bench.trace.filter((line) => line.startsWith("error"))).toEqual([]);
});

test("learner: all proposals covered by one fsync are acknowledged in one send", () => {
  const { bench, history } = follower();
  const txns = [1, 2, 3, 4, 5].map((i) => history.create(`/n${i}`));
  bench.say(...txns.map(proposal));
  const before = bench.sends;
  bench.run();
  expect(bench.heardLines()).toEqual(txns.map(({ zxid }) => `ACK 0x${zxid.toString(16)}`));
  expect(bench.sends - before).toBe(1);
});

test("learner: every acknowledged proposal survives a power failure", () => {
  const { bench, history } = follower();
  const txns = [1, 2, 3].map((i) => history.create(`/n${i}`));
  bench.say(...txns.map(proposal));
  bench.run();
  expect(bench.heard().length).toBe(3);
  bench.restart(true);
  expect(bench.lastZxid).toBe("0x100000005");
  expect(bench.epochs.current).toBe(1);
});

test("learner: a tree digest that differs from the leader's is an error", () => {
  const { bench, history } = follower();
  const txn = history.create("/a");
  txn.payload[txn.payload.length - 1]! ^= 1;
  bench.say(...pair(txn));
  expect(bench.trace.at(-1)).toBe("error: the tree differs from what its leader predicted");
  expect(bench.left).toBeUndefined();
  // A digest of another version is not compared.
  const other = follower();
  const next = other.history.create("/a");
  next.payload.fill(7, -12);
  other.bench.say(...pair(next));
  expect(other.bench.trace.filter((line) => line.startsWith("error"))).toEqual([]);
});

test("learner: a full or failing disk stops the server", () => {
  for (const outcome of ["full", "io"] as const) {
    const { bench, history } = follower();
    if (outcome === "full") bench.capacity = 0;
    else failSyncs(bench, "/log.");
    bench.say(proposal(history.create("/a")));
    bench.run();
    expect(bench.halted).toMatch(
      outcome === "full"
        ? /^1 no room for the transaction log: log/
        : /^1 the transaction log can no longer be trusted/,
    );
    expect(bench.heard()).toEqual([]);
  }
});

test("learner: reading pauses while the log's backlog is large, and the leader does not time out meanwhile", () => {
  const history = new History(1);
  const bench = serving(new LearnerBench({ config: { limits: { learnerBacklogBytes: 33_000 } } }), history, 1);
  for (let i = 0; i < 34; i++) {
    expect(bench.paused).toBe(i > 31);
    bench.say(proposal(history.create(`/${i}`, "x".repeat(950))));
  }
  bench.ask((cx, learner) => learner.onDeadline(cx));
  expect(bench.paused).toBe(true);
  bench.run();
  expect(bench.paused).toBe(false);
  expect(bench.heard().length).toBe(34);
});

test("learner: a snapshot is requested once enough has been logged", () => {
  const history = new History(1);
  const bench = serving(new LearnerBench({ config: { snapCount: 20 } }), history, 1);
  bench.say(...history.fill(40).txns.flatMap(pair));
  expect(bench.snapshotsWanted).toBeGreaterThan(0);
});

// Clients

test("learner: a write is forwarded to the leader unchanged, with the client's auth ids", () => {
  const { bench } = follower();
  const client = new Client(SESSION);
  write(bench, client.request(11));
  expect(bench.heardBytes()).toBe(
    "00000001ffffffffffffffff00000014" +
      "0100000000000007" +
      "0000000b" +
      "00000001" +
      "08070605" +
      "00000001" +
      "00000002" +
      "6970" +
      "00000008" +
      "31302e312e312e31",
  );
});

test("learner: a commit is matched to the oldest pending request of its session", () => {
  const { bench, history } = follower();
  const [client, other] = [new Client(SESSION), new Client(OTHER)];
  const [first, second, third] = [client.request(1), client.request(2), other.request(1)];
  for (const request of [first, second, third]) write(bench, request);
  expect(bench.learner.outstanding).toBe(3);
  const txns = [
    history.create("/c", "", OTHER, 1),
    history.create("/elsewhere", "", 0x33n, 1),
    history.create("/a", "", SESSION, 1),
    history.error(Code.NODEEXISTS, SESSION, 2),
  ];
  bench.say(...txns.map(proposal));
  expect(bench.committed.length).toBe(2);
  bench.say(...txns.map(commit));
  expect(bench.committed.slice(2)).toEqual([third, expect.any(Request), first, second]);
  expect(bench.committed[3]!.origin).toBeUndefined();
  expect(first.zxid).toBe(txns[2]!.zxid);
  expect(first.time).toBe(1000);
  expect(second.txn).toEqual({ type: OpCode.error, err: Code.NODEEXISTS });
  expect([client.replies, other.replies]).toEqual([[1, 2], [1]]);
  expect(bench.learner.outstanding).toBe(0);
});

test("ZOOKEEPER-1863: a commit with the same session but another cxid does not complete a pending request", () => {
  const { bench, history } = follower();
  const client = new Client(SESSION);
  write(bench, client.request(5));
  bench.say(...pair(history.create("/moved", "", SESSION, 4)));
  expect(client.replies).toEqual([]);
  bench.say(...pair(history.create("/mine", "", SESSION, 5)));
  expect(client.replies).toEqual([5]);
});

test("learner: client connections that wait for the leader are resumed once per batch of results", () => {
  const { bench, history } = follower();
  const client = new Client(SESSION);
  for (const xid of [1, 2]) write(bench, client.request(xid));
  const txns = [history.create("/a", "", SESSION, 1), history.create("/b", "", SESSION, 2), history.create("/c")];
  bench.say(...txns.map(proposal));
  expect(bench.releases).toBe(0);
  bench.say(...txns.map(commit));
  expect(bench.releases).toBe(1);
});

test("learner: createSession is forwarded with its timeout, and is not confused with closeSession", () => {
  const { bench, history } = follower();
  const session = 0x0100_0000_0000_0009n;
  const client = new Client(session as SessionId);
  const request = client.request(0, OpCode.createSession);
  bench.ask((cx, learner) => learner.submitCreateSession(cx, request, 8000));
  const [said] = bench.heard();
  const r = new Reader(said!.data!);
  expect(readRequestHead(r)).toEqual({ session, cxid: 0, type: OpCode.createSession });
  expect([r.int(), r.remaining]).toEqual([8000, 0]);
  bench.say(...pair(history.closeSession(session)));
  expect(bench.committed.at(-1)).not.toBe(request);
  bench.say(...pair(history.createSession(session, 8000)));
  expect(bench.committed.at(-1)).toBe(request);
  expect(bench.state.sessions.get(session as SessionId)?.timeout).toBe(8000);
});

test("learner: when it stops following, forwarded requests are dropped, and logged txns are kept", () => {
  const { bench, history } = follower();
  const client = new Client(SESSION);
  for (const xid of [1, 2]) write(bench, client.request(xid));
  bench.say(proposal(history.create("/a", "", SESSION, 1)));
  bench.cut("reset");
  expect(bench.unapplied.length).toBe(1);
  expect(client.replies).toEqual([]);
});

test("learner: a multi's request body is kept, since its result types cannot be derived from the txn", () => {
  const { bench } = follower();
  const request = new Client(SESSION).request(1, OpCode.multi);
  const body = BODY.slice();
  write(bench, request, body);
  body.fill(0);
  expect(request.body).toEqual(BODY.slice(1));
});

test("learner: syncs are answered in request order, after the preceding commits", () => {
  const { bench, history } = follower();
  const [one, two] = [new Client(SESSION).request(1, OpCode.sync), new Client(OTHER).request(1, OpCode.sync)];
  one.body = encodeUtf8("one");
  two.body = encodeUtf8("two");
  bench.ask((cx, learner) => {
    learner.submitSync(cx, one);
    learner.submitSync(cx, two);
  });
  expect(bench.heard().map((said) => bodyOf(said))).toEqual(["one", "two"]);
  bench.say(sync(), ...pair(history.create("/a")));
  expect(bench.synced).toEqual([one]);
  bench.say(sync());
  expect(bench.synced).toEqual([one, two]);
  bench.say(sync());
  expect([bench.left, bench.synced.length]).toEqual([undefined, 2]);
});

function bodyOf({ data }: Said): string {
  return Buffer.from(data!.subarray(16)).toString();
}

test("learner: each session revalidation reply is matched to its request", () => {
  const { bench } = follower();
  const answers: string[] = [];
  bench.ask((cx, learner) => {
    learner.revalidate(cx, SESSION, 4000, (_, valid) => answers.push(`first ${valid}`));
    learner.revalidate(cx, OTHER, 5000, (_, valid) => answers.push(`other ${valid}`));
    learner.revalidate(cx, SESSION, 6000, (_, valid) => answers.push(`second ${valid}`));
  });
  expect(bench.heardBytes().slice(0, 72)).toBe(
    "00000006ffffffffffffffff0000000c" + "0100000000000007" + "00000fa0" + "ffffffff" + "00000006",
  );
  bench.say(revalidated(OTHER, false), revalidated(SESSION, true));
  expect(answers).toEqual(["other false", "first true"]);
  bench.say(revalidated(77n, true), revalidated(SESSION, false), revalidated(SESSION, false));
  expect(answers).toEqual(["other false", "first true", "second false"]);
  bench.say(packet(PacketType.revalidate, 0 as Zxid));
  expect(bench.left).toBe("the leader's answer about a session is cut short");
});

test("learner: a ping is answered with the sessions touched since the last ping, and never with null data", () => {
  const { bench } = follower();
  bench.state.sessions.takeTouched();
  bench.state.sessions.touch(SESSION, 4000, bench.now);
  bench.say(ping(packZxid(1, 2)));
  const [said] = bench.heard();
  expect(said).toMatchObject({ type: "PING", zxid: packZxid(1, 2) });
  expect(readTouches(said!.data)).toEqual([{ id: SESSION, timeout: 4000 }]);
  bench.say(ping(packZxid(1, 3)));
  expect(bench.heard()[0]!.data).toEqual(new Uint8Array(0));
});

// Observers

test("learner: an observer applies and logs each INFORM, and acknowledges nothing", () => {
  const history = new History(1).fill(2);
  const bench = serving(new LearnerBench({ observer: true }), history, 1);
  const txn = history.create("/new");
  bench.say(inform(txn));
  expect(bench.lastZxid).toBe("0x100000003");
  bench.run();
  expect(bench.heard()).toEqual([]);
  bench.restart(true);
  expect(bench.lastZxid).toBe("0x100000003");
});

test("learner: an observer commits a proposal left pending by its sync when the INFORM arrives", () => {
  const history = new History(1).fill(2);
  const [a, b] = history.txns;
  const bench = inDiff(new LearnerBench({ observer: true }), 1);
  bench.say(...pair(a!), proposal(b!), newLeader(1));
  bench.run();
  expect(bench.heardLines()).toEqual(["ACK 0x100000000"]);
  bench.say(upToDate(), inform(b!), inform(b!));
  expect(bench.lastZxid).toBe("0x100000002");
  expect(bench.left).toBeUndefined();
});

test("learner: an observer ignores a PROPOSAL, and a follower leaves its leader on an INFORM", () => {
  const history = new History(1).fill(1);
  const bench = serving(new LearnerBench({ observer: true }), history, 1);
  bench.say(...pair(history.create("/a")));
  expect([bench.left, bench.lastZxid]).toEqual([undefined, "0x100000001"]);
  const other = follower();
  other.bench.say(inform(other.history.create("/a")));
  expect(other.bench.left).toBe("the leader sent INFORM, which cannot come while broadcasting");
});

test("learner: an observer without a log writes a snapshot before it starts logging", () => {
  const history = new History(1).fill(3);
  const bench = serving(new LearnerBench({ observer: true, ensemble: { observerLogs: false } }), history, 1);
  expect(bench.lastZxid).toBe("0x100000003");
  expect(bench.names().some((name) => name.startsWith("log/"))).toBe(false);
  expect([bench.serving, bench.learner.kind]).toEqual([true, "observing"]);
  bench.cut();
  bench.becomeFollower();
  bench.begin();
  bench.run();
  expect(bench.dialled.length).toBe(1);
  bench.restart(true);
  expect(bench.lastZxid).toBe("0x100000003");
});

test.each([true, false])(
  "learner: with syncEnabled off, only an observer (%s) keeps no uncommitted txn",
  (observer) => {
    const bench = new LearnerBench({ observer, ensemble: { observerLogs: false } });
    bench.makeStranger();
    inDiff(bench, 1).say(proposal(new History(1).create("/a")));
    bench.cut();
    expect(bench.unapplied).toHaveLength(observer ? 0 : 1);
  },
);

test("learner: an observer that may become a voter starts logging before the leader can count it", () => {
  const config = { reconfigEnabled: true };
  const bench = inDiff(new LearnerBench({ observer: true, config, ensemble: { observerLogs: false } }), 1);
  const history = new History(1).fill(3);
  bench.say(...history.txns.flatMap(pair), newLeader(1, membersWith("participant", "100000003").text()));
  bench.run();
  expect(bench.left).toBe("this server may get a vote: from here on it keeps a log");
  expect(bench.heardLines()).toEqual([]);
  bench.begin();
  bench.run();
  bench.restart(true);
  expect(bench.lastZxid).toBe("0x100000003");
});

// Reconfiguration

function reconfig(history: History, version: string): ReturnType<History["txn"]> {
  const data = encodeUtf8(`${MEMBERS}\nversion=${version}`);
  return history.txn({ type: OpCode.reconfig, path: "/zookeeper/config", data, version: -1 });
}

test("learner: a proposed configuration is used at once, and on commit is applied and then activated", () => {
  const history = new History(1).fill(1);
  const bench = serving(new LearnerBench({ config: { reconfigEnabled: true } }), history, 1);
  const txn = reconfig(history, "100000002");
  bench.trace.length = 0;
  bench.say(proposal(txn));
  expect(bench.trace[0]).toBe("config 1:2 proposed");
  bench.run();
  bench.trace.length = 0;
  bench.say(activate(txn, 3));
  expect(bench.trace).toEqual(["config 1:2 in force, 3 designated"]);
  expect(bench.committed.at(-1)!.zxid).toBe(txn.zxid);
  bench.changesRole = true;
  const next = reconfig(history, "100000003");
  bench.say(proposal(next), activate(next, 2));
  expect(bench.lastZxid).toBe("0x100000003");
  expect(bench.left).toBe("the configuration changed, 2 leads");
  const unproposed = follower().bench;
  unproposed.say(activate(next, 2));
  expect(unproposed.left).toBe("the leader committed 0x100000003, which it had not proposed");
});

test("learner: an observer applies and activates a configuration in one step", () => {
  const history = new History(1).fill(1);
  const bench = serving(new LearnerBench({ observer: true, config: { reconfigEnabled: true } }), history, 1);
  bench.say(activate(reconfig(history, "100000002"), 3, true));
  expect(bench.trace.slice(-2)).toEqual(["config 1:2 proposed", "config 1:2 in force, 3 designated"]);
});

test("ZOOKEEPER-2819: with reconfig off, a reconfig txn is applied but does not change the membership", () => {
  const { bench, history } = follower();
  const txn = reconfig(history, "100000003");
  bench.say(proposal(txn), activate(txn, 2));
  expect(bench.lastZxid).toBe("0x100000003");
  expect(bench.trace.some((line) => line.startsWith("config "))).toBe(false);
  bench.say(packet(PacketType.commitAndActivate, (txn.zxid + 1) as Zxid, new Uint8Array(3)));
  expect(bench.left).toBe("the leader's reconfiguration is cut short");
});
