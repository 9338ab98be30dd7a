/**
 * Which copy the ensemble goes on from after a loss: the one that an operator names, or `recoverFromBestCopy` finds.
 *
 * A command without a name means the best copy that is present. A member refuses it if it has heard of a better copy
 * during this wait, or if the members have two histories. It also refuses to start empty while a member is absent or an
 * observer has data.
 */
import { cite } from "../../base/manual.ts";
import type { Zxid } from "../../base/zxid.ts";
import { formatZxid } from "../../base/zxid.ts";
import { LOSS_EPOCH_JUMP, LOST_EPOCHS_MAX } from "../../storage/member/epochs.ts";
import type { CopyName } from "../loss-request.ts";
import { EMPTY_COPY, formatCopy, isEmptyCopy } from "../loss-request.ts";
import type { Copy } from "./copies.ts";
import { absentMembers, bestCopy, bestOf, holdsData, idsOf, isIdentified, nameOfCopy } from "./copies.ts";
import { copiesAwaitingLogs } from "./missing-logs.ts";
import type { Peer } from "./peers.ts";
import type { Situation } from "./situation.ts";
import type { WaitName } from "./waits.ts";
import { WAITS } from "./waits.ts";

/** Whether `vivarium data accept-loss` on this member can end its wait. */
export function takesRequests({ isVoter }: Situation, wait: WaitName | undefined): boolean {
  const kind = wait && WAITS[wait].kind;
  return kind === "ensemble" || (isVoter && (kind === "data" || kind === "config"));
}

/** The copy that a request accepts, or why it is refused. Without a name, there must be only one that it can mean. */
export function answerRequest(
  s: Situation,
  wait: WaitName | undefined,
  named: CopyName | undefined,
): CopyName | string {
  if (wait === "logsAppeared") return "logs have appeared since this server started: restart it, so that it reads them";
  if (wait === undefined || !takesRequests(s, wait)) return "this server no longer waits for lost data";
  const all = [...s.voterCopies, ...s.contestedCopies];
  const best = copyNamed(s, wait, named);
  if (named !== undefined && isEmptyCopy(named) && best !== undefined && best.zxid > 0)
    return `server ${best.id} has data up to ${formatZxid(best.zxid)}, so the ensemble would not be empty`;
  const obstacle = best && hasTwoSides(wait) ? (apacheAhead(s, best) ?? apacheOfOtherSide(s, wait, best)) : undefined;
  if (named !== undefined && obstacle !== undefined)
    return `server ${obstacle} runs Apache, so it takes no part in a choice, and its data may replace the copy or mix with it. Instead, follow ${cite("emptyMember")} for every member whose data you give up`;
  if (named !== undefined) return best ? named : `no voter that is present has the copy ${formatCopy(named)}`;
  const withData = all.filter(({ zxid }) => zxid > 0);
  const sides = new Set(withData.map(({ id, isGivenUp }) => isGivenUp || id === s.seededVoterAhead));
  if (WAITS[wait].kind === "ensemble" || sides.size > 1)
    return "the members have two histories, so the command has to name one with --copy";
  const gone = bestOf(s.disconnectedCopies);
  if (gone !== undefined && gone.zxid > (best?.zxid ?? 0))
    return `server ${gone.id} had data up to ${formatZxid(gone.zxid)}, and no longer answers`;
  if (best !== undefined && best.zxid > 0) return nameOfCopy(best);
  const mayHaveData = absentMembers(s.view, s).length > 0 || [...all, ...s.observerCopies].some(holdsData);
  return mayHaveData
    ? "no voter that is present has data that it can load, and starting empty takes --empty"
    : EMPTY_COPY;
}

export function copyNamed(s: Situation, wait: WaitName | undefined, named: CopyName | undefined): Copy | undefined {
  const copies = [...s.voterCopies, ...s.contestedCopies];
  const all = named === undefined || isEmptyCopy(named) ? copies : mayBeMeant(copies, named.zxid);
  return (hasTwoSides(wait) && bestCopy(s.view, all.filter(isIdentified), named)) || bestCopy(s.view, all, named);
}

/**
 * Seeded data has no identity, and would pass for a later copy of other data that has none. Once its member votes for
 * another copy, it reports an epoch, and so no longer shows as seeded. It then reports that it has no data.
 */
function mayBeMeant(copies: readonly Copy[], zxid: Zxid): Copy[] {
  const mayBeSeeded = ({ isSeeded, ensemble }: Copy): boolean => isSeeded || (ensemble?.id === 0 && !ensemble.hasData);
  return copies.filter((copy) => !mayBeSeeded(copy) || copy.zxid === zxid);
}

function hasTwoSides(wait: WaitName | undefined): boolean {
  return wait === "twoHistories" || wait === "seededAhead";
}

/** A voter that takes no part in a choice, and whose vote would win an election against `copy`. */
function apacheAhead({ presentVoters }: Situation, copy: Copy): number | undefined {
  const wins = ({ vote }: Peer): boolean => (vote.peerEpoch - copy.epoch || vote.zxid - copy.zxid) > 0;
  return presentVoters.find((peer) => peer.kind === "apache" && !peer.abstains && wins(peer))?.id;
}

/**
 * A voter without a lineage that may have the data that is given up. A leader would take that data for a part of its
 * own, if it has the same zxid, and send only the later txns.
 */
function apacheOfOtherSide(s: Situation, wait: WaitName | undefined, copy: Copy): number | undefined {
  const serves = ({ role }: Peer): boolean => role !== "looking";
  const holder = s.connectedPeers.find(({ id }) => id === copy.id);
  const isServed = holder === undefined ? s.isServing : serves(holder);
  const hasCopy = (peer: Peer): boolean => (wait === "seededAhead" ? !copy.isSeeded : isServed && serves(peer));
  return s.presentVoters.find((peer) => peer.kind === "apache" && peer.hasHadLeader && !hasCopy(peer))?.id;
}

/** The best of `copies` that a command on some member accepts. */
export function commandedCopy(s: Situation, copies: readonly Copy[]): Copy | undefined {
  const accepted = s.commands.flatMap((name) => {
    const best = bestCopy(s.view, mayBeMeant(copies, name.zxid), name);
    return best !== undefined && best.zxid >= name.zxid ? [best] : [];
  });
  return bestOf(accepted);
}

/**
 * The copy that the operator has chosen in place of this member's: another ensemble's, or a seeded voter's. A command
 * that names no ensemble chooses only a copy without one.
 */
export function chosenRival(s: Situation): Copy | undefined {
  if (s.commands.length === 0) return undefined;
  const seeded = s.isElecting && s.hasAdopted && !s.member.data.isGivenUp ? s.seededVoterAhead : undefined;
  const rivals = [...s.foreignCopies, ...s.voterCopies.filter(({ id }) => id === seeded)];
  const chosen = commandedCopy(s, [...s.voterCopies.filter(isIdentified), ...rivals]);
  if (chosen === undefined || !rivals.includes(chosen)) return undefined;
  return s.commands.some(({ ensemble }) => ensemble === nameOfCopy(chosen).ensemble) ? chosen : undefined;
}

/** The copy from which a voter without its own data goes on. An operator's command comes before `recoverFromBestCopy`. */
export function acceptedCopy(s: Situation, wait: WaitName | undefined): Copy | undefined {
  if (wait !== undefined)
    return WAITS[wait].kind === "data" ? (commandedCopy(s, s.voterCopies) ?? unattendedCopy(s)) : undefined;
  // The others may need this member for a pending reconfig that it does not know. Only their command shows that.
  const mayBeNeeded = s.view.current.version > 0 && s.needsRepair && !s.self.copy.isGivenUp;
  return mayBeNeeded ? commandedCopy(s, s.voterCopies) : undefined;
}

/** The copy for `recoverFromBestCopy`. Only an operator chooses between two histories, or starts empty beside data. */
function unattendedCopy(s: Situation): Copy | undefined {
  const { view, servers, voterCopies } = s;
  if (!s.mayRecoverUnattended || copiesAwaitingLogs(view, voterCopies).length > 0) return undefined;
  if (servers.some(({ copy }) => copy.isGivenUp)) return undefined;
  if (s.seededVoterAhead !== undefined || mayElectWithNewVoters(s)) return undefined;
  const best = bestCopy(view, voterCopies);
  const mayBeEmpty =
    s.member.dbAutocreate &&
    s.hasHeardAll &&
    ![...voterCopies, ...s.observerCopies, ...s.contestedCopies].some(holdsData);
  return best?.zxid !== 0 || mayBeEmpty ? best : undefined;
}

/**
 * A new voter abstains until it has heard the others, and has lost nothing. Its report does not say why it abstains, so
 * an ensemble with data waits for it only as long as for an observer.
 */
function mayElectWithNewVoters({ view, voterCopies, presentVoters, member, isSettled }: Situation): boolean {
  if (isSettled && voterCopies.some(holdsData)) return false;
  // Under these conditions an empty voter abstains until it is repaired.
  if (!member.dbAutocreate || presentVoters.some((peer) => peer.kind === "apache" && peer.hasHadLeader)) return false;
  const { joined } = member.data;
  const isNew = (copy: Copy): boolean => {
    const peer = presentVoters.find(({ id }) => id === copy.id);
    if (peer === undefined || peer.kind === "apache") return false;
    if (peer.hasAdopted || joined.includes(copy.id) || holdsData(copy)) return false;
    // A damaged voter accepts the others' epochs as soon as it hears them.
    return !peer.hasPromised || joined.length === 0;
  };
  return view.containsQuorum(idsOf(voterCopies.filter((copy) => copy.isIntact || isNew(copy))));
}

/**
 * An absent member may have later epochs, and so may a disk that is not mounted. The next leader must neither reuse
 * their zxids nor be outvoted, so epochs are skipped. With all members present the jump is smaller, which leaves
 * enough epochs for a thousand automatic recoveries.
 */
export function epochAfterLoss({ view, member: { data }, presentVoters, voterCopies }: Situation): number {
  const accepted = Math.max(data.acceptedEpoch, ...presentVoters.map((peer) => peer.acceptedEpoch));
  const current = Math.max(data.currentEpoch, ...presentVoters.map((peer) => peer.currentEpoch));
  return Math.max(
    accepted,
    current + (voterCopies.length === view.members().length ? LOSS_EPOCH_JUMP : LOST_EPOCHS_MAX),
  );
}
