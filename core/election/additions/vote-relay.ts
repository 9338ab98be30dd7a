/**
 * In an election, a server that is not a voter repeats the best vote that it hears. It may be a voter in a pending
 * configuration that it has not seen yet, and the others may then need its vote for a quorum.
 */
import type { Context } from "../../actor.ts";
import { ZXID_NONE } from "../../protocol/quorum-packets.ts";
import type { Algorithm } from "../parts.ts";
import type { Vote } from "../vote.ts";
import type { ElectionHost } from "../host.ts";

export function relayVote(cx: Context, host: ElectionHost, algorithm: Algorithm, vote: Vote): void {
  if (vote.round < algorithm.round || !host.view.isVoter(vote.leader) || vote.zxid === ZXID_NONE) return;
  // A server without a history could not promise an epoch to the leader that it helps to elect.
  if (host.lastZxid() === ZXID_NONE) return;
  const isNewRound = vote.round > algorithm.round;
  if (!algorithm.isBetter(vote, isNewRound ? algorithm.own : algorithm.proposal)) return;
  if (isNewRound) algorithm.joinRound(cx, vote.round);
  algorithm.updateProposal(cx, vote);
}
