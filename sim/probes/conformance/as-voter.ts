/**
 * A test that acts as all other voters towards server1 ("it"), and checks each rule of Fast Leader Election. A greeting
 * is an election connection's initial message.
 */
import type { Millis } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { epochOf } from "../../../core/base/zxid.ts";
import type { EnsembleConfig } from "../../../core/config.ts";
import { LONG_MIN, PeerState } from "../../../core/protocol/election-messages.ts";
import { nameOf } from "../../base/names.ts";
import { pick } from "../../base/random.ts";
import type { ProbeConnection } from "../connection.ts";
import { DELIVERY } from "../connection.ts";
import { expectBytes, expectEqual } from "../expect.ts";
import type { Field } from "../jute.ts";
import { jute, restOf, formatFields, sized } from "../jute.ts";
import type { Ballot } from "./peer-wire.ts";
import {
  GREETING,
  MALFORMED_PACKETS,
  ballot,
  configText,
  expectVote,
  greet,
  greeting,
  listenAs,
  sendVote,
} from "./peer-wire.ts";
import type { Testbed } from "./testbed.ts";
import { INIT_TIME, TICK } from "./testbed.ts";

/** No timer fires unless a case sets it. */
const NO_TIMERS = { finalizeWait: 4000, minNotificationInterval: 4000, maxNotificationInterval: 4000 };
const FINALIZE_WAIT: Millis = 150;
/** The oldest form of a notification has no epoch. A ballot with an epoch needs a version after it. */
const [OLDEST_BYTES, BALLOT_BYTES] = [28, 36];

function notification(vote: Ballot, end: { version: number; config?: string; configLength?: number }): Field {
  return [ballot(vote), end.version, end.config ?? end.configLength ?? []];
}

export function probeAsVoter(bed: Testbed): void {
  bed.server = nameOf(1);
  for (const rule of [ordering, secondHandLeader, repeating, greetings, failedLeader, abstaining]) rule(bed);
  for (const rule of [deciding, joining]) for (const variant of [true, false]) rule(bed, variant);
}

/** `voters` are the connections of the ids from 2 on. `best` votes for the last of them. */
function begin(
  bed: Testbed,
  settings: Partial<EnsembleConfig> = {},
): { own: Ballot; best: Ballot; voters: ProbeConnection[]; quorum: number } {
  const own = { leader: 1, round: 1, ...bed.startAlone({ ...NO_TIMERS, ...settings }) };
  const size = bed.ensemble.voters.length;
  listenAs(bed, size, "quorum");
  const voters = Array.from({ length: size - 1 }, (_, i) => greet(bed, i + 2));
  for (const voter of voters) expectVote(bed, voter, "its first vote", own);
  return { own, best: { ...own, leader: size }, voters, quorum: (size >> 1) + 1 };
}

const follows = (bed: Testbed) => (): boolean => bed.host.accepted.length > 0;
const order = (a: Ballot, b: Ballot): number => a.epoch - b.epoch || a.zxid - b.zxid || a.leader - b.leader;

function expectUndecided(bed: Testbed, after: string): void {
  bed.host.wait(2 * FINALIZE_WAIT);
  expectEqual(`whether it follows after ${after}`, follows(bed)(), false);
}

/** Random votes against a model of Fast Leader Election. */
function ordering(bed: Testbed): void {
  const { prng } = bed;
  const { own, voters } = begin(bed);
  const sender = voters[0]!;
  const endings = [
    { version: 1 },
    { version: 2 },
    ...["", "unreadable", configText(bed)].map((config) => ({ version: 2, config })),
  ];
  let proposal = own;
  let isReminded = false;
  const near = (value: number): number => value + prng.below(3) - 1;
  for (let i = 0; i < 30; i++) {
    const zxid = prng.chance(1, 8) ? -1 : near(own.zxid);
    const isOldest = zxid > 0 && prng.chance(1, 6);
    const vote = {
      leader: pick(prng, [1, 2, 2, 3, 3, 99]),
      zxid,
      epoch: isOldest ? epochOf(zxid as Zxid) : near(own.epoch),
      round: near(proposal.round),
    };
    const laterRound = { ...vote, round: proposal.round + 1 };
    const malformed = [
      jute(ballot(laterRound)).subarray(0, pick(prng, [OLDEST_BYTES - 1, OLDEST_BYTES + 1, BALLOT_BYTES])),
      notification(laterRound, { version: 2, configLength: -1 }),
      notification(laterRound, { version: 2, configLength: 9 }),
      ...[{ state: 4 }, { state: -1 }, { zxid: -2 }, { epoch: -2 }, { round: 2 ** 50 }].map((field) =>
        notification({ ...laterRound, ...field } as Ballot, { version: 1 }),
      ),
    ];
    sender.sendBytes(sized(pick<Field>(prng, malformed)));
    sender.sendBytes(
      sized(isOldest ? jute(ballot(vote)).subarray(0, OLDEST_BYTES) : notification(vote, pick(prng, endings))),
    );
    const counts = vote.leader !== 99 && zxid !== -1;
    let recipients: ProbeConnection[] = [];
    if (vote.round < proposal.round) recipients = [sender];
    else if (counts && (vote.round > proposal.round || order(vote, proposal) > 0)) {
      proposal = order(vote, own) > 0 ? vote : { ...own, round: vote.round };
      [recipients, isReminded] = [voters, false];
    } else if (counts && order(vote, proposal) < 0 && !isReminded) [recipients, isReminded] = [[sender], true];
    for (const voter of recipients) expectVote(bed, voter, `its vote after ${JSON.stringify(vote)}`, proposal);
    sender.expectSilence(`the vote ${JSON.stringify(vote)}`);
  }
}

/** A quorum of votes decides after finalizeWait, or at once if all voters have voted. */
function deciding(bed: Testbed, allAgree: boolean): void {
  const { best, voters, quorum } = begin(bed, { finalizeWait: FINALIZE_WAIT });
  const asker = greet(bed, 99);
  sendVote(bed, asker, best);
  expectVote(bed, asker, "its answer to a server without a vote", { ...best, leader: 1 });
  sendVote(bed, asker, best);
  for (const voter of voters.slice(0, quorum - 2)) sendVote(bed, voter, best);
  expectUndecided(bed, "the votes of a minority");
  sendVote(bed, voters[quorum - 2]!, best);
  for (const voter of voters.slice(quorum - 1)) if (allAgree) sendVote(bed, voter, best);
  const wait = allAgree ? 0 : FINALIZE_WAIT;
  bed.expectWithin(`its decision, with the other voters ${allAgree ? "agreeing" : "silent"}`, wait, wait, follows(bed));
  const settled = { ...best, state: PeerState.following };
  expectVote(bed, asker, "its decision, for a server that had asked", settled);
  const late = greet(bed, 2);
  expectVote(bed, late, "its decision, on a new connection", settled);
  bed.expectClosedWithin("the end of the replaced connection", 0, 0, voters[0]!);
  for (const peer of [late, asker]) {
    sendVote(bed, peer, settled);
    peer.expectSilence("the vote of a follower");
    sendVote(bed, peer, { ...best, leader: 2, round: 9 });
    expectVote(bed, peer, "its answer while it follows", settled);
  }
}

/** A server follows a leader that lacks one of its txns only if that leader and a quorum confirm the leadership. */
function joining(bed: Testbed, leaderIsFirst: boolean): void {
  const { best, voters, quorum } = begin(bed);
  const behind = { ...best, epoch: best.epoch - 1, round: pick(bed.prng, [1, 7]) };
  const claim = (): void => sendVote(bed, voters.at(-1)!, { ...behind, state: PeerState.leading });
  const support = (): void =>
    voters
      .slice(0, quorum - 1)
      .forEach((voter, i) => sendVote(bed, voter, { ...behind, zxid: i, state: PeerState.following }));
  const [first, second] = leaderIsFirst ? [claim, support] : [support, claim];
  sendVote(bed, voters.at(-1)!, { ...behind, state: PeerState.following });
  first();
  expectUndecided(bed, leaderIsFirst ? "only the leader's notification" : "only its followers' notifications");
  second();
  bed.expectWithin("its decision to join", 0, 0, follows(bed));
}

/** A server follows an unreachable leader on one follower's notification, but only after a long election. */
function secondHandLeader(bed: Testbed): void {
  const own = bed.startAlone({ finalizeWait: 0 });
  listenAs(bed, 3, "quorum");
  const follower = greet(bed, 2);
  const vote = { leader: 3, round: 1, state: PeerState.following, ...own };
  bed.host.wait(INIT_TIME + 800);
  sendVote(bed, follower, vote);
  expectUndecided(bed, "one follower's notification");
  const early = bed.host.connect(bed.server, "quorum");
  sendVote(bed, follower, vote);
  bed.expectWithin("its decision after a long election", 0, 0, follows(bed));
  early.expectClosed("its decision to follow", DELIVERY);
}

function repeating(bed: Testbed): void {
  const { own, voters } = begin(bed, { minNotificationInterval: 100, maxNotificationInterval: 500 });
  for (const interval of [200, 400, 500, 500]) {
    expectVote(bed, voters[0]!, "its repeated vote", own);
    bed.expectWithin("the next repetition", interval, interval, () => voters[0]!.unread > 0);
  }
  // A link that stays silent for five seconds may be half-open.
  bed.expectClosedWithin("the end of a silent link", 3000, 4000, voters[0]!);
}

function greetings(bed: Testbed): void {
  const { own } = begin(bed);
  const open = (sent: Field): ProbeConnection => bed.host.connect(bed.server, "election").sendBytes(jute(sent));
  const ANONYMOUS = 2n ** 63n - 1n;
  const idOnly = ({ id, frameLength }: { id: bigint; frameLength?: number }): Field => [id, frameLength ?? []];
  for (const wrong of [
    ...[-5n, 2n ** 60n, 1n].map((id) => idOnly({ id })),
    greeting({ id: -1n, address: "h:1" }),
    ...[0, 2049].map((length) => greeting({ id: 9n, length })),
    ...[0, -1, 2 ** 19 + 1].map((frameLength) => idOnly({ id: 99n, frameLength })),
  ])
    open(wrong).expectClosed(`the greeting ${formatFields(wrong)}`, DELIVERY);
  for (const valid of [
    idOnly({ id: 98n }),
    idOnly({ id: ANONYMOUS }),
    greeting({ version: GREETING.addressList, id: 97n, address: "h:1|g:1" }),
    greeting({ id: ANONYMOUS, address: "h" }),
  ]) {
    const voter = open([valid, sized(notification(own, { version: 1 }))]);
    expectVote(bed, voter, `its answer after the greeting ${formatFields(valid)}`, own);
  }
  // The higher id connects: a lower one is called back, at the first of its addresses that works.
  listenAs(bed, 0, "election");
  const lower = greeting({ version: GREETING.addressList, id: 0n, address: "0.0.0.0:1|h:1|server0:3888" });
  open(lower).expectClosed("the greeting of a lower id", DELIVERY);
  bed.expectWithin("its call back", 0, 0, follows(bed));
  const expected = jute(greeting({ id: 1n, address: "server1:3888" }));
  expectBytes("its greeting", restOf(bed.host.accepted[0]!.read("its greeting", expected.length)), expected);
  const unfinished = open(GREETING.oneAddress);
  const early = bed.host.connect(bed.server, "quorum");
  bed.expectClosedWithin("the end of a learner's early connection", 1000, 1000, early);
  bed.expectClosedWithin("the end of an unfinished greeting", 2000, 2000, unfinished);
}

/** After two failures to follow a leader, a server prefers another one. */
function failedLeader(bed: Testbed): void {
  const { own, best, voters } = begin(bed);
  for (const round of [1, 2]) {
    for (const voter of voters) sendVote(bed, voter, { ...best, round });
    expectVote(bed, voters[0]!, "its vote for the best candidate", { ...best, round });
    bed.expectWithin("its decision", 0, 0, follows(bed));
    bed.host.accepted.pop()!.sendBytes(MALFORMED_PACKETS[0]!);
    const pause = round === 1 ? 0 : 20;
    bed.expectWithin("the next round", pause, pause, () => voters[0]!.unread > 0);
    expectVote(bed, voters[0]!, "its vote in the next round", { ...own, round: round + 1 });
  }
  sendVote(bed, voters.at(-1)!, { ...best, round: 3 });
  voters[0]!.expectSilence("a third vote for that leader");
  sendVote(bed, voters[0]!, { ...best, leader: 2, round: 3 });
  expectVote(bed, voters[0]!, "its vote for the second best", { ...best, leader: 2, round: 3 });
}

/** After two failures to lead, a server abstains until all others have looked for a leader twice. */
function abstaining(bed: Testbed): void {
  const { own, voters } = begin(bed, { finalizeWait: FINALIZE_WAIT / 3, maxTimeToWaitForEpoch: TICK });
  const [first, last] = [voters[0]!, voters.at(-1)!];
  const voteAll = (round: number): void => voters.forEach((voter) => sendVote(bed, voter, { ...own, round }));
  voteAll(1);
  bed.expectWithin("the end of a leader without followers", INIT_TIME, INIT_TIME, () => first.unread > 0);
  expectVote(bed, first, "its vote in the next round", { ...own, round: 2 });
  voteAll(2);
  for (const wait of [TICK / 2, TICK]) {
    first.expectSilence("its election", wait);
    sendVote(bed, last, { ...own, round: 3 });
  }
  expectVote(bed, first, "its abstention", { leader: LONG_MIN, zxid: LONG_MIN, epoch: LONG_MIN, round: 2 });
  bed.host.connect(bed.server, "quorum").expectClosed("a learner's connection while it abstains", DELIVERY);
  for (const seekers of [[last], [last], voters]) {
    for (const voter of seekers) sendVote(bed, voter, { ...own, round: 3 });
    first.expectSilence("a vote while it abstains", FINALIZE_WAIT);
  }
  voteAll(3);
  bed.expectWithin("its return", 100, 100, () => first.unread > 0);
  expectVote(bed, first, "its vote on its return", { ...own, round: 3 });
}
