/** A blocking connection for scripted tests (probes): a read runs the simulation until the server replies or closes. */
import type { ConnId, Millis } from "../../core/actor.ts";
import { SESSION_NONE } from "../../core/base/ids.ts";
import { ZXID_ZERO } from "../../core/base/zxid.ts";
import { Reader } from "../../core/jute/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../core/jute/utf8.ts";
import { Writer } from "../../core/jute/writer.ts";
import { Code, codeName } from "../../core/protocol/codes.ts";
import type { ConnectRequest, ConnectResponse } from "../../core/protocol/headers.ts";
import {
  readConnectResponse,
  readReplyHeader,
  writeConnectRequest,
  writeRequestHeader,
  Xids,
} from "../../core/protocol/headers.ts";
import { OpCode, opName } from "../../core/protocol/op-codes.ts";
import { typeOf, writeBody } from "../workload/encode.ts";
import type { Request } from "../workload/steps.ts";
import { formatAct } from "../workload/steps.ts";
import { eventName } from "../workload/watches.ts";
import { ProbeFailure, expectBytes, expectEqual } from "./expect.ts";
import type { Field } from "./jute.ts";
import { jute, restOf, formatFields } from "./jute.ts";
import type { SimHost } from "../world/host/host.ts";

export const REPLY_WITHIN: Millis = 1000;
/** Long enough for a message and its answer, if no disk is involved. */
export const DELIVERY: Millis = 10;
const LONGEST_TIMEOUT: Millis = 0x7fff_ffff;

type Owner = { readonly process: SimHost; wait(within: Millis, when?: () => boolean): void };

export class ProbeConnection {
  state: "connecting" | "open" | "closed" = "connecting";
  readonly input: Writer = new Writer();
  /** Set by {@link handshake}. */
  session!: ConnectResponse;
  bytesSent = 0;
  readonly frameLengths: number[] = [];
  zxid = 0;
  readonly #host: Owner;
  readonly #conn: ConnId;
  #consumed = 0;
  #sent = 0;
  #answered = 0;

  constructor(host: Owner, conn: ConnId) {
    this.#host = host;
    this.#conn = conn;
  }

  get unread(): number {
    return this.input.length - this.#consumed;
  }

  close(): void {
    this.#host.process.run((cx) => cx.close(this.#conn));
    this.#host.wait(DELIVERY);
  }

  sendBytes(bytes: Uint8Array): this {
    this.bytesSent += bytes.length;
    this.#host.process.run((cx) => cx.send(this.#conn, bytes));
    return this;
  }
  sendFrame(write: (w: Writer) => void): void {
    const w = new Writer();
    w.int(0);
    write(w);
    w.patchInt(0, w.length - 4);
    this.sendBytes(w.take());
  }
  sendRaw(type: number, write?: (w: Writer) => void): this {
    this.sendFrame((w) => {
      writeRequestHeader(w, ++this.#sent, type);
      write?.(w);
    });
    return this;
  }
  send(request: Request): this {
    return this.sendRaw(typeOf(request), (w) => writeBody(w, request));
  }
  sendConnect(fields: Partial<ConnectRequest>): this {
    this.sendFrame((w) =>
      writeConnectRequest(w, {
        protocolVersion: 0,
        lastZxidSeen: ZXID_ZERO,
        timeOut: LONGEST_TIMEOUT,
        sessionId: SESSION_NONE,
        passwd: new Uint8Array(16),
        readOnly: false,
        hasReadOnly: true,
        ...fields,
      }),
    );
    return this;
  }
  handshake(fields: Partial<ConnectRequest> = {}): this {
    this.session = readConnectResponse(this.sendConnect(fields).frame("a connect request"));
    return this;
  }
  /** The handshake that resumes the session of `earlier`. */
  resume({ session: { sessionId, passwd } }: ProbeConnection): this {
    return this.handshake({ sessionId, passwd });
  }

  stopReading(lasts: Millis): void {
    this.#host.process.run((cx) => cx.pause(this.#conn));
    this.#host.wait(lasts);
    this.#host.process.run((cx) => cx.resume(this.#conn));
  }

  /** Returns the body of the next reply, which must be in order and have the code `expected`. */
  expectReply(what: string, expected: number = Code.OK): Reader {
    const r = this.frame(what);
    const { xid, zxid, err } = readReplyHeader(r);
    this.zxid = zxid;
    expectEqual(`${what}, xid`, xid, ++this.#answered);
    expectEqual(what, codeName(err), codeName(expected));
    return r;
  }
  call(request: Request, expected: number = Code.OK): Reader {
    return this.send(request).expectReply(formatAct(request), expected);
  }
  /** The server must close the connection without sending anything more. */
  expectClosed(after: string, within: Millis = REPLY_WITHIN): void {
    this.#host.wait(within, () => this.state === "closed");
    expectEqual(`the connection after ${after}`, this.state, "closed");
    expectEqual(`bytes after ${after}`, this.unread, 0);
  }

  /** The connection must stay open, and receive nothing. */
  expectSilence(after: string, lasts: Millis = DELIVERY): void {
    this.#host.wait(lasts);
    expectEqual(`the connection after ${after}`, `${this.state}, ${this.unread} bytes`, "open, 0 bytes");
  }

  expectEvent(type: number, path: string): void {
    const r = this.frame(`the event for ${path}`);
    const { xid, err } = readReplyHeader(r);
    expectBytes(`the event for ${path}`, jute(xid, err, restOf(r)), jute(-1, 0, type, 3, path), decodeEvent);
  }

  /** Sends a request whose body is given field by field. Returns the reply's body. */
  callRaw(type: number, body: Field, expected: number = Code.OK): Reader {
    return this.sendRaw(type, (w) => w.raw(jute(body))).expectReply(`${opName(type)} ${formatFields(body)}`, expected);
  }
  ping(): Reader {
    this.sendFrame((w) => writeRequestHeader(w, Xids.ping, OpCode.ping));
    const r = this.frame("a ping");
    expectEqual("the xid of a ping's reply", readReplyHeader(r).xid, Xids.ping);
    return r;
  }
  closeSession(): void {
    this.call({ op: "closeSession" });
    this.expectClosed("closeSession");
  }
  word(word: string): string {
    this.sendBytes(encodeUtf8(word));
    this.#host.wait(REPLY_WITHIN, () => this.state === "closed");
    expectEqual(`the connection after ${word}`, this.state, "closed");
    return decodeUtf8(this.input.bytes, 0, this.input.length);
  }

  frame(what: string): Reader {
    const length = this.read(what, 4).int();
    this.frameLengths.push(length);
    return this.read(what, length);
  }

  read(what: string, length: number): Reader {
    this.#host.wait(REPLY_WITHIN, () => this.state === "closed" || length <= this.unread);
    if (length > this.unread) throw new ProbeFailure(`${what}: no reply, and the connection is ${this.state}`);
    return new Reader(this.input.bytes, this.#consumed, (this.#consumed += length));
  }
}

function decodeEvent(bytes: Uint8Array): string {
  const r = new Reader(bytes);
  const [xid, err] = [r.int(), r.int()];
  if (xid !== -1) return `the reply ${codeName(err)} to xid ${xid}`;
  const [type, state] = [r.int(), r.int()];
  return `${eventName(type)} ${r.string()} in state ${state}`;
}
