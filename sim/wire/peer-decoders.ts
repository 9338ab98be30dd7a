/** Passively decode one direction of a connection between two servers. Malformed bytes end the decoding. */
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import type { Verdict } from "../../core/protocol/admission-messages.ts";
import { readVerdict } from "../../core/protocol/admission-messages.ts";
import type { Greeting, Notification } from "../../core/protocol/election-messages.ts";
import { readGreeting, readNotification } from "../../core/protocol/election-messages.ts";
import { PacketStream, PacketType } from "../../core/protocol/quorum-packets.ts";
import { afterAuthPackets } from "../../core/server/quorum-auth/handshake.ts";

const BYTES_MAX = 4 * 1024 * 1024;
/** The signature that every snapshot on the wire ends with, as a jute string. */
const SIGNATURE: Uint8Array = Uint8Array.from("\0\0\0\x0aBenWasHere", (letter) => letter.charCodeAt(0));

export interface ElectionMessages {
  greeting?(greeting: Greeting | "malformed"): void;
  verdict?(verdict: Verdict): void;
  /** Undefined if it cannot be read. */
  notification(notification: Notification | undefined): void;
}

export class ElectionDecoder {
  readonly #messages: ElectionMessages;
  readonly #frames: FrameBuffer = new FrameBuffer(BYTES_MAX);
  #awaitsGreeting: boolean;
  #partial: readonly number[] = [];

  constructor(messages: ElectionMessages, awaitsGreeting: boolean) {
    this.#messages = messages;
    this.#awaitsGreeting = awaitsGreeting;
  }

  accept(bytes: Uint8Array): void {
    let rest = bytes;
    if (this.#awaitsGreeting) {
      if (this.#partial.length > 0) rest = Uint8Array.from([...this.#partial, ...bytes]);
      const greeting = readGreeting(rest);
      if (greeting === "partial") return void (this.#partial = [...rest]);
      this.#awaitsGreeting = false;
      this.#messages.greeting?.(greeting);
      if (greeting === "malformed") return;
      rest = rest.subarray(greeting.length);
    }
    const frames = this.#frames;
    frames.accept(afterAuthPackets(rest));
    while (frames.next() === "frame") {
      const verdict = readVerdict(frames.bytes, frames.start, frames.end);
      if (verdict !== undefined) this.#messages.verdict?.(verdict);
      else this.#messages.notification(readNotification(frames.bytes, frames.start, frames.end));
    }
    frames.keep();
  }
}

export interface QuorumMessages {
  /** `packet` is valid only during the call. */
  packet(packet: Pick<PacketStream, "type" | "zxid" | "data">): void;
  /** The tree after a SNAP is complete. */
  tree?(sessions: number): void;
  malformed?(): void;
}

export class QuorumDecoder {
  readonly #messages: QuorumMessages;
  readonly #stream: PacketStream = new PacketStream(BYTES_MAX);
  /** While a tree is skipped: its first four bytes, which count its sessions, and the last ones so far. */
  #tree: { readonly head: number[]; tail: Uint8Array } | undefined;

  constructor(messages: QuorumMessages) {
    this.#messages = messages;
  }

  accept(bytes: Uint8Array): void {
    const stream = this.#stream;
    if (this.#tree === undefined) stream.accept(afterAuthPackets(bytes));
    else if (!this.#skipTree(bytes)) return;
    while (this.#tree === undefined) {
      const status = stream.next();
      if (status === "malformed") return this.#messages.malformed?.();
      if (status === "partial") break;
      this.#messages.packet(stream);
      if (stream.type !== PacketType.snap) continue;
      this.#tree = { head: [], tail: new Uint8Array(0) };
      this.#skipTree(stream.takeRest());
    }
    stream.keep();
  }

  /** True once the tree is over; the packets behind it have been accepted. */
  #skipTree(bytes: Uint8Array): boolean {
    const tree = this.#tree!;
    tree.head.push(...bytes.subarray(0, 4 - tree.head.length));
    const all = new Uint8Array(tree.tail.length + bytes.length);
    all.set(tree.tail);
    all.set(bytes, tree.tail.length);
    tree.tail = all.subarray(-SIGNATURE.length);
    const end = signatureEnd(all);
    if (end < 0) return false;
    this.#messages.tree?.(new Reader(Uint8Array.from(tree.head)).int());
    this.#tree = undefined;
    this.#stream.accept(all.subarray(end));
    return true;
  }
}

function signatureEnd(bytes: Uint8Array): number {
  const last = SIGNATURE.length - 1;
  for (let at = bytes.indexOf(SIGNATURE[last]!, last); at >= 0; at = bytes.indexOf(SIGNATURE[last]!, at + 1)) {
    if (SIGNATURE.every((byte, i) => bytes[at - last + i] === byte)) return at + 1;
  }
  return -1;
}
