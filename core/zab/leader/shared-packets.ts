/** The packets of one event for all followers, or for all observers. It refers to large txns, and copies the rest. */
import type { ConnId, Context } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { Writer } from "../../jute/writer.ts";
import { SCRATCH_BYTES_MAX } from "../../limits.ts";
import { writePacket, writePacketAround } from "../../protocol/quorum-packets.ts";

export class SharedPackets {
  /** Takes whole packets. */
  readonly writer: Writer = new Writer(0);
  /** Each payload belongs before the writer's byte `at`. */
  readonly #large: { readonly at: number; readonly payload: Uint8Array }[] = [];
  #largeBytes = 0;

  get length(): number {
    return this.writer.length + this.#largeBytes;
  }

  addTxn(cx: Context, type: number, zxid: Zxid, payload: Uint8Array): void {
    if (cx.pool?.has(payload) !== true) return writePacket(this.writer, type, zxid, payload);
    this.#large.push({ at: writePacketAround(this.writer, type, zxid, payload.length), payload });
    this.#largeBytes += payload.length;
  }

  /** Sends the packets that were added since {@link length} was `since`. */
  send(cx: Context, conn: ConnId, since: number): void {
    const { bytes, length } = this.writer;
    let from = since;
    for (const { at, payload } of this.#large) {
      if (at < from) {
        // This payload was sent before, and `since` counts its bytes.
        from -= payload.length;
        continue;
      }
      cx.send(conn, bytes, from, at);
      cx.send(conn, payload);
      from = at;
    }
    cx.send(conn, bytes, from, length);
  }

  clear(): void {
    if (this.#largeBytes > 0) this.#large.length = 0;
    this.#largeBytes = 0;
    this.writer.clear();
    if (this.writer.bytes.length > SCRATCH_BYTES_MAX) this.writer.bytes = new Uint8Array(1024);
  }
}
