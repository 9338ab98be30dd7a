/**
 * One side of a TCP connection, with the bytes that it sends. It models each way in which a connection ends: FIN, RST,
 * and half-open, where one side is never told.
 */
import type { Address, CloseCause, ConnId, Millis, Port } from "../../../core/actor.ts";
import { invariant } from "../../../core/invariant.ts";
import { QUEUED_HIGH_WATER } from "../../../core/outbox.ts";
import type { Micros } from "../../base/time.ts";
import type { Agenda, Subject } from "../kernel/agenda.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import { Pipe } from "./pipe.ts";
import type { Segment } from "./pipe.ts";
import { poison } from "../kernel/poison.ts";

/** An accepted endpoint whose actor has not been notified yet. */
export const NO_CONN: ConnId = 0 as ConnId;

/** The host of one side of a connection, as the network sees it. */
export interface NetworkUser {
  readonly name: string;
  /** How its new connections appear to a listener: the source address, and the subject of a client certificate. */
  readonly identity?: { readonly address: string; readonly subject?: string } | undefined;
  /** It has power: its kernel answers. */
  readonly reachable: boolean;
  /** The process is paused: its kernel receives bytes, but they are not read. */
  readonly paused: boolean;
  /** By how much faults delay the close of a connection, and the end of a dial. */
  readonly lateness: Readonly<Record<"close" | "dial", Micros>>;
  /** Holds an event until the process resumes. */
  defer(subject: Subject, kind: number, n: number): void;
  accepted(side: Side, port: Port, from: Address, subject?: string): ConnId;
  connected(side: Side): void;
  received(side: Side, bytes: Uint8Array): void;
  drained(side: Side): void;
  closed(side: Side, cause: CloseCause): void;
}

/** The network, as one side of a connection uses it. */
interface Links {
  readonly agenda: Agenda;
  readonly profile: { readonly highWater?: number };
  readonly model: "contract" | "recorded";
  readonly joinsSegments: boolean;
  readonly tap: ((side: Side, to: string, bytes: Uint8Array, start: number, end: number) => void) | undefined;
  readonly onDelivery: ((pipe: Pipe, bytes: Uint8Array) => void) | undefined;
  blocked(from: NetworkUser, to: NetworkUser, hasTraffic?: boolean): boolean;
  reaches(from: NetworkUser, to: NetworkUser): boolean;
  forget(side: Side): void;
  portOf(side: Side): Port;
  arrive(side: Side, retries: number): void;
  after(from: Side, to: Side, kind: number): void;
  segment(from: Side, to: Side, length: number): void;
  windowOf(from: Side, to: Side): number;
  roundTrip(side: Side, kind: number): void;
}

export const Kind = {
  segment: 0,
  deliver: 1,
  fin: 2,
  reset: 3,
  arrive: 4,
  connected: 5,
  failed: 6,
  closed: 7,
  drained: 8,
  accepted: 9,
  retransmit: 10,
  abort: 11,
  joinableSegment: 12,
} as const;
export const CAUSES: readonly CloseCause[] = ["peer", "refused", "unreachable", "reset", "local"];
/** Unacknowledged data is retransmitted with exponential backoff until the connection times out. */
const RETRANSMIT_FIRST: Micros = 200_000;
const RETRANSMIT_TRIES = 12;
/** The argument of a `connected` event that is not to be delayed again. */
const WAS_DELAYED = 1;

export class Side implements Subject {
  readonly #network: Links;
  readonly host: NetworkUser;
  readonly #out: Pipe = new Pipe();
  /** Names this side for its actor. */
  conn: ConnId;
  /** The other side; undefined until the connection is established, and once the other kernel has dropped it. */
  peer: Side | undefined;
  /** Bytes delivered to its actor. */
  received = 0;
  #in: Pipe | undefined;
  #state: "connecting" | "open" | "closed" = "connecting";
  /** The connection has ended, and a fault keeps that from its actor. */
  #isEndHeld = false;
  #paused = false;
  #drainedWhilePausedAt: Micros = -Infinity;
  #deliveryDue = false;
  #needsDrained = false;
  /** The `drained` events that are on their way to its actor. */
  #drainsDue = 0;
  #isClosedByActor = false;
  /** The host that `peer` was or is on. */
  #other: NetworkUser | undefined;
  #retransmitting = false;
  /** Set by the peer's {@link cutShort}: the connection ends when `left` more bytes have arrived. */
  #cut: { left: number; readonly how: "reset" | "close" } | undefined;
  readonly to: Address;

  constructor(network: Links, host: NetworkUser, conn: ConnId, to: Address) {
    this.#network = network;
    this.host = host;
    this.conn = conn;
    this.to = to;
  }

  get port(): Port {
    return this.#network.portOf(this);
  }

  /** Not yet closed as its actor sees it. */
  get open(): boolean {
    return this.#isLive || this.#isEndHeld;
  }
  /** What its actor has last asked for. */
  get asked(): "open" | "paused" | "closed" {
    return this.#isClosedByActor ? "closed" : this.#paused ? "paused" : "open";
  }
  /** Its actor will be told that it has drained, or that it has ended. */
  get willDrain(): boolean {
    return this.#needsDrained || this.#drainsDue > 0 || !this.#isLive;
  }
  get #isLive(): boolean {
    return this.#state !== "closed";
  }
  /** The delay of the event that ends its present state. Read it only to apply it. */
  get #lateness(): Micros {
    const event = this.#state === "connecting" ? "dial" : "close";
    const lateness = this.host.lateness[event];
    if (lateness > 0) this.#network.agenda.interference.note(`late ${event}`, this.host.name);
    return lateness;
  }
  /** Bytes sent by the actor and not yet given to the network. */
  get queued(): number {
    return this.#out.tail - this.#out.handed;
  }

  /** @internal The last time at which its actor had paused it, and had an empty send queue or was told of one. */
  get drainedWhilePausedAt(): Micros {
    const isSoNow = this.#paused && this.open && this.queued === 0;
    return isSoNow ? this.#network.agenda.now : this.#drainedWhilePausedAt;
  }
  /** Call it before that state can end. */
  #noteDrainedWhilePaused(): void {
    if (this.#paused) this.#drainedWhilePausedAt = this.drainedWhilePausedAt;
  }

  /** Takes bytes; {@link pump} moves them. */
  send(bytes: Uint8Array, start: number, end: number): void {
    if (!this.#isLive) return;
    this.#noteDrainedWhilePaused();
    this.#network.tap?.(this, this.#other?.name ?? "", bytes, start, end);
    this.#out.push(bytes, start, end);
    // The actor sees this size in `queued`, even if the window then takes it all.
    if (this.#network.model === "contract") this.#noteBacklog();
  }

  /** Hands queued bytes to the network, as far as the window and partitions allow. */
  pump(): void {
    const out = this.#out;
    if (this.#in === undefined || out.finSent) return;
    if (this.#state === "connecting" && this.#network.joinsSegments) return;
    const peer = this.peer;
    if (peer === undefined) return this.#sendHalfOpen();
    if (this.#network.blocked(this.host, peer.host, out.tail > out.handed || out.finishing)) return this.#noteBacklog();
    const window = this.#network.windowOf(this, peer);
    const room = window - (out.handed - out.head);
    const waiting = out.tail - out.handed;
    // Waits for half a window, or segments would get smaller and smaller (the silly window syndrome).
    if (waiting > 0 && (waiting <= room || room >= window >> 1)) {
      this.#network.segment(this, peer, Math.min(waiting, room));
    }
    if (out.handed < out.tail) return this.#noteBacklog();
    if (this.#needsDrained) {
      this.#needsDrained = false;
      this.#drainsDue++;
      this.#schedule(Kind.drained);
    }
    if (out.finishing) {
      out.finSent = true;
      this.#network.after(this, peer, Kind.fin);
      this.#network.forget(this);
    }
  }

  /** As on a real host, a connection that has ended already keeps its cause. */
  close(within?: Millis): void {
    this.#noteDrainedWhilePaused();
    this.#isClosedByActor = true;
    this.#isEndHeld = false;
    if (!this.#isLive) return;
    this.#schedule(Kind.closed, CAUSES.indexOf("local"), this.#lateness);
    if (this.#state === "connecting" && this.#network.model === "contract") this.#out.tail = this.#out.handed;
    this.#state = "closed";
    this.#out.finishing = true;
    if (this.#in === undefined) this.#network.forget(this);
    else {
      this.#discardInput();
      this.pump();
      if (within === undefined || within === Infinity || this.#out.finSent) return;
      this.#schedule(Kind.abort, 0, within * MICROS_PER_MILLI);
    }
  }

  /** A close has timed out. Bytes in flight still arrive, followed by a reset unless the link is blocked. */
  #onAbort(): void {
    const { peer } = this;
    if (this.#out.finSent) return;
    this.#network.forget(this);
    if (peer === undefined) return;
    this.peer = peer.peer = undefined;
    if (this.#network.blocked(this.host, peer.host)) peer.pump();
    else this.#network.after(this, peer, Kind.reset);
  }

  pause(): void {
    this.#paused = true;
  }
  resume(): void {
    if (!this.#paused) return;
    this.#noteDrainedWhilePaused();
    this.#paused = false;
    if (this.#isLive) this.#deliverSoon();
  }

  /** The process exited. With `power` its kernel is gone too, so the peer is not notified. */
  abandon(power: boolean): void {
    const peer = this.peer;
    const wasOpen = this.#isLive;
    this.#state = "closed";
    this.#network.forget(this);
    this.peer = undefined;
    if (peer === undefined) return;
    if (power || this.#network.blocked(this.host, peer.host)) {
      peer.peer = undefined;
      // The peer's bytes in flight will never be acknowledged.
      peer.pump();
      return;
    }
    // The kernel sends the dead process's last bytes and then FIN, or RST if input was left unread.
    const unread = this.#in !== undefined && this.#in.arrived > this.#in.head;
    peer.peer = undefined;
    if (wasOpen || !this.#out.finSent) this.#network.after(this, peer, unread ? Kind.reset : Kind.fin);
  }

  /** Makes the connection half-open: this side is reset, and the other learns of it when it next sends, if at all. */
  sever(): void {
    const { peer } = this;
    this.peer = undefined;
    this.#schedule(Kind.reset);
    if (peer === undefined) return;
    peer.peer = undefined;
    peer.pump();
  }

  reset(): void {
    const peer = this.peer;
    this.#schedule(Kind.reset);
    if (peer !== undefined) peer.#schedule(Kind.reset);
  }

  /** Ends the connection just before the last `lost` bytes in flight arrive. Does nothing with less than two in flight. */
  cutShort(lost: number, how: "reset" | "close"): void {
    const inFlight = this.#out.tail - this.#out.arrived;
    if (this.peer !== undefined && inFlight > 1) this.peer.#cut ??= { left: Math.max(1, inFlight - lost), how };
  }

  happen(kind: number, n: number, what?: object): void {
    switch (kind) {
      case Kind.segment:
        return this.#onSegment(n);
      case Kind.joinableSegment:
        return this.#onJoinableSegment(what as Segment);
      case Kind.deliver:
        return this.#onDeliver();
      case Kind.fin:
        return this.#onFin();
      case Kind.reset:
        return this.#end("reset");
      case Kind.arrive:
        return this.#network.arrive(this, n);
      case Kind.connected:
        return this.#onConnected(n === WAS_DELAYED);
      case Kind.failed:
        return this.#end(CAUSES[n]!);
      case Kind.closed:
        return this.#onClosed(CAUSES[n]!);
      case Kind.drained:
        return this.#onDrained();
      case Kind.accepted:
        return this.#onAccepted();
      case Kind.retransmit:
        return this.#onRetransmit(n);
      case Kind.abort:
        return this.#onAbort();
      default:
        invariant(false, "a side knows every kind of event it schedules");
    }
  }

  /** Establishes the connection, with `listener` as its accepted side. */
  meet(listener: Side): void {
    this.peer = listener;
    this.#other = listener.host;
    listener.peer = this;
    listener.#other = this.host;
    this.#in = listener.#out;
    listener.#in = this.#out;
    listener.#state = "open";
    listener.#schedule(Kind.accepted);
    // No data from the listener overtakes the `connected` event.
    this.#network.after(listener, this, Kind.connected);
  }

  #onAccepted(): void {
    if (!this.#isLive) return;
    if (this.host.paused) return this.host.defer(this, Kind.accepted, 0);
    this.conn = this.host.accepted(this, this.port, addressOf(this.#other!), this.#other!.identity?.subject);
    this.#deliverSoon();
    this.pump();
  }

  #onConnected(wasDelayed: boolean): void {
    if (this.#state !== "connecting") return;
    if (!wasDelayed && this.#lateness > 0) return this.#schedule(Kind.connected, WAS_DELAYED, this.#lateness);
    if (this.host.paused) return this.host.defer(this, Kind.connected, WAS_DELAYED);
    this.#state = "open";
    this.host.connected(this);
    this.pump();
    this.#deliverSoon();
  }

  #onJoinableSegment(segment: Segment): void {
    if (this.#in?.joinable === segment) this.#in.joinable = undefined;
    this.#onSegment(segment.length);
  }

  #onSegment(length: number): void {
    const input = this.#in!;
    const cut = this.#cut;
    if (cut?.left === 0) return;
    const arriving = Math.min(length, cut?.left ?? length);
    input.arrived += arriving;
    if (cut !== undefined && (cut.left -= arriving) === 0) {
      this.#schedule(cut.how === "close" ? Kind.fin : Kind.reset);
      if (this.peer !== undefined) this.peer.#schedule(Kind.reset);
    }
    if (this.#isLive) this.#onDeliver();
    else this.#discardInput();
  }

  /** Delivers the bytes that have arrived, unless the connection or the process is paused. */
  #onDeliver(): void {
    this.#deliveryDue = false;
    const input = this.#in;
    if (input === undefined || this.#state !== "open" || this.#paused || this.conn === NO_CONN) return;
    if (this.host.paused) return this.#deferDelivery();
    const { head, arrived } = input;
    if (arrived > head) {
      const bytes = input.view(head, arrived);
      this.#network.onDelivery?.(input, bytes);
      this.received += bytes.length;
      this.host.received(this, bytes);
      poison(bytes, 0, bytes.length);
      input.head = arrived;
      if (input.head === input.tail) input.head = input.arrived = input.handed = input.tail = 0;
      this.peer?.pump();
    }
    // If the handler paused the connection, the FIN waits too.
    if (input.finArrived && this.#isLive && !this.#paused && input.arrived === input.head) this.#end("peer");
  }

  #onFin(): void {
    const input = this.#in;
    if (input === undefined) return this.#end("peer");
    input.finArrived = true;
    if (this.#isLive) this.#onDeliver();
  }

  /** The connection has ended and the actor has not been notified. */
  #end(cause: CloseCause): void {
    if (!this.#isLive) return;
    if (this.host.paused) return this.host.defer(this, Kind.failed, CAUSES.indexOf(cause));
    this.#noteDrainedWhilePaused();
    const lateness = this.#lateness;
    this.#state = "closed";
    this.#discardInput();
    this.#network.forget(this);
    if (cause === "peer") {
      this.#out.finishing = true;
      this.pump();
    }
    if (lateness === 0) return this.#onClosed(cause);
    this.#isEndHeld = true;
    this.#schedule(Kind.closed, CAUSES.indexOf(cause), lateness);
  }

  #onClosed(cause: CloseCause): void {
    if (this.host.paused) return this.host.defer(this, Kind.closed, CAUSES.indexOf(cause));
    this.#noteDrainedWhilePaused();
    this.#isEndHeld = false;
    if (this.conn !== NO_CONN) this.host.closed(this, cause);
  }

  #onDrained(): void {
    if (!this.#isLive) return;
    if (this.host.paused) return this.host.defer(this, Kind.drained, 0);
    this.#drainsDue--;
    if (this.#network.model === "contract") {
      if (this.#drainsDue > 0) return;
      // Another event may have sent more since. The report then waits for those bytes too.
      this.#needsDrained = this.queued > 0 || this.#state === "connecting";
      if (this.#needsDrained) return;
    }
    if (this.#paused) this.#drainedWhilePausedAt = this.#network.agenda.now;
    this.host.drained(this);
  }

  /** The reader is gone; the sender must not wait for window space. */
  #discardInput(): void {
    const input = this.#in;
    if (input === undefined) return;
    input.head = input.arrived;
    this.peer?.pump();
  }

  /** The other kernel has dropped the connection. It answers with RST, or retransmission times out. */
  #sendHalfOpen(): void {
    this.#noteBacklog();
    if (this.#out.arrived === this.#out.tail || this.#retransmitting || !this.#isLive) return;
    this.#retransmitting = true;
    this.#onRetransmit(0);
  }

  #onRetransmit(tries: number): void {
    if (!this.#isLive) return;
    const { agenda } = this.#network;
    const answered = this.#network.reaches(this.host, this.#other!) && this.#network.reaches(this.#other!, this.host);
    if (answered || tries === RETRANSMIT_TRIES) return this.#network.roundTrip(this, Kind.reset);
    agenda.schedule(agenda.now + RETRANSMIT_FIRST * 2 ** tries, this, Kind.retransmit, tries + 1);
  }

  #noteBacklog(): void {
    if (this.queued > (this.#network.profile.highWater ?? QUEUED_HIGH_WATER)) this.#needsDrained = true;
  }

  #deliverSoon(): void {
    if (this.#deliveryDue) return;
    this.#deliveryDue = true;
    this.#schedule(Kind.deliver);
  }
  #deferDelivery(): void {
    if (this.#deliveryDue) return;
    this.#deliveryDue = true;
    this.host.defer(this, Kind.deliver, 0);
  }
  #schedule(kind: number, n = 0, delay: Micros = 0): void {
    if (delay > 0 && kind !== Kind.abort) this.#network.agenda.noteDelay(this.#network.agenda.now + delay);
    this.#network.agenda.schedule(this.#network.agenda.now + delay, this, kind, n);
  }
  get outgoing(): Pipe {
    return this.#out;
  }
}

/** The connecting side has no simulated address, so its port is a placeholder. */
function addressOf(host: NetworkUser): Address {
  return `${host.identity?.address ?? host.name}:0` as Address;
}
