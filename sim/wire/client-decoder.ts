/** Passively decodes one client connection, for timelines, triggers and checkers. It works with any client library. */
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import type {
  ConnectRequest,
  ConnectResponse,
  ReplyHeader,
  RequestHeader,
  WatcherEvent,
} from "../../core/protocol/headers.ts";
import {
  readConnectRequest,
  readConnectResponse,
  readReplyHeader,
  readRequestHeader,
  readWatcherEvent,
  Xids,
} from "../../core/protocol/headers.ts";

const FRAME_MAX = 16 * 1024 * 1024;

/** Each `body` is positioned after the header, and is valid only during the call. */
export interface ClientPackets {
  connectRequest?(request: ConnectRequest): void;
  connectResponse?(response: ConnectResponse): void;
  request?(header: RequestHeader, body: Reader): void;
  reply?(header: ReplyHeader, body: Reader): void;
  notification?(event: WatcherEvent, header: ReplyHeader): void;
}

/** Accepts chunks of any size. A malformed length ends the decoding of its direction. */
export class ClientDecoder {
  readonly #packets: ClientPackets;
  readonly #sent: Direction;
  readonly #received: Direction;

  /** `isEstablished`: decoding starts after the handshake. */
  constructor(packets: ClientPackets, isEstablished = false) {
    this.#packets = packets;
    this.#sent = new Direction(isEstablished);
    this.#received = new Direction(isEstablished);
  }

  /** Bytes from the client to the server. */
  sent(bytes: Uint8Array): void {
    const packets = this.#packets;
    this.#sent.accept(bytes, (r, isHandshake) =>
      isHandshake ? packets.connectRequest?.(readConnectRequest(r)) : packets.request?.(readRequestHeader(r), r),
    );
  }

  /** The client has sent only a part of its last request. One with a malformed length is never complete. */
  get isMidRequest(): boolean {
    return this.#sent.isMidFrame;
  }

  /** Bytes from the server to the client. */
  received(bytes: Uint8Array): void {
    const packets = this.#packets;
    this.#received.accept(bytes, (r, isHandshake) => {
      if (isHandshake) return packets.connectResponse?.(readConnectResponse(r));
      const header = readReplyHeader(r);
      if (header.xid === Xids.notification) packets.notification?.(readWatcherEvent(r), header);
      else packets.reply?.(header, r);
    });
  }
}

class Direction {
  #frames: FrameBuffer | undefined = new FrameBuffer(FRAME_MAX);
  #isEstablished: boolean;

  constructor(isEstablished: boolean) {
    this.#isEstablished = isEstablished;
  }

  get isMidFrame(): boolean {
    return this.#frames === undefined || this.#frames.buffered > 0;
  }

  accept(bytes: Uint8Array, onFrame: (frame: Reader, isHandshake: boolean) => void): void {
    const frames = this.#frames;
    if (frames === undefined) return;
    frames.accept(bytes);
    for (let status = frames.next(); status !== "partial"; status = frames.next()) {
      if (status === "malformed") return void (this.#frames = undefined);
      const isHandshake = !this.#isEstablished;
      this.#isEstablished = true;
      onFrame(new Reader(frames.bytes, frames.start, frames.end), isHandshake);
    }
    frames.keep();
  }
}
