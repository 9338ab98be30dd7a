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
import type { Notification } from "../../protocol/election-messages.ts";
import { PeerState } from "../../protocol/election-messages.ts";
import { LOSS_EPOCH_JUMP, LOST_EPOCHS_MAX } from "../../storage/epochs.ts";
import type { CopyName } from "../loss-request.ts";
import { EMPTY_COPY, formatCopy, isEmptyCopy } from "../loss-request.ts";
import type { Copy } from "./copies.ts";
import { absentMembers, bestCopy, bestOf, holdsData, nameOfCopy } from "./copies.ts";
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
  if (!takesRequests(s, wait)) return "this server no longer waits for lost data";
  const all = [...s.voters, ...s.apart];
  const best = copyNamed(s, wait, named);
  if (named !== undefined && isEmptyCopy(named) && best !== undefined && best.zxid > 0)
    return `server ${best.id} has data up to ${formatZxid(best.zxid)}, so the ensemble would not be empty`;
  const obstacle =
    best && hasTwoSides(wait) ? (olderServerAhead(s, best) ?? apacheOfOtherSide(s, wait, best)) : undefined;
  if (named !== undefined && obstacle !== undefined)
    return `server ${obstacle} runs Apache or a release before 0.3.0, so it takes no part in a choice, and its data may replace the copy or mix with it. Instead, follow ${cite("emptyMember")} for every member whose data you give up`;
  if (named !== undefined) return best ? named : `no voter that is present has the copy ${formatCopy(named)}`;
  const withData = all.filter(({ zxid }) => zxid > 0);
  const sides = new Set(withData.map(({ id, isOther }) => isOther === true || id === s.seededAhead));
  if (WAITS[wait!].kind === "ensemble" || sides.size > 1)
    return "the members have two histories, so the command has to name one with --copy";
  const gone = bestOf(s.gone);
  if (gone !== undefined && gone.zxid > (best?.zxid ?? 0))
    return `server ${gone.id} had data up to ${formatZxid(gone.zxid)}, and no longer answers`;
  if (best !== undefined && best.zxid > 0) return nameOfCopy(best);
  const mayHaveData = absentMembers(s.view, s).length > 0 || [...all, ...s.observers].some(holdsData);
  return mayHaveData
    ? "no voter that is present has data that it can load, and starting empty takes --empty"
    : EMPTY_COPY;
}

export function copyNamed(s: Situation, wait: WaitName | undefined, named: CopyName | undefined): Copy | undefined {
  const copies = [...s.voters, ...s.apart];
  const all = named === undefined || isEmptyCopy(named) ? copies : mayBeMeant(copies, named.zxid);
  return (hasTwoSides(wait) && bestCopy(s.view, all.filter(takesPart), named)) || bestCopy(s.view, all, named);
}

/** Seeded data has no identity, and would pass for a later copy of other data that has none. */
function mayBeMeant(copies: readonly Copy[], zxid: Zxid): Copy[] {
  return copies.filter((copy) => copy.isSeeded !== true || copy.zxid === zxid);
}

function hasTwoSides(wait: WaitName | undefined): boolean {
  return wait === "twoHistories" || wait === "seededAhead";
}

/** Apache and releases before 0.3.0 do not say which ensemble their data is of, and never give it up. */
function takesPart({ ensemble }: Copy): boolean {
  return ensemble !== undefined;
}

/** A voter that takes no part in a choice, and whose vote would win an election against `copy`. */
function olderServerAhead({ present }: Situation, copy: Copy): number | undefined {
  const isAhead = ({ peerEpoch, zxid }: Notification): boolean => (peerEpoch - copy.epoch || zxid - copy.zxid) > 0;
  return present.find(({ n }) => n.report?.standing?.ensemble === undefined && n.zxid >= 0 && isAhead(n))?.id;
}

/**
 * A voter without a lineage that may have the data that is given up. A leader would take that data for a part of its
 * own, if it has the same zxid, and send only the later txns.
 */
function apacheOfOtherSide(s: Situation, wait: WaitName | undefined, copy: Copy): number | undefined {
  const serves = ({ state }: Notification): boolean => state !== PeerState.looking;
  const holder = s.connected.find(({ id }) => id === copy.id);
  const isServed = holder === undefined ? s.isServing : serves(holder.n);
  const hasCopy = (n: Notification): boolean => (wait === "seededAhead" ? !copy.isSeeded : isServed && serves(n));
  return s.present.find(({ n }) => n.report === undefined && n.peerEpoch > 0 && !hasCopy(n))?.id;
}

/** The best of `copies` that a command on some member accepts. One on a member with 0.2.0 names only a zxid. */
export function commandedCopy(s: Situation, copies: readonly Copy[]): Copy | undefined {
  const accepted = s.standings.flatMap(({ acceptsLossAfter: zxid, ensemble }) => {
    if (zxid < 0) return [];
    const best = bestCopy(s.view, mayBeMeant(copies, zxid), ensemble && { ensemble: ensemble.acceptedId, zxid });
    return best !== undefined && best.zxid >= zxid ? [best] : [];
  });
  return bestOf(accepted);
}

/**
 * The copy that the operator has chosen in place of this member's: another ensemble's, or a seeded voter's. A command
 * that names no ensemble chooses only a copy without one.
 */
export function chosenRival(s: Situation): Copy | undefined {
  if (!s.standings.some(({ acceptsLossAfter }) => acceptsLossAfter >= 0)) return undefined;
  const seeded = s.isElecting && s.hasAdopted && !s.member.data.isOther ? s.seededAhead : undefined;
  const rivals = [...s.others, ...s.voters.filter(({ id }) => id === seeded)];
  const chosen = commandedCopy(s, [...s.voters.filter(takesPart), ...rivals]);
  if (chosen === undefined || !rivals.includes(chosen)) return undefined;
  const id = chosen.ensemble?.id ?? 0;
  return s.standings.some((one) => one.acceptsLossAfter >= 0 && one.ensemble?.acceptedId === id) ? chosen : undefined;
}

/** The copy for `recoverFromBestCopy`. Only an operator chooses between two histories, or starts empty beside data. */
export function unattendedCopy(s: Situation): Copy | undefined {
  const { view, standings, voters } = s;
  if (!standings.some(({ recoversUnattended }) => recoversUnattended) || standings.some(({ isOther }) => isOther))
    return undefined;
  if (s.seededAhead !== undefined || mayElectWithNewVoters(s)) return undefined;
  const best = voters.length === view.voters().length ? bestCopy(view, voters) : undefined;
  const mayBeEmpty = s.member.dbAutocreate && s.hasHeardAll && ![...voters, ...s.observers, ...s.apart].some(holdsData);
  return best?.zxid !== 0 || mayBeEmpty ? best : undefined;
}

/**
 * A new voter abstains until it has heard the others, and has lost nothing. Its report does not say why it abstains, so
 * an ensemble with data waits for it only as long as for an observer.
 */
function mayElectWithNewVoters({ view, voters, present, member, isSettled }: Situation): boolean {
  if (isSettled && voters.some(holdsData)) return false;
  // Under these conditions an empty voter abstains until it is repaired.
  if (!member.dbAutocreate || present.some(({ n }) => n.report === undefined && n.peerEpoch > 0)) return false;
  const { joined } = member.data;
  const isNew = (copy: Copy): boolean => {
    const report = present.find(({ id }) => id === copy.id)?.n.report;
    if (report?.currentEpoch !== 0 || joined.includes(copy.id) || holdsData(copy)) return false;
    // A damaged voter accepts the others' epochs as soon as it hears them.
    return report.acceptedEpoch === 0 || joined.length === 0;
  };
  return view.containsQuorum(voters.filter((copy) => copy.isIntact || isNew(copy)).map(({ id }) => id));
}

/**
 * An absent member may have later epochs, and so may a disk that is not mounted. The next leader must neither reuse
 * their zxids nor be outvoted, so epochs are skipped. With all members present the jump is smaller, which leaves
 * enough epochs for a thousand automatic recoveries.
 */
export function epochAfterLoss({ view, member: { data }, present, voters }: Situation): number {
  const accepted = Math.max(data.acceptedEpoch, ...present.map(({ n }) => n.report?.acceptedEpoch ?? n.peerEpoch));
  const current = Math.max(data.currentEpoch, ...present.map(({ n }) => n.report?.currentEpoch ?? n.peerEpoch));
  return Math.max(accepted, current + (voters.length === view.members().length ? LOSS_EPOCH_JUMP : LOST_EPOCHS_MAX));
}
