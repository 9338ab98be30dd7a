/** A naive read-only client: it resumes sessions and watches, but fails on many watches or a long reply. */
import net from "node:net";
import type { SessionId } from "../core/base/ids.ts";
import type { Zxid } from "../core/base/zxid.ts";
import type { Operation } from "../core/client/operations.ts";
import { exists, getChildren, setWatches } from "../core/client/operations.ts";
import { PacketWriter, PING } from "../core/client/packets.ts";
import { Chroot } from "../core/client/paths.ts";
import { FrameBuffer } from "../core/jute/frames.ts";
import { Reader } from "../core/jute/reader.ts";
import { Code } from "../core/protocol/codes.ts";
import { readConnectResponse, readReplyHeader, readWatcherEvent, Xids } from "../core/protocol/headers.ts";
import type { Environment } from "../testing/index.ts";
import type { SessionOptions, Session, Watch } from "./session.ts";

/** The calls of a read-only client. */
export type ReadOnlySession = Pick<Session, "exists" | "children" | "close">;
export interface ReadOnlyClient {
  connect(env: Environment, options: SessionOptions): Promise<ReadOnlySession>;
}

export const NAIVE_LIBRARY: ReadOnlyClient = {
  async connect(_env, options) {
    const library = new NaiveLibrary(options);
    await library.connected;
    return library;
  },
};

interface Call {
  readonly operation: Operation<unknown>;
  readonly resolve: (value: never) => void;
  readonly reject: (error: Error) => void;
}

/** An arbitrary limit. */
const REPLY_MAX = 200_000;
const RETRY_DELAY = 50;
const ROOT = new Chroot("/");

class NaiveLibrary implements ReadOnlySession {
  readonly connected: Promise<void>;
  #onConnected: () => void = () => {};
  readonly #servers: readonly string[];
  readonly #options: SessionOptions;
  readonly #packets: PacketWriter = new PacketWriter();
  readonly #watches: Map<string, Watch> = new Map();
  #waiting: Call[] = [];
  #pending: Call[] = [];
  #socket: net.Socket | undefined;
  #frames: FrameBuffer = new FrameBuffer(REPLY_MAX);
  #session: { readonly id: SessionId; readonly password: Uint8Array } | undefined;
  #isConnected = false;
  #isClosed = false;
  #lastZxid: Zxid = 0 as Zxid;
  #next = 0;

  constructor(options: SessionOptions) {
    this.#servers = options.hosts.split(",");
    this.#options = options;
    this.connected = new Promise((resolve) => (this.#onConnected = resolve));
    this.#connect();
    const ping = setInterval(() => {
      if (this.#isClosed) clearInterval(ping);
      else if (this.#isConnected) this.#socket!.write(PING);
    }, options.sessionTimeout / 3);
  }

  exists(path: string, watch: Watch = () => {}): Promise<undefined> {
    this.#watches.set(path, watch);
    return this.#call(exists(path, watch));
  }
  children(path: string): Promise<readonly string[]> {
    return this.#call(getChildren(path));
  }
  close(): Promise<void> {
    this.#isClosed = true;
    this.#socket?.destroy();
    return Promise.resolve();
  }

  #call<T>(operation: Operation<unknown>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#waiting.push({ operation, resolve, reject });
      if (this.#isConnected) this.#flush();
    });
  }

  #connect(): void {
    const [host, port] = this.#servers[this.#next++ % this.#servers.length]!.split(":");
    const socket = (this.#socket = net.connect({ host: host!, port: Number(port) }));
    this.#frames = new FrameBuffer(REPLY_MAX);
    socket.on("connect", () => {
      const request = this.#packets.connect(this.#lastZxid, this.#options.sessionTimeout, this.#session, false);
      socket.write(request.take());
    });
    socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    // The close handler deals with errors.
    socket.on("error", () => {});
    socket.on("close", () => this.#onClose());
  }

  #onClose(): void {
    this.#isConnected = false;
    const lost = this.#pending;
    this.#pending = [];
    for (const { reject } of lost) reject(Object.assign(new Error("connection lost"), { code: "CONNECTIONLOSS" }));
    if (!this.#isClosed) setTimeout(() => this.#connect(), RETRY_DELAY);
  }

  #onData(chunk: Uint8Array): void {
    this.#frames.accept(chunk);
    for (;;) {
      const status = this.#frames.next();
      if (status === "malformed") return void this.#socket!.destroy();
      if (status === "partial") return this.#frames.keep();
      const reader = new Reader(this.#frames.bytes, this.#frames.start, this.#frames.end);
      if (this.#isConnected) this.#onPacket(reader);
      else this.#onConnectResponse(reader);
    }
  }

  #onConnectResponse(reader: Reader): void {
    const { sessionId, passwd, timeOut } = readConnectResponse(reader);
    if (timeOut <= 0) {
      this.#isClosed = true;
      return this.#options.onState?.("lost");
    }
    this.#isConnected = true;
    this.#onConnected();
    this.#session = { id: sessionId, password: passwd!.slice() };
    const paths = [...this.#watches.keys()];
    if (paths.length > 0) {
      const batch = { data: [], exist: paths, child: [], persistent: [], persistentRecursive: [] };
      const operation = setWatches(this.#lastZxid, batch);
      this.#waiting.unshift({ operation, resolve: () => {}, reject: () => {} });
    }
    this.#flush();
  }

  #onPacket(reader: Reader): void {
    const { xid, zxid, err } = readReplyHeader(reader);
    if (xid === Xids.ping) return;
    if (xid === Xids.notification) {
      const { path } = readWatcherEvent(reader);
      const watch = this.#watches.get(path!);
      this.#watches.delete(path!);
      return watch?.();
    }
    this.#lastZxid = zxid;
    const { operation, resolve, reject } = this.#pending.shift()!;
    if (err === Code.OK) resolve(operation.read({ reader, root: ROOT, owned: false }) as never);
    else if (err === Code.NONODE && operation.whenMissing !== undefined) resolve(undefined as never);
    else reject(new Error(`code ${err}`));
  }

  #flush(): void {
    for (const call of this.#waiting) {
      this.#pending.push(call);
      this.#socket!.write(this.#packets.request(call.operation, ROOT).take());
    }
    this.#waiting = [];
  }
}
