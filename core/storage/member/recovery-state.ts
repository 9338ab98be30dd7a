/** What a member knows of the origin of its history, and of its recovery from a loss. Only recovery-events.ts changes it. */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { Identity } from "./identity.ts";
import type { Spans } from "./lineage.ts";

export interface RecoveryState {
  readonly stored: StoredState;
  readonly memory: MemoryState;
}

/** A txn that a member has served. The id of its span tells it from another history's txn with the same zxid. */
export interface Commit {
  readonly zxid: Zxid;
  readonly spanId: number;
}

/** An ensemble's last accepted loss of data. */
export interface LossRecord {
  /** When the next leader was elected. */
  readonly time: Millis;
  /** The last txn that was kept. */
  readonly zxid: Zxid;
}

/** What a leader sends of its lineage. */
export interface SharedLineage {
  readonly spans: Spans;
  /** Undefined until a leader has drawn one, and under a leader without one. */
  readonly identity: Identity | undefined;
  readonly loss?: LossRecord | undefined;
}

/** The content of the file `lineage`. An event changes it at once, and `Lineage.write` makes that durable. */
export interface StoredState extends SharedLineage {
  readonly loss: LossRecord | undefined;
  /** This history is given up for another. This server does not vote until it has a leader's. */
  readonly isGivenUp: boolean;
  /** It ends when this server leads, follows, or gives its history up. */
  readonly openChoice: OpenChoice | undefined;
  /** Set if data of this epoch was copied in ("seeded") without epoch files, and no leader has been followed since. */
  readonly seededEpoch: number | undefined;
  /** This server has given up its txns after this one, and has neither led nor followed since. */
  readonly salvagedTo: Zxid | undefined;
  /** An automatic recovery has waited for this server's missing logs, and it has neither led nor followed since. */
  readonly areLogsAwaited: boolean;
  /** The spans go beyond currentEpoch, and continue those that this server had without a txn. Only evidence.ts reads it. */
  readonly continuesOwn: boolean;
}

/**
 * A wait for the operator's choice between two histories. It is stored, so that no restart makes the choice.
 * - `fork`: a leader lacks this history's spans `spanIds`, or its committed txns after `sharedUpTo`. `id` stands in for
 *   the id of its ensemble.
 * - `seeded`: the voter `id` was given later txns than a quorum has.
 */
export type OpenChoice =
  | {
      readonly kind: "fork";
      readonly id: number;
      readonly spanIds: readonly number[];
      readonly sharedUpTo?: Zxid | undefined;
    }
  | { readonly kind: "seeded"; readonly id: number };

/** What ends with the process. */
export interface MemoryState {
  /** Why the member needs a leader's snapshot before it may vote. */
  readonly damage: string | undefined;
  readonly step: Step;
  readonly hold: Hold | undefined;
  /** The vote for the server with the best copy, once a loss of data is accepted. */
  readonly proxyVote: ProxyVote | undefined;
  readonly command: LossCommand | undefined;
  /** It has dropped a pending reconfig at the operator's command, and has not served since. */
  readonly hasDroppedConfig: boolean;
  /** Another member has reported `recoverFromBestCopy`. */
  readonly hasUnattendedPeer: boolean;
  /** Logs have appeared since the start found none. Only another start reads them. */
  readonly haveLogsAppeared: boolean;
  /** The start loaded no txn. */
  readonly startedEmpty: boolean;
  /** This process has served with this history. */
  readonly hasServed: boolean;
  /** The loss that the last election accepts. It is recorded once this server leads or follows. */
  readonly electedLoss: LossRecord | undefined;
  /** Since when a leader of an earlier epoch has lacked txns of this history. */
  readonly doubted: { readonly epoch: number; readonly since: Millis } | undefined;
}

/**
 * - `unnoted`: a change is known in memory only;
 * - `writing`: its record, or acceptedEpoch, is being written;
 * - `asking`: the member waits for the other voters' epochs (server/data-loss/lost-promises.ts);
 * - `ready`: it may follow a leader;
 * - `finishing`: it has a leader's history, and removes the note of its repair.
 */
export type Step = "unnoted" | "writing" | "asking" | "ready" | "finishing";

/**
 * Why an empty voter does not vote:
 * - `members`: it has `emptyStartNeedsAllVoters` or `recoverFromBestCopy`, and has not heard from every member yet, or a
 *   voter with data has left;
 * - `observers`: only observers are known to have data.
 */
export type Hold = "members" | "observers";

export interface ProxyVote {
  readonly leader: number;
  readonly zxid: Zxid;
  readonly peerEpoch: number;
}

/** The copy that the operator has named to this member. If its server fails, an older copy is not used. */
export interface LossCommand {
  readonly copy: { readonly ensemble: number; readonly zxid: Zxid };
  readonly until: Millis;
}

export const NOTHING_STORED: StoredState = {
  spans: [],
  identity: undefined,
  loss: undefined,
  isGivenUp: false,
  openChoice: undefined,
  seededEpoch: undefined,
  salvagedTo: undefined,
  areLogsAwaited: false,
  continuesOwn: false,
};

export const INTACT: MemoryState = {
  damage: undefined,
  step: "ready",
  hold: undefined,
  proxyVote: undefined,
  command: undefined,
  hasDroppedConfig: false,
  hasUnattendedPeer: false,
  haveLogsAppeared: false,
  startedEmpty: false,
  hasServed: false,
  electedLoss: undefined,
  doubted: undefined,
};
