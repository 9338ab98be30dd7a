/** A standalone server's part in the session passwords. In place of an election, it closes its clients' connections. */
import type { Context, Millis } from "../actor.ts";
import type { SessionTracker } from "../session/tracker.ts";
import type { ServerParts } from "./server-parts.ts";

export class StandalonePasswords {
  readonly #parts: ServerParts;
  #tickedAt: Millis = 0;

  constructor(parts: ServerParts) {
    this.#parts = parts;
  }

  /** Calls `then` when clients may be served, which may be at once. */
  choose(cx: Context, hasSessions: boolean, then: (cx: Context) => void): void {
    const { passwords } = this.#parts;
    // The members of an earlier ensemble no longer count.
    const heard = [...(passwords.state?.obstacles.keys() ?? [])].map((id) => [id, undefined] as const);
    passwords.lead(cx, { epoch: 0, currentEpoch: 0, offers: [], heard, earlierMembers: [], hasSessions }, then);
  }

  deadline(): Millis {
    const { passwords, config } = this.#parts;
    return Math.min(passwords.file.retryAt, passwords.isWaiting ? this.#tickedAt + config.tickTime : Infinity);
  }

  onDeadline(cx: Context, sessions: SessionTracker): void {
    if (cx.now < this.deadline()) return;
    const { passwords, port } = this.#parts;
    this.#tickedAt = cx.now;
    passwords.file.retry(cx);
    if (!passwords.onTick(cx, cx.now) || !passwords.isOutdated) return;
    // The key has become durable. The change waits for no write, so the connections are closed in the same event.
    this.choose(cx, sessions.size + sessions.local.size > 0, () => {});
    for (const link of port.links()) if (link.phase !== "greeting") port.close(cx, link, "its password changes");
    passwords.onServing(sessions);
  }
}
