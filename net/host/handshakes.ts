/** Limits the number of TLS handshakes in progress, which the server's own connection limits do not count. */
import type { Socket } from "node:net";

/** Further clients are refused. Closing the oldest would let none finish when many reconnect at once. */
export const CLIENT_HANDSHAKES_MAX = 4096;
/** On the quorum and election ports the oldest is closed, so that idle connections cannot lock out a member. */
export const PEER_HANDSHAKES_MAX = 64;

export class Handshakes {
  /** Keyed by both ends' addresses, which a TLS socket shares with its underlying socket. Oldest first. */
  readonly #clients: Map<string, Socket> = new Map();
  readonly #peers: Map<string, Socket> = new Map();

  get size(): number {
    return this.#clients.size + this.#peers.size;
  }

  /** False if there is no room for `socket`. */
  begin(socket: Socket, isPeer: boolean): boolean {
    const pending = isPeer ? this.#peers : this.#clients;
    if (!isPeer && pending.size >= CLIENT_HANDSHAKES_MAX) return false;
    if (isPeer && pending.size >= PEER_HANDSHAKES_MAX) {
      const [key, oldest] = pending.entries().next().value!;
      pending.delete(key);
      oldest.destroy();
    }
    const key = keyOf(socket);
    pending.set(key, socket);
    socket.once("close", () => pending.get(key) === socket && pending.delete(key));
    return true;
  }

  /** `socket` is established. It may be the TLS socket above the one that began. */
  end(socket: Socket): void {
    if (this.size === 0) return;
    const key = keyOf(socket);
    if (!this.#clients.delete(key)) this.#peers.delete(key);
  }
}

/** The same for a TLS socket and the socket below it. */
export function keyOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
