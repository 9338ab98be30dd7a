/** Decides whether the answer to a client that resumes its session has to wait at a barrier (barriers.ts). */
import type { SessionId } from "../../base/ids.ts";
import type { ServerState } from "../../pipeline/state.ts";
import type { LearnerLink } from "./learner-link.ts";

/**
 * A later leader may have opened a session that this one does not know, and may keep one whose closeSession is not
 * committed.
 */
export function revalidationWaits(state: ServerState, session: SessionId): boolean {
  if (state.bugs.refusalNotConfirmed) return false;
  return !state.sessions.isLive(session) && mayHaveGlobalSessions(state);
}

/** Apache's follower may relay the REVALIDATEs of observers, and loses an answer that is out of order (ObserverMaster). */
export function awaitsEarlierAnswers({ isVivarium, observer, waitingRevalidations }: LearnerLink): boolean {
  return !isVivarium && !observer && waitingRevalidations > 0;
}

/** While the settings of local sessions are being changed, only a global session shows that other members open them. */
function mayHaveGlobalSessions({ config, sessions }: ServerState): boolean {
  const opensOnlyLocal = config.ensemble?.localSessionsEnabled && !config.ensemble.localSessionsUpgradingEnabled;
  return !opensOnlyLocal || sessions.size > 0;
}
