import { describe, expect, test } from "vitest";
import type { SessionId } from "../../../core/base/ids.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { Request } from "../../../core/pipeline/request.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import {
  PacketType,
  readRevalidateReply,
  writePacket,
  writePingReply,
  writeRequestPacket,
  writeRevalidate,
} from "../../../core/protocol/quorum-packets.ts";
import { configFrom } from "../election/members.ts";
import type { ScriptedLearner } from "./leader-bench.ts";
import { chat, established, LOCAL_SESSION, LeaderBench, TICK, createBody, show, stretch, z } from "./leader-bench.ts";
import { bytesOf, packet } from "./scripted-leader.ts";

const SESSION = 0x0100_0000_0000_0001n as SessionId;
const IDS = [{ scheme: "ip", id: "10.0.0.9" }];

type Ensemble = ReturnType<typeof established>;

function forward(
  learner: ScriptedLearner,
  type: number,
  body: Uint8Array,
  session: SessionId = SESSION,
  cxid = 1,
): void {
  learner.say((w) => writeRequestPacket(w, session, cxid, type, body, 0, body.length, IDS));
}
/** The session is the learner's, and committed. */
function openSession({ bench, one, two }: Ensemble, learner: ScriptedLearner): void {
  forward(
    learner,
    OpCode.createSession,
    bytesOf((w) => w.int(10_000)),
  );
  commitAll({ bench, one, two });
}
function commitAll({ bench, one, two }: Ensemble): void {
  bench.run();
  const committed = Math.max(bench.tree.lastProcessedZxid, packZxid(bench.leader.epoch, 0));
  for (let zxid = (committed + 1) as Zxid; zxid <= bench.log.appendedZxid; zxid++) {
    one.ack(zxid);
    two.ack(zxid);
  }
}
function codeOf(request: Request | undefined): number {
  return request?.txn?.type === OpCode.error ? request.txn.err : Code.OK;
}

describe("requests that learners forward", () => {
  test("a forwarded request becomes a txn with its session, cxid, body and auth ids", () => {
    const all = established();
    openSession(all, all.one);
    forward(all.one, OpCode.create, createBody("/a"), SESSION, 42);
    commitAll(all);
    const [opened, created] = all.bench.committed;
    expect([opened!.type, opened!.session, show(opened!.zxid)]).toEqual([OpCode.createSession, SESSION, "1:1"]);
    expect([created!.xid, created!.session, codeOf(created)]).toEqual([42, SESSION, Code.OK]);
    expect(created!.ids).toEqual(IDS);
    expect(all.bench.state.sessions.get(SESSION)?.timeout).toBe(10_000);
    expect(all.bench.tree.children(all.bench.tree.find("/"))).toContain("a");
  });

  test("a forwarded request that fails still takes a zxid", () => {
    const all = established();
    openSession(all, all.one);
    forward(all.one, OpCode.delete, createBody("/nothing"));
    commitAll(all);
    expect([codeOf(all.bench.committed[1]), show(all.bench.committed[1]!.zxid)]).toEqual([Code.NONODE, "1:2"]);
  });

  test("a forwarded request is refused while another server owns the session, until it is revalidated", () => {
    const all = established();
    openSession(all, all.one);
    forward(all.two, OpCode.create, createBody("/a"));
    all.two.say((w) => writeRevalidate(w, SESSION, 10_000));
    commitAll(all);
    expect(readRevalidateReply(all.two.lastData)).toEqual({ session: SESSION, valid: true });
    forward(all.two, OpCode.create, createBody("/b"));
    forward(all.one, OpCode.create, createBody("/c"));
    commitAll(all);
    const requested = all.bench.committed.slice(1).filter(({ xid }) => xid > 0);
    expect(requested.map(codeOf)).toEqual([Code.SESSIONMOVED, Code.OK, Code.SESSIONMOVED]);
  });

  test("requests from a reconnected learner are refused until the session is revalidated", () => {
    const all = established();
    openSession(all, all.one);
    const again = all.bench.join(1, { last: z("1:1") });
    expect(all.one.closed).toBe(true);
    forward(again, OpCode.create, createBody("/a"));
    commitAll({ ...all, one: again });
    expect(codeOf(all.bench.committed[1])).toBe(Code.SESSIONMOVED);
  });

  test("a forwarded request of an unknown session is refused, and so is its revalidation", () => {
    const all = established();
    forward(all.one, OpCode.create, createBody("/a"));
    commitAll(all);
    expect(codeOf(all.bench.committed[0])).toBe(Code.SESSIONEXPIRED);
    all.one.say((w) => writeRevalidate(w, SESSION, 10_000));
    expect(readRevalidateReply(all.one.lastData)).toEqual({ session: SESSION, valid: false });
  });

  test("a malformed or premature forwarded request closes the learner's connection", () => {
    const { bench, one, two } = established();
    one.say((w) => writePacket(w, PacketType.request, -1 as Zxid, new Uint8Array(15)));
    forward(two, OpCode.createSession, new Uint8Array(3));
    const early = bench.join(9, { until: "promised" });
    forward(early, OpCode.create, createBody("/a"));
    expect([one.closed, two.closed, early.closed]).toEqual([true, true, true]);
    expect(bench.journal.map((line) => line.replace(/.*: /, ""))).toEqual([
      "its request is cut short",
      "it asks for a session without a timeout",
      "REQUEST is not what it may send now (forwarding)",
    ]);
  });
});

describe("sync", () => {
  test("a sync from a learner's client is answered once all earlier proposals are committed", () => {
    const { bench, one, two } = established();
    forward(one, OpCode.sync, createBody("/"));
    expect(one.takeHeard()).toEqual(["SYNC 0:0"]);
    bench.diskHeld = true;
    bench.create("/a");
    bench.create("/b");
    forward(one, OpCode.sync, createBody("/"));
    bench.create("/c");
    forward(two, OpCode.sync, createBody("/"));
    one.takeHeard();
    two.takeHeard();
    for (const zxid of ["1:1", "1:2"]) for (const learner of [one, two]) learner.ack(z(zxid));
    expect(one.takeHeard()).toEqual(["COMMIT 1:1", "COMMIT 1:2", "SYNC 0:0"]);
    expect(two.takeHeard()).toEqual(["COMMIT 1:1", "COMMIT 1:2"]);
    for (const learner of [one, two]) learner.ack(z("1:3"));
    expect(two.takeHeard()).toEqual(["COMMIT 1:3", "SYNC 0:0"]);
  });

  test("a sync from the leader's own client is answered once all earlier proposals are committed", () => {
    const { bench, one, two } = established();
    bench.diskHeld = true;
    const early = Request.internal(OpCode.sync, 0);
    bench.happen((cx) => bench.leader.submitSync(cx, early));
    one.say((w) => writePingReply(w, z("0:1"), []));
    bench.create("/a");
    const late = Request.internal(OpCode.sync, 0);
    bench.happen((cx) => bench.leader.submitSync(cx, late));
    one.say((w) => writePingReply(w, z("0:2"), []));
    expect([bench.synced, bench.leader.describe().pendingSyncs]).toEqual([[early], 1]);
    one.ack(z("1:1"));
    two.ack(z("1:1"));
    expect(bench.synced).toEqual([early, late]);
  });

  test("a sync from a disconnected learner is dropped", () => {
    const { bench, one, two } = established();
    bench.diskHeld = true;
    bench.create("/a");
    forward(one, OpCode.sync, createBody("/"));
    one.cut();
    bench.diskHeld = false;
    bench.run();
    two.ack(z("1:1"));
    expect([bench.committed.length, bench.leader.describe().pendingSyncs]).toEqual([1, 0]);
    expect(one.takeHeard()).toEqual(["PROPOSAL 1:1"]);
  });
});

describe("timeouts", () => {
  test("learners are pinged twice per tick after NEWLEADER, with the last proposed zxid", () => {
    const { bench, one } = established();
    const late = bench.join(9, { until: "promised" });
    const invited = bench.join(8, { until: "announced" });
    for (const learner of [one, late, invited]) learner.takeHeard();
    bench.pass(TICK);
    expect([one.takeHeard(), late.takeHeard(), invited.takeHeard()]).toEqual([
      ["PING 1:0", "PING 1:0"],
      ["PING 1:0", "PING 1:0"],
      [],
    ]);
    expect(one.lastData).toBe(null);
  });

  // In Java not by requests: a leader that is slow to ask learners ends sessions whose writes it has just committed.
  test("sessions are kept alive by learners' ping replies and by forwarded requests", () => {
    const all = established();
    const { bench, one, two } = all;
    openSession(all, one);
    const before = bench.state.sessions.earliest();
    chat(bench, 1, one, two);
    expect(bench.state.sessions.earliest()).toBe(before);
    forward(one, OpCode.create, createBody("/a"));
    expect(bench.state.sessions.earliest()).toBe(before + TICK);
    chat(bench, 1, one, two);
    one.say((w) => writePingReply(w, z("1:1"), [{ id: SESSION, timeout: 10_000 }]));
    expect(bench.state.sessions.earliest()).toBeGreaterThan(before + TICK);
    one.say((w) => writePacket(w, PacketType.ping, z("1:1"), new Uint8Array(13)));
    expect(one.closed).toBe(true);
  });

  test("a learner that is silent for syncLimit ticks is dropped, and the leader steps down without a quorum", () => {
    const { bench, one, two } = established();
    chat(bench, 4, two);
    bench.pass(2 * TICK);
    expect([one.closed, two.closed, bench.left]).toEqual([true, false, undefined]);
    bench.pass(5 * TICK);
    expect(bench.left).toBe("a quorum no longer supports this leader");
  });

  test("a leader that times out while writing its snapshot steps down as soon as that write ends", () => {
    const bench = new LeaderBench({ history: stretch(1, 1, 2) });
    // As with an observer that kept no log.
    bench.committedLog.add(z("1:3"), new Uint8Array(0));
    bench.diskHeld = true;
    const before = bench.trace.length;
    bench.lead().run();
    // Named, and not yet durable: it cannot be dropped any more.
    while (!bench.trace.slice(before).some((op) => op.startsWith("syncDirectory"))) {
      bench.completeDisk();
      bench.run();
    }
    bench.pass(20 * TICK);
    expect([bench.left, bench.leader.deadline()]).toEqual([undefined, Infinity]);
    bench.diskHeld = false;
    expect(bench.run().left).toBe("no quorum agreed on an epoch within initLimit");
  });

  test("a learner that has acknowledged the epoch does not time out while the leader waits for the others", () => {
    const bench = new LeaderBench({ voters: [1, 2, 3, 4, 5] }).lead();
    const learners = [1, 2].map((id) => bench.join(id, { until: "announced" }));
    for (const learner of learners) learner.promise(z("0:0"), 0);
    bench.run();
    const [one, two] = learners as [ScriptedLearner, ScriptedLearner];
    one.ack(z("1:0"));
    bench.pass(8 * TICK);
    expect(one.closed).toBe(false);
    two.ack(z("1:0"));
    expect(bench.run().serving).toBe(true);
    bench.pass(4 * TICK);
    expect([one.closed, two.closed]).toEqual([false, false]);
  });

  test("a follower that does not acknowledge a proposal for syncLimit ticks is dropped, and idle ones are not", () => {
    const { bench, one, two } = established();
    chat(bench, 10, one, two);
    expect([one.closed, two.closed]).toEqual([false, false]);
    bench.create("/a");
    two.ack(z("1:1"));
    chat(bench, 7, one, two);
    expect([one.closed, two.closed, bench.left]).toEqual([true, false, undefined]);
    expect(bench.journal.at(-1)).toBe("closing a learner's connection: it does not acknowledge what is proposed");
  });

  test("a learner receives its own packets and broadcast packets in the order in which they were sent", () => {
    const { bench, one } = established();
    const late = bench.join(9, { until: "promised" });
    const invited = bench.join(8, { until: "announced" });
    for (const learner of [late, invited]) learner.takeHeard();
    const promise = packet(PacketType.ackEpoch, z("1:0"), new Uint8Array(4));
    bench.happen((cx) => {
      for (const path of ["/a", "/b"]) {
        const request = new Request(undefined, LOCAL_SESSION, 1, OpCode.create, cx.now);
        bench.leader.submitWrite(cx, request, new Reader(createBody(path)));
        if (path === "/a") bench.leader.onReceived(cx, late.conn, packet(PacketType.ack, z("1:0")));
        else bench.leader.onReceived(cx, invited.conn, promise);
      }
    });
    expect(late.takeHeard()).toEqual(["PROPOSAL 1:1", "UPTODATE -1", "PROPOSAL 1:2"]);
    expect(one.takeHeard()).toEqual(["PROPOSAL 1:1", "PROPOSAL 1:2"]);
    expect(invited.takeHeard()).toEqual(["DIFF 1:0", "NEWLEADER 1:0", "PROPOSAL 1:1", "PROPOSAL 1:2"]);
  });

  test("a revalidated session gets the client's new timeout, which is never negative", () => {
    const { bench, one } = established();
    for (const timeout of [4000, -5000]) {
      one.say((w) => writeRevalidate(w, LOCAL_SESSION, timeout));
      const ticksLeft = Math.floor((bench.state.sessions.earliest() - bench.now) / TICK);
      expect(ticksLeft).toBe(timeout > 0 ? 4 : 0);
    }
  });

  test("with local sessions, an ended session is forgotten after four times syncLimit", () => {
    const bench = new LeaderBench({ voters: [3], ensemble: { localSessionsEnabled: true } }).lead().run();
    bench.state.sessions.ended.add(SESSION);
    const known = [19, 2].map((ticks) => (bench.pass(ticks * TICK), bench.state.sessions.ended.has(SESSION)));
    expect(known).toEqual([true, false]);
  });
});

describe("reconfiguration", () => {
  const SUPER = { config: { reconfigEnabled: true, skipAcl: true } };

  function reconfig(bench: LeaderBench, joining: string | null, leaving: string | null): Request {
    const w = new Writer();
    w.string(joining);
    w.string(leaving);
    w.string(null);
    w.long(-1);
    const request = new Request(undefined, LOCAL_SESSION, 1, OpCode.reconfig, bench.now);
    const body = w.take();
    bench.happen((cx) => bench.leader.submitWrite(cx, request, new Reader(body)));
    return request;
  }
  function prepared(...[options]: ConstructorParameters<typeof LeaderBench>): Ensemble {
    const all = established({ ...SUPER, ...options });
    all.bench.tree.fillConfig(new Uint8Array(0), 0 as Zxid, 0);
    all.bench.diskHeld = true;
    return all;
  }

  test("adding a server needs quorums of both configurations until it commits, then only of the new one", () => {
    const { bench, one, two } = prepared();
    const four = bench.join(4);
    const observer = bench.join(5, { observer: true });
    for (const learner of [one, two, four, observer]) learner.takeHeard();
    bench.journal.length = 0;
    const request = reconfig(bench, "server.4=10.0.0.4:2888:3888;2181", null);
    expect(codeOf(request)).toBe(Code.OK);
    expect(bench.journal[0]).toBe("config 1:1 proposed");
    bench.create("/a");
    // Two of three, but of four it takes three.
    for (const learner of [one, two]) for (const zxid of ["1:1", "1:2"]) learner.ack(z(zxid));
    expect(bench.committed).toEqual([]);
    four.ack(z("1:1"));
    expect(bench.committed.map(({ zxid }) => show(zxid))).toEqual(["1:1"]);
    expect(bench.journal.slice(-2)).toEqual(["committed 1:1", "config 1:1 in force, 3 designated"]);
    four.ack(z("1:2"));
    expect(bench.committed.length).toBe(2);
    expect(one.takeHeard().slice(-2)).toEqual(["COMMITANDACTIVATE 1:1", "COMMIT 1:2"]);
    expect(observer.takeHeard()).toEqual(["INFORMANDACTIVATE 1:1", "INFORM 1:2"]);
    // From here on the new configuration alone.
    bench.create("/b");
    one.ack(z("1:3"));
    two.ack(z("1:3"));
    expect(bench.committed.length).toBe(2);
    four.ack(z("1:3"));
    expect(bench.committed.length).toBe(3);
    expect(bench.left).toBe(undefined);
  });

  test("a learner that connects during a pending reconfig is sent the active configuration", () => {
    const { bench, one } = prepared();
    const before = bench.view.current;
    reconfig(bench, "server.4=10.0.0.4:2888:3888;2181", null);
    expect(bench.view.lastSeen.version).toBe(z("1:1"));
    const observer = bench.join(5, { observer: true, until: "promised" });
    expect(Buffer.from(observer.lastData!).toString()).toBe(before.text());
    one.cut();
    const again = bench.join(1, { until: "promised" });
    expect(again.takeHeard().slice(-2)).toEqual(["NEWLEADER 1:0", "PROPOSAL 1:1"]);
  });

  test("a leader that loses its vote designates a successor, commits nothing more and steps down", () => {
    const { bench, one, two } = prepared();
    bench.changesRole = true;
    reconfig(bench, null, "3");
    bench.create("/a");
    for (const zxid of ["1:1", "1:2"]) two.ack(z(zxid));
    one.ack(z("1:1"));
    expect(bench.left).toBe("the configuration changed, 2 leads");
    expect(one.takeHeard()).toEqual(["PROPOSAL 1:1", "PROPOSAL 1:2", "COMMITANDACTIVATE 1:1"]);
    expect([...one.lastData!]).toEqual([0, 0, 0, 0, 0, 0, 0, 2]);
    expect(bench.committed.length).toBe(1);
    expect(bench.unapplied.map(({ request }) => show(request.zxid))).toEqual(["1:2"]);
  });

  test("a reconfig is refused while another is pending, or without a connected quorum of the new configuration", () => {
    const { bench, one, two } = prepared();
    // It gets proposals, but has been silent for longer than syncLimit.
    chat(bench, 8, one, two, bench.join(6, { until: "promised" }));
    chat(bench, 8, one, two);
    expect(codeOf(reconfig(bench, "server.6=10.0.0.6:2888:3888;2181", "1,2"))).toBe(Code.NEWCONFIGNOQUORUM);
    // Neither gets proposals.
    bench.join(4, { until: "announced" });
    bench.join(5, { observer: true });
    expect(codeOf(reconfig(bench, "server.4=10.0.0.4:2888:3888;2181,server.5=10.0.0.5:2888:3888;2181", "1,2"))).toBe(
      Code.NEWCONFIGNOQUORUM,
    );
    expect(codeOf(reconfig(bench, "server.4=10.0.0.4:2888:3888;2181", null))).toBe(Code.OK);
    expect(codeOf(reconfig(bench, null, "1"))).toBe(Code.RECONFIGINPROGRESS);
  });

  test.each(["server.4=[zk4%eth0]:2888:3888;2181", "server.4=10.0.0.4:2888:3888;[10.0.0.4%1]:2181"])(
    "a reconfig with a zone on a host that is no IPv6 address is refused, and the leader goes on: %s",
    (joining) => {
      const { bench } = prepared();
      expect(codeOf(reconfig(bench, joining, null))).toBe(Code.BADARGUMENTS);
      expect(codeOf(reconfig(bench, "server.4=[fe80::4%eth0]:2888:3888;2181", null))).toBe(Code.OK);
    },
  );

  const OBSERVERS = ["1", "2"].map((id) => `server.${id}=10.0.0.${id}:2888:3888:observer;2181`);
  const JOINING = ["4", "5"].map((id) => `server.${id}=10.0.0.${id}:2888:3888;2181`);

  test("proposals after a reconfig need no ack from the voters that it removes", () => {
    const { bench, one, two } = prepared();
    const [four, five] = [bench.join(4), bench.join(5)];
    reconfig(bench, [...OBSERVERS, ...JOINING].join(","), null);
    bench.create("/a");
    for (const learner of [four, five]) for (const zxid of ["1:1", "1:2"]) learner.ack(z(zxid));
    for (const learner of [one, two]) learner.ack(z("1:1"));
    expect(bench.committed.map(({ zxid }) => show(zxid))).toEqual(["1:1", "1:2"]);
  });

  test("a voter that was just demoted does not count towards the quorum for restoring its vote", () => {
    const { bench, one, two } = prepared();
    const [four, five] = [bench.join(4), bench.join(5)];
    reconfig(bench, [...OBSERVERS, ...JOINING].join(","), null);
    for (const learner of [one, two, four, five]) learner.ack(z("1:1"));
    const back = ["1", "2"].map((id) => `server.${id}=10.0.0.${id}:2888:3888;2181`).join(",");
    expect(codeOf(reconfig(bench, back, "4,5"))).toBe(Code.NEWCONFIGNOQUORUM);
  });

  test("an observer that a pending reconfig gives a vote counts for NEWLEADER only while it is connected", () => {
    const bench = new LeaderBench(SUPER);
    bench.view.lastSeen = configFrom(`${bench.ensemble.members}\nserver.4=10.0.0.4:2888:3888;2181\nversion=1`);
    bench.lead();
    const one = bench.join(1, { until: "announced" });
    const four = bench.join(4, { until: "announced", observer: true });
    for (const learner of [one, four]) learner.promise(z("0:0"), 0);
    bench.run();
    four.ack(z("1:0"));
    four.cut();
    one.ack(z("1:0"));
    expect(bench.run().serving).toBe(false);
    bench.join(4, { observer: true });
    expect(bench.run().serving).toBe(true);
  });

  test("a reconfig proposed by an earlier leader is completed by the next, with quorums of both configurations", () => {
    const bench = new LeaderBench(SUPER);
    const pending = configFrom(`${bench.ensemble.members}\nserver.4=10.0.0.4:2888:3888;2181\nversion=1`);
    bench.view.lastSeen = pending;
    bench.lead();
    const one = bench.join(1, { until: "announced" });
    // With one of the old ones it would do, and elsewhere the new ones may be agreeing on the same epoch.
    expect(one.takeHeard()).toEqual([]);
    const four = bench.join(4, { until: "announced" });
    for (const learner of [one, four]) learner.promise(z("0:0"), 0);
    bench.run();
    expect(Buffer.from(one.lastData!).toString()).toBe(pending.text());
    one.ack(z("1:0"));
    expect(bench.run().serving).toBe(false);
    four.ack(z("1:0"));
    expect(bench.run().serving).toBe(true);
    expect(bench.journal).toContain("config 0:1 in force, no server designated");
  });

  test("a leader that an inherited reconfig removes informs its learners and steps down", () => {
    const bench = new LeaderBench(SUPER);
    const pending = configFrom(
      `${bench.ensemble.members.replace(/server.3=[^\n]*/, "server.4=10.0.0.4:2888:3888;2181")}\nversion=1`,
    );
    bench.view.lastSeen = pending;
    bench.changesRole = true;
    bench.lead();
    const learners = [1, 2].map((id) => bench.join(id, { until: "announced" }));
    for (const learner of learners) learner.promise(z("0:0"), 0);
    bench.run();
    for (const learner of learners) learner.ack(z("1:0"));
    bench.run();
    expect(bench.left).toBe("the configuration changed, no server leads");
    expect(learners[0]!.takeHeard().at(-1)).toBe("UPTODATE -1");
  });
});
