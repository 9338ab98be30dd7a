/**
 * The open connections of one library session (K3). It has one to its server. While that server is read-only, a second one
 * may ask another server whether it has a quorum.
 */
import type { ConnId } from "../../../core/actor.ts";
import type { ClientState } from "../../../core/client/events.ts";
import { isFinal } from "../../../core/client/events.ts";

export class Sockets {
  readonly open: Set<ConnId> = new Set();
  /** What has arrived on each connection that asks for a quorum. */
  readonly #answers = new Map<ConnId, string>();

  onDialled(conn: ConnId, isProbe: boolean): void {
    this.open.add(conn);
    if (isProbe) this.#answers.set(conn, "");
  }

  /** Whether these bytes complete the answer of a server that has a quorum. */
  findsQuorum(conn: ConnId, bytes: Uint8Array): boolean {
    const before = this.#answers.get(conn);
    if (before === undefined) return false;
    this.#answers.set(conn, before + String.fromCharCode(...bytes.subarray(0, 2)));
    return this.#answers.get(conn) === "rw";
  }

  /** Undefined unless the library has left a connection open. */
  explainLeak(state: ClientState): string | undefined {
    const most = isFinal(state) ? 0 : state === "connectedReadOnly" ? 2 : 1;
    return this.open.size > most ? `is ${state} with ${this.open.size} open connections` : undefined;
  }
}
