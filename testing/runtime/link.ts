/**
 * The byte stream below a simulated socket. `hostLink` implements it as an actor (an event-driven state machine) on the
 * simulated host of the process.
 */
import type { Actor, Address, CloseCause, ConnId, Context } from "../../core/actor.ts";
import { QUEUED_HIGH_WATER } from "../../core/outbox.ts";
import type { ClientHost } from "../../core/client/zookeeper.ts";

export interface Link {
  /** Calls `flushed` once the network has room for more. */
  send(bytes: Uint8Array, flushed?: () => void): void;
  pause(): void;
  resume(): void;
  close(): void;
}

/** Called as tasks of the process. */
export interface LinkEvents {
  connected(): void;
  received(bytes: Buffer): void;
  closed(cause: CloseCause): void;
}

/** Takes an incoming connection from the host `from`. Must call `attach` at once, and must not run user code. */
export type Acceptor = (from: string, attach: (events: LinkEvents) => Link) => void;

/** The address of a process's port. Its suffix keeps packet listeners from decoding the traffic as ZooKeeper's. */
export function serviceAddress(host: string, port: number, via: "network" | "loopback"): Address {
  return `${host}:${port}/${via}` as Address;
}

/** The process that a link belongs to. */
interface Owner {
  later(callback: () => void): void;
  launch(actor: Actor, accepted?: ConnId): ClientHost;
}

/** Dials an address, or adopts a connection that the host has accepted. */
export function hostLink(process: Owner, target: Address | ConnId, events: LinkEvents): Link {
  let conn = typeof target === "string" ? undefined : target;
  let flushed: (() => void) | undefined;
  const drained = (): void => {
    if (flushed !== undefined) process.later(flushed);
    flushed = undefined;
  };
  const actor: Actor = {
    onStarted(cx) {
      if (typeof target === "string") conn = cx.connect(target);
    },
    onConnected: () => process.later(() => events.connected()),
    onReceived(_cx, _conn, bytes) {
      const copy = Buffer.from(bytes);
      process.later(() => events.received(copy));
    },
    onClosed(_cx, _conn, cause) {
      conn = undefined;
      child.close();
      process.later(() => events.closed(cause));
      drained();
    },
    onDrained: drained,
    onAccepted() {},
    onDiskDone() {},
    onDeadline() {},
    onStopRequested() {},
    deadline: () => Infinity,
  };
  const child = process.launch(actor, conn);
  const ifOpen = (act: (cx: Context, conn: ConnId) => void): void =>
    child.run((cx) => void (conn !== undefined && act(cx, conn)));
  return {
    send(bytes, callback) {
      ifOpen((cx, id) => cx.send(id, bytes));
      if (callback === undefined) return;
      flushed = callback;
      child.run((cx) => void ((conn === undefined || cx.queued(conn) <= QUEUED_HIGH_WATER) && drained()));
    },
    pause: () => ifOpen((cx, id) => cx.pause(id)),
    resume: () => ifOpen((cx, id) => cx.resume(id)),
    close: () => ifOpen((cx, id) => cx.close(id)),
  };
}

const HEADER = 4;
/** TCP's segments without data, as lengths that no write has. */
const CONTROLS = { fin: 0, reset: 0xffff_ffff, keepAlive: 0xffff_fffe } as const;

/** Links carry only bytes and cannot half-close, so between processes each write has a length prefix. */
export class Framing {
  #header: number[] = [];
  #remaining = 0;

  static encode(data: Uint8Array): Buffer {
    const frame = Buffer.concat([Buffer.alloc(HEADER), data]);
    frame.writeUInt32BE(data.length);
    return frame;
  }

  static control(kind: keyof typeof CONTROLS): Buffer {
    const frame = Buffer.alloc(HEADER);
    frame.writeUInt32BE(CONTROLS[kind]);
    return frame;
  }

  /** As in TCP, `data` need not line up with the sender's writes. */
  decode(bytes: Buffer): { readonly data: Buffer; readonly fin: boolean; readonly reset: boolean } {
    const parts: Buffer[] = [];
    let fin = false;
    let reset = false;
    for (let at = 0; at < bytes.length;) {
      if (this.#remaining > 0) {
        const part = bytes.subarray(at, at + this.#remaining);
        parts.push(part);
        at += part.length;
        this.#remaining -= part.length;
      } else if (this.#header.push(bytes[at++]!) === HEADER) {
        const length = Buffer.from(this.#header.splice(0)).readUInt32BE();
        fin ||= length === CONTROLS.fin;
        reset ||= length === CONTROLS.reset;
        if (length < CONTROLS.keepAlive) this.#remaining = length;
      }
    }
    return { data: Buffer.concat(parts), fin, reset };
  }
}
