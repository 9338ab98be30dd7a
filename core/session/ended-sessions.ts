/**
 * The global sessions that ended recently, kept on a leader. A learner may still forward their requests. With local
 * sessions enabled, the leader would take the unknown id for one of that learner's local sessions, and execute the
 * request, as Java's does.
 */
import type { SessionId } from "../base/ids.ts";
import { KeyedMap } from "../base/keyed-map.ts";

export class EndedSessions {
  /** Undefined until the first {@link turn}: nothing is kept before it. */
  #recent: KeyedMap<SessionId, true> | undefined;
  #before: KeyedMap<SessionId, true> | undefined;

  add(id: SessionId): void {
    this.#recent?.set(id, true);
  }
  has(id: SessionId): boolean {
    return this.#recent?.has(id) === true || this.#before?.has(id) === true;
  }
  /** Starts a new generation. A session is forgotten at the second call after it ended. */
  turn(): void {
    this.#before = this.#recent;
    this.#recent = new KeyedMap();
  }
  clear(): void {
    this.#before = this.#recent = undefined;
  }
}
