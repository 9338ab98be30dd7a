/**
 * A read-only network tap that decodes each connection by its port's protocol, one line per packet, such as `server3
 * -> server1  PROPOSAL 2:1 create /a`. Malformed bytes end the decoding of their direction. Stored scenarios match
 * the beginnings of these lines (`says`), so only append to them.
 */
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import { codeName } from "../../core/protocol/codes.ts";
import { PeerState, readGreeting, readNotification } from "../../core/protocol/election-messages.ts";
import type { Notification } from "../../core/protocol/election-messages.ts";
import {
  readConnectRequest,
  readConnectResponse,
  readReplyHeader,
  readRequestHeader,
  readWatcherEvent,
  Xids,
} from "../../core/protocol/headers.ts";
import { OpCode, opName } from "../../core/protocol/op-codes.ts";
import { PacketStream } from "../../core/protocol/quorum-packets.ts";
import { formatSession, formatZxid } from "../base/names.ts";
import { SnapshotSkip, formatPacket } from "./quorum-packet-format.ts";
import type { End } from "../world/network/impairments.ts";
import { afterAuthPackets } from "../../core/server/quorum-auth/handshake.ts";

const BYTES_MAX = 4 * 1024 * 1024;
const PING = "PING";
const ELECTION_PORT = ":3888";
const QUORUM_PORT = ":2888";
const CLIENT_PORT = ":2181";
const STATES = new Map<number, string>(Object.entries(PeerState).map(([name, state]) => [state, name.toUpperCase()]));
/** XIDs' requests on one client connection, for the replies' lines. */
type Asked = Map<number, string>;

/** Reads one direction of one connection. */
interface Listener {
  accept(bytes: Uint8Array, say: (line: string) => void): void;
}

/** One end of a connection, as a tap sees it. */
export interface TappedEnd {
  readonly host: { readonly name: string };
  /** The listener's address, on both ends. */
  readonly to: string;
  readonly peer: TappedEnd | undefined;
}
/** A network that can be tapped. */
export interface Audible {
  /** `to`: the name of the host that is spoken to. */
  overhear(tap: (from: TappedEnd, to: string, bytes: Uint8Array, start: number, end: number) => void): End;
  /** Sides of connections that stand now, or are being made. */
  standing(): Iterable<TappedEnd>;
}

/** The protocols that a {@link PacketLog} can decode. */
export type Port = "election" | "quorum" | "client";
/** Called for every packet with its sender, receiver and description. */
export type Hear = (from: string, to: string, says: string) => void;

/** Decodes the packets on a simulated network: `new PacketLog(["quorum"]).listen(world.network)`. */
export class PacketLog {
  /** One line per packet, such as `server3 -> server1  PROPOSAL 2:1 create /a`. */
  readonly lines: string[] = [];
  readonly #ports: ReadonlySet<Port>;
  readonly #listeners: WeakMap<TappedEnd, Listener> = new WeakMap();
  /** What was asked on a client connection, found by either of its sides. */
  readonly #asked: WeakMap<TappedEnd, Asked> = new WeakMap();
  readonly #hear: Hear;
  readonly #pings: boolean;
  #end: (() => void) | undefined;

  /** With `hear`, packets go there instead of to {@link lines}. Pings are omitted unless `pings` is set. */
  constructor(ports: readonly Port[], hear?: Hear, { pings = false }: { readonly pings?: boolean } = {}) {
    this.#pings = pings;
    this.#ports = new Set(ports);
    this.#hear = hear ?? ((from, to, says) => void this.lines.push(`${from} -> ${to}  ${says}`));
  }

  /** Starts to decode. Connections that are already open are ignored. */
  listen(network: Audible): this {
    for (const side of network.standing()) this.#listeners.set(side, DEAF);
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
    let listener = this.#listeners.get(side);
    if (listener === undefined) {
      listener = this.#listenerFor(side);
      this.#listeners.set(side, listener);
    }
    listener.accept(bytes, (says) => {
      if (this.#pings || says !== PING) this.#hear(side.host.name, to, says);
    });
  }

  #listenerFor(side: TappedEnd): Listener {
    const { to, host } = side;
    const isCaller = !to.startsWith(`${host.name}:`);
    if (to.endsWith(ELECTION_PORT)) return this.#ports.has("election") ? new Votes(isCaller) : DEAF;
    if (to.endsWith(QUORUM_PORT)) return this.#ports.has("quorum") ? new Packets() : DEAF;
    if (!to.endsWith(CLIENT_PORT) || !this.#ports.has("client")) return DEAF;
    const asked = this.#askedOn(side);
    return isCaller ? new Requests(asked) : new Answers(asked);
  }

  #askedOn(side: TappedEnd): Asked {
    const shared = this.#asked.get(side) ?? (side.peer === undefined ? undefined : this.#asked.get(side.peer));
    const asked: Asked = shared ?? new Map<number, string>();
    this.#asked.set(side, asked);
    return asked;
  }
}

const DEAF: Listener = { accept() {} };

class Votes implements Listener {
  readonly #frames: FrameBuffer = new FrameBuffer(BYTES_MAX);
  #greets: boolean;
  #partial: readonly number[] = [];

  constructor(greets: boolean) {
    this.#greets = greets;
  }

  accept(bytes: Uint8Array, say: (line: string) => void): void {
    let rest = bytes;
    if (this.#greets) {
      rest = Uint8Array.from([...this.#partial, ...bytes]);
      const greeting = readGreeting(rest);
      if (greeting === "partial") return void (this.#partial = [...rest]);
      this.#greets = false;
      if (typeof greeting === "string") return say(`a greeting that is ${greeting}`);
      say(`greeting of ${greeting.id}`);
      rest = rest.subarray(greeting.length);
    }
    this.#frames.accept(afterAuthPackets(rest));
    while (this.#frames.next() === "frame") {
      const { start, end } = this.#frames;
      const notification = readNotification(this.#frames.bytes, start, end);
      say(notification === undefined ? "a notification that cannot be read" : formatNotification(notification));
    }
    this.#frames.keep();
  }
}

function formatNotification({ state, leader, zxid, round, peerEpoch }: Notification): string {
  const vote = leader < 0 ? "nobody" : `${leader} with epoch ${peerEpoch}, zxid ${formatZxid(zxid)}`;
  return `${STATES.get(state)} votes in round ${round} for ${vote}`;
}

class Packets implements Listener {
  readonly #stream: PacketStream = new PacketStream(BYTES_MAX);
  #skip: SnapshotSkip | undefined;

  accept(bytes: Uint8Array, say: (line: string) => void): void {
    if (this.#skip === undefined) this.#stream.accept(afterAuthPackets(bytes));
    else if (!this.#skipped(bytes, say)) return;
    while (this.#skip === undefined) {
      const status = this.#stream.next();
      if (status === "malformed") return say("what is no packet");
      if (status === "partial") break;
      const { type, zxid, data } = this.#stream;
      const packet = formatPacket(type, zxid, data);
      say(packet.line ?? PING);
      if (!packet.beginsSnapshot) continue;
      this.#skip = new SnapshotSkip();
      this.#skipped(this.#stream.takeRest().slice(), say);
    }
    this.#stream.keep();
  }

  /** True once the snapshot is over; the packets behind it have been accepted. */
  #skipped(bytes: Uint8Array, say: (line: string) => void): boolean {
    const rest = this.#skip!.accept(bytes);
    if (rest === undefined) return false;
    say(`(a tree, ${this.#skip!.summary})`);
    this.#skip = undefined;
    this.#stream.accept(rest);
    return true;
  }
}

class Requests implements Listener {
  readonly #frames: FrameBuffer = new FrameBuffer(BYTES_MAX);
  readonly #asked: Asked;
  #connects = true;

  constructor(asked: Asked) {
    this.#asked = asked;
  }

  accept(bytes: Uint8Array, say: (line: string) => void): void {
    this.#frames.accept(bytes);
    while (this.#frames.next() === "frame") {
      const r = new Reader(this.#frames.bytes, this.#frames.start, this.#frames.end);
      if (this.#connects) {
        this.#connects = false;
        const { sessionId, lastZxidSeen } = readConnectRequest(r);
        say(
          sessionId === 0n
            ? "connect"
            : `connect, session ${formatSession(sessionId)}, has seen ${formatZxid(lastZxidSeen)}`,
        );
        continue;
      }
      const { xid, type } = readRequestHeader(r);
      if (type === OpCode.ping) {
        say(PING);
        continue;
      }
      const path = HAS_PATH.has(type) ? ` ${r.string() ?? "null"}` : "";
      const what = `${opName(type)}${path}`;
      this.#asked.set(xid, what);
      say(what);
    }
    this.#frames.keep();
  }
}

class Answers implements Listener {
  readonly #frames: FrameBuffer = new FrameBuffer(BYTES_MAX);
  readonly #asked: Asked;
  #connects = true;

  constructor(asked: Asked) {
    this.#asked = asked;
  }

  accept(bytes: Uint8Array, say: (line: string) => void): void {
    this.#frames.accept(bytes);
    while (this.#frames.next() === "frame") {
      const r = new Reader(this.#frames.bytes, this.#frames.start, this.#frames.end);
      if (this.#connects) {
        this.#connects = false;
        const { timeOut, sessionId } = readConnectResponse(r);
        say(timeOut <= 0 ? "session refused" : `session ${formatSession(sessionId)} for ${timeOut} ms`);
        continue;
      }
      const { xid, zxid, err } = readReplyHeader(r);
      if (xid === Xids.ping) {
        say(PING);
        continue;
      }
      if (xid === Xids.notification) {
        const { type, path } = readWatcherEvent(r);
        say(`event ${type} at ${path}`);
        continue;
      }
      const outcome = err === 0 ? "done" : codeName(err);
      say(`${this.#asked.get(xid) ?? `xid ${xid}`}: ${outcome}, zxid ${formatZxid(zxid)}`);
      this.#asked.delete(xid);
    }
    this.#frames.keep();
  }
}

const HAS_PATH: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
  OpCode.delete,
  OpCode.setData,
  OpCode.setACL,
  OpCode.getData,
  OpCode.exists,
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.sync,
]);
