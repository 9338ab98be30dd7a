/**
 * The reasons why a member does not serve, or another does not join it. The first row that applies is the reason.
 * wait-messages.ts words it for the log and `vivarium status`. The manual's table of waits is made from these rows.
 */
import type { Notification } from "../../protocol/election-messages.ts";
import { QuorumConfig } from "../../quorum/config.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { Copies, Copy } from "./copies.ts";
import { absentMembers, bestCopy, bestOf } from "./copies.ts";

export interface WaitFacts extends Copies {
  readonly view: QuorumView;
  readonly isServing: boolean;
  readonly hasLeader: boolean;
  readonly leader: Notification | undefined;
  readonly followed: number | undefined;
  /** The leader's epoch is over for this server, and that leader will not step down for it. */
  readonly isAhead: boolean;
  /** A voter that was given txns of an epoch that a quorum of the others has never accepted. */
  readonly seededAhead: number | undefined;
  /** This server has lost its epoch files, and has yet to hear the other voters' acceptedEpoch. */
  readonly lacksPromises: boolean;
}

/**
 * - `quorum`: too few voters are reachable;
 * - `config`: enough are for the active configuration, but not for a proposed one;
 * - `data`: too few of them have their data;
 * - `repair`: there is a leader, which this member may not follow yet;
 * - `ensemble`: some members have the data of another ensemble, or a fork of this one's. This member may serve meanwhile.
 */
export type WaitKind = "quorum" | "config" | "data" | "repair" | "ensemble";

export type WaitName =
  | "twoHistories"
  | "leaderUnknown"
  | "leaderConfigOlder"
  | "leaderEpochOlder"
  | "lostEpochs"
  | "noQuorum"
  | "pendingConfig"
  | "seededAhead"
  | "chosenAbsent"
  | "bestCopy"
  | "unreadable"
  | "noDataYet"
  | "noData"
  | "observerApart";

interface Wait {
  readonly kind: WaitKind;
  readonly applies: (facts: WaitFacts) => boolean;
}

export const WAITS: Readonly<Record<WaitName, Wait>> = {
  twoHistories: {
    kind: "ensemble",
    applies: ({ view, apart, isServing }) => apart.some(({ id }) => isServing || view.isVoter(id)),
  },
  leaderUnknown: {
    kind: "repair",
    applies: ({ view, followed }) => followed !== undefined && !view.isVoter(followed),
  },
  leaderConfigOlder: {
    kind: "repair",
    applies({ view, leader }) {
      const config = QuorumConfig.parse(leader?.config ?? "");
      return Boolean(leader?.config) && !("error" in config) && config.version < view.current.version;
    },
  },
  leaderEpochOlder: {
    kind: "repair",
    applies: ({ isAhead }) => isAhead,
  },
  lostEpochs: {
    kind: "repair",
    applies: (facts) => facts.hasLeader && facts.lacksPromises && absentVoters(facts).length > 0,
  },
  noQuorum: {
    kind: "quorum",
    applies: ({ view, hasLeader, voters }) => !hasLeader && !view.current.containsQuorum(idsOf(voters)),
  },
  pendingConfig: {
    kind: "config",
    applies: ({ view, hasLeader, voters }) => !hasLeader && !view.containsQuorum(idsOf(voters)),
  },
  seededAhead: {
    kind: "data",
    applies: (facts) => isQuorumLost(facts) && facts.voters.some(({ id }) => id === facts.seededAhead),
  },
  chosenAbsent: {
    kind: "data",
    applies: (facts) => isQuorumLost(facts) && bestVoter(facts)?.isOther === true && isAnyAbsent(facts),
  },
  bestCopy: {
    kind: "data",
    applies: (facts) => isQuorumLost(facts) && (bestVoter(facts)?.zxid ?? 0) > 0,
  },
  unreadable: {
    kind: "data",
    applies: (facts) => isQuorumLost(facts) && unreadableMembers(facts).length > 0,
  },
  noDataYet: {
    kind: "data",
    applies: (facts) => isQuorumLost(facts) && (isAnyAbsent(facts) || observerAhead(facts) !== undefined),
  },
  noData: {
    kind: "data",
    applies: isQuorumLost,
  },
  observerApart: {
    kind: "ensemble",
    applies: ({ apart }) => apart.length > 0,
  },
};

const NAMES = Object.keys(WAITS) as WaitName[];

/** Undefined if nothing known prevents an election. A member that serves waits only for a choice. */
export function waitOf(facts: WaitFacts): WaitName | undefined {
  return NAMES.find((name) => (!facts.isServing || WAITS[name].kind === "ensemble") && WAITS[name].applies(facts));
}

export function absentVoters({ view, voters }: WaitFacts): number[] {
  return view.voters().filter((id) => !idsOf(voters).includes(id));
}

export function bestVoter({ view, voters }: WaitFacts): Copy | undefined {
  return bestCopy(view, voters);
}

/** The observer with later txns than every voter. */
export function observerAhead(facts: WaitFacts): Copy | undefined {
  const observer = bestOf(facts.observers);
  return observer !== undefined && observer.zxid > (bestVoter(facts)?.zxid ?? 0) ? observer : undefined;
}

export function unreadableMembers({ voters, observers }: WaitFacts): number[] {
  return idsOf([...voters, ...observers].filter(({ zxid, ensemble }) => zxid === 0 && ensemble?.hasData === true));
}

function isQuorumLost({ view, hasLeader, voters }: WaitFacts): boolean {
  return !hasLeader && !view.containsQuorum(idsOf(voters.filter(({ isIntact }) => isIntact)));
}

function isAnyAbsent(facts: WaitFacts): boolean {
  return absentMembers(facts.view, facts).length > 0;
}

function idsOf(copies: readonly Copy[]): number[] {
  return copies.map(({ id }) => id);
}
