/** How an election message counts, given whose data its sender has. */
import { EPOCH_MAX } from "../../base/zxid.ts";
import { coversHistory } from "../../election/additions/demotion.ts";
import type { Screened } from "../../election/host.ts";
import { isReachable } from "../../storage/member/epochs.ts";
import { refusesLeaderOf, votingZxid } from "./own-report.ts";
import type { Peer } from "./peers.ts";
import type { Situation } from "./situation.ts";

export function screen(s: Situation, peer: Peer): Screened {
  if (s.member.bugs.wipedMemberVotes) return "counts";
  if (isExcluded(s, peer)) return "ignored";
  if (peer.role === "looking") return s.hasLostVolume(peer) || votesForNothing(s, peer) ? "no-history" : "counts";
  const disturbs = peer.kind !== "apache" && s.isElecting && s.isLeaderOutdated;
  return s.member.state.step === "ready" && !disturbs ? "counts" : "ignored";
}

/** The voter with the data may only be slow, or cut off, while its connection stays open. */
function votesForNothing(s: Situation, { vote }: Peer): boolean {
  return vote.zxid === 0 && s.knownData !== "none";
}

/**
 * Members of two ensembles elect no leader together, because that would choose between them. There are two exceptions.
 * A member follows a leader that it does not refuse. And a member without data votes for the data of the other ensemble
 * if neither side lists it as joined: its own ensemble then never served, and it has lost no write of the other.
 */
export function isExcluded(s: Situation, peer: Peer): boolean {
  if (peer.kind !== "vivarium" || !s.isForeign(peer)) return false;
  const { self, member } = s;
  const theirs = peer.copy.ensemble;
  if (peer.role !== "looking" && !refusesLeaderOf(member, theirs)) return false;
  if (s.hasData && theirs.hasData) return true;
  const withoutData = s.hasData ? peer : self;
  if ([self, peer].some(({ joined }) => joined.includes(withoutData.id))) return true;
  if (!s.hasData || peer.vote.leader === self.id) return false;
  const own = { ...peer.vote, zxid: votingZxid(member), peerEpoch: member.data.currentEpoch };
  return peer.role !== "looking" || coversHistory(peer.vote, own);
}

/** An epoch that is far too high comes from a corrupt file. */
export function isPlausible({ view, self }: Situation, peer: Peer): boolean {
  if (!view.has(peer.id) || peer.acceptedEpoch > EPOCH_MAX) return false;
  // An emptied member knows the age of the ensemble only from the others.
  const known = Math.max(self.acceptedEpoch, peer.currentEpoch, peer.copy.epoch);
  return isReachable(peer.acceptedEpoch, known);
}
