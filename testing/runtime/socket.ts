/** `net.Socket` for a simulated process: TCP through the simulated network, with Node's events, order and errors. */
import { AsyncResource } from "node:async_hooks";
import type { LookupAddress, LookupOptions } from "node:dns";
import { isIP } from "node:net";
import { Duplex } from "node:stream";
import type { Address, CloseCause, Millis } from "../../core/actor.ts";
import { running } from "./process-actor.ts";
import { isLoopback, LOOPBACK } from "./addresses.ts";
import { refuse } from "./escapes.ts";
import { Exchanges } from "./exchanges.ts";
import { releaseParser } from "./http.ts";
import type { Link, LinkEvents } from "./link.ts";
import { Framing, hostLink, serviceAddress } from "./link.ts";
import type { Handle, ProcessActor } from "./process-actor.ts";
import { systemError } from "./system-error.ts";

export interface ConnectTo {
  readonly host?: string;
  readonly port: number;
  readonly allowHalfOpen?: boolean;
  readonly timeout?: Millis;
  readonly keepAlive?: boolean;
  readonly keepAliveInitialDelay?: Millis;
  readonly signal?: AbortSignal;
  /** Called instead of `dns.lookup`. */
  readonly lookup?: (host: string, options: LookupOptions, found: Found) => void;
  /** What is read goes into a buffer of the caller's instead of `data` events. */
  readonly onread?: {
    readonly buffer: Uint8Array | (() => Uint8Array);
    readonly callback: (length: number, buffer: Uint8Array) => boolean;
  };
}

type Found = (error: Error | null, address?: string | readonly LookupAddress[], family?: number) => void;

/** Bytes that a write may add before it waits for the network. */
const SEND_BUFFER = 64 * 1024;
const HOST = "localhost";
/** Interval at which a FIN is retransmitted. */
const FIN_REPEATED: Millis = 200;
/** `tcp_keepalive_time` in tcp(7). */
const KEEP_ALIVE_TIME: Millis = 7_200_000;
/** Node's error for each cause of a close. */
const CAUSES: Readonly<Partial<Record<CloseCause, readonly [code: string, call: string]>>> = {
  refused: ["ECONNREFUSED", "connect"],
  unreachable: ["ETIMEDOUT", "connect"],
  reset: ["ECONNRESET", "read"],
};

export class SimulatedSocket extends Duplex {
  readonly #process: ProcessActor;
  readonly #onread: ConnectTo["onread"];
  #link: Link | undefined;
  /** The event handlers of the current or last connection. */
  #events: LinkEvents | undefined;
  /** Set if the peer is a process rather than a server. */
  #framing: Framing | undefined;
  /** Finds the places to inject faults. Set if this side has connected to a process. */
  #exchanges: Exchanges | undefined;
  /** Events run in the async context of `connect` or `listen`. */
  #scope: AsyncResource | undefined;
  #unflushed = 0;
  #peerEnded = false;
  #peerClosed = false;
  /** A write has reached the closed peer, whose kernel answered with RST. */
  #isBroken = false;
  /** The idle time before a keep-alive probe; 0 if there are none. */
  #keepAlive: Millis = 0;
  #keepAliveTimer: number | undefined;
  readonly #handle: Handle = { description: "", ref: true, dispose: () => releaseParser(this) };
  #timeout: Millis = 0;
  #idleTimer: number | undefined;
  #paused = false;
  #unsent: (() => void) | undefined;
  connecting = false;
  pending = true;
  remoteAddress: string | undefined;
  remotePort: number | undefined;
  bytesRead = 0;
  bytesWritten = 0;
  localAddress: string | undefined;
  localPort: number | undefined;
  readonly remoteFamily = "IPv4";
  readonly localFamily = "IPv4";

  constructor({ allowHalfOpen = false, signal, onread, keepAlive, keepAliveInitialDelay }: Partial<ConnectTo> = {}) {
    super({ allowHalfOpen, emitClose: false, ...(signal && { signal }) });
    this.#process = running()!;
    this.#onread = onread;
    this.setKeepAlive(keepAlive, keepAliveInitialDelay);
  }

  /** As `net.Socket.connect`: options, or port and host, and a listener for `connect`. */
  connect(...args: readonly unknown[]): this {
    const { host: given, port, timeout, lookup } = readConnectArguments(args);
    const host = given || HOST;
    const listener = args.at(-1);
    if (typeof listener === "function") this.once("connect", listener as () => void);
    if (timeout !== undefined) this.setTimeout(timeout);
    if (this.destroyed) this.#reset();
    this.connecting = true;
    this.#process.hasNewWork = true;
    this.#scope = new AsyncResource("SimulatedSocket");
    if (lookup === undefined || isIP(host) !== 0) this.#connectTo(host, port);
    else {
      lookup(host, { all: true }, (error, address) => {
        if (this.destroyed) return;
        if (error) this.destroy(error);
        else this.#connectTo(typeof address === "string" ? address : (address?.[0]?.address ?? host), port);
      });
    }
    return this;
  }
  #connectTo(host: string, port: number): void {
    const process = this.#process;
    const { names } = process;
    const ip = host === "0.0.0.0" || host === "::" ? LOOPBACK : names.ipOf(host);
    if (ip === undefined) {
      const error = systemError("ENOTFOUND", "getaddrinfo", { hostname: host });
      return process.later(() => this.#inScope(() => this.destroy(error)));
    }
    const own = serviceAddress(process.name, port, "loopback");
    const isOwn = isLoopback(ip) && process.acceptors.has(own);
    const peer = isOwn ? process.name : names.hostOf(ip)!;
    this.#open(`a connection to ${peer}:${port}`, ip, port, process.ephemeralPort());
    if (names.isProcess(peer)) {
      this.#framing = new Framing();
      this.#exchanges = new Exchanges(peer, (passed) => process.passes(passed));
      this.#link = process.host.dial(process, isOwn ? own : serviceAddress(peer, port, "network"), this.#newEvents());
    } else {
      const to = `${peer}:${port}` as Address;
      this.#link = hostLink(process, to, this.#newEvents(to));
    }
  }

  /** Makes this the server's side of an incoming connection. */
  accept(from: string, ip: string, port: number, attach: (events: LinkEvents) => Link): void {
    this.#scope = new AsyncResource("SimulatedSocket");
    this.#open(`a connection from ${from}`, ip, this.#process.ephemeralPort(), port);
    this.pending = false;
    this.#framing = new Framing();
    this.#link = attach(this.#newEvents());
    this.#resetKeepAlive();
  }
  #open(description: string, remoteAddress: string, remotePort: number, localPort: number): void {
    const localAddress = isLoopback(remoteAddress) ? LOOPBACK : this.#process.ip;
    Object.assign(this, { remoteAddress, remotePort, localAddress, localPort });
    this.#handle.description = description;
    this.#process.handles.add(this.#handle);
  }

  setTimeout(delay: Millis, listener?: () => void): this {
    this.#timeout = delay;
    if (listener !== undefined) this[delay === 0 ? "off" : "once"]("timeout", listener);
    this.#resetIdleTimer();
    return this;
  }
  get timeout(): Millis {
    return this.#timeout;
  }
  // The simulated network never delays small segments.
  setNoDelay(): this {
    return this;
  }
  setKeepAlive(enable: boolean = false, delay: Millis = 0): this {
    // Node passes whole seconds to the kernel, and 0 keeps the earlier value.
    this.#keepAlive = enable ? Math.floor(delay / 1000) * 1000 || this.#keepAlive || KEEP_ALIVE_TIME : 0;
    this.#resetKeepAlive();
    return this;
  }
  ref(): this {
    this.#handle.ref = true;
    return this;
  }
  unref(): this {
    this.#handle.ref = false;
    return this;
  }
  get readyState(): string {
    if (this.connecting) return "opening";
    if (this.readable) return this.writable ? "open" : "readOnly";
    return this.writable ? "writeOnly" : "closed";
  }
  get bufferSize(): number {
    return this.writableLength;
  }
  address(): object {
    if (this.localPort === undefined) return {};
    return { address: this.localAddress, family: "IPv4", port: this.localPort };
  }
  resetAndDestroy(): this {
    if (this.#isToProcess && !this.#process.host.earlierTcp) this.#link!.send(Framing.control("reset"));
    return this.destroy();
  }
  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  override write(chunk: unknown, ...rest: unknown[]): boolean {
    if (!this.readableEnded || !this.writableEnded || this.allowHalfOpen) return super.write(chunk, ...(rest as []));
    const error = Object.assign(new Error("This socket has been ended by the other party"), { code: "EPIPE" });
    const done = rest.at(-1);
    if (typeof done === "function") process.nextTick(done, error);
    this.destroy(error);
    return false;
  }

  override _read(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#link?.resume();
  }
  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error) => void): void {
    this.#process.noteWrite();
    if (this.pending) return this.#whenConnected(done, () => this._write(chunk, _encoding, done));
    this.#exchanges?.sending(chunk);
    this.bytesWritten += chunk.length;
    this.#resetIdleTimer();
    if (this.#framing === undefined) this.#link!.send(Buffer.from(chunk));
    else if (chunk.length > 0) {
      if (this.#peerClosed) return done(this.#writeToClosedPeer());
      this.#process.hasPeers = true;
      this.#unflushed += chunk.length;
      if (this.#unflushed > SEND_BUFFER) {
        this.#unflushed = 0;
        return this.#link!.send(Framing.encode(chunk), () => this.#inScope(done));
      }
      this.#link!.send(Framing.encode(chunk));
    }
    done();
  }
  override _final(done: (error?: Error) => void): void {
    if (this.pending) return this.#whenConnected(done, () => this._final(done));
    // A link to a server closes both ways at once, which suits ZooKeeper clients. After a four-letter word it stays
    // open for the answer, and the server closes it.
    const isFourLetterWord = this.bytesWritten >= 4 && this.bytesWritten <= 6;
    if (this.#framing !== undefined) this.#link!.send(Framing.control("fin"));
    else if (!isFourLetterWord) this.#link?.close();
    done();
  }
  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.connecting = false;
    this.#link?.close();
    if (this.#idleTimer !== undefined) this.#process.timers.clear(this.#idleTimer);
    this.#resetKeepAlive();
    this.#process.handles.delete(this.#handle);
    done(error);
    // After `error`, and with the `hadError` argument that streams do not pass.
    process.nextTick(() => this.emit("close", error !== null));
  }

  /** A FIN does not say that the peer has stopped reading, so writes succeed until its RST is back. */
  #writeToClosedPeer(): Error | undefined {
    if (this.#isBroken || this.#process.host.earlierTcp) return systemError("EPIPE", "write");
    const events = this.#events;
    this.#process.later(() => void (this.#isBroken ||= this.#events === events));
    return undefined;
  }
  /** Connected to another process, and not closed. */
  get #isToProcess(): boolean {
    return this.#framing !== undefined && !this.pending && !this.destroyed;
  }
  /** A probe finds out that the peer has lost the connection. ZooKeeper's clients send pings instead. */
  #resetKeepAlive(): void {
    if (this.#keepAliveTimer !== undefined) this.#process.timers.clear(this.#keepAliveTimer);
    this.#keepAliveTimer = undefined;
    if (this.#keepAlive === 0 || !this.#isToProcess || this.#peerClosed || this.#process.host.earlierTcp) return;
    this.#keepAliveTimer = this.#process.setTimer(() => {
      this.#link!.send(Framing.control("keepAlive"));
      this.#resetKeepAlive();
    }, this.#keepAlive);
    this.#process.timers.ref(this.#keepAliveTimer, false);
  }

  /** Defers a write until the socket connects, and fails it if the socket closes first. */
  #whenConnected(done: (error?: Error) => void, act: () => void): void {
    const closed = (): void => {
      const error = new Error("Socket closed before the connection was established");
      done(Object.assign(error, { code: "ERR_SOCKET_CLOSED_BEFORE_CONNECTION" }));
    };
    this.once("close", closed);
    this.#unsent = () => {
      this.off("close", closed);
      act();
    };
  }
  /** A closed socket can connect again. */
  #reset(): void {
    // Node's own sockets call this method, which its types omit.
    (this as unknown as { _undestroy(): void })._undestroy();
    this.#framing = this.#events = this.#exchanges = undefined;
    this.#peerEnded = this.#peerClosed = this.#isBroken = false;
    this.#unsent = undefined;
    this.#paused = false;
    this.pending = true;
    this.bytesRead = 0;
    this.bytesWritten = 0;
  }
  /** `server`: the peer's address, if it is a ZooKeeper server. */
  #newEvents(server?: Address): LinkEvents {
    // Drops the events of an earlier connection of this socket.
    const deliver = (act: () => void): void => void (this.#events === events && this.#inScope(act));
    const closed = (cause: CloseCause): void =>
      deliver(() => {
        if (this.destroyed) return;
        // The server closes its side when our FIN gets through.
        if (cause === "local" && server !== undefined && !this.#process.host.answers(server))
          this.#process.setTimer(() => closed(cause), FIN_REPEATED);
        else this.#onClosed(cause);
      });
    const events: LinkEvents = {
      connected: () => deliver(() => this.#onConnected()),
      received: (bytes) =>
        deliver(() => {
          const { data, fin, reset } = this.#framing?.decode(bytes) ?? { data: bytes, fin: false, reset: false };
          if (data.length > 0 && this.#exchanges?.receiving() === false) return;
          if (data.length > 0) this.#onReceived(data);
          if (reset) this.#onClosed("reset");
          else if (fin) this.#onEnd();
        }),
      closed,
    };
    return (this.#events = events);
  }
  #inScope(act: () => unknown): void {
    if (this.#scope === undefined) act();
    else this.#scope.runInAsyncScope(act);
  }

  #onConnected(): void {
    if (this.destroyed) return;
    this.connecting = false;
    this.pending = false;
    this.#resetIdleTimer();
    this.#resetKeepAlive();
    this.emit("connect");
    this.emit("ready");
    this.#unsent?.();
    this.#unsent = undefined;
  }
  #onReceived(bytes: Buffer): void {
    if (this.destroyed) return;
    if (this.#framing !== undefined) this.#process.deliveries.receivedFromPeer();
    this.bytesRead += bytes.length;
    this.#resetIdleTimer();
    this.#resetKeepAlive();
    if (this.#onread !== undefined) return this.#fill(bytes, this.#onread);
    if (this.push(bytes)) return;
    this.#paused = true;
    this.#link?.pause();
  }
  #fill(bytes: Buffer, { buffer, callback }: NonNullable<ConnectTo["onread"]>): void {
    for (let from = 0; from < bytes.length;) {
      const into = typeof buffer === "function" ? buffer() : buffer;
      const part = bytes.subarray(from, from + into.length);
      into.set(part);
      from += part.length;
      callback(part.length, into);
    }
  }
  #onClosed(cause: CloseCause): void {
    const [code, call] = CAUSES[cause] ?? [];
    if (code !== undefined) {
      if (this.#framing !== undefined) this.#process.deliveries.lost("peer");
      const target = { address: this.remoteAddress!, port: this.remotePort! };
      return void this.destroy(systemError(code, call!, call === "connect" ? target : undefined));
    }
    if (this.#framing !== undefined) {
      this.#peerClosed = true;
      return this.#onEnd();
    }
    this.push(null);
    // `end` is emitted even without a `data` listener.
    if (this.#onread !== undefined || this.readableFlowing === null) this.resume();
    if (!this.allowHalfOpen) this.end();
  }
  #onEnd(): void {
    if (this.#peerEnded || this.destroyed) return;
    this.#peerEnded = true;
    if (this.#exchanges?.awaitsAnswer === true) this.#process.deliveries.lost("peer");
    this.push(null);
    this.read(0);
  }

  #resetIdleTimer(): void {
    if (this.#idleTimer !== undefined) this.#process.timers.clear(this.#idleTimer);
    this.#idleTimer = undefined;
    if (this.#timeout === 0 || this.destroyed) return;
    this.#idleTimer = this.#process.setTimer(() => this.#inScope(() => this.emit("timeout")), this.#timeout);
    this.#process.timers.ref(this.#idleTimer, false);
  }
}

function readConnectArguments([first, second]: readonly unknown[]): ConnectTo {
  refuseUnixSocket(first);
  if (typeof first === "object" && first !== null) {
    return { ...(first as ConnectTo), port: portOf((first as ConnectTo).port) };
  }
  const port = portOf(first);
  return typeof second === "string" ? { port, host: second } : { port };
}

/** `target`: the first argument of `connect` or `listen`. */
export function refuseUnixSocket(target: unknown): void {
  const path =
    typeof target === "string" && Number.isNaN(Number(target))
      ? target
      : (target as { path?: string } | undefined)?.path;
  if (path) refuse(running()!, `the Unix socket ${path}`, "use a TCP port");
}

export function portOf(given: unknown): number {
  const port = Number(given);
  if (Number.isInteger(port) && port >= 0 && port < 65536) return port;
  const error = new RangeError(`Port should be >= 0 and < 65536. Received ${String(given)}.`);
  throw Object.assign(error, { code: "ERR_SOCKET_BAD_PORT" });
}
