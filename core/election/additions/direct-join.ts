/**
 * An addition to FastLeaderElection: a LOOKING server joins an existing leader on less evidence. Java requires both the
 * leader's own notification and a quorum of every configuration; each function here accepts less. To keep the evidence
 * fresh, a voter's entry in outofelection is removed when that voter is LOOKING again.
 */
import type { Context } from "../../actor.ts";
import { PeerState } from "../../protocol/election-messages.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { ElectionParts } from "../parts.ts";
import type { CastVote, Vote } from "../vote.ts";
import { coversHistory } from "./demotion.ts";
import { epochOf } from "../../base/zxid.ts";

/** The sender says that it leads, with a history as recent as `own`. The leader just left is not retried at once. */
export function isLeadersOwnClaim(
  cx: Context,
  election: ElectionParts,
  from: number,
  vote: CastVote,
  own: Vote,
): boolean {
  if (vote.state !== PeerState.leading || vote.leader !== from) return false;
  // An established leader reports its new epoch with the zxid that it was elected with, and has every txn of that epoch.
  const hasOwnEpoch =
    epochOf(vote.zxid) < vote.peerEpoch &&
    [own.peerEpoch, epochOf(own.zxid)].every((epoch) => epoch === vote.peerEpoch);
  if (!hasOwnEpoch && !coversHistory(vote, own)) return false;
  if (election.bugs.votesComparedStrictly) return false;
  const last = election.vote;
  const isJustLeft = vote.leader === last.leader && vote.round === last.round && vote.peerEpoch === last.peerEpoch;
  return !isJustLeft || election.host.isElectionOverdue(cx);
}

/**
 * Whether to join a leader that a follower names, although its election port is down. The election must be overdue, or
 * two servers could follow a dead leader in turn. A server with no epoch must first hear from a quorum (`heard` and
 * itself), because only a quorum is sure to tell it if it has lost its disk.
 */
export function isFollowedButUnreachable(
  cx: Context,
  { host, links }: ElectionParts,
  { leader }: Vote,
  heard: Iterable<number>,
): boolean {
  if (!links.isDown(leader) || !host.isElectionOverdue(cx)) return false;
  return host.currentEpoch() > 0 || hasAnyQuorum(host.view, new Set([host.myId, ...heard]));
}

/** One configuration suffices, because the ensemble may have dropped the one that is pending here. */
export function hasAnyQuorum(view: QuorumView, ids: ReadonlySet<number>): boolean {
  return view.configs().some((config) => config.containsQuorum(ids));
}
