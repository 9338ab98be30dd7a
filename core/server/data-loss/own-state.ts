/** What a member knows of its own data. The table (table.ts) decides from it, and {@link stateAfter} changes it. */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { Vote } from "../../election/vote.ts";
import { invariant } from "../../invariant.ts";
import type { Bugs } from "../../mutants.ts";
import type { MissingLogs } from "../../protocol/election-messages.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Origin } from "../../storage/identity.ts";
import type { OpenChoice } from "../../storage/lineage-file.ts";
import type { Spans } from "../../storage/lineage.ts";
import type { CopyName } from "../loss-request.ts";

/**
 * - `unnoted`: a change is known in memory only;
 * - `writing`: its record, or acceptedEpoch, is being written;
 * - `asking`: the member waits for the other voters' epochs (lost-promises.ts);
 * - `ready`: it may follow a leader;
 * - `finishing`: it has a leader's history, and removes the note of its repair.
 */
export type Step = "unnoted" | "writing" | "asking" | "ready" | "finishing";

/**
 * Why an empty voter does not vote:
 * - `members`: it has `recoverFromBestCopy`, and has not heard from every member yet;
 * - `observers`: only observers are known to have data.
 */
export type Hold = "members" | "observers";

/** The part that is kept in memory. */
export interface OwnState {
  /** Why the member needs a leader's snapshot before it may vote. */
  readonly damage: string | undefined;
  readonly step: Step;
  readonly hold: Hold | undefined;
  /** The vote for the server with the best copy, once a loss of data is accepted. */
  readonly proxyVote: Omit<Vote, "round"> | undefined;
  /** The copy that the operator has named here. If its server fails, an older copy is not used. */
  readonly command: { readonly copy: CopyName; readonly until: Millis } | undefined;
  /** It has dropped a pending reconfig at the operator's command, and has not served since. */
  readonly hasDroppedConfig: boolean;
  /** Another member has reported `recoverFromBestCopy`. */
  readonly hasUnattendedPeer: boolean;
  /** Logs have appeared since the start found none. Only another start reads them. */
  readonly haveLogsAppeared: boolean;
  /** The start loaded no txn. */
  readonly startedEmpty: boolean;
}

/** The part that the member reads off its files and its tree. */
export interface OwnData {
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  /** It has a currentEpoch: a leader's, or one that it has derived from seeded data. */
  readonly hasEpoch: boolean;
  /** It has taken a leader's epoch. */
  readonly hasAdopted: boolean;
  /** False if the history is damaged, or is missing without `db.autocreate`. */
  readonly isLoaded: boolean;
  /** The last txn that can be read. */
  readonly lastZxid: Zxid;
  /** Its marks show that it had logs, and it has found none. */
  readonly missingLogs: MissingLogs | undefined;
  /** It has given up its txns after this one, and has had no leader since. */
  readonly salvagedTo: Zxid | undefined;
  readonly origin: Origin & { readonly hasData: boolean };
  readonly spans: Spans;
  readonly joined: readonly number[];
  /** The history is given up for another. */
  readonly isGivenUp: boolean;
  /** It counts only once it is durable, so that the operator is offered no choice that a restart could make. */
  readonly openChoice: OpenChoice | undefined;
  /** Its data was copied in without epoch files, and it has followed no leader since. */
  readonly isSeeded: boolean;
  /** This process has served with this history. */
  readonly hasServed: boolean;
}

export interface Member {
  readonly view: QuorumView;
  readonly recoverFromBestCopy: boolean;
  readonly dbAutocreate: boolean;
  readonly bugs: Bugs;
  /** `electing`: no role is using the disk. `between`: the member begins or ends a role. */
  readonly activity: "electing" | "serving" | "between";
  readonly data: OwnData;
  readonly state: OwnState;
}

export const INTACT: OwnState = {
  damage: undefined,
  step: "ready",
  hold: undefined,
  proxyVote: undefined,
  command: undefined,
  hasDroppedConfig: false,
  hasUnattendedPeer: false,
  haveLogsAppeared: false,
  startedEmpty: false,
};

/** Its files are intact, but it does not vote. The hold of an empty voter ends when it adopts an epoch. */
export function isHeld({ data, state }: Member): boolean {
  return data.hasAdopted ? data.openChoice?.kind === "seeded" : state.hold !== undefined;
}

export function isWriting({ step }: OwnState): boolean {
  return step === "unnoted" || step === "writing";
}

/** `state` has the damage that the start has found, if any. */
export function stateAtStart({ view, recoverFromBestCopy, data, state }: Member): OwnState {
  const startedEmpty = !data.isLoaded || data.lastZxid === 0;
  const awaitsMembers = recoverFromBestCopy && startedEmpty && !view.isAlone && view.isVoter(view.myId);
  const lacksPromises = state.damage !== undefined && !data.hasAdopted;
  return {
    ...state,
    startedEmpty,
    hold: awaitsMembers ? "members" : undefined,
    step: lacksPromises ? "asking" : "ready",
  };
}

/** Rejects the combinations that no member can be in. */
export function assertPossible({ view, bugs, activity, data, state }: Member): void {
  const { damage, step, hold, proxyVote } = state;
  const needsRepair = damage !== undefined;
  if (data.isGivenUp && !bugs.otherHistoryDeleted)
    invariant(needsRepair, "a member that has given its history up needs a repair");
  if (data.isGivenUp) invariant(data.openChoice === undefined, "a history that is given up awaits no choice");
  if (step === "asking" || step === "finishing") invariant(needsRepair, `only a member in need of a repair is ${step}`);
  if (step === "finishing") invariant(activity === "between", "a repair finishes between an election and service");
  if (hold !== undefined) invariant(state.startedEmpty, "only an empty voter waits for data");
  if (data.openChoice !== undefined) invariant(activity !== "serving", "a member that awaits a choice does not serve");
  if (proxyVote !== undefined) invariant(proxyVote.leader !== view.myId, "a proxy vote is for another server");
}

/** The one variable that holds a member's {@link OwnState}. */
export class OwnStateCell {
  value: OwnState = INTACT;

  update(change: Partial<OwnState>): void {
    this.value = { ...this.value, ...change };
  }
}
