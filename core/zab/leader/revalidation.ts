/** Decides whether the answer to a client that resumes its session has to wait at a barrier (barriers.ts). */
import type { Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import type { ServerState } from "../../pipeline/state.ts";
import type { Touch } from "../../protocol/quorum-packets.ts";
import { leaseOf } from "../../session/session.ts";
import type { LearnerLink } from "./learner-link.ts";

/**
 * A later leader may have opened a session that this one does not know, and may keep one whose closeSession is not
 * committed.
 */
export function revalidationWaits(state: ServerState, session: SessionId): boolean {
  if (state.bugs.refusalNotConfirmed) return false;
  return !state.sessions.isLive(session) && mayHaveGlobalSessions(state);
}

/**
 * The same for a learner's REVALIDATE. `silence` is the time since the leader heard a quorum. Once that exceeds the lease,
 * a later leader may have expired the session. The leader turns its own clients away then, but a learner cannot know.
 */
export function forwardedRevalidationWaits(
  state: ServerState,
  { id, timeout }: Touch,
  link: LearnerLink,
  silence: Millis,
): boolean {
  if (state.bugs.refusalNotConfirmed) return false;
  const mayHaveExpired = state.sessions.isLive(id) && silence >= leaseOf(timeout, state.config.tickTime);
  return mayHaveExpired || awaitsEarlierAnswers(link) || revalidationWaits(state, id);
}

/** Apache's follower may relay the REVALIDATEs of observers, and loses an answer that is out of order (ObserverMaster). */
function awaitsEarlierAnswers({ isVivarium, observer, waitingRevalidations }: LearnerLink): boolean {
  return !isVivarium && !observer && waitingRevalidations > 0;
}

/** While the settings of local sessions are being changed, only a global session shows that other members open them. */
function mayHaveGlobalSessions({ config, sessions }: ServerState): boolean {
  const opensOnlyLocal = config.ensemble?.localSessionsEnabled && !config.ensemble.localSessionsUpgradingEnabled;
  return !opensOnlyLocal || sessions.size > 0;
}
