/**
 * Connections to the quorum port of a server that does not lead yet: a learner may finish the election before its
 * leader does (in Java it finds the port closed, and retries). They stay unread until the server leads, and expire
 * soon, because a learner that waits for the wrong server misses the next election. A member that has asked to lead for
 * a restore holds them for `initLimit`.
 *
 * The learner counts the time for which its connection was held as tries (`LEADER_CONNECT_TRIES`), so it waits about a
 * second for a server that does not lead. It looks again at once if that server, before it has named an epoch, sends a
 * vote of a later round.
 */
import type { Address, ConnId, Context, Millis } from "../actor.ts";
import { EARLY_LEARNERS_MAX, EARLY_LEARNER_HOLD } from "../limits.ts";
import type { Audit } from "../verify.ts";

export class EarlyLearners {
  readonly #waiting: Map<ConnId, { readonly from: Address; readonly until: Millis }> = new Map();

  /** A learner gives up when its connection expires, so a server that knows it leads next passes a longer `hold`. */
  keep(cx: Context, conn: ConnId, from: Address, hold: Millis = EARLY_LEARNER_HOLD): void {
    if (this.#waiting.size >= EARLY_LEARNERS_MAX) return cx.close(conn);
    this.#waiting.set(conn, { from, until: cx.now + hold });
    cx.pause(conn);
  }

  /** False if `conn` is not a waiting connection. */
  onClosed(conn: ConnId): boolean {
    return this.#waiting.delete(conn);
  }

  /** Resumes the connections, and hands them to the new leader. */
  take(cx: Context): { conn: ConnId; from: Address }[] {
    const taken = Array.from(this.#waiting, ([conn, { from }]) => ({ conn, from }));
    this.#waiting.clear();
    for (const { conn } of taken) cx.resume(conn);
    return taken;
  }

  closeAll(cx: Context): void {
    for (const conn of this.#waiting.keys()) cx.close(conn);
    this.#waiting.clear();
  }

  deadline(): Millis {
    let at = Infinity;
    // Called after every event: the size check saves an iterator.
    if (this.#waiting.size > 0) for (const { until } of this.#waiting.values()) at = Math.min(at, until);
    return at;
  }
  onDeadline(cx: Context): void {
    for (const [conn, { until }] of this.#waiting) {
      if (until > cx.now) continue;
      this.#waiting.delete(conn);
      cx.close(conn);
    }
  }

  verify(audit: Audit): void {
    for (const conn of this.#waiting.keys()) audit.owns(conn, "paused");
  }
}
