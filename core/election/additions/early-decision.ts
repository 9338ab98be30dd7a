/** An addition to FastLeaderElection: it skips finalizeWait, the wait for a better vote, when none can arrive. */
import type { Algorithm, ElectionParts } from "../parts.ts";

/** Every voter that is reachable and could lead votes for the proposal. */
export function isUnanimous({ host: { view }, links }: ElectionParts, { received, proposal }: Algorithm): boolean {
  const agrees = (id: number): boolean => received.get(id)?.leader === proposal.leader;
  return view.voters().every((id) => agrees(id) || view.weightOf(id) === 0 || links.isDown(id));
}
