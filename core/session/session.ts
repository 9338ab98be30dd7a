/** One session's record in tracker.ts and local-sessions.ts (Java: SessionTrackerImpl.SessionImpl). */
import type { Millis } from "../actor.ts";
import type { SessionId } from "../base/ids.ts";

/** A connection keeps this and passes it to SessionTracker.renew, which saves a lookup per request. */
export interface Session {
  readonly id: SessionId;
  /** The timeout of the createSession txn. Resuming with another one does not change it. */
  readonly timeout: Millis;
  readonly committed: boolean;
  readonly closing: boolean;
  /** Known to this server only. */
  readonly local: boolean;
  /** The server that its client is connected to: this one, or a learner. Compared by identity. */
  readonly owner: unknown;
  /** On a leader: how often its client has resumed it. */
  readonly moves: number;
}

/** The mutable form, for the trackers. */
export interface TrackedSession extends Session {
  timeout: Millis;
  committed: boolean;
  closing: boolean;
  local: boolean;
  owner: unknown;
  moves: number;
  /** On a learner: the number of the last report of active sessions to the leader that included this one. */
  touchRound: number;
  /** The negotiated timeout at its last touch; 0 before that. */
  touchTimeout: Millis;
}

export function newSession(id: SessionId, timeout: Millis, local: boolean): TrackedSession {
  return {
    id,
    timeout,
    committed: false,
    closing: false,
    local,
    owner: undefined,
    moves: 0,
    touchRound: 0,
    touchTimeout: 0,
  };
}
