/** A leader with learners that lag, learners that forward too much, and a slow disk. */
import { describe, expect, test } from "vitest";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { writeRequestPacket, writeRevalidate } from "../../../core/protocol/quorum-packets.ts";
import { chat, createBody, established, show, stretch, z } from "./leader-bench.ts";
import { bytesOf } from "./scripted-leader.ts";

const SESSION = 0x0100_0000_0000_0001n;
const DATA = new Uint8Array(100_000);
/** Memory has the last five txns. */
const SMALL = { ensemble: { learnerQueueBytes: 500_000 }, config: { limits: { logChunkBytes: 100_000 } } };

function forward(learner, type, body, session = SESSION) {
  learner.say((w) => writeRequestPacket(w, session, 1, type, body, 0, body.length, []));
}

/** Commits `count` large txns with the ACKs of `learner`. */
function write(bench, learner, count) {
  for (let i = 0; i < count; i++) {
    learner.ack(bench.create(`/${bench.tree.nodeCount}`, DATA).zxid);
    bench.run();
  }
}

/** The learner empties its queue until the leader sends no more. */
function readAll(bench, learner) {
  while (learner.unread > 0) {
    learner.resume();
    learner.stalled = true;
    bench.run();
  }
}

describe("a learner that lags", () => {
  test.each([false, true])("is fed from the log, and its queue stays short (observer: %s)", (observer) => {
    const { bench, one, two } = established({ ...SMALL, observers: [4] });
    const slow = Object.assign(observer ? bench.join(4, { observer }) : one, { stalled: true });
    write(bench, two, 100);
    expect([slow.unread < 1_500_000, slow.closed, bench.tree.lastProcessedZxid]).toEqual([true, false, z("1:100")]);
    expect(bench.leader.logNeededAfter).toBeLessThan(z("1:20"));
    readAll(bench, slow);
    expect([slow.history, bench.leader.logNeededAfter]).toEqual([stretch(1, 1, 100), undefined]);
    if (!observer) expect(slow.committed).toBe(z("1:100"));
  });

  test("gets a SYNC and a ping after the commits before them, and before those after them", () => {
    const { bench, one, two } = established(SMALL);
    one.stalled = true;
    write(bench, two, 40);
    forward(
      one,
      OpCode.sync,
      bytesOf((w) => w.string("/")),
    );
    chat(bench, 1, two);
    write(bench, two, 20);
    readAll(bench, one);
    const heard = one.takeHeard().map((line) => line.replace(/^(PING|SYNC).*/, "$1"));
    const between = heard.slice(heard.indexOf("COMMIT 1:40") + 1, heard.indexOf("PROPOSAL 1:41"));
    expect(new Set(between)).toEqual(new Set(["PING", "SYNC"]));
    expect(heard.filter((line) => !line.includes(":"))).toEqual(between);
  });

  test("gets more from one read of the log than the writers add during one sync", () => {
    const { bench, one, two } = established(SMALL);
    one.stalled = true;
    write(bench, two, 100);
    bench.diskHeld = true;
    readAll(bench, one);
    const before = one.history.length;
    bench.completeDisk();
    readAll(bench, one);
    expect(one.history.length - before).toBeGreaterThanOrEqual(20);
  });

  test.each([false, true])("is dropped once it is syncLimit behind, although it pings (observer: %s)", (observer) => {
    const { bench, one, two } = established({ ...SMALL, observers: [4] });
    const slow = Object.assign(observer ? bench.join(4, { observer }) : one, { stalled: true });
    write(bench, two, 30);
    chat(bench, 4, slow, two);
    expect(slow.closed).toBe(false);
    chat(bench, 3, slow, two);
    expect([slow.closed, two.closed, bench.left]).toEqual([true, false, undefined]);
    expect(bench.leader.logNeededAfter).toBe(undefined);
  });
});

describe("the writes that a learner forwards beyond its bound", () => {
  /** Server 1 has forwarded ten writes, of which the leader has proposed two. */
  function flooded({ config, ...options } = {}) {
    const limits = { writesInFlightBytes: 100_000 };
    const { bench, one, two } = established({ ...options, config: { limits, ...config } });
    const commitAll = () => {
      for (bench.run(); bench.leader.outstanding > 0; bench.run())
        for (const learner of [one, two]) learner.ack(bench.tree.lastProcessedZxid + 1);
    };
    forward(
      one,
      OpCode.createSession,
      bytesOf((w) => w.int(10_000)),
    );
    commitAll();
    bench.diskHeld = true;
    for (let i = 0; i < 10; i++) forward(one, OpCode.create, createBody(`/${i}`, DATA));
    expect(bench.leader.outstanding).toBe(2);
    const finish = () => ((bench.diskHeld = false), commitAll(), bench.tree.nodeCount - nodes);
    const nodes = bench.tree.nodeCount;
    return { bench, one, two, finish };
  }

  test("wait until the leader's own log has synced those before them, and keep their order", () => {
    const { bench, one, two, finish } = flooded();
    forward(
      one,
      OpCode.sync,
      bytesOf((w) => w.string("/")),
    );
    for (const learner of [one, two]) for (const zxid of stretch(1, 2, 3)) learner.ack(zxid);
    expect([show(bench.tree.lastProcessedZxid), bench.leader.outstanding]).toEqual(["1:3", 0]);
    expect(finish()).toBe(10);
    chat(bench, 1, one, two);
    const heard = one.takeHeard().filter((line) => /COMMIT|SYNC/.test(line));
    expect(heard.slice(-2)).toEqual(["COMMIT 1:11", "SYNC 0:0"]);
  });

  test("fail if their session has moved, also if it has returned", () => {
    const { one, two, finish } = flooded();
    for (const learner of [two, one]) learner.say((w) => writeRevalidate(w, SESSION, 10_000));
    expect(one.takeHeard().at(-1)).toBe("PROPOSAL 1:5");
    expect(finish()).toBe(2);
  });

  test("fail if their session is resumed at the same learner, whose new connection may use the same xids", () => {
    const { one, finish } = flooded();
    one.say((w) => writeRevalidate(w, SESSION, 10_000));
    expect(finish()).toBe(2);
  });

  test("fail if their session has ended long ago, and do not pass for those of a local session", () => {
    const { bench, one, two, finish } = flooded({ ensemble: { localSessionsEnabled: true } });
    forward(two, OpCode.closeSession, new Uint8Array(0));
    for (const learner of [one, two]) for (const zxid of stretch(1, 2, 4)) learner.ack(zxid);
    // The writes keep waiting, while no sync outlasts syncLimit.
    Object.defineProperty(bench.log, "syncingSince", { get: () => Infinity });
    chat(bench, 30, one, two);
    expect([bench.left, finish()]).toEqual([undefined, 2]);
  });

  test("fail beyond a quarter of the leader's memory, and the learner keeps its role", () => {
    const description = { ...DEFAULT_SERVER_CONFIG.description, memoryLimit: () => 1_200_000 };
    const { bench, one, finish } = flooded({ config: { description, maxTreeBytes: 0 } });
    expect([finish(), one.closed]).toEqual([5, false]);
    expect(bench.journal.filter((line) => line.startsWith("refused a forwarded write"))).toHaveLength(1);
  });
});

test("a leader keeps its role while each sync ends within syncLimit, and steps down when one does not", () => {
  const { bench, one, two } = established();
  bench.diskHeld = true;
  const writeAndWait = (ticks) => {
    const { zxid } = bench.create(`/${bench.now}`, DATA);
    for (const learner of [one, two]) learner.ack(zxid);
    chat(bench, ticks, one, two);
  };
  for (let i = 0; i < 10; i++) {
    writeAndWait(4);
    const durable = bench.log.durableZxid;
    bench.create(`/next${i}`);
    for (const learner of [one, two]) learner.ack(bench.tree.lastProcessedZxid + 1);
    while (bench.log.durableZxid === durable) bench.completeDisk();
  }
  expect([bench.left, bench.log.durableZxid < bench.log.appendedZxid]).toEqual([undefined, true]);
  writeAndWait(6);
  expect(bench.left).toBe("a sync of the leader's own log has outlasted syncLimit");
});
