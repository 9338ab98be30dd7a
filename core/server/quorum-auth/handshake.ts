/**
 * SASL on one connection between servers. On the election port it follows the greeting; on the quorum port it comes
 * first. Java: SaslQuorumAuthLearner, SaslQuorumAuthServer, QuorumAuthPacket.
 */
import type { ConnId, Context, Millis } from "../../actor.ts";
import { ChunkBuffer } from "../../jute/chunks.ts";
import { Reader } from "../../jute/reader.ts";
import { Writer } from "../../jute/writer.ts";
import { SASL_TOKEN_MAX, SaslDriver } from "../../protocol/sasl.ts";
import type { SaslAcceptor, SaslExchange, SaslResult } from "../../protocol/sasl.ts";

/** Java: QUORUM_AUTH_MAGIC_NUMBER, -0xa0dbcafecafe1234L. */
const MAGIC = 0x5f24_3501_3501_edccn;
const Status = { inProgress: 0, success: 1, error: -1 } as const;
/** Magic, status and token length. */
const HEADER_BYTES = 16;
/** Input that may arrive while a step is pending. */
const UNREAD_MAX = 4 * SASL_TOKEN_MAX;

interface Packet {
  readonly status: number;
  readonly token: Uint8Array;
}

export const NOT_ATTEMPTED: SaslResult = { ok: false, reason: "the peer did not use SASL" };

/** `bytes` without the whole authentication packets that they start with; for packet logs. */
export function afterAuthPackets(bytes: Uint8Array): Uint8Array {
  const r = new Reader(bytes);
  if (r.int64() !== MAGIC) return bytes;
  r.int();
  return afterAuthPackets(bytes.subarray(HEADER_BYTES + Math.max(0, r.int())));
}

export class Handshake {
  /** Bytes that remain here after the handshake belong to the election or quorum protocol. */
  readonly input: ChunkBuffer = new ChunkBuffer();
  readonly #conn: ConnId;
  #driver: SaslDriver | undefined;
  /** On the connecting side: the status of the packet that the current step answers. */
  #peerStatus: number | undefined;

  constructor(conn: ConnId) {
    this.#conn = conn;
  }

  get started(): boolean {
    return this.#driver !== undefined;
  }

  /** When to call {@link continueInitiating} or {@link accept} again without new input. */
  get pollAt(): Millis {
    return this.#driver?.pollAt ?? Infinity;
  }

  /** The connecting side. Like the other steps, returns undefined while it needs more input or more time. */
  initiate(cx: Context, exchange: SaslExchange): SaslResult | undefined {
    this.#driver = new SaslDriver(exchange);
    return this.#initiatorStep(cx);
  }

  continueInitiating(cx: Context): SaslResult | undefined {
    return this.#run((packet) => {
      if (packet?.status === Status.error) return { ok: false, reason: "the peer rejected this server's credentials" };
      this.#peerStatus = packet?.status ?? this.#peerStatus;
      return this.#initiatorStep(cx, packet?.token);
    });
  }

  accept(cx: Context, acceptor: SaslAcceptor): SaslResult | undefined {
    return this.#run((packet) => {
      const step = (this.#driver ??= new SaslDriver(acceptor(packet!.token))).step(cx.now, packet?.token);
      if (step === undefined) return undefined;
      if (!("ok" in step)) return this.#send(cx, Status.inProgress, step);
      this.#send(cx, step.ok ? Status.success : Status.error, step.ok ? step.token : undefined);
      return step;
    });
  }

  dispose(): void {
    this.#driver?.dispose();
  }

  /** Polls a pending step by calling `step` without a packet, then calls it for each whole packet. */
  #run(step: (packet?: Packet) => SaslResult | undefined): SaslResult | undefined {
    let result = this.#driver?.pending ? step() : undefined;
    while (result === undefined) {
      if (this.#driver?.pending)
        return this.input.unread().length > UNREAD_MAX ? { ok: false, reason: "the peer sent too much" } : undefined;
      const packet = this.#read();
      if (packet === undefined || "ok" in packet) return packet;
      result = step(packet);
    }
    return result;
  }

  #initiatorStep(cx: Context, token?: Uint8Array): SaslResult | undefined {
    const step = this.#driver!.step(cx.now, token);
    if (step === undefined) return undefined;
    if ("ok" in step && !step.ok) return step;
    if (this.#peerStatus !== undefined && this.#peerStatus !== ("ok" in step ? Status.success : Status.inProgress))
      return { ok: false, reason: "the peer broke off the exchange" };
    return "ok" in step ? step : this.#send(cx, Status.inProgress, step);
  }

  #read(): Packet | SaslResult | undefined {
    const bytes = this.input.unread();
    if (bytes.length < HEADER_BYTES) return undefined;
    const r = new Reader(bytes);
    if (r.int64() !== MAGIC) return NOT_ATTEMPTED;
    const [status, length] = [r.int(), Math.max(0, r.int())];
    if (length > SASL_TOKEN_MAX) return { ok: false, reason: "the token is too long" };
    if (r.remaining < length) return undefined;
    this.input.at += HEADER_BYTES + length;
    return { status, token: bytes.slice(HEADER_BYTES, HEADER_BYTES + length) };
  }

  #send(cx: Context, status: number, token: Uint8Array | undefined): undefined {
    const w = new Writer();
    w.int64(MAGIC);
    w.int(status);
    w.buffer(token ?? null);
    cx.send(this.#conn, w.bytes, 0, w.length);
  }
}
