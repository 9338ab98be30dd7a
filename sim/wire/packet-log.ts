/**
 * A read-only network tap that decodes each connection by its port's protocol, one line per packet, such as `server3 ->
 * server1  PROPOSAL 2:1 create /a`. Malformed bytes end the decoding of their direction. Fault triggers in stored
 * scenarios match the beginnings of these lines, so only append to them.
 */
import { codeName } from "../../core/protocol/codes.ts";
import { PeerState } from "../../core/protocol/election-messages.ts";
import type { Notification } from "../../core/protocol/election-messages.ts";
import { Xids } from "../../core/protocol/headers.ts";
import { beginsWithPath, OpCode, opName } from "../../core/protocol/op-codes.ts";
import { formatSession, formatZxid } from "../base/names.ts";
import { formatPacket } from "./quorum-packet-format.ts";
import { ClientDecoder } from "./client-decoder.ts";
import type { Tappable, TappedEnd } from "./tap.ts";
import { isInitiator, serverAt } from "./tap.ts";
import { ASKER } from "../../core/protocol/admission-messages.ts";
import { ElectionDecoder, QuorumDecoder } from "./peer-decoders.ts";
import type { ElectionMessages } from "./peer-decoders.ts";

const PING = "PING";
const STATES = new Map<number, string>(Object.entries(PeerState).map(([name, state]) => [state, name.toUpperCase()]));
/** The text of each outstanding request on one client connection, by xid. */
type Outstanding = Map<number, string>;
type Emit = (line: string) => void;

/** Decodes one direction of one connection. */
interface Decoder {
  accept(bytes: Uint8Array): void;
}

/** The protocols that a {@link PacketLog} can decode. */
export type Port = "election" | "quorum" | "client";
/** Called for every packet with its sender, receiver and description. */
export type OnPacket = (from: string, to: string, line: string) => void;

/** Decodes the packets on a simulated network: `new PacketLog(["quorum"]).listen(world.network)`. */
export class PacketLog {
  /** One line per packet, such as `server3 -> server1  PROPOSAL 2:1 create /a`. */
  readonly lines: string[] = [];
  readonly #ports: ReadonlySet<Port>;
  readonly #decoders: WeakMap<TappedEnd, Decoder> = new WeakMap();
  /** Both sides of a client connection share one entry. */
  readonly #outstanding: WeakMap<TappedEnd, Outstanding> = new WeakMap();
  readonly #onPacket: OnPacket;
  readonly #pings: boolean;
  /** The host that the bytes being decoded are for. */
  #receiver = "";
  #end: (() => void) | undefined;

  /** With `onPacket`, packets go there instead of to {@link lines}. Pings are omitted unless `pings` is set. */
  constructor(ports: readonly Port[], onPacket?: OnPacket, { pings = false }: { readonly pings?: boolean } = {}) {
    this.#pings = pings;
    this.#ports = new Set(ports);
    this.#onPacket = onPacket ?? ((from, to, line) => void this.lines.push(`${from} -> ${to}  ${line}`));
  }

  /** Starts to decode. Connections that are already open are ignored. */
  listen(network: Tappable): this {
    for (const side of network.standing()) this.#decoders.set(side, IGNORED);
    this.#end = network.overhear((side, to, bytes, start, end) => this.decode(side, to, bytes.subarray(start, end)));
    return this;
  }
  /** Stops decoding. */
  stop(): void {
    this.#end?.();
  }

  /** Adds a separator line. */
  note(text: string): void {
    this.lines.push(`-- ${text}`);
  }

  /** Decodes the next bytes that `side` sent. */
  decode(side: TappedEnd, to: string, bytes: Uint8Array): void {
    let decoder = this.#decoders.get(side);
    if (decoder === undefined) {
      decoder = this.#decoderFor(side);
      this.#decoders.set(side, decoder);
    }
    this.#receiver = to;
    decoder.accept(bytes);
  }

  #decoderFor(side: TappedEnd): Decoder {
    const port = [...this.#ports].find((one) =>
      one === "client" ? serverAt(side.to, one) !== undefined : one === side.port,
    );
    if (port === undefined) return IGNORED;
    const emit: Emit = (line) => {
      if (this.#pings || line !== PING) this.#onPacket(side.host.name, this.#receiver, line);
    };
    if (port === "election") return electionDecoder(isInitiator(side), emit);
    return port === "quorum" ? quorumDecoder(emit) : clientDecoder(isInitiator(side), this.#outstandingOn(side), emit);
  }

  #outstandingOn(side: TappedEnd): Outstanding {
    const shared =
      this.#outstanding.get(side) ?? (side.peer === undefined ? undefined : this.#outstanding.get(side.peer));
    const outstanding: Outstanding = shared ?? new Map<number, string>();
    this.#outstanding.set(side, outstanding);
    return outstanding;
  }
}

const IGNORED: Decoder = { accept() {} };

function electionDecoder(awaitsGreeting: boolean, emit: Emit): Decoder {
  let isQuestion = false;
  const messages: ElectionMessages = {
    greeting(greeting) {
      if (greeting === "malformed") return emit("a greeting that is malformed");
      isQuestion = greeting.id !== "anonymous" && greeting.id >= ASKER;
      emit(isQuestion ? "asks whether the receiver has called" : `greeting of ${greeting.id}`);
    },
    verdict: ({ cause }) => emit(cause === undefined ? "the call is confirmed" : `the call is refused as ${cause}`),
    notification(n) {
      if (n === undefined) emit("a notification that cannot be read");
      else emit(isQuestion ? "asks who leads" : formatNotification(n));
    },
  };
  return new ElectionDecoder(messages, awaitsGreeting);
}

export function formatNotification({ state, leader, zxid, round, peerEpoch }: Notification): string {
  const vote = leader < 0 ? "no server" : `${leader} with epoch ${peerEpoch}, zxid ${formatZxid(zxid)}`;
  return `${STATES.get(state)} votes in round ${round} for ${vote}`;
}

function quorumDecoder(emit: Emit): Decoder {
  return new QuorumDecoder({
    packet: ({ type, zxid, data }) => emit(formatPacket(type, zxid, data).line ?? PING),
    tree: (sessions) => emit(`(a tree, ${sessions} ${sessions === 1 ? "session" : "sessions"})`),
    malformed: () => emit("a malformed packet"),
  });
}

function clientDecoder(isClient: boolean, outstanding: Outstanding, emit: Emit): Decoder {
  const decoder = new ClientDecoder({
    connectRequest: ({ sessionId: id, lastZxidSeen: seen }) =>
      emit(id === 0n ? "connect" : `connect, session ${formatSession(id)}, has seen ${formatZxid(seen)}`),
    connectResponse: ({ timeOut, sessionId }) =>
      emit(timeOut <= 0 ? "session refused" : `session ${formatSession(sessionId)} for ${timeOut} ms`),
    request({ xid, type }, body) {
      if (type === OpCode.ping) return emit(PING);
      const line = `${opName(type)}${beginsWithPath(type) ? ` ${body.string() ?? "null"}` : ""}`;
      outstanding.set(xid, line);
      emit(line);
    },
    reply({ xid, zxid, err }) {
      if (xid === Xids.ping) return emit(PING);
      emit(`${outstanding.get(xid) ?? `xid ${xid}`}: ${err === 0 ? "done" : codeName(err)}, zxid ${formatZxid(zxid)}`);
      outstanding.delete(xid);
    },
    notification: ({ type, path }) => emit(`event ${type} at ${path}`),
  });
  return { accept: (bytes) => (isClient ? decoder.sent(bytes) : decoder.received(bytes)) };
}
