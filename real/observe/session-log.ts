/** Records when the proxy has heard from each session, and when a server or this process has kept a client waiting. */
import type { Millis } from "../../core/actor.ts";
import { Code } from "../../core/protocol/codes.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { ClientDecoder } from "../../sim/wire/client-decoder.ts";
import type { Tappable, TappedEnd } from "../../sim/wire/tap.ts";
import { isInitiator, serverAt } from "../../sim/wire/tap.ts";

export interface SessionFacts {
  readonly client: string;
  readonly timeout: Millis;
  /** When its client has sent something, thinned out. The first is the time of its opening. */
  readonly heard: Millis[];
  /** When its client has closed it, or has failed to authenticate. */
  closedAt?: Millis;
}

/** From `at` on, `server` has not answered `client`. Without both, this process has not run. */
export interface Delay {
  readonly at: Millis;
  readonly server?: string;
  readonly client?: string;
}

/** Of the session timeout. Libraries give a connection up when a ping has had no reply for a third of it. */
const PATIENCE = 0.3;
const POLL_MS = 20;
const HEARD_PER_TIMEOUT = 20;

export class SessionLog {
  readonly sessions: Map<bigint, SessionFacts> = new Map();
  readonly delays: Delay[] = [];
  readonly #network: Tappable;
  readonly #now: () => Millis;
  readonly #patience: Millis;
  /** By the client's end of a connection. Infinity once the wait is in `delays`. */
  readonly #waitingSince = new WeakMap<TappedEnd, Millis>();
  readonly #untap: () => void;
  readonly #timer: NodeJS.Timeout;
  #polledAt: Millis;

  /** Create it before the first client connects. */
  constructor(network: Tappable, now: () => Millis, sessionTimeout: Millis) {
    this.#network = network;
    this.#now = now;
    this.#patience = POLL_MS + PATIENCE * sessionTimeout;
    this.#polledAt = now();
    const decoders = new WeakMap<TappedEnd, ClientDecoder>();
    this.#untap = network.overhear((side, _to, bytes, start, end) => {
      if (serverAt(side.to, "client") === undefined) return;
      const clientEnd = isInitiator(side) ? side : side.peer!;
      if (!decoders.has(clientEnd)) decoders.set(clientEnd, this.#decoderFor(clientEnd));
      if (clientEnd === side) return decoders.get(clientEnd)!.sent(bytes.subarray(start, end));
      this.#waitingSince.delete(clientEnd);
      decoders.get(clientEnd)!.received(bytes.subarray(start, end));
    });
    this.#timer = setInterval(() => this.poll(), POLL_MS).unref();
  }

  /** Brings `delays` up to date. */
  poll(): void {
    const [before, now] = [this.#polledAt, (this.#polledAt = this.#now())];
    // The replies may have arrived, and not have been read yet.
    if (now - before > this.#patience) return void this.delays.push({ at: before });
    for (const end of this.#network.standing()) {
      const at = this.#waitingSince.get(end) ?? Infinity;
      if (now - at < this.#patience) continue;
      this.delays.push({ at, server: end.peer!.host.name, client: end.host.name });
      this.#waitingSince.set(end, Infinity);
    }
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#untap();
  }

  #decoderFor(end: TappedEnd): ClientDecoder {
    let session: SessionFacts | undefined;
    const hear = (): void => {
      const now = this.#now();
      if (!this.#waitingSince.has(end)) this.#waitingSince.set(end, now);
      if (session && now - session.heard.at(-1)! > session.timeout / HEARD_PER_TIMEOUT) session.heard.push(now);
    };
    const close = (): void => void (session && (session.closedAt ??= this.#now()));
    return new ClientDecoder({
      connectRequest: ({ sessionId }) => {
        session = this.sessions.get(sessionId);
        hear();
      },
      connectResponse: ({ sessionId, timeOut: timeout }) => {
        if (timeout <= 0 || session !== undefined) return;
        session = { client: end.host.name, timeout, heard: [this.#now()] };
        this.sessions.set(sessionId, session);
      },
      request: ({ type }) => {
        // A server answers nothing after the end of a session.
        if (session?.closedAt === undefined) hear();
        if (type === OpCode.closeSession) close();
      },
      reply: ({ err }) => {
        if (err === Code.AUTHFAILED || err === Code.SESSIONCLOSEDREQUIRESASLAUTH) close();
      },
    });
  }
}
