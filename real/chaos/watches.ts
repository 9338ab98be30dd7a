/** Tracks each client connection's pending watches from its traffic, because `wchc` omits child watches. */
import type { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import { EventType } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import {
  readAddWatchRequest,
  readPathWatchRequest,
  readSetWatches2Request,
  readSetWatchesRequest,
  readWatchTypeRequest,
  WatcherType,
} from "../../core/protocol/requests.ts";
import { CONFIG_PATH } from "../../core/tree/paths.ts";
import type { Tappable, TappedEnd } from "../../sim/wire/tap.ts";
import { ClientDecoder } from "../../sim/wire/client-decoder.ts";
import type { ClientPackets } from "../../sim/wire/client-decoder.ts";
import type { ReplyHeader, RequestHeader, WatcherEvent } from "../../core/protocol/headers.ts";
import { isInitiator, serverAt } from "../../sim/wire/tap.ts";

const KINDS = ["data", "children", "persistent"] as const;
export interface Watch {
  readonly kind: (typeof KINDS)[number];
  readonly path: string;
}

export class Watches {
  readonly #network: Tappable;
  /** Keyed by the client's end of the connection. */
  readonly #connections = new WeakMap<TappedEnd, ConnectionWatches>();

  constructor(network: Tappable) {
    this.#network = network;
    network.overhear((side, _to, bytes, start, end) => {
      if (serverAt(side.to, "client") === undefined) return;
      const clientEnd = isInitiator(side) ? side : side.peer!;
      if (!this.#connections.has(clientEnd)) this.#connections.set(clientEnd, new ConnectionWatches());
      const { decoder } = this.#connections.get(clientEnd)!;
      if (clientEnd === side) decoder.sent(bytes.subarray(start, end));
      else decoder.received(bytes.subarray(start, end));
    });
  }

  of(client: string): Watch[] {
    return this.#connectionsOf(client).flatMap(({ waiting }) => waiting);
  }
  isWatching(client: string): boolean {
    return this.#connectionsOf(client).some(({ isWatching }) => isWatching);
  }

  #connectionsOf(client: string): ConnectionWatches[] {
    const own = [...this.#network.standing()].filter(({ host }) => host.name === client);
    return own.flatMap((clientEnd) => this.#connections.get(clientEnd) ?? []);
  }
}

class ConnectionWatches implements ClientPackets {
  readonly decoder = new ClientDecoder(this);
  readonly #paths = { data: new Set<string>(), children: new Set<string>(), persistent: new Set<string>() };
  /** The handler for each pending request's reply, by xid. */
  readonly #onReply = new Map<number, (err: number) => void>();

  get waiting(): Watch[] {
    return KINDS.flatMap((kind) => [...this.#paths[kind]].map((path) => ({ kind, path })));
  }

  /** Curator watches the ensemble's configuration for itself. */
  get isWatching(): boolean {
    return KINDS.some((kind) => this.#paths[kind].size > Number(this.#paths[kind].has(CONFIG_PATH)));
  }

  request({ xid, type }: RequestHeader, r: Reader): void {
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

  reply({ xid, err }: ReplyHeader): void {
    this.#onReply.get(xid)?.(err);
    this.#onReply.delete(xid);
  }

  notification({ type, path }: WatcherEvent): void {
    if (type !== EventType.nodeChildrenChanged) this.#paths.data.delete(path ?? "");
    if (type === EventType.nodeChildrenChanged || type === EventType.nodeDeleted)
      this.#paths.children.delete(path ?? "");
  }

  #add(kind: Watch["kind"], paths: readonly (string | null)[] | null | undefined): void {
    for (const path of paths ?? []) if (path !== null) this.#paths[kind].add(path);
  }
}
