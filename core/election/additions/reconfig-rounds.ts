/**
 * A server that votes only in a pending configuration may have the only complete history, or be unknown to the voters that
 * it needs. No server can tell which, so it is a candidate in even rounds only, and rounds end after a few timeouts. A round
 * that is joined gets its full length; otherwise servers that began at different times could skip every even round.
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

/** Java's order, except that a candidate of its round beats a server that is none. */
export function outranks(view: QuorumView, vote: Vote, than: Vote): boolean {
  if (isCandidate(view, vote) === isCandidate(view, than)) return isBetter(view, vote, than);
  return isCandidate(view, vote) && view.weightOf(vote.leader) > 0;
}

function isCandidate(view: QuorumView, { leader, round }: Vote): boolean {
  return view.current.isVoter(leader) || (round % 2 === 0 && view.isVoter(leader));
}
