/**
 * Points that are reached when a client's nth write has come so far: the moments between a commit and its reply. Who asked
 * for what is read off the client's connections, which transaction it became off the servers' logs, and the rest are
 * facts. Reads along only while a point waits.
 */
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import { readConnectResponse, readReplyHeader, readRequestHeader } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES, FILE_HEADER_BYTES } from "../../core/storage/formats.ts";
import type { Audible, TappedEnd } from "../wire/packet-log.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { FactName } from "../world/host/facts.ts";
import type { Fault } from "./table.ts";
import type { WritePoint } from "./when.ts";

interface Waiting<F> {
  readonly when: WritePoint;
  readonly fault: F;
  /** Once it was asked for: by which session, as what, of which server; and its txn, once there is one. */
  asked: { readonly session: bigint | undefined; readonly xid: number; readonly server: string } | undefined;
  zxid: number;
}

/** One direction of a client's connection. The first frame is about the session. */
interface Talk {
  readonly frames: FrameBuffer;
  greeted: boolean;
}

const FRAME_MAX = 4 * 1024 * 1024;
const CLIENT_PORT = ":2181";
const LOG_FILE = /\/log\.[0-9a-f]+$/;
const WRITES: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTTL,
  OpCode.delete,
  OpCode.setData,
  OpCode.setACL,
  OpCode.multi,
  OpCode.reconfig,
  OpCode.closeSession,
]);

export class WritePoints<F = Fault> {
  readonly #network: Audible;
  readonly #strike: (fault: F) => void;
  #waiting: Waiting<F>[] = [];
  #end: (() => void) | undefined;
  readonly #talks: Map<TappedEnd, Talk> = new Map();
  /** By client. */
  readonly #sessions: Map<string, bigint> = new Map();
  readonly #writes: Map<string, number> = new Map();

  constructor(network: Audible, strike: (fault: F) => void) {
    this.#network = network;
    this.#strike = strike;
  }

  get waiting(): number {
    return this.#waiting.length;
  }
  arm(when: WritePoint, fault: F): void {
    const nth = when.nth + (when.fromNow === true ? (this.#writes.get(when.client) ?? 0) : 0);
    this.#waiting.push({ when: { ...when, nth }, fault, asked: undefined, zxid: -1 });
    if (this.#end !== undefined) return;
    for (const side of this.#network.standing()) this.#talks.set(side, newTalk(true));
    this.#end = this.#network.overhear((side, to, bytes, start, end) => {
      if (side.to.endsWith(CLIENT_PORT)) this.#heard(side, to, bytes.subarray(start, end));
    });
  }
  disarm(): void {
    this.#waiting = [];
    this.#end?.();
    this.#end = undefined;
    this.#talks.clear();
  }

  fact(host: string, name: FactName, a: number | bigint): void {
    if (name !== "committed" && name !== "applied") return;
    this.#reached(({ when, zxid, asked }) => {
      if (zxid !== a) return false;
      // A server alone commits by applying.
      return when.write === "committed" || (when.write === "applied" && name === "applied" && asked?.server === host);
    });
  }

  /** A txn's header begins with the session and the xid of the request it was. */
  did({ verb, name, bytes }: DiskRequest): void {
    if (verb !== "append" || bytes === undefined || !LOG_FILE.test(name)) return;
    let at = bytes[0] === 0 ? 0 : FILE_HEADER_BYTES;
    while (at + ENTRY_OVERHEAD_BYTES < bytes.length) {
      const r = new Reader(bytes, at + ENTRY_PREFIX_BYTES - 4);
      const length = r.int();
      const [session, xid, zxid] = [r.sessionId(), r.int(), r.zxid()];
      for (const one of this.#waiting) {
        if (one.asked?.xid === xid && (one.asked.session ?? session) === session) one.zxid = zxid;
      }
      at += length + ENTRY_OVERHEAD_BYTES;
    }
  }

  #heard(side: TappedEnd, to: string, bytes: Uint8Array): void {
    const isClient = !side.to.startsWith(`${side.host.name}:`);
    let talk = this.#talks.get(side);
    if (talk === undefined) this.#talks.set(side, (talk = newTalk(false)));
    talk.frames.accept(bytes);
    while (talk.frames.next() === "frame") {
      const r = new Reader(talk.frames.bytes, talk.frames.start, talk.frames.end);
      if (talk.greeted) {
        if (isClient) this.#onRequest(side.host.name, to, r);
        else this.#onReply(to, r);
      } else if (!isClient) this.#sessions.set(to, readConnectResponse(r).sessionId);
      talk.greeted = true;
    }
    talk.frames.keep();
  }

  #onRequest(client: string, server: string, r: Reader): void {
    const { xid, type } = readRequestHeader(r);
    if (!WRITES.has(type)) return;
    const nth = (this.#writes.get(client) ?? 0) + 1;
    this.#writes.set(client, nth);
    const session = this.#sessions.get(client);
    for (const one of this.#waiting) {
      if (one.when.client === client && one.when.nth === nth) one.asked = { session, xid, server };
    }
  }

  #onReply(client: string, r: Reader): void {
    const { xid } = readReplyHeader(r);
    this.#reached(({ when, asked }) => when.write === "answered" && when.client === client && asked?.xid === xid);
  }

  #reached(isReached: (one: Waiting<F>) => boolean): void {
    const reached = this.#waiting.filter(isReached);
    if (reached.length === 0) return;
    this.#waiting = this.#waiting.filter((one) => !reached.includes(one));
    for (const { fault } of reached) this.#strike(fault);
    if (this.#waiting.length === 0) this.disarm();
  }
}

/** What stood before somebody listened is beyond its greeting. */
function newTalk(greeted: boolean): Talk {
  return { frames: new FrameBuffer(FRAME_MAX), greeted };
}
