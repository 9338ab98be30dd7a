/** Decides whether an election gives up writes, and tells the operator of it. storage/member/loss-record.ts keeps the record. */
import type { Context } from "../../actor.ts";
import { cite } from "../../base/manual.ts";
import { formatZxid } from "../../base/zxid.ts";
import type { Vote } from "../../election/vote.ts";
import { formatJavaDate } from "../../session/dump.ts";
import { hasAcceptedLoss, isRecentLoss } from "../../storage/member/evidence.ts";
import type { LossRecord } from "../../storage/member/recovery-state.ts";
import { idsOf } from "./copies.ts";
import type { Peer } from "./peers.ts";
import type { Situation } from "./situation.ts";

const SERVING_AFTER_LOSS = "a loss of data is accepted: the ensemble serves without any later write";

/** Whether only an accepted loss has made the election of `vote` possible. */
export function isElectedByLoss(s: Situation, vote: Vote): boolean {
  const { proxyVote, hasDroppedConfig } = s.member.state;
  const { salvagedTo } = s.member.data;
  if (hasDroppedConfig) return true;
  if (proxyVote?.leader === vote.leader && proxyVote.zxid === vote.zxid) return true;
  if (salvagedTo !== undefined && vote.zxid <= salvagedTo) return true;
  return vote.leader === s.view.myId && needsProxyVotes(s, vote);
}

function needsProxyVotes({ view, self, peers }: Situation, elected: Vote): boolean {
  const supporters = peers.filter(
    ({ id, vote }) => view.isVoter(id) && vote.leader === self.id && vote.round === elected.round,
  );
  const intact = supporters.filter(({ copy }) => copy.isIntact);
  return supporters.some((peer) => isProxy(peer, elected)) && !view.containsQuorum(idsOf([self, ...intact]));
}

/**
 * A voter without its data casts a vote only after an accepted loss. But it also names a leader that it follows for a
 * repair, and that leader may have restarted. So a follower counts only if it has accepted a loss.
 */
function isProxy({ copy, role, acceptedEpoch }: Peer, elected: Vote): boolean {
  return !copy.isIntact && (role === "looking" || hasAcceptedLoss(acceptedEpoch, elected.peerEpoch));
}

/** For a member that begins to serve. `known` is the record with which it has last served or started. */
export function logLoss(cx: Context, loss: LossRecord | undefined, known: LossRecord | undefined): void {
  if (loss === undefined || loss.time === known?.time || !isRecentLoss(loss.time, cx.wall)) return;
  cx.facts.log("error", SERVING_AFTER_LOSS, { lastKeptZxid: formatZxid(loss.zxid), since: formatJavaDate(loss.time) });
}

/** For `vivarium status`. */
export function describeAcceptedLoss({ time, zxid }: LossRecord): string {
  return `a loss of data was accepted on ${formatJavaDate(time)}, and the last zxid that was kept is ${formatZxid(zxid)}. See ${cite("afterLoss")}`;
}
