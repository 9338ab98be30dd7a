/**
 * Breaks ties in an election. Each voter ranks last ("demotes") the candidates that it has failed to follow, so voters
 * may rank differently and never agree. At each timeout, a voter therefore chooses its proposed leader again.
 */
import type { Millis } from "../../actor.ts";
import type { Prng } from "../../base/prng.ts";
import { PeerState } from "../../protocol/election-messages.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Algorithm, ElectionParts } from "../parts.ts";
import type { Vote } from "../vote.ts";
import type { Demotion } from "./demotion.ts";
import { outranks } from "./reconfig-rounds.ts";

export class SplitVote {
  #revisions = 0;

  /**
   * Returns the vote to propose next. If the choice is unchanged, the number of failures that demotes a candidate
   * doubles, so eventually no reachable candidate is demoted for failures and the voters rank alike.
   */
  resolve(
    { host, links }: ElectionParts,
    { received, outOfElection, own, proposal, demotion }: Algorithm & { readonly demotion: Demotion },
  ): Vote {
    const votes = new Map([...received].filter(([, { state }]) => state === PeerState.looking));
    if (!host.view.containsQuorum([...votes.keys()])) return proposal;
    const isHeard = (id: number): boolean => id === host.myId || votes.has(id) || outOfElection.has(id);
    const reachable = host.view.voters().filter((id) => isHeard(id) && !links.isDown(id));
    demotion.rejected = rejectedCandidates(host.view, reachable, votes);
    let best = own;
    for (const vote of votes.values()) if (demotion.isBetter(vote, best, own)) best = vote;
    if (best.leader === proposal.leader) demotion.attemptsMax *= 2;
    return best;
  }

  /** How much to shorten the timeout after a changed vote. Two voters with timers in step would swap votes forever. */
  jitter(prng: Prng, timeout: Millis): Millis {
    return ++this.#revisions > 1 ? prng.below(1 + (timeout >> 1)) : 0;
  }
}

/**
 * The candidates that no quorum of `voters` would follow, or the empty set if all are. A voter rejects a candidate if
 * it votes for a worse one. A rejected candidate that still votes for itself hears no others, and follows none.
 */
function rejectedCandidates(view: QuorumView, voters: number[], votes: ReadonlyMap<number, Vote>): Set<number> {
  const rejected = new Set<number>();
  const bestFirst = [...votes.values()].sort((a, b) => Number(outranks(view, b, a)) - Number(outranks(view, a, b)));
  for (const vote of bestFirst) {
    const mayFollow = (id: number): boolean => {
      const cast = votes.get(id);
      if (cast === undefined || id === view.myId || cast.leader === vote.leader) return true;
      return !outranks(view, vote, cast) && !(cast.leader === id && rejected.has(id));
    };
    if (!view.containsQuorum(voters.filter(mayFollow))) rejected.add(vote.leader);
  }
  return bestFirst.every(({ leader }) => rejected.has(leader)) ? new Set() : rejected;
}
