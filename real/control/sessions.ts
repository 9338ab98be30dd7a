/**
 * The sessions that pass the proxy, read from their handshakes. A session is expired by keeping it away until the leader times
 * it out. Closing it would be quicker, but would release its locks before even a correct client could notice.
 */
import type { Millis } from "../../core/actor.ts";
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import { readConnectRequest, readConnectResponse } from "../../core/protocol/headers.ts";
import { PORTS } from "../../sim/wire/tap.ts";
import type { TappedEnd } from "../../sim/wire/tap.ts";
import type { RealEnsemble } from "../ensemble.ts";

export interface Session {
  readonly id: bigint;
  readonly client: string;
  readonly server: string;
  readonly timeout: Millis;
}

const HANDSHAKE_BYTES_MAX = 1024;

export class ProxiedSessions {
  readonly connected: Set<string> = new Set();
  onConnected: (client: string) => void = () => {};
  readonly #ensemble: RealEnsemble;
  readonly #sessions = new Map<bigint, Session>();
  readonly #expiring = new Set<bigint>();
  readonly #handshakes = new WeakMap<TappedEnd, FrameBuffer | "read">();
  /** By the client's end of a connection. */
  readonly #ids = new WeakMap<TappedEnd, bigint>();

  constructor(ensemble: RealEnsemble) {
    this.#ensemble = ensemble;
    ensemble.network.overhear((side, to, bytes, start, end) => {
      if (side.to.endsWith(`:${PORTS.client}`)) this.#read(side, to, bytes.subarray(start, end));
    });
  }

  get open(): Session[] {
    for (const id of this.#sessions.keys()) if (this.#ensemble.events.isClosed(id)) this.#sessions.delete(id);
    return [...this.#sessions.values()];
  }

  /** The open sessions that have a connection at the moment. */
  get attached(): Session[] {
    const ids = new Set([...this.#ensemble.network.standing()].map((side) => this.#ids.get(side)));
    return this.open.filter(({ id }) => ids.has(id));
  }

  expire(id: bigint): void {
    this.#expiring.add(id);
    this.#ensemble.network.reset((near) => this.#ids.get(near) === id);
  }
  isExpiring(id: bigint): boolean {
    return this.#expiring.has(id) && !this.#ensemble.events.isClosed(id);
  }
  heal(): void {
    this.#expiring.clear();
  }

  #read(side: TappedEnd, to: string, bytes: Uint8Array): void {
    const frames = this.#handshakes.get(side) ?? new FrameBuffer(HANDSHAKE_BYTES_MAX);
    if (frames === "read") return;
    frames.accept(bytes);
    const status = frames.next();
    this.#handshakes.set(side, status === "partial" ? frames : "read");
    if (status === "partial") frames.keep();
    if (status !== "frame") return;
    const reader = new Reader(frames.bytes, frames.start, frames.end);
    if (this.#ensemble.names.includes(to)) {
      const { sessionId } = readConnectRequest(reader);
      this.#ids.set(side, sessionId);
      if (this.isExpiring(sessionId)) this.expire(sessionId);
      return;
    }
    const { sessionId: id, timeOut: timeout } = readConnectResponse(reader);
    if (reader.failed || timeout <= 0) return;
    this.#ids.set(side.peer!, id);
    this.#sessions.set(id, { id, client: to, server: side.host.name, timeout });
    this.connected.add(to);
    this.onConnected(to);
  }
}
