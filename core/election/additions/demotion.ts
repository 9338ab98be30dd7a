/**
 * An addition to FastLeaderElection: a candidate that this server has repeatedly failed to follow is ranked last
 * ("demoted"). In Java the best vote wins even if no server can follow that candidate. abstention.ts is not enough: a
 * leader that hears little may not know that it was elected, and so does not abstain.
 */
import type { ElectionParts } from "../parts.ts";
import type { Vote } from "../vote.ts";
import { outranks } from "./reconfig-rounds.ts";

export class Demotion {
  /** A reachable candidate is demoted after more failed attempts than this. split-vote.ts raises it. */
  attemptsMax = 1;
  /** Candidates that no quorum would follow. split-vote.ts finds them. */
  rejected: ReadonlySet<number> = new Set();
  readonly #election: ElectionParts;

  constructor(election: ElectionParts) {
    this.#election = election;
  }

  /** {@link attemptsMax} stays until a decision, because the rounds of a reconfig are too short to raise it enough. */
  onNewRound(): void {
    this.rejected = new Set();
  }

  /** Whether `vote` beats `than`. A demoted candidate loses only to one with a history as recent as `own`. */
  isBetter(vote: Vote, than: Vote, own: Vote): boolean {
    const { view } = this.#election.host;
    const isDemoted = this.isDemoted(vote.leader);
    if (isDemoted === this.isDemoted(than.leader)) return outranks(view, vote, than);
    return !isDemoted && view.weightOf(vote.leader) > 0 && coversHistory(vote, own);
  }

  /** One failure demotes an unreachable candidate. Failures count only if the other reachable voters are a quorum. */
  isDemoted(id: number): boolean {
    const { host, links } = this.#election;
    if (this.rejected.has(id)) return true;
    if (host.failedAttempts(id) <= (links.isDown(id) ? 0 : this.attemptsMax)) return false;
    return host.view.containsQuorum(host.view.voters().filter((other) => other !== id && !links.isDown(other)));
  }
}

/** The candidate's history is at least as recent as `own`. */
export function coversHistory({ zxid, peerEpoch }: Vote, own: Vote): boolean {
  return peerEpoch === own.peerEpoch ? zxid >= own.zxid : peerEpoch > own.peerEpoch;
}
