/**
 * The global sessions that ended recently, kept on a leader. A learner may still forward their requests. With local
 * sessions enabled, the leader would take the unknown id for one of that learner's local sessions, and execute the
 * request, as Java's does.
 */
import type { SessionId } from "../base/ids.ts";

export class EndedSessions {
  /** Undefined until the first {@link turn}: nothing is kept before it. */
  #recent: Set<SessionId> | undefined;
  #before: Set<SessionId> | undefined;

  add(id: SessionId): void {
    this.#recent?.add(id);
  }
  has(id: SessionId): boolean {
    return this.#recent?.has(id) === true || this.#before?.has(id) === true;
  }
  /** Starts a new generation. A session is forgotten at the second call after it ended. */
  turn(): void {
    this.#before = this.#recent;
    this.#recent = new Set();
  }
  clear(): void {
    this.#before = this.#recent = undefined;
  }
}
