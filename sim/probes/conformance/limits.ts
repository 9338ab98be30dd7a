/** Tests each configurable limit with the last request that passes and the first that fails. */
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { SEND_QUEUE_HIGH_BYTES, TURN_WORK } from "../../../core/limits.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import type { Request } from "../../workload/steps.ts";
import { DELIVERY } from "../connection.ts";
import { expectEqual, expectThat } from "../expect.ts";
import type { Testbed } from "./testbed.ts";
import { TICK } from "./testbed.ts";

export function probeLimits(bed: Testbed): void {
  for (const limit of bed.shuffled([connections, requestSizes, throttle, outstanding, tokens, earlyDrops, reaping]))
    limit(bed);
}

/** A request of exactly `size` bytes. */
const writeOf = (size: number): Request => ({ op: "setData", path: "/", data: size - 21 });
const READ: Request = { op: "exists", path: "/" };

function connections(bed: Testbed): void {
  bed.restart({ maxClientCnxns: 2, maxCnxns: 3, sessionlessCnxnTimeout: 500, fourLetterWords: ["mntr"] });
  for (const word of ["ruok", "isro", "stmk"])
    expectEqual(word, bed.word(word), `${word} is not executed because it is not in the whitelist.\n`);
  expectThat("srvr is answered", bed.word("srvr").includes("Mode"));
  const [first, second] = [bed.session(), bed.session()];
  bed.connect().expectClosed("maxClientCnxns", DELIVERY);
  first.close();
  bed.session();
  bed.connect().expectClosed("maxClientCnxns", DELIVERY);
  bed.host.process.identity = { address: "10.0.0.1" };
  const idle = bed.connect();
  bed.connect().expectClosed("maxCnxns", DELIVERY);
  bed.expectClosedWithin("the end of a connection without a session", 500, 1000, idle);
  second.closeSession();
  bed.expectMetrics({ connection_rejected: 3, sessionless_connections_expired: 1, connection_drop_count: 1 });
  expectEqual("warnings about refused clients", [...bed.warned("maxClientCnxns"), ...bed.warned("maxCnxns")].length, 1);
  bed.host.process.identity = undefined;
}

function requestSizes(bed: Testbed): void {
  bed.restart({ juteMaxBuffer: 500, largeRequestThreshold: 100, largeRequestMaxBytes: 700, flushDelay: 50 });
  const [client, other] = [bed.session(), bed.session()];
  for (let i = 0; i < 2; i++) {
    const sizes = [100, 500, 200, 100];
    for (const size of sizes) client.send(writeOf(size));
    for (const size of sizes) client.expectReply(`a request of ${size} bytes`);
  }
  other.send(writeOf(501)).expectClosed("a request above jute.maxbuffer");
  client.send(writeOf(500)).send(writeOf(201)).expectClosed("requests above largeRequestMaxBytes");
  bed.expectMetrics({ large_requests_rejected: 1 });
}

function throttle(bed: Testbed): void {
  // With small batches the impatient client's read might be dropped before it reaches the throttle.
  const sizes = { batchBytes: TURN_WORK, queueBytes: SEND_QUEUE_HIGH_BYTES, snapshotNodes: 9, committedTxns: 500 };
  bed.restart({ requestThrottleLimit: 1, throttledOpWaitTime: 20, flushDelay: 50, sizes });
  const [client, impatient] = [bed.session(), bed.session()];
  client.send(writeOf(30)).send(READ).send({ op: "closeSession" });
  bed.host.wait(DELIVERY);
  impatient.send(READ).close();
  for (const code of [Code.OK, Code.THROTTLEDOP, Code.OK]) client.expectReply("a throttled request", code);
  bed.expectMetrics({ throttled_ops: 1, stale_requests_dropped: 1, outstanding_requests: 0 });
}

/** A connection is paused one request above the limit. Requests sent before a client closes are still executed. */
function outstanding(bed: Testbed): void {
  bed.restart({ globalOutstandingLimit: 2, flushDelay: 50 });
  const client = bed.session();
  const requests = [writeOf(30), READ, READ, READ, writeOf(3000), READ];
  for (const request of requests) client.send(request);
  bed.host.wait(DELIVERY);
  bed.expectMetrics({ outstanding_requests: 3 });
  for (const _ of requests) client.expectReply("a request above globalOutstandingLimit");
  for (const request of [writeOf(30), READ, READ, READ]) client.send(request);
  client.send({ op: "create", path: "/last" }).close();
  bed.session().call({ op: "delete", path: "/last" });
  bed.expectMetrics({ outstanding_requests: 0 });
}

function tokens(bed: Testbed): void {
  const weightEnabled = bed.prng.chance(1, 2);
  const connectionThrottle = {
    ...DEFAULT_SERVER_CONFIG.connectionThrottle,
    tokens: 3,
    fillTime: 4000,
    weightEnabled,
    globalSessionWeight: 6,
    renewSessionWeight: 3,
  };
  bed.restart({ connectionThrottle });
  const { sessionId, passwd } = bed.session().session;
  const renewals = weightEnabled ? 4 : 2;
  for (let i = 0; i < renewals; i++) bed.connect().handshake({ sessionId, passwd });
  bed.connect().sendConnect({ sessionId, passwd }).expectClosed("the last connection token");
  bed.host.wait(4000);
  bed.session();
  bed.connect().sendConnect({}).expectClosed("the refilled connection token");
  bed.expectMetrics({
    connection_rejected: 2,
    connection_revalidate_count: renewals,
    max_connection_token_deficit: weightEnabled ? 18 : 3,
    connection_drop_probability: "0.0",
  });
}

/** An empty bucket raises the drop probability, and a full one lowers it, once in each freeze time. */
function earlyDrops(bed: Testbed): void {
  const connectionThrottle = {
    ...DEFAULT_SERVER_CONFIG.connectionThrottle,
    tokens: 1,
    fillTime: 4000,
    freezeTime: 200,
    dropIncrease: 0.75,
    dropDecrease: 0.5,
  };
  bed.restart({ connectionThrottle });
  bed.session();
  for (const [wait, probability] of [
    [300, "0.75"],
    [0, "0.75"],
    [300, "1.0"],
    [4000, "0.5"],
  ] as const) {
    bed.host.wait(wait);
    bed.connect().sendConnect({});
    bed.host.wait(DELIVERY);
    bed.expectMetrics({ connection_drop_probability: probability });
  }
}

/** Expired nodes are removed at the next check, one every 200 ms. */
function reaping(bed: Testbed): void {
  bed.restart({ containerCheckInterval: 100, containerMaxPerMinute: 300, containerMaxNeverUsedInterval: 500 });
  const client = bed.session();
  client.call({
    op: "multi",
    ops: [
      { op: "create", path: "/used", mode: "container" },
      { op: "create", path: "/used/child" },
      { op: "create", path: "/unused", mode: "container" },
      { op: "create", path: "/ttl", mode: "persistentWithTtl", ttl: 500 },
    ],
  });
  client.call({ op: "addWatch", path: "/" });
  for (const [least, most] of [
    [450, 650],
    [150, 250],
  ] as const) {
    bed.expectWithin("the removal of an expired node", least, most, () => client.unread > 0);
    client.expectEvent(EventType.nodeChildrenChanged, "/");
  }
  const before = client.zxid;
  bed.host.wait(TICK);
  client.call({ op: "exists", path: "/used" });
  expectEqual("txns for two expired nodes", client.zxid - before, 2);
}
