/**
 * Simulated TCP: ordered byte streams, segmented anywhere, with a window. This file owns listeners, reachability and
 * latency; a `Side` is one end of a connection. Only latencies and segment sizes are random. Faults come from callers
 * of {@link Network.cut} and {@link Network.block}.
 *
 * Blocked bytes are delivered later. A slow link keeps its order, and the faults on one link add up.
 */
import type { Address, ConnId, Port } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type { Agenda } from "../kernel/agenda.ts";
import type { Micros } from "../../base/time.ts";
import type { End, Impairment, Refusal } from "./impairments.ts";
import { Impairments } from "./impairments.ts";
import type { Pipe, Segment } from "./pipe.ts";
import type { Range } from "../../base/random.ts";
import { drawFrom } from "../../base/random.ts";
import { CAUSES, Kind, NO_CONN, Side } from "./endpoint.ts";
import type { NetworkUser } from "./endpoint.ts";

/** The behaviour of a healthy network. Times are in microseconds. */
export interface NetworkProfile {
  /** The one-way latency of a segment. Segments of one direction never overtake each other. */
  readonly latency: Range;
  /**
   * `whole`: one segment per event. `some`: sometimes two, often split in the length. `bytes`: tiny segments. In a
   * `Simulator` that you construct, the last two also join the bytes of several events, within `latency`.
   */
  readonly segmentation: "whole" | "some" | "bytes";
  /** The bytes that may be in flight or unread in one direction. The rest is queued at the sender. */
  readonly window: number;
  /** Queued bytes above which the sender gets `onDrained`. Absent: as on a real host. */
  readonly highWater?: number;
  /** How long a connection attempt to an unreachable host takes to fail. */
  readonly connectTimeout: Range;
  /**
   * As `tcp_syn_retries` in tcp(7): an unanswered SYN is sent again after 1, 2, 4, … seconds, this many times. It
   * replaces `connectTimeout`. Absent: the SYN is sent once.
   */
  readonly synRetries?: number;
}

/** The default network, with a latency of 50 to 300 microseconds. */
export const FAST_NETWORK: NetworkProfile = Object.freeze<NetworkProfile>({
  latency: [50, 300],
  segmentation: "some",
  window: 64 * 1024,
  connectTimeout: [1_000_000, 3_000_000],
});

/** Linux's defaults: an attempt to connect fails after 127 s. */
export const LINUX_NETWORK: NetworkProfile = Object.freeze<NetworkProfile>({ ...FAST_NETWORK, synRetries: 6 });
/** The initial retransmission timeout (RFC 6298). */
const SYN_TIMEOUT: Micros = 1_000_000;

/** Sees bytes as an actor sends them, before any fault applies. */
export type Tap = (from: Side, to: string, bytes: Uint8Array, start: number, end: number) => void;

interface Listener {
  readonly host: NetworkUser;
  readonly port: Port;
}

export class Network {
  readonly agenda: Agenda;
  readonly profile: NetworkProfile;
  tap: Tap | undefined;
  /** Sees the bytes of a pipe just before the receiving actor does. */
  onDelivery: ((pipe: Pipe, bytes: Uint8Array) => void) | undefined;
  /**
   * @internal `contract` follows the host contract in full. An ensemble uses `recorded`, so that the seeds and hashes
   * of saved runs stay valid. That model joins no segments, reports a drain only if the queue was above the mark after
   * the window was filled, and may send before `onConnected`.
   */
  model: "contract" | "recorded" = "contract";
  #taps: readonly Tap[] = [];
  readonly #prng: Prng;
  /** Decides which segments join. */
  readonly #joinPrng: Prng;
  readonly #listeners: Map<Address, Listener> = new Map();
  /** A connection outlives the listener that accepted it. */
  readonly #ports: Map<Address, Port> = new Map();
  readonly #sides: Set<Side> = new Set();
  /** The blocked links as `from>to`, with the number of faults that block each. */
  readonly #blocks: Map<string, number> = new Map();
  readonly #impairments: Impairments;

  constructor(agenda: Agenda, profile: NetworkProfile, prng: Prng) {
    this.agenda = agenda;
    this.profile = profile;
    this.#prng = prng;
    this.#joinPrng = prng.fork("joins");
    this.#impairments = new Impairments(prng.fork("impairments"), agenda.interference);
  }

  /** @internal Whether the bytes of several events may share a segment. */
  get joinsSegments(): boolean {
    return this.model === "contract" && this.profile.segmentation !== "whole";
  }

  /** Adds a tap until {@link End} is called. A tap must not change the simulation. */
  overhear(tap: Tap): End {
    this.#setTaps([...this.#taps, tap]);
    return () => this.#setTaps(this.#taps.filter((one) => one !== tap));
  }
  #setTaps(taps: readonly Tap[]): void {
    this.#taps = taps;
    this.tap = taps.length < 2 ? taps[0] : (...heard) => taps.forEach((tap) => tap(...heard));
  }
  /** The sides of all connections that are open or connecting. */
  standing(): Iterable<Side> {
    return this.#sides;
  }

  /** The sides at `from` of its connections with `to`. */
  between(from: string, to: string): Side[] {
    return [...this.#sides].filter((side) => side.host.name === from && side.peer?.host.name === to);
  }

  listen(address: Address, host: NetworkUser, port: Port): void {
    this.#listeners.set(address, { host, port });
    this.#ports.set(address, port);
  }
  unlisten(address: Address): void {
    this.#listeners.delete(address);
  }

  connect(host: NetworkUser, conn: ConnId, to: Address): Side {
    const side = new Side(this, host, conn, to);
    this.#sides.add(side);
    this.agenda.schedule(this.agenda.now + this.#latency(), side, Kind.arrive);
    return side;
  }

  /** Bytes from one host to another wait until {@link unblock}; a SYN gets no answer. Blocks of a pair add up. */
  block(from: string, to: string): void {
    const key = `${from}>${to}`;
    this.#blocks.set(key, (this.#blocks.get(key) ?? 0) + 1);
  }
  unblock(from: string, to: string): void {
    const key = `${from}>${to}`;
    const left = (this.#blocks.get(key) ?? 0) - 1;
    if (left > 0) this.#blocks.set(key, left);
    else this.#blocks.delete(key);
    for (const side of this.#sides) side.pump();
  }
  /** Slows the link from one host to another until {@link End} is called. */
  impair(from: string, to: string, impairment: Impairment): End {
    const end = this.#impairments.impair(from, to, impairment);
    return () => {
      end();
      for (const side of this.#sides) side.pump();
    };
  }
  /** Refuses new connections to a host until {@link End} is called. */
  refuse(refusal: Refusal): End {
    return this.#impairments.refuse(refusal);
  }
  /** Corrupts byte `at` of the next segment, undetected by TCP's checksum. */
  garble(from: string, to: string, at: number): void {
    this.#impairments.garble(from, to, at);
  }
  /** Ends all network faults. */
  heal(): void {
    this.#blocks.clear();
    this.#impairments.heal();
    for (const side of this.#sides) side.pump();
  }
  /** `hasTraffic`: something would pass now if the link were open. */
  blocked(from: NetworkUser, to: NetworkUser, hasTraffic = true): boolean {
    return this.#blocks.size > 0 && this.#isBlocked(`${from.name}>${to.name}`, hasTraffic);
  }
  #isBlocked(link: string, hasTraffic = true): boolean {
    if (!this.#blocks.has(link)) return false;
    if (hasTraffic) this.agenda.interference.note("blocked", link);
    return true;
  }

  /** Resets every connection between two hosts. `half`: only at the first host; the other is not told. */
  cut(one: string, other: string, how: "reset" | "half"): number {
    let count = 0;
    for (const side of this.#sides) {
      if (side.host.name !== one || side.peer?.host.name !== other) continue;
      count++;
      if (how === "reset") side.reset();
      else side.sever();
    }
    return count;
  }

  /** Ends every connection of a host whose process has exited. */
  abandon(host: NetworkUser, power: boolean): void {
    for (const side of this.#sides) if (side.host === host) side.abandon(power);
  }

  forget(side: Side): void {
    this.#sides.delete(side);
  }

  portOf(side: Side): Port {
    return this.#ports.get(side.to)!;
  }
  /** Undefined if no host listens there. */
  portAt(address: Address): Port | undefined {
    return this.#listeners.get(address)?.port;
  }
  /** The SYN of `side` is due at its destination, after `retries` earlier ones were lost. */
  arrive(side: Side, retries: number): void {
    if (!side.open) return;
    const listener = this.#listeners.get(side.to);
    if (listener !== undefined) {
      const { host, port } = listener;
      const refusal = this.#impairments.refusalOf(host.name, port);
      if (refusal !== undefined)
        for (const subject of [host.name, `${host.name} ${port}`]) this.agenda.interference.note("refused", subject);
      if (refusal === "refused") return this.#refused(side);
      if (refusal === "unreachable" || !this.reaches(side.host, host) || !this.reaches(host, side.host))
        return this.#unanswered(side, retries);
      const other = new Side(this, host, NO_CONN, side.to);
      this.#sides.add(other);
      return side.meet(other);
    }
    // The RST of a closed port does not cross a partition either.
    const [from, to] = [side.host.name, side.to.slice(0, side.to.lastIndexOf(":"))];
    if (this.profile.synRetries !== undefined && (this.#isBlocked(`${from}>${to}`) || this.#isBlocked(`${to}>${from}`)))
      return this.#unanswered(side, retries);
    this.#refused(side);
  }
  #unanswered(side: Side, retries: number): void {
    const { synRetries, connectTimeout } = this.profile;
    const wait = synRetries === undefined ? drawFrom(this.#prng, connectTimeout) : SYN_TIMEOUT * 2 ** retries;
    if (retries < (synRetries ?? 0)) this.agenda.schedule(this.agenda.now + wait, side, Kind.arrive, retries + 1);
    else this.agenda.schedule(this.agenda.now + wait, side, Kind.failed, CAUSES.indexOf("unreachable"));
  }
  #refused(side: Side): void {
    this.agenda.schedule(this.agenda.now + this.#latency(), side, Kind.failed, CAUSES.indexOf("refused"));
  }

  /** Schedules the event `kind` at `to`, after everything that `from` has sent so far. */
  after(from: Side, to: Side, kind: number): void {
    this.agenda.schedule(this.#arrival(from, to), to, kind);
  }

  /** Sends the next `length` bytes of `from` as segments. */
  segment(from: Side, to: Side, length: number): void {
    const out = from.outgoing;
    const impairments = this.#impairments;
    if (impairments.any) impairments.carry(from.host.name, to.host.name, out.bytes, out.handed, length);
    out.handed += length;
    if (this.joinsSegments) return this.#segmentJoining(from, to, length);
    let left = length;
    while (left > 0) {
      const piece = this.#segmentLength(left);
      this.agenda.schedule(this.#arrival(from, to, piece), to, Kind.segment, piece);
      left -= piece;
    }
  }

  /** The first piece may join the segment before it, unless it would then arrive sooner than the link allows. */
  #segmentJoining(from: Side, to: Side, length: number): void {
    const out = from.outgoing;
    let left = length;
    while (left > 0) {
      const piece = this.#segmentLength(left);
      const delay = this.#faultDelay(from, to, piece);
      const earliest = this.agenda.now + this.profile.latency[0] + delay;
      const previous = left === length ? out.joinable : undefined;
      left -= piece;
      if (previous !== undefined && previous.arrival >= earliest && this.#joinPrng.chance(1, 2)) {
        previous.length += piece;
        continue;
      }
      const segment: Segment = { arrival: this.#arrivalAfter(out, delay), length: piece };
      out.joinable = segment;
      this.agenda.schedule(segment.arrival, to, Kind.joinableSegment, 0, segment);
    }
  }

  /** The bytes that may be in flight or unread from one side to the other. */
  windowOf(from: Side, to: Side): number {
    const { window } = this.profile;
    if (!this.#impairments.any) return window;
    const narrowed = this.#impairments.window(from.host.name, to.host.name, window);
    if (narrowed < window && from.queued > 0)
      this.agenda.interference.note("impaired", `${from.host.name}>${to.host.name}`);
    return narrowed;
  }

  /** Schedules `kind` at `side` after one round trip. */
  roundTrip(side: Side, kind: number): void {
    this.agenda.schedule(this.agenda.now + this.#latency() + this.#latency(), side, kind);
  }

  reaches(from: NetworkUser, to: NetworkUser): boolean {
    return to.reachable && !this.blocked(from, to);
  }

  /** Whether the listener at `to` can read from `from` and reply now. */
  answers(from: NetworkUser, to: Address): boolean {
    const host = this.#listeners.get(to)?.host;
    // If the process has exited, its kernel answers with RST.
    return host === undefined || (!host.paused && this.reaches(from, host) && this.reaches(host, from));
  }

  #segmentLength(length: number): number {
    const { segmentation } = this.profile;
    if (segmentation === "whole" || length === 1) return length;
    const roll = this.#prng.below(16);
    if (segmentation === "some") {
      if (roll < 13) return length;
      return 1 + this.#prng.below(roll === 13 ? Math.min(8, length - 1) : length - 1);
    }
    return Math.min(length, 1 + (roll < 12 ? roll & 7 : this.#prng.below(length)));
  }

  #arrival(from: Side, to: Side, length = 0): Micros {
    return this.#arrivalAfter(from.outgoing, this.#faultDelay(from, to, length));
  }
  #faultDelay(from: Side, to: Side, length: number): Micros {
    return this.#impairments.any ? this.#impairments.delay(from.host.name, to.host.name, length, this.agenda.now) : 0;
  }
  #arrivalAfter(out: Pipe, later: Micros): Micros {
    const at = Math.max(out.lastArrival, this.agenda.now + this.#latency() + later);
    if (later > 0) this.agenda.noteDelay(at);
    out.lastArrival = at;
    return at;
  }
  #latency(): Micros {
    return drawFrom(this.#prng, this.profile.latency);
  }
}
