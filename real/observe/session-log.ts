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
interface Delay {
  readonly at: Millis;
  until: Millis;
  readonly server?: string;
  readonly client?: string;
}

interface Connection {
  session?: SessionFacts;
  /** Since the first request after the latest reply. */
  wait?: Delay;
}

/** Of the session timeout. Libraries give a connection up when a ping has had no reply for a third of it. */
const PATIENCE = 0.3;
const POLL_MS = 20;
const HEARD_PER_TIMEOUT = 20;

export class SessionLog {
  readonly sessions: Map<bigint, SessionFacts> = new Map();
  readonly delays: Delay[] = [];
  /** When a connection has ended before its session was closed. */
  readonly drops: Millis[] = [];
  readonly #network: Tappable;
  readonly #now: () => Millis;
  readonly #patience: Millis;
  /** By the client's end of a connection. */
  readonly #connections = new Map<TappedEnd, Connection>();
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
      delete this.#connections.get(clientEnd)?.wait;
      decoders.get(clientEnd)!.received(bytes.subarray(start, end));
    });
    this.#timer = setInterval(() => this.poll(), POLL_MS).unref();
  }

  /** Brings `delays` and `drops` up to date. */
  poll(): void {
    const [before, now] = [this.#polledAt, (this.#polledAt = this.#now())];
    // The replies may have arrived, and not have been read yet.
    if (now - before > this.#patience) return void this.delays.push({ at: before, until: now });
    const standing = new Set(this.#network.standing());
    for (const [end, { wait, session }] of this.#connections) {
      if (!standing.has(end)) {
        this.#connections.delete(end);
        if (session?.closedAt === undefined) this.drops.push(now);
      } else if (wait !== undefined && now - wait.at >= this.#patience) {
        if (wait.until === wait.at) this.delays.push(wait);
        wait.until = now;
      }
    }
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#untap();
  }

  #decoderFor(end: TappedEnd): ClientDecoder {
    const [client, server] = [end.host.name, end.peer!.host.name];
    const own: Connection = {};
    this.#connections.set(end, own);
    const wait = (at: Millis): void => void (own.wait ??= { at, until: at, server, client });
    const hear = ({ heard, timeout }: SessionFacts): void => {
      if (this.#now() - (heard.at(-1) ?? -Infinity) > timeout / HEARD_PER_TIMEOUT) heard.push(this.#now());
    };
    const close = (): void => void (own.session && (own.session.closedAt ??= this.#now()));
    return new ClientDecoder({
      connectRequest: () => wait(this.#now()),
      // A handshake that is refused keeps no session alive.
      connectResponse: ({ sessionId, timeOut: timeout }) => {
        if (timeout <= 0) return;
        own.session = this.sessions.get(sessionId) ?? { client, timeout, heard: [] };
        this.sessions.set(sessionId, own.session);
        hear(own.session);
      },
      request: ({ type }) => {
        // A server answers nothing outside a session.
        if (own.session === undefined || own.session.closedAt !== undefined) return;
        wait(this.#now());
        hear(own.session);
        if (type === OpCode.closeSession) close();
      },
      reply: ({ err }) => {
        if (err === Code.AUTHFAILED || err === Code.SESSIONCLOSEDREQUIRESASLAUTH) close();
      },
    });
  }
}
