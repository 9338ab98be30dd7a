/** Skips finalizeWait when no better vote can arrive. Each notification and each change of a link may bring that about. */
import type { Election } from "../election.ts";
import type { FastLeaderElection } from "../fast-leader-election.ts";

/** Every voter that is reachable and could lead votes for the proposal. */
export function isUnanimous({ host: { view }, links }: Election, { received, proposal }: FastLeaderElection): boolean {
  const agrees = (id: number): boolean => received.get(id)?.leader === proposal.leader;
  return view.voters().every((id) => agrees(id) || view.weightOf(id) === 0 || links.isDown(id));
}
