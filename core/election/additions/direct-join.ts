/**
 * Joins an existing leader on less evidence than Java's, which is the leader's own notification and a quorum of every
 * configuration. In return, a voter's entry in outofelection is removed when that voter looks again.
 */
import type { Context } from "../../actor.ts";
import { PeerState } from "../../protocol/election-messages.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Election } from "../election.ts";
import type { CastVote, Vote } from "../vote.ts";
import { coversHistory } from "./demotion.ts";

/** The sender says that it leads, and this server could follow it. The leader just left is not retried at once. */
export function isLeadersOwnClaim(cx: Context, election: Election, from: number, vote: CastVote, own: Vote): boolean {
  if (vote.state !== PeerState.leading || vote.leader !== from || !coversHistory(vote, own)) return false;
  if (election.bugs.votesComparedStrictly) return false;
  const last = election.vote;
  const isJustLeft = vote.leader === last.leader && vote.round === last.round && vote.peerEpoch === last.peerEpoch;
  return !isJustLeft || election.host.isElectionOverdue(cx);
}

/**
 * A follower names a leader whose election port is down. Without the wait, two servers could follow a dead leader in turn.
 * A server with no epoch may have lost its volume, and is sure to learn that only from a quorum: `heard` and itself.
 */
export function isFollowedButUnreachable(
  cx: Context,
  { host, links }: Election,
  { leader }: Vote,
  heard: Iterable<number>,
): boolean {
  if (leader === host.myId || !links.isDown(leader) || !host.isElectionOverdue(cx)) return false;
  return host.currentEpoch() > 0 || hasAnyQuorum(host.view, new Set([host.myId, ...heard]));
}

/** One configuration suffices, because the ensemble may have dropped the one that is pending here. */
export function hasAnyQuorum(view: QuorumView, ids: ReadonlySet<number>): boolean {
  return view.configs().some((config) => config.containsQuorum(ids));
}
