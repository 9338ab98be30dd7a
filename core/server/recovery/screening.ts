/** How an election message counts, given whose data its sender has. */
import { coversHistory } from "../../election/additions/demotion.ts";
import type { Screened } from "../../election/host.ts";
import type { Notification } from "../../protocol/election-messages.ts";
import { PeerState } from "../../protocol/election-messages.ts";
import { EPOCHS_AHEAD_MAX } from "../../storage/epochs.ts";
import { refusesLeaderOf, votingZxid } from "./own-report.ts";
import type { Situation } from "./situation.ts";

export interface Message {
  readonly from: number;
  readonly n: Notification;
}

export function screen(s: Situation, message: Message): Screened {
  const { from, n } = message;
  if (isExcluded(s, message)) return "ignored";
  if (n.state === PeerState.looking) return s.isEmptied(from, n.report?.currentEpoch) ? "no-history" : "counts";
  const disturbs = n.report !== undefined && s.isElecting && s.isAhead;
  return s.member.state.step === "ready" && !disturbs ? "counts" : "ignored";
}

/** The message of another ensemble's member counts only if it cannot cost this server its data. */
export function isExcluded(s: Situation, { n }: Message): boolean {
  if (!s.isApart(n) || !s.hasData) return false;
  const theirs = n.report!.standing!.ensemble!;
  if (n.state !== PeerState.looking && !refusesLeaderOf(s.member, theirs)) return false;
  const own = { ...n, zxid: votingZxid(s.member), peerEpoch: s.member.data.currentEpoch };
  const isWorse = n.state === PeerState.looking && !coversHistory(n, own);
  return theirs.hasData || (n.leader !== s.view.myId && !isWorse);
}

/** An epoch that is far too high comes from a corrupt file. */
export function isPlausible({ view }: Situation, { from, n }: Message): boolean {
  return view.has(from) && (n.report?.acceptedEpoch ?? n.peerEpoch) <= EPOCHS_AHEAD_MAX;
}
