/** The sessions of one process, read from the handshakes on the wire, so that any client library works. */
import type { Actor, Address, ConnId, Millis } from "../../core/actor.ts";
import { SESSION_NONE } from "../../core/base/ids.ts";
import type { SessionId } from "../../core/base/ids.ts";
import type { ClientOptions } from "../../core/client/options.ts";
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import { readConnectRequest, readConnectResponse } from "../../core/protocol/headers.ts";

/** A longer frame is not a connect response. */
const BYTES_MAX = 100;

export class Sessions {
  readonly #handshakes: Map<ConnId, { readonly frames: FrameBuffer; readonly requested: Millis } | "known"> = new Map();
  /** Clients for which the test chose no session timeout. */
  readonly withDefaultTimeout: Set<Actor> = new Set();
  /** The timeout that a client on sockets asks for because the code under test chose none. */
  defaultTimeout: Millis | undefined;
  /** `requested` is 0 where the test chose none. */
  onRequested: (requested: Millis) => void = () => {};
  onOpened: (id: SessionId, requested: Millis, granted: Millis) => void = () => {};
  readonly #resumeOptions: Map<SessionId, Pick<ClientOptions, "session" | "sessionTimeout">> = new Map();

  readonly #connected: Map<ConnId, bigint> = new Map();

  isConnected(id: bigint): boolean {
    return [...this.#connected.values()].includes(id);
  }
  closed(conn: ConnId): void {
    this.#connected.delete(conn);
  }

  /** Client options that resume each session. */
  get keys(): readonly Pick<ClientOptions, "session" | "sessionTimeout">[] {
    return [...this.#resumeOptions.values()];
  }

  sent(conn: ConnId, to: Address, bytes: Uint8Array, client: Actor): void {
    if (this.#handshakes.has(conn) || !to.endsWith(":2181")) return;
    const reader = new Reader(bytes.subarray(4));
    const { timeOut } = readConnectRequest(reader);
    const requested =
      reader.failed || this.withDefaultTimeout.has(client) || timeOut === this.defaultTimeout ? 0 : timeOut;
    this.#handshakes.set(conn, { frames: new FrameBuffer(BYTES_MAX), requested });
    this.onRequested(requested);
  }

  received(conn: ConnId, bytes: Uint8Array): void {
    const handshake = this.#handshakes.get(conn) ?? "known";
    if (handshake === "known") return;
    const { frames, requested } = handshake;
    frames.accept(bytes);
    const status = frames.next();
    if (status === "partial") return frames.keep();
    this.#handshakes.set(conn, "known");
    if (status === "malformed") return;
    const { sessionId: id, passwd, timeOut } = readConnectResponse(new Reader(frames.bytes, frames.start, frames.end));
    if (id === SESSION_NONE || passwd === null) return;
    this.#connected.set(conn, id);
    if (!this.#resumeOptions.has(id)) this.onOpened(id, requested, timeOut);
    this.#resumeOptions.set(id, { session: { id, password: passwd.slice() }, sessionTimeout: timeOut });
  }
}
