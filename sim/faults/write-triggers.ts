/**
 * Triggers that fire when a client's nth write is committed, applied or answered. The request is decoded from the
 * client's connection, and its zxid from the servers' log appends. The network is tapped only while a trigger waits.
 */
import { Reader } from "../../core/jute/reader.ts";
import { OpCode, WRITES } from "../../core/protocol/op-codes.ts";
import { ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES, FILE_HEADER_BYTES } from "../../core/storage/disk/formats.ts";
import type { Tappable, TappedEnd } from "../wire/tap.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Fault } from "./table.ts";
import type { WritePoint } from "./when.ts";
import { ClientDecoder } from "../wire/client-decoder.ts";
import type { ClientPackets } from "../wire/client-decoder.ts";
import type { RequestHeader } from "../../core/protocol/headers.ts";
import { isInitiator, serverAt } from "../wire/tap.ts";

interface Waiting<F> {
  readonly when: WritePoint;
  readonly fault: F;
  request: { readonly session: bigint | undefined; readonly xid: number; readonly server: string } | undefined;
  /** Set when its txn is logged; -1 until then. */
  zxid: number;
}

const LOG_FILE = /\/log\.[0-9a-f]+$/;

export class WriteTriggers<F = Fault> {
  readonly #network: Tappable;
  readonly #fire: (fault: F) => void;
  #waiting: Waiting<F>[] = [];
  #end: (() => void) | undefined;
  readonly #decoders: Map<TappedEnd, ClientDecoder> = new Map();
  /** The host that the bytes being decoded are sent to. */
  #receiver = "";
  /** Each client's session, and its number of writes. */
  readonly #sessions: Map<string, bigint> = new Map();
  readonly #writes: Map<string, number> = new Map();

  constructor(network: Tappable, fire: (fault: F) => void) {
    this.#network = network;
    this.#fire = fire;
  }

  get waiting(): number {
    return this.#waiting.length;
  }
  arm(when: WritePoint, fault: F): void {
    const nth = when.nth + (when.fromNow === true ? (this.#writes.get(when.client) ?? 0) : 0);
    this.#waiting.push({ when: { ...when, nth }, fault, request: undefined, zxid: -1 });
    if (this.#end !== undefined) return;
    const established = new Set(this.#network.standing());
    this.#end = this.#network.overhear((side, to, bytes, start, end) => {
      if (serverAt(side.to, "client") === undefined) return;
      const decoder = this.#decoders.get(side) ?? this.#newDecoder(side, established.has(side));
      this.#receiver = to;
      if (isInitiator(side)) decoder.sent(bytes.subarray(start, end));
      else decoder.received(bytes.subarray(start, end));
    });
  }
  disarm(): void {
    this.#waiting = [];
    this.#end?.();
    this.#end = undefined;
    this.#decoders.clear();
  }

  onCommitted(_host: string, committed: number): void {
    this.#reached(({ when, zxid }) => zxid === committed && when.write === "committed");
  }

  /** A standalone server reports no commit, so an applied txn counts as committed too. */
  onApplied(host: string, applied: number): void {
    this.#reached(
      ({ when, zxid, request }) =>
        zxid === applied && (when.write === "committed" || (when.write === "applied" && request?.server === host)),
    );
  }

  /** Finds the zxid of a waiting request in a log append, by the session and xid in each txn's header. */
  onDiskOp(_host: string, { verb, name, bytes }: DiskRequest): void {
    if (verb !== "append" || bytes === undefined || !LOG_FILE.test(name)) return;
    let at = bytes[0] === 0 ? 0 : FILE_HEADER_BYTES;
    while (at + ENTRY_OVERHEAD_BYTES < bytes.length) {
      const r = new Reader(bytes, at + ENTRY_PREFIX_BYTES - 4);
      const length = r.int();
      const [session, xid, zxid] = [r.sessionId(), r.int(), r.zxid()];
      for (const one of this.#waiting) {
        if (one.request?.xid === xid && (one.request.session ?? session) === session) one.zxid = zxid;
      }
      at += length + ENTRY_OVERHEAD_BYTES;
    }
  }

  #newDecoder(side: TappedEnd, isEstablished: boolean): ClientDecoder {
    const packets: ClientPackets = {
      connectResponse: ({ sessionId }) => this.#sessions.set(this.#receiver, sessionId),
      request: (header) => this.#onRequest(side.host.name, this.#receiver, header),
      reply: ({ xid }) => this.#onReply(this.#receiver, xid),
    };
    const decoder = new ClientDecoder(packets, isEstablished);
    this.#decoders.set(side, decoder);
    return decoder;
  }

  #onRequest(client: string, server: string, { xid, type }: RequestHeader): void {
    // Only servers delete containers, and a session ends with a txn.
    if (type === OpCode.deleteContainer || !(WRITES.has(type) || type === OpCode.closeSession)) return;
    const nth = (this.#writes.get(client) ?? 0) + 1;
    this.#writes.set(client, nth);
    const session = this.#sessions.get(client);
    for (const one of this.#waiting) {
      if (one.when.client === client && one.when.nth === nth) one.request = { session, xid, server };
    }
  }

  #onReply(client: string, xid: number): void {
    this.#reached(({ when, request }) => when.write === "answered" && when.client === client && request?.xid === xid);
  }

  #reached(isReached: (one: Waiting<F>) => boolean): void {
    const reached = this.#waiting.filter(isReached);
    if (reached.length === 0) return;
    this.#waiting = this.#waiting.filter((one) => !reached.includes(one));
    for (const { fault } of reached) this.#fire(fault);
    if (this.#waiting.length === 0) this.disarm();
  }
}
