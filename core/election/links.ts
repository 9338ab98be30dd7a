/**
 * The connections of the election port (Java: QuorumCnxManager). Each pair of servers has one link, opened by the
 * larger id and used both ways, with at most one queued message. It begins with a greeting (Java: InitialMessage).
 *
 * Java dials and greets again only with its next notification, and keeps a silent link. Here a looking server does both
 * on timers (link.ts), so it finds a restarted voter sooner. At an election's timeout it replaces a silent link.
 *
 * A link to a member opens only if link-admission.ts has confirmed the other end. Any other server may ask who leads.
 *
 * Dialling, accepting and closing are in one class, because each of them can replace a peer's only link.
 */
import type { Address, CloseCause, ConnId, Context, Millis } from "../actor.ts";
import type { Invalid } from "../base/invalid.ts";
import type { Prng } from "../base/prng.ts";
import { ELECTION_UNKNOWN_MAX } from "../limits.ts";
import { QUEUED_HIGH_WATER } from "../outbox.ts";
import { ASKER, asKey, encodeVerdict } from "../protocol/admission-messages.ts";
import { readGreeting, writeGreeting, writeWithReport } from "../protocol/election-messages.ts";
import type { Greeting } from "../protocol/election-messages.ts";
import { Writer } from "../jute/writer.ts";
import { addressesOf, usableAddresses } from "./addresses.ts";
import { Admission } from "./admission.ts";
import type { ElectionHost } from "./host.ts";
import {
  CALLBACK_WAIT,
  GREETING_TIMEOUT,
  Link,
  NO_BYTES,
  RemotePeer,
  RETRY_MAX,
  RETRY_MIN,
  SILENCE_MAX,
} from "./link.ts";
import { LinkAdmission } from "./link-admission.ts";
import { invariant } from "../invariant.ts";
import type { Audit } from "../verify.ts";
import { isTlsRecord, USES_TLS } from "../quorum/contacts.ts";
import type { RefusalKind } from "../quorum/contacts.ts";

const WITHOUT_PEER: readonly Link["state"][] = ["greeting", "confirming", "answered"];

interface LinksListener {
  /** `bytes` are valid during the call only. `id` is negative for an observer without an id. */
  onFrame(cx: Context, id: number, bytes: Uint8Array, start: number, end: number): void;
  /** A link came up or broke, or an attempt failed. */
  onReachabilityChanged(cx: Context): void;
  /** This server's present notification for `id`. Undefined if it answers none now. */
  notificationFor(id: number): Uint8Array | undefined;
}

/** The event handlers that return a boolean return false for a connection of another owner. */
export class Links {
  readonly admission: Admission;
  readonly #checks: LinkAdmission;
  readonly #host: ElectionHost;
  readonly #listener: LinksListener;
  readonly #prng: Prng;
  readonly #conns: Map<ConnId, Link> = new Map();
  readonly #peers: Map<number, RemotePeer> = new Map();
  readonly #writer = new Writer();
  #running = false;
  /** Broken links are dialed again. */
  #reconnects = false;
  #lastAnonymous = 0;
  #deadline: Millis = Infinity;

  constructor(host: ElectionHost, prng: Prng, listener: LinksListener) {
    this.#host = host;
    this.admission = new Admission(host);
    this.#checks = new LinkAdmission(host, this.admission, {
      conns: this.#conns,
      peers: this.#peers,
      accept: this.#accept.bind(this),
      open: this.#open.bind(this),
      drop: this.#drop.bind(this),
      markDown: this.#markDown.bind(this),
      updateDeadline: this.#updateDeadline.bind(this),
      notify: (cx, link, id) => {
        const message = listener.notificationFor(id);
        if (message !== undefined) this.#sendWithReport(cx, link, message);
      },
    });
    this.#listener = listener;
    this.#prng = prng;
  }

  start(): void {
    this.#running = true;
    this.admission.updateOwnAddress();
  }

  /** Keeps a link to every voter until {@link stopReconnecting}, and forgets which of them were down. */
  connectAll(cx: Context): void {
    this.#reconnects = true;
    for (const id of this.#host.view.voters()) {
      if (id === this.#host.myId) continue;
      const peer = this.#peerOf(id);
      peer.wanted = true;
      peer.retryPause = 0;
      if (peer.down) peer.retryAt = cx.now;
      peer.down = false;
      this.#dialIfDue(cx, peer);
    }
    this.#updateDeadline();
  }

  /** From now on a peer is dialed only to answer its greeting, or to send it a message. */
  stopReconnecting(): void {
    this.#reconnects = false;
    for (const peer of this.#peers.values()) peer.wanted = false;
    this.#updateDeadline();
  }

  /** `message` is kept, not copied. It replaces one that is still queued. A non-member needs an open link. */
  send(cx: Context, id: number, message: Uint8Array): void {
    const peer = this.#host.view.has(id) ? this.#peerOf(id) : this.#peers.get(id);
    if (peer === undefined) return;
    peer.last = message;
    peer.waiting = true;
    this.#checks.dropUnconfirmed(cx, peer);
    if (peer.link !== undefined) return this.#flush(cx, peer, peer.link);
    peer.wanted = true;
    this.#dialIfDue(cx, peer);
    this.#updateDeadline();
  }

  /** Replaces the message that `id` gets again when it reconnects. */
  replaceLast(id: number, message: Uint8Array): void {
    const peer = this.#peers.get(id);
    if (peer?.last !== undefined) peer.last = message;
  }

  /** A peer that reconnects gets no earlier message. */
  forgetLast(): void {
    for (const peer of this.#peers.values()) {
      peer.last = undefined;
      peer.waiting = false;
    }
  }

  /** Replaces the links that may be half-open. */
  renewSilent(cx: Context): void {
    for (const peer of this.#peers.values()) {
      const { link } = peer;
      if (link === undefined || !this.#host.view.has(peer.id)) continue;
      if (cx.now - Math.max(peer.heardAt, peer.triedAt) >= SILENCE_MAX) this.#dial(cx, peer);
    }
    this.#updateDeadline();
  }

  /** There is no link to `id`, and an attempt since {@link connectAll} has failed at all its addresses. */
  isDown(id: number): boolean {
    return this.#peers.get(id)?.down === true;
  }

  wasHeard(id: number): boolean {
    return this.#peers.get(id)?.link?.wasHeard === true;
  }

  /** Whether `id` has refused this server's call, because its line for this server has not confirmed it. */
  isDeniedBy(id: number): boolean {
    return this.#peers.get(id)?.link?.isDenied === true;
  }

  isUp(id: number): boolean {
    return this.#peers.get(id)?.link !== undefined;
  }

  /** Links to servers that no configuration names any more are closed. */
  viewChanged(cx: Context): void {
    // For every configuration, because a server may first have to dial after it is removed.
    this.admission.updateOwnAddress();
    for (const peer of this.#peers.values()) {
      if (peer.id < 0 || this.#host.view.has(peer.id)) continue;
      this.#peers.delete(peer.id);
      if (peer.link !== undefined) this.#drop(cx, peer.link);
      if (peer.attempt !== undefined) this.#drop(cx, peer.attempt);
    }
    this.#updateDeadline();
  }

  onAccepted(cx: Context, conn: ConnId, from: Address): void {
    const link = new Link(conn, cx.now, GREETING_TIMEOUT);
    link.from = from;
    this.#conns.set(conn, link);
    if (!this.#running) return this.#drop(cx, link);
    const unknown = [...this.#conns.values()].filter(({ state }) => WITHOUT_PEER.includes(state));
    if (unknown.length > ELECTION_UNKNOWN_MAX)
      this.#refuse(cx, unknown[0]!, "too many connections without a handshake");
    this.#updateDeadline();
  }

  onConnected(cx: Context, conn: ConnId): boolean {
    const link = this.#conns.get(conn);
    if (link === undefined) return this.admission.questions.onConnected(cx, conn);
    if (link.state !== "dialing") return true;
    const peer = link.peer!;
    peer.attempt = undefined;
    peer.down = false;
    // A smaller id never dials the address in a greeting, so the key takes its place.
    const key = peer.id < this.#host.myId ? this.admission.keyFor(cx, link.to) : undefined;
    // In one piece, and at once: Java reads it with one call, in the thread that accepts.
    writeGreeting(this.#writer.clear(), this.#host.myId, key ?? this.admission.ownAddress);
    cx.send(conn, this.#writer.bytes, 0, this.#writer.length);
    if (peer.id > this.#host.myId) {
      // The greeting asks the larger id to connect back.
      peer.retryAt = cx.now + CALLBACK_WAIT;
      if (this.admission.isOn) Object.assign(link, { state: "greeted", until: peer.retryAt });
      else this.#drop(cx, link);
    } else if (key === undefined) this.#open(cx, link, peer);
    else this.#checks.openDialled(cx, link, peer);
    this.#updateDeadline();
    return true;
  }

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): boolean {
    const link = this.#conns.get(conn);
    if (link === undefined) return this.admission.questions.onReceived(cx, conn, bytes);
    if (link.state === "greeting") this.#onGreetingBytes(cx, link, bytes);
    else if (link.state === "open") this.#onFrameBytes(cx, link, bytes);
    else if (link.state === "greeted") this.#checks.onGreetedBytes(cx, link, bytes);
    this.#updateDeadline();
    return true;
  }

  onDrained(cx: Context, conn: ConnId): boolean {
    const link = this.#conns.get(conn);
    if (link === undefined) return false;
    if (link.state === "open" && link.peer!.waiting) this.#flush(cx, link.peer!, link);
    return true;
  }

  onClosed(cx: Context, conn: ConnId, cause: CloseCause): boolean {
    const link = this.#conns.get(conn);
    if (link === undefined) return this.admission.questions.onClosed(cx, conn);
    this.#conns.delete(conn);
    if (link.state === "dialing") this.#onAttemptFailed(cx, link, cause);
    else if (link.state === "open") this.#onBroken(cx, link, cause);
    this.#updateDeadline();
    return true;
  }

  deadline(): Millis {
    return Math.min(this.#deadline, this.admission.questions.deadline());
  }

  onDeadline(cx: Context): void {
    this.admission.questions.onDeadline(cx);
    if (cx.now < this.#deadline) return;
    for (const link of this.#conns.values()) {
      if (link.until > cx.now) continue;
      if (link.state === "dialing") {
        this.#drop(cx, link);
        this.#onAttemptFailed(cx, link, "unreachable");
      } else if (link.state === "answered" || link.state === "greeted") this.#drop(cx, link);
      else this.#refuse(cx, link, "the handshake timed out");
    }
    for (const peer of this.#peers.values()) this.#dialIfDue(cx, peer);
    this.#updateDeadline();
  }

  // Connecting

  #dialIfDue(cx: Context, peer: RemotePeer): void {
    if (this.#running && peer.dialAt <= cx.now && this.#peers.get(peer.id) === peer) this.#dial(cx, peer);
  }

  #dial(cx: Context, peer: RemotePeer): void {
    const { attempt } = peer;
    if (attempt !== undefined) {
      // An old attempt is replaced: TCP repeats its SYN seconds apart, and would be slow to find a restarted server.
      if (cx.now - attempt.since < CALLBACK_WAIT) return;
      this.#drop(cx, attempt);
      peer.attempt = undefined;
      // If the listed address drops packets, the caller has to learn why it is refused.
      if (this.admission.isOn && attempt.fallbacks.length > 0) return this.#dialNext(cx, peer, attempt.fallbacks);
    }
    const addresses = addressesOf(this.#host.view, peer.id, peer.advertised);
    peer.triedAt = cx.now;
    if (addresses.length === 0) return this.#markDown(cx, peer, "it has no address");
    this.#dialNext(cx, peer, addresses);
  }

  #dialNext(cx: Context, peer: RemotePeer, addresses: readonly Address[]): void {
    const link = new Link(cx.connect(addresses[0]!), cx.now, this.#host.ensemble.electionConnectTimeout, peer);
    this.#conns.set(link.conn, link);
    link.to = addresses[0];
    link.fallbacks = addresses.slice(1);
    peer.attempt = link;
  }

  #onAttemptFailed(cx: Context, link: Link, cause: CloseCause): void {
    const peer = link.peer!;
    peer.attempt = undefined;
    if (link.fallbacks.length > 0) this.#dialNext(cx, peer, link.fallbacks);
    else this.#markDown(cx, peer, cause);
  }

  #markDown(cx: Context, peer: RemotePeer, cause: string): void {
    const isNews = this.#lengthenPause(peer);
    const [place] = addressesOf(this.#host.view, peer.id, peer.advertised);
    cx.facts.log(isNews ? "warn" : "debug", "cannot connect for elections", { server: peer.id, place, cause });
    peer.down = true;
    // If there still is a link, it was being replaced because it had gone silent.
    if (peer.link !== undefined) this.#drop(cx, peer.link);
    peer.link = undefined;
    peer.wanted &&= this.#reconnects;
    peer.retryAt = cx.now + peer.retryPause + this.#prng.below(RETRY_MIN / 4);
    this.#forgetNonMember(peer);
    this.#listener.onReachabilityChanged(cx);
  }

  /** Doubles the retry pause. True when it reaches its maximum: an earlier warning would come at every startup. */
  #lengthenPause(peer: RemotePeer): boolean {
    const before = peer.retryPause;
    peer.retryPause = Math.min(Math.max(before * 2, RETRY_MIN), RETRY_MAX);
    return before < RETRY_MAX && peer.retryPause === RETRY_MAX;
  }

  #onBroken(cx: Context, link: Link, cause: CloseCause): void {
    const peer = link.peer!;
    // A link without bytes counts as a failed attempt: in TLS 1.3 the dialer is connected before its certificate is checked.
    const isNews = !link.wasHeard && this.#lengthenPause(peer);
    const message = `an election link broke${link.wasHeard ? "" : " before anything came"}`;
    cx.facts.log(isNews ? "warn" : "debug", message, { server: peer.id, cause });
    peer.link = undefined;
    // Dial at once, because the election does not wait for a peer that is down. The pause prevents a busy loop with two
    // servers of one id, or with a larger id that is about to connect back.
    const pause = peer.id > this.#host.myId ? CALLBACK_WAIT : RETRY_MIN;
    peer.retryAt = Math.max(cx.now, peer.triedAt + Math.max(pause, peer.retryPause));
    peer.wanted &&= this.#reconnects;
    this.#forgetNonMember(peer);
    this.#dialIfDue(cx, peer);
    this.#listener.onReachabilityChanged(cx);
  }

  // Greetings

  #onGreetingBytes(cx: Context, link: Link, bytes: Uint8Array): void {
    const head = new Uint8Array(link.head.length + bytes.length);
    head.set(link.head);
    head.set(bytes, link.head.length);
    const greeting = readGreeting(head);
    if (greeting === "malformed") return this.#refuseMalformed(cx, link, "malformed handshake", head);
    if (greeting === "partial") return void (link.head = head);
    link.head = NO_BYTES;
    const { id } = greeting;
    const rest = head.subarray(greeting.length);
    if (!this.admission.isOn || id === "anonymous" || id <= this.#host.myId) this.#accept(cx, link, greeting, rest);
    else if (id >= ASKER) this.#checks.onQuestion(cx, link, id - ASKER, asKey(greeting.addresses[0]));
    else this.#checks.confirm(cx, link, { ...greeting, id }, rest);
  }

  /** `rest` has followed the greeting. */
  #accept(cx: Context, link: Link, greeting: Greeting, rest: Uint8Array): void {
    const peer = this.#onGreeting(cx, link, greeting);
    if (peer === undefined) return;
    this.#open(cx, link, peer);
    if (link.state === "open" && rest.length > 0) this.#onFrameBytes(cx, link, rest);
  }

  /** Returns the peer of this link, or undefined after closing it. */
  #onGreeting(cx: Context, link: Link, greeting: Greeting): RemotePeer | undefined {
    const { myId, view } = this.#host;
    if (greeting.id === myId) return this.#refuse(cx, link, `it says it is ${myId}, as this server is`, "sameId");
    const known = greeting.id !== "anonymous" && view.has(greeting.id);
    if (!known && [...this.#peers.keys()].filter((id) => !view.has(id)).length >= ELECTION_UNKNOWN_MAX)
      return this.#refuse(cx, link, "too many unknown servers");
    if (greeting.id === "anonymous") return this.#peerOf(--this.#lastAnonymous);
    const peer = this.#peerOf(greeting.id);
    peer.advertised = usableAddresses(greeting.addresses);
    peer.down = false;
    if (peer.id > myId) return peer;
    this.#checks.endGreeting(cx, link, peer);
    // A recent link may have been opened while this greeting was in flight. An older one is broken on the peer's side.
    if (peer.link !== undefined) {
      if (cx.now - peer.link.since < CALLBACK_WAIT) return undefined;
      this.#drop(cx, peer.link);
      peer.link = undefined;
    }
    peer.wanted = true;
    this.#dial(cx, peer);
    return undefined;
  }

  #open(cx: Context, link: Link, peer: RemotePeer): void {
    invariant(link.state !== "open" && link.state !== "closing", "a link opens once");
    if (peer.link !== undefined) this.#drop(cx, peer.link);
    link.state = "open";
    link.until = Infinity;
    link.peer = peer;
    peer.link = link;
    peer.heardAt = cx.now;
    peer.greetings = 0;
    peer.down = false;
    if (peer.attempt !== undefined) {
      this.#drop(cx, peer.attempt);
      peer.attempt = undefined;
    }
    if (this.admission.isOn) this.#checks.noteOpened(cx, link, peer);
    cx.facts.log("debug", "an election link is up", { server: peer.id });
    if (peer.last !== undefined) this.#flush(cx, peer, link);
    this.#listener.onReachabilityChanged(cx);
  }

  // Messages

  #flush(cx: Context, peer: RemotePeer, link: Link): void {
    invariant(link.state === "open", "notifications follow the greeting");
    // A peer that does not read gets only the newest message when it resumes.
    peer.waiting = cx.queued(link.conn) > QUEUED_HIGH_WATER;
    if (peer.waiting) return;
    if (link.verdict !== undefined) cx.send(link.conn, encodeVerdict(link.verdict));
    link.verdict = undefined;
    this.#sendWithReport(cx, link, peer.last!);
  }

  #sendWithReport(cx: Context, link: Link, message: Uint8Array): void {
    const report = this.#host.report?.();
    if (report === undefined) return cx.send(link.conn, message);
    writeWithReport(this.#writer.clear(), message, report);
    cx.send(link.conn, this.#writer.bytes, 0, this.#writer.length);
  }

  #onFrameBytes(cx: Context, link: Link, bytes: Uint8Array): void {
    const { frames } = link;
    const peer = link.peer!;
    peer.heardAt = cx.now;
    peer.retryPause = 0;
    link.wasHeard = true;
    frames.accept(bytes);
    for (;;) {
      const status = frames.next();
      if (status === "malformed" || (status === "frame" && frames.start === frames.end)) {
        this.#refuseMalformed(cx, link, "malformed frame", bytes);
        peer.link = undefined;
        peer.retryAt = cx.now + CALLBACK_WAIT;
        this.#forgetNonMember(peer);
        return this.#listener.onReachabilityChanged(cx);
      }
      if (status === "partial") break;
      if (this.#checks.dropUnconfirmed(cx, peer)) return this.#listener.onReachabilityChanged(cx);
      if (this.#checks.takeVerdict(cx, link, peer)) continue;
      this.#listener.onFrame(cx, peer.id, frames.bytes, frames.start, frames.end);
      // The listener may have closed the link.
      if (link.state !== "open") return;
    }
    frames.keep();
  }

  // Bookkeeping

  #peerOf(id: number): RemotePeer {
    const peer = this.#peers.get(id) ?? new RemotePeer(id);
    this.#peers.set(id, peer);
    return peer;
  }

  /** Called when `peer` has lost its link. A forgotten peer is not dialed again. */
  #forgetNonMember(peer: RemotePeer): void {
    if (peer.attempt === undefined && !this.#host.view.has(peer.id)) this.#peers.delete(peer.id);
  }

  #refuseMalformed(cx: Context, link: Link, reason: string, bytes: Uint8Array): void {
    if (isTlsRecord(bytes)) this.#refuse(cx, link, USES_TLS, "tls", "message");
    else this.#refuse(cx, link, reason, "protocol", "message");
  }

  #refuse(cx: Context, link: Link, reason: string, kind: RefusalKind = "protocol", invalid?: Invalid): undefined {
    const { from } = link;
    this.#host.contacts?.onRefused(cx.now, { kind, reason, from, server: link.peer?.id });
    const server = link.peer?.id ?? "unknown";
    cx.facts.log("warn", "closing an election connection", {
      server,
      reason,
      ...(from && { from }),
      ...(invalid && { invalid }),
    });
    if (invalid !== undefined) cx.facts.refused?.(invalid, `closing an election connection: ${reason}`);
    this.#drop(cx, link);
  }

  #drop(cx: Context, link: Link): void {
    if (link.state === "closing") return;
    link.state = "closing";
    link.until = Infinity;
    link.head = NO_BYTES;
    link.frames.clear();
    cx.close(link.conn);
  }

  /** Linear in the links, which are few and idle outside elections. */
  #updateDeadline(): void {
    this.#deadline = Infinity;
    if (!this.#running) return;
    for (const { until } of this.#conns.values()) this.#deadline = Math.min(this.#deadline, until);
    for (const { dialAt } of this.#peers.values()) this.#deadline = Math.min(this.#deadline, dialAt);
  }

  verify(audit: Audit, mayReconnect: boolean): void {
    const [conns, peers] = [[...this.#conns.values()], [...this.#peers.values()]];
    this.admission.questions.verify(audit);
    for (const { conn, state, frames } of conns) {
      audit.owns(conn, state === "closing" ? "closed" : state === "confirming" ? "paused" : "open");
      frames.verify(audit);
    }
    audit.sameItems(
      "the election links of peers",
      peers.flatMap(({ link }) => link ?? []),
      conns.filter(({ state }) => state === "open"),
    );
    audit.sameItems(
      "the dials of peers",
      peers.flatMap(({ attempt }) => attempt ?? []),
      conns.filter(({ state }) => state === "dialing"),
    );
    for (const { id, link, attempt, down, waiting, last } of peers) {
      audit.holds(!down || link === undefined, "a peer that is down has no link");
      audit.holds(
        !waiting || (last !== undefined && (link === undefined || audit.willDrain(link.conn))),
        "a notification waits only for a link or its socket",
      );
      audit.holds(
        this.#host.view.has(id) || (link ?? attempt) !== undefined,
        "a non-member is known only while it has a connection",
      );
    }
    audit.holds(mayReconnect || !this.#reconnects, "broken links are dialed again only without a leader");
    const times = [...conns.map(({ until }) => until), ...peers.map(({ dialAt }) => dialAt)];
    if (this.#running) audit.equal("the deadline of the election links", this.#deadline, Math.min(...times));
  }
}
