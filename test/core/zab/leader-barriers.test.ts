/** A leader answers a sync, and refuses a session, only after a quorum has confirmed it. */
import { describe, expect, test } from "vitest";
import { Reader } from "../../../core/jute/reader.ts";
import { Request } from "../../../core/pipeline/request.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import {
  readRevalidateReply,
  writePingReply,
  writeRequestPacket,
  writeRevalidate,
} from "../../../core/protocol/quorum-packets.ts";
import { established, LeaderBench, LOCAL_SESSION, TICK, z } from "./leader-bench.ts";
import { bytesOf } from "./scripted-leader.ts";

const UNKNOWN = 0x0100_0000_0000_0001n;
const PATH = bytesOf((w) => w.string("/"));
const FIVE = [1, 2, 3, 4, 5];

const sync = (bench) => bench.happen((cx) => bench.leader.submitSync(cx, Request.internal(OpCode.sync, 0)));
const forwardSync = (learner) =>
  learner.say((w) => writeRequestPacket(w, UNKNOWN, 1, OpCode.sync, PATH, 0, PATH.length, []));
const answerPing = (learner, token) => learner.say((w) => writePingReply(w, z(token), []));
const revalidate = (learner, session) => learner.say((w) => writeRevalidate(w, session, 10_000));

function resume(bench, session) {
  const answers = [];
  bench.happen((cx) => bench.leader.revalidate(cx, session, 10_000, (_, valid) => answers.push(valid)));
  return answers;
}

function submit(bench, type, write) {
  const request = new Request(undefined, LOCAL_SESSION, 1, type, bench.now);
  bench.happen((cx) => bench.leader.submitWrite(cx, request, new Reader(bytesOf(write))));
}

/** Server 3 leads servers 1 and 2, for quorums that need both. */
function withBoth(options, info = {}) {
  const bench = new LeaderBench(options).lead();
  const learners = [1, 2].map((id) => bench.join(id, { until: "announced", info }));
  for (const learner of learners) learner.promise(z("0:0"), 0);
  bench.run();
  for (const learner of learners) learner.ack(z("1:0"));
  expect(bench.run().serving).toBe(true);
  for (const learner of learners) learner.takeHeard();
  return { bench, one: learners[0], two: learners[1] };
}

describe("sync", () => {
  test("waiting syncs share a round, and answers to earlier pings do not count for them", () => {
    const { bench, one, two } = established();
    for (let i = 0; i < 1000; i++) sync(bench);
    answerPing(one, "1:0");
    expect(bench.synced).toHaveLength(0);
    answerPing(one, "0:1");
    answerPing(two, "0:1");
    expect(bench.synced).toHaveLength(1);
    answerPing(two, "0:2");
    expect(bench.synced).toHaveLength(1000);
    expect(one.takeHeard()).toEqual(["PING 0:1", "PING 0:2"]);
  });

  test("a sync does not wait for a later write, whose commit also confirms it", () => {
    const { bench, one, two } = established();
    bench.diskHeld = true;
    sync(bench);
    sync(bench);
    bench.create("/a");
    for (const token of ["0:1", "0:2"]) answerPing(one, token);
    expect([bench.synced.length, bench.committed.length]).toEqual([2, 0]);
    sync(bench);
    bench.create("/b");
    for (const learner of [one, two]) learner.ack(z("1:1"));
    expect(bench.synced).toHaveLength(2);
    for (const learner of [one, two]) learner.ack(z("1:2"));
    expect(bench.synced).toHaveLength(3);
  });

  test("a follower's sync confirms no sync of another server", () => {
    const { bench, one } = established();
    sync(bench);
    forwardSync(one);
    expect(bench.synced).toEqual([]);
  });

  test("an observer and a follower without a vote confirm nothing", () => {
    const { bench, one } = established({ observers: [4] });
    const others = [bench.join(4, { observer: true }), bench.join(5)];
    for (const learner of others) {
      forwardSync(learner);
      answerPing(learner, "0:1");
    }
    for (const learner of others) expect(learner.takeHeard()).not.toContain("SYNC 0:0");
    for (const token of ["0:1", "0:2"]) answerPing(one, token);
    for (const learner of others) expect(learner.takeHeard()).toContain("SYNC 0:0");
  });

  test("weights decide the quorum", () => {
    const { one, two } = withBoth({ lines: ["group.1=1:2:3", "weight.1=1", "weight.2=3", "weight.3=1"] });
    forwardSync(one);
    answerPing(one, "0:1");
    expect(one.takeHeard()).toEqual(["PING 0:1"]);
    answerPing(two, "0:1");
    expect(one.takeHeard()).toEqual(["SYNC 0:0"]);
  });

  test("the answer of a disconnected follower stops counting, and a follower that joins is asked", () => {
    const { bench, one, two } = withBoth({ voters: FIVE });
    sync(bench);
    answerPing(one, "0:1");
    one.cut();
    answerPing(two, "0:1");
    expect(bench.synced).toEqual([]);
    const four = bench.join(4);
    expect(four.takeHeard().at(-1)).toBe("PING 0:1");
    answerPing(four, "0:1");
    expect(bench.synced).toHaveLength(1);
  });

  test("a round that a reconfiguration overtakes begins again with the new voters", () => {
    const { bench, one, two } = established({ config: { reconfigEnabled: true, skipAcl: true } });
    bench.tree.fillConfig(new Uint8Array(0), 0, 0);
    submit(bench, OpCode.reconfig, (w) => {
      for (const text of [null, "1", null]) w.string(text);
      w.long(-1);
    });
    sync(bench.run());
    answerPing(one, "0:1");
    two.ack(z("1:1"));
    answerPing(one, "0:2");
    expect([bench.committed.length, bench.synced.length]).toEqual([1, 0]);
    answerPing(two, "0:2");
    expect(bench.synced).toHaveLength(1);
  });
});

describe("a session that a client resumes", () => {
  test("an unknown one is refused after a round, and no txn is logged", () => {
    const { bench, one } = established();
    const unknown = resume(bench, UNKNOWN);
    expect([unknown, bench.leader.outstanding, bench.leader.describe().pendingSyncs]).toEqual([[], 0, 0]);
    answerPing(one, "0:1");
    expect(unknown).toEqual([false]);
  });

  test("a live one is accepted when its move is committed, without a round", () => {
    const { bench, one } = established();
    const answers = resume(bench, LOCAL_SESSION);
    bench.run();
    expect([answers, one.takeHeard()]).toEqual([[], ["PROPOSAL 1:1"]]);
    one.ack(z("1:1"));
    expect(answers).toEqual([true]);
    expect(bench.committed[0]).toMatchObject({ session: LOCAL_SESSION, xid: -118, txn: { err: Code.SESSIONMOVED } });
  });

  test("a leader whose zxids run out with the move does not answer", () => {
    const { bench, one } = established({ ensemble: { initialCounter: 0xffff_fffe } });
    revalidate(one, LOCAL_SESSION);
    expect([bench.left, one.takeHeard()]).toEqual(["the epoch has run out of zxids", []]);
  });

  test("a closing one is refused only when its end is committed", () => {
    const { bench, one } = established();
    submit(bench, OpCode.closeSession, () => {});
    const answers = resume(bench.run(), LOCAL_SESSION);
    answerPing(one, "0:1");
    expect(answers).toEqual([]);
    one.ack(z("1:1"));
    expect(answers).toEqual([false]);
  });

  test("where no session is global, a refusal does not wait", () => {
    const { bench } = established({ ensemble: { localSessionsEnabled: true } });
    expect(resume(bench, UNKNOWN)).toEqual([]);
    bench.state.sessions.remove(LOCAL_SESSION);
    expect(resume(bench, UNKNOWN)).toEqual([false]);
  });

  test("Apache's follower gets the answers in order", () => {
    const { bench, one, two } = withBoth({ voters: FIVE }, { isVivarium: false });
    revalidate(one, UNKNOWN);
    revalidate(one, LOCAL_SESSION);
    expect(one.takeHeard().filter((line) => line.startsWith("REVALIDATE"))).toEqual([]);
    bench.run();
    for (const learner of [one, two]) learner.ack(z("1:1"));
    expect(one.takeHeard().filter((line) => line.startsWith("REVALIDATE"))).toHaveLength(2);
    expect(readRevalidateReply(one.lastData)).toEqual({ session: LOCAL_SESSION, valid: true });
  });

  test("a close that is proposed while a live session waits for its move does not refuse it", () => {
    const { bench, one, two } = withBoth({ voters: FIVE });
    revalidate(one, LOCAL_SESSION);
    submit(bench, OpCode.closeSession, () => {});
    bench.run();
    for (const learner of [one, two]) learner.ack(z("1:1"));
    expect(readRevalidateReply(one.lastData)).toEqual({ session: LOCAL_SESSION, valid: true });
  });

  test("waiting refusals cost no learner its connection, and end with the role", () => {
    const { bench, one } = withBoth({ voters: FIVE });
    one.say((w) => {
      for (let i = 0n; i < 100_000n; i++) writeRevalidate(w, UNKNOWN + i, 10_000);
    });
    expect([one.closed, one.takeHeard()]).toEqual([false, ["PING 0:1"]]);
    bench.pass(10 * TICK);
    expect(bench.left).toBeDefined();
    expect(one.takeHeard().filter((line) => !line.startsWith("PING"))).toEqual([]);
  });
});
