/**
 * The other members' latest election messages, kept while this member has no leader. A Vivarium server appends a
 * `report` to each, whose `Standing` describes its data. They show who has the best copy of the data after a loss, and
 * which members have the data of another ensemble.
 */
import type { Zxid } from "../base/zxid.ts";
import { epochOf, ZXID_ZERO } from "../base/zxid.ts";
import type { EnsembleReport, MemberReport, Notification, Standing } from "../protocol/election-messages.ts";
import { PeerState } from "../protocol/election-messages.ts";
import type { QuorumView } from "../quorum/view.ts";
import type { Origin } from "../storage/identity.ts";
import { areDifferentEnsembles } from "../storage/identity.ts";
import type { CopyName } from "./loss-request.ts";
import { isEmptyCopy } from "./loss-request.ts";

/** A member's copy of the data. Copies are ranked by epoch and zxid, as votes are. */
export interface Copy {
  readonly id: number;
  /** The member has every txn that it acknowledged. Otherwise `zxid` is the last one that it can still read. */
  readonly isIntact: boolean;
  /** Its history has diverged from the ensemble's. */
  readonly isOther?: boolean;
  readonly ensemble?: EnsembleReport | undefined;
  readonly epoch: number;
  readonly zxid: Zxid;
}

export function copyOf(id: number, currentEpoch: number, standing: Standing): Copy {
  const { lastZxid, lacksHistory, isOther, ensemble } = standing;
  const epoch = Math.max(epochOf(lastZxid), lacksHistory ? 0 : currentEpoch);
  return { id, isIntact: !lacksHistory, isOther, ensemble, epoch, zxid: lastZxid };
}

export function nameOfCopy({ ensemble, zxid }: Copy): CopyName {
  return { ensemble: ensemble?.id ?? 0, zxid };
}

/** The copy with the highest epoch and zxid. An intact copy wins a tie against a damaged one. */
export function bestOf(copies: readonly Copy[]): Copy | undefined {
  return copies
    .toSorted((a, b) => a.epoch - b.epoch || a.zxid - b.zxid || Number(a.isIntact) - Number(b.isIntact) || a.id - b.id)
    .at(-1);
}

export function canLead(view: QuorumView, { id }: Copy): boolean {
  return view.isVoter(id) && view.weightOf(id) > 0;
}

/**
 * The best copy that can lead. With `name`, only one that has that data counts; any has the empty copy. A history that
 * was given up counts only if no other copy has data.
 */
export function bestCopy(view: QuorumView, copies: readonly Copy[], name?: CopyName): Copy | undefined {
  const fits = ({ ensemble, zxid }: CopyName): boolean =>
    name === undefined || isEmptyCopy(name) || (ensemble === name.ensemble && zxid >= name.zxid);
  const candidates = copies.filter((copy) => canLead(view, copy) && fits(nameOfCopy(copy)));
  return bestOf(candidates.filter(({ isOther, zxid }) => isOther !== true && zxid > 0)) ?? bestOf(candidates);
}

/** Whether the two are of different ensembles, one has data, and neither has given its history up. */
export function areApart(a: Pick<Copy, "ensemble" | "isOther">, b: Pick<Copy, "ensemble" | "isOther"> = {}): boolean {
  if (a.ensemble === undefined || b.ensemble === undefined || a.isOther === true || b.isOther === true) return false;
  return (a.ensemble.hasData || b.ensemble.hasData) && areDifferentEnsembles(a.ensemble, b.ensemble);
}

type Heard = [id: number, n: Notification];

export class VoterReports {
  readonly #view: QuorumView;
  readonly #isConnected: (id: number) => boolean;
  readonly #own: () => MemberReport;
  readonly #heard = new Map<number, Notification>();

  constructor(view: QuorumView, isConnected: (id: number) => boolean, own: () => MemberReport) {
    this.#view = view;
    this.#isConnected = isConnected;
    this.#own = own;
  }

  onHeard(from: number, n: Notification): void {
    if (this.#view.has(from)) this.#heard.set(from, n);
  }

  /** Called when this server begins to serve, which makes the messages of its own ensemble out of date. */
  clear(): void {
    for (const [id, n] of this.#heard) if (!this.isApart(n)) this.#heard.delete(id);
  }

  isApart({ report }: Notification): boolean {
    return report?.standing?.ensemble !== undefined && areApart(this.#own().standing!, report.standing);
  }

  /** Every member that is connected. */
  get members(): Heard[] {
    return [...this.#heard].filter(([id]) => this.#view.has(id) && this.#isConnected(id));
  }

  /** The connected voters, without those of another ensemble. */
  get present(): Heard[] {
    return this.members.filter(([id, n]) => this.#view.isVoter(id) && !this.isApart(n));
  }

  /** The members that had txns when they were last heard. */
  get holders(): number[] {
    return [...this.#heard].flatMap(([id, n]) => ((n.report?.standing?.lastZxid ?? n.zxid) > 0 ? [id] : []));
  }

  /**
   * A past voter that was given txns ("seeded") of an epoch that a quorum of the others has never accepted. Every quorum
   * knows every epoch that has txns, so either that quorum has lost data, or the txns are another ensemble's.
   */
  seededAhead(hasJoined: (id: number) => boolean): number | undefined {
    // Also voters that are no longer connected: a restart of the seeded one must not decide.
    const others = [...this.#heard].flatMap(([id, n]) => (n.report && !this.isApart(n) ? [{ id, ...n.report }] : []));
    const voters = [...others, { id: this.#view.myId, ...this.#own() }].filter(({ id }) => this.#view.isVoter(id));
    const adopted = voters.filter(({ currentEpoch }) => currentEpoch > 0);
    if (this.hasLeader || !this.#view.containsQuorum(adopted.map(({ id }) => id))) return undefined;
    const accepted = Math.max(...adopted.map(({ acceptedEpoch }) => acceptedEpoch));
    return voters.find(
      ({ id, currentEpoch, standing }) =>
        currentEpoch === 0 && hasJoined(id) && standing?.isOther === false && epochOf(standing.lastZxid) > accepted,
    )?.id;
  }

  get hasLeader(): boolean {
    return this.present.some(([, { state }]) => state !== PeerState.looking);
  }

  /** The server that some voter follows. */
  get followed(): number | undefined {
    return this.present.find(([, { state }]) => state === PeerState.following)?.[1].leader;
  }

  /** The notification of a voter that leads. */
  get leader(): Notification | undefined {
    return this.present.find(([, { state }]) => state === PeerState.leading)?.[1];
  }

  /**
   * The copies of the connected members, or of those that are no longer connected. A voter that has had data
   * (`hasJoined`) and reports no epoch has lost its data, although it may not know yet.
   */
  copies(hasJoined: (id: number) => boolean, areConnected: boolean = true): Copy[] {
    const heard = areConnected ? this.members : [...this.#heard].filter(([id]) => !this.#isConnected(id));
    return heard.map(([id, { report, leader, zxid, peerEpoch }]) => {
      const isEmptied = report?.currentEpoch === 0 && hasJoined(id);
      const standing = report?.standing;
      if (standing !== undefined)
        return copyOf(id, report!.currentEpoch, { ...standing, lacksHistory: standing.lacksHistory || isEmptied });
      // Apache's servers and earlier releases send no report. Their vote shows their data only if it is for themselves.
      const isIntact = zxid >= 0 && !isEmptied;
      return isIntact && leader === id
        ? { id, isIntact, epoch: peerEpoch, zxid }
        : { id, isIntact, epoch: 0, zxid: ZXID_ZERO };
    });
  }

  /**
   * The epoch in which a quorum serves clients. `spanId` is a random id that the epoch's leader chose, which tells
   * apart two histories that used the same epoch number. Each serving voter reports it as `servedSpanId`.
   */
  get served(): { readonly epoch: number; readonly spanId: number; readonly identity: Origin | undefined } | undefined {
    const voters = this.members.filter(([id]) => this.#view.isVoter(id));
    for (const [, { report }] of voters) {
      const spanId = report?.standing?.servedSpanId ?? 0;
      const quorum = voters.filter(([, n]) => n.report?.standing?.servedSpanId === spanId);
      if (spanId === 0 || !this.#view.containsQuorum(quorum.map(([id]) => id))) continue;
      const identity = quorum.map(([, n]) => n.report!.standing!.ensemble).find((one) => (one?.id ?? 0) > 0);
      return { epoch: report!.currentEpoch, spanId, identity };
    }
    return undefined;
  }
}
