/**
 * Words each wait of waits.ts, with the command that helps, for the log, `vivarium status` and the web page. Any member
 * may have the only copy of the data, so no command here chooses between two histories, or gives up data that may be absent.
 * A server cannot tell lost data from a missing mount, so the first advice for a member without its data is to check that.
 */
import { cite } from "../../base/manual.ts";
import { shellQuote } from "../../base/printable.ts";
import { formatZxid } from "../../base/zxid.ts";
import { invariant } from "../../invariant.ts";
import { formatJavaDate } from "../../session/dump.ts";
import { formatCopy } from "../loss-request.ts";
import { compareStarts } from "../../storage/member/evidence.ts";
import type { Copy, IdentifiedCopy } from "./copies.ts";
import { absentMembers, bestCopy, bestOf, canLead, idsOf, isIdentified, nameOfCopy } from "./copies.ts";
import { copiesAwaitingLogs } from "./missing-logs.ts";
import type { WaitFacts, WaitKind, WaitName } from "./waits.ts";
import { absentVoters, bestVoter, observerAhead, unreadableMembers, WAITS } from "./waits.ts";

export interface Waiting {
  /** Its row in the manual's table of waits. */
  readonly name: string;
  readonly kind: WaitKind;
  readonly reason: string;
  readonly command: string;
}

export interface Directories {
  readonly dataDir: string;
  readonly dataLogDir?: string;
}

/** The sentences of a reason, and the command. */
type Advice = readonly [reason: readonly string[], command: string];

/** Stands in a command that has to be run on another server. */
export const ANOTHER_DATA_DIR = "DATA_DIR_OF_A_VOTER";
/** The simulated operator reads the advice by these. */
export const GO_ON_FROM = "To continue from";
export const MAY_BE_AHEAD = "which may have later writes";
const START = "vivarium serve zoo.cfg";
const SEED = `follow ${cite("offlineRestore")} with its files`;
const WITH_LATER_WRITES = "with writes that the other voters have never had";
const COMPARE =
  'This server may have the only copy of data that the others have lost: compare them first, with "vivarium data verify". ' +
  "Only if the leader's data is the right one";

export function describeWait(wait: WaitName, facts: WaitFacts, directories: Directories): Waiting {
  const [reason, command] = ADVICE[wait](facts, directories);
  return { name: wait, kind: WAITS[wait].kind, reason: reason.join(". "), command };
}

const ADVICE: Readonly<Record<WaitName, (facts: WaitFacts, directories: Directories) => Advice>> = {
  twoHistories: describeEnsembles,
  observerApart: describeEnsembles,
  leaderUnknown: ({ followed }) => [
    [
      `the leader is server ${followed}, which is no voter in this server's zoo.cfg`,
      `${COMPARE}, stop this server, give it the leader's server.N lines, and start it with the command`,
    ],
    START,
  ],
  leaderConfigOlder: () => [
    [
      "the leader refuses this server, whose configuration has a higher version than its own",
      "If that lasts, the ensemble was started anew, and this server may win its next election",
      `${COMPARE}, stop this server, put the leader's server.N lines in place of dynamicConfigFile, and start it with the command`,
    ],
    START,
  ],
  leaderEpochOlder: ({ leader }) => [
    [
      `the leader's epoch ${leader?.vote.peerEpoch} is below one that this server has accepted`,
      "It joins at the next election, which its data may win",
      `${COMPARE}, stop this server, move version-2 out of its directories, and start it with the command`,
    ],
    START,
  ],
  lostEpochs: (facts, directories) => [
    [
      `this server has lost its epochs, and has no answer from ${servers(absentVoters(facts))}`,
      ...describeMounts(facts, directories),
      "Run the command on each absent voter, or wait for twice initLimit",
    ],
    START,
  ],
  logsAppeared: (_facts, { dataDir, dataLogDir = dataDir }) => [
    [
      `logs have appeared in ${dataLogDir} since this server started without them`,
      "Once all of them are there, stop this server, and start it with the command",
    ],
    START,
  ],
  noQuorum: (facts, directories) => [
    [
      `no answer from ${servers(absentVoters(facts))}`,
      "The remaining voters are not a quorum",
      ...describeMounts(facts, directories),
      "Run the command on each absent voter that has its data",
      "Then start those whose data is gone, one at a time and only until there is a quorum, each with empty directories and its own myid",
    ],
    START,
  ],
  pendingConfig: (facts, directories) =>
    accepting(facts, directories, [
      `no answer from ${servers(absentVoters(facts))}, so the configuration proposed at ${formatZxid(facts.view.lastSeen.version)} has no quorum`,
      ...describeMounts(facts, directories),
      "Start the absent voters if you can",
      "Only if they are gone for good, the command drops that configuration, and any write that only they have",
    ]),
  seededAhead(facts, directories) {
    const seeded = facts.voterCopies.find(({ id }) => id === facts.seededVoterAhead)!;
    const other = bestOf(facts.voterCopies.filter((copy) => copy !== seeded))!;
    const reason = [
      `server ${seeded.id} was given data up to ${formatZxid(seeded.zxid)}, ${WITH_LATER_WRITES}`,
      `Server ${other.id} has data up to ${formatZxid(other.zxid)}`,
      ...describeAbsent(facts),
      ...describeChoice(facts, directories, [seeded, other]),
    ];
    return [reason, dataCommand(directories, "verify")];
  },
  chosenAbsent(facts, directories) {
    const command = voterCommand(facts, directories, copyFlag(bestVoter(facts)!));
    return [[...describeLoss(facts, directories), `Only if that data is gone, run "${command}" on a voter`], START];
  },
  logsMissing(facts, directories) {
    const ids = idsOf(copiesAwaitingLogs(facts.view, facts.voterCopies));
    const { dataDir, dataLogDir = dataDir } = directories;
    const reason = [
      `the transaction logs are missing on ${servers(ids)}`,
      ids.includes(facts.view.myId)
        ? `Check that ${dataLogDir} is mounted`
        : 'Check that their directory is mounted, which "vivarium status" names there',
      "If a server has run without its mount before, its logs may lie under the mount point",
      "To keep every write, first stop all such servers, then bring their logs back, and then start them",
      `Until then, ${describeLoss(facts, directories, ids).join(". ")}`,
    ];
    const best = bestVoter(facts);
    if (best === undefined || best.zxid === 0) return [[...reason, describeEmptyStart(facts, directories)], START];
    return [[...reason, describeLossOfLogs(facts, directories, best)], START];
  },
  bestCopy(facts, directories) {
    const best = bestVoter(facts)!;
    const reason = describeLoss(facts, directories);
    // After a crash, missing logs may go further than their marks.
    if (facts.voterCopies.some(({ missingLogs }) => missingLogs !== undefined))
      return [
        [...reason, `The best copy is that of server ${best.id}`, describeLossOfLogs(facts, directories, best)],
        START,
      ];
    return accepting(facts, directories, [
      ...reason,
      `The best copy is that of server ${best.id}, up to ${formatZxid(best.zxid)}`,
      "The command continues from it, and gives up any later write",
    ]);
  },
  unreadable(facts, directories) {
    const kept = dataCommand(directories, "kept");
    const reason = [
      ...describeLoss(facts, directories),
      `The data of ${servers(unreadableMembers(facts))} cannot be loaded, but its logs and kept files may hold writes: "vivarium data print" and "${kept}" show them there`,
      `If you have a backup, ${SEED}`,
      describeEmptyStart(facts, directories),
    ];
    return [reason, absentMembers(facts.view, facts).length === 0 ? kept : START];
  },
  noDataYet: (facts, directories) => describeNoData(facts, directories, "No voter that is present has any data"),
  noData: (facts, directories) =>
    describeNoData(facts, directories, `${WAITS.noData.says}. If the data is lost and you have a backup, ${SEED}`),
};

/** The command only starts a server. Each way to begin empty has its condition in the reason. */
function describeNoData(facts: WaitFacts, directories: Directories, finding: string): Advice {
  const reason = [...describeLoss(facts, directories), finding, ...describeFirstStart(facts)];
  return [[...reason, describeEmptyStart(facts, directories)], START];
}

/** Nothing if a member shows that the ensemble has had data. */
function describeFirstStart(facts: WaitFacts): string[] {
  const areAllNew = idsOf([...facts.voterCopies, ...facts.observerCopies]).every((id) => facts.newMembers.includes(id));
  if (!areAllNew) return [];
  if (facts.lacksDatabase)
    return [
      'Only if this ensemble never had data, create the empty file "initialize" in the dataDir of every voter, and then start or restart every voter',
    ];
  if (absentVoters(facts).length === 0) return [];
  return ["If this ensemble never had data, start every voter, or begin without the absent ones as follows"];
}

/** For the running members whose data may only lack a mount. The reason has other advice for the `explained` ones. */
function describeMounts(facts: WaitFacts, directories: Directories, explained: readonly number[] = []): string[] {
  const { view, voterCopies, observerCopies, newMembers } = facts;
  const lacksData = ({ id, isIntact, isGivenUp, isSeeded }: Copy): boolean =>
    newMembers.includes(id) || (!isIntact && !isGivenUp && !isSeeded);
  const own = observerCopies.filter(({ id }) => id === view.myId);
  const copies = [...voterCopies, ...own].filter((copy) => lacksData(copy) && !explained.includes(copy.id));
  if (copies.length === 0) return [];
  const { dataDir, dataLogDir = dataDir } = directories;
  const paths = [...new Set([dataDir, dataLogDir])].join(" and ");
  const here = idsOf(copies).includes(view.myId) ? `, here at ${paths}` : "";
  const withoutLogs = idsOf(copies.filter(({ missingLogs }) => missingLogs !== undefined));
  return [
    `First check that the volumes of ${servers(idsOf(copies))} are mounted${here}`,
    ...(withoutLogs.length === 0 ? [] : [`No transaction log is found on ${servers(withoutLogs)}`]),
    `If mounts are missing, stop all such servers before you start any of them again, and follow ${cite("unmountedDisk")}`,
  ];
}

function describeEnsembles(facts: WaitFacts, directories: Directories): Advice {
  const { view, voterCopies, observerCopies, contestedCopies } = facts;
  const all = [...voterCopies, ...observerCopies, ...contestedCopies].filter(isIdentified);
  const own = all.find(({ id }) => id === view.myId);
  const contested = bestOf(contestedCopies);
  invariant(own !== undefined && contested !== undefined, "a choice has two sides");
  const sideOf = (one: IdentifiedCopy): IdentifiedCopy => {
    const copies = all.filter(({ ensemble }) => ensemble.id === one.ensemble.id);
    return bestCopy(view, copies) ?? bestOf(copies) ?? one;
  };
  const [older, newer] = [sideOf(own), sideOf(contested)].sort(
    (a, b) =>
      Number(isWorthServing(b)) - Number(isWorthServing(a)) ||
      compareStarts(a.ensemble, b.ensemble) ||
      Number(isFork(b)) - Number(isFork(a)),
  ) as [IdentifiedCopy, IdentifiedCopy];
  const sides = [older, newer].filter((copy) => isWorthServing(copy) || !copy.ensemble.hasData);
  const reason = [
    `${isFork(older) || isFork(newer) ? "data that has diverged from this server's" : "another ensemble's data"} is on ${servers(idsOf(contestedCopies))}`,
    describeCopy(older, newer),
    describeCopy(newer, older),
    // A member that serves does not keep track of the others.
    ...(facts.isServing ? ["Start all members before you choose"] : describeAbsent(facts)),
    ...describeChoice(facts, directories, sides),
  ];
  return [reason, dataCommand(directories, "verify")];
}

function describeChoice({ view }: WaitFacts, directories: Directories, sides: readonly Copy[]): string[] {
  const accept = (copy: Copy): string => `run "${dataCommand(directories, "accept-loss", copyFlag(copy))}"`;
  return [
    "Either side may have the only copy of data that the other has lost: compare them first",
    ...sides.map((copy) => `${GO_ON_FROM} the data of server ${copy.id}, ${canLead(view, copy) ? accept(copy) : SEED}`),
    "The other side then sets its files aside. With --dry-run, a command only shows the writes that a member gives up",
  ];
}

function describeAbsent(facts: WaitFacts): string[] {
  const absent = absentMembers(facts.view, facts);
  if (absent.length === 0) return [];
  const when =
    copiesAwaitingLogs(facts.view, facts.voterCopies).length > 0
      ? "once the missing logs are back or known to be gone"
      : "first if you can";
  return [
    `There is no answer from ${servers(absent)}, ${MAY_BE_AHEAD}: start it ${when}, and if it still has its data`,
  ];
}

const isFork = ({ ensemble }: IdentifiedCopy): boolean => ensemble.isFork === true;

function isWorthServing({ ensemble, zxid }: IdentifiedCopy): boolean {
  return ensemble.hasData && zxid > 0;
}

function describeCopy(copy: IdentifiedCopy, other: IdentifiedCopy): string {
  const { hasData, since } = copy.ensemble;
  // Most ensembles once began empty. To say so of a fork, or of its other side, would suggest that it has lost its data.
  const beganEmpty =
    copy.ensemble.beganEmpty && !isFork(copy) && !(isFork(other) && compareStarts(copy.ensemble, other.ensemble) === 0);
  const data = isWorthServing(copy)
    ? `${copy.isIntact ? "data" : "damaged data, readable"} up to ${formatZxid(copy.zxid)}`
    : hasData
      ? "unreadable data"
      : "no data";
  return `Server ${copy.id} has ${data}${beganEmpty ? `, in an ensemble that began empty on ${formatJavaDate(since)}` : ""}`;
}

/** How the reason of every wait for lost data begins. */
function describeLoss(facts: WaitFacts, directories: Directories, explained: readonly number[] = []): string[] {
  const abstaining = facts.voterCopies.filter(({ isIntact }) => !isIntact);
  const givenUp = idsOf(abstaining.filter(({ isGivenUp }) => isGivenUp));
  const withoutData = idsOf(abstaining.filter(({ isGivenUp }) => !isGivenUp));
  const empty = withoutData.filter((id) => facts.newMembers.includes(id));
  const lacking = withoutData.filter((id) => !empty.includes(id));
  const causes = [
    ...(empty.length === 0 ? [] : [`the directories of ${servers(empty)} are empty, as at a first start`]),
    ...(lacking.length === 0 ? [] : [`data is damaged, missing or replaced on ${servers(lacking)}`]),
    ...(givenUp.length === 0 ? [] : [`the data of ${servers(givenUp)} is intact, but differs from the last leader's`]),
  ];
  // Beside a seeded voter that no longer answers, intact voters abstain too.
  const lines =
    facts.seededVoterAhead === undefined
      ? [causes.join("; "), "The remaining voters are not a quorum", ...describeMounts(facts, directories, explained)]
      : [`server ${facts.seededVoterAhead} was given data ${WITH_LATER_WRITES}`];
  lines.push(...describeAbsent(facts));
  const observer = observerAhead(facts);
  if (observer === undefined) return lines;
  return [
    ...lines,
    `Server ${observer.id} has no vote, but has data up to ${formatZxid(observer.zxid)}`,
    `To continue from that, ${SEED}`,
  ];
}

function describeLossOfLogs(facts: WaitFacts, directories: Directories, best: Copy): string {
  return (
    `Only if those logs are gone for good, run "${voterCommand(facts, directories, copyFlag(best))}" on a voter. ` +
    `That continues from the copy of server ${best.id}, up to ${formatZxid(best.zxid)}, and gives up any later write`
  );
}

function describeEmptyStart(facts: WaitFacts, directories: Directories): string {
  return `Only if no member's data is wanted, run "${voterCommand(facts, directories, "--empty")}" on a voter`;
}

/** It names the directories, because the server does not know the path of its zoo.cfg. */
function dataCommand(
  { dataDir, dataLogDir = dataDir }: Directories,
  tool: "verify" | "kept" | "accept-loss",
  ...flags: string[]
): string {
  const logs = dataLogDir === dataDir ? [] : ["--log-dir", shellQuote(dataLogDir)];
  return ["vivarium data", tool, shellQuote(dataDir), ...flags, ...logs].join(" ");
}

function copyFlag(copy: Copy): string {
  return `--copy ${formatCopy(nameOfCopy(copy))}`;
}

/** `accept-loss` after a lost quorum, which only a voter takes. */
function voterCommand({ view }: WaitFacts, directories: Directories, flag: string): string {
  return dataCommand(
    view.current.isVoter(view.myId) ? directories : { dataDir: ANOTHER_DATA_DIR },
    "accept-loss",
    flag,
  );
}

/** A wait that the command ends, from the best copy. */
function accepting(facts: WaitFacts, directories: Directories, reason: readonly string[]): Advice {
  const { current, myId } = facts.view;
  const best = bestVoter(facts);
  const command = voterCommand(facts, directories, best === undefined || best.zxid === 0 ? "--empty" : copyFlag(best));
  // An observer has no part in the decision, and some voters may not know a voter of the proposed configuration.
  const elsewhere = `Run the command on one of the voters of the active configuration (${servers(current.voters)})`;
  return [current.isVoter(myId) ? reason : [...reason, elsewhere], command];
}

function servers(ids: readonly number[]): string {
  return `${ids.length === 1 ? "server" : "servers"} ${ids.toSorted((a, b) => a - b).join(", ")}`;
}
