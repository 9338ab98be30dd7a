import { expect, test } from "vitest";
import type { Address } from "../../../core/actor.ts";
import type { ClientConfig } from "../../../core/client/config.ts";
import { getData } from "../../../core/client/operations.ts";
import { ClientBench, connectedBench } from "../../support/client-bench.ts";

const serversOf = (count: number): Address[] => Array.from({ length: count }, (_, i) => `s${i}:2181` as Address);

function connected(count: number, config: Partial<ClientConfig> = {}): ClientBench {
  return connectedBench({ servers: serversOf(count), expireLocally: false, ...config });
}

/** Ends the connection or attempt, and returns the milliseconds until the next attempt. */
function waitAfter(bench: ClientBench, cause: Parameters<ClientBench["drop"]>[0]): number {
  bench.drop(cause);
  const wait = bench.client.deadline() - bench.now;
  bench.advance(wait);
  return wait;
}

test("failover: the client tries each other server without delay while they are down", () => {
  const bench = connected(5);
  const waits = (["reset", "refused", "unreachable", "refused"] as const).map((cause) => waitAfter(bench, cause));
  expect(waits).toEqual([0, 0, 0, 0]);
  expect(new Set(bench.peers.map(({ server }) => server)).size).toBe(5);
  expect(waitAfter(bench, "refused")).toBeGreaterThan(0);
});

test("failover: the first connection skips servers that are down without delay", () => {
  const bench = new ClientBench({ servers: serversOf(3) });
  expect([1, 2, 3].map(() => waitAfter(bench, "refused") > 0)).toEqual([false, false, true]);
  expect(waitAfter(new ClientBench({ servers: serversOf(3) }), "peer")).toBeGreaterThan(0);
});

test("failover: during an election, attempts and waiting calls take the same course as with a delay", () => {
  const [eager, delayed] = [false, true].map((delaysFailover) => {
    const bench = connected(3, { delaysFailover });
    if (!delaysFailover) expect(waitAfter(bench, "reset")).toBe(0);
    const call = bench.call(getData("/a"));
    return Array.from({ length: 6 }, () => [waitAfter(bench, "peer"), bench.peer.server, call.settled]);
  });
  // The call of the delayed client is sent on its old connection, so it fails with that.
  expect(eager!.map((step) => step.slice(0, 2))).toEqual(delayed!.map((step) => step.slice(0, 2)));
  expect(eager!.map((step) => step[2])).toEqual([false, false, false, true, true, true]);
});

test("failover: the client never returns to its server at once, where another client may have resumed the session", () => {
  expect(waitAfter(connected(1), "peer")).toBeGreaterThan(0);
  const bench = connected(2);
  for (let i = 0; i < 10; i++) {
    const { server } = bench.peer;
    // A new list has a new order.
    bench.run((cx) => bench.client.updateServers(cx, serversOf(2), { resolve() {}, reject() {} }));
    expect(waitAfter(bench, "peer")).toBe(0);
    expect(bench.peer.server).not.toBe(server);
    bench.establish();
    bench.advance(1000);
  }
});

test("failover: a silent server is not tried twice in a row", () => {
  const bench = connected(3);
  waitAfter(bench, "reset");
  bench.advance(3100);
  expect(new Set(bench.peers.map(({ server }) => server)).size).toBe(3);
});

test("failover: only a connection that has lasted allows another one without delay", () => {
  const bench = connected(3);
  const waits = [0, 999, 1000].map((lasts) => {
    bench.advance(lasts);
    const wait = waitAfter(bench, "reset");
    bench.establish();
    return wait > 0;
  });
  expect(waits).toEqual([false, true, false]);
});

test.each(
  [1, 3].flatMap((count) =>
    ["refuses", "closes", "closes the session's connection"].map((how) => [count, how] as const),
  ),
)("failover: if each of %i servers %s at once, the client makes about two attempts a second", (count, how) => {
  const bench = connected(count);
  for (const end = bench.now + 60_000; bench.now < end && bench.peers.length < 1000;) {
    waitAfter(bench, how === "refuses" ? "refused" : "peer");
    if (how === "closes") bench.connected();
    else if (how !== "refuses") bench.establish();
  }
  expect(bench.peers.length).toBeLessThan(150);
});

/** A client that has connected to `a:2181`, and has then read the members from the configuration. */
function withMembers(count: number, seed = 1, config: Partial<ClientConfig> = {}): ClientBench {
  const bench = new ClientBench(config, seed);
  bench.establish();
  learn(bench, [bench.peer.server, ...serversOf(count)]);
  return bench;
}

function learn(bench: ClientBench, servers: readonly Address[]): void {
  bench.run((cx) => bench.client.updateServers(cx, servers, { resolve() {}, reject() {} }, true));
}

test.each([3, 300])("failover: the known server is tried first, and between %i members never reached", (count) => {
  const bench = withMembers(count, 1, { expireLocally: false });
  bench.drop("reset");
  const call = bench.call(getData("/a"));
  bench.advance(100);
  for (let i = 1; i < 2 * count; i++) waitAfter(bench, "refused");
  const tried = bench.peers.slice(1).map(({ server }) => server);
  expect(tried.filter((_, i) => i % 2 === 0)).toEqual(Array(count).fill("a:2181"));
  expect(new Set(tried.filter((_, i) => i % 2 === 1))).toEqual(new Set(serversOf(count)));
  expect(call.settled).toBe(false);
  bench.drop("refused");
  expect(call.error?.code).toBe("CONNECTIONLOSS");
});

test("failover: a new member is tried without delay if the known server is down, in the first four attempts", () => {
  const delays = (cause: "refused" | "peer", bench = withMembers(3)): boolean[] =>
    Array.from({ length: 6 }, () => waitAfter(bench, cause) > 0);
  expect([delays("refused"), delays("peer")]).toEqual([[true, false, true, false, true, true], Array(6).fill(true)]);
});

test("failover: if a server goes silent under two names, another member is tried within the session timeout", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const bench = withMembers(3, seed);
    bench.advance(8400);
    expect(new Set(bench.peers.map(({ server }) => server)).size).toBe(3);
  }
});

test("failover: after four short attempts, a slow server has its usual time, however many members there are", () => {
  const bench = withMembers(300);
  for (let i = 0; i < 5; i++) waitAfter(bench, "reset");
  expect([bench.peer.server, bench.client.deadline() - bench.now]).toEqual(["a:2181", 3000]);
});

test("failover: a member that has served the client comes before new ones, until all are replaced", () => {
  const bench = withMembers(1);
  for (const cause of ["reset", "refused"] as const) waitAfter(bench, cause);
  bench.establish();
  learn(bench, serversOf(50));
  waitAfter(bench, "reset");
  expect(bench.peer.server).toBe("s0:2181");
  bench.establish();
  learn(bench, ["new:2181" as Address]);
  bench.advance(1000);
  expect(bench.peer.server).toBe("new:2181");
});
