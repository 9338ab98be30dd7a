/** What the election may ask of its member. election/host.ts documents each method. */
import type { Context } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { EnsembleConfig } from "../../config.ts";
import type { ElectionHost, Screened } from "../../election/host.ts";
import type { Vote } from "../../election/vote.ts";
import type { MemberReport, Notification } from "../../protocol/election-messages.ts";
import type { QuorumConfig } from "../../quorum/config.ts";
import type { QuorumView } from "../../quorum/view.ts";
import { Leader } from "../../zab/leader/leader.ts";
import type { Membership } from "../membership.ts";
import { areForeign } from "../data-loss/copies.ts";
import { reportOf, votingZxid } from "../data-loss/own-report.ts";
import { decodeProvenance } from "../data-loss/peers.ts";
import type { PeerLifecycle } from "./lifecycle.ts";
import type { PeerParts } from "./parts.ts";
import type { Contacts } from "../../quorum/contacts.ts";

export class PeerElectionHost implements ElectionHost {
  readonly myId: number;
  readonly ensemble: EnsembleConfig;
  readonly contacts: Contacts;
  readonly #parts: PeerParts;
  readonly #membership: Membership;
  readonly #life: PeerLifecycle;

  constructor(parts: PeerParts, life: PeerLifecycle) {
    this.myId = parts.myId;
    this.ensemble = parts.ensemble;
    this.contacts = parts.contacts;
    this.#parts = parts;
    this.#membership = parts.membership;
    this.#life = life;
  }

  get view(): QuorumView {
    return this.#membership.view;
  }

  // This member's vote

  lastZxid(): Zxid {
    return votingZxid(this.#life.rejoin.member);
  }
  currentEpoch(): number {
    return this.#parts.bugs.voteIgnoresHistory ? 0 : this.#parts.epochs.current;
  }
  proxyVote(): Omit<Vote, "round"> | undefined {
    return this.#parts.recovery.memory.proxyVote;
  }
  report(): MemberReport {
    return reportOf(this.#life.rejoin.member);
  }

  // Other members' notifications

  screen(cx: Context, from: number, n: Notification): Screened {
    const { rejoin, loss, files, isServing } = this.#life;
    // A report could cause a write. The others repeat theirs when this member looks for a leader again.
    // One that keeps its role needs their reports now, and writes only its list of joined voters for them.
    if (files.isSuspended && !isServing) return "ignored";
    const screened = rejoin.screen(cx, from, n);
    loss.onHeard(cx);
    return screened;
  }
  mayBeNew(id: number): boolean {
    return this.#life.rejoin.situation().newMembers.includes(id);
  }
  onNewerConfig(cx: Context, config: QuorumConfig, n?: Notification): boolean {
    const theirs = decodeProvenance(n);
    // Versions do not order the configurations of two histories.
    if (theirs.isGivenUp) return false;
    const own = this.#life.rejoin.situation();
    if (own.member.data.origin.hasData && areForeign(own.self.copy, theirs)) return false;
    if (!this.#membership.adopt(cx, config, this.#life.recovered.tree)) return false;
    this.#life.election.viewChanged(cx);
    return true;
  }

  // The outcome

  onElected(cx: Context, vote: Vote): void {
    if (this.#life.electingSince === Infinity) return;
    this.#parts.stats.observe("election_time", cx.now - this.#life.electingSince);
    this.#life.loss.onElected(cx, vote);
    this.#life.takeRole(cx, vote);
  }
  onVoterLooks(cx: Context): void {
    if (this.#life.role instanceof Leader) this.#life.role.onVoterLooks(cx);
  }
  /** Once the leader has named an epoch, its connection shows whether it still leads. */
  onLeaderLooks(cx: Context, mayFollowAnother = false): void {
    if (this.#life.role?.epoch === 0 || mayFollowAnother)
      this.#life.role?.abort(cx, "the leader has begun another election");
  }
  failedAttempts(leader: number): number {
    return this.#life.backoff.failedAttempts(leader);
  }
  isElectionOverdue(cx: Context): boolean {
    return cx.now >= this.#life.electingSince + this.#life.backoff.attemptTime;
  }
  onVoteNeeded(cx: Context): void {
    if (this.#life.phase.kind === "abstaining") this.#life.lookForLeader(cx);
  }
}
