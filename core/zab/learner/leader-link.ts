/**
 * A learner's connection to its leader: connecting with retries, input and output buffers, the read timeout and
 * backpressure (Java: Learner.connectToLeader, readPacket, writePacket).
 *
 * All packets of one event go to the leader in one send, at the end of that event.
 */
import type { Address, CloseCause, ConnId, Context, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { Writer } from "../../jute/writer.ts";
import { LEADER_CONNECT_TRIES, SCRATCH_BYTES_MAX } from "../../limits.ts";
import { PacketStream, PacketType, writePacket } from "../../protocol/quorum-packets.ts";
import type { Audit } from "../../verify.ts";

/** Reasons for not reading more of what the leader sends; any of them suffices. */
export const Pause = {
  /** A SNAP or TRUNC must be durable before later txns are logged. */
  installing: 1,
  /** The disk is behind. */
  backlog: 2,
} as const;

/** One event may forward all the writes that a member has room for. */
const OUT_BYTES_KEPT = 2 * SCRATCH_BYTES_MAX;

export interface LeaderLinkOptions {
  /** The leader's addresses, in the order to try. Called for every try. */
  readonly addresses: () => readonly Address[];
  readonly retryDelay: Millis;
  /** The time limit for all tries together. */
  readonly connectWithin: Millis;
  /** The longest buffer in a packet. */
  readonly dataMax: number;
}

export class LeaderLink {
  stream: PacketStream;
  /** What is to be sent at the end of this event. */
  readonly out: Writer = new Writer(1024);
  readonly #options: LeaderLinkOptions;
  #conn: ConnId | undefined;
  #connected = false;
  /** Bytes have arrived on this connection. */
  #heard = false;
  #tries = 0;
  #addresses: readonly Address[] = [];
  #nextAddress = 0;
  #retryAt: Millis = Infinity;
  #connectBy: Millis = Infinity;
  #giveUpAt: Millis = Infinity;
  /** The read timeout, and when the leader last sent bytes. */
  #silenceMax: Millis = Infinity;
  #heardAt: Millis = 0;
  #pauses = 0;
  /** The zxids to acknowledge at the end of this event. Only the first `#ackCount` entries are valid. */
  readonly #acks: Zxid[] = [];
  #ackCount = 0;

  constructor(options: LeaderLinkOptions) {
    this.#options = options;
    this.stream = new PacketStream(options.dataMax);
  }

  /** Closes the connection, if there is one, and begins to connect. */
  start(cx: Context): void {
    this.close(cx);
    this.stream = new PacketStream(this.#options.dataMax);
    this.#pauses = 0;
    this.#tries = 0;
    this.#giveUpAt = cx.now + this.#options.connectWithin;
    this.#try(cx);
  }

  is(conn: ConnId): boolean {
    return conn === this.#conn;
  }
  get isPaused(): boolean {
    return this.#pauses !== 0;
  }

  /** The connection is made: the leader may be silent for `silenceMax`. */
  onConnected(cx: Context, silenceMax: Millis): void {
    this.#connected = true;
    this.#connectBy = Infinity;
    this.#silenceMax = silenceMax;
    this.#heardAt = cx.now;
  }

  /**
   * Returns a reason if the role must end, or undefined if there is another try. A connection that closes before any
   * bytes arrive counts as a failed try: a proxy accepts connections for a leader that is not listening yet, and
   * Apache's leaders begin to listen well after the election. A server that is still electing holds the connection
   * before it closes it, which uses up the tries that would have fitted into that time.
   */
  onClosed(cx: Context, cause: CloseCause): string | undefined {
    this.#conn = undefined;
    if (this.#heard) return `the connection to the leader is gone (${cause})`;
    if (this.#connected) this.#tries += Math.floor((cx.now - this.#heardAt) / Math.max(1, this.#options.retryDelay));
    this.#connected = false;
    if (this.#nextAddress < this.#addresses.length) this.#connect(cx);
    else if (this.#tries >= LEADER_CONNECT_TRIES) return `the leader cannot be reached (${cause})`;
    else this.#retryAt = cx.now + this.#options.retryDelay;
    return undefined;
  }

  heard(cx: Context): void {
    this.#heard = true;
    this.#heardAt = cx.now;
  }
  set silenceMax(silenceMax: Millis) {
    this.#silenceMax = silenceMax;
  }

  deadline(): Millis {
    // The timeout does not run while reading is paused.
    const silent = this.#connected && this.#pauses === 0 ? this.#heardAt + this.#silenceMax : Infinity;
    return Math.min(this.#retryAt, this.#connectBy, silent);
  }

  /** Returns a reason if the role must end. */
  onDeadline(cx: Context): string | undefined {
    if (cx.now >= this.#connectBy && this.#nextAddress < this.#addresses.length) {
      cx.close(this.#conn!);
      return this.#connect(cx);
    }
    if (cx.now >= this.#connectBy) return "the leader could not be reached in time";
    if (cx.now >= this.#retryAt) return this.#try(cx);
    if (cx.now < this.deadline()) return undefined;
    cx.facts.mark?.("syncLimitPassed");
    return `the leader was silent for ${cx.now - this.#heardAt} ms`;
  }

  pause(cx: Context, reason: number): void {
    if (this.#pauses === 0 && this.#conn !== undefined) cx.pause(this.#conn);
    this.#pauses |= reason;
  }
  resume(cx: Context, reason: number): void {
    if ((this.#pauses & reason) === 0) return;
    this.#pauses &= ~reason;
    if (this.#pauses !== 0) return;
    this.#heardAt = cx.now;
    if (this.#conn !== undefined) cx.resume(this.#conn);
  }

  /** Queues an ACK, which is sent at the end of this event. */
  ack(zxid: Zxid): void {
    this.#acks[this.#ackCount++] = zxid;
  }

  flush(cx: Context): void {
    for (let i = 0; i < this.#ackCount; i++) {
      const zxid = this.#acks[i]!;
      writePacket(this.out, PacketType.ack, zxid, null);
      cx.facts.acknowledged(zxid);
    }
    this.#ackCount = 0;
    const { out } = this;
    if (out.length === 0) return;
    if (this.#conn !== undefined) cx.send(this.#conn, out.bytes, 0, out.length);
    out.clear();
    if (out.bytes.length > OUT_BYTES_KEPT) out.bytes = new Uint8Array(1024);
  }

  /** Nothing more is sent or received. What was gathered in this event is dropped. */
  close(cx: Context): void {
    if (this.#conn !== undefined) cx.close(this.#conn);
    this.#conn = undefined;
    this.#connected = false;
    this.#heard = false;
    this.#retryAt = Infinity;
    this.#connectBy = Infinity;
    this.#ackCount = 0;
    this.out.clear();
  }

  /** Returns a reason if no try is left. */
  #try(cx: Context): string | undefined {
    this.#retryAt = Infinity;
    this.#connectBy = this.#giveUpAt;
    this.#tries++;
    this.#addresses = this.#options.addresses();
    this.#nextAddress = 0;
    if (this.#addresses.length > 0) return this.#connect(cx);
    if (this.#tries >= LEADER_CONNECT_TRIES) return "the leader's address is unknown";
    this.#retryAt = cx.now + this.#options.retryDelay;
    return undefined;
  }

  #connect(cx: Context): undefined {
    // An address that drops packets gets only its share of the time.
    this.#connectBy = cx.now + Math.ceil((this.#giveUpAt - cx.now) / (this.#addresses.length - this.#nextAddress));
    this.#conn = cx.connect(this.#addresses[this.#nextAddress++]!);
    return undefined;
  }

  /** `reasons` are those of {@link Pause} that apply now. */
  verify(audit: Audit, reasons: number): void {
    audit.equal("the unsent bytes and ACKs for the leader", this.out.length + this.#ackCount, 0);
    if (this.#conn === undefined) return;
    audit.owns(this.#conn, this.isPaused ? "paused" : "open");
    audit.holds((this.#pauses & ~reasons) === 0, "the connection to the leader is paused only while the reason lasts");
    audit.holds(this.isPaused || this.deadline() !== Infinity, "the connection to the leader has a timeout");
    this.stream.verify(audit);
  }
}
