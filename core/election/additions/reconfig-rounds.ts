/**
 * Elections during a reconfig. A server that is a voter only in the pending configuration may have to win, because it
 * has the only complete history. Or it may be unable to win, because the voters that it needs do not know it. No server
 * can tell which, so it is a candidate in even election rounds only, and a round ends after a few timeouts.
 *
 * A server that joins a round restarts its count of timeouts. Otherwise servers that began at different times could
 * skip every even round.
 */
import type { QuorumView } from "../../quorum/view.ts";
import type { Vote } from "../vote.ts";
import { isBetter } from "../vote.ts";

const TIMEOUTS_PER_ROUND = 3;

export class ReconfigRound {
  #timeouts = 0;

  /** True if the round is over. */
  onTimeout(view: QuorumView): boolean {
    return view.pending && ++this.#timeouts >= TIMEOUTS_PER_ROUND;
  }
}

/** Whether `vote` beats `than`: Java's order, except that a candidate of its round beats a non-candidate. */
export function outranks(view: QuorumView, vote: Vote, than: Vote): boolean {
  if (isCandidate(view, vote) === isCandidate(view, than)) return isBetter(view, vote, than);
  return isCandidate(view, vote) && view.weightOf(vote.leader) > 0;
}

function isCandidate(view: QuorumView, { leader, round }: Vote): boolean {
  return view.current.isVoter(leader) || (round % 2 === 0 && view.isVoter(leader));
}
