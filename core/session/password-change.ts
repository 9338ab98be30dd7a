/** Tracks the sessions that may still have the other kind of password, after a change between public and secret ones. */
import type { Millis } from "../actor.ts";
import type { SessionId } from "../base/ids.ts";
import type { SessionTracker } from "./tracker.ts";

export class PasswordChange {
  readonly #sessions: SessionTracker;
  /** When each session's client has its new password at the latest. Infinity until it has reconnected. */
  readonly #waiting = new Map<SessionId, Millis>();

  /** Call it when no client is connected. */
  constructor(sessions: SessionTracker) {
    this.#sessions = sessions;
    for (const [id] of sessions.committed()) this.#waiting.set(id, Infinity);
    for (const id of sessions.local.living()) this.#waiting.set(id, Infinity);
  }

  /** Sessions that were opened after the change never had the other kind. */
  concerns(session: SessionId): boolean {
    return this.#waiting.has(session);
  }

  /**
   * For the server that expires the sessions, about once in a tick. A client may have missed the answer to its handshake, so
   * its session has to outlive a timeout after that. Time counts up to `confirmedAt`, when a quorum was last heard.
   */
  isOver(now: Millis, confirmedAt: Millis, tickTime: Millis): boolean {
    let isOver = true;
    for (const [id, end] of this.#waiting) {
      const session = this.#sessions.get(id) ?? this.#sessions.local.get(id);
      if (session === undefined) continue;
      const hasReconnected = session.local || session.owner !== undefined;
      if (end === Infinity && hasReconnected) this.#waiting.set(id, now + session.timeout + tickTime);
      isOver &&= confirmedAt >= end && !session.closing;
    }
    return isOver;
  }
}
