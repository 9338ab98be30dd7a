/**
 * The connections on which this server asks the process at a member's election address whether it has made a call.
 * This release answers with a verdict. Apache's servers and earlier releases answer the query that follows the
 * question, which shows that they send no keys. So the listener decides whether a call needs a key, and not the caller.
 */
import type { Address, ConnId, Context, Millis } from "../actor.ts";
import { FrameBuffer } from "../jute/frames.ts";
import { ELECTION_UNKNOWN_MAX } from "../limits.ts";
import type { Verdict } from "../protocol/admission-messages.ts";
import { encodeQuery, encodeQuestion, readVerdict } from "../protocol/admission-messages.ts";
import { ELECTION_FRAME_MAX, readNotification } from "../protocol/election-messages.ts";
import type { Audit } from "../verify.ts";
import type { ElectionHost } from "./host.ts";

/** `keyless`: the listener sends no keys. */
export type Answer = Verdict | "keyless";

/** `answer` is undefined if none has come in time. Returns true if the other addresses need not answer. */
export type OnAnswer = (cx: Context, address: Address, answer: Answer | undefined) => boolean;

interface Call {
  readonly address: Address;
  readonly key: Address | undefined;
  readonly onAnswer: OnAnswer;
  readonly frames: FrameBuffer;
  readonly until: Millis;
  /** An earlier release ignores a query between two roles, so it is repeated. */
  repeatAt: Millis;
}

/** The event handlers return false for a connection of another owner. */
export class Questions {
  readonly #host: ElectionHost;
  readonly #calls = new Map<ConnId, Call>();
  /** Their last event is still to come. */
  readonly #closed = new Set<ConnId>();

  constructor(host: ElectionHost) {
    this.#host = host;
  }

  /** Asks at all addresses at once, so that one which drops packets delays nothing. */
  ask(cx: Context, addresses: readonly Address[], key: Address | undefined, onAnswer: OnAnswer): void {
    while (this.#calls.size >= ELECTION_UNKNOWN_MAX) this.#end(cx, this.#calls.keys().next().value!, undefined);
    const until = cx.now + this.#host.ensemble.electionConnectTimeout;
    for (const address of addresses) {
      const frames = new FrameBuffer(ELECTION_FRAME_MAX);
      this.#calls.set(cx.connect(address), { address, key, onAnswer, frames, until, repeatAt: Infinity });
    }
  }

  onConnected(cx: Context, conn: ConnId): boolean {
    const call = this.#calls.get(conn);
    if (call === undefined) return this.#closed.has(conn);
    // Two sends, because the layer of SASL passes only a greeting before the login.
    cx.send(conn, encodeQuestion(this.#host.myId, call.key));
    this.#query(cx, conn, call);
    return true;
  }

  #query(cx: Context, conn: ConnId, call: Call): void {
    cx.send(conn, encodeQuery());
    call.repeatAt = cx.now + this.#host.ensemble.minNotificationInterval;
  }

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): boolean {
    const frames = this.#calls.get(conn)?.frames;
    if (frames === undefined) return this.#closed.has(conn);
    frames.accept(bytes);
    const status = frames.next();
    if (status === "partial") frames.keep();
    else this.#end(cx, conn, status === "frame" ? answerIn(frames) : undefined);
    return true;
  }

  onClosed(cx: Context, conn: ConnId): boolean {
    const call = this.#calls.get(conn);
    if (call === undefined) return this.#closed.delete(conn);
    this.#calls.delete(conn);
    call.onAnswer(cx, call.address, undefined);
    return true;
  }

  deadline(): Millis {
    let at = Infinity;
    // Called after every event: the size check saves an iterator.
    if (this.#calls.size > 0)
      for (const { until, repeatAt } of this.#calls.values()) at = Math.min(at, until, repeatAt);
    return at;
  }

  onDeadline(cx: Context): void {
    for (const [conn, call] of this.#calls) {
      if (call.until <= cx.now) this.#end(cx, conn, undefined);
      else if (call.repeatAt <= cx.now) this.#query(cx, conn, call);
    }
  }

  #end(cx: Context, conn: ConnId, answer: Answer | undefined): void {
    const { address, onAnswer } = this.#calls.get(conn)!;
    this.#close(cx, conn);
    if (!onAnswer(cx, address, answer)) return;
    for (const [other, call] of this.#calls) if (call.onAnswer === onAnswer) this.#close(cx, other);
  }

  #close(cx: Context, conn: ConnId): void {
    this.#calls.delete(conn);
    this.#closed.add(conn);
    cx.close(conn);
  }

  verify(audit: Audit): void {
    for (const conn of this.#closed) audit.owns(conn, "closed");
    for (const [conn, { frames }] of this.#calls) {
      audit.owns(conn, "open");
      frames.verify(audit);
    }
  }
}

function answerIn({ bytes, start, end }: FrameBuffer): Answer | undefined {
  return readVerdict(bytes, start, end) ?? (readNotification(bytes, start, end) && "keyless");
}
