/**
 * Explains why a member waits and which command helps, for the log, `vivarium status` and the web page. Any member may
 * have the only copy of the data, so no command here chooses between two histories, or gives up data that may be absent.
 */
import { shellQuote } from "../base/printable.ts";
import { formatZxid } from "../base/zxid.ts";
import type { Notification } from "../protocol/election-messages.ts";
import { QuorumConfig } from "../quorum/config.ts";
import type { QuorumView } from "../quorum/view.ts";
import { formatJavaDate } from "../session/dump.ts";
import { formatCopy } from "./loss-request.ts";
import type { Copy } from "./voter-reports.ts";
import { bestCopy, bestOf, canLead, nameOfCopy } from "./voter-reports.ts";

export interface Waiting {
  /**
   * - `quorum`: too few voters are reachable;
   * - `config`: enough are for the active configuration, but not for a proposed one;
   * - `data`: too few of them have their data;
   * - `repair`: there is a leader, which this member may not follow yet;
   * - `ensemble`: some members have the data of another ensemble, or a fork of this one's. This member may serve meanwhile.
   */
  readonly kind: "quorum" | "config" | "data" | "repair" | "ensemble";
  readonly reason: string;
  readonly command: string;
}

/** The data on this member, and on each that it can reach. */
export interface Copies {
  /** Of this member's ensemble, with its own copy in one of the two. */
  readonly voters: readonly Copy[];
  readonly observers: readonly Copy[];
  /** Of another ensemble. */
  readonly apart: readonly Copy[];
}

export interface WaitFacts extends Copies {
  readonly view: QuorumView;
  readonly hasLeader: boolean;
  readonly leader: Notification | undefined;
  readonly followed: number | undefined;
  /** The leader's epoch is over for this server, and that leader will not step down for it. */
  readonly isAhead: boolean;
  /** A voter that was given txns of an epoch that a quorum of the others has never accepted. */
  readonly seededAhead?: number | undefined;
  /** This server has lost its epoch files, and has yet to hear the other voters' acceptedEpoch. */
  readonly lacksPromises: boolean;
  readonly dataDir: string;
  readonly dataLogDir?: string;
}

/** Stands in a command that has to be run on another server. */
export const ANOTHER_DATA_DIR = "DATA_DIR_OF_A_VOTER";
/** The simulated operator reads the advice by these. */
export const GO_ON_FROM = "To go on from";
export const MAY_BE_AHEAD = "which may have later writes";
const START = "vivarium serve zoo.cfg";
const SEED = 'follow "Seed an ensemble" in docs/procedures.md with its files';
const OF_A_LATER_EPOCH = "of an epoch that the other voters have never had";
const COMPARE =
  'This server may have the only copy of data that the others have lost: compare them first, with "vivarium data verify". ' +
  "Only if the leader's data is the right one";

/** Undefined if nothing known prevents an election. */
export function describeWait(facts: WaitFacts): Waiting | undefined {
  const { view, apart } = facts;
  if (apart.some(({ id }) => view.isVoter(id))) return describeEnsembles(facts);
  return describeElection(facts) ?? (apart.length > 0 ? describeEnsembles(facts) : undefined);
}

export function describeEnsembles(
  facts: Copies & Pick<WaitFacts, "view" | "dataDir" | "dataLogDir"> & { readonly isServing?: boolean },
): Waiting {
  const { view, voters, observers, apart } = facts;
  const own = [...voters, ...observers].find(({ id }) => id === view.myId)!;
  const sideOf = ({ ensemble }: Copy): Copy => {
    const copies = [...voters, ...observers, ...apart].filter((copy) => copy.ensemble?.id === ensemble!.id);
    return bestCopy(view, copies) ?? bestOf(copies)!;
  };
  const [older, newer] = [sideOf(own), sideOf(bestOf(apart)!)].sort(
    (a, b) =>
      Number(isWorthServing(b)) - Number(isWorthServing(a)) ||
      a.ensemble!.since - b.ensemble!.since ||
      Number(isFork(b)) - Number(isFork(a)),
  ) as [Copy, Copy];
  const sides = [older, newer].filter((copy) => isWorthServing(copy) || !copy.ensemble!.hasData);
  const reason = [
    `${isFork(older) || isFork(newer) ? "data that has diverged from this server's" : "another ensemble's data"} is on ${servers(apart.map(({ id }) => id))}`,
    describeCopy(older, newer),
    describeCopy(newer, older),
    // A member that serves does not keep track of the others.
    ...(facts.isServing === true
      ? ["Start all members before you choose"]
      : describeAbsent(absentMembers(view, facts))),
    ...describeChoice(facts, sides),
  ].join(". ");
  return { kind: "ensemble", reason, command: dataCommand(facts, "verify") };
}

function describeChoice(facts: Pick<WaitFacts, "view" | "dataDir" | "dataLogDir">, sides: readonly Copy[]): string[] {
  const accept = (copy: Copy): string =>
    `run "${dataCommand(facts, "accept-loss", `--copy ${formatCopy(nameOfCopy(copy))}`)}"`;
  return [
    "Either side may have the only copy of data that the other has lost: compare them first",
    ...sides.map(
      (copy) => `${GO_ON_FROM} the data of server ${copy.id}, ${canLead(facts.view, copy) ? accept(copy) : SEED}`,
    ),
    "The other side then sets its files aside. With --dry-run, a command only shows the writes that a member gives up",
  ];
}

function describeSeeded(facts: WaitFacts, seeded: Copy): Waiting {
  const other = bestOf(facts.voters.filter((copy) => copy !== seeded))!;
  const reason = [
    `server ${seeded.id} was given data up to ${formatZxid(seeded.zxid)}, ${OF_A_LATER_EPOCH}`,
    `Server ${other.id} has data up to ${formatZxid(other.zxid)}`,
    ...describeAbsent(absentMembers(facts.view, facts)),
    ...describeChoice(facts, [seeded, other]),
  ].join(". ");
  return { kind: "data", reason, command: dataCommand(facts, "verify") };
}

function describeAbsent(absent: readonly number[]): string[] {
  if (absent.length === 0) return [];
  return [
    `There is no answer from ${servers(absent)}, ${MAY_BE_AHEAD}: start it first if you can, and if it still has its data`,
  ];
}

const isFork = ({ ensemble }: Copy): boolean => ensemble!.isFork === true;

function isWorthServing({ ensemble, zxid }: Copy): boolean {
  return ensemble!.hasData && zxid > 0;
}

function describeCopy(copy: Copy, other: Copy): string {
  const { hasData, since } = copy.ensemble!;
  // Most ensembles once began empty. To say so of a fork, or of its other side, would suggest that it has lost its data.
  const beganEmpty = copy.ensemble!.beganEmpty && !isFork(copy) && !(isFork(other) && since === other.ensemble!.since);
  const data = isWorthServing(copy)
    ? `${copy.isIntact ? "data" : "damaged data, readable"} up to ${formatZxid(copy.zxid)}`
    : hasData
      ? "unreadable data"
      : "no data";
  return `Server ${copy.id} has ${data}${beganEmpty ? `, in an ensemble that began empty on ${formatJavaDate(since)}` : ""}`;
}

function describeElection(facts: WaitFacts): Waiting | undefined {
  const { view, voters, hasLeader, lacksPromises } = facts;
  const present = voters.map(({ id }) => id);
  const absent = view.voters().filter((id) => !present.includes(id));
  const unreachable = `no answer from ${servers(absent)}`;
  const refusal = whyRefused(facts);
  if (refusal !== undefined) return { kind: "repair", reason: refusal, command: START };
  if (hasLeader) {
    if (!lacksPromises || absent.length === 0) return undefined;
    const reason = `this server has lost its epochs, and has ${unreachable}. Run the command on each absent voter, or wait for twice initLimit`;
    return { kind: "repair", reason, command: START };
  }
  if (!view.current.containsQuorum(present)) {
    const reason = `${unreachable}. The remaining voters are not a quorum. Run the command on each absent voter that has its data. Then start those whose data is gone, one at a time and only until there is a quorum, each with empty directories and its own myid`;
    return { kind: "quorum", reason, command: START };
  }
  if (!view.containsQuorum(present)) {
    const reason =
      `${unreachable}, so the configuration proposed at ${formatZxid(view.lastSeen.version)} has no quorum. Start them if you can. ` +
      "Only if they are gone for good, the command drops that configuration, and any write that only they have";
    return accepting(facts, "config", reason);
  }
  return view.containsQuorum(voters.filter(({ isIntact }) => isIntact).map(({ id }) => id))
    ? undefined
    : describeLoss(facts);
}

function describeLoss(facts: WaitFacts): Waiting {
  const { view, voters, observers } = facts;
  const seeded = voters.find(({ id }) => id === facts.seededAhead);
  if (seeded !== undefined) return describeSeeded(facts, seeded);
  const [others, lacking] = [true, false].map((isOther) =>
    voters.flatMap((copy) => (!copy.isIntact && (copy.isOther ?? false) === isOther ? [copy.id] : [])),
  ) as [number[], number[]];
  const causes = [
    ...(lacking.length === 0 ? [] : [`data is damaged, missing or replaced on ${servers(lacking)}`]),
    ...(others.length === 0 ? [] : [`the data of ${servers(others)} is intact, but differs from the last leader's`]),
  ];
  // Beside a seeded voter that no longer answers, intact voters abstain too.
  const lines =
    facts.seededAhead === undefined
      ? [causes.join("; "), "The remaining voters are not a quorum"]
      : [`server ${facts.seededAhead} was given data ${OF_A_LATER_EPOCH}`];
  const absent = absentMembers(view, facts);
  lines.push(...describeAbsent(absent));
  const best = bestCopy(view, voters);
  const observer = bestOf(observers);
  const isObserverAhead = observer !== undefined && observer.zxid > (best?.zxid ?? 0);
  if (isObserverAhead) {
    lines.push(`Server ${observer.id} has no vote, but has data up to ${formatZxid(observer.zxid)}`);
    lines.push(`To go on from that, ${SEED}`);
  }
  // The member for whose data the others were given up may be among the absent ones.
  if (best?.isOther === true && absent.length > 0) {
    lines.push(
      `Only if that data is gone, run "${voterCommand(facts, `--copy ${formatCopy(nameOfCopy(best))}`)}" on a voter`,
    );
    return { kind: "data", reason: lines.join(". "), command: START };
  }
  if (best !== undefined && best.zxid > 0) {
    lines.push(`The best copy is that of server ${best.id}, up to ${formatZxid(best.zxid)}`);
    return accepting(facts, "data", [...lines, "The command goes on from it, and gives up any later write"].join(". "));
  }
  const unreadable = [...voters, ...observers].flatMap(({ id, zxid, ensemble }) =>
    zxid === 0 && ensemble?.hasData === true ? [id] : [],
  );
  const hasFiles = unreadable.length > 0;
  lines.push(
    hasFiles
      ? `The data of ${servers(unreadable)} cannot be loaded, but its logs and kept files may hold writes: "vivarium data print" and "${dataCommand(facts, "kept")}" show them there. If you have a backup, ${SEED}`
      : "No voter that is present has any data",
  );
  if (absent.length === 0 && !isObserverAhead && !hasFiles)
    return accepting(facts, "data", [...lines, "The command starts an empty ensemble"].join(". "));
  lines.push(`Only if no member's data is wanted, run "${voterCommand(facts, "--empty")}" on a voter`);
  return {
    kind: "data",
    reason: lines.join(". "),
    command: hasFiles && absent.length === 0 ? dataCommand(facts, "kept") : START,
  };
}

/** It names the directories, because the server does not know the path of its zoo.cfg. */
function dataCommand(
  { dataDir, dataLogDir = dataDir }: Pick<WaitFacts, "dataDir" | "dataLogDir">,
  tool: "verify" | "kept" | "accept-loss",
  ...flags: string[]
): string {
  const logs = dataLogDir === dataDir ? [] : ["--log-dir", shellQuote(dataLogDir)];
  return ["vivarium data", tool, shellQuote(dataDir), ...flags, ...logs].join(" ");
}

/** `accept-loss` after a lost quorum, which only a voter takes. */
function voterCommand(facts: WaitFacts, flag: string): string {
  const { view } = facts;
  return dataCommand(view.current.isVoter(view.myId) ? facts : { dataDir: ANOTHER_DATA_DIR }, "accept-loss", flag);
}

/** A wait that the command ends, from the best copy. */
function accepting(facts: WaitFacts, kind: "config" | "data", reason: string): Waiting {
  const { view, voters } = facts;
  const best = bestCopy(view, voters);
  const flag = best === undefined || best.zxid === 0 ? "--empty" : `--copy ${formatCopy(nameOfCopy(best))}`;
  // An observer has no part in the decision, and some voters may not know a voter of the proposed configuration.
  if (view.current.isVoter(view.myId)) return { kind, reason, command: voterCommand(facts, flag) };
  return {
    kind,
    reason: `${reason}. Run the command on one of the voters of the active configuration (${servers(view.current.voters)})`,
    command: voterCommand(facts, flag),
  };
}

/** Observers talk to voters only, so an observer does not miss the others. */
export function absentMembers(view: QuorumView, { voters, observers, apart }: Copies): number[] {
  const heard = [...voters, ...observers, ...apart].map(({ id }) => id);
  return (view.isVoter(view.myId) ? view.members() : view.voters()).filter((id) => !heard.includes(id));
}

function whyRefused({ view, leader, followed, isAhead }: WaitFacts): string | undefined {
  if (followed !== undefined && !view.isVoter(followed))
    return `the leader is server ${followed}, which is no voter in this server's zoo.cfg. ${COMPARE}, stop this server, give it the leader's server.N lines, and start it with the command`;
  const config = leader?.config ? QuorumConfig.parse(leader.config) : undefined;
  if (config !== undefined && !("error" in config) && config.version < view.current.version) {
    return (
      "the leader refuses this server, whose configuration has a higher version than its own. If that lasts, the ensemble " +
      `was started anew, and this server may win its next election. ${COMPARE}, stop this server, put the leader's ` +
      "server.N lines in place of dynamicConfigFile, and start it with the command"
    );
  }
  if (leader === undefined || !isAhead) return undefined;
  return (
    `the leader's epoch ${leader.peerEpoch} is below one that this server has accepted. It joins at the next election, which its ` +
    `data may win. ${COMPARE}, stop this server, move version-2 out of its directories, and start it with the command`
  );
}

function servers(ids: readonly number[]): string {
  return `${ids.length === 1 ? "server" : "servers"} ${ids.toSorted((a, b) => a - b).join(", ")}`;
}
