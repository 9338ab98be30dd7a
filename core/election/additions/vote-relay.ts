/**
 * In an election, a server that is not a voter repeats the best vote that it hears. It may be a voter in a pending
 * configuration that it has not seen yet, and the others may then need its vote for a quorum.
 */
import type { Context } from "../../actor.ts";
import { ZXID_NONE } from "../../protocol/quorum-packets.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { FastLeaderElection } from "../fast-leader-election.ts";
import type { Vote } from "../vote.ts";

export function relayVote(cx: Context, view: QuorumView, algorithm: FastLeaderElection, vote: Vote): void {
  if (vote.round < algorithm.round || !view.isVoter(vote.leader) || vote.zxid === ZXID_NONE) return;
  const isNewRound = vote.round > algorithm.round;
  if (!algorithm.isBetter(vote, isNewRound ? algorithm.own : algorithm.proposal)) return;
  if (isNewRound) algorithm.joinRound(cx, vote.round);
  algorithm.updateProposal(cx, vote);
}
