/** Votes, and the pure predicates on them (Java: Vote, and the predicates of FastLeaderElection). */
import type { Zxid } from "../base/zxid.ts";
import type { Bugs } from "../mutants.ts";
import { NO_BUGS } from "../mutants.ts";
import type { Notification } from "../protocol/election-messages.ts";
import { LONG_MIN, PeerState } from "../protocol/election-messages.ts";
import type { QuorumView } from "../quorum/view.ts";

export interface Vote {
  readonly leader: number;
  /** The last zxid of the proposed leader. */
  readonly zxid: Zxid;
  /** The logical clock when it was cast (Java: electionEpoch). */
  readonly round: number;
  /** The leader's currentEpoch; once it has established a new epoch, that one. */
  readonly peerEpoch: number;
}

export interface CastVote extends Vote {
  readonly state: PeerState;
  /** Java's version 0: the notification had the old format, or the vote is stored without its version. */
  readonly unversioned: boolean;
}

/** An observer's vote, which loses against every other. */
export const NO_VOTE: Vote = { leader: LONG_MIN, zxid: LONG_MIN as Zxid, round: -1, peerEpoch: LONG_MIN };

export function castOf({ leader, zxid, round, peerEpoch, state, config }: Notification): CastVote {
  return { leader, zxid, round, peerEpoch, state, unversioned: config === undefined };
}

/**
 * totalOrderPredicate: epoch, then zxid, then id. The epoch comes first because a long history of an old epoch may never
 * have been committed (ZOOKEEPER-335). A server of weight 0 never wins (ZOOKEEPER-498).
 */
export function isBetter(view: QuorumView, vote: Vote, than: Vote): boolean {
  if (view.weightOf(vote.leader) === 0) return false;
  if (vote.peerEpoch !== than.peerEpoch) return vote.peerEpoch > than.peerEpoch;
  if (vote.zxid !== than.zxid) return vote.zxid > than.zxid;
  return vote.leader > than.leader;
}

/**
 * Vote.equals. Members that joined at different times report different zxids and rounds for one leader, so only the votes
 * of an open election must agree in every field (ZOOKEEPER-1732).
 */
export function isSame(one: CastVote, other: CastVote, bugs: Bugs = NO_BUGS): boolean {
  if (one.leader !== other.leader) return false;
  if (bugs.votesComparedStrictly || one.state === PeerState.looking || other.state === PeerState.looking) {
    return one.zxid === other.zxid && one.round === other.round && one.peerEpoch === other.peerEpoch;
  }
  return one.unversioned !== other.unversioned || one.peerEpoch === other.peerEpoch;
}

/** getVoteTracker: the servers whose vote equals `vote`. */
export function supporters(votes: ReadonlyMap<number, CastVote>, vote: CastVote, bugs: Bugs = NO_BUGS): Set<number> {
  const ids = new Set<number>();
  for (const [id, cast] of votes) if (isSame(cast, vote, bugs)) ids.add(id);
  return ids;
}

/**
 * checkLeader: the leader must itself have said that it leads, or a restarted server would follow one that is long gone
 * (ZOOKEEPER-975). If the leader is this server, the vote must be its `own` of this round (ZOOKEEPER-1514). Java compares
 * only the round, which a leader that restarts at once in round 1 matches by accident.
 */
export function isLedBy(votes: ReadonlyMap<number, CastVote>, vote: Vote, own: Vote, myId: number): boolean {
  if (vote.leader === myId) return vote.round === own.round && vote.zxid === own.zxid;
  return votes.get(vote.leader)?.state === PeerState.leading;
}
