/** Decides whether an election gives up writes, and tells the operator of it. storage/member/loss-record.ts keeps the record. */
import type { Context, Millis } from "../../actor.ts";
import { cite } from "../../base/manual.ts";
import { formatZxid } from "../../base/zxid.ts";
import type { Vote } from "../../election/vote.ts";
import { formatJavaDate } from "../../session/dump.ts";
import { LOSS_EPOCH_JUMP } from "../../storage/member/epochs.ts";
import type { LossRecord } from "../../storage/member/loss-record.ts";
import { idsOf } from "./copies.ts";
import type { Peer } from "./peers.ts";
import type { Situation } from "./situation.ts";

const SERVING_AFTER_LOSS = "a loss of data is accepted: the ensemble serves without any later write";

/** A member that joins later has not taken part in the recovery. */
const RECENT: Millis = 3_600_000;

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
 * repair, and that leader may have restarted. Only the jump of its epoch then shows a loss.
 */
function isProxy({ copy, role, acceptedEpoch }: Peer, elected: Vote): boolean {
  const hasJumped = acceptedEpoch - elected.peerEpoch >= LOSS_EPOCH_JUMP / 2;
  return !copy.isIntact && (role === "looking" || hasJumped);
}

/** For a member that begins to serve. `known` is the record with which it has last served or started. */
export function logLoss(cx: Context, loss: LossRecord | undefined, known: LossRecord | undefined): void {
  if (loss === undefined || loss.time === known?.time || cx.wall - loss.time > RECENT) return;
  cx.facts.log("error", SERVING_AFTER_LOSS, { lastKeptZxid: formatZxid(loss.zxid), since: formatJavaDate(loss.time) });
}

/** For `vivarium status`. */
export function describeAcceptedLoss({ time, zxid }: LossRecord): string {
  return `a loss of data was accepted on ${formatJavaDate(time)}, and the last zxid that was kept is ${formatZxid(zxid)}. See ${cite("afterLoss")}`;
}
