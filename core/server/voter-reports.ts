/**
 * The other voters' latest election messages, kept while this member has no leader. A Vivarium server appends a
 * `report` to each, whose `Standing` describes its data. They show who has the best copy of the data after a loss.
 */
import type { Zxid } from "../base/zxid.ts";
import { epochOf, ZXID_ZERO } from "../base/zxid.ts";
import type { Notification, Standing } from "../protocol/election-messages.ts";
import { PeerState } from "../protocol/election-messages.ts";
import type { QuorumView } from "../quorum/view.ts";

/** A voter's copy of the data. Copies are ranked by epoch and zxid, as votes are. */
export interface Copy {
  readonly id: number;
  /** The voter has every txn that it acknowledged. Otherwise `zxid` is the last one that it can still read. */
  readonly isIntact: boolean;
  /** Its history has diverged from the ensemble's. */
  readonly isOther?: boolean;
  readonly epoch: number;
  readonly zxid: Zxid;
}

export function copyOf(id: number, currentEpoch: number, { lastZxid, lacksHistory, isOther }: Standing): Copy {
  const epoch = Math.max(epochOf(lastZxid), lacksHistory ? 0 : currentEpoch);
  return { id, isIntact: !lacksHistory, isOther, epoch, zxid: lastZxid };
}

export class VoterReports {
  readonly #view: QuorumView;
  readonly #isConnected: (id: number) => boolean;
  readonly #heard = new Map<number, Notification>();

  constructor(view: QuorumView, isConnected: (id: number) => boolean) {
    this.#view = view;
    this.#isConnected = isConnected;
  }

  onHeard(from: number, n: Notification): void {
    if (this.#view.isVoter(from)) this.#heard.set(from, n);
  }

  /** Called when this server begins to serve, which makes the messages out of date. */
  clear(): void {
    this.#heard.clear();
  }

  get present(): [id: number, n: Notification][] {
    return [...this.#heard].filter(([id]) => this.#view.isVoter(id) && this.#isConnected(id));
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

  /** A voter that has had data (`hasJoined`) and reports no epoch has lost its data, although it may not know yet. */
  copies(hasJoined: (id: number) => boolean): Copy[] {
    return this.present.map(([id, { report, leader, zxid, peerEpoch }]) => {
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
  get served(): { readonly epoch: number; readonly spanId: number } | undefined {
    const { present } = this;
    for (const [, { report }] of present) {
      const spanId = report?.standing?.servedSpanId ?? 0;
      const ids = present.filter(([, n]) => n.report?.standing?.servedSpanId === spanId).map(([id]) => id);
      if (spanId > 0 && this.#view.containsQuorum(ids)) return { epoch: report!.currentEpoch, spanId };
    }
    return undefined;
  }
}
