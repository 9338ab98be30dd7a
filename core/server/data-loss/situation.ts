/**
 * Everything that a member decides from: its own state, and the latest election message of each other member (peers.ts).
 * A situation is immutable, and its getters are the facts that the rows of table.ts and waits.ts test.
 */
import type { QuorumView } from "../../quorum/view.ts";
import type { Origin } from "../../storage/member/identity.ts";
import { lacksSpan } from "../../storage/member/evidence.ts";
import type { Copy, IdentifiedCopy } from "./copies.ts";
import { areForeign, canLead, holdsData, idsOf, isIdentified } from "./copies.ts";
import { reportOf } from "./own-report.ts";
import type { Member } from "./own-state.ts";
import { assertPossible } from "./own-state.ts";
import type { CopyName } from "../loss-request.ts";
import type { Peer, Server, Vivarium } from "./peers.ts";
import { copyAfterLostVolume, decodeReport } from "./peers.ts";
import type { WaitFacts } from "./waits.ts";

export interface Heard {
  readonly peer: Peer;
  readonly isConnected: boolean;
}

/**
 * A quorum that serves clients in `epoch`. `spanId` is a random id that the epoch's leader chose, which distinguishes
 * two histories that used the same epoch number.
 */
export interface ServingQuorum {
  readonly epoch: number;
  readonly spanId: number;
  readonly identity: Origin | undefined;
}

interface SortedCopies {
  readonly ofVoters: readonly Copy[];
  readonly ofObservers: readonly Copy[];
  readonly foreign: readonly IdentifiedCopy[];
}

export class Situation implements WaitFacts {
  readonly member: Member;
  readonly view: QuorumView;
  /** This member as the others see it. */
  readonly self: Vivarium;
  readonly heard: readonly Heard[];
  /** Also those that are no longer connected. */
  readonly peers: readonly Peer[];
  readonly connectedPeers: readonly Peer[];
  /** Twice initLimit has passed since the start. */
  readonly isSettled: boolean;
  #sortedCopies: SortedCopies | undefined;

  constructor(member: Member, heard: readonly Heard[], isSettled: boolean) {
    assertPossible(member);
    const { view } = member;
    this.member = member;
    this.view = view;
    this.self = decodeReport(view.myId, reportOf(member));
    this.heard = heard;
    this.peers = heard.map(({ peer }) => peer);
    this.connectedPeers = heard.filter((one) => one.isConnected && view.has(one.peer.id)).map(({ peer }) => peer);
    this.isSettled = isSettled;
  }

  // This member

  get isElecting(): boolean {
    return this.member.activity === "electing";
  }
  get isServing(): boolean {
    return this.member.activity === "serving";
  }
  get isVoter(): boolean {
    return this.view.isVoter(this.view.myId);
  }
  get hasAdopted(): boolean {
    return this.member.data.hasAdopted;
  }
  /** A client has written a node of its history. */
  get hasData(): boolean {
    return this.self.copy.ensemble.hasData;
  }
  get needsRepair(): boolean {
    return this.member.state.damage !== undefined;
  }
  get haveLogsAppeared(): boolean {
    return this.member.data.missingLogs !== undefined && this.member.state.haveLogsAppeared;
  }
  get lacksDatabase(): boolean {
    return !this.member.data.isLoaded && !this.needsRepair;
  }
  get lacksPromises(): boolean {
    return this.member.state.step === "asking";
  }

  // The other members

  /** Whether the peer has another ensemble's data than this member, or a fork of it. */
  isForeign(peer: Peer): boolean {
    return areForeign(this.self.copy, peer.copy);
  }

  /** The connected voters that are not foreign. */
  get presentVoters(): Peer[] {
    return this.#connectedVoters.filter((peer) => !this.isForeign(peer));
  }

  get #connectedVoters(): Peer[] {
    return this.connectedPeers.filter(({ id }) => this.view.isVoter(id));
  }

  /** This member, and those that are connected. */
  get servers(): Server[] {
    return [this.self, ...this.connectedPeers];
  }

  /** What the operator has named with `accept-loss`, on any of the {@link servers}. */
  get commands(): CopyName[] {
    return this.servers.filter((server) => server.kind === "vivarium").flatMap(({ command }) => command ?? []);
  }

  /** Some member has `recoverFromBestCopy`, and every voter is present. */
  get mayRecoverUnattended(): boolean {
    const hasSetting = this.servers.some((server) => server.kind === "vivarium" && server.recoversUnattended);
    return hasSetting && this.voterCopies.length === this.view.voters().length;
  }

  /** The members that are empty, and that are not known to have had data. */
  get newMembers(): number[] {
    const empty = this.servers.filter((one) => one.kind !== "apache" && !one.hasAdopted && !holdsData(one.copy));
    return idsOf(empty.filter((server) => !this.hasLostVolume(server)));
  }

  /** An observer may have the only copy, so an empty start waits for it. The wait is bounded, since it has no vote. */
  get hasHeardAll(): boolean {
    const awaited = this.isSettled ? this.view.voters() : this.view.members();
    const running = idsOf(this.servers);
    return awaited.every((id) => running.includes(id));
  }

  /** Some members had txns when they were last heard, and none of them is a voter. */
  get isDataOnObservers(): boolean {
    const holders = this.peers.filter(({ hasTxns }) => hasTxns);
    return holders.length > 0 && !holders.some(({ id }) => this.view.isVoter(id));
  }

  /**
   * With `emptyStartNeedsAllVoters` alone, whether this empty voter has heard of a voter with txns:
   * - `none`: it has not, so it may begin an empty ensemble;
   * - `electable`: such a voter is connected, and can lead;
   * - `out of reach`: each of them is absent or cannot lead.
   */
  get knownData(): "none" | "electable" | "out of reach" {
    const { emptyStartNeedsAllVoters, recoverFromBestCopy, state } = this.member;
    const applies = emptyStartNeedsAllVoters && !recoverFromBestCopy && state.startedEmpty && !this.hasAdopted;
    const holders = applies ? idsOf(this.peers.filter(({ id, hasTxns }) => hasTxns && this.view.isVoter(id))) : [];
    if (holders.length === 0) return "none";
    const mayLead = (copy: Copy): boolean => holders.includes(copy.id) && copy.isIntact && canLead(this.view, copy);
    return this.voterCopies.some(mayLead) ? "electable" : "out of reach";
  }

  /**
   * A past voter that was given txns ("seeded") that are later than all the txns and epochs of a quorum of the others.
   * Every quorum has every committed txn, so that quorum has lost data, or the txns are foreign or uncommitted.
   */
  get seededVoterAhead(): number | undefined {
    const { view } = this;
    const { openChoice } = this.member.data;
    if (this.hasLeader) return undefined;
    // No restart decides: neither this server's, nor that of a voter that is no longer connected.
    const stored = openChoice?.kind === "seeded" && view.isVoter(openChoice.id) ? openChoice.id : undefined;
    if (stored !== undefined && !idsOf(this.peers).includes(stored)) return stored;
    const ensemble: Server[] = [...this.peers.filter((peer) => !this.isForeign(peer)), this.self];
    const voters = ensemble.filter((server) => server.kind !== "apache").filter(({ id }) => view.isVoter(id));
    const adopted = voters.filter(({ hasAdopted }) => hasAdopted);
    // A stored wait shows that a quorum was heard before.
    if (stored === undefined && !view.containsQuorum(idsOf(adopted))) return undefined;
    const latest = Math.max(...adopted.map(({ zxidBound }) => zxidBound));
    const replaced = voters.filter((voter) => this.hasLostVolume(voter));
    return replaced.find(({ copy }) => !copy.isGivenUp && copy.zxid > latest)?.id;
  }

  /** A voter that has had data and reports no epoch has lost its data, although it may not know yet. */
  hasLostVolume(server: Server): boolean {
    return server.kind !== "apache" && !server.hasAdopted && this.member.data.joined.includes(server.id);
  }

  // The leader

  get hasLeader(): boolean {
    return this.presentVoters.some(({ role }) => role !== "looking");
  }

  /** The server that some voter follows. */
  get followed(): number | undefined {
    return this.presentVoters.find(({ role }) => role === "following")?.vote.leader;
  }

  get leader(): Peer | undefined {
    return this.presentVoters.find(({ role }) => role === "leading");
  }

  /** A voter of any ensemble that leads, and whose epoch a quorum of the others has adopted. */
  get servingLeader(): Peer | undefined {
    const settled = this.#connectedVoters.filter(({ role }) => role !== "looking");
    return settled.find(({ id, role, vote, hasHadLeader }) => {
      const supporters = settled.filter((peer) => peer.vote.leader === id && peer.currentEpoch === vote.peerEpoch);
      return role === "leading" && hasHadLeader && this.view.containsQuorum(idsOf(supporters));
    });
  }

  /** This server has accepted a later epoch than the leader's, and waits for the next election as Apache's server does. */
  get isLeaderOutdated(): boolean {
    const { leader } = this;
    if (leader === undefined || leader.vote.peerEpoch >= this.member.data.acceptedEpoch) return false;
    if (leader.kind === "apache") return true;
    // Vivarium's leader steps down for a later epoch. Without an identity, this server's history could then replace its own.
    const quorum = this.divergedQuorum;
    return quorum !== undefined && quorum.identity === undefined;
  }

  /** A quorum that serves in an epoch that this server's history has under another leader, or has skipped. */
  get divergedQuorum(): ServingQuorum | undefined {
    const { bugs, data } = this.member;
    const quorum = this.needsRepair || !this.isElecting ? undefined : this.#servingQuorum;
    if (quorum === undefined || bugs.otherHistoryMixed || bugs.otherHistoryDeleted) return undefined;
    return lacksSpan(data.spans, data.currentEpoch, quorum.epoch, quorum.spanId) ? quorum : undefined;
  }

  get #servingQuorum(): ServingQuorum | undefined {
    const voters = this.#connectedVoters.filter((voter) => voter.kind === "vivarium");
    for (const { servedSpanId: spanId, currentEpoch: epoch } of voters) {
      const serving = voters.filter(({ servedSpanId }) => servedSpanId === spanId);
      if (spanId === undefined || !this.view.containsQuorum(idsOf(serving))) continue;
      const identity = serving.map(({ copy }) => copy.ensemble).find(({ id }) => id > 0);
      return { epoch, spanId, identity };
    }
    return undefined;
  }

  // The copies of the data

  get voterCopies(): readonly Copy[] {
    return this.#copies.ofVoters;
  }
  get observerCopies(): readonly Copy[] {
    return this.#copies.ofObservers;
  }
  get foreignCopies(): readonly IdentifiedCopy[] {
    return this.#copies.foreign;
  }

  /** Beside a member that serves, only the members that refuse its leader wait. The rest follow, and do not report that. */
  get contestedCopies(): readonly IdentifiedCopy[] {
    if (!this.isServing) return this.foreignCopies;
    const { beganEmpty } = this.member.data.origin;
    return this.foreignCopies.filter(({ ensemble }) => ensemble.hasData && (beganEmpty || ensemble.isFork === true));
  }

  get disconnectedCopies(): Copy[] {
    return this.heard.filter(({ isConnected }) => !isConnected).map(({ peer }) => this.#copyOf(peer));
  }

  get #copies(): SortedCopies {
    if (this.#sortedCopies !== undefined) return this.#sortedCopies;
    const { view, self } = this;
    const all = [...this.connectedPeers.map((peer) => this.#copyOf(peer)), self.copy];
    const ofEnsemble = all.filter((copy) => !areForeign(self.copy, copy));
    return (this.#sortedCopies = {
      ofVoters: ofEnsemble.filter(({ id }) => view.isVoter(id)),
      ofObservers: ofEnsemble.filter(({ id }) => !view.isVoter(id)),
      foreign: all.filter(isIdentified).filter((copy) => areForeign(self.copy, copy)),
    });
  }

  #copyOf(peer: Peer): Copy {
    return this.hasLostVolume(peer) ? copyAfterLostVolume(peer) : peer.copy;
  }
}
