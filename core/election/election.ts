/**
 * A server's part in leader election, for as long as it runs: its phase, and what it does with a notification in each
 * (Java: FastLeaderElection.WorkerReceiver). The votes are counted in fast-leader-election.ts. The result only names a
 * prospective leader: Zab's discovery phase establishes it. A server "has a role" when it leads, follows or observes,
 * and "abstains" (casts no vote for a while) after it has failed to lead.
 */
import type { Context, Millis } from "../actor.ts";
import type { Prng } from "../base/prng.ts";
import { formatZxid } from "../base/zxid.ts";
import { invariant } from "../invariant.ts";
import type { Bugs } from "../mutants.ts";
import { NO_BUGS } from "../mutants.ts";
import type { Notification } from "../protocol/election-messages.ts";
import { PeerState } from "../protocol/election-messages.ts";
import { ZXID_NONE } from "../protocol/quorum-packets.ts";
import { rivalAddresses } from "../quorum/config.ts";
import { Abstention } from "./additions/abstention.ts";
import { NonVoterQueries } from "./additions/non-voter-queries.ts";
import { FastLeaderElection } from "./fast-leader-election.ts";
import type { ElectionHost } from "./host.ts";
import type { ElectionParts } from "./parts.ts";
import { Links } from "./links.ts";
import { Messenger } from "./messenger.ts";
import type { Vote } from "./vote.ts";
import { NO_VOTE } from "./vote.ts";
import type { Audit } from "../verify.ts";

type Phase =
  /** `idle`: before the first election, and between a role and the next election. It answers no notification. */
  | { readonly kind: "idle" | "looking" }
  /** The server has a role, or `onElected` will give it one at `announceAt`. */
  | { readonly kind: "settled"; readonly state: PeerState; announceAt: Millis }
  | { readonly kind: "abstaining"; readonly abstention: Abstention };

export class Election implements ElectionParts {
  readonly host: ElectionHost;
  readonly bugs: Bugs;
  readonly links: Links;
  readonly messenger: Messenger;
  /** The result of the last election, or this server's own vote before the first (Java: QuorumPeer.currentVote). */
  vote: Vote = NO_VOTE;
  readonly #algorithm: FastLeaderElection;
  readonly #queries = new NonVoterQueries();
  #phase: Phase = { kind: "idle" };

  constructor(host: ElectionHost, prng: Prng, bugs: Bugs = NO_BUGS) {
    this.host = host;
    this.bugs = bugs;
    this.links = new Links(host, prng, {
      onFrame: (cx, id, bytes, start, end) => this.#onFrame(cx, id, bytes, start, end),
      onReachabilityChanged: (cx) => {
        if (this.#phase.kind === "abstaining") this.#phase.abstention.checkVoters(cx);
        else if (this.looking) this.#algorithm.checkQuorum(cx);
      },
      notificationFor: (id) => this.#notificationFor(id),
    });
    this.messenger = new Messenger(host, this.links);
    this.#algorithm = new FastLeaderElection(this, prng);
  }

  get looking(): boolean {
    return this.#phase.kind === "looking";
  }

  /** The server has recovered. Until then, its election port closes every connection. */
  start(): void {
    this.links.start();
    this.vote = this.#algorithm.initialVote();
  }

  lookForLeader(cx: Context): void {
    this.#phase = { kind: "looking" };
    this.#algorithm.lookForLeader(cx);
  }

  /** The voters hear of the result from now on; the server takes its role at the next deadline, which is due at once. */
  onDecided(cx: Context, vote: Vote): void {
    invariant(this.looking || this.#phase.kind === "abstaining", "only a server without a leader decides on one");
    const role = vote.leader === this.host.myId ? "leading" : this.#algorithm.isObserver ? "observing" : "following";
    this.settled(role, vote, cx.now);
    // A voter of a pending configuration may not know that it is one, and would ask for the leader only after a while.
    const { view, myId } = this.host;
    const joining = role === "leading" ? view.voters().filter((id) => id !== myId && !view.current.isVoter(id)) : [];
    for (const id of new Set([...this.#queries.takeWaiting(), ...joining])) this.#answer(cx, id);
  }

  /** The server has a role. After a reconfig or a handover, `vote` comes from no election. */
  settled(role: "leading" | "following" | "observing", vote: Vote = this.vote, announceAt: Millis = Infinity): void {
    this.#algorithm.leave();
    this.#phase = { kind: "settled", state: PeerState[role], announceAt };
    this.vote = vote;
    this.messenger.replaceLast(PeerState[role], vote);
  }

  /** The role has ended. If the server still reported it, others would follow a leader that no longer leads. */
  left(): void {
    invariant(this.#phase.kind === "settled", "only a server with a role leaves it");
    this.withdraw();
  }

  /** The server casts no vote and answers none, until it looks for a leader again. */
  withdraw(): void {
    this.#algorithm.leave();
    this.#phase = { kind: "idle" };
    this.links.forgetLast();
  }

  abstain(cx: Context): void {
    invariant(this.#phase.kind === "idle", "an abstention begins between two roles");
    this.links.connectAll(cx);
    this.#phase = { kind: "abstaining", abstention: new Abstention(cx, this, this.#algorithm) };
  }

  /** The leader has established `epoch` (Java: QuorumPeer.updateElectionVote). */
  setVoteEpoch(epoch: number): void {
    invariant(this.#phase.kind === "settled", "only a server with a role has an established leader");
    this.vote = { ...this.vote, peerEpoch: epoch };
    this.messenger.replaceLast(this.#phase.state, this.vote);
  }

  /** Sends the present vote to every voter again, so that they get the new {@link ElectionHost.report}. */
  announceReport(cx: Context): void {
    if (this.looking) return this.messenger.broadcast(cx, this.#algorithm.proposal, this.#algorithm.round);
    if (this.#phase.kind !== "settled") return;
    for (const id of this.host.view.voters()) if (id !== this.host.myId) this.#answer(cx, id);
  }

  /** The leader's reports need a link, which a settled server would otherwise leave broken. */
  keepLinkToLeader(cx: Context): void {
    const { leader } = this.vote;
    if (this.#phase.kind === "settled" && leader !== this.host.myId && !this.links.isUp(leader))
      this.#answer(cx, leader);
  }

  viewChanged(cx: Context): void {
    this.links.viewChanged(cx);
    if (this.looking) this.#algorithm.checkQuorum(cx);
  }

  deadline(): Millis {
    const phase = this.#phase;
    if (phase.kind === "settled") return Math.min(this.links.deadline(), phase.announceAt);
    return Math.min(
      this.links.deadline(),
      (phase.kind === "abstaining" ? phase.abstention : this.#algorithm).deadline(),
    );
  }

  onDeadline(cx: Context): void {
    this.links.onDeadline(cx);
    if (this.#phase.kind === "abstaining") return this.#phase.abstention.onDeadline(cx);
    this.#algorithm.onDeadline(cx);
    if (this.#phase.kind !== "settled" || cx.now < this.#phase.announceAt) return;
    this.#phase.announceAt = Infinity;
    const { leader, peerEpoch, round, zxid } = this.vote;
    cx.facts.log("info", "a leader is elected", { leader, zxid: formatZxid(zxid), epoch: peerEpoch, round });
    cx.facts.elected(leader, peerEpoch);
    this.host.onElected(cx, this.vote);
  }

  #onFrame(cx: Context, from: number, bytes: Uint8Array, start: number, end: number): void {
    const sent = this.messenger.read(cx, from, bytes, start, end);
    if (sent === undefined) return;
    const isBelieved = !this.links.admission.isOn || this.host.view.has(from);
    // The configuration is handled first: a server with an old one would wait for voters that are gone.
    if (this.looking || (this.bugs.gossipAdoptedWhileServing && this.#phase.kind !== "abstaining")) {
      const config = this.messenger.newerConfig(cx, from, sent);
      if (!isBelieved && config !== undefined) this.links.admission.record.onUnknownConfig(cx, from, config);
      if (isBelieved && config !== undefined && this.host.onNewerConfig(cx, config, sent) && this.looking)
        return this.lookForLeader(cx);
    }
    // Its report may be about another server with this id, whose lost data this one must not take for its own.
    if (this.links.isDeniedBy(from)) return;
    const screened = isBelieved ? this.host.screen?.(cx, from, sent) : undefined;
    if (screened === "ignored" && sent.state !== PeerState.looking) return;
    const n = screened === "no-history" ? { ...sent, zxid: ZXID_NONE } : sent;
    const phase = this.#phase;
    const isVoter = this.host.view.isVoter(from);
    // An ignored server is still answered, so that it can say why it waits. During an election, voters need no answer.
    if (screened === "ignored" && phase.kind === "settled") return this.#answer(cx, from);
    if (screened === "ignored" && (isVoter || !this.looking || !this.host.view.isVoter(this.host.myId))) return;
    if (phase.kind === "abstaining") return phase.abstention.onNotification(cx, from, n);
    if (this.looking && isVoter) return this.#algorithm.onNotification(cx, from, n);
    if (this.looking) this.#algorithm.checkQuorum(cx);
    // Java answers a non-voter in any state, so two non-voters would answer each other forever.
    if (phase.kind === "idle" || n.state !== PeerState.looking) return;
    if (phase.kind === "settled") {
      this.#answer(cx, from);
      if (isVoter) this.host.onVoterLooks(cx);
      if (from === this.vote.leader) this.#onLeaderLooks(cx, n);
    } else if (this.#queries.admit(cx.now, from)) this.#algorithm.sendProposal(cx, from);
  }

  #onLeaderLooks(cx: Context, { round, leader }: Notification): void {
    const { members } = this.host.view.current;
    const chosen = members.get(this.vote.leader);
    const sharesPort = chosen !== undefined && rivalAddresses(chosen, members.values()).length > 0;
    // A server that has failed to lead abstains in the same round.
    if (round > this.vote.round || (sharesPort && leader === NO_VOTE.leader)) this.host.onLeaderLooks?.(cx, sharesPort);
  }

  #answer(cx: Context, id: number): void {
    invariant(this.#phase.kind === "settled", "only a server with a role names its leader");
    this.links.send(cx, id, this.#notificationFor(id)!);
  }

  /** A voter gets the round of the settled vote, and a non-voter the logical clock, as in Java. */
  #notificationFor(id: number): Uint8Array | undefined {
    if (this.looking) return this.messenger.encode(PeerState.looking, this.#algorithm.proposal, this.#algorithm.round);
    if (this.#phase.kind !== "settled") return undefined;
    const { round } = this.host.view.isVoter(id) ? this.vote : this.#algorithm;
    return this.messenger.encode(this.#phase.state, this.vote, round);
  }

  verify(audit: Audit): void {
    this.links.verify(audit, this.#phase.kind !== "settled");
    this.#algorithm.verify(audit);
  }
}
