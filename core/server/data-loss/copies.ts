/** The members' copies of the data, and how they compare. */
import type { Zxid } from "../../base/zxid.ts";
import type { EnsembleReport, MissingLogs } from "../../protocol/election-messages.ts";
import type { QuorumView } from "../../quorum/view.ts";
import { areDifferentEnsembles } from "../../storage/member/evidence.ts";
import type { CopyName } from "../loss-request.ts";
import { isEmptyCopy } from "../loss-request.ts";

/** A member's copy of the data. Copies are ranked by epoch and zxid, as votes are. */
export interface Copy {
  readonly id: number;
  /** The member votes with it, and has every txn that it acknowledged. Otherwise `zxid` is the last one that it can still read. */
  readonly isIntact: boolean;
  /** Its history has diverged from the ensemble's, and its member will set it aside. */
  readonly isGivenUp: boolean;
  /** Its member has never adopted an epoch, so any txn in it was copied in. */
  readonly isSeeded: boolean;
  /** Apache's server does not say which ensemble its data is of, and never gives it up. */
  readonly ensemble: EnsembleReport | undefined;
  readonly epoch: number;
  readonly zxid: Zxid;
  /** See missing-logs.ts. With its logs, the copy would have this `epoch`. */
  readonly missingLogs?: (MissingLogs & { readonly epoch: number }) | undefined;
}

/** Which history a copy belongs to. */
export type Provenance = Pick<Copy, "ensemble" | "isGivenUp">;

export interface IdentifiedCopy extends Copy {
  readonly ensemble: EnsembleReport;
}

/** The data on this member, and on each that it can reach. */
export interface Copies {
  /** Of this member's ensemble, with its own copy in one of the two. */
  readonly voterCopies: readonly Copy[];
  readonly observerCopies: readonly Copy[];
  /** The foreign copies ({@link areForeign}) whose members wait until an operator chooses a side. */
  readonly contestedCopies: readonly IdentifiedCopy[];
}

export function isIdentified(copy: Copy): copy is IdentifiedCopy {
  return copy.ensemble !== undefined;
}

export function idsOf(members: readonly { readonly id: number }[]): number[] {
  return members.map(({ id }) => id);
}

export function nameOfCopy({ ensemble, zxid }: Copy): CopyName {
  return { ensemble: ensemble?.id ?? 0, zxid };
}

/** The copy with the highest epoch and zxid. An intact copy wins a tie against a damaged one. */
export function bestOf<C extends Copy>(copies: readonly C[]): C | undefined {
  return copies
    .toSorted((a, b) => a.epoch - b.epoch || a.zxid - b.zxid || Number(a.isIntact) - Number(b.isIntact) || a.id - b.id)
    .at(-1);
}

export function canLead(view: QuorumView, { id }: Copy): boolean {
  return view.isVoter(id) && view.weightOf(id) > 0;
}

/**
 * The best copy that can lead. With `name`, only one that has that data counts; any has the empty copy. A history that
 * was given up counts only if no other copy has data.
 */
export function bestCopy<C extends Copy>(view: QuorumView, copies: readonly C[], name?: CopyName): C | undefined {
  const fits = ({ ensemble, zxid }: CopyName): boolean =>
    name === undefined || isEmptyCopy(name) || (ensemble === name.ensemble && zxid >= name.zxid);
  const candidates = copies.filter((copy) => canLead(view, copy) && fits(nameOfCopy(copy)));
  return bestOf(candidates.filter(({ isGivenUp, zxid }) => !isGivenUp && zxid > 0)) ?? bestOf(candidates);
}

/** Whether the two are of different ensembles, one has data, and neither has given its history up. */
export function areForeign(a: Provenance, b: Provenance): boolean {
  if (a.ensemble === undefined || b.ensemble === undefined || a.isGivenUp || b.isGivenUp) return false;
  return (a.ensemble.hasData || b.ensemble.hasData) && areDifferentEnsembles(a.ensemble, b.ensemble);
}

/** Also data that cannot be loaded. */
export function holdsData({ zxid, ensemble }: Copy): boolean {
  return zxid !== 0 || ensemble?.hasData === true;
}

/** Observers talk to voters only, so an observer does not miss the others. */
export function absentMembers(view: QuorumView, { voterCopies, observerCopies, contestedCopies }: Copies): number[] {
  const heard = idsOf([...voterCopies, ...observerCopies, ...contestedCopies]);
  return (view.isVoter(view.myId) ? view.members() : view.voters()).filter((id) => !heard.includes(id));
}
