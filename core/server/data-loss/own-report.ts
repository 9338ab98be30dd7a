/** Encodes a member's own data for its election messages, which peers.ts decodes: its report, and the zxid of its vote. */
import type { Zxid } from "../../base/zxid.ts";
import { packZxid, ZXID_ZERO } from "../../base/zxid.ts";
import type { MemberReport } from "../../protocol/election-messages.ts";
import { ZXID_NONE } from "../../protocol/quorum-packets.ts";
import type { Origin } from "../../storage/member/identity.ts";
import { areDifferentEnsembles } from "../../storage/member/evidence.ts";
import { lastTxnAt, spanOf } from "../../storage/member/lineage.ts";
import type { Member } from "./own-state.ts";
import { isHeld, isWriting } from "./own-state.ts";

/** It is appended to each election message. */
export function reportOf(member: Member): MemberReport {
  const { data, state } = member;
  const { lastZxid, spans, origin } = data;
  const { id, beganEmpty, since, spanIds, isFork = false } = reportedOrigin(member);
  const countsAsEmpty = state.proxyVote !== undefined;
  const servesTxns = member.activity === "serving" && data.isLoaded && lastTxnAt(spans, lastZxid) > 0;
  const hasData = origin.hasData && !countsAsEmpty;
  const standing = {
    lacksHistory: state.damage !== undefined || !data.isLoaded || isHeld(member),
    lastZxid,
    isGivenUp: data.isGivenUp,
    recoversUnattended: member.recoverFromBestCopy,
    acceptsLossAfter: state.command?.copy.zxid ?? ZXID_NONE,
    servedSpanId: (servesTxns && spanOf(spans, packZxid(data.currentEpoch, 0))?.id) || 0,
    ensemble: { id, beganEmpty, since, spanIds, isFork, hasData, acceptedId: state.command?.copy.ensemble ?? 0 },
    missingLogs: data.missingLogs,
  };
  // A server that has had data and reports epoch 0 has lost its disk, so the others do not count its vote.
  // A vote after an accepted loss has to count, so it comes with epoch 1 at least.
  const currentEpoch = Math.max(data.hasAdopted ? data.currentEpoch : 0, countsAsEmpty ? 1 : 0);
  return { acceptedEpoch: data.acceptedEpoch, currentEpoch, joined: data.joined, standing };
}

/** The zxid with which the member votes. -1 if it abstains. */
export function votingZxid(member: Member): Zxid {
  const { bugs, data, state } = member;
  if (bugs.voteIgnoresHistory || state.proxyVote !== undefined) return ZXID_ZERO;
  if (state.damage !== undefined) return bugs.votesBeforeRepair ? ZXID_ZERO : ZXID_NONE;
  // No role may begin while a record is being written.
  return isHeld(member) || isWriting(state) || !data.isLoaded ? ZXID_NONE : data.lastZxid;
}

/** Whether the member has data, and `theirs` describes another ensemble's. */
export function isOfOtherEnsemble(member: Member, theirs: Origin): boolean {
  return member.data.origin.hasData && areDifferentEnsembles(reportedOrigin(member), theirs);
}

function reportedOrigin({ data: { origin, openChoice } }: Member): Origin {
  return openChoice?.kind === "fork"
    ? { ...origin, id: openChoice.id, spanIds: openChoice.spanIds, isFork: true }
    : origin;
}

/** Only an operator gives data up for an ensemble that began empty, or for the other side of a fork. */
export function refusesLeaderOf(member: Member, theirs: Origin): boolean {
  const { data, state } = member;
  const needsChoice = theirs.beganEmpty || data.openChoice?.kind === "fork";
  return needsChoice && !data.isGivenUp && state.proxyVote === undefined && isOfOtherEnsemble(member, theirs);
}
