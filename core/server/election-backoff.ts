/**
 * Counts how often in a row this server began to lead or follow (a "role") and failed before it served clients, and
 * derives the delay before the next election.
 */
import type { Millis } from "../actor.ts";
import type { Prng } from "../base/prng.ts";
import type { EnsembleConfig } from "../config.ts";
import { ELECTION_BACKOFF_MAX, ELECTION_BACKOFF_MIN } from "../limits.ts";
import type { Bugs } from "../mutants.ts";
import type { Role } from "../zab/role.ts";

export class ElectionBackoff {
  /** The longest that one attempt to follow a leader takes, with the election before it. */
  readonly attemptTime: Millis;
  readonly #ensemble: EnsembleConfig;
  readonly #bugs: Bugs;
  /** Since this server last served clients: the failed roles, and how many of them were attempts to follow each leader. */
  #failedRoles = 0;
  readonly #failedAttempts: Map<number, number> = new Map();
  #ledLast = false;
  #hasLostQuorum = false;
  /** In one of the failed roles this server was the leader. */
  hasFailedToLead = false;

  constructor(ensemble: EnsembleConfig, tickTime: Millis, bugs: Bugs) {
    const limit = Math.max(ensemble.initLimit, ensemble.connectToLearnerMasterLimit) * tickTime;
    this.attemptTime = limit + ELECTION_BACKOFF_MAX + 2 * ensemble.finalizeWait;
    this.#ensemble = ensemble;
    this.#bugs = bugs;
  }

  onRoleEnded(kind: Role["kind"], leader: number, hasServed: boolean, hasLostQuorum: boolean): void {
    this.#failedRoles = hasServed ? 0 : this.#failedRoles + 1;
    if (this.#bugs.vainLeaderInsists) return;
    this.#hasLostQuorum = hasLostQuorum;
    this.#ledLast = kind === "leading";
    this.hasFailedToLead = !hasServed && (this.hasFailedToLead || this.#ledLast);
    if (hasServed) this.#failedAttempts.clear();
    else if (!this.#ledLast) this.#failedAttempts.set(leader, this.failedAttempts(leader) + 1);
  }

  /** The cause of the failures is gone. */
  reset(): void {
    this.#failedRoles = 0;
    this.hasFailedToLead = false;
    this.#failedAttempts.clear();
  }

  get failedRoles(): number {
    return this.#failedRoles;
  }

  failedAttempts(leader: number): number {
    return this.#failedAttempts.get(leader) ?? 0;
  }

  /**
   * The delay grows exponentially from the second failure. A server that has failed to lead casts no vote until the
   * others have had time to elect another leader. It waits half as long if its latest failure was as a follower.
   * Observers, and a leader that has lost its quorum, let the others go first.
   */
  delay(isObserver: boolean, prng: Prng): Millis {
    // It may be able to send but not to receive. Its vote would win, and the others would wait initLimit to reach it.
    if (this.#hasLostQuorum) return 2 * this.#ensemble.finalizeWait;
    const failures = this.#failedRoles;
    const backoff = failures <= 1 ? 0 : Math.min(ELECTION_BACKOFF_MAX, ELECTION_BACKOFF_MIN * 2 ** failures);
    if (this.hasFailedToLead && backoff > 0) return this.#ledLast ? this.attemptTime : Math.ceil(this.attemptTime / 2);
    if (!isObserver) return backoff;
    const { observerElectionDelay: jitter, observerReconnectDelay } = this.#ensemble;
    return Math.max(backoff, observerReconnectDelay + (jitter > 0 ? prng.below(jitter) : 0));
  }
}
