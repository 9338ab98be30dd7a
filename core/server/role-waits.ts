/**
 * Why a member does not serve although no wait of data-loss/waits.ts applies: it is on its way to a role, or its roles
 * fail. These rows only describe, and decide nothing. The first that applies is the reason, and the last always applies.
 */
import { cite, linkTo } from "../base/manual.ts";
import { EPOCH_MAX } from "../base/zxid.ts";
import type { ContactRefusal } from "../quorum/contacts.ts";
import type { StorageError } from "../storage/disk/disk-runner.ts";
import type { Role } from "../zab/role.ts";
import type { Phase } from "./peer/phase.ts";
import type { Waiting } from "./data-loss/wait-messages.ts";
import type { WaitRow } from "./data-loss/waits.ts";

export interface EndedRole {
  readonly kind: Role["kind"];
  readonly leader: number;
  readonly reason: string;
}

export interface RoleFacts {
  readonly phase: Phase["kind"];
  readonly isStopping: boolean;
  /** The roles in a row that ended before they served. */
  readonly failedRoles: number;
  readonly lastRole: EndedRole | undefined;
  readonly acceptedEpoch: number;
  /** Why the last write of an epoch failed. */
  readonly diskError: StorageError | undefined;
  /** The servers that have lately not admitted this one, or have shown it a newer list of members. */
  readonly denials: readonly ContactRefusal[];
}

export type RoleWaitName =
  | "loading"
  | "stopping"
  | "diskFull"
  | "diskError"
  | "noEpochLeft"
  | "missedReconfig"
  | "notListed"
  | "notConfirmed"
  | "roleFails"
  | "syncing"
  | "electing";

interface RoleWait extends WaitRow {
  readonly command: string;
  readonly advice?: string;
  readonly applies: (facts: RoleFacts) => boolean;
}

const STATUS = "vivarium status zoo.cfg";
const DOCTOR = "vivarium doctor zoo.cfg";
/** One failed role is ordinary when members start or stop during an election. */
const FAILURES_MIN = 2;

export const ROLE_WAITS: Readonly<Record<RoleWaitName, RoleWait>> = {
  loading: {
    kind: "progress",
    says: "is loading its data",
    cause: "The member has just started.",
    wayOut: "Wait.",
    command: STATUS,
    applies: ({ phase }) => phase === "recovering",
  },
  stopping: {
    kind: "progress",
    says: "is stopping",
    cause: "The member was asked to stop, and finishes its writes.",
    wayOut: "Wait until it has exited.",
    command: STATUS,
    applies: ({ isStopping }) => isStopping,
  },
  diskFull: {
    kind: "failure",
    says: "has no room on its disk",
    cause: "The member was elected, but its disk is too full for the new epoch.",
    wayOut: `[Free some space](${linkTo("fullDisk")}). The member tries again by itself.`,
    advice: `Follow ${cite("fullDisk")}`,
    command: DOCTOR,
    applies: ({ diskError }) => diskError?.code === "full",
  },
  diskError: {
    kind: "failure",
    says: "cannot write to its disk",
    cause: "The member was elected, but another error prevents it from storing the new epoch.",
    wayOut: "Correct the error that the reason names, such as a permission or a read-only mount.",
    advice: "Check the volume of dataDir, and its permissions",
    command: DOCTOR,
    applies: ({ diskError }) => diskError !== undefined,
  },
  noEpochLeft: {
    kind: "failure",
    says: "has accepted the last epoch, so no new leader can serve",
    cause: "Each leader needs a new epoch, and the ensemble has used all 2^21 of them.",
    wayOut: `[Move the data to a new ensemble](${linkTo("epochs")}).`,
    advice: `Follow ${cite("epochs")}`,
    command: STATUS,
    applies: ({ acceptedEpoch, failedRoles }) => acceptedEpoch >= EPOCH_MAX && failedRoles > 0,
  },
  missedReconfig: {
    kind: "failure",
    says: "may have missed a reconfig",
    cause: "A server that this member does not list has a newer list of members, which has this member.",
    wayOut: `[Start a member that both list, or add the missing line](${linkTo("missedReconfig")}).`,
    advice: `This server believes only the members that it lists. If the other one belongs to this ensemble, follow ${cite("missedReconfig")}. Otherwise correct that one's list`,
    command: STATUS,
    applies: ({ denials }) => denials.some(({ kind }) => kind === "newerList"),
  },
  notListed: {
    kind: "failure",
    says: "is not listed by a member",
    cause:
      "A member has no line for this server. This server is new, was removed or belongs to another ensemble, or that member has missed a reconfig.",
    wayOut: `[Add it, or stop it](${linkTo("admission")}).`,
    advice: `If it is new, add it with "reconfig -add", or else to the members' files. If a reconfig has added it already, read the status of the member that lacks the line. Stop it only if it was removed, or belongs to another ensemble. See ${cite("admission")}`,
    command: STATUS,
    applies: ({ denials }) => denials.some(({ kind }) => kind === "unlisted"),
  },
  notConfirmed: {
    kind: "failure",
    says: "is not confirmed as a member",
    cause: "A member has called the election address in its line for this server, and has not reached this server.",
    wayOut: `[Correct the line, the name, the firewall or \`myid\`](${linkTo("admission")}).`,
    advice: `First check that this server belongs to that ensemble, and has the right myid. If its zoo.cfg names those members by mistake, stop it. Otherwise they must reach its election port at the address in their line: correct the line, its DNS record or the firewall. See ${cite("admission")}`,
    command: STATUS,
    applies: ({ denials }) => denials.length > 0,
  },
  roleFails: {
    kind: "failure",
    says: "fails to lead or follow after each election",
    cause: "Elections succeed, but at least two roles in a row have ended before the member served.",
    wayOut:
      "Read the other members' reasons. Check that the members reach each other's quorum ports, and that `initLimit` is long enough to transfer the tree.",
    advice:
      "Run the command on the other members too. Check that the quorum ports are reachable, and that initLimit is long enough to transfer the tree",
    command: STATUS,
    applies: ({ failedRoles }) => failedRoles >= FAILURES_MIN,
  },
  syncing: {
    kind: "progress",
    says: "is synchronizing after an election",
    cause: "A leader is elected, and brings its followers up to date.",
    wayOut: "Wait.",
    command: STATUS,
    applies: ({ phase }) => phase === "syncing",
  },
  electing: {
    kind: "progress",
    says: "is waiting for the result of an election",
    cause: "The member knows of nothing that prevents an election.",
    wayOut: "Wait. If it lasts, read the other members' reasons.",
    advice: "If that lasts, run the command on the other members",
    command: STATUS,
    applies: () => true,
  },
};

const NAMES = Object.keys(ROLE_WAITS) as RoleWaitName[];

/** `known` is the wait of data-loss/waits.ts, which comes first. It must not hide a disk that fails, or a refusal. */
export function whyNotServing(known: Waiting | undefined, facts: RoleFacts): Waiting {
  const { diskError, lastRole, denials } = facts;
  if (known !== undefined && diskError !== undefined)
    return { ...known, reason: `${known.reason}. Also, ${diskError.message}` };
  const name = NAMES.find((each) => ROLE_WAITS[each].applies(facts))!;
  const isDenied = name === "missedReconfig" || name === "notListed" || name === "notConfirmed";
  if (known !== undefined && !isDenied) return known;
  const { kind, says, advice, command } = ROLE_WAITS[name];
  const ofRole = isDenied ? describeDenials(denials) : lastRole && describeEnd(lastRole);
  const evidence = facts.isStopping ? undefined : (diskError?.message ?? ofRole);
  const reason = [`this server ${says}`, evidence, advice].filter(Boolean).join(". ");
  if (known === undefined) return { name, kind, reason, command };
  // The other wait may be a result of the refusal, and its command may give up data.
  const otherwise = `Correct that first, and accept no loss of data. The rest applies only afterwards, with the command "${known.command}": ${known.reason}`;
  return { name, kind, reason: `${reason}. ${otherwise}`, command };
}

function describeDenials(denials: readonly ContactRefusal[]): string {
  const byReason = Map.groupBy(denials, ({ reason }) => reason);
  return Array.from(byReason, ([reason, same]) => {
    const ids = same.map(({ server }) => server!).sort((a, b) => a - b);
    return `At server${ids.length > 1 ? "s" : ""} ${ids.join(", ")}, ${reason}`;
  }).join(". ");
}

function describeEnd({ kind, leader, reason }: EndedRole): string {
  return `Its last role, ${kind === "leading" ? kind : `${kind} server ${leader}`}, has ended: ${reason}`;
}
