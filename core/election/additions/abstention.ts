/**
 * A server that has failed to lead casts no vote for a while, so that the others elect another. It asks them for their
 * leader, and follows that one. It votes again early if they stay LOOKING, since they may need it for a quorum.
 */
import type { Context, Millis } from "../../actor.ts";
import type { Notification } from "../../protocol/election-messages.ts";
import { PeerState } from "../../protocol/election-messages.ts";
import type { Algorithm, ElectionParts } from "../parts.ts";
import type { Vote } from "../vote.ts";
import { castOf, NO_VOTE } from "../vote.ts";
import { isLeadersOwnClaim } from "./direct-join.ts";
import { QUERY_INTERVAL_MAX } from "./non-voter-queries.ts";

export class Abstention {
  readonly #election: ElectionParts;
  readonly #algorithm: Algorithm;
  readonly #own: Vote;
  readonly #lookingVoters: Set<number> = new Set();
  #isSecondCheck = false;
  #checkEndsAt: Millis = Infinity;
  #queryAt: Millis;
  #queryInterval: Millis;

  constructor(cx: Context, election: ElectionParts, algorithm: Algorithm) {
    this.#election = election;
    this.#algorithm = algorithm;
    this.#own = algorithm.initialVote();
    this.#queryAt = cx.now;
    this.#queryInterval = election.host.ensemble.minNotificationInterval;
    this.checkVoters(cx);
  }

  onNotification(cx: Context, from: number, n: Notification): void {
    if (!this.#election.host.view.isVoter(n.leader)) return;
    if (n.state === PeerState.looking) {
      this.#lookingVoters.add(from);
      this.checkVoters(cx);
    } else if (isLeadersOwnClaim(cx, this.#election, from, castOf(n), this.#own)) this.#algorithm.decide(cx, n);
  }

  /** Once every other reachable voter is looking, they get time to elect a leader without this server. */
  checkVoters(cx: Context): void {
    const { host, links } = this.#election;
    const hasNoLeader = (id: number): boolean => id === host.myId || this.#lookingVoters.has(id) || links.isDown(id);
    if (this.#checkEndsAt === Infinity && host.view.voters().every(hasNoLeader))
      this.#checkEndsAt = cx.now + 2 * host.ensemble.finalizeWait;
  }

  deadline(): Millis {
    return Math.min(this.#queryAt, this.#checkEndsAt);
  }

  onDeadline(cx: Context): void {
    if (cx.now >= this.#checkEndsAt) {
      this.#checkEndsAt = Infinity;
      // Check twice: the others may have elected a server that also fails to lead, and the two would alternate forever.
      if (this.#isSecondCheck || this.#lookingVoters.size === 0) return this.#election.host.onVoteNeeded(cx);
      this.#isSecondCheck = true;
      this.#lookingVoters.clear();
    }
    if (cx.now < this.#queryAt) return;
    this.#queryAt = cx.now + this.#queryInterval;
    this.#queryInterval = Math.min(2 * this.#queryInterval, QUERY_INTERVAL_MAX);
    this.#election.messenger.broadcast(cx, NO_VOTE, this.#algorithm.round);
  }
}
