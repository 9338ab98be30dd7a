/**
 * Encodes replies and watch events, and sends them in batches: consecutive ones for one connection go out in one write.
 * Each connection gets them in the order of the calls.
 */
import type { ConnId, Context } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import { Writer } from "../jute/writer.ts";
import { REPLY_BATCH_BYTES, SCRATCH_BYTES_MAX } from "../limits.ts";
import type { Backlog } from "./backlog.ts";
import type { ServerStats } from "./stats.ts";
import type { Audit } from "../verify.ts";

const NO_CONN = -1 as ConnId;
const NO_BYTES = new Uint8Array(0);

export class Replies {
  readonly #stats: ServerStats;
  readonly #w = new Writer(1024);
  #conn: ConnId = NO_CONN;
  #start = 0;
  /** The bytes of {@link share}, which belong at `#sharedAt` in the buffer. */
  #shared: Uint8Array = NO_BYTES;
  #sharedAt = 0;
  /** Connections whose earlier output still waits to be sent. New output is appended to that backlog. */
  readonly backlogs: Map<ConnId, Backlog> = new Map();

  constructor(stats: ServerStats) {
    this.#stats = stats;
  }

  /** Begins a reply: its header is written, the caller appends the body to what is returned, then calls {@link end}. */
  begin(cx: Context, conn: ConnId, xid: number, zxid: Zxid, err: number): Writer {
    const w = this.beginBare(cx, conn);
    const at = w.grow(16);
    w.patchInt(at, xid);
    const high = Math.floor(zxid / 0x1_0000_0000);
    w.patchInt(at + 4, high);
    w.patchInt(at + 8, zxid - high * 0x1_0000_0000);
    w.patchInt(at + 12, err);
    return w;
  }

  /** A frame without a reply header: the connect response. */
  beginBare(cx: Context, conn: ConnId): Writer {
    if (this.#conn !== conn || this.size >= REPLY_BATCH_BYTES) this.flush(cx);
    this.#conn = conn;
    this.#start = this.#w.grow(4);
    return this.#w;
  }

  /**
   * Appends bytes that never change to the reply, at most once. Long ones are not copied here: a buffer of their size
   * would be allocated for every reply, and its page faults cost more than sending it.
   */
  share(bytes: Uint8Array): void {
    if (bytes.length <= REPLY_BATCH_BYTES) return this.#w.raw(bytes);
    this.#shared = bytes;
    this.#sharedAt = this.#w.length;
  }

  /** Returns the size of the reply. */
  end(): number {
    const size = this.size - this.#start - 4;
    this.#w.patchInt(this.#start, size);
    this.#stats.packetsSent++;
    this.#stats.responseSize(size);
    return size;
  }

  get size(): number {
    return this.#w.length + this.#shared.length;
  }

  sizeFor(conn: ConnId): number {
    return this.#conn === conn ? this.size : 0;
  }

  /** A four-letter word's answer. */
  text(cx: Context, conn: ConnId, text: string): void {
    this.flush(cx);
    const bytes = encodeUtf8(text);
    cx.send(conn, bytes, 0, bytes.length);
  }

  /** An encoded notification. */
  raw(cx: Context, conn: ConnId, bytes: Uint8Array, start: number, end: number): void {
    if (this.#conn === conn && this.size + end - start < REPLY_BATCH_BYTES) this.#w.raw(bytes, start, end);
    else {
      this.flush(cx);
      this.#send(cx, conn, bytes, start, end);
    }
  }

  /** Sends the buffered bytes. Called at the end of every event, and before any other effect on a connection. */
  flush(cx: Context): void {
    const w = this.#w;
    if (this.#shared !== NO_BYTES) {
      this.#send(cx, this.#conn, w.bytes, 0, this.#sharedAt);
      this.#send(cx, this.#conn, this.#shared, 0, this.#shared.length);
      if (w.length > this.#sharedAt) this.#send(cx, this.#conn, w.bytes, this.#sharedAt, w.length);
      this.#shared = NO_BYTES;
    } else if (w.length > 0) this.#send(cx, this.#conn, w.bytes, 0, w.length);
    this.#conn = NO_CONN;
    w.clear();
    if (w.bytes.length > SCRATCH_BYTES_MAX) w.bytes = new Uint8Array(REPLY_BATCH_BYTES);
  }

  #send(cx: Context, conn: ConnId, bytes: Uint8Array, start: number, end: number): void {
    const backlog = this.backlogs.size === 0 ? undefined : this.backlogs.get(conn);
    if (backlog === undefined) cx.send(conn, bytes, start, end);
    else backlog.copy(bytes, start, end);
  }

  /** @internal */
  verify(audit: Audit): void {
    audit.holds(this.size === 0 || !audit.willClose(this.#conn), "replies are sent in the event that writes them");
  }
}
