/** Records which sessions the simulated servers have opened, closed and expired. The record survives their crashes. */
import type { ServerMark } from "../../core/actor.ts";
import type { Observer } from "../../sim/faults/fact-listener.ts";

export class SessionLog implements Observer {
  /** Local sessions are not here: they have no transactions. */
  readonly isOpen: Map<bigint, boolean> = new Map();
  readonly expired: Set<unknown> = new Set();

  onSessionOpened(_host: string, session: bigint): void {
    if (!this.isOpen.has(session)) this.isOpen.set(session, true);
  }
  onSessionClosed(_host: string, session: bigint): void {
    this.isOpen.set(session, false);
  }
  onMark(_host: string, mark: ServerMark, session?: string): void {
    if (mark === "sessionExpired" || mark === "localSessionExpired") this.expired.add(session);
  }
}
