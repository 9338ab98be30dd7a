/** A wire-level client of a simulated {@link Ensemble}. Its calls run the simulation until the reply arrives. */
import type { Address, ConnId } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import { Reader } from "../../core/jute/reader.ts";
import type { ConnectResponse } from "../../core/protocol/headers.ts";
import { readConnectResponse } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { clientAddressOf } from "../../sim/ensemble/ensemble.ts";
import type { Ensemble } from "../../sim/ensemble/ensemble.ts";
import type { SimHost } from "../../sim/world/host/host.ts";
import { idle } from "../../sim/world/idle-actor.ts";
import { Inbox } from "./inbox.ts";
import type { Body, ConnectOptions, Reply } from "./raw-client.ts";
import { bytesOf, connectFrame, createBody, isEvent, readPacket, requestFrame } from "./raw-client.ts";
import { OPEN_ACL_UNSAFE } from "../../core/protocol/data.ts";

const PATIENCE = 5000;

export class WireClient {
  readonly #ensemble: Ensemble;
  readonly #host: SimHost;
  #conn: ConnId | undefined;
  readonly #inbox = new Inbox();
  #xid = 0;
  closed = true;
  welcome: ConnectResponse | undefined;

  constructor(ensemble: Ensemble, name: string) {
    this.#ensemble = ensemble;
    this.#host = ensemble.world.addHost({
      name,
      boot: () => ({
        ...idle,
        onReceived: (_cx, conn, bytes) => {
          if (conn === this.#conn) this.#inbox.add(bytes);
        },
        onClosed: (_cx, conn) => {
          if (conn === this.#conn) this.closed = true;
        },
      }),
    });
    this.#host.start();
  }

  get session(): SessionId {
    return this.welcome!.sessionId;
  }

  /** Closes its connection and connects to `server`. True if the server opened or resumed a session. */
  connect(server: string, options: ConnectOptions = {}): boolean {
    this.#open(clientAddressOf(server), connectFrame({ timeout: 1000, ...options }));
    const first = this.#nextFrame();
    this.welcome = first && readConnectResponse(new Reader(first));
    return (this.welcome?.timeOut ?? 0) > 0;
  }

  /** The session of `other` (or its own) on another server. */
  resume(server: string, other: WireClient = this, options: ConnectOptions = {}): boolean {
    const { sessionId, passwd } = other.welcome!;
    return this.connect(server, { sessionId, passwd, ...options });
  }

  /** The answer to a four-letter word. */
  ask(server: string, word: string): string {
    this.#open(clientAddressOf(server), bytesOf(word));
    this.#until(() => this.closed);
    return new TextDecoder().decode(this.#inbox.takeBytes());
  }

  send(type: number, body?: Body): number {
    const xid = ++this.#xid;
    this.#write(requestFrame(xid, type, body));
    return xid;
  }

  /** The next reply; undefined when the connection ends first. Events on the way are dropped. */
  take(): Reply | undefined {
    for (;;) {
      const bytes = this.#nextFrame();
      const packet = bytes && readPacket(bytes);
      if (packet === undefined || !isEvent(packet)) return packet;
    }
  }

  call(type: number, body?: Body): Reply | undefined {
    this.send(type, body);
    return this.take();
  }
  /** Returns the reply's error code. */
  create(path: string, flags = 0): number | undefined {
    return this.call(OpCode.create, createBody(path, "", flags, OPEN_ACL_UNSAFE))?.err;
  }

  cut(): void {
    const conn = this.#conn;
    if (conn !== undefined) this.#host.run((cx) => cx.close(conn));
    this.#conn = undefined;
    this.closed = true;
  }

  #open(to: Address, first: Uint8Array): void {
    this.cut();
    this.#inbox.takeBytes();
    this.closed = false;
    this.#host.run((cx) => {
      this.#conn = cx.connect(to);
      cx.send(this.#conn, first);
    });
  }
  #write(bytes: Uint8Array): void {
    this.#host.run((cx) => {
      if (this.#conn !== undefined) cx.send(this.#conn, bytes);
    });
  }
  #nextFrame(): Uint8Array | undefined {
    this.#until(() => this.#inbox.hasFrame || this.closed);
    return this.#inbox.takeFrame();
  }
  #until(condition: () => boolean): void {
    this.#ensemble.until(condition, PATIENCE);
  }
}
