/**
 * Discovery: on which epoch a leader and a quorum agree, and whether that quorum lets it lead (Java:
 * Leader.getEpochToPropose, waitForEpochAck, StateSummary). leader.ts sends the packets; nothing here
 * knows of connections: what a server has said holds also after its connection is gone.
 *
 * While a reconfiguration is pending both configurations have a say: it may be in force elsewhere, and a leader that uses only that one
 * must not come to the same epoch. (Java asks for the one in force.) The leader itself must vote in one of them, and be
 * part of each quorum (ZOOKEEPER-1270).
 */
import type { Zxid } from "../../base/zxid.ts";
import type { Bugs } from "../../mutants.ts";
import type { LearnerInfo } from "../../protocol/quorum-packets.ts";
import { PROTOCOL_VERSION } from "../../protocol/quorum-packets.ts";
import type { QuorumConfig } from "../../quorum/config.ts";
import type { QuorumView } from "../../quorum/view.ts";
import { EPOCHS_AHEAD_MAX } from "../../storage/epochs.ts";

/**
 * Why a server that says this of itself cannot be a learner here; undefined when it can. `mine` is the last epoch that this
 * one has accepted: a number that is far beyond it is an error in a file, and would use up all epochs that there are.
 */
export function whyRefused(info: LearnerInfo, accepted: number, view: QuorumView, mine: number): string | undefined {
  // Unreleased versions are refused rather than guessed at.
  if (info.protocolVersion !== PROTOCOL_VERSION) return `it speaks version ${info.protocolVersion} of the protocol`;
  if (info.serverId === view.myId) return "it has the id of this server";
  if (info.configVersion > view.current.version) return "it knows a newer configuration";
  if (accepted < 0 || accepted > mine + EPOCHS_AHEAD_MAX) return `it says that it has accepted epoch ${accepted}`;
  return undefined;
}

/** Of two servers the one whose summary is larger must not follow the other. */
export interface StateSummary {
  readonly currentEpoch: number;
  readonly lastZxid: Zxid;
}

/** - `newer`: it knows of txns that may be committed and are not the leader's: it must not follow. */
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
  /** Promised as well, and have what the leader lacks. */
  readonly #ahead = new Set<number>();
  /** Have accepted the epoch, but not for this leader. */
  readonly #taken = new Set<number>();
  #promised = false;

  /** `configs` have a say, each with a quorum of its own; `summary` is the leader's. */
  constructor(configs: readonly QuorumConfig[], myId: number, summary: StateSummary, bugs: Bugs) {
    this.#bugs = bugs;
    this.#configs = configs;
    this.#myId = myId;
    this.#summary = summary;
  }

  /** The epoch, once a quorum has said what it accepted before. */
  get epoch(): number | undefined {
    return this.#fixed ? this.#epoch : undefined;
  }
  /** A quorum has promised to follow no earlier epoch, and has nothing that the leader lacks. */
  get isPromised(): boolean {
    return this.#promised;
  }

  /** The connected voters are a quorum, but some of them have promised this epoch to another leader: the next one is needed. */
  get isTaken(): boolean {
    return !this.#promised && this.#isQuorum(new Set([...this.#promisers, ...this.#taken]));
  }

  /** `id` has accepted epochs up to `accepted`. What comes after the epoch is fixed changes nothing. */
  propose(id: number, accepted: number): void {
    if (this.#fixed) return;
    const step = this.#bugs.epochReused && accepted > 0 ? 0 : 1;
    if (accepted >= this.#epoch) this.#epoch = accepted + step;
    if (this.#votes(id)) this.#proposers.add(id);
    this.#fixed = this.#isQuorum(this.#proposers);
  }

  /**
   * `id` has accepted the epoch; `currentEpoch` is -1 where it had done so before. Once there is a quorum no history is
   * compared any more: whatever a later one has, this quorum's history is the one to go on with.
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
   * Without the voters that promised and have nothing that the leader lacks there is no quorum anywhere: so whatever others have
   * beyond it was never committed, nor will be, and their promises are as good as any. Else one that is to get its vote by a
   * pending change, and has the last txn, could neither lead the servers that have not heard of the change nor be led.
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
