/** The rules of an election, one at a time: this server is 1 of 1 to 3 unless a test says otherwise. */
import { expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { LONG_MIN, PeerState } from "../../../core/protocol/election-messages.ts";
import type { QuorumConfig } from "../../../core/quorum/config.ts";
import { Harness, frameOf } from "./harness.ts";
import type { HarnessOptions, Said } from "./harness.ts";
import { configFrom, configOf, electionAddressOf } from "./members.ts";

const { looking, following, leading, observing } = PeerState;
const FIVE = configOf([1, 2, 3, 4, 5]);
const OBSERVED = configOf([1, 2, 3], [8]);
const PROMOTED = { config: configOf([2, 3], [1]), pending: configOf([1, 2, 3], [], "version=1") };
const z = (epoch: number, counter: number): Zxid => packZxid(epoch, counter);

/** Looking in round 1, with a link to every other server; its first vote has been read. */
function lookingServer(options: HarnessOptions = {}): Harness {
  const server = new Harness(options).start();
  for (const id of server.view.members()) {
    if (id > server.myId && !(options.down ?? []).includes(id)) server.connect(id);
  }
  for (const id of server.view.members()) if (server.wireOf(id) !== undefined) server.heard(id);
  return server;
}

/** The votes that server 2 gets in the next `ms`, each with its time, rounded up to 10 ms. */
function votesWithin(server: Harness, ms: number): [number, number][] {
  return Array.from({ length: ms / 10 }, (_, i) => {
    server.pass(10);
    return server.heard(2).map(({ leader }): [number, number] => [10 * (i + 1), leader]);
  }).flat();
}
/** The results of its elections once `ms` have passed. */
function electedWithin(server: Harness, ms: number) {
  server.pass(ms);
  return server.elected;
}
const timesWithin = (server: Harness, ms: number): number[] => votesWithin(server, ms).map(([time]) => time);

test("a better vote is adopted and broadcast, and wins once every voter has cast it", () => {
  const server = lookingServer();
  server.vote(2, 2);
  expect(server.heard(3)).toMatchObject([{ state: looking, leader: 2, round: 1 }]);
  server.vote(3, 3);
  expect(server.heard(2)).toMatchObject([{ leader: 2 }, { leader: 3 }]);
  expect(electedWithin(server, 0)).toEqual([]);
  server.vote(2, 3);
  expect(electedWithin(server, 0)).toEqual([{ leader: 3, zxid: 0, round: 1, peerEpoch: 0 }]);
});

test("a quorum waits finalizeWait while a reachable voter could still cast a better vote", () => {
  const server = lookingServer();
  server.vote(2, 2);
  expect(electedWithin(server, 199)).toEqual([]);
  expect(electedWithin(server, 1)).toMatchObject([{ leader: 2 }]);
});

test("a better vote that arrives during finalizeWait restarts that wait", () => {
  const server = lookingServer();
  server.vote(2, 2);
  server.pass(150);
  server.vote(3, 3);
  expect(electedWithin(server, 199)).toEqual([]);
  expect(electedWithin(server, 1)).toMatchObject([{ leader: 3 }]);
});

test("finalizeWait ends early when the last undecided voter goes down", () => {
  const server = lookingServer();
  server.pass(5000);
  server.vote(2, 2);
  expect(electedWithin(server, 0)).toEqual([]);
  server.kill(3);
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 2 }]);
});

test("without answers the vote is sent again, at intervals that double up to the maximum", () => {
  const server = lookingServer({ ensemble: { minNotificationInterval: 200, maxNotificationInterval: 1000 } });
  expect(timesWithin(server, 4000)).toEqual([200, 600, 1400, 2400, 3400]);
  server.vote(3, 3, { round: 2, peerEpoch: -1 });
  server.heard(2);
  expect(timesWithin(server, 1000)).toEqual([400]);
});

test("votes of an earlier round are answered with the current vote and not counted", () => {
  const server = lookingServer();
  server.event((cx) => server.election.lookForLeader(cx));
  server.heard(2);
  server.vote(2, 2, { round: 1 });
  server.vote(3, 3, { round: 1 });
  expect(server.heard(2)).toMatchObject([{ state: looking, leader: 1, round: 2 }]);
  expect(electedWithin(server, 1000)).toEqual([]);
});

test("a server that sees a later round clears its received votes, and votes for the better candidate", () => {
  const server = lookingServer({ zxid: z(1, 5), epoch: 1, config: FIVE });
  server.vote(5, 5, { zxid: z(1, 9), peerEpoch: 1 });
  server.vote(4, 5, { zxid: z(1, 9), peerEpoch: 1 });
  server.heard(2);
  server.vote(2, 2, { round: 7, zxid: z(1, 2), peerEpoch: 1 });
  expect(server.heard(2)).toMatchObject([{ leader: 1, zxid: z(1, 5), round: 7 }]);
  server.vote(3, 3, { round: 9, zxid: z(1, 6), peerEpoch: 1 });
  expect(server.heard(2)).toMatchObject([{ leader: 3, zxid: z(1, 6), round: 9 }]);
  expect(electedWithin(server, 1000)).toEqual([]);
});

test("a voter that sends a worse vote is sent this server's vote again, once", () => {
  const server = lookingServer();
  server.vote(3, 3);
  server.heard(2);
  server.vote(2, 2);
  expect(server.heard(2)).toMatchObject([{ state: looking, leader: 3 }]);
  server.vote(2, 2);
  expect(server.heard(2)).toEqual([]);
});

test("fail-over: the two survivors of a dead leader elect a new one in one round trip", () => {
  const server = lookingServer();
  server.event(() => server.election.settled("following", { leader: 3, zxid: z(1, 0), round: 1, peerEpoch: 1 }));
  server.pass(60_000);
  // 2 notices first, and asks while this server still follows.
  server.vote(2, 2, { round: 2, zxid: z(1, 7), peerEpoch: 1 });
  expect(server.heard(2)).toMatchObject([{ state: following, leader: 3 }]);
  server.kill(3);
  server.zxid = z(1, 7);
  server.epoch = 1;
  server.event((cx) => server.election.lookForLeader(cx));
  expect(server.heard(2)).toMatchObject([{ state: looking, leader: 1, round: 2 }]);
  // It answers a worse vote of its round.
  server.vote(2, 2, { round: 2, zxid: z(1, 7), peerEpoch: 1 });
  expect(server.heard(2)).toMatchObject([{ state: looking, leader: 2, round: 2 }]);
  expect(electedWithin(server, 0)).toEqual([{ leader: 2, zxid: z(1, 7), round: 2, peerEpoch: 1 }]);
});

test("a leader or follower answers a looking server with its final vote, election round and epoch", () => {
  const server = lookingServer({ config: OBSERVED });
  server.event(() => server.election.settled("following", { leader: 3, zxid: z(1, 4), round: 6, peerEpoch: 1 }));
  server.election.setVoteEpoch(2);
  server.vote(2, 2, { round: 40 });
  expect(server.heard(2)).toMatchObject([{ state: following, leader: 3, zxid: z(1, 4), round: 6, peerEpoch: 2 }]);
  // As in Java, a non-voter gets the logical clock.
  server.vote(8, 8);
  expect(server.heard(8)).toMatchObject([{ state: following, leader: 3, round: 1 }]);
  server.say(2, { state: following, leader: 3, round: 6 });
  server.say(2, { state: leading, leader: 2, round: 6 });
  expect(server.heard(2)).toEqual([]);
});

test("votes from observers, for observers and for non-members are ignored", () => {
  const server = lookingServer({ config: configOf([1, 2, 3], [8]) });
  server.vote(2, 8);
  server.vote(3, 9);
  server.say(2, { state: observing, leader: 3 });
  server.say(8, { state: looking, leader: 8, zxid: z(9, 9) });
  server.say(3, { state: leading, leader: 9 });
  expect(server.heard(3)).toEqual([]);
  expect(electedWithin(server, 1000)).toEqual([]);
});

test("a non-voter's notification is answered at once, and it is also sent the election's result", () => {
  const server = lookingServer({ config: configOf([1, 2, 3], [8, 9]) });
  const question = { leader: LONG_MIN, zxid: LONG_MIN as Zxid, peerEpoch: LONG_MIN, round: 9 };
  server.say(8, question);
  expect(server.heard(8)).toMatchObject([{ state: looking, leader: 1, round: 1 }]);
  server.say(8, question);
  expect(server.heard(8)).toEqual([]);
  // Others ask too, and a non-member leaves before the result.
  server.connect(20);
  for (const id of [9, 20]) server.say(id, question);
  server.lose(server.wireOf(20));
  server.vote(2, 3);
  server.vote(3, 3);
  server.pass(0);
  expect(server.lines.join()).not.toContain("cannot connect");
  expect(server.heard(8)).toMatchObject([{ state: following, leader: 3 }]);
  server.say(8, question);
  expect(server.heard(8)).toMatchObject([{ state: following, leader: 3 }]);
  // Only LOOKING is answered, or two non-voters would answer each other forever.
  server.say(8, { state: observing, leader: 3 });
  expect(server.heard(8)).toEqual([]);
});

test("a looking server answers a non-voter with its current vote, not with the previous leader", () => {
  const server = lookingServer({ config: configOf([1, 2, 3], [8]) });
  server.event(() => server.election.settled("following", { leader: 3, zxid: z(1, 0), round: 1, peerEpoch: 1 }));
  server.event((cx) => server.election.lookForLeader(cx));
  // A voter without a history has asked the observer by itself.
  server.heard(8);
  server.say(8, { leader: LONG_MIN, zxid: LONG_MIN as Zxid, peerEpoch: LONG_MIN, round: 9 });
  expect(server.heard(8)).toMatchObject([{ state: looking, leader: 1, round: 2 }]);
  expect(server.log).toHaveBeenCalledWith("info", "looking for a leader", { round: 2, zxid: "0x0", epoch: 0 });
});

test("an observer never becomes a candidate, and follows the leader that a quorum reports", () => {
  const server = lookingServer({ config: configOf([2, 3, 4], [1]), zxid: z(5, 5), epoch: 5 });
  server.pass(200);
  const nothing = { leader: LONG_MIN, zxid: LONG_MIN, peerEpoch: LONG_MIN };
  expect(server.heard(3)).toMatchObject([{ ...nothing, state: looking, round: 1 }]);
  expect(server.log).toHaveBeenCalledWith("info", "looking for a leader", { round: 1 });
  // Votes of an open election, even a quorum of them, are not for it.
  for (const id of [2, 3, 4]) server.vote(id, 4, { round: 6 });
  expect(electedWithin(server, 1000)).toEqual([]);
  expect(server.dialed()).not.toContain(electionAddressOf(1));
  server.say(3, { state: following, leader: 4, round: 6 });
  server.say(4, { state: leading, leader: 4, round: 6 });
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 4, round: 6 }]);
  server.heard(2);
  server.vote(2, 2, { round: 7 });
  expect(server.heard(2)).toMatchObject([{ state: observing, leader: 4, round: 6 }]);
});

test.each([
  ["an observer", { config: configOf([2, 3], [1]) }],
  ["a voter without data", { zxid: -1 }],
])("%s asks for the leader at least every two seconds", (_, options) => {
  const server = lookingServer(options);
  server.pass(60_000);
  server.heard(2);
  const times = [0, ...timesWithin(server, 10_000), 10_000];
  expect(Math.max(...times.slice(1).map((time, i) => time - times[i]!))).toBeLessThanOrEqual(2000);
});

test("a server without data (zxid -1) counts no votes, and the others do not count its vote", () => {
  const empty = lookingServer({ zxid: -1 });
  empty.vote(2, 2, { zxid: z(1, 1), peerEpoch: 1 });
  empty.vote(3, 2, { zxid: z(1, 1), peerEpoch: 1 });
  expect(electedWithin(empty, 1000)).toEqual([]);
  empty.say(2, { state: leading, leader: 2 });
  empty.say(3, { state: following, leader: 2 });
  expect(electedWithin(empty, 0)).toMatchObject([{ leader: 2 }]);
  const server = lookingServer();
  server.vote(2, 2, { zxid: -1 as Zxid, peerEpoch: 9 });
  expect(electedWithin(server, 1000)).toEqual([]);
});

test("every vote carries the configuration, and a newer configuration restarts the election", () => {
  const server = lookingServer({ config: configOf([1, 2, 3], [], "version=100000000") });
  const newer = configOf([1, 2, 3, 4], [], "version=200000000");
  server.vote(2, 2, { config: newer.text() });
  expect(server.newerConfigs).toHaveLength(1);
  expect(server.heard(3)).toMatchObject([{ config: server.view.current.text(), leader: 2 }]);
  server.adopts = true;
  server.vote(2, 2, { config: newer.text() });
  expect(server.view.current.version).toBe(z(2, 0));
  expect(server.heard(3)).toMatchObject([{ config: newer.text(), leader: 1, round: 2 }]);
  server.vote(2, 2, { config: configOf([1, 2], [], "version=100000000").text() });
  server.event(() => server.election.settled("following"));
  server.vote(2, 2, { config: configOf([1, 2], [], "version=300000000").text() });
  expect(server.newerConfigs).toHaveLength(2);
});

test("notifications of 28, 40 and 48 bytes are all accepted", () => {
  const server = lookingServer();
  const full = frameOf({ leader: 3, zxid: z(2, 1), peerEpoch: 2 });
  const wire = server.wireOf(3);
  const cut = (size: number): Uint8Array => Uint8Array.of(0, 0, 0, size, ...full.subarray(4, 4 + size));
  for (const size of [28, 40, 48]) {
    server.event((cx) => server.election.lookForLeader(cx));
    const round = Uint8Array.from(cut(size === 48 ? 44 : size));
    new DataView(round.buffer).setBigInt64(24, BigInt([28, 40, 48].indexOf(size) + 2));
    server.heard(2);
    server.give(wire, round);
    expect(server.heard(2).at(-1)).toMatchObject({ leader: 3, peerEpoch: 2, zxid: z(2, 1) });
  }
});

test("while a reconfig is pending, an election needs a quorum of both configurations", () => {
  const server = lookingServer({ pending: configOf([1, 4, 5], [], "version=1") });
  server.vote(2, 2);
  server.vote(3, 2);
  server.pass(0);
  expect(electedWithin(server, 1000)).toEqual([]);
  const { round } = server.heard(3).at(-1)!;
  for (const id of [2, 3, 4]) server.vote(id, 2, { round });
  expect(electedWithin(server, 1000)).toMatchObject([{ leader: 2 }]);
});

test("during a reconfig, a voter that is only in the new configuration can be elected in even rounds", () => {
  const server = lookingServer({ pending: configOf([1, 3, 4], [], "version=1") });
  const ahead = { zxid: z(1, 7), peerEpoch: 1 };
  server.heard(2);
  server.vote(4, 4, { ...ahead, round: 1 });
  expect(server.heard(2)).toEqual([]);
  server.vote(4, 4, { ...ahead, round: 2 });
  expect(server.heard(2).at(-1)).toMatchObject({ leader: 4, round: 2 });
  // In these rounds the order is Java's, which Apache's servers apply.
  server.vote(4, 4, { round: 4 });
  expect(server.heard(2).at(-1)).toMatchObject({ leader: 4, round: 4 });
  server.vote(4, 4, { round: 5 });
  expect(server.heard(2).at(-1)).toMatchObject({ leader: 1, round: 5 });
});

test("while a reconfig is pending, an undecided election round ends after three timeouts", () => {
  const server = lookingServer({ pending: configOf([1, 3, 4], [], "version=1") });
  server.pass(200 + 400 + 800);
  expect(server.heard(2).map(({ round }) => round)).toEqual([1, 1, 2]);
});

test("while a reconfig is pending, a round never times out during finalizeWait", () => {
  const server = lookingServer({ pending: PROMOTED.pending, ensemble: { minNotificationInterval: 10 } });
  server.vote(2, 2);
  expect(electedWithin(server, 200)).toMatchObject([{ leader: 2, round: 1 }]);
});

test("while a reconfig is pending, joining a later round restarts the round's timeout", () => {
  const server = lookingServer({ pending: configOf([1, 3, 4], [], "version=1") });
  server.pass(1300);
  server.vote(2, 2, { round: 2 });
  server.heard(2);
  server.pass(1300);
  expect(new Set(server.heard(2).map(({ round }) => round))).toEqual(new Set([2]));
});

test.each<[string, Said, number[], number?]>([
  ["a better vote", { zxid: z(1, 6) }, [3]],
  ["the first vote of a later round", { round: 4 }, [3]],
  ["no worse vote", {}, []],
  ["no vote of an earlier round", { round: 2, zxid: z(1, 6) }, []],
  ["no vote for a non-voter", { leader: 9, round: 4, zxid: z(9, 9) }, []],
  ["no vote for a server without data", { zxid: -1 as Zxid, peerEpoch: 1 }, []],
  ["no vote, if it has no data itself", { zxid: z(1, 6) }, [], -1],
])("a non-voter forwards %s to the voters, and counts none", (_, said, forwarded, zxid = z(2, 1)) => {
  const server = lookingServer({ id: 4, zxid });
  server.event((cx) => server.election.lookForLeader(cx));
  server.vote(2, 2, { round: 3, zxid: z(1, 5) });
  server.heard(3);
  server.vote(3, 3, { round: 3, ...said });
  expect(server.heard(3).map(({ leader }) => leader)).toEqual(forwarded);
  for (const id of [1, 2]) server.say(id, { state: following, leader: 3, round: 3, ...said });
  server.pass(1000);
  for (const id of [2, 3]) server.vote(id, 2, { round: 5, zxid: z(3, 1), peerEpoch: 3 });
  expect(electedWithin(server, 1000)).toEqual([]);
});

test("a server that is between two roles does not answer election notifications", () => {
  const server = lookingServer();
  server.event(() => server.election.settled("leading"));
  server.vote(2, 2);
  expect(server.heard(2)).toMatchObject([{ state: leading }]);
  server.event(() => server.election.left());
  server.event((cx) => server.election.announceReport(cx));
  server.vote(2, 2, { round: 2 });
  expect(server.heard(2)).toEqual([]);
  server.event((cx) => server.election.lookForLeader(cx));
  server.event((cx) => server.election.announceReport(cx));
  expect(server.heard(2)).toMatchObject([{ state: looking }, { state: looking }]);
});

/** Has failed to lead, and abstains. */
function abstaining(options: HarnessOptions = {}, killed: number[] = []): Harness {
  const server = lookingServer(options);
  server.event(() => server.election.settled("leading"));
  server.pass(20_000);
  for (const id of killed) server.kill(id);
  server.event(() => server.election.left());
  server.event((cx) => server.election.abstain(cx));
  return server;
}

/** What `id` has heard since last time, without the queries of an abstaining server. */
const votesHeard = (server: Harness, id: number): object[] =>
  server.heard(id).filter(({ leader }) => leader !== LONG_MIN);

test("a server that abstains from voting resumes only after two checks find all others still looking", () => {
  const server = abstaining();
  server.vote(2, 2, { round: 2 });
  server.pass(1000);
  expect([votesHeard(server, 2), votesHeard(server, 3)]).toEqual([[], []]);
  server.vote(3, 2, { round: 2 });
  // Long enough to find one.
  server.pass(400);
  server.vote(2, 3, { round: 2 });
  server.pass(1000);
  expect(votesHeard(server, 2)).toEqual([]);
  server.vote(3, 3, { round: 2 });
  server.pass(399);
  expect(votesHeard(server, 2)).toEqual([]);
  server.pass(1);
  expect(votesHeard(server, 2)).toMatchObject([{ state: looking, leader: 1 }]);
});

test.each([
  ["before", [3]],
  ["during", []],
])("an abstention does not wait for a voter that goes down %s it", (_when, downAtStart) => {
  const server = abstaining({}, downAtStart);
  for (const _ of [1, 2]) {
    expect(votesHeard(server, 2)).toEqual([]);
    server.vote(2, 2, { round: 2 });
    server.kill(3);
    server.pass(400);
  }
  expect(votesHeard(server, 2)).toMatchObject([{ state: looking, leader: 1 }]);
});

test("a server that abstains from voting polls every two seconds, and follows a server that says it leads", () => {
  const server = abstaining({ config: configOf([1, 2, 3, 4, 5], [8]) }, [5]);
  server.heard(2);
  expect(votesWithin(server, 6000)).toEqual([10, 200, 600, 1400, 3000, 5000].map((time) => [time, LONG_MIN]));
  server.say(8, { state: leading, leader: 8 });
  server.say(2, { state: following, leader: 3, round: 7 });
  // An abstaining server also tries a demoted leader.
  server.failedLeaders.add(3);
  expect(electedWithin(server, 0)).toEqual([]);
  server.say(3, { state: leading, leader: 3, round: 7 });
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 3, round: 7 }]);
  expect(server.heard(2)).toEqual([]);
});

test("a demoted candidate loses only to one that has all of the voter's history", () => {
  const voteAfter = (zxid: Zxid): object | undefined => {
    const server = lookingServer({ zxid: z(4, 2), epoch: 4 });
    server.failedLeaders.add(3);
    server.vote(3, 3, { zxid: z(4, 5), peerEpoch: 4 });
    server.failedLeaders.add(1);
    server.vote(2, 2, { zxid, peerEpoch: 4 });
    return server.heard(2).at(-1);
  };
  expect(voteAfter(z(4, 2))).toMatchObject({ leader: 2 });
  // The candidate has accepted epoch 4, and logged none of its txns.
  expect(voteAfter(z(3, 8))).not.toMatchObject({ leader: 2 });
});

const FOLLOWS = { state: following, leader: 5, zxid: z(3, 8), peerEpoch: 3 };
const LEADS = { ...FOLLOWS, state: leading };
const FOLLOWED = { ...FOLLOWS, round: 8 };
const LED = { ...LEADS, round: 8 };
const OBSERVES = { ...FOLLOWED, state: observing };
const AHEAD = { peerEpoch: 5 };
const IN_EPOCH = { ...LEADS, peerEpoch: 4 };

/** What a looking server does with a report, and whom it has then elected. */
const ELECTED = { follows: [{ leader: 5 }], ignores: [] };

test.each<[keyof typeof ELECTED, string, Record<number, Said>, HarnessOptions?]>([
  ["follows", "a leader that is ahead, on its word alone", { 5: { ...LEADS, ...AHEAD } }],
  ["follows", "the leader of its own epoch, on its word alone", { 5: IN_EPOCH }],
  ["ignores", "a leader that was elected without its last txn", { 5: IN_EPOCH }, { zxid: z(3, 9) }],
  ["ignores", "a leader that lacks a txn of their common epoch", { 5: { ...IN_EPOCH, zxid: z(4, 1) } }],
  ["ignores", "a leader with more txns of an earlier epoch", { 5: LEADS }, { zxid: z(3, 1) }],
  ["ignores", "a leader that it has failed to follow", { 5: IN_EPOCH }, { host: { failedAttempts: () => 2 } }],
  ["ignores", "a follower that names itself", { 5: { ...FOLLOWS, ...AHEAD } }],
  ["ignores", "a leader that names another", { 4: { ...LEADS, ...AHEAD } }],
  ["follows", "a quorum of an earlier election", { 2: FOLLOWED, 3: FOLLOWED, 5: LED }],
  ["ignores", "a quorum that needs observing servers", { 2: OBSERVES, 3: OBSERVES, 5: LED }],
  ["follows", "a quorum of this round in two epochs", { 2: FOLLOWS, 3: FOLLOWS, 5: { ...LEADS, peerEpoch: 2 } }],
  ["ignores", "any other quorum in two epochs", { 2: FOLLOWED, 3: FOLLOWED, 5: { ...LED, peerEpoch: 2 } }],
])("a looking server %s %s", (outcome, _, reports, options) => {
  const server = lookingServer({ config: FIVE, zxid: z(4, 2), epoch: 4, ...options });
  for (const [id, said] of Object.entries(reports)) server.say(Number(id), said);
  expect(electedWithin(server, 0)).toMatchObject(ELECTED[outcome]);
});

test.each<[keyof typeof ELECTED, string, HarnessOptions, number, number[]]>([
  ["follows", "is unreachable in an overdue election", { down: [5], epoch: 1 }, 10_000, [2]],
  ["ignores", "is unreachable early in an election", { down: [5], epoch: 1 }, 0, [2]],
  ["ignores", "is reachable and silent", { epoch: 1 }, 10_000, [2]],
  ["ignores", "is unreachable, if it has no epoch and no quorum's word", { down: [5] }, 10_000, [2]],
  ["follows", "is unreachable, if it has no epoch but a quorum's word", { down: [5] }, 10_000, [2, 3]],
  ["ignores", "is itself, after it was removed", { id: 5, config: configOf([1, 2, 3]) }, 0, [2, 3]],
])("a looking server %s the followers of a leader that %s", (outcome, _, options, wait, followers) => {
  const server = lookingServer({ config: FIVE, ...options });
  server.pass(wait);
  for (const id of followers) server.say(id, { state: following, leader: 5 });
  expect(electedWithin(server, 0)).toMatchObject(ELECTED[outcome]);
});

test("a server rejoins the leader it left only on a quorum's word, in a later epoch, or after a timeout", () => {
  const said = { state: leading, leader: 5, round: 4, peerEpoch: 2 };
  const left = (): Harness => {
    const server = lookingServer({ config: FIVE });
    server.say(5, said);
    server.pass(0);
    server.event((cx) => server.election.lookForLeader(cx));
    server.say(5, said);
    expect(electedWithin(server, 100)).toHaveLength(1);
    return server;
  };
  const [others, later] = [left(), left()];
  for (const id of [3, 4]) others.say(id, { ...said, state: following });
  expect(electedWithin(others, 0)).toHaveLength(2);
  for (const news of [{ peerEpoch: 3 }, { round: 5 }, { leader: 4 }]) {
    const further = left();
    further.say(news.leader ?? 5, { ...said, ...news });
    expect(electedWithin(further, 0)).toHaveLength(2);
  }
  later.pass(10_000);
  later.say(5, said);
  expect(electedWithin(later, 0)).toHaveLength(2);
});

const SEVEN = { config: configOf([1, 2, 3, 4, 5, 6, 7]) };
const AVOIDS_3 = { config: configOf([1, 2, 3]), host: { failedAttempts: (id: number) => (id === 3 ? 2 : 0) } };

test.each<[string, Record<number, number | Said>, number, HarnessOptions?]>([
  ["leaves a candidate that no quorum would follow", { 2: 4, 3: 4, 4: 4, 5: 5 }, 4],
  ["expects no support from a silent voter", { 3: 4, 4: 4, 5: 5 }, 4],
  ["expects support from a voter that still follows", { 2: FOLLOWED, 3: 4, 4: 4, 5: 5 }, 5],
  ["expects support from an outdated vote for its candidate", { 2: { leader: 5, peerEpoch: -1 }, 3: 4, 4: 4, 5: 5 }, 5],
  ["expects no support from a rejected candidate that votes for itself", { 2: 3, 3: 3, 4: 4, 5: 5 }, 3],
  ["expects support from a rejected candidate that votes for another", { 2: 6, 3: 5, 6: 7, 7: 7 }, 5, SEVEN],
  ["expects support from a candidate that it alone avoids", { 3: 3 }, 1, AVOIDS_3],
  ["keeps the best candidate if all are rejected", { 4: 4, 5: 5 }, 5],
])("split vote: at a timeout, a voter %s", (_, votes, leader, options) => {
  const server = lookingServer({ config: FIVE, ...options });
  for (const [id, vote] of Object.entries(votes).reverse())
    server.say(Number(id), typeof vote === "number" ? { leader: vote } : vote);
  expect(votesWithin(server, 200).at(-1)).toEqual([200, leader]);
});

test("split vote: a voter returns to a failed leader only among a quorum, and then leaves the others' rhythm", () => {
  const [alone, server] = [lookingServer({ config: FIVE }), lookingServer({ config: FIVE })];
  alone.failedLeaders.add(5);
  alone.vote(5, 5);
  expect(votesWithin(alone, 3000).at(-1)).toEqual([3000, 1]);
  for (const id of [5, 4]) server.vote(id, id);
  server.say(3, FOLLOWED);
  server.failedLeaders.add(5);
  server.heard(2);
  expect(votesWithin(server, 2900).join(" ")).toMatch(/^200,4 600,4 1400,5 2\d\d0,5$/);
});

test.each([
  [1, [], 5],
  [2, [], 1],
  [1, [5], 1],
  [2, [3, 4], 5],
])("after %d failures to follow server 5, with servers %j down, a voter votes for %d", (failures, down, leader) => {
  const server = lookingServer({ config: FIVE, down, host: { failedAttempts: (id) => (id === 5 ? failures : 0) } });
  server.vote(2, 5);
  expect(votesWithin(server, 200).at(-1)).toEqual([200, leader]);
});

test.each([
  ["another voter", undefined],
  ["this voter too", configOf([1, 2, 3], [], "version=1")],
])("split vote: a voter returns to a failed leader although %s ends each round early", (_, pending) => {
  const host = { failedAttempts: (id) => (id === 3 ? 20 : 0) };
  const server = lookingServer({ pending, host });
  for (let round = 1; round <= 40 && server.elected.length === 0; round++) {
    server.say(3, { leader: 3, round });
    server.pass(700);
  }
  expect(server.elected).toMatchObject([{ leader: 3 }]);
});

test("split vote: a voter does not choose again while a quorum agrees with it", () => {
  const server = lookingServer({ config: FIVE });
  server.pass(100);
  for (const id of [5, 2]) server.vote(id, 5);
  server.vote(4, 4);
  server.failedLeaders.add(5);
  expect(electedWithin(server, 200)).toMatchObject([{ leader: 5 }]);
});

test("split vote: a candidate that the others reject never votes for a server with a shorter history", () => {
  const server = lookingServer({ zxid: z(1, 9), epoch: 1 });
  for (const id of [2, 3]) server.vote(id, 2, { zxid: z(1, 4), peerEpoch: 1 });
  server.pass(1000);
  expect(server.heard(2).at(-1)).toMatchObject({ leader: 1 });
});

test("the only voter of an ensemble stops abstaining from voting after one check", () => {
  const server = new Harness({ config: configOf([1]) }).start();
  server.pass(0);
  server.event(() => server.election.left());
  server.event((cx) => server.election.abstain(cx));
  expect(electedWithin(server, 400)).toMatchObject([{ round: 1 }, { round: 2 }]);
});

test("ZOOKEEPER-1270: a server counts its own vote", () => {
  const server = lookingServer({ id: 3, down: [2] });
  server.vote(1, 3);
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 3 }]);
  server.vote(1, 1);
  expect(server.heard(1)).toMatchObject([{ state: leading, leader: 3 }]);
});

test("ZOOKEEPER-975: stale votes for this server from before its restart do not make it the leader", () => {
  const server = lookingServer({ config: FIVE, zxid: z(2, 9), epoch: 2 });
  for (const id of [2, 3, 4, 5]) server.say(id, { state: following, leader: 1, round: 5, zxid: z(1, 3), peerEpoch: 2 });
  expect(electedWithin(server, 1000)).toEqual([]);
  // The same in a round that happens to be its own: the vote is from before the restart.
  for (const id of [2, 3, 4, 5]) server.say(id, { state: following, leader: 1, round: 1, zxid: z(1, 3), peerEpoch: 2 });
  expect(electedWithin(server, 1000)).toEqual([]);
});

test("ZOOKEEPER-975: a reachable leader is followed only after it has itself said that it leads", () => {
  const server = lookingServer({ config: FIVE });
  for (const id of [2, 3, 4]) server.say(id, { state: following, leader: 5, round: 5 });
  expect(electedWithin(server, 1000)).toEqual([]);
  server.say(5, { state: leading, leader: 5, round: 5 });
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 5 }]);
});

test("ZOOKEEPER-1514: a server leads if the others have elected it in its current round", () => {
  const server = lookingServer({ id: 3, zxid: z(1, 3), epoch: 1 });
  const vote = { state: following, leader: 3, zxid: z(1, 3), peerEpoch: 1 };
  server.say(1, { ...vote, round: 2 });
  server.say(2, { ...vote, round: 2 });
  expect(electedWithin(server, 1000)).toEqual([]);
  server.say(1, { ...vote, round: 1 });
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 3, round: 1 }]);
});

test("ZOOKEEPER-1732: notifications for one leader count together, although their rounds and zxids differ", () => {
  const server = lookingServer({ config: FIVE });
  server.say(2, { state: following, leader: 5, round: 3, zxid: z(6, 1), peerEpoch: 7 });
  server.say(3, { state: following, leader: 5, round: 9, zxid: z(5, 2), peerEpoch: 7 });
  server.say(5, { state: leading, leader: 5, round: 4, zxid: z(6, 8), peerEpoch: 7 });
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 5, round: 4 }]);
});

test("ZOOKEEPER-3109: if a voter changes its vote during finalizeWait, its old vote no longer counts", () => {
  const server = lookingServer({ config: FIVE });
  server.vote(2, 4);
  server.vote(4, 4);
  server.pass(100);
  server.vote(2, 5);
  server.vote(5, 5);
  expect(electedWithin(server, 150)).toEqual([]);
  expect(electedWithin(server, 50)).toMatchObject([{ leader: 5 }]);
});

test("ZOOKEEPER-3537: votes in this election and reports from an earlier one are never counted together", () => {
  const server = lookingServer({ config: FIVE });
  server.vote(5, 5);
  server.say(2, { state: following, leader: 5, round: 8 });
  expect(electedWithin(server, 1000)).toEqual([]);
  server.say(3, { state: following, leader: 5, round: 8 });
  expect(electedWithin(server, 1000)).toEqual([]);
});

test("ZOOKEEPER-3769: a malformed notification is dropped, and the next one counts", () => {
  const server = lookingServer();
  const wire = server.wireOf(3);
  const full = frameOf({ leader: 3 });
  const broken: Uint8Array[] = [
    Uint8Array.of(0, 0, 0, 4, 1, 2, 3, 4),
    Uint8Array.of(0, 0, 0, 43, ...full.subarray(4, 47)),
    frameOf({ leader: 3, state: 9 as PeerState }),
    frameOf({ leader: 3, round: 2 ** 52 }),
    frameOf({ leader: 3, round: LONG_MIN }),
  ];
  const negative = full.slice();
  negative.fill(0xff, 44, 48);
  const long = full.slice();
  long.fill(0x7f, 44, 48);
  for (const bytes of [...broken, negative, long]) server.give(wire, bytes);
  expect(wire.open).toBe(true);
  expect(server.heard(2)).toEqual([]);
  for (const config of ["version=zz", "server.x=1", "server.x=1", "\u0000", "server.1=a:1:2;3;4;5"]) {
    server.vote(2, 2, { config });
  }
  expect(server.newerConfigs).toEqual([]);
  server.vote(2, 2, { config: FIVE.text() });
  expect(server.lines.filter((line) => line.startsWith("warn unreadable configuration"))).toHaveLength(4);
  server.vote(2, 3);
  server.vote(3, 3, { config: "server.x=1" });
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 3 }]);
});

test("ZOOKEEPER-498: a server of weight 0 votes, but is never elected", () => {
  const config = configOf([1, 2, 3], [], "group.1=1:2:3\nweight.1=1\nweight.2=1\nweight.3=0");
  const server = lookingServer({ config });
  server.vote(3, 3, { zxid: z(9, 9), peerEpoch: 9 });
  expect(server.heard(2)).toEqual([]);
  expect(server.heard(3)).toEqual([]);
  server.vote(2, 2);
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 2 }]);
});

test("ZOOKEEPER-498: a server of weight 0 beats neither a demoted candidate nor a voter of a pending reconfig", () => {
  const config = configOf([1, 2, 3, 5], [], "group.1=1:2:3:5\nweight.2=0");
  const pending = configOf([2, 3, 4], [], "group.1=2:3:4\nweight.2=0\nversion=1");
  for (const server of [lookingServer({ config }), lookingServer({ id: 4, config, pending })]) {
    server.failedLeaders.add(1);
    server.vote(2, 2);
    expect(server.heard(3)).toEqual([]);
  }
});

test("stale notifications and changes of links change nothing once a leader is elected", () => {
  const server = lookingServer();
  server.vote(2, 3);
  server.vote(3, 3);
  server.pass(0);
  server.vote(2, 2);
  server.vote(3, 3, { round: 1 });
  server.say(3, { state: leading, leader: 3 });
  server.kill(2);
  server.accept();
  server.event((cx) => server.election.viewChanged(cx));
  expect(electedWithin(server, 5000)).toHaveLength(1);
  expect(server.election.vote.leader).toBe(3);
  expect(server.election.deadline()).toBe(Infinity);
});

test("a server that leads without an election, as after a reconfig, tells looking servers that it leads", () => {
  const server = lookingServer();
  server.event(() => server.election.settled("leading", { ...server.election.vote, leader: 1, round: 4 }));
  server.vote(2, 2, { round: 5 });
  expect(server.heard(2)).toMatchObject([{ state: leading, leader: 1, round: 4 }]);
  // A new report goes to the other voters unasked.
  server.event((cx) => server.election.announceReport(cx));
  expect(server.heard(3)).toMatchObject([{ state: leading, leader: 1, round: 4 }]);
  expect(server.dialed()).not.toContain(electionAddressOf(1));
});

const proxy = (leader: number) => ({ host: { proxyVote: () => ({ leader, zxid: z(2, 1), peerEpoch: 2 }) } });

test.each<[string, HarnessOptions, Said]>([
  ["a non-member names its history and no candidate", { id: 4 }, { leader: LONG_MIN, zxid: z(1, 5) }],
  ["an observer that a pending reconfig promotes is a candidate", PROMOTED, { leader: 1, zxid: z(1, 5) }],
  ["a server that has accepted a loss names the best copy", proxy(3), { leader: 3, zxid: z(2, 1) }],
])("the first vote: %s", (_, options, vote) => {
  const server = lookingServer({ zxid: z(1, 5), ...options });
  server.pass(200);
  expect(server.heard(2)).toMatchObject([vote]);
});

test.each<[string, HarnessOptions]>([
  ["it has no data", { zxid: -1 }],
  ["the best copy is an observer's", proxy(8)],
])("the only voter elects no leader if %s", (_, options) => {
  const server = lookingServer({ config: configOf([1], [8]), ...options });
  expect(electedWithin(server, 5000)).toEqual([]);
});

test.each<[string, Said, HarnessOptions]>([
  ["reports", { zxid: -1 as Zxid }, {}],
  ["is found to have", { peerEpoch: 9 }, { host: { screen: (_, __, n) => (n.peerEpoch ? "no-history" : "counts") } }],
])("a voter that %s lost data loses its earlier vote, and is logged once", (_, said, options) => {
  const server = lookingServer(options);
  const warnings = (): string[] => server.lines.filter((line) => line.includes("data is damaged"));
  server.pass(250);
  server.vote(2, 2);
  expect(warnings()).toEqual([]);
  for (const _ of [1, 2]) server.vote(2, 2, said);
  server.pass(1000);
  expect([server.elected, warnings().length]).toEqual([[], 1]);
});

const NO_WAIT = { emptyStartNeedsAllVoters: false };
const RECOVERS = { ensemble: { ...NO_WAIT, recoverFromBestCopy: true } };

test.each<[string, HarnessOptions, number[]]>([
  ["a voter with a standalone server's txns asks no observer", { zxid: z(0, 5) }, [2, 3]],
  ["a voter with an epoch asks no observer", { epoch: 1, ...RECOVERS }, [2, 3]],
  ["a voter without data asks the observers", { zxid: -1 }, [2, 3, 8]],
  ["a voter without data that waits for no voter asks no observer", { zxid: -1, ensemble: NO_WAIT }, [2, 3]],
  ["a voter without data that recovers from the best copy asks the observers", { zxid: -1, ...RECOVERS }, [2, 3, 8]],
  ["an observer asks no other observer", { config: configOf([2, 3], [1, 8]), ...RECOVERS }, [2, 3]],
])("empty start: %s", (_, options, asked) => {
  const server = new Harness({ config: OBSERVED, ...options }).start();
  expect(server.dialed()).toEqual(asked.map(electionAddressOf));
});

test.each<[string, { wait: number; down?: number[]; answers?: true }]>([
  ["for a second if an observer is silent", { wait: 1000 }],
  ["until the observer answers", { wait: 0, answers: true }],
  ["until the observer refuses", { wait: 0, down: [8] }],
])("empty start: voters without a history wait %s", (_, { wait, down = [], answers }) => {
  const server = lookingServer({ config: OBSERVED, down });
  for (const id of [2, 3]) server.vote(id, 3);
  if (answers) server.vote(8, LONG_MIN);
  expect(electedWithin(server, wait - 1)).toEqual([]);
  expect(electedWithin(server, 1)).toMatchObject([{ leader: 3 }]);
});

const IGNORES_OTHERS: HarnessOptions = { config: OBSERVED, host: { screen: () => "ignored" } };

test.each<[string, Said, object[]]>([
  ["answers its question", {}, [{ state: following }]],
  ["does not answer its report", { state: leading }, []],
])("a server of another ensemble: a follower %s", (_, said, answers) => {
  const server = lookingServer(IGNORES_OTHERS);
  server.election.settled("following");
  server.vote(2, 2, said);
  expect(server.heard(2)).toMatchObject(answers);
});

test.each<[string, HarnessOptions, number, object[]]>([
  ["voter neither adopts nor answers its vote", {}, 2, []],
  ["voter answers its observer", {}, 8, [{ state: looking }]],
  ["observer does not answer its observer", { config: configOf([2, 3], [1, 8]) }, 8, []],
])("a server of another ensemble: a looking %s", (_, options, from, answers) => {
  const server = lookingServer({ ...IGNORES_OTHERS, ...options });
  server.vote(from, from);
  expect(server.heard(from)).toMatchObject(answers);
});

const SHARED_PORT = configFrom([1, 2, 3].map((id) => `server.${id}=server${id}:2888:388${id}`).join());

test.each<[string, number, Said, string[], QuorumConfig?]>([
  ["another voter looks", 2, { round: 6 }, ["voter"]],
  ["an observer looks", 8, { round: 6 }, []],
  ["its leader begins a later election", 3, { round: 6 }, ["voter", "leader"]],
  ["its leader abstains", 3, { leader: LONG_MIN }, ["voter"]],
  ["its leader abstains on a shared port", 3, { leader: LONG_MIN }, ["voter", "leader or rival"], SHARED_PORT],
  ["its leader's vote is late on a shared port", 3, {}, ["voter"], SHARED_PORT],
  ["its leader looks after its removal", 3, { round: 6 }, ["leader"], configOf([1, 2])],
])("a follower is told who looks for a leader when %s", (_, from, said, expected, config = OBSERVED) => {
  const told: string[] = [];
  const onLeaderLooks = (_: unknown, isShared?: boolean) => told.push(isShared ? "leader or rival" : "leader");
  const server = lookingServer({ config, host: { onLeaderLooks, onVoterLooks: () => told.push("voter") } });
  server.election.settled("following", { leader: 3, zxid: z(1, 0), round: 5, peerEpoch: 1 });
  server.connect(from);
  server.vote(from, from, { round: 5, ...said });
  expect(told).toEqual(expected);
});

test("an election that waits for a pending configuration ends when that is withdrawn", () => {
  const server = lookingServer({ pending: configOf([1, 4, 5], [], "version=1"), down: [4, 5] });
  for (const id of [2, 3]) server.vote(id, 3);
  server.view.lastSeen = server.view.current;
  server.event((cx) => server.election.viewChanged(cx));
  expect(electedWithin(server, 0)).toMatchObject([{ leader: 3 }]);
});

test("after a vote in the highest round, later elections use a round that the others still accept", () => {
  const server = lookingServer();
  server.vote(2, 2, { round: 2 ** 48 });
  server.event((cx) => server.election.lookForLeader(cx));
  expect(server.heard(3).at(-1)).toMatchObject({ leader: 1, round: 2 ** 48 });
});
