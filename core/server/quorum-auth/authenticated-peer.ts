/**
 * Quorum SASL as a layer around the local {@link Peer}, which is unaware of it. The peer learns of an incoming
 * connection only after the other server has authenticated, and its bytes on an outgoing one are held until then.
 */
import type { Actor, Address, CloseCause, ConnId, Context, DiskOp, DiskOutcome, Millis, Port } from "../../actor.ts";
import { invalid } from "../../base/invalid.ts";
import { readGreeting } from "../../protocol/election-messages.ts";
import type { SaslAcceptor, SaslExchange, SaslInitiator, SaslResult } from "../../protocol/sasl.ts";
import type { Peer } from "../peer/peer.ts";
import { Handshake, NOT_ATTEMPTED } from "./handshake.ts";
import type { Audit } from "../../verify.ts";
import { isTlsRecord, USES_TLS } from "../../quorum/contacts.ts";
import type { ContactRefusal, RefusalKind } from "../../quorum/contacts.ts";

export interface QuorumAuth {
  readonly accept: SaslAcceptor;
  /** `quorum.auth.serverRequireSasl`. If false, a server that does not authenticate is admitted too. */
  readonly required: boolean;
  /** Set with `quorum.auth.learnerRequireSasl`. */
  readonly initiate: SaslInitiator | undefined;
}

interface Pending {
  readonly handshake: Handshake;
  readonly remote: Address;
  /** Undefined for an outgoing connection. */
  readonly port: Port | undefined;
  /** Outgoing: what the peer has sent. Incoming: the election greeting. */
  readonly held: Uint8Array[];
  until: Millis;
  /** The local peer has closed the connection, as the server with the smaller id does right after its greeting. */
  closing?: boolean;
  /** Authentication failed, so no more bytes pass. The close event is still to come. */
  failed?: boolean;
}

/** Beyond this many unauthenticated connections, the oldest is closed. */
const INCOMING_MAX = 64;
const WARNING_INTERVAL: Millis = 5000;
/** Distinct reasons logged per interval. Several, so that a frequent one does not hide the real cause. */
const REASONS_MAX = 4;
const TIMED_OUT = "timed out";
const KDC_TIMED_OUT = "timed out; check that the KDC answers";
/** An election greeting begins with a negative version, a quorum packet with a small positive type. */
const GREETING_FIRST_BYTE = 0xff;

function waitsForKdc({ port, handshake }: Pending): boolean {
  return port === undefined && handshake.pollAt !== Infinity;
}

/** A caller's id is known only from its election greeting. */
function otherEnd({ port, remote, held }: Pending): Pick<ContactRefusal, "to" | "from" | "server"> {
  if (port === undefined) return { to: remote };
  const greeting = port === "election" && held.length > 0 ? readGreeting(held[0]!) : undefined;
  return {
    from: remote,
    server: typeof greeting === "object" && greeting.id !== "anonymous" ? greeting.id : undefined,
  };
}

export class AuthenticatedPeer implements Actor {
  readonly #peer: Peer;
  readonly #auth: QuorumAuth;
  readonly #pending = new Map<ConnId, Pending>();
  /** Bytes read ahead on an admitted connection. The peer may pause it before they are delivered. */
  readonly #readAhead = new Map<ConnId, { readonly chunks: Uint8Array[]; paused: boolean }>();
  #contexts: readonly [outer: Context, inner: Context] | undefined;
  #warnedAt: Millis = -Infinity;
  readonly #warnedOf = new Set<string>();

  constructor(peer: Peer, auth: QuorumAuth) {
    this.#peer = peer;
    this.#auth = auth;
  }

  get database(): Peer["database"] {
    return this.#peer.database;
  }
  get monitor(): Peer["monitor"] {
    return this.#peer.monitor;
  }

  onAccepted(cx: Context, conn: ConnId, port: Port, from: Address, subject?: string): void {
    if (port !== "election" && port !== "quorum")
      return this.#peer.onAccepted(this.#inner(cx), conn, port, from, subject);
    const incoming = [...this.#pending].filter(([, each]) => each.port !== undefined && !each.failed);
    if (incoming.length >= INCOMING_MAX) this.#fail(cx, ...incoming[0]!, "too many unauthenticated connections");
    this.#pending.set(conn, {
      handshake: new Handshake(conn),
      remote: from,
      port,
      held: [],
      until: this.#timeoutAt(cx),
    });
  }

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    const pending = this.#pending.get(conn);
    if (pending === undefined) {
      this.#readAhead.get(conn)?.chunks.push(bytes.slice());
      return this.#readAhead.has(conn) ? this.#deliver(cx) : this.#peer.onReceived(this.#inner(cx), conn, bytes);
    }
    if (pending.failed) return;
    const { handshake, port, held } = pending;
    handshake.input.accept(bytes);
    handshake.input.keep();
    if (isTlsRecord(handshake.input.unread()))
      return this.#fail(cx, conn, pending, invalid(cx, "message", USES_TLS), "tls");
    if (port === "election" && held.length === 0) {
      const greeting = readGreeting(handshake.input.unread());
      if (greeting === "partial") return;
      if (greeting === "malformed") return this.#fail(cx, conn, pending, invalid(cx, "message", "malformed greeting"));
      held.push(handshake.input.unread().slice(0, greeting.length));
      handshake.input.at += greeting.length;
    }
    this.#conclude(cx, conn, pending, this.#advance(cx, pending));
  }

  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    const pending = this.#pending.get(conn);
    // A greeting alone asks this server to connect back.
    if (pending?.port === "election" && pending.held.length > 0 && !pending.failed)
      this.#conclude(cx, conn, pending, NOT_ATTEMPTED);
    // The other server's time limit may run out first.
    const isAboutToTimeOut = pending !== undefined && pending.until - cx.now < this.#peer.config.tickTime;
    if (isAboutToTimeOut && waitsForKdc(pending)) this.#warn(cx, pending, KDC_TIMED_OUT, "login");
    const isKnownToPeer = this.#pending.get(conn)?.port === undefined;
    pending?.handshake.dispose();
    this.#pending.delete(conn);
    this.#readAhead.delete(conn);
    if (isKnownToPeer)
      this.#peer.onClosed(this.#inner(cx), conn, pending?.failed && !pending.closing ? "refused" : cause);
  }

  deadline(): Millis {
    let at = this.#peer.deadline();
    for (const { until, handshake } of this.#pending.values()) at = Math.min(at, until, handshake.pollAt);
    for (const { paused } of this.#readAhead.values()) if (!paused) return 0;
    return at;
  }

  onDeadline(cx: Context): void {
    for (const [conn, pending] of this.#pending) {
      const { pollAt } = pending.handshake;
      const reason = waitsForKdc(pending) ? KDC_TIMED_OUT : TIMED_OUT;
      if (pending.until <= cx.now) this.#conclude(cx, conn, pending, { ok: false, reason });
      else if (pollAt <= cx.now) this.#conclude(cx, conn, pending, this.#advance(cx, pending));
    }
    this.#deliver(cx);
    if (this.#peer.deadline() <= cx.now) this.#peer.onDeadline(this.#inner(cx));
  }

  onStarted(cx: Context): void {
    this.#peer.onStarted(this.#inner(cx));
  }
  onConnected(cx: Context, conn: ConnId): void {
    this.#peer.onConnected(this.#inner(cx), conn);
  }
  onDrained(cx: Context, conn: ConnId): void {
    this.#peer.onDrained(this.#inner(cx), conn);
  }
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    this.#peer.onDiskDone(this.#inner(cx), op, outcome);
  }
  onStopRequested(cx: Context): void {
    this.#peer.onStopRequested(this.#inner(cx));
  }

  #advance(cx: Context, { handshake, port }: Pending): SaslResult | undefined {
    if (port !== undefined) return handshake.accept(cx, (first) => this.#acceptMember(first));
    return handshake.started ? handshake.continueInitiating(cx) : NOT_ATTEMPTED;
  }

  /** Any user of a Kerberos realm can get a ticket, so the principal must name a member's host (CVE-2023-44981). */
  *#acceptMember(first: Uint8Array): SaslExchange {
    const result = yield* this.#auth.accept(first);
    if (!result.ok || result.host === undefined) return result;
    const addresses = this.#peer.view
      .configs()
      .flatMap(({ members }) => [...members.values()].flatMap((member) => member.quorumAddresses));
    const isMember = addresses.some(
      (address) => address.slice(0, address.lastIndexOf(":")).toLowerCase() === result.host!.toLowerCase(),
    );
    return isMember ? result : { ok: false, reason: `${result.user} does not name the host of a member` };
  }

  #conclude(cx: Context, conn: ConnId, pending: Pending, result: SaslResult | undefined): void {
    if (result === undefined) return;
    const { handshake, port, held, remote } = pending;
    const failure = !result.ok && (port === undefined || this.#auth.required) ? result.reason : undefined;
    if (failure !== undefined)
      return this.#fail(cx, conn, pending, failure, failure === TIMED_OUT ? "protocol" : "login");
    this.#peer.contacts.onPassed({ kind: "login", ...otherEnd(pending) });
    handshake.dispose();
    this.#pending.delete(conn);
    // Held bytes are dropped: they may be the FOLLOWERINFO of a role that has ended.
    if (pending.closing) return cx.close(conn);
    if (port === undefined) for (const bytes of held.splice(0)) cx.send(conn, bytes);
    this.#readAhead.set(conn, { chunks: [...held, handshake.input.unread()], paused: false });
    if (port !== undefined) this.#peer.onAccepted(this.#inner(cx), conn, port, remote);
    this.#deliver(cx);
  }

  #deliver(cx: Context): void {
    for (const [conn, ahead] of this.#readAhead) {
      while (!ahead.paused && this.#readAhead.has(conn)) {
        const bytes = ahead.chunks.shift();
        if (bytes === undefined) this.#readAhead.delete(conn);
        else if (bytes.length > 0) this.#peer.onReceived(this.#inner(cx), conn, bytes);
      }
    }
  }

  #fail(cx: Context, conn: ConnId, pending: Pending, reason: string, kind: RefusalKind = "protocol"): void {
    pending.failed = true;
    pending.until = Infinity;
    pending.handshake.dispose();
    cx.close(conn);
    this.#warn(cx, pending, reason, kind);
  }

  #warn(cx: Context, pending: Pending, reason: string, kind: RefusalKind): void {
    const { remote, port } = pending;
    const shown = kind === "login" && port !== undefined ? "this server refused it, and its log says why" : reason;
    this.#peer.contacts.onRefused(cx.now, { kind, reason: shown, ...otherEnd(pending) });
    if (cx.now >= this.#warnedAt + WARNING_INTERVAL) {
      this.#warnedAt = cx.now;
      this.#warnedOf.clear();
    }
    if (this.#warnedOf.has(reason) || this.#warnedOf.size >= REASONS_MAX) return;
    this.#warnedOf.add(reason);
    cx.facts.log("warn", "quorum authentication failed", { remote, reason });
  }

  #timeoutAt(cx: Context): Millis {
    return cx.now + this.#peer.ensemble.syncLimit * this.#peer.config.tickTime;
  }

  /** The peer's first bytes on an outgoing connection start the exchange. */
  #hold(cx: Context, conn: ConnId, pending: Pending, bytes: Uint8Array): void {
    const { handshake } = pending;
    if (pending.failed || pending.closing) return;
    if (!handshake.started && bytes[0] === GREETING_FIRST_BYTE) cx.send(conn, bytes);
    else pending.held.push(bytes);
    if (handshake.started) return;
    pending.until = this.#timeoutAt(cx);
    this.#conclude(cx, conn, pending, handshake.initiate(cx, this.#auth.initiate!(pending.remote)));
  }

  #inner(cx: Context): Context {
    if (this.#contexts?.[0] !== cx) this.#contexts = [cx, this.#intercept(cx)];
    return this.#contexts[1];
  }

  #intercept(cx: Context): Context {
    const flow = (action: "pause" | "resume") => (conn: ConnId) => {
      const ahead = this.#readAhead.get(conn);
      if (ahead !== undefined) ahead.paused = action === "pause";
      cx[action](conn);
    };
    return {
      get now() {
        return cx.now;
      },
      get wall() {
        return cx.wall;
      },
      facts: cx.facts,
      pool: cx.pool,
      randomBytes: cx.randomBytes,
      connect: (remote) => {
        const conn = cx.connect(remote);
        if (this.#auth.initiate !== undefined)
          this.#pending.set(conn, {
            handshake: new Handshake(conn),
            remote,
            port: undefined,
            held: [],
            until: Infinity,
          });
        return conn;
      },
      send: (conn, bytes, start, end) => {
        const pending = this.#pending.get(conn);
        if (pending === undefined) cx.send(conn, bytes, start, end);
        else this.#hold(cx, conn, pending, bytes.slice(start, end));
      },
      close: (conn, within) => {
        const pending = this.#pending.get(conn);
        this.#readAhead.delete(conn);
        if (pending?.handshake.started) pending.closing = true;
        else cx.close(conn, within);
      },
      pause: flow("pause"),
      resume: flow("resume"),
      queued: cx.queued.bind(cx),
      append: cx.append.bind(cx),
      reserve: cx.reserve.bind(cx),
      sync: cx.sync.bind(cx),
      syncDirectory: cx.syncDirectory.bind(cx),
      readAt: cx.readAt.bind(cx),
      list: cx.list.bind(cx),
      rename: cx.rename.bind(cx),
      remove: cx.remove.bind(cx),
      truncate: cx.truncate.bind(cx),
      inspect: () => cx.inspect!(),
      reclaim: () => cx.reclaim!(),
      halt: cx.halt.bind(cx),
    };
  }

  /** This layer knows the state of a connection that is not admitted yet, so it speaks first. */
  verify(audit: Audit): void {
    for (const [conn, { failed, handshake, port }] of this.#pending) {
      audit.holds(audit.willClose(conn), "a connection that authenticates has not ended");
      if (failed === true) audit.owns(conn, "closed");
      else if (handshake.started || port !== undefined) audit.owns(conn, "open");
    }
    for (const conn of this.#readAhead.keys())
      audit.holds(audit.willClose(conn), "a connection with bytes read ahead has not ended");
    this.#peer.verify(audit);
  }
}
