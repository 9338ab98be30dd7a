/**
 * Everything that a member decides from: its own state, and the latest election message of each other member. A
 * Vivarium server appends a `report` to each message, whose `Standing` describes its data and its operator's command.
 * A situation is immutable, and its getters are the facts that the rows of table.ts and waits.ts test.
 */
import { packZxid, ZXID_ZERO } from "../../base/zxid.ts";
import type { EnsembleReport, MemberReport, Notification, Standing } from "../../protocol/election-messages.ts";
import { PeerState } from "../../protocol/election-messages.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Origin } from "../../storage/identity.ts";
import { spanOf } from "../../storage/lineage.ts";
import type { Copies, Copy } from "./copies.ts";
import { areApart, copyOf } from "./copies.ts";
import { reportOf } from "./own-report.ts";
import type { Member } from "./own-state.ts";
import { assertPossible, hasAdopted } from "./own-state.ts";
import type { WaitFacts } from "./waits.ts";

export interface Heard {
  readonly id: number;
  readonly n: Notification;
  readonly isConnected: boolean;
}

/**
 * The epoch in which a quorum serves clients. `spanId` is a random id that the epoch's leader chose, which tells apart
 * two histories that used the same epoch number. Each serving voter reports it as `servedSpanId`.
 */
export interface Served {
  readonly epoch: number;
  readonly spanId: number;
  readonly identity: Origin | undefined;
}

export class Situation implements WaitFacts {
  readonly member: Member;
  readonly view: QuorumView;
  readonly report: MemberReport;
  /** Also from the members that are no longer connected. */
  readonly heard: readonly Heard[];
  readonly connected: readonly Heard[];
  /** Twice initLimit has passed since the start. */
  readonly isSettled: boolean;
  #copies: Copies | undefined;

  constructor(member: Member, heard: readonly Heard[], isSettled: boolean) {
    assertPossible(member);
    this.member = member;
    this.view = member.view;
    this.report = reportOf(member);
    this.heard = heard;
    this.connected = heard.filter(({ id, isConnected }) => isConnected && member.view.has(id));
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
    return hasAdopted(this.member.data);
  }
  get hasData(): boolean {
    return this.report.standing!.ensemble!.hasData;
  }
  get needsRepair(): boolean {
    return this.member.state.damage !== undefined;
  }
  get lacksPromises(): boolean {
    return this.member.state.step === "asking";
  }

  // The other members

  /** Whether the sender of the message has another ensemble's data than this member. */
  isApart({ report }: Notification): boolean {
    return areApart(this.report.standing!, report?.standing);
  }

  /** Beside a member that serves, only these of another ensemble wait. The others follow, and do not report that. */
  refusesThisLeader({ hasData, isFork }: EnsembleReport): boolean {
    return hasData && (this.member.data.origin.beganEmpty || isFork === true);
  }

  /** The connected voters, without those of another ensemble. */
  get present(): Heard[] {
    return this.connected.filter(({ id, n }) => this.view.isVoter(id) && !this.isApart(n));
  }

  /** An observer may have the only copy, so an empty start waits for it. The wait is bounded, since it has no vote. */
  get hasHeardAll(): boolean {
    const { view, connected } = this;
    const awaited = this.isSettled ? view.voters() : view.members();
    return awaited.every((id) => id === view.myId || connected.some((one) => one.id === id));
  }

  /** Some members had txns when they were last heard, and none of them is a voter. */
  get isDataOnObservers(): boolean {
    const holders = this.heard.filter(({ n }) => (n.report?.standing?.lastZxid ?? n.zxid) > 0);
    return holders.length > 0 && !holders.some(({ id }) => this.view.isVoter(id));
  }

  /** Of this member, and of those that are connected. */
  get standings(): Standing[] {
    return [this.report, ...this.connected.map(({ n }) => n.report)].flatMap((report) => report?.standing ?? []);
  }

  /**
   * A past voter that was given txns ("seeded") that are later than all the txns and epochs of a quorum of the others.
   * Every quorum has every committed txn, so that quorum has lost data, or the txns are foreign or uncommitted.
   */
  get seededAhead(): number | undefined {
    const { view } = this;
    const { openChoice } = this.member.data;
    if (this.hasLeader) return undefined;
    // No restart decides: neither this server's, nor that of a voter that is no longer connected.
    const stored = openChoice?.kind === "seeded" && view.isVoter(openChoice.id) ? openChoice.id : undefined;
    if (stored !== undefined && !this.heard.some(({ id }) => id === stored)) return stored;
    const others = this.heard.flatMap(({ id, n }) => (n.report && !this.isApart(n) ? [{ id, ...n.report }] : []));
    const voters = [...others, { id: view.myId, ...this.report }].filter(({ id }) => view.isVoter(id));
    const adopted = voters.filter(({ currentEpoch }) => currentEpoch > 0);
    // A stored wait shows that a quorum was heard before.
    if (stored === undefined && !view.containsQuorum(adopted.map(({ id }) => id))) return undefined;
    const latest = Math.max(...adopted.map(latestZxidOf));
    return voters.find(
      ({ id, currentEpoch, standing }) =>
        this.isEmptied(id, currentEpoch) && standing?.isOther === false && standing.lastZxid > latest,
    )?.id;
  }

  /** A voter that has had data and reports no epoch has lost its data, although it may not know yet. */
  isEmptied(id: number, currentEpoch: number | undefined): boolean {
    return currentEpoch === 0 && this.member.data.joined.includes(id);
  }

  // The leader

  get hasLeader(): boolean {
    return this.present.some(({ n }) => n.state !== PeerState.looking);
  }

  /** The server that some voter follows. */
  get followed(): number | undefined {
    return this.present.find(({ n }) => n.state === PeerState.following)?.n.leader;
  }

  /** The notification of a voter that leads. */
  get leader(): Notification | undefined {
    return this.present.find(({ n }) => n.state === PeerState.leading)?.n;
  }

  /** The notification of a voter of any ensemble that leads, and whose epoch a quorum of the others has adopted. */
  get servingLeader(): Notification | undefined {
    const voters = this.connected.filter(({ id, n }) => this.view.isVoter(id) && n.state !== PeerState.looking);
    return voters.find(({ id, n: { state, peerEpoch } }) => {
      const supporters = voters.filter(
        ({ n }) => n.leader === id && (n.report?.currentEpoch ?? n.peerEpoch) === peerEpoch,
      );
      return state === PeerState.leading && peerEpoch > 0 && this.view.containsQuorum(supporters.map((one) => one.id));
    })?.n;
  }

  /** The leader's epoch is over for this server, which waits for the next election as Apache's server does. */
  get isAhead(): boolean {
    const { leader } = this;
    if (leader === undefined || leader.peerEpoch >= this.member.data.acceptedEpoch) return false;
    // Vivarium's leader steps down for a later epoch. Without an identity, this server's history could then replace its own.
    return leader.report === undefined || (this.otherServed !== undefined && !this.otherServed.identity);
  }

  /** A quorum that serves in an epoch that this server's history has under another leader, or has skipped. */
  get otherServed(): Served | undefined {
    const { bugs, data } = this.member;
    const served = this.needsRepair || !this.isElecting ? undefined : this.#served;
    if (served === undefined || bugs.otherHistoryMixed || bugs.otherHistoryDeleted) return undefined;
    const own = spanOf(data.spans, packZxid(served.epoch, 0));
    return (own === undefined ? data.currentEpoch <= served.epoch : own.id === served.spanId) ? undefined : served;
  }

  get #served(): Served | undefined {
    const voters = this.connected.filter(({ id }) => this.view.isVoter(id));
    for (const { report } of voters.map(({ n }) => n)) {
      const spanId = report?.standing?.servedSpanId ?? 0;
      const quorum = voters.filter(({ n }) => n.report?.standing?.servedSpanId === spanId);
      if (spanId === 0 || !this.view.containsQuorum(quorum.map(({ id }) => id))) continue;
      const identity = quorum.map(({ n }) => n.report!.standing!.ensemble).find((one) => (one?.id ?? 0) > 0);
      return { epoch: report!.currentEpoch, spanId, identity };
    }
    return undefined;
  }

  // The copies of the data

  get voters(): readonly Copy[] {
    return this.#sorted.voters;
  }
  get observers(): readonly Copy[] {
    return this.#sorted.observers;
  }
  /** Of another ensemble. */
  get others(): readonly Copy[] {
    return this.#sorted.apart;
  }
  /** Those of them that are a reason to wait. */
  get apart(): readonly Copy[] {
    return this.others.filter(({ ensemble }) => !this.isServing || this.refusesThisLeader(ensemble!));
  }
  /** Of the members that are no longer connected. */
  get gone(): Copy[] {
    return this.heard.flatMap((one) => (one.isConnected ? [] : [this.#copyOf(one)]));
  }

  get #sorted(): Copies {
    if (this.#copies !== undefined) return this.#copies;
    const { view, report } = this;
    const own = copyOf(view.myId, report.currentEpoch, report.standing!);
    const all = [...this.connected.map((one) => this.#copyOf(one)), own];
    const together = all.filter((copy) => !areApart(own, copy));
    return (this.#copies = {
      voters: together.filter(({ id }) => view.isVoter(id)),
      observers: together.filter(({ id }) => !view.isVoter(id)),
      apart: all.filter((copy) => areApart(own, copy)),
    });
  }

  #copyOf({ id, n: { report, leader, zxid, peerEpoch } }: Heard): Copy {
    const isEmptied = this.isEmptied(id, report?.currentEpoch);
    const standing = report?.standing;
    if (standing !== undefined)
      return copyOf(id, report!.currentEpoch, { ...standing, lacksHistory: standing.lacksHistory || isEmptied });
    // Apache's servers and earlier releases send no report. Their vote shows their data only if it is for themselves.
    const isIntact = zxid >= 0 && !isEmptied;
    return isIntact && leader === id
      ? { id, isIntact, epoch: peerEpoch, zxid }
      : { id, isIntact, epoch: 0, zxid: ZXID_ZERO };
  }
}

/** The latest txn that a member may have. One that does not say how far its data goes may have all of its epoch. */
function latestZxidOf({ acceptedEpoch, standing }: MemberReport): number {
  if (standing === undefined) return packZxid(acceptedEpoch + 1, 0) - 1;
  return Math.max(packZxid(acceptedEpoch, 0), standing.lastZxid);
}
