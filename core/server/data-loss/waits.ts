/**
 * The reasons why a member does not serve, or another does not join it. The first row that applies is the reason.
 * wait-messages.ts words it for the log and `vivarium status`. The manual's table of waits is made from these rows.
 */
import { linkTo } from "../../base/manual.ts";
import { QuorumConfig } from "../../quorum/config.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Copies, Copy } from "./copies.ts";
import { absentMembers, bestCopy, bestOf, idsOf } from "./copies.ts";
import { copiesAwaitingLogs } from "./missing-logs.ts";
import type { Peer } from "./peers.ts";

export interface WaitFacts extends Copies {
  readonly view: QuorumView;
  readonly isServing: boolean;
  readonly hasLeader: boolean;
  readonly leader: Peer | undefined;
  readonly followed: number | undefined;
  /** The leader's epoch is over for this server, and that leader will not step down for it. */
  readonly isLeaderOutdated: boolean;
  /** A voter that was given later txns than a quorum of the others has. */
  readonly seededVoterAhead: number | undefined;
  /** This server has lost its epoch files, and has yet to hear the other voters' acceptedEpoch. */
  readonly lacksPromises: boolean;
  readonly haveLogsAppeared: boolean;
  /** This server has found no data, and `db.autocreate=false` keeps it from beginning without any. */
  readonly lacksDatabase: boolean;
  readonly newMembers: readonly number[];
}

/**
 * - `quorum`: too few voters are reachable;
 * - `config`: enough are for the active configuration, but not for a proposed one;
 * - `data`: too few of them have their data;
 * - `repair`: there is a leader, which this member may not follow yet, or the member needs a restart;
 * - `ensemble`: some members have the data of another ensemble, or a fork of this one's. This member may serve meanwhile;
 * - `progress`, `failure`: this member is on its way to a role, or its roles fail. See role-waits.ts.
 */
export type WaitKind = "quorum" | "config" | "data" | "repair" | "ensemble" | "progress" | "failure";

export type WaitName =
  | "twoHistories"
  | "leaderUnknown"
  | "leaderConfigOlder"
  | "leaderEpochOlder"
  | "lostEpochs"
  | "logsAppeared"
  | "noQuorum"
  | "pendingConfig"
  | "seededAhead"
  | "chosenAbsent"
  | "logsMissing"
  | "bestCopy"
  | "unreadable"
  | "noDataYet"
  | "noData"
  | "observerApart";

export interface WaitRow {
  readonly kind: WaitKind;
  /** The row as the manual prints it. `says` is a part of the message. */
  readonly says: string;
  readonly cause: string;
  readonly wayOut: string;
}

interface Wait extends WaitRow {
  readonly applies: (facts: WaitFacts) => boolean;
}

export const WAITS: Readonly<Record<WaitName, Wait>> = {
  twoHistories: {
    kind: "ensemble",
    says: "is on server",
    cause:
      "A voter has another ensemble's data, or data that has diverged from the member's. The side with a quorum serves meanwhile.",
    wayOut: `[Choose a side](${linkTo("twoEnsembles")}).`,
    applies: ({ view, contestedCopies, isServing }) => contestedCopies.some(({ id }) => isServing || view.isVoter(id)),
  },
  leaderUnknown: {
    kind: "repair",
    says: "is no voter in this server's zoo.cfg",
    cause: "The leader is not among the member's voters.",
    wayOut: "Compare. Then stop the member, give it the leader's `server.N` lines, and start it.",
    applies: ({ view, followed }) => followed !== undefined && !view.isVoter(followed),
  },
  leaderConfigOlder: {
    kind: "repair",
    says: "has a higher version than its own",
    cause: "The member's list of members is newer than the leader's.",
    wayOut:
      "Compare. Then stop the member, put the leader's `server.N` lines in place of `dynamicConfigFile`, and start it.",
    applies({ view, leader }) {
      const config = QuorumConfig.parse(leader?.config ?? "");
      return Boolean(leader?.config) && !("error" in config) && config.version < view.current.version;
    },
  },
  leaderEpochOlder: {
    kind: "repair",
    says: "is below one that this server has accepted",
    cause:
      "The leader runs Apache, in an earlier epoch than the member's. The member's data may win the next election.",
    wayOut: `Compare. Then [empty](${linkTo("emptyMember")}) the member, and start it.`,
    applies: ({ isLeaderOutdated }) => isLeaderOutdated,
  },
  lostEpochs: {
    kind: "repair",
    says: "has lost its epochs",
    cause: "A leader exists, but the member is empty or was restored offline, and a voter is down.",
    wayOut: "Start that voter, or wait for twice `initLimit`.",
    applies: (facts) => facts.hasLeader && facts.lacksPromises && absentVoters(facts).length > 0,
  },
  logsAppeared: {
    kind: "repair",
    says: "logs have appeared in",
    cause: "The member started without its logs, and they were mounted or copied while it ran.",
    wayOut: "Once all of its logs are there, restart it.",
    applies: ({ hasLeader, haveLogsAppeared }) => haveLogsAppeared && !hasLeader,
  },
  noQuorum: {
    kind: "quorum",
    says: "Run the command on each absent voter that has its data",
    cause: "Too few voters are reachable.",
    wayOut: `Start those that are stopped. If their data is lost, [recover from the lost quorum](${linkTo("lostQuorum")}). If the reason names a voter that runs, see [members that refuse each other](${linkTo("refusals")}).`,
    applies: ({ view, hasLeader, voterCopies }) => !hasLeader && !view.current.containsQuorum(idsOf(voterCopies)),
  },
  pendingConfig: {
    kind: "config",
    says: "the configuration proposed at",
    cause: "A pending reconfig has no quorum.",
    wayOut:
      "Start the voters of the old and the new list. If they are gone for good, run the command that the member prints.",
    applies: ({ view, hasLeader, voterCopies }) => !hasLeader && !view.containsQuorum(idsOf(voterCopies)),
  },
  seededAhead: {
    kind: "data",
    says: "that the other voters have never had",
    cause: "One voter was restored offline with later writes than the others have. No member serves.",
    wayOut: `[Choose a side](${linkTo("twoEnsembles")}).`,
    applies: (facts) => isQuorumLost(facts) && facts.voterCopies.some(({ id }) => id === facts.seededVoterAhead),
  },
  chosenAbsent: {
    kind: "data",
    says: "Only if that data is gone",
    cause: "The only data on the running voters was given up for a side that is down.",
    wayOut: `Start the absent members. If their data is gone, [recover from the lost quorum](${linkTo("lostQuorum")}).`,
    applies: (facts) => isQuorumLost(facts) && bestVoter(facts)?.isGivenUp === true && isAnyAbsent(facts),
  },
  logsMissing: {
    kind: "data",
    says: "the transaction logs are missing on",
    cause: "A voter that may have the best copy finds none of its logs, as when their disk is not mounted.",
    wayOut: `[Bring the logs back](${linkTo("missingLogs")}).`,
    applies: (facts) => isQuorumLost(facts) && copiesAwaitingLogs(facts.view, facts.voterCopies).length > 0,
  },
  bestCopy: {
    kind: "data",
    says: "The best copy is that of",
    cause: "A quorum runs, but too few of its voters have their data.",
    wayOut: `Check the mounts, and start the voters that have their data. Otherwise [recover from the lost quorum](${linkTo("lostQuorum")}).`,
    applies: (facts) => isQuorumLost(facts) && (bestVoter(facts)?.zxid ?? 0) > 0,
  },
  unreadable: {
    kind: "data",
    says: "cannot be loaded",
    cause: "A quorum runs, but its only data cannot be loaded.",
    wayOut: `Check the mounts. If the data is lost, [restore offline](${linkTo("offlineRestore")}) from a backup. Without one, \`accept-loss --empty\` starts without data.`,
    applies: (facts) => isQuorumLost(facts) && unreadableMembers(facts).length > 0,
  },
  noDataYet: {
    kind: "data",
    says: "Only if no member's data is wanted",
    cause: "No running voter has data, but a member is down, or an observer has data.",
    wayOut: `Check the mounts, and start the absent members. If only an observer has data, [restore offline](${linkTo("offlineRestore")}) from its files. An ensemble that never had data can begin without the absent members by \`accept-loss --empty\`.`,
    applies: (facts) => isQuorumLost(facts) && (isAnyAbsent(facts) || observerAhead(facts) !== undefined),
  },
  noData: {
    kind: "data",
    says: "Every member runs, and none has any data",
    cause:
      "The volumes are not mounted, or are lost. With `db.autocreate=false`, a first start without `initialize` looks the same.",
    wayOut: `Check the mounts. If the data is lost, [restore offline](${linkTo("offlineRestore")}) from a backup. For a new ensemble, follow the member's message.`,
    applies: isQuorumLost,
  },
  observerApart: {
    kind: "ensemble",
    says: "is on server",
    cause: "Only an observer has another ensemble's data.",
    wayOut: `If you want the observer's data, [restore offline](${linkTo("offlineRestore")}) from its files. Otherwise [choose](${linkTo("twoEnsembles")}) the voters' side.`,
    applies: ({ contestedCopies }) => contestedCopies.length > 0,
  },
};

const NAMES = Object.keys(WAITS) as WaitName[];

/** Undefined if nothing known prevents an election. A member that serves waits only for a choice. */
export function waitOf(facts: WaitFacts): WaitName | undefined {
  return NAMES.find((name) => (!facts.isServing || WAITS[name].kind === "ensemble") && WAITS[name].applies(facts));
}

export function absentVoters({ view, voterCopies }: WaitFacts): number[] {
  return view.voters().filter((id) => !idsOf(voterCopies).includes(id));
}

export function bestVoter({ view, voterCopies }: WaitFacts): Copy | undefined {
  return bestCopy(view, voterCopies);
}

/** The observer with later txns than every voter. */
export function observerAhead(facts: WaitFacts): Copy | undefined {
  const observer = bestOf(facts.observerCopies);
  return observer !== undefined && observer.zxid > (bestVoter(facts)?.zxid ?? 0) ? observer : undefined;
}

export function unreadableMembers({ voterCopies, observerCopies }: WaitFacts): number[] {
  return idsOf(
    [...voterCopies, ...observerCopies].filter(({ zxid, ensemble }) => zxid === 0 && ensemble?.hasData === true),
  );
}

function isQuorumLost({ view, hasLeader, voterCopies }: WaitFacts): boolean {
  return !hasLeader && !view.containsQuorum(idsOf(voterCopies.filter(({ isIntact }) => isIntact)));
}

function isAnyAbsent(facts: WaitFacts): boolean {
  return absentMembers(facts.view, facts).length > 0;
}
