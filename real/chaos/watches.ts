/** The watches that wait on each client connection, read from the traffic. The servers' `wchc` omits watches on children. */
import { FrameBuffer } from "../../core/jute/frames.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import { EventType, readReplyHeader, readRequestHeader, readWatcherEvent, Xids } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import {
  readAddWatchRequest,
  readPathWatchRequest,
  readSetWatches2Request,
  readSetWatchesRequest,
  readWatchTypeRequest,
  WatcherType,
} from "../../core/protocol/requests.ts";
import type { Audible, TappedEnd } from "../../sim/wire/packet-log.ts";
import { PORTS } from "../../sim/ensemble/ensemble.ts";

const KINDS = ["data", "children", "persistent"] as const;
export interface Watch {
  readonly kind: (typeof KINDS)[number];
  readonly path: string;
}

const FRAME_MAX = 16 * 1024 * 1024;

export class Watches {
  readonly #network: Audible;
  /** By the client's end. */
  readonly #connections = new WeakMap<TappedEnd, ConnectionWatches>();

  constructor(network: Audible) {
    this.#network = network;
    network.overhear((side, _to, bytes, start, end) => {
      if (!side.to.endsWith(`:${PORTS.client}`)) return;
      const near = side.to.startsWith(`${side.host.name}:`) ? side.peer! : side;
      if (!this.#connections.has(near)) this.#connections.set(near, new ConnectionWatches());
      this.#connections.get(near)!.accept(near === side, bytes.subarray(start, end));
    });
  }

  of(client: string): Watch[] {
    const own = [...this.#network.standing()].filter(({ host }) => host.name === client);
    return own.flatMap((near) => this.#connections.get(near)?.waiting ?? []);
  }
}

class ConnectionWatches {
  readonly #paths = { data: new Set<string>(), children: new Set<string>(), persistent: new Set<string>() };
  readonly #sent = { frames: new FrameBuffer(FRAME_MAX), count: 0 };
  readonly #received = { frames: new FrameBuffer(FRAME_MAX), count: 0 };
  /** By xid. */
  readonly #onReply = new Map<number, (err: number) => void>();

  get waiting(): Watch[] {
    return KINDS.flatMap((kind) => [...this.#paths[kind]].map((path) => ({ kind, path })));
  }

  accept(isSent: boolean, bytes: Uint8Array): void {
    const direction = isSent ? this.#sent : this.#received;
    const { frames } = direction;
    frames.accept(bytes);
    while (frames.next() === "frame") {
      // The first frame is the handshake.
      if (direction.count++ === 0) continue;
      const r = new Reader(frames.bytes, frames.start, frames.end);
      if (isSent) this.#request(r);
      else this.#reply(r);
    }
    frames.keep();
  }

  #request(r: Reader): void {
    const { xid, type } = readRequestHeader(r);
    const expect = (kind: Watch["kind"], path: string | null): void =>
      void this.#onReply.set(xid, (err) => {
        if (err === Code.OK || (err === Code.NONODE && type === OpCode.exists)) this.#add(kind, [path]);
      });
    switch (type) {
      case OpCode.exists:
      case OpCode.getData:
      case OpCode.getChildren:
      case OpCode.getChildren2: {
        const { path, watch } = readPathWatchRequest(r);
        if (watch) expect(type === OpCode.exists || type === OpCode.getData ? "data" : "children", path);
        return;
      }
      case OpCode.addWatch:
        return expect("persistent", readAddWatchRequest(r).path);
      case OpCode.setWatches:
      case OpCode.setWatches2: {
        const set = type === OpCode.setWatches2 ? readSetWatches2Request(r) : undefined;
        const { dataWatches, existWatches, childWatches } = set ?? readSetWatchesRequest(r);
        for (const paths of [dataWatches, existWatches]) this.#add("data", paths);
        this.#add("children", childWatches);
        for (const paths of [set?.persistentWatches, set?.persistentRecursiveWatches]) this.#add("persistent", paths);
        return;
      }
      case OpCode.removeWatches: {
        const { path, type: which } = readWatchTypeRequest(r);
        const kind = which === WatcherType.data ? "data" : which === WatcherType.children ? "children" : "persistent";
        for (const one of which === WatcherType.any ? KINDS : ([kind] as const)) this.#paths[one].delete(path ?? "");
        return;
      }
      default:
    }
  }

  #reply(r: Reader): void {
    const { xid, err } = readReplyHeader(r);
    this.#onReply.get(xid)?.(err);
    this.#onReply.delete(xid);
    if (xid !== Xids.notification) return;
    const { type, path } = readWatcherEvent(r);
    if (type !== EventType.nodeChildrenChanged) this.#paths.data.delete(path ?? "");
    if (type === EventType.nodeChildrenChanged || type === EventType.nodeDeleted)
      this.#paths.children.delete(path ?? "");
  }

  #add(kind: Watch["kind"], paths: readonly (string | null)[] | null | undefined): void {
    for (const path of paths ?? []) if (path !== null) this.#paths[kind].add(path);
  }
}
