import { expect, test } from "vitest";
import type { Address } from "../../../core/actor.ts";
import { CALLBACK_WAIT, GREETING_TIMEOUT, RETRY_MAX, RETRY_MIN } from "../../../core/election/link.ts";
import { ELECTION_UNKNOWN_MAX } from "../../../core/limits.ts";
import { addressesOf, usableAddresses } from "../../../core/election/addresses.ts";
import { PeerState } from "../../../core/protocol/election-messages.ts";
import { QuorumView } from "../../../core/quorum/view.ts";
import { Harness, frameOf, greetingOf, notificationsIn } from "./harness.ts";
import { configFrom, configOf, electionAddressOf } from "./members.ts";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
const bytesOf = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text.replaceAll(" ", ""), "hex"));

/** Following, with no connection attempt pending. */
function settledServer(id: number): Harness {
  const server = new Harness({ id, down: [1, 2, 3] });
  server.start();
  server.election.settled("following", { leader: 3, zxid: server.zxid, round: 1, peerEpoch: 0 });
  server.pass(10_000);
  server.dialed();
  return server;
}

test("election links: a connection starts with Java's initial message and the first vote, in one send", () => {
  const server = new Harness({ id: 3, config: configOf([2, 3]) }).start();
  expect(server.dialed()).toEqual(["server2:3888"]);
  const greeting = "ffffffffffff0000 0000000000000003 0000000c 736572766572333a33383838";
  const config = server.view.current.text();
  const length = config.length.toString(16).padStart(8, "0");
  const vote =
    (44 + config.length).toString(16).padStart(8, "0") +
    "00000000 0000000000000003 0000000000000000 0000000000000001 0000000000000000 00000002";
  expect(hex(server.wireOf(2).sent)).toBe(
    `${greeting}${vote}${length}`.replaceAll(" ", "") + Buffer.from(config).toString("hex"),
  );
});

test("election links: the server with the smaller id sends its id, closes and waits to be dialed back", () => {
  const server = new Harness({ id: 1, config: configOf([1, 2]) }).start();
  expect(server.dialed()).toEqual(["server2:3888"]);
  const [first] = [...server.wires.values()];
  expect(first!.closed).toBe(true);
  expect(hex(first!.sent)).toBe(hex(greetingOf(1)));
  server.connect(2);
  expect(server.heard(2)).toMatchObject([{ leader: 1, round: 1 }]);
  server.pass(5000);
  expect(server.dialed()).toEqual([]);
});

test("election links: a peer that is unreachable for some seconds is logged once", () => {
  const server = new Harness({ id: 1, down: [2, 3] }).start();
  const warnings = (): string[] => server.lines.filter((line) => line.startsWith("warn"));
  server.pass(2000);
  expect(warnings()).toEqual([]);
  server.pass(60_000);
  expect(warnings()).toEqual(["warn cannot connect for elections", "warn cannot connect for elections"]);
});

test("election links: a peer with a larger id that does not dial back is dialed again after a second", () => {
  const server = new Harness({ id: 1, config: configOf([1, 2]) }).start();
  server.dialed();
  server.pass(CALLBACK_WAIT - 1);
  expect(server.dialed()).toEqual([]);
  server.pass(1);
  expect(server.dialed()).toEqual(["server2:3888"]);
});

test("election links: a caller with a smaller id is closed and dialed back; one with a larger id is kept", () => {
  const server = settledServer(2);
  const called = server.connect(1);
  expect(called.closed).toBe(true);
  expect(server.dialed()).toEqual(["server1:3888"]);
  expect(server.connect(3).closed).toBe(false);
  expect(server.dialed()).toEqual([]);
});

test("election links: a peer's new connection replaces its old one, whichever server has the larger id", () => {
  const server = new Harness({ id: 2 }).start();
  const [one, three] = [server.wireOf(1), server.connect(3)];
  server.pass(CALLBACK_WAIT);
  expect(server.connect(3).closed).toBe(false);
  expect(three.closed).toBe(true);
  server.connect(1);
  expect(one.closed).toBe(true);
  expect(server.wireOf(1)).not.toBe(one);
  expect(server.wireOf(1).open).toBe(true);
});

test("election links: if two servers dial each other at once, the larger id's first connection is kept", () => {
  const server = new Harness({ id: 2 }).start();
  const link = server.wireOf(1);
  const crossing = server.accept();
  server.give(crossing, greetingOf(1));
  expect([crossing.closed, link.closed]).toEqual([true, false]);
});

test("election links: an initial message with this server's own id is refused", () => {
  const server = settledServer(2);
  expect(server.connect(2).closed).toBe(true);
  expect(server.lines.filter((line) => line.startsWith("warn"))).toHaveLength(1);
});

test("election links: anonymous observers are assigned an id, stay connected and are answered", () => {
  const server = settledServer(2);
  const wires = [server.accept(), server.accept()];
  for (const wire of wires) {
    server.give(wire, bytesOf("ffffffffffff0000 7fffffffffffffff 00000003 613a31"));
    server.give(wire, frameOf({ state: PeerState.looking, leader: 9 }));
    server.event((cx) => server.election.viewChanged(cx));
    expect(wire.closed).toBe(false);
    expect(notificationsIn(wire.sent)).toMatchObject([{ state: PeerState.following, leader: 3 }]);
  }
});

test("election links: the initial message may arrive in pieces, with frames right behind it", () => {
  const server = settledServer(1);
  const wire = server.accept();
  for (const byte of [...greetingOf(3), ...frameOf({ leader: 3 })]) server.give(wire, Uint8Array.of(byte));
  // The last message, as the link came up, and the answer.
  expect(notificationsIn(wire.sent)).toHaveLength(2);
});

test("election links: the legacy initial message, which is only a server id, is accepted", () => {
  const server = settledServer(1);
  const wire = server.accept();
  server.give(wire, Uint8Array.of(...bytesOf("0000000000000003"), ...frameOf({ leader: 3 }), ...frameOf({})));
  expect(notificationsIn(wire.sent)).toHaveLength(3);
});

test.each([
  ["an unknown version", "fffffffffffeffff 0000000000000003 00000003 613a31"],
  ["no address", "ffffffffffff0000 0000000000000003 00000000"],
  ["an address too long", "ffffffffffff0000 0000000000000003 00000801"],
  ["text", "474554202f20485454502f312e310d0a0d0a"],
])("election links: %s from an unknown peer closes the connection and logs one line", (_name, greeting) => {
  const server = settledServer(1);
  const lines = server.lines.length;
  const wire = server.accept();
  server.give(wire, bytesOf(greeting));
  server.pass(60_000);
  expect(wire.closed).toBe(true);
  expect(server.lines.slice(lines)).toHaveLength(1);
});

test.each([
  ["longer than 512 KiB", "00080001"],
  ["empty", "00000000"],
  ["negative", "ffffffff"],
])("election links: a frame that is %s closes the connection", (_name, frame) => {
  const server = settledServer(1);
  const wire = server.connect(3);
  server.give(wire, bytesOf(frame));
  expect(wire.closed).toBe(true);
});

test("election links: connections that send no initial message are closed on a timeout, or if too many", () => {
  const server = settledServer(1);
  const wires = Array.from({ length: ELECTION_UNKNOWN_MAX + 1 }, () => server.accept());
  expect(wires.map((wire) => wire.closed).filter(Boolean)).toHaveLength(1);
  expect(wires[0]!.closed).toBe(true);
  server.pass(GREETING_TIMEOUT - 1);
  expect(wires[1]!.closed).toBe(false);
  server.pass(1);
  expect(wires.every((wire) => wire.closed)).toBe(true);
});

test("election links: the number of connections is limited for non-members, but not for members", () => {
  const server = settledServer(1);
  const strangers = Array.from({ length: ELECTION_UNKNOWN_MAX + 1 }, (_, i) => server.connect(100 + i));
  expect(strangers.map((wire) => wire.closed).filter(Boolean)).toHaveLength(1);
  expect(server.connect(3).closed).toBe(false);
  server.lose(strangers[0]!);
  expect(server.connect(99).closed).toBe(false);
});

test("election links: a peer that reconnects is sent the last notification again, brought up to date", () => {
  const server = new Harness().start();
  server.connect(3);
  server.heard(3);
  server.lose(server.wireOf(3));
  server.connect(3);
  expect(server.heard(3)).toMatchObject([{ state: PeerState.looking, leader: 1 }]);
  server.election.settled("following", { leader: 2, zxid: server.zxid, round: 1, peerEpoch: 0 });
  server.election.setVoteEpoch(5);
  server.connect(3);
  expect(server.heard(3)).toMatchObject([{ state: PeerState.following, leader: 2, peerEpoch: 5 }]);
});

test("election links: a peer that does not read gets only the newest message when it resumes", () => {
  const server = new Harness().start();
  server.connect(3);
  server.connect(2);
  server.heard(3);
  server.queued = 1024 * 1024;
  server.vote(2, 2);
  server.vote(2, 3);
  expect(server.heard(3)).toEqual([]);
  server.queued = 0;
  for (const _ of [1, 2]) server.event((cx) => void server.election.links.onDrained(cx, server.wireOf(3).conn));
  expect(server.heard(3)).toMatchObject([{ leader: 3 }]);
});

test("election links: a looking server redials a broken link at once, and backs off if refused", () => {
  const server = new Harness({ id: 3, config: configOf([2, 3]) }).start();
  server.pass(5000);
  server.vote(2, 2);
  server.dialed();
  server.kill(2);
  expect(server.dialed()).toEqual(["server2:3888"]);
  server.pass(RETRY_MIN * 2);
  expect(server.dialed()).toHaveLength(1);
  server.pass(60_000);
  const dialed = server.dialed().length;
  expect(dialed).toBeGreaterThan(25);
  expect(dialed).toBeLessThan(40);
});

test("a peer that closes every link without a byte is dialed with backoff, and logged once", () => {
  const server = new Harness({ id: 3, config: configOf([2, 3]) }).start();
  const refuseFor = (ms: number): number => {
    for (const end = server.now + ms; server.now < end; server.pass(10)) server.lose(server.wireOf(2));
    return server.dialed().length;
  };
  expect(refuseFor(60_000)).toBeLessThan(40);
  expect(server.lines.filter((line) => line.startsWith("warn"))).toEqual([
    "warn an election link broke before anything came",
  ]);
  server.pass(RETRY_MAX);
  server.vote(2, 2);
  server.dialed();
  server.lose(server.wireOf(2));
  expect(server.dialed()).toEqual(["server2:3888"]);
  expect(server.lines).toContain("debug an election link broke");
});

test("election links: a leader or follower does not redial a broken link", () => {
  const server = settledServer(2);
  server.connect(3);
  server.lose(server.wireOf(3));
  server.pass(10_000);
  expect(server.dialed()).toEqual([]);
});

test("election links: a connection attempt times out without delaying others", () => {
  const config = configFrom("server.1=silent:2888:3888\nserver.2=server2:2888:3888\nserver.3=server3:2888:3888");
  const server = new Harness({ id: 3, config, ensemble: { electionConnectTimeout: 700 } }).start();
  expect(server.dialed()).toEqual(["silent:3888", "server2:3888"]);
  const [silent] = [...server.wires.values()];
  server.pass(699);
  expect(silent!.closed).toBe(false);
  server.pass(1);
  expect(silent!.closed).toBe(true);
  server.pass(200);
  expect(server.dialed()).toEqual(["silent:3888"]);
});

test("election links: if a peer refuses on one address, its next address is dialed", () => {
  const config = configFrom("server.2=server1:2888:3888|server2:2888:3888\nserver.3=server3:2888:3888");
  const server = new Harness({ id: 3, config, down: [1] }).start();
  expect(server.dialed()).toEqual(["server1:3888", "server2:3888"]);
  expect(server.wireOf(2).open).toBe(true);
});

test("ZOOKEEPER-3756: a peer is dialed back at its configured address first, and never at a wildcard", () => {
  const view = new QuorumView(3, configOf([1, 2, 3]));
  expect(addressesOf(view, 1, usableAddresses(["0.0.0.0:3888" as Address]))).toEqual(["server1:3888"]);
  expect(addressesOf(view, 1, usableAddresses(["10.0.0.1:3888" as Address]))).toEqual([
    "server1:3888",
    "10.0.0.1:3888",
  ]);
  expect(addressesOf(view, 7, usableAddresses(["[::]:3888", "[::1]:3888"] as Address[]))).toEqual(["[::1]:3888"]);
  for (const wrong of [
    "nowhere",
    "a:0",
    "a:65536",
    "a b:1",
    "a:1e3",
    "3888",
    ":3888",
    "[::1]",
    "[0:0:0:0:0:0:0:0]:3888",
  ]) {
    expect(usableAddresses([wrong as Address])).toEqual([]);
  }
});

test("election links: a non-member is dialed back once, at a usable address that it names, and is then forgotten", () => {
  const desk9 = new Harness({ id: 9, config: configOf([9]), down: [4] }).start();
  desk9.connect(4, electionAddressOf(4));
  expect(desk9.dialed()).toEqual(["server4:3888"]);
  desk9.connect(5, "silent:3888");
  desk9.pass(CALLBACK_WAIT);
  desk9.connect(5, "0.0.0.0:3888");
  desk9.pass(60_000);
  expect(desk9.dialed()).toEqual(["silent:3888"]);
  for (let i = 0; i < ELECTION_UNKNOWN_MAX; i++) expect(desk9.connect(100 + i).closed).toBe(false);
});

test("election links: a non-member whose link breaks is not redialed, and is answered when it returns", () => {
  const server = new Harness({ id: 9, config: configOf([8, 9]) }).start();
  server.connect(4);
  server.pass(2000);
  server.dialed();
  server.lose(server.wireOf(4));
  server.pass(2000);
  expect(server.dialed()).toEqual([]);
  server.connect(4);
  server.vote(4, 4);
  expect([server.election.links.isUp(4), server.heard(4)]).toMatchObject([true, [{ leader: 9 }]]);
});

test("election links: links to removed members, and connections that arrive before the start, are closed", () => {
  const server = settledServer(1);
  const [two, three] = [server.connect(2), server.connect(3)];
  server.view.current = server.view.lastSeen = configOf([1, 3]);
  server.event((cx) => server.election.viewChanged(cx));
  expect([two.closed, three.closed]).toEqual([true, false]);
  expect(new Harness().accept().closed).toBe(true);
});

test("election links: events of connections that are not election links are ignored", () => {
  const server = settledServer(1);
  const conn = 999 as never;
  server.event((cx) => {
    expect(server.election.links.onConnected(cx, conn)).toBe(false);
    expect(server.election.links.onReceived(cx, conn, new Uint8Array(1))).toBe(false);
    expect(server.election.links.onClosed(cx, conn, "peer")).toBe(false);
    expect(server.election.links.onDrained(cx, conn)).toBe(false);
  });
});

test("election links: a member's link that stays silent for five seconds is redialed, and closed if that fails", () => {
  const config = configOf([1, 2, 3, 4, 5], [8]);
  const server = new Harness({ id: 4, config, zxid: 5, ensemble: { maxNotificationInterval: 200 } });
  const wires = [server.start().wireOf(1), server.wireOf(2), server.wireOf(3), server.connect(5), server.connect(9)];
  server.lose(server.connect(8));
  server.dialed();
  server.down.add(2);
  server.pass(4900);
  server.vote(3, 3);
  expect(server.dialed()).toEqual([]);
  server.pass(4000);
  expect(wires.map(({ closed }) => closed)).toEqual([true, true, false, false, false]);
  expect(server.dialed().filter((to) => to !== "server2:3888")).toEqual(["server1:3888", "server5:3888"]);
});

test.each([
  [1, RETRY_MIN],
  [3, CALLBACK_WAIT],
])("election links: if server 2's new link to server %d breaks, it redials after %d ms", (id, pause) => {
  const server = new Harness({ id: 2, config: configOf([2, id]), zxid: -1 }).start();
  if (id === 3) server.connect(id);
  server.vote(id, id);
  server.dialed();
  server.lose(server.wireOf(id));
  server.pass(pause - 1);
  expect(server.dialed()).toEqual([]);
  server.pass(1);
  expect(server.dialed()).toHaveLength(1);
});

test("election links: a new election redials at once a voter that was down, but not one that may dial back", () => {
  const server = new Harness({ down: [3] }).start();
  server.dialed();
  server.event((cx) => server.election.lookForLeader(cx));
  expect(server.dialed()).toEqual(["server3:3888"]);
});

const hanging = (id: number) => ({ id, config: configFrom(`server.2=silent:2888:3888,server.${id}=own:2888:3888`) });

test.each([
  ["is kept at first", 3, CALLBACK_WAIT - 1, [false, 1]],
  ["is replaced after a second", 3, CALLBACK_WAIT, [true, 2]],
  ["is closed if the peer has the larger id", 1, 0, [true, 1]],
])("election links: a hanging attempt to reach a peer that sends its initial message %s", (_, id, age, outcome) => {
  const server = new Harness(hanging(id)).start();
  const [attempt] = server.wires.values();
  server.pass(age);
  server.connect(2);
  expect([attempt!.closed, server.dialed().length]).toEqual(outcome);
});

test("election links: an attempt to reach a removed member is closed, and its late events are ignored", () => {
  const server = new Harness(hanging(3)).start();
  const [attempt] = server.wires.values();
  server.view.current = server.view.lastSeen = configOf([3, 4]);
  server.event((cx) => {
    server.election.viewChanged(cx);
    server.election.links.onConnected(cx, attempt!.conn);
    server.election.links.onReceived(cx, attempt!.conn, frameOf({ config: "unreadable" }));
    server.election.links.onDrained(cx, attempt!.conn);
  });
  expect([attempt!.closed, attempt!.sent.length, server.lines]).toEqual([true, 0, ["info looking for a leader"]]);
});
