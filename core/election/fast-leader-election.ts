/**
 * Apache's FastLeaderElection.lookForLeader, with its loop turned into events. The comments give Java's names. A line
 * that Java does not have is marked `+`. It calls or names the file in additions/ that explains it.
 */
import type { Context, Millis } from "../actor.ts";
import type { Prng } from "../base/prng.ts";
import { TimerTable } from "../base/timers.ts";
import { formatZxid } from "../base/zxid.ts";
import type { Notification } from "../protocol/election-messages.ts";
import { LONG_MIN, PeerState } from "../protocol/election-messages.ts";
import { ZXID_NONE } from "../protocol/quorum-packets.ts";
import { Demotion } from "./additions/demotion.ts";
import { hasAnyQuorum, isFollowedButUnreachable, isLeadersOwnClaim } from "./additions/direct-join.ts";
import { isUnanimous } from "./additions/early-decision.ts";
import { OBSERVER_WAIT, unheardObservers } from "./additions/empty-start.ts";
import { MissingHistory } from "./additions/missing-history.ts";
import { QUERY_INTERVAL_MAX } from "./additions/non-voter-queries.ts";
import { ReconfigRound } from "./additions/reconfig-rounds.ts";
import { SplitVote } from "./additions/split-vote.ts";
import { StaleCandidacy } from "./additions/stale-candidacy.ts";
import { relayVote } from "./additions/vote-relay.ts";
import { VoteReminders } from "./additions/vote-reminders.ts";
import type { ElectionHost } from "./host.ts";
import type { Algorithm, ElectionParts } from "./parts.ts";
import { ROUND_MAX } from "./messenger.ts";
import type { CastVote, Vote } from "./vote.ts";
import { castOf, isLedBy, NO_VOTE, supporters } from "./vote.ts";
import { invariant } from "../invariant.ts";
import type { Audit } from "../verify.ts";

export class FastLeaderElection implements Algorithm {
  /** logicalclock */
  round = 0;
  /** {@link initialVote} when this election began. */
  own: Vote = NO_VOTE;
  /** proposedLeader, proposedZxid, proposedEpoch */
  proposal: Vote = NO_VOTE;
  /** recvset: the votes of this round. Never counted together with outofelection (ZOOKEEPER-3537). */
  readonly received: Map<number, CastVote> = new Map();
  /** outofelection: the votes of servers that lead or follow, of any round. */
  readonly outOfElection: Map<number, CastVote> = new Map();
  /** notTimeout */
  #timeout: Millis = 0;
  /** The two waits on recvqueue: notTimeout and finalizeWait. */
  readonly #timers: TimerTable<"notify" | "finalize"> = new TimerTable();
  readonly #election: ElectionParts;
  readonly #host: ElectionHost;
  readonly #prng: Prng;
  // The state of the additions, each replaced when its election, round or proposal ends.
  demotion: Demotion;
  #splitVote = new SplitVote();
  #missingHistory = new MissingHistory();
  #reconfigRound = new ReconfigRound();
  #reminders = new VoteReminders();
  #staleCandidacy = new StaleCandidacy();

  constructor(election: ElectionParts, prng: Prng) {
    this.#election = election;
    this.#host = election.host;
    this.demotion = new Demotion(election);
    this.#prng = prng;
  }

  /** getLearnerType */
  get isObserver(): boolean {
    const { myId, view, ensemble } = this.#host;
    return (view.current.members.get(myId)?.role ?? ensemble.peerType) === "observer";
  }

  /** getInitId, getInitLastLoggedZxid, getPeerEpoch */
  initialVote(): Vote {
    const { myId, view } = this.#host;
    const isVoter = view.isVoter(myId); // + reconfig-rounds: also in a pending configuration
    if (this.isObserver && !isVoter) return { ...NO_VOTE, round: this.round };
    const proxy = this.#host.proxyVote?.(); // + server/data-loss/table.ts
    if (proxy !== undefined) return { ...proxy, round: this.round };
    const [zxid, peerEpoch] = [this.#host.lastZxid(), this.#host.currentEpoch()];
    return { leader: isVoter ? myId : LONG_MIN, zxid, round: this.round, peerEpoch };
  }

  /** totalOrderPredicate (vote.ts), + demotion, + reconfig-rounds */
  isBetter(vote: Vote, than: Vote): boolean {
    return this.demotion.isBetter(vote, than, this.own);
  }

  /** lookForLeader, up to its loop */
  lookForLeader(cx: Context): void {
    this.leave();
    this.received.clear();
    this.outOfElection.clear();
    this.#timeout = this.#host.ensemble.minNotificationInterval;
    this.round = Math.max(this.round, this.#staleCandidacy.round ?? 0); // +
    this.#staleCandidacy = new StaleCandidacy(); // +
    this.round = Math.min(this.round + 1, ROUND_MAX); // + messenger.ts
    this.proposal = this.own = this.initialVote();
    this.demotion.onNewRound(); // +
    this.#splitVote = new SplitVote(); // +
    this.#missingHistory = new MissingHistory(); // +
    this.#reconfigRound = new ReconfigRound(); // +
    this.#reminders = new VoteReminders(); // +
    const { leader, zxid, peerEpoch } = this.own;
    const history = leader === LONG_MIN ? {} : { zxid: formatZxid(zxid), epoch: peerEpoch };
    cx.facts.log("info", "looking for a leader", { round: this.round, ...history });
    this.#election.links.connectAll(cx);
    this.#sendNotifications(cx);
    this.#armNotify(cx);
  }

  deadline(): Millis {
    return this.#timers.earliest();
  }

  onDeadline(cx: Context): void {
    for (let due = this.#timers.takeExpired(cx.now); due !== undefined; due = this.#timers.takeExpired(cx.now)) {
      if (due === "notify") this.#onTimeout(cx);
      else this.decide(cx, { ...this.proposal, round: this.round });
    }
  }

  /** `n == null`. Java restarts this timer with every notification; here it runs regardless. */
  #onTimeout(cx: Context): void {
    invariant(this.#election.looking, "votes are repeated only during an election");
    this.#election.links.renewSilent(cx);
    const isFinalizing = this.#timers.isArmed("finalize");
    if (this.#reconfigRound.onTimeout(this.#host.view) && !isFinalizing) return this.lookForLeader(cx); // +
    if (this.#staleCandidacy.round !== undefined && !isFinalizing) return this.lookForLeader(cx); // +
    const { leader } = this.proposal;
    if (!isFinalizing) this.proposal = this.#splitVote.resolve(this.#election, this); // +
    this.#sendNotifications(cx);
    this.#armNotify(cx, this.proposal.leader === leader ? 0 : this.#splitVote.jitter(this.#prng, this.#timeout)); // +
  }

  #armNotify(cx: Context, jitter: Millis = 0): void {
    const limit = this.#mayVote ? Infinity : QUERY_INTERVAL_MAX; // + non-voter-queries
    this.#timers.arm("notify", cx.now + Math.min(this.#timeout - jitter, limit));
    this.#timeout = Math.min(this.#timeout * 2, this.#host.ensemble.maxNotificationInterval);
  }

  get #mayVote(): boolean {
    return this.#host.view.isVoter(this.#host.myId) && this.own.zxid !== ZXID_NONE;
  }

  /** `switch (n.state)`, for a sender that is a voter */
  onNotification(cx: Context, from: number, n: Notification): void {
    invariant(this.#election.looking, "votes are counted only during an election");
    const { state, leader, zxid, round, peerEpoch } = n;
    cx.facts.log("debug", "election message", { server: from, state, leader, zxid, round, peerEpoch });
    if (this.#staleCandidacy.note(this.#host, n)) return; // +
    if (state === PeerState.looking) this.#onLooking(cx, from, castOf(n));
    else if (state !== PeerState.observing && this.#host.view.isVoter(leader)) this.#onSettled(cx, from, castOf(n));
  }

  /** `case LOOKING` */
  #onLooking(cx: Context, from: number, vote: CastVote): void {
    const { view, myId } = this.#host;
    this.outOfElection.delete(from); // + direct-join
    if (!view.isVoter(myId)) return relayVote(cx, this.#host, this, vote); // + vote-relay
    if (vote.zxid === ZXID_NONE) this.#missingHistory.onNotification(cx, this.#host, this, from); // +
    if (vote.round < this.round) return this.sendProposal(cx, from); // Java answers in WorkerReceiver
    if (!view.isVoter(vote.leader) || this.own.zxid === ZXID_NONE || vote.zxid === ZXID_NONE) return;
    if (vote.round > this.round) {
      this.joinRound(cx, vote.round);
      this.own = { ...this.own, round: vote.round };
      this.received.clear();
      this.received.set(from, vote);
      return this.updateProposal(cx, this.isBetter(vote, this.own) ? vote : this.own);
    }
    this.received.set(from, vote);
    if (this.isBetter(vote, this.proposal)) return this.updateProposal(cx, vote);
    if (this.isBetter(this.proposal, vote) && this.#reminders.take(from)) this.sendProposal(cx, from); // +
    this.checkQuorum(cx);
  }

  /** `case FOLLOWING`, `case LEADING`: receivedFollowingNotification */
  #onSettled(cx: Context, from: number, vote: CastVote): void {
    const isClaimed = isLeadersOwnClaim(cx, this.#election, from, vote, this.own);
    if (isClaimed && !this.demotion.isDemoted(from)) return this.decide(cx, vote); // + direct-join
    if (vote.round === this.round) {
      this.received.set(from, { ...vote, unversioned: true });
      if (this.#isEstablished(this.received, vote)) return this.decide(cx, vote);
    }
    this.outOfElection.set(from, vote);
    if (this.#isEstablished(this.outOfElection, vote)) return this.decide(cx, vote);
    const heard = this.outOfElection.keys();
    if (isFollowedButUnreachable(cx, this.#election, vote, heard)) return this.decide(cx, vote); // + direct-join
    this.checkQuorum(cx); // + early-decision
  }

  /** getVoteTracker(…).hasAllQuorums() && checkLeader(…), + direct-join */
  #isEstablished(votes: ReadonlyMap<number, CastVote>, vote: CastVote): boolean {
    const ids = supporters(votes, vote, this.#election.bugs);
    return hasAnyQuorum(this.#host.view, ids) && isLedBy(votes, vote, this.own, this.#host.myId);
  }

  /** logicalclock.set */
  joinRound(cx: Context, round: number): void {
    invariant(round > this.round, "a server joins only a later round");
    this.round = round;
    this.demotion.onNewRound(); // +
    if (!this.#host.view.pending) return; // + reconfig-rounds, to the end
    this.#reconfigRound = new ReconfigRound();
    this.#timeout = this.#host.ensemble.minNotificationInterval;
    this.#armNotify(cx);
  }

  /** updateProposal, then sendNotifications. A better vote ends the wait for one. */
  updateProposal(cx: Context, vote: Vote): void {
    this.proposal = vote;
    this.#reminders = new VoteReminders(); // +
    this.#timers.disarm("finalize");
    this.#sendNotifications(cx);
  }

  /** Java sends its own vote to itself; here it is counted at once. */
  #sendNotifications(cx: Context): void {
    const { myId, view } = this.#host;
    this.#election.messenger.broadcast(cx, this.proposal, this.round);
    for (const id of unheardObservers(this.#election, this)) this.sendProposal(cx, id); // + empty-start
    if (this.#mayVote && view.isVoter(this.proposal.leader)) this.received.set(myId, this.#castProposal());
    this.checkQuorum(cx);
  }

  sendProposal(cx: Context, id: number): void {
    this.#election.messenger.send(cx, id, PeerState.looking, this.proposal, this.round);
  }

  #castProposal(): CastVote {
    return { ...this.proposal, round: this.round, state: PeerState.looking, unversioned: false };
  }

  /** `if (voteSet.hasAllQuorums())`: waits finalizeWait for a better vote. */
  checkQuorum(cx: Context): void {
    const { view, myId, ensemble } = this.#host;
    if (!view.isVoter(myId)) return;
    if (!view.containsQuorum(supporters(this.received, this.#castProposal()))) return this.#timers.disarm("finalize");
    const wait = unheardObservers(this.#election, this).length > 0 ? OBSERVER_WAIT : 0; // + empty-start
    if (wait === 0 && isUnanimous(this.#election, this)) return this.#timers.arm("finalize", cx.now); // + early-decision
    if (!this.#timers.isArmed("finalize")) this.#timers.arm("finalize", cx.now + Math.max(wait, ensemble.finalizeWait));
  }

  /** setPeerState, `return endVote` */
  decide(cx: Context, { leader, zxid, round, peerEpoch }: Vote): void {
    invariant(leader >= 0, "an election ends with a server as its leader");
    this.round = round;
    this.demotion = new Demotion(this.#election); // +
    this.#election.onDecided(cx, { leader, zxid, round, peerEpoch });
  }

  /** leaveInstance */
  leave(): void {
    this.#timers.disarm("notify");
    this.#timers.disarm("finalize");
    this.#election.links.stopReconnecting();
  }

  verify(audit: Audit): void {
    const { looking } = this.#election;
    this.#timers.verify(audit);
    audit.equal("whether votes are due to be repeated", this.#timers.isArmed("notify"), looking);
    audit.holds(looking || !this.#timers.isArmed("finalize"), "a decision is due only during an election");
    if (!looking) return;
    // A non-voter joins a round without counting votes, and keeps those of settled servers.
    for (const { round, unversioned } of this.received.values())
      if (!unversioned) audit.equal("the round of a counted vote", round, this.round);
  }
}
