import { expect, test } from "vitest";
import type { Facts } from "../../../core/actor.ts";
import { NO_FACTS } from "../../../core/actor.ts";
import { formatSession } from "../../../core/base/ids.ts";
import { setData, sync } from "../../../core/client/operations.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { writeMultiRequest } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { TestCluster } from "../../properties/test-cluster.ts";
import { ask, connectFrame, RawClient, readBody, setDataBody } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

type Line = Readonly<Record<string, unknown>>;

function standalone(config: Partial<ServerConfig> = {}) {
  const lines: Line[] = [];
  const facts: Facts = {
    ...NO_FACTS,
    log: (_, message, fields) => void (message.startsWith("slow ") && lines.push({ message, ...fields })),
  };
  const bench = new ServerBench({ slowRequestThreshold: 100, fourLetterWords: ["*"], ...config }, { facts });
  const client = new RawClient(bench, { from: "10.0.0.7:5000", timeout: 40_000 });
  /** The disk finishes what `send` causes after `lasts` ms. */
  const withSlowDisk = (lasts: number, send: () => unknown): void => {
    bench.diskHeld = true;
    send();
    bench.pass(lasts);
    bench.releaseDisk();
  };
  const tick = (lag = 0): void => bench.server.monitor.tick(facts, bench.now, lag);
  return { bench, client, lines, withSlowDisk, tick };
}

test("slow log: a write and the read behind it name their stages, and nothing of their data", () => {
  const { bench, client, lines, withSlowDisk } = standalone();
  withSlowDisk(99, () => client.send(OpCode.setData, setDataBody("/", "quick")));
  withSlowDisk(120, () => {
    client.sendCreate("/a", "secret", 0, [{ perms: 31, scheme: "digest", id: "bob:secret" }]);
    bench.pass(30);
    client.send(OpCode.exists, readBody("/a"));
  });
  const who = { message: "slow request", session: formatSession(client.session), remote: "10.0.0.7:5000", path: "/a" };
  expect(lines).toEqual([
    { ...who, operation: "create", xid: 2, milliseconds: 150, queued: 0, logSync: 150 },
    { ...who, operation: "exists", xid: 3, milliseconds: 120, queued: 0, earlierRequests: 120, reply: 0 },
  ]);
});

test("slow log: a threshold of 0 turns it off", () => {
  const { client, lines, withSlowDisk, tick } = standalone({ slowRequestThreshold: 0 });
  withSlowDisk(5000, () => client.send(OpCode.setData, setDataBody("/", "x")));
  tick(5000);
  expect(lines).toEqual([]);
});

test("slow log: time in the throttle counts as queued", () => {
  const { client, lines, withSlowDisk } = standalone({ requestThrottleLimit: 1 });
  withSlowDisk(200, () => [1, 2].map(() => client.send(OpCode.setData, setDataBody("/", "x"))));
  expect(lines).toMatchObject([
    { queued: 0, logSync: 200 },
    { queued: 200, logSync: 0 },
  ]);
});

test("slow log: time for which a client does not read counts as reply", () => {
  const { bench, client, lines, withSlowDisk } = standalone({ limits: { parkedReplyBytes: 1e9 } });
  client.created("/big", "x".repeat(1_000_000));
  client.peer.stopReading();
  withSlowDisk(20, () => {
    client.send(OpCode.setData, setDataBody("/", "x"));
    for (let i = 0; i < 20; i++) client.send(OpCode.getData, readBody("/big"));
  });
  bench.pass(300);
  client.peer.readAgain();
  expect(lines[0]).toMatchObject({ operation: "getData", milliseconds: 320, earlierRequests: 20, reply: 300 });
});

test("slow log: covers failed writes, multis, syncs, new sessions and clients that have left", () => {
  const { bench, client, lines, withSlowDisk } = standalone();
  withSlowDisk(100, () => {
    client.sendCreate("/no/parent");
    for (const path of ["/", "/missing"])
      client.send(OpCode.multi, (w) => writeMultiRequest(w, [{ type: OpCode.check, request: { path, version: -1 } }]));
    client.send(OpCode.sync, (w) => w.string("/s"));
    client.peer.cut();
    bench.accept().send(connectFrame());
  });
  expect(lines.map(({ operation, path, code }) => [operation, path, code])).toEqual([
    ["create", "/no/parent", "NONODE"],
    ["multi", "/", undefined],
    ["multi", "/missing", "NONODE"],
    ["sync", "/s", undefined],
    ["createSession", undefined, undefined],
  ]);
});

test("slow log: a sync whose client has left does not keep a long path", () => {
  const { client, lines, withSlowDisk } = standalone();
  withSlowDisk(100, () => {
    client.sendCreate("/a");
    client.send(OpCode.sync, (w) => w.string(`/${"x".repeat(5000)}`));
    client.peer.cut();
  });
  expect([lines[1].operation, lines[1].path]).toEqual(["sync", undefined]);
});

test("slow log: a path is escaped and shortened", () => {
  const { client, lines, withSlowDisk } = standalone();
  withSlowDisk(100, () => client.send(OpCode.setData, setDataBody(`/\n\u009b${"x".repeat(5000)}`, "")));
  expect(lines[0]!["path"]).toBe(`/\\u000a\\u009b${"x".repeat(253)}…`);
});

test("slow log: ten lines in ten seconds, then the number left out, even if no request follows", () => {
  const { bench, client, lines, withSlowDisk, tick } = standalone();
  withSlowDisk(150, () => Array.from({ length: 25 }, () => client.send(OpCode.setData, setDataBody("/", "x"))));
  bench.pass(9999);
  tick();
  expect(lines).toHaveLength(10);
  bench.pass(1);
  tick();
  tick(700);
  expect(lines.slice(10)).toEqual([
    { message: "slow requests were left out of the log", lines: 15, slowest: 150 },
    { message: "slow event loop: all requests waited", milliseconds: 700 },
  ]);
  expect(ask(bench, "mntr")).toContain("zk_slow_requests_count\t25\n");
});

/** The stage that took longest, in each server's lines about one write and one sync. */
function longestStages(slowDisks: readonly Role[], through: Role): string[] {
  const cluster = TestCluster.started({ observers: 1, config: { slowRequestThreshold: 50 } });
  const [follower, other] = cluster.followers as [string, string];
  const hosts = { leader: cluster.leader, follower, other, observer: "server4" };
  const client = cluster.client(hosts[through]);
  cluster.pass(100);
  for (const role of slowDisks)
    cluster.ensemble.world.strike({ kind: "slowDisk", host: hosts[role], by: 60, lasts: 900 });
  client.ask(setData("/", "x"));
  cluster.do(client, sync("/"));
  return cluster.logFields.flatMap(([host, { milliseconds, operation, session, xid, remote, path, ...stages }]) => {
    if (operation === undefined) return [];
    const times = Object.entries(stages as Record<string, number>).sort((a, b) => b[1] - a[1]);
    expect(times.reduce((sum, [, time]) => sum + Math.abs(time), 0)).toBe(milliseconds);
    expect([session, path]).toEqual([formatSession(client.client.session.id), "/"]);
    expect([xid, remote === "a learner"]).toEqual([operation === "sync" ? 2 : 1, host !== hosts[through]]);
    const role = Object.entries(hosts).find(([, name]) => name === host)![0];
    return `${role} ${operation as string} ${times[0]![0]}`;
  });
}
type Role = "leader" | "follower" | "other" | "observer";

test.each<[Role[], Role, string[]]>([
  [["follower", "other"], "leader", ["leader setData quorum", "leader sync quorum"]],
  [
    ["leader", "other"],
    "follower",
    [expect.stringMatching(/^leader setData (logSync|quorum)$/), "follower setData quorum", "follower sync forwarded"],
  ],
  [
    ["follower", "other"],
    "observer",
    ["leader setData quorum", "observer setData forwarded", "observer sync forwarded"],
  ],
  [["other"], "follower", []],
])(
  "slow log: with slow disks on %j, a client of the %s gets the stages that waited",
  (slowDisks, through, expected) => {
    expect(longestStages(slowDisks, through)).toEqual(expected);
  },
);
