/** What is wrong with ways between hosts, seen by two that talk. */
import { expect, test } from "vitest";
import type { Actor, Address, ConnId } from "../../../core/actor.ts";
import type { Fault } from "../../../sim/index.ts";
import { FAST_NETWORK, Simulator } from "../../../sim/index.ts";
import { idle } from "../../../core/own-actor.ts";
import { after, during, pair, timesOf } from "../../support/pair.ts";

const FIRST = 1 as ConnId;

test("the slow-link fault's jitter delays most segments a little and a few a lot, without reordering", () => {
  const log = during({ kind: "slow", from: "client", to: "server", by: 2, tail: 200, lasts: Infinity }, 3000);
  const sent = timesOf(log, "client got").filter((at) => at > 40);
  const gaps = sent.slice(1).map((at, i) => at - sent[i]!);
  expect(sent.length).toBeGreaterThan(20);
  expect(Math.max(...gaps)).toBeGreaterThan(50);
  expect(gaps.filter((gap) => gap <= 12).length).toBeGreaterThan(gaps.length / 2);
});

test("the delays of two slow-link faults on one link add up, and end independently", () => {
  const slow = { kind: "slow", from: "client", to: "server", by: 5 } as const;
  const { world, log } = pair([
    { when: { at: 0 }, fault: { ...slow, lasts: 65 } },
    { when: { at: 0 }, fault: { ...slow, lasts: 35 } },
  ]);
  world.run({ until: 100 });
  expect(timesOf(log, "client got")).toEqual([20, 30, 40, 45, 55, 65, 70, 80, 90]);
});

test("the narrow-link fault limits the bandwidth, and loses no bytes", () => {
  const { world, log } = pair([]);
  world.strike({ kind: "narrow", from: "client", to: "server", bytesPerMilli: 2, lasts: 500 });
  world.at(5, () => world.host("client").run((cx) => cx.send(FIRST, new Uint8Array(400))));
  const arrivedBy = (until: number): number => {
    world.run({ until });
    return log.reduce((sum, line) => sum + Number(/ got (\d+)/.exec(line)?.[1] ?? 0), 0);
  };
  expect(arrivedBy(100)).toBeLessThan(200);
  expect(arrivedBy(160)).toBeGreaterThan(200);
  expect(arrivedBy(300)).toBe(400 + 29);
});

test("the slowReader fault makes the sender's queue grow", () => {
  const { world } = pair([
    { when: { at: 5 }, fault: { kind: "slowReader", host: "server", bytesPerMilli: 10, lasts: 500 } },
  ]);
  const queued: number[] = [];
  const look = (at: number): void =>
    world.at(at, () => world.host("client").run((cx) => void queued.push(cx.queued(FIRST))));
  world.at(6, () => world.host("client").run((cx) => cx.send(FIRST, new Uint8Array(5000))));
  [7, 300, 600].forEach(look);
  world.run({ until: 650 });
  expect(queued[0]).toBeGreaterThan(2900);
  expect(queued.slice(1).map((bytes) => bytes > 0)).toEqual([true, false]);
});

test("the refuse fault makes new connections fail, and leaves open ones working", () => {
  const refuse = { kind: "refuse", host: "server", how: "refused", lasts: 50 } as const;
  expect(after(during(refuse), 36).every((line) => line.includes("got"))).toBe(true);
  const cut = { when: { at: 40 }, fault: { kind: "cut", from: "client", to: "server", how: "reset" } } as const;
  const seen = ["client", "quorum", undefined].map((port) => {
    const fault = port === undefined ? refuse : ({ ...refuse, port } as Fault);
    const { world, log } = pair([{ when: { at: 35 }, fault }, cut]);
    world.run({ until: 100 });
    return [timesOf(log, "refused").length, timesOf(log, "client connected 2").length];
  });
  expect(seen.map(([refused]) => refused! > 2)).toEqual([true, false, true]);
  expect(seen[1]).toEqual([0, 1]);
  const silent = pair([{ when: { at: 35 }, fault: { ...refuse, how: "unreachable" } }, cut]);
  silent.world.run({ until: 5000 });
  expect(silent.log).toContainEqual(expect.stringMatching(/closed 2 unreachable/));
});

test("moveAddress: connections are refused while DNS is stale, and old connections are not reset", () => {
  const log = during({ kind: "moveAddress", host: "server", down: 20, stale: 60 }, 400);
  expect(timesOf(log, "run 2")).toEqual([55]);
  expect(timesOf(log, "closed 1")[0]).toBeGreaterThan(55);
  const [back] = timesOf(log, "client connected").filter((at) => at > 35);
  expect(timesOf(log, "refused").every((at) => at > 55 && at < back!)).toBe(true);
  expect(back).toBeGreaterThanOrEqual(115);
});

test("the garble fault corrupts exactly one byte of one TCP segment", () => {
  const got: number[] = [];
  const { world } = pair([{ when: { at: 35 }, fault: { kind: "garble", from: "client", to: "server", at: 7 } }]);
  world.network.overhear((side, _to, bytes, start) => void (side.host.name === "server" && got.push(bytes[start]!)));
  world.run({ until: 80 });
  const x = "x".charCodeAt(0);
  expect(got.filter((byte) => byte !== x)).toEqual([x ^ 0xff]);
  expect(got.length).toBeGreaterThan(5);
});

test("a partition into overlapping pairs forms a ring, in which each host reaches only its neighbours", () => {
  const world = new Simulator({ seed: 1, network: { ...FAST_NETWORK, connectTimeout: [1000, 1000] } });
  const names = ["a", "b", "c", "d", "e"];
  const reached: string[] = [];
  for (const name of names) {
    const actor: Actor = {
      ...idle,
      onStarted(cx) {
        for (const other of names) if (other !== name) cx.connect(`${other}:1` as Address);
      },
      onAccepted: (_cx, _conn, _port, from) => void reached.push(`${from[0]}${name}`),
    };
    world.addHost({ name, listens: [{ address: `${name}:1` as Address, port: "quorum" }], boot: () => actor }).start();
  }
  world.strike({
    kind: "partition",
    groups: names.map((name, i) => [name, names[(i + 1) % 5]!]),
    oneWay: false,
    lasts: 99,
  });
  world.run({ until: 50 });
  expect(reached.toSorted()).toEqual(["ab", "ae", "ba", "bc", "cb", "cd", "dc", "de", "ea", "ed"]);
});

test.each([
  ["reset", "reset"],
  ["close", "peer"],
] as const)(
  "cutFrame with %s delivers all but the last bytes in flight, and then ends the connection",
  (how, cause) => {
    const { world, log } = pair([]);
    world.at(35, () => world.host("server").run((cx) => cx.send(FIRST, new Uint8Array(100))));
    world.run({ when: () => [...world.network.standing()].some(({ outgoing }) => outgoing.tail === 100) });
    world.strike({ kind: "cutFrame", from: "server", to: "client", lost: 3, how });
    world.run({ until: 39 });
    expect(after(log, 35)).toEqual(["client got 97", `client closed 1 ${cause}`, "server closed 1 reset"]);
  },
);
