/** The rules of an election, one at a time: this server is 1 of 1 to 3 unless a test says otherwise. */
import { expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { LONG_MIN, PeerState } from "../../../core/protocol/election-messages.ts";
import { Harness, frameOf } from "./harness.ts";
import type { HarnessOptions } from "./harness.ts";
import { configOf } from "./members.ts";

const { looking, following, leading, observing } = PeerState;
const FIVE = configOf([1, 2, 3, 4, 5]);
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

/** Servers 3 and 4 report that they follow `leader`, which reports that it leads. */
function answers(server: Harness, leader: number, said: object = {}): void {
  for (const id of [3, 4]) server.say(id, { state: following, leader, ...said });
  server.say(leader, { state: leading, leader, ...said });
}

test("a better vote is adopted and broadcast, and wins once every voter has cast it", () => {
  const server = lookingServer();
  server.vote(2, 2);
  expect(server.heard(3)).toMatchObject([{ state: looking, leader: 2, round: 1 }]);
  server.vote(3, 3);
  expect(server.heard(2)).toMatchObject([{ leader: 2 }, { leader: 3 }]);
  server.pass(0);
  expect(server.elected).toEqual([]);
  server.vote(2, 3);
  server.pass(0);
  expect(server.elected).toEqual([{ leader: 3, zxid: 0, round: 1, peerEpoch: 0 }]);
});

test("a quorum waits finalizeWait while a reachable voter could still cast a better vote", () => {
  const server = lookingServer();
  server.vote(2, 2);
  server.pass(199);
  expect(server.elected).toEqual([]);
  server.pass(1);
  expect(server.elected).toMatchObject([{ leader: 2 }]);
});

test("a better vote that arrives during finalizeWait restarts that wait", () => {
  const server = lookingServer();
  server.vote(2, 2);
  server.pass(150);
  server.vote(3, 3);
  server.pass(199);
  expect(server.elected).toEqual([]);
  server.pass(1);
  expect(server.elected).toMatchObject([{ leader: 3 }]);
});

test("an election ends without finalizeWait if the only missing voter refuses connections", () => {
  const server = lookingServer({ down: [3] });
  server.vote(2, 2);
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 2 }]);
});

test("finalizeWait ends early when the last undecided voter goes down", () => {
  const server = lookingServer();
  server.pass(5000);
  server.vote(2, 2);
  server.pass(0);
  expect(server.elected).toEqual([]);
  server.kill(3);
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 2 }]);
});

test("a server that is alone in its ensemble elects itself", () => {
  const server = new Harness({ config: configOf([1]) }).start();
  expect(server.elected).toEqual([]);
  server.pass(0);
  expect(server.elected).toEqual([{ leader: 1, zxid: 0, round: 1, peerEpoch: 0 }]);
});

test("without answers the vote is sent again, at intervals that double up to the maximum", () => {
  const server = lookingServer({ ensemble: { minNotificationInterval: 200, maxNotificationInterval: 1000 } });
  const sent: number[] = [];
  const began = server.now;
  for (let ms = 0; ms < 4000; ms += 100) {
    server.pass(100);
    if (server.heard(2).length > 0) sent.push(server.now - began);
  }
  expect(sent).toEqual([200, 600, 1400, 2400, 3400]);
});

test("votes of an earlier round are answered with the current vote and not counted", () => {
  const server = lookingServer();
  server.event((cx) => server.election.lookForLeader(cx));
  server.heard(2);
  server.vote(2, 2, { round: 1 });
  server.vote(3, 3, { round: 1 });
  expect(server.heard(2)).toMatchObject([{ state: looking, leader: 1, round: 2 }]);
  server.pass(1000);
  expect(server.elected).toEqual([]);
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
  server.pass(1000);
  expect(server.elected).toEqual([]);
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
  server.pass(0);
  expect(server.elected).toEqual([{ leader: 2, zxid: z(1, 7), round: 2, peerEpoch: 1 }]);
});

test("a leader or follower answers a looking server with its final vote, election round and epoch", () => {
  const server = lookingServer();
  server.event(() => server.election.settled("following", { leader: 3, zxid: z(1, 4), round: 6, peerEpoch: 1 }));
  server.election.setVoteEpoch(2);
  server.vote(2, 2, { round: 40 });
  expect(server.heard(2)).toMatchObject([{ state: following, leader: 3, zxid: z(1, 4), round: 6, peerEpoch: 2 }]);
  server.say(2, { state: following, leader: 3, round: 6 });
  server.say(2, { state: leading, leader: 2, round: 6 });
  expect(server.heard(2)).toEqual([]);
});

test("a server joins a running ensemble when a quorum, including the leader, reports the same leader", () => {
  const server = lookingServer({ config: FIVE });
  answers(server, 2, { round: 12, zxid: z(3, 1), peerEpoch: 4 });
  server.pass(0);
  expect(server.elected).toEqual([{ leader: 2, zxid: z(3, 1), round: 12, peerEpoch: 4 }]);
  expect(server.election.vote).toEqual(server.elected[0]);
});

test("a server joins a leader that the others have already elected in the current round", () => {
  const server = lookingServer();
  server.say(2, { state: following, leader: 3, round: 1 });
  server.pass(0);
  expect(server.elected).toEqual([]);
  server.say(3, { state: leading, leader: 3, round: 1, peerEpoch: 7 });
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 3, round: 1, peerEpoch: 7 }]);
});

test("votes from observers, for observers and for non-members are ignored", () => {
  const server = lookingServer({ config: configOf([1, 2, 3], [8]) });
  server.vote(2, 8);
  server.vote(3, 9);
  server.say(2, { state: observing, leader: 3 });
  server.say(8, { state: looking, leader: 8, zxid: z(9, 9) });
  server.say(3, { state: leading, leader: 9 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
});

test("a non-voter's notification is answered at once, and it is also sent the election's result", () => {
  const server = lookingServer({ config: configOf([1, 2, 3], [8]) });
  const question = { leader: LONG_MIN, zxid: LONG_MIN as Zxid, peerEpoch: LONG_MIN, round: 9 };
  server.say(8, question);
  expect(server.heard(8)).toMatchObject([{ state: looking, leader: 1, round: 1 }]);
  server.say(8, question);
  expect(server.heard(8)).toEqual([]);
  server.vote(2, 3);
  server.vote(3, 3);
  server.pass(0);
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
});

test("an observer never becomes a candidate, and follows the leader that a quorum reports", () => {
  const server = lookingServer({ config: configOf([2, 3, 4], [1]), zxid: z(5, 5), epoch: 5 });
  server.pass(200);
  const nothing = { leader: LONG_MIN, zxid: LONG_MIN, peerEpoch: LONG_MIN };
  expect(server.heard(3)).toMatchObject([{ ...nothing, state: looking, round: 1 }]);
  // Votes of an open election, even a quorum of them, are not for it.
  for (const id of [2, 3, 4]) server.vote(id, 4, { round: 6 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
  server.say(3, { state: following, leader: 4, round: 6 });
  server.say(4, { state: leading, leader: 4, round: 6 });
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 4, round: 6 }]);
  server.heard(2);
  server.vote(2, 2, { round: 7 });
  expect(server.heard(2)).toMatchObject([{ state: observing, leader: 4, round: 6 }]);
});

test("an observer asks for the leader at least every two seconds", () => {
  const server = lookingServer({ config: configOf([2, 3], [1]) });
  server.pass(60_000);
  server.heard(2);
  server.pass(10_000);
  expect(server.heard(2).length).toBeGreaterThanOrEqual(5);
});

test("a server without data (zxid -1) counts no votes, and the others do not count its vote", () => {
  const empty = lookingServer({ zxid: -1 });
  empty.vote(2, 2, { zxid: z(1, 1), peerEpoch: 1 });
  empty.vote(3, 2, { zxid: z(1, 1), peerEpoch: 1 });
  empty.pass(1000);
  expect(empty.elected).toEqual([]);
  empty.say(2, { state: leading, leader: 2 });
  empty.say(3, { state: following, leader: 2 });
  empty.pass(0);
  expect(empty.elected).toMatchObject([{ leader: 2 }]);
  const server = lookingServer();
  server.vote(2, 2, { zxid: -1 as Zxid, peerEpoch: 9 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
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
  const server = lookingServer({ config: configOf([1, 2, 3], [], "version=100000000") });
  server.view.lastSeen = configOf([1, 4, 5], [], "version=200000000");
  server.event((cx) => server.election.lookForLeader(cx));
  server.connect(4);
  server.connect(5);
  server.vote(2, 2);
  server.vote(3, 2);
  server.pass(0);
  server.pass(1000);
  expect(server.elected).toEqual([]);
  const { round } = server.heard(3).at(-1)!;
  for (const id of [2, 3, 4]) server.vote(id, 2, { round });
  server.pass(1000);
  expect(server.elected).toMatchObject([{ leader: 2 }]);
});

test("during a reconfig, a voter that is only in the new configuration can be elected in even rounds", () => {
  const server = lookingServer({ config: configOf([1, 2, 3], [], "version=100000000") });
  server.view.lastSeen = configOf([1, 3, 4], [], "version=200000000");
  server.connect(4);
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
  const server = lookingServer({ config: configOf([1, 2, 3], [], "version=100000000") });
  server.view.lastSeen = configOf([1, 3, 4], [], "version=200000000");
  server.pass(200 + 400 + 800);
  expect(server.heard(2).map(({ round }) => round)).toEqual([1, 1, 2]);
});

test("while a reconfig is pending, a round never times out during finalizeWait", () => {
  const server = lookingServer({
    config: configOf([1, 2, 3], [], "version=100000000"),
    ensemble: { minNotificationInterval: 10 },
  });
  server.view.lastSeen = configOf([1, 2, 3], [], "version=200000000");
  server.vote(2, 2);
  server.pass(200);
  expect(server.elected).toMatchObject([{ leader: 2, round: 1 }]);
});

test("while a reconfig is pending, joining a later round restarts the round's timeout", () => {
  const server = lookingServer({ config: configOf([1, 2, 3], [], "version=100000000") });
  server.view.lastSeen = configOf([1, 3, 4], [], "version=200000000");
  server.pass(1300);
  server.vote(2, 2, { round: 2 });
  server.heard(2);
  server.pass(1300);
  expect(new Set(server.heard(2).map(({ round }) => round))).toEqual(new Set([2]));
});

test("a non-voter forwards to the voters the best vote that it receives", () => {
  const server = lookingServer({ id: 4 });
  server.heard(3);
  server.vote(2, 2, { round: 3 });
  expect(server.heard(3).at(-1)).toMatchObject({ leader: 2, round: 3 });
  server.vote(3, 2, { round: 3 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
});

test("a server that is between two roles does not answer election notifications", () => {
  const server = lookingServer();
  server.event(() => server.election.settled("leading"));
  server.vote(2, 2);
  expect(server.heard(2)).toMatchObject([{ state: leading }]);
  server.event(() => server.election.left());
  server.vote(2, 2, { round: 2 });
  expect(server.heard(2)).toEqual([]);
  server.event((cx) => server.election.lookForLeader(cx));
  expect(server.heard(2)).toMatchObject([{ state: looking }]);
});

/** Has failed to lead, and abstains. */
function abstaining(options: HarnessOptions = {}): Harness {
  const server = lookingServer(options);
  server.event(() => server.election.settled("leading"));
  server.pass(20_000);
  for (const id of options.down ?? []) server.kill(id);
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

test("a server that abstains from voting does not wait for a voter that went down earlier", () => {
  const server = lookingServer();
  server.event(() => server.election.settled("leading"));
  server.pass(20_000);
  server.kill(3);
  server.event(() => server.election.left());
  server.event((cx) => server.election.abstain(cx));
  for (const _ of [1, 2]) {
    expect(votesHeard(server, 2)).toEqual([]);
    server.vote(2, 2, { round: 2 });
    server.pass(400);
  }
  expect(votesHeard(server, 2)).toMatchObject([{ state: looking, leader: 1 }]);
});

test("a server that abstains from voting polls every two seconds, and follows a server that says it leads", () => {
  const server = abstaining({ config: FIVE });
  server.pass(10_000);
  const questions = server.heard(2);
  expect(questions.length).toBeGreaterThanOrEqual(6);
  for (const question of questions) expect(question).toMatchObject({ state: looking, leader: LONG_MIN });
  server.say(2, { state: following, leader: 3, round: 7 });
  // An abstaining server also tries a demoted leader.
  server.failedLeaders.add(3);
  server.pass(0);
  expect(server.elected).toEqual([]);
  server.say(3, { state: leading, leader: 3, round: 7 });
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 3, round: 7 }]);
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

test("a server follows one that says it leads, without a quorum's votes, if that one has all its history", () => {
  const behind = { state: leading, leader: 5, round: 1, zxid: z(3, 8), peerEpoch: 4 };
  const ahead = lookingServer({ config: FIVE, zxid: z(3, 9), epoch: 4 });
  ahead.say(5, behind);
  ahead.pass(1000);
  expect(ahead.elected).toEqual([]);
  // What it has beyond 3:8 came from this leader.
  const same = lookingServer({ config: FIVE, zxid: z(4, 2), epoch: 4 });
  same.say(5, behind);
  same.pass(0);
  expect(same.elected).toMatchObject([{ leader: 5, round: 1 }]);
});

test("a server rejoins the leader it left only on a quorum's word, in a later epoch, or after a timeout", () => {
  const said = { state: leading, leader: 5, round: 4, peerEpoch: 2 };
  const left = (): Harness => {
    const server = lookingServer({ config: FIVE });
    server.say(5, said);
    server.pass(0);
    server.event((cx) => server.election.lookForLeader(cx));
    server.say(5, said);
    server.pass(100);
    expect(server.elected).toHaveLength(1);
    return server;
  };
  const [others, further, later] = [left(), left(), left()];
  answers(others, 5, { round: 4, peerEpoch: 2 });
  others.pass(0);
  expect(others.elected).toHaveLength(2);
  further.say(5, { ...said, peerEpoch: 3 });
  further.pass(0);
  expect(further.elected).toHaveLength(2);
  later.pass(10_000);
  later.say(5, said);
  later.pass(0);
  expect(later.elected).toHaveLength(2);
});

test("voters split by avoiding different failed leaders fall back to Apache's vote order", () => {
  const server = lookingServer({ config: FIVE });
  server.failedLeaders.add(5);
  server.vote(2, 4);
  for (const id of [3, 5]) server.vote(id, 5);
  expect(server.heard(2).at(-1)).toMatchObject({ leader: 4 });
  server.pass(1000);
  expect(server.heard(2).at(-1)).toMatchObject({ leader: 5 });
  server.pass(1000);
  expect(server.elected).toMatchObject([{ leader: 5 }]);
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
  server.pass(400);
  expect(server.elected).toMatchObject([{ round: 1 }, { round: 2 }]);
});

test("ZOOKEEPER-1270: a server counts its own vote", () => {
  const server = lookingServer({ id: 3, down: [2] });
  server.vote(1, 3);
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 3 }]);
});

test("ZOOKEEPER-975: stale votes for this server from before its restart do not make it the leader", () => {
  const server = lookingServer({ config: FIVE, zxid: z(2, 9), epoch: 2 });
  for (const id of [2, 3, 4, 5]) server.say(id, { state: following, leader: 1, round: 5, zxid: z(1, 3), peerEpoch: 2 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
  // The same in a round that happens to be its own: the vote is from before the restart.
  for (const id of [2, 3, 4, 5]) server.say(id, { state: following, leader: 1, round: 1, zxid: z(1, 3), peerEpoch: 2 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
});

test("ZOOKEEPER-975: a reachable leader is followed only after it has itself said that it leads", () => {
  const server = lookingServer({ config: FIVE });
  for (const id of [2, 3, 4]) server.say(id, { state: following, leader: 5, round: 5 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
  server.say(5, { state: leading, leader: 5, round: 5 });
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 5 }]);
});

test("ZOOKEEPER-1514: a server leads if the others have elected it in its current round", () => {
  const server = lookingServer({ id: 3, zxid: z(1, 3), epoch: 1 });
  const vote = { state: following, leader: 3, zxid: z(1, 3), peerEpoch: 1 };
  server.say(1, { ...vote, round: 2 });
  server.say(2, { ...vote, round: 2 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
  server.say(1, { ...vote, round: 1 });
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 3, round: 1 }]);
});

test("ZOOKEEPER-1732: notifications for one leader count together, although their rounds and zxids differ", () => {
  const server = lookingServer({ config: FIVE });
  server.say(2, { state: following, leader: 5, round: 3, zxid: z(6, 1), peerEpoch: 7 });
  server.say(3, { state: following, leader: 5, round: 9, zxid: z(5, 2), peerEpoch: 7 });
  server.say(5, { state: leading, leader: 5, round: 4, zxid: z(6, 8), peerEpoch: 7 });
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 5, round: 4 }]);
});

test("ZOOKEEPER-3109: if a voter changes its vote during finalizeWait, its old vote no longer counts", () => {
  const server = lookingServer({ config: FIVE });
  server.vote(2, 4);
  server.vote(4, 4);
  server.pass(100);
  server.vote(2, 5);
  server.vote(5, 5);
  server.pass(150);
  expect(server.elected).toEqual([]);
  server.pass(50);
  expect(server.elected).toMatchObject([{ leader: 5 }]);
});

test("ZOOKEEPER-3537: votes in this election and reports from an earlier one are never counted together", () => {
  const server = lookingServer({ config: FIVE });
  server.vote(5, 5);
  server.say(2, { state: following, leader: 5, round: 8 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
  server.say(3, { state: following, leader: 5, round: 8 });
  server.pass(1000);
  expect(server.elected).toEqual([]);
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
  for (const config of ["version=zz", "server.x=1", "\u0000", "server.1=a:1:2;3;4;5"]) {
    server.vote(2, 2, { config });
  }
  expect(server.newerConfigs).toEqual([]);
  server.vote(2, 3);
  server.vote(3, 3, { config: "server.x=1" });
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 3 }]);
});

test("ZOOKEEPER-498: a server of weight 0 votes, but is never elected", () => {
  const config = configOf([1, 2, 3], [], "group.1=1:2:3\nweight.1=1\nweight.2=1\nweight.3=0");
  const server = lookingServer({ config });
  server.vote(3, 3, { zxid: z(9, 9), peerEpoch: 9 });
  expect(server.heard(2)).toEqual([]);
  expect(server.heard(3)).toEqual([]);
  server.vote(2, 2);
  server.vote(3, 2);
  server.pass(0);
  expect(server.elected).toMatchObject([{ leader: 2 }]);
});

test("stale and duplicate notifications change nothing once a leader is elected", () => {
  const server = lookingServer();
  server.vote(2, 3);
  server.vote(3, 3);
  server.pass(0);
  server.vote(2, 2);
  server.vote(3, 3, { round: 1 });
  server.say(3, { state: leading, leader: 3 });
  server.pass(5000);
  expect(server.elected).toHaveLength(1);
  expect(server.election.vote.leader).toBe(3);
  expect(server.election.deadline()).toBe(Infinity);
});

test("a server that leads without an election, as after a reconfig, tells looking servers that it leads", () => {
  const server = lookingServer();
  server.event(() => server.election.settled("leading", { ...server.election.vote, leader: 1, round: 4 }));
  server.vote(2, 2, { round: 5 });
  expect(server.heard(2)).toMatchObject([{ state: leading, leader: 1, round: 4 }]);
});
