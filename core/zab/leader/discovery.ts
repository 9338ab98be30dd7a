/**
 * Zab's discovery phase at the leader: choosing the new epoch, and counting the ACKEPOCHs ("promises") for it (Java:
 * Leader.getEpochToPropose, waitForEpochAck, StateSummary). leader.ts sends the packets. A server's answer still counts
 * after its connection closes.
 *
 * While a reconfiguration is pending, both configurations need a quorum: the new one may be active elsewhere, and a
 * leader that uses only that one must not choose the same epoch. (Java uses only the active one.) The leader itself
 * must vote in one of them, and be part of each quorum (ZOOKEEPER-1270).
 */
import type { Zxid } from "../../base/zxid.ts";
import type { Bugs } from "../../mutants.ts";
import type { LearnerInfo } from "../../protocol/quorum-packets.ts";
import { PROTOCOL_VERSION } from "../../protocol/quorum-packets.ts";
import type { QuorumConfig } from "../../quorum/config.ts";
import type { QuorumView } from "../../quorum/view.ts";
import { isReachable } from "../../storage/member/epochs.ts";

/**
 * Why the sender of `info` cannot be a learner here; undefined if it can. `mine` is this server's acceptedEpoch. An
 * epoch far beyond it comes from a corrupt file, and would use up the available epochs.
 */
export function whyRefused(info: LearnerInfo, accepted: number, view: QuorumView, mine: number): string | undefined {
  // Unreleased versions are refused rather than guessed at.
  if (info.protocolVersion !== PROTOCOL_VERSION) return `it speaks version ${info.protocolVersion} of the protocol`;
  if (info.serverId === view.myId) return "it has the id of this server";
  if (info.configVersion > view.current.version) return "it knows a newer configuration";
  if (accepted < 0 || !isReachable(accepted, mine)) return `it says that it has accepted epoch ${accepted}`;
  return undefined;
}

/** A server must not follow a leader whose summary is smaller than its own. */
export interface StateSummary {
  readonly currentEpoch: number;
  readonly lastZxid: Zxid;
}

/** `newer`: the learner has txns that may be committed and that the leader lacks, so it must not follow. */
export type PromiseOutcome = "counted" | "not-counted" | "newer";

export class Discovery {
  readonly #configs: readonly QuorumConfig[];
  readonly #myId: number;
  readonly #summary: StateSummary;
  readonly #bugs: Bugs;
  #epoch = 0;
  readonly #proposers = new Set<number>();
  #fixed = false;
  readonly #promisers = new Set<number>();
  /** Voters that have promised, and are ahead of the leader. */
  readonly #ahead = new Set<number>();
  /** Voters that had already accepted the epoch, possibly for another leader. */
  readonly #taken = new Set<number>();
  #promised = false;

  /** Each of `configs` needs a quorum. `summary` is the leader's. */
  constructor(configs: readonly QuorumConfig[], myId: number, summary: StateSummary, bugs: Bugs) {
    this.#bugs = bugs;
    this.#configs = configs;
    this.#myId = myId;
    this.#summary = summary;
  }

  /** The new epoch, once a quorum has reported its acceptedEpoch. */
  get epoch(): number | undefined {
    return this.#fixed ? this.#epoch : undefined;
  }
  /** A quorum has promised to follow no earlier epoch, and has nothing that the leader lacks. */
  get isPromised(): boolean {
    return this.#promised;
  }

  /** Whether the epoch is unusable: it has a quorum only with voters that may have promised it to another leader. */
  get isTaken(): boolean {
    return !this.#promised && this.#isQuorum(new Set([...this.#promisers, ...this.#taken]));
  }

  /** `id` has accepted epochs up to `accepted`. Ignored once the epoch is chosen. */
  propose(id: number, accepted: number): void {
    if (this.#fixed) return;
    const step = this.#bugs.epochReused && accepted > 0 ? 0 : 1;
    if (accepted >= this.#epoch) this.#epoch = accepted + step;
    if (this.#votes(id)) this.#proposers.add(id);
    this.#fixed = this.#isQuorum(this.#proposers);
  }

  /**
   * `id` has accepted the epoch; `currentEpoch` is -1 if it had done so before. Once there is a quorum, histories are
   * no longer compared: the leader's history is final.
   */
  promise(id: number, currentEpoch: number, lastZxid: Zxid): PromiseOutcome {
    if (currentEpoch === -1) this.#taken.add(id);
    if (this.#promised || currentEpoch === -1) return "not-counted";
    const mine = this.#summary;
    const isAhead =
      currentEpoch > mine.currentEpoch || (currentEpoch === mine.currentEpoch && lastZxid > mine.lastZxid);
    const isNewer = isAhead && !this.#bugs.voteIgnoresHistory;
    if (lastZxid < 0 || !this.#votes(id)) return isNewer ? "newer" : "not-counted";
    (isNewer ? this.#ahead : this.#promisers).add(id);
    this.#promised = this.#isQuorum(this.#promisers) || (this.#isComplete() && this.#isQuorum(this.#all()));
    return isNewer && !this.#promised ? "newer" : "counted";
  }

  /**
   * True if every quorum includes a voter that has promised and is not ahead of the leader. Then no txn beyond the
   * leader's history was or will be committed, so the promises of voters that are ahead count too. Otherwise a server
   * that has the last txn, and votes only in a pending configuration, could neither follow nor lead the servers that do
   * not know that configuration.
   */
  #isComplete(): boolean {
    return this.#configs.every(
      (config) => !config.containsQuorum(config.voters.filter((id) => !this.#promisers.has(id))),
    );
  }

  #all(): ReadonlySet<number> {
    return new Set([...this.#promisers, ...this.#ahead]);
  }

  #isQuorum(ids: ReadonlySet<number>): boolean {
    return ids.has(this.#myId) && this.#configs.every((config) => config.containsQuorum(ids));
  }

  #votes(id: number): boolean {
    return this.#configs.some((config) => config.isVoter(id));
  }
}
