/** A leader's answer to a client that resumes its session, here or at a learner. It may wait at a barrier (barriers.ts). */
import type { Context, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { SESSION_NONE } from "../../base/ids.ts";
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
  const isLogged = !state.bugs.electionsDisconnect && mayBeValid(state, session);
  if (isLogged) broadcast.prepare.refuse(cx, Request.internal(OpCode.error, cx.now, session), Code.SESSIONMOVED);
  // An ending leader proposes nothing, and no connection may open without its move.
  if (isLogged && broadcast.ending !== undefined) return;

  const reopen = ({ now }: Context): boolean =>
    state.sessions.reopen(session, timeout, link?.owner ?? LOCAL_OWNER, now);
  const wait = (then: (later: Context) => void): void =>
    broadcast.barriers.add(cx, { kind: "revalidation", link, session, isLogged, answer: then });
  // The session may be valid by then, if it was local to another server.
  if (revalidationWaits(state, session)) return wait((later) => answer(later, reopen(later)));
  // Decided now, because a close that is proposed during the wait may never be committed.
  const valid = reopen(cx);
  if (isLogged || (link !== undefined && awaitsEarlierAnswers(link))) wait((later) => answer(later, valid));
  else answer(cx, valid);
}

/** Another member's local session may be about to become global. */
function mayBeValid({ config, sessions }: ServerState, session: SessionId): boolean {
  const upgrades = config.ensemble?.localSessionsEnabled === true && config.ensemble.localSessionsUpgradingEnabled;
  return sessions.isLive(session) || (upgrades && session !== SESSION_NONE);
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
