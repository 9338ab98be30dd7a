/**
 * Finding a leader (Java: FastLeaderElection). It lives as long as its server: while that leads or follows, it tells
 * those who are looking. Which bytes go over which connection is links.ts's business, what votes mean is vote.ts's.
 * Safety never depends on anything here: the epoch is agreed upon on the quorum port.
 *
 * Beyond Java: a decision does not wait for a better vote when nobody is left who could cast one; who has missed a vote
 * is told it again; who only asks is told when there is an answer; only the very vote that was cast makes a leader.
 */
import type { Address, CloseCause, ConnId, Context, Millis } from "../actor.ts";
import type { Prng } from "../base/prng.ts";
import { TimerTable } from "../base/timers.ts";
import { formatZxid } from "../base/zxid.ts";
import type { Zxid } from "../base/zxid.ts";
import type { EnsembleConfig } from "../config.ts";
import { Writer } from "../jute/writer.ts";
import type { Mutants } from "../mutants.ts";
import { NO_MUTANTS } from "../mutants.ts";
import type { MemberReport, Notification } from "../protocol/election-messages.ts";
import { LONG_MIN, PeerState, readNotification, writeNotification } from "../protocol/election-messages.ts";
import type { QuorumConfig } from "../quorum/config.ts";
import type { QuorumView } from "../quorum/view.ts";
import { ASKING_INTERVAL, Bystander } from "./bystander.ts";
import { Doubts } from "./doubts.ts";
import { HeardConfigs } from "./heard-configs.ts";
import { Links } from "./links.ts";
import type { CastVote, Vote } from "./vote.ts";
import { hasAll, isLedBy, supporters } from "./vote.ts";

/** No ensemble gets to such a round; one that somebody invents must not use all rounds up. */
const ROUND_MAX = 2 ** 48;
/** Who has no vote and asks is told no oftener that there is no answer. */
const ASKING_PAUSE: Millis = 100;
/** So many time-outs a round lasts while a reconfiguration is pending. */
const SILENCES_MAX = 3;

/** Whoever looks for a leader has no use for it, and who has one says so. */
const NOBODY: Vote = { leader: LONG_MIN, zxid: LONG_MIN as Zxid, round: -1, peerEpoch: LONG_MIN };

export interface ElectionHost {
  readonly myId: number;
  readonly ensemble: EnsembleConfig;
  readonly view: QuorumView;
  /** Of the durable state; -1: there is none, and this server may not vote. */
  lastZxid(): Zxid;
  currentEpoch(): number;
  /** A leader was found: the server takes its role. Comes from {@link Election.onDeadline} only. */
  onElected(cx: Context, vote: Vote): void;
  /** How often this server was to follow `id` since clients were last served here, and nothing came of it. */
  failedAttempts(id: number): number;
  /** It has looked for a leader for longer than anybody tries to follow one. */
  isElectionOverdue(cx: Context): boolean;
  /** It stands back, and the others find no leader without it. */
  onVoteNeeded(cx: Context): void;
  /** Sees each message first. Absent: every message counts as it is. */
  screen?(cx: Context, from: number, n: Notification): Screened;
  report?(): MemberReport;
  /** Heard while settled. */
  onVoterLooks(cx: Context): void;
  /** Heard while looking. True when it was adopted, so that the election begins again. */
  onNewerConfig(cx: Context, config: QuorumConfig): boolean;
}

/** `no-history`: the sender has lost its data, although it may not know yet. */
export type Screened = "counts" | "no-history" | "ignored";

export type SettledState = "leading" | "following" | "observing";

export class Election {
  readonly #host: ElectionHost;
  readonly #mutants: Mutants;
  readonly #links: Links;
  /** Active while this server has no part in elections. */
  readonly #bystander: Bystander;
  readonly #doubts: Doubts;
  readonly #timers: TimerTable<"notify" | "decide" | "announce"> = new TimerTable();
  readonly #writer = new Writer();
  #started = false;
  #state: PeerState = PeerState.looking;
  /** The role that {@link #state} names is over, and this server does not look for a leader yet. */
  #left = false;
  /** What others are told: the last one settled on, at first this server's own. */
  #vote: Vote = NOBODY;
  /** The logical clock. */
  #round = 0;
  /** This server's own vote in this election. */
  #initial: Vote = this.#vote;
  #proposal: Vote = this.#vote;
  /**
   * Votes of this round by voter; and of those who are in no election, in whatever round. Never mixed (ZOOKEEPER-3537).
   */
  readonly #received: Map<number, CastVote> = new Map();
  readonly #settledElsewhere: Map<number, CastVote> = new Map();
  /** The present time-out. */
  #interval: Millis = 0;
  /** Those without a vote who asked while there was no answer, and when they were last told so. */
  readonly #askers: Map<number, Millis> = new Map();
  /** Who was told the present proposal again. */
  readonly #reminded: Set<number> = new Set();
  /** Servers whose abstention has been logged in this election. */
  readonly #abstaining: Set<number> = new Set();
  readonly #heard = new HeardConfigs();
  /** Time-outs in this round. */
  #silences = 0;
  /** Time-outs of this election at which the server changed its vote. */
  #voteChanges = 0;
  readonly #prng: Prng;

  constructor(host: ElectionHost, prng: Prng, mutants: Mutants = NO_MUTANTS) {
    this.#host = host;
    this.#mutants = mutants;
    this.#prng = prng;
    this.#links = new Links(
      host,
      {
        onFrame: (cx, id, bytes, start, end) => this.#onFrame(cx, id, bytes, start, end),
        onReachChanged: (cx) => (this.#bystander.active ? this.#bystander.consider(cx) : this.#consider(cx)),
      },
      host.ensemble.electionConnectTimeout,
      prng,
    );
    this.#bystander = new Bystander(host, this.#links);
    this.#doubts = new Doubts(host, this.#links);
  }

  /** The last vote that was settled on, or at first this server's own. */
  get vote(): Vote {
    return this.#vote;
  }
  get looking(): boolean {
    return this.#started && this.#state === PeerState.looking;
  }

  /** The server is up. Until then its election port closes whatever connects. */
  start(_cx: Context): void {
    this.#started = true;
    this.#links.start();
    this.#initial = this.#ownVote();
    this.#vote = { ...this.#initial, round: 0 };
  }

  stop(cx: Context): void {
    this.#started = false;
    this.#rest();
    this.#links.stop(cx);
  }

  /**
   * Has no vote until it looks for a leader again, or follows one whom others found without it. Who went down while it had a
   * role is found out meanwhile.
   */
  abstain(cx: Context): void {
    this.#initial = this.#ownVote();
    this.#links.seek(cx, this.#host.view.voters());
    this.#bystander.begin(cx);
  }

  /** Begins a round of its own. */
  lookForLeader(cx: Context): void {
    this.#state = PeerState.looking;
    this.#left = false;
    this.#rest();
    this.#round++;
    this.#initial = this.#ownVote();
    this.#proposal = this.#initial;
    this.#received.clear();
    this.#settledElsewhere.clear();
    this.#abstaining.clear();
    this.#reminded.clear();
    this.#interval = this.#host.ensemble.minNotificationInterval;
    this.#silences = this.#voteChanges = 0;
    this.#doubts.reset();
    const { leader, zxid, peerEpoch } = this.#initial;
    cx.facts.log("info", "looking for a leader", {
      round: this.#round,
      ...(leader === LONG_MIN ? {} : { zxid: formatZxid(zxid), epoch: peerEpoch }),
    });
    this.#links.seek(cx, this.#host.view.voters());
    this.#propose(cx);
    this.#armNotify(cx);
  }

  /** The server has taken a role; `vote` when no election led to it. */
  settled(state: SettledState, vote: Vote = this.#vote): void {
    this.#rest();
    this.#state = PeerState[state];
    this.#left = false;
    this.#vote = vote;
    this.#refreshLast();
  }

  /**
   * The role is over. Until this server looks for a leader again, or has another role, it has nothing to say: a leader
   * whose disk hangs would have the others follow it in turns, each because another one does.
   */
  left(): void {
    this.#left = true;
    this.#links.forgetLast();
  }

  /** A leader serves in `epoch`: the vote for it says so from here on (Java: QuorumPeer.updateElectionVote). */
  setVoteEpoch(epoch: number): void {
    this.#vote = { ...this.#vote, peerEpoch: epoch };
    if (this.#state !== PeerState.looking) this.#refreshLast();
  }

  /** Sends the settled vote to every voter, for the sake of the report that goes with it. */
  announceReport(cx: Context): void {
    for (const id of this.#host.view.voters()) if (id !== this.#host.myId) this.#answer(cx, id);
  }

  /** Members came or went. */
  viewChanged(cx: Context): void {
    this.#links.viewChanged(cx);
    this.#consider(cx);
  }

  // Connections of the election port; those that answer say whether the connection is one.

  onAccepted(cx: Context, conn: ConnId, from: Address): void {
    this.#links.onAccepted(cx, conn, from);
  }
  onConnected(cx: Context, conn: ConnId): boolean {
    return this.#links.onConnected(cx, conn);
  }
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): boolean {
    return this.#links.onReceived(cx, conn, bytes);
  }
  onDrained(cx: Context, conn: ConnId): boolean {
    return this.#links.onDrained(cx, conn);
  }
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): boolean {
    return this.#links.onClosed(cx, conn, cause);
  }

  deadline(): Millis {
    return Math.min(this.#timers.earliest(), this.#links.deadline(), this.#bystander.deadline());
  }

  onDeadline(cx: Context): void {
    this.#links.onDeadline(cx);
    const word = this.#bystander.onDeadline(cx);
    if (word === "return") return this.#host.onVoteNeeded(cx);
    if (word === "ask") this.#tellVoters(cx, NOBODY);
    for (let due = this.#timers.takeExpired(cx.now); due !== undefined; due = this.#timers.takeExpired(cx.now)) {
      if (due === "notify") this.#onSilence(cx);
      else if (due === "decide") this.#settleOn(cx, this.#proposal);
      else return this.#announce(cx);
    }
  }

  // Saying

  /** Of a server without a vote nothing is electable; of an observer its history does not count either. */
  #ownVote(): Vote {
    const { myId, view } = this.#host;
    // Who is to get a vote by a change that is pending may have what nobody else has.
    const observes = this.#observes() && !view.isVoter(myId);
    return {
      leader: view.isVoter(myId) ? myId : LONG_MIN,
      zxid: observes ? (LONG_MIN as Zxid) : this.#host.lastZxid(),
      round: this.#round,
      peerEpoch: observes ? LONG_MIN : this.#host.currentEpoch(),
    };
  }

  #observes(): boolean {
    const { myId, view, ensemble } = this.#host;
    return (view.current.members.get(myId)?.role ?? ensemble.peerType) === "observer";
  }

  /** The proposal, to every voter, this one included: its own vote counts when it is cast. */
  #propose(cx: Context): void {
    this.#tellVoters(cx, this.#proposal);
    this.#castOwn();
    this.#consider(cx);
  }

  #tellVoters(cx: Context, vote: Vote): void {
    const message = this.#encode(PeerState.looking, vote, this.#round);
    for (const id of this.#host.view.voters()) if (id !== this.#host.myId) this.#links.send(cx, id, message);
  }

  /** A server that must not vote for want of data does not count itself either. */
  #castOwn(): void {
    const { myId, view } = this.#host;
    if (!view.isVoter(myId) || this.#initial.zxid === -1 || !view.isVoter(this.#proposal.leader)) return;
    this.#received.set(myId, this.#castProposal());
  }

  #castProposal(): CastVote {
    const { leader, zxid, peerEpoch } = this.#proposal;
    return { leader, zxid, round: this.#round, peerEpoch, state: PeerState.looking, unversioned: false };
  }

  #answer(cx: Context, id: number): void {
    // The round of a vote is part of it; one without a vote is told the present one (Java: WorkerReceiver).
    const round = this.#host.view.isVoter(id) ? this.#vote.round : this.#round;
    this.#links.send(cx, id, this.#encode(this.#state, this.#vote, round));
  }

  #encode(state: PeerState, vote: Vote, round: number): Uint8Array {
    const { leader, zxid, peerEpoch } = vote;
    const config = this.#host.view.current.text();
    writeNotification(this.#writer.clear(), { state, leader, zxid, round, peerEpoch, config });
    return this.#writer.take();
  }

  /** Who connects later is not told of an election that is over. */
  #refreshLast(): void {
    const message = this.#encode(this.#state, this.#vote, this.#vote.round);
    for (const id of this.#host.view.voters()) this.#links.replaceLast(id, message);
  }

  #armNotify(cx: Context, early: Millis = 0): void {
    const { myId, view, ensemble } = this.#host;
    const most = view.isVoter(myId) && this.#initial.zxid !== -1 ? Infinity : ASKING_INTERVAL;
    this.#timers.arm("notify", cx.now + Math.min(this.#interval - early, most));
    this.#interval = Math.min(this.#interval * 2, ensemble.maxNotificationInterval);
  }

  /** Something may have been lost. */
  #onSilence(cx: Context): void {
    this.#links.renewSilent(cx);
    // Others may stand in the next round (vote.ts), unless this one is about to be decided.
    const isSpent = this.#host.view.pending && ++this.#silences >= SILENCES_MAX;
    if (isSpent && !this.#timers.isArmed("decide")) return this.lookForLeader(cx);
    const before = this.#proposal.leader;
    this.#reconcile();
    this.#propose(cx);
    // Two servers whose timers run in step would adopt each other's vote at every time-out, and never agree.
    const maySwap = this.#proposal.leader !== before && ++this.#voteChanges > 1;
    this.#armNotify(cx, maySwap ? this.#prng.below(1 + (this.#interval >> 1)) : 0);
  }

  /** A quorum looks for a leader, and nobody is about to be elected: this server may have to change its mind. */
  #reconcile(): void {
    const votes = new Map([...this.#received].filter(([, { state }]) => state === PeerState.looking));
    if (this.#timers.isArmed("decide") || !this.#host.view.containsQuorum([...votes.keys()])) return;
    const isSettled = (id: number): boolean => this.#settledElsewhere.has(id);
    this.#proposal = this.#doubts.reconcile(votes, isSettled, this.#initial, this.#proposal);
  }

  // Hearing

  #onFrame(cx: Context, from: number, bytes: Uint8Array, start: number, end: number): void {
    if (!this.#started) return;
    const sent = readNotification(bytes, start, end);
    if (sent === undefined || sent.round > ROUND_MAX) {
      cx.facts.log("warn", "ignoring a malformed election message", { server: from, bytes: end - start });
      return;
    }
    const screened = this.#host.screen?.(cx, from, sent);
    if (screened === "ignored") return;
    const n = screened === "no-history" ? { ...sent, zxid: -1 as Zxid } : sent;
    if (this.#bystander.active) return this.#onOverheard(cx, from, n);
    const { view } = this.#host;
    const looking = this.#state === PeerState.looking;
    const listens = looking || this.#mutants.has("gossip-adopted-while-serving");
    if (listens && n.config !== undefined && this.#adopts(cx, from, n.config) && looking) return this.lookForLeader(cx);
    if (this.#left) return;
    if (!view.isVoter(from)) return this.#onQuestion(cx, from, n);
    if (!looking) {
      if (n.state !== PeerState.looking) return;
      this.#answer(cx, from);
      return this.#host.onVoterLooks(cx);
    }
    const { state, leader, zxid, round, peerEpoch } = n;
    cx.facts.log("debug", "election message", { server: from, state, leader, zxid, round, peerEpoch });
    if (n.state === PeerState.looking) this.#onLooking(cx, from, n);
    else if (n.state !== PeerState.observing) this.#onSettled(cx, from, n);
  }

  /** While this server has no part in elections. */
  #onOverheard(cx: Context, from: number, n: Notification): void {
    if (!this.#host.view.isVoter(n.leader)) return;
    if (n.state === PeerState.looking) this.#bystander.onSeeker(cx, from);
    else if (this.#isElected(cx, from, n)) this.#follow(cx, n);
  }

  /** From somebody without a vote. */
  #onQuestion(cx: Context, from: number, n: Notification): void {
    // Java answers whatever it says; two that had both lost their votes would answer each other for ever.
    if (n.state !== PeerState.looking) return;
    if (this.#state === PeerState.looking) {
      // One whose round is ahead says so whenever it hears of an earlier one (Java: WorkerReceiver, observers too).
      if (cx.now - (this.#askers.get(from) ?? -Infinity) < ASKING_PAUSE) return;
      this.#askers.set(from, cx.now);
      // Not of the last leader, as in Java: it passes on what it hears (#second), and that one may be dead.
      return this.#tell(cx, from);
    }
    this.#answer(cx, from);
  }

  /** True when `text` is of a newer configuration that this server goes by from now on. */
  #adopts(cx: Context, from: number, text: string): boolean {
    const { current } = this.#host.view;
    if (text === current.text()) return false;
    const config = this.#heard.read(cx, from, text);
    return config !== undefined && config.version > current.version && this.#host.onNewerConfig(cx, config);
  }

  #onLooking(cx: Context, from: number, n: Notification): void {
    const { view, myId } = this.#host;
    this.#settledElsewhere.delete(from);
    if (!view.isVoter(myId)) return this.#second(cx, n);
    if (n.zxid === -1) this.#onAbstention(cx, from);
    if (n.round < this.#round) return this.#tell(cx, from);
    if (!view.isVoter(n.leader)) return;
    if (this.#initial.zxid === -1 || n.zxid === -1) return;
    const vote: CastVote = castOf(n);
    if (n.round > this.#round) {
      this.#joinRound(cx, n.round);
      this.#received.clear();
      this.#initial = { ...this.#initial, round: n.round };
      // Not than the present proposal: that was made of votes which no longer count.
      const better = this.#isBetter(vote, this.#initial);
      this.#received.set(from, vote);
      return this.#changeTo(cx, better ? vote : this.#initial);
    }
    this.#received.set(from, vote);
    if (this.#isBetter(vote, this.#proposal)) return this.#changeTo(cx, vote);
    // It has not heard our vote, perhaps because it was in a role until now.
    if (this.#isBetter(this.#proposal, vote) && !this.#reminded.has(from)) {
      // Once: two that go by different weights would never stop.
      this.#reminded.add(from);
      this.#tell(cx, from);
    }
    this.#consider(cx);
  }

  #onAbstention(cx: Context, server: number): void {
    if (this.#received.delete(server)) this.#consider(cx);
    if (this.#abstaining.has(server)) return;
    this.#abstaining.add(server);
    cx.facts.log("warn", "a server does not vote, because its data is damaged or missing", { server });
  }

  /**
   * One without a vote waits for a leader. But a change that is pending may give it one without its having heard of that:
   * who knows counts what it says.
   */
  #second(cx: Context, n: Notification): void {
    const { view } = this.#host;
    if (n.round < this.#round || !view.isVoter(n.leader) || n.zxid === -1) return;
    const vote = castOf(n);
    if (!this.#isBetter(vote, n.round > this.#round ? this.#initial : this.#proposal)) return;
    if (n.round > this.#round) this.#joinRound(cx, n.round);
    this.#changeTo(cx, vote);
  }

  #isBetter(vote: Vote, than: Vote): boolean {
    return this.#doubts.isBetter(vote, than, this.#initial);
  }

  /**
   * A round that somebody else began. While a reconfiguration is pending it lasts from now as long as one's own: if everyone
   * counted from its own last one, two that began at different times would go through two rounds at a time, and those in
   * which the right one may stand would all be too short to elect it.
   */
  #joinRound(cx: Context, round: number): void {
    this.#round = round;
    this.#doubts.reset();
    if (!this.#host.view.pending) return;
    this.#silences = 0;
    this.#interval = this.#host.ensemble.minNotificationInterval;
    this.#armNotify(cx);
  }

  #changeTo(cx: Context, vote: Vote): void {
    this.#proposal = vote;
    this.#reminded.clear();
    this.#timers.disarm("decide");
    this.#propose(cx);
  }

  #tell(cx: Context, id: number): void {
    this.#links.send(cx, id, this.#encode(PeerState.looking, this.#proposal, this.#round));
  }

  /** From somebody who follows or leads: the ensemble may have a leader already. */
  #onSettled(cx: Context, from: number, n: Notification): void {
    const { view, myId } = this.#host;
    if (!view.isVoter(n.leader)) return;
    const vote = castOf(n);
    if (this.#isElected(cx, from, n) && !this.#doubts.isVain(from)) return this.#follow(cx, n);
    if (n.round === this.#round) {
      // Kept without its version, as Java does: votes of this round are compared by their leader alone.
      this.#received.set(from, { ...vote, unversioned: true });
      if (this.#convinces(this.#received, vote)) return this.#settleOn(cx, vote);
    }
    this.#settledElsewhere.set(from, vote);
    if (this.#convinces(this.#settledElsewhere, vote) || this.#isSaidToLead(cx, vote)) return this.#follow(cx, n);
    if (view.isVoter(myId)) this.#consider(cx);
  }

  // Deciding

  /**
   * A quorum of one configuration will do: the other may be one that only this server has been told of, and that the
   * ensemble went on without. Whoever leads still needs whatever quorums there are. (Java asks for both.)
   */
  #convinces(votes: ReadonlyMap<number, CastVote>, vote: CastVote): boolean {
    const { view, myId } = this.#host;
    const strictly = this.#mutants.has("votes-compared-strictly");
    const ids = supporters(votes, vote, strictly);
    return view.configs().some((config) => config.containsQuorum(ids)) && isLedBy(votes, vote, this.#initial, myId);
  }

  /**
   * Whoever leads was elected by a quorum, and has all that this server has unless that is of a later epoch. This server may not
   * hear those who cast the votes, or one of them may be gone by now: then nobody would follow (in Java nobody does), and who
   * was elected in vain would be again, or two would in turns, for as long as that lasts. Whom this server has just left it
   * follows again only if others do.
   */
  #isElected(cx: Context, from: number, n: Notification): boolean {
    if (n.state !== PeerState.leading || n.leader !== from || !hasAll(n, this.#initial)) return false;
    if (this.#mutants.has("votes-compared-strictly")) return false;
    const { leader, round, peerEpoch } = this.#vote;
    const isLeft = n.leader === leader && n.round === round && n.peerEpoch === peerEpoch;
    return !isLeft || this.#host.isElectionOverdue(cx);
  }

  /**
   * Who cannot be asked leads all the same, if somebody else goes on following it. A server whose election port is out of reach
   * would otherwise lead those only who began with it, and everybody who comes later looks for a leader as long as that lasts (in
   * Java they do). Who believed it sooner might follow one that is gone because another one tries to, in turns for ever.
   */
  #isSaidToLead(cx: Context, { leader }: Vote): boolean {
    return leader !== this.#host.myId && this.#links.isDown(leader) && this.#host.isElectionOverdue(cx);
  }

  /**
   * Does a quorum want what this server proposes? Then it waits for a better vote: `finalizeWait` if there may be one, no
   * longer than it takes to read what has arrived if everybody who can be reached has voted for the same.
   */
  #consider(cx: Context): void {
    const { view, myId, ensemble } = this.#host;
    if (!this.looking || !view.isVoter(myId)) return;
    const proposal = this.#castProposal();
    if (!view.containsQuorum(supporters(this.#received, proposal))) return this.#timers.disarm("decide");
    const settles = (id: number): boolean =>
      this.#received.get(id)?.leader === proposal.leader || view.weightOf(id) === 0 || this.#links.isDown(id);
    if (view.voters().every(settles)) this.#timers.arm("decide", cx.now);
    else if (!this.#timers.isArmed("decide")) this.#timers.arm("decide", cx.now + ensemble.finalizeWait);
  }

  #follow(cx: Context, n: Notification): void {
    this.#round = n.round;
    this.#settleOn(cx, castOf(n));
  }

  /** Others hear of it at once; the server itself when the event that brought it is over. */
  #settleOn(cx: Context, vote: Vote): void {
    const { leader, zxid, peerEpoch } = vote;
    const { myId } = this.#host;
    const state = leader === myId ? "leading" : this.#observes() ? "observing" : "following";
    this.settled(state, { leader, zxid, round: this.#round, peerEpoch });
    for (const id of this.#askers.keys()) this.#answer(cx, id);
    this.#askers.clear();
    this.#timers.arm("announce", cx.now);
  }

  #announce(cx: Context): void {
    const { leader, peerEpoch, round, zxid } = this.#vote;
    cx.facts.log("info", "a leader is elected", { leader, zxid: formatZxid(zxid), epoch: peerEpoch, round });
    cx.facts.elected(leader, peerEpoch);
    this.#host.onElected(cx, this.#vote);
  }

  #rest(): void {
    this.#timers.disarm("notify");
    this.#timers.disarm("decide");
    this.#timers.disarm("announce");
    this.#bystander.end();
    this.#links.rest();
  }
}

function castOf(n: Notification): CastVote {
  const { leader, zxid, round, peerEpoch, state } = n;
  return { leader, zxid, round, peerEpoch, state, unversioned: n.config === undefined };
}
