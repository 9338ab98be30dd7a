/** A leader's answer to a client that resumes its session, here or at a learner. It may wait at a barrier (barriers.ts). */
import type { Context, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { logsMoves, MOVE_XID } from "../../pipeline/moves.ts";
import { LOCAL_OWNER, Request } from "../../pipeline/request.ts";
import type { ServerState } from "../../pipeline/state.ts";
import { Code } from "../../protocol/codes.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import type { Broadcast } from "./broadcast.ts";
import type { LearnerLink } from "./learner-link.ts";

export interface Revalidation {
  readonly session: SessionId;
  readonly timeout: Millis;
  /** Undefined for a client of the leader itself. */
  readonly link: LearnerLink | undefined;
  /** Called once, unless the role ends first. */
  readonly answer: (cx: Context, valid: boolean) => void;
}

export function revalidate(cx: Context, state: ServerState, broadcast: Broadcast, asked: Revalidation): void {
  const { session, timeout, link, answer } = asked;
  broadcast.reconfigWait.onResumed(cx, session);
  const needsMove = (): boolean => logsMoves(state) && state.sessions.isLive(session);
  const isLogged = needsMove();
  if (isLogged) {
    broadcast.prepare.refuse(cx, new Request(undefined, session, MOVE_XID, OpCode.error, cx.now), Code.SESSIONMOVED);
    // An ending leader proposes nothing, and no connection may open without its move.
    if (broadcast.ending !== undefined) return;
  }

  const reopen = ({ now }: Context): boolean =>
    state.sessions.reopen(session, timeout, link?.owner ?? LOCAL_OWNER, now);
  const wait = (then: (later: Context) => void): void =>
    broadcast.barriers.add(cx, { kind: "revalidation", link, session, isLogged, answer: then });
  if (revalidationWaits(state, session)) {
    // The session may be valid by then, if it was local to another server. Its answer may then follow a later one, which
    // costs the client of an Apache follower's observer a reconnection.
    return wait((later) => (needsMove() ? revalidate(later, state, broadcast, asked) : answer(later, reopen(later))));
  }
  // Decided now, because a close that is proposed during the wait may never be committed.
  const valid = reopen(cx);
  if (isLogged || (link !== undefined && awaitsEarlierAnswers(link))) wait((later) => answer(later, valid));
  else answer(cx, valid);
}

/**
 * A later leader may have opened a session that this one does not know, and may keep one whose closeSession is not
 * committed.
 */
function revalidationWaits(state: ServerState, session: SessionId): boolean {
  if (state.bugs.refusalNotConfirmed) return false;
  return !state.sessions.isLive(session) && mayHaveGlobalSessions(state);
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
