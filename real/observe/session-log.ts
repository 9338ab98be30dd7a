/** Records when the proxy has heard from each session, and when a server or this process has kept a client waiting. */
import type { Millis } from "../../core/actor.ts";
import { Code } from "../../core/protocol/codes.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { ClientDecoder } from "../../sim/wire/client-decoder.ts";
import type { TappedEnd } from "../../sim/wire/tap.ts";
import { isInitiator, serverAt } from "../../sim/wire/tap.ts";
import type { FaultProxy } from "../proxy/fault-proxy.ts";

export interface SessionFacts {
  readonly client: string;
  readonly timeout: Millis;
  /** When its client has sent something, thinned out. The first is the time of its opening. */
  readonly heard: Millis[];
  /** When its client has closed it, or has failed to authenticate. */
  closedAt?: Millis;
}

/** From `at` on, `client` has had no answer from `server`. Without both, this process has not run. */
interface Delay {
  readonly at: Millis;
  until: Millis;
  readonly server?: string;
  readonly client?: string;
  /** It counts only because its connection has ended with it. */
  readonly isShort?: true;
}

interface Connection {
  session?: SessionFacts;
  /** The number of requests that the server has not answered. */
  open: number;
  wait?: Delay | undefined;
  /** The latest wait that has ended, and that was long enough for a library to give up. */
  slow?: Delay;
}

/** Of the session timeout. Libraries give a connection up when a ping has had no reply for a third, and kazoo from a sixth on. */
const [LONG, SHORT] = [0.3, 0.13];
const POLL_MS = 20;
const HEARD_PER_TIMEOUT = 20;

export class SessionLog {
  readonly sessions: Map<bigint, SessionFacts> = new Map();
  readonly delays: Delay[] = [];
  /** When a connection has ended before its session was closed. */
  readonly drops: Millis[] = [];
  readonly #network: FaultProxy;
  readonly #now: () => Millis;
  readonly #long: Millis;
  readonly #short: Millis;
  /** By the client's end. */
  readonly #connections = new Map<TappedEnd, Connection>();
  readonly #untap: readonly (() => void)[];
  readonly #timer: NodeJS.Timeout;
  #polledAt: Millis;
  /** The poll before the latest. If this process runs late, the bytes that it reads now may have arrived then. */
  #before: Millis;

  /** Create it before the first client connects. */
  constructor(network: FaultProxy, now: () => Millis, sessionTimeout: Millis) {
    this.#network = network;
    this.#now = now;
    this.#long = 2 * POLL_MS + LONG * sessionTimeout;
    this.#short = 2 * POLL_MS + SHORT * sessionTimeout;
    this.#polledAt = this.#before = now();
    const decoders = new WeakMap<TappedEnd, ClientDecoder>();
    this.#untap = [
      network.overhear((side, _to, bytes, start, end) => {
        if (serverAt(side.to, "client") === undefined) return;
        const clientEnd = isInitiator(side) ? side : side.peer!;
        if (!decoders.has(clientEnd)) decoders.set(clientEnd, this.#decoderFor(clientEnd));
        decoders.get(clientEnd)![clientEnd === side ? "sent" : "received"](bytes.subarray(start, end));
      }),
      network.onForward((side) => this.#endWait(this.#connections.get(side.peer!))),
    ];
    this.#timer = setInterval(() => this.poll(), POLL_MS).unref();
  }

  /** Brings `delays` and `drops` up to date. */
  poll(): void {
    const [earlier, now] = [this.#before, this.#now()];
    [this.#before, this.#polledAt] = [this.#polledAt, now];
    // The replies may have arrived, and not have been read yet.
    if (now - this.#before > this.#long) return void this.delays.push({ at: this.#before, until: now });
    const open = new Set(this.#network.sending());
    for (const [end, own] of this.#connections) {
      const { wait, session } = own;
      if (wait !== undefined && now - wait.at >= this.#long) {
        if (wait.until === wait.at) this.delays.push(wait);
        wait.until = now;
      }
      if (open.has(end)) continue;
      this.#connections.delete(end);
      if (session?.closedAt !== undefined) continue;
      this.drops.push(now);
      this.#endWait(own);
      const { slow } = own;
      if (slow !== undefined && slow.until >= earlier && !this.delays.includes(slow))
        this.delays.push({ ...slow, until: now, isShort: true });
    }
  }

  stop(): void {
    clearInterval(this.#timer);
    for (const untap of this.#untap) untap();
  }

  #endWait(own: Connection | undefined): void {
    if (own?.wait === undefined) return;
    const [wait, now] = [own.wait, this.#now()];
    wait.until = now;
    if (now - wait.at >= this.#short) own.slow = wait;
    own.wait = own.open > 0 ? { ...wait, at: now } : undefined;
  }

  #decoderFor(end: TappedEnd): ClientDecoder {
    const [client, server] = [end.host.name, end.peer!.host.name];
    const own: Connection = { open: 0 };
    this.#connections.set(end, own);
    const wait = (): void => void (own.wait ??= { at: this.#before, until: this.#before, server, client });
    const hear = ({ heard, timeout }: SessionFacts): void => {
      if (this.#now() - (heard.at(-1) ?? -Infinity) > timeout / HEARD_PER_TIMEOUT) heard.push(this.#now());
    };
    const close = (): void => void (own.session && (own.session.closedAt ??= this.#now()));
    return new ClientDecoder({
      connectRequest: wait,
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
        own.open++;
        wait();
        hear(own.session);
        if (type === OpCode.closeSession) close();
      },
      reply: ({ err }) => {
        own.open = Math.max(0, own.open - 1);
        if (err === Code.AUTHFAILED || err === Code.SESSIONCLOSEDREQUIRESASLAUTH) close();
      },
    });
  }
}
