/**
 * The TCP connections (links) of an actor, the state machine of a real server or client. Listens, connects, and writes
 * what the actor has sent once per turn of the event loop. Java: NIOServerCnxnFactory, ClientCnxnSocketNIO.
 */
import net from "node:net";
import type { LookupFunction, Server, Socket } from "node:net";
import type { Server as TlsServer, TLSSocket } from "node:tls";
import type { Duplex } from "node:stream";
import type { CertificateExpiry } from "../../core/config.ts";
import type { Address, ConnId, Millis, Port } from "../../core/actor.ts";
import type { BufferPool } from "../../core/base/buffer-pool.ts";
import type { BareSocket, BareSockets } from "./bare-socket.ts";
import { bindAddress, hostToListenOn } from "./bind-address.ts";
import { DescriptorReserve } from "./file-descriptors.ts";
import { Handshakes } from "./handshakes.ts";
import { Link, clientReadBytes, detailOf, readInto } from "./connection.ts";
import type { Linger, LinkEvents, LinkHost, LinkOrigin } from "./connection.ts";

export interface Listener {
  readonly port: Port;
  /** Absent: every interface. */
  readonly host?: string | undefined;
  readonly preferIPv6?: boolean | undefined;
  /** `0.0.0.0` listens on IPv4 only. */
  readonly preferIPv4Stack?: boolean | undefined;
  /** 0: any free one. */
  readonly tcpPort: number;
  /** Connections that wait to be accepted; -1 is the system's choice. */
  readonly backlog?: number | undefined;
  readonly keepAlive?: boolean | undefined;
  readonly tls?: TlsListener | undefined;
  /** For a server's client port. */
  readonly createLoans?: ((log: TcpEvents["log"]) => Loans) | undefined;
}

/** See descriptor-loans.ts, which a client neither loads nor packs. */
export interface Loans {
  readonly shortage: string | undefined;
  admitsOrLends(socket: Socket): boolean;
  screen(socket: Socket, accept: () => void): void;
}

export interface TlsListener {
  /** The certificates that the next handshake would use. */
  readonly expiries?: () => readonly CertificateExpiry[];
  /** Returns a function that starts a handshake. `setUp` gets each TLS server: a new one after every reload. */
  readonly acceptor: (setUp: (server: TlsServer) => void) => (socket: Socket) => void;
  /** A connection's first byte decides whether it speaks TLS. */
  readonly plainToo: boolean;
  /** How long to wait for that first byte, in milliseconds. */
  readonly detectionTimeout: number;
  /** The identity in the peer's certificate, if it sent one; undefined refuses the peer. Never rejects. */
  readonly identify: (socket: TLSSocket) => Identified | undefined | Promise<Identified | undefined>;
}
interface Identified {
  readonly subject: string | undefined;
}

export interface Dialling {
  readonly keepAlive?: boolean | undefined;
  /** How long an attempt may take, TLS included, in milliseconds; absent: as long as the system lets it. */
  readonly timeout?: Millis | undefined;
  /** In place of `net.connect`. */
  readonly open?: ((host: string, port: number, options: net.SocketConstructorOpts) => Socket) | undefined;
  readonly tls?: TlsDialler | undefined;
  /** In place of `dns.lookup`. */
  readonly lookup?: LookupFunction | undefined;
  readonly contacts?: ContactObserver | undefined;
}
/** Learns what the actor cannot see of its connections to other members. */
export interface ContactObserver {
  /** `socket` has yet to connect. */
  onDialling(to: Address, socket: Socket, isSecure: boolean): void;
  /** A caller's TLS handshake has failed. */
  onRefused(from: Address | undefined, reason: string, code?: string): void;
}
export interface TlsDialler {
  /** Starts a connection that emits `secureConnect` once the peer is verified. `over` stands in for TCP. */
  readonly connect: (host: string, port: number, lookup?: LookupFunction, over?: Duplex) => TLSSocket;
}

export interface TcpEvents extends LinkEvents {
  accepted(conn: ConnId, port: Port, from: Address, certificateSubject: string | undefined): void;
  log(level: "debug" | "warn", message: string, fields: Readonly<Record<string, unknown>>): void;
}

/** Node's default backlog, 511, is too small when many clients reconnect at once. */
const BACKLOG = 4096;
const READ_BUFFER = 256 * 1024;
/** Content type "handshake": the first byte of a TLS connection, and of no four-letter word or sensible frame. */
const TLS_HANDSHAKE = 0x16;
/** OpenSSL's code for a peer that should have shown a certificate. */
const NO_CERTIFICATE = "ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE";
/** OpenSSL checks the issuers that it takes from the trust store only during a handshake. */
const OWN_CHAIN_IS_WEAK: readonly (string | undefined)[] = ["ERR_SSL_CA_KEY_TOO_SMALL", "ERR_SSL_CA_MD_TOO_WEAK"];

export class Tcp {
  readonly #events: TcpEvents;
  readonly #nextConn: () => ConnId;
  readonly #dialling: Dialling;
  readonly #bareSockets: BareSockets | undefined;
  readonly #linkHost: LinkHost;
  readonly #links: Map<ConnId, Link> = new Map();
  /** Links whose sockets are open although the actor is done with them. */
  readonly #lingering: Set<Link> = new Set();
  readonly #servers: Map<Listener, Server> = new Map();
  /** The sockets below TLS, which are open before their link exists, if it ever does. */
  readonly #rawSockets: Set<Socket> = new Set();
  #dirty: Link[] = [];
  readonly #descriptors: DescriptorReserve;
  /** Set once a client port listens. */
  loans: Loans | undefined;
  /** Counted for client ports. */
  failedHandshakes = 0;
  readonly handshaking: Handshakes = new Handshakes();
  /** The address that each host name last resolved to, for a listener that moves while DNS is down. */
  readonly #bound: Map<string | undefined, string | undefined> = new Map();
  #accepting = false;
  #onQuiet: (() => void) | undefined;

  constructor(
    events: TcpEvents,
    nextConn: () => ConnId,
    pool: BufferPool,
    dialling: Dialling = {},
    Bare?: typeof BareSockets,
  ) {
    const gone = (link: Link): void => {
      this.#links.delete(link.conn);
      this.#sizeClientReads();
      this.#lingering.delete(link);
      if (this.#lingering.size === 0) this.#onQuiet?.();
    };
    const readBuffer = new Uint8Array(READ_BUFFER);
    this.#linkHost = { linger: "brief", events, pool, readBuffer, clientBuffer: readBuffer, turn: 0, gone };
    const warn = events.log.bind(events, "warn");
    this.#bareSockets = Bare && new Bare(this.#linkHost.readBuffer, warn);
    this.#dialling = dialling;
    this.#events = events;
    this.#descriptors = new DescriptorReserve(warn);
    this.#nextConn = nextConn;
  }

  /** Resolves with the port it got. Rejects with the system's error, e.g. EADDRINUSE. `address` saves a look-up. */
  async listen(listener: Listener, address: string | undefined = listener.host): Promise<number> {
    const host = await bindAddress(address, listener.preferIPv6).catch((error: Error) => {
      if (!this.#bound.has(listener.host)) throw error;
      return this.#bound.get(listener.host);
    });
    const isPeer = isPeerPort(listener);
    const kind = isPeer ? "peer" : "client";
    const loans = listener.createLoans && (this.loans ??= listener.createLoans(this.#events.log.bind(this.#events)));
    const admits = (socket: Socket): boolean => loans?.admitsOrLends(socket) ?? this.#descriptors.admits(socket, kind);
    const options = {
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: listener.keepAlive ?? false,
      pauseOnConnect: listener.tls === undefined,
    };
    const server = net.createServer(options);
    const startTls = listener.tls?.acceptor((tlsServer) => this.#handleHandshakes(tlsServer, listener));
    server.on("connection", (socket) => {
      if (!this.#accepting || !admits(socket)) return void socket.destroy();
      if (startTls === undefined) return this.#acceptStream(socket, listener.port, undefined);
      // Node caches an address once it is read, and a failed handshake needs it after the socket has closed.
      if (socket.remoteAddress === undefined) return void socket.destroy();
      if (!this.handshaking.begin(socket, isPeer)) {
        this.failedHandshakes++;
        return void socket.destroy();
      }
      // A caller that ends its side cannot finish a handshake, and must not keep a descriptor until the timeout.
      socket.allowHalfOpen = false;
      this.#rawSockets.add(socket);
      socket.once("close", () => this.#rawSockets.delete(socket));
      if (!listener.tls!.plainToo) return startTls(socket);
      detectTls(socket, listener.tls!.detectionTimeout, startTls, () => {
        socket.allowHalfOpen = true;
        this.#acceptStream(socket, listener.port, undefined);
      });
    });
    this.#servers.set(listener, server);
    return new Promise((resolve, reject) => {
      server.once("error", reject);
      const backlog = listener.backlog === undefined || listener.backlog < 0 ? BACKLOG : listener.backlog;
      server.listen({ host: hostToListenOn(host, listener.preferIPv4Stack), port: listener.tcpPort, backlog }, () => {
        server.off("error", reject);
        this.#bound.set(listener.host, host);
        if (startTls === undefined)
          this.#bareSockets?.accept(
            server,
            options.keepAlive,
            (fd) => this.#descriptors.hasRoom(kind, fd),
            (socket) => this.#acceptBare(socket, listener),
          );
        server.on("error", (error) => this.#events.log("warn", "accepting failed", { error: error.message }));
        resolve((server.address() as net.AddressInfo).port);
      });
    });
  }

  connect(conn: ConnId, to: Address): void {
    const { host, port } = splitAddress(to);
    const { keepAlive = false, timeout, open, tls, lookup, contacts } = this.#dialling;
    const onread = readInto(this.#linkHost.readBuffer, () => link);
    const dial = (): Socket => {
      try {
        if (tls !== undefined) return tls.connect(host, port, lookup).setNoDelay(true).setKeepAlive(keepAlive);
        const options = { noDelay: true, keepAlive, allowHalfOpen: true, onread };
        return open === undefined ? net.connect({ ...options, host, port, lookup }) : open(host, port, options);
      } catch (error) {
        // An invalid port fails like an unreachable host, and as asynchronously.
        const socket = new net.Socket();
        setImmediate(() => socket.destroy(error as Error));
        return socket;
      }
    };
    const socket = dial();
    const link: Link = this.#add(conn, socket, "dialled");
    const timer = timeout === undefined ? undefined : setTimeout(() => socket.destroy(), timeout);
    contacts?.onDialling(to, socket, tls !== undefined);
    socket.once("close", () => clearTimeout(timer));
    const connected = (): void => {
      clearTimeout(timer);
      link.opened(tls === undefined ? this.#bareSockets?.descriptorOf(socket) : undefined);
    };
    if (tls === undefined) return void socket.once("connect", connected);
    const refused = (error: Error): void =>
      this.#events.log(isTlsError(error) ? "warn" : "debug", "no TLS connection", { to, error: dialError(error) });
    socket.once("error", refused);
    socket.once("secureConnect", () => {
      socket.off("error", refused);
      this.#readStream(socket, link);
      connected();
    });
  }

  send(conn: ConnId, bytes: Uint8Array, start: number, end: number): void {
    const link = this.#links.get(conn);
    if (link === undefined || link.over) return;
    if (!link.dirty) {
      link.dirty = true;
      this.#dirty.push(link);
    }
    link.send(bytes, start, end);
  }

  queued(conn: ConnId): number {
    return this.#links.get(conn)?.queued ?? 0;
  }
  close(conn: ConnId, within?: Millis): void {
    const link = this.#links.get(conn);
    if (link === undefined || link.over) return;
    this.#lingering.add(link);
    link.close(within);
  }
  pause(conn: ConnId): void {
    this.#links.get(conn)?.pause();
  }
  resume(conn: ConnId): void {
    this.#links.get(conn)?.resume();
  }

  /** `brief` also applies to the links that are closed already. */
  setLinger(linger: Linger): void {
    this.#linkHost.linger = linger;
    if (linger === "brief") for (const link of this.#links.values()) link.stopAwaitingPeer();
  }

  /** Ends a turn: writes what was sent in it. */
  endTurn(): void {
    this.#linkHost.turn++;
    this.flush();
  }

  /** Writes what was sent to servers so far. */
  flushToServers(): void {
    for (const link of this.#dirty) if (link.isToServer) link.flush();
  }

  /** Writes what was sent so far, without ending the turn. */
  flush(): void {
    const dirty = this.#dirty;
    if (dirty.length === 0) return;
    this.#dirty = [];
    for (const link of dirty) {
      link.dirty = false;
      link.flush();
    }
  }

  startAccepting(): void {
    this.#accepting = true;
  }

  /** Accepted connections stay open. */
  unlisten(listener: Listener): void {
    this.#servers.get(listener)?.close();
    this.#servers.delete(listener);
  }

  /** Undefined unless it listens. */
  boundTo(listener: Listener): net.AddressInfo | undefined {
    return (this.#servers.get(listener)?.address() as net.AddressInfo | null) ?? undefined;
  }

  isListening(port: Port): boolean {
    return [...this.#servers].some(([listener, server]) => listener.port === port && server.listening);
  }

  stopListening(): void {
    this.#accepting = false;
    for (const listener of this.#servers.keys()) this.unlisten(listener);
  }

  /** Closes everything at once, without callbacks. */
  destroy(): void {
    this.stopListening();
    for (const link of this.#links.values()) link.destroy();
    for (const socket of this.#rawSockets) socket.destroy();
  }

  /** Closes gracefully: flushes all links, waits a bounded time for the peers to read, and calls back. */
  finish(finished: () => void): void {
    this.stopListening();
    this.flush();
    for (const link of this.#links.values()) {
      this.#lingering.add(link);
      link.close();
    }
    const quiet = (): void => {
      // Unfinished handshakes would keep the process alive.
      this.destroy();
      finished();
    };
    if (this.#lingering.size === 0) quiet();
    else this.#onQuiet = quiet;
  }

  #acceptBare(socket: BareSocket, listener: Listener): void {
    const from = addressOf(socket);
    const kind = isPeerPort(listener) ? "peer" : "client";
    if (from === undefined || !this.#accepting) return socket.destroy();
    const link = this.#add(this.#nextConn(), socket, kind);
    // The cause of a member's read error is logged, and a bare socket loses it.
    if (kind === "peer") link.stream();
    this.#events.accepted(link.conn, listener.port, from, undefined);
  }

  #acceptStream(socket: Socket, port: Port, subject: string | undefined): void {
    if (this.loans === undefined) this.#addStream(socket, port, subject);
    else this.loans.screen(socket, () => this.#addStream(socket, port, subject));
  }

  #addStream(socket: Socket, port: Port, subject: string | undefined): void {
    const from = addressOf(socket);
    // A handshake may complete after the actor has halted.
    if (from === undefined || !this.#accepting) return void socket.destroy();
    this.handshaking.end(socket);
    const conn = this.#nextConn();
    const link = this.#add(conn, socket, isPeerPort({ port }) ? "peer" : "client");
    this.#readStream(socket, link);
    this.#events.accepted(conn, port, from, subject);
    if (link.wantsBytes) socket.resume();
    else socket.pause();
  }

  #readStream(socket: Socket, link: Link): void {
    socket.on("data", ({ buffer, byteOffset, length }: Buffer) => {
      link.received(new Uint8Array(buffer, byteOffset, length));
    });
    if ("encrypted" in socket) this.#bareSockets?.readTls(socket, link);
  }

  get listeners(): Listener[] {
    return [...this.#servers.keys()];
  }

  #handleHandshakes(server: TlsServer, { port, tls }: Listener): void {
    const failed = (socket: TLSSocket, error: string, isRefusal: boolean, code?: string): void => {
      const isServer = isPeerPort({ port });
      if (!isServer) this.failedHandshakes++;
      // TCP health checks also end here, without having sent a byte.
      const level = isRefusal || (isServer && rawOf(socket).bytesRead > 0) ? "warn" : "debug";
      const from = addressOf(rawOf(socket));
      this.#events.log(level, "TLS handshake failed", { port, from, error });
      // A member drops its own attempt when the other member's connection arrives first.
      const isAbandoned = !isRefusal && (code === "ECONNRESET" || code === "EPIPE");
      if (isServer && level === "warn" && !isAbandoned) this.#dialling.contacts?.onRefused(from, error, code);
      socket.destroy();
    };
    const otherHost = isPeerPort({ port })
      ? "its certificate names neither its address nor the host of a server.N line here"
      : "its certificate names another host";
    const identified = (socket: TLSSocket, peer: Identified | undefined): void => {
      if (peer === undefined) failed(socket, verificationError(socket) ?? otherHost, true);
      else this.#acceptStream(socket, port, peer.subject);
    };
    server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
      const reason = verificationError(socket);
      if (OWN_CHAIN_IS_WEAK.includes(error.code))
        return failed(
          socket,
          `this server's own certificate chain cannot be used: ${detailOf(error)}`,
          true,
          error.code,
        );
      failed(socket, reason ?? detailOf(error), reason !== undefined || error.code === NO_CERTIFICATE, error.code);
    });
    server.on("secureConnection", (socket) => {
      socket.allowHalfOpen = true;
      const peer = tls!.identify(socket);
      if (!(peer instanceof Promise)) return identified(socket, peer);
      const dropped = (): void => void socket.destroy();
      socket.on("error", dropped);
      void peer.then((found) => {
        socket.off("error", dropped);
        if (!socket.destroyed) identified(socket, found);
      });
    });
  }

  #add(conn: ConnId, socket: Socket | BareSocket, origin: LinkOrigin): Link {
    const link = new Link(conn, socket, origin, this.#linkHost);
    this.#links.set(conn, link);
    this.#sizeClientReads();
    return link;
  }

  #sizeClientReads(): void {
    const host = this.#linkHost;
    const length = Math.min(READ_BUFFER, clientReadBytes(this.#links.size));
    if (length !== host.clientBuffer.length) host.clientBuffer = host.readBuffer.subarray(0, length);
  }
}

export function isPeerPort({ port }: Pick<Listener, "port">): boolean {
  return port === "quorum" || port === "election";
}

/** Port unification: hands the socket, paused, to `secure` or `plain` once its first byte has arrived. */
export function detectTls(socket: Socket, timeout: Millis, secure: (socket: Socket) => void, plain: () => void): void {
  const drop = (): void => void socket.destroy();
  socket.on("error", drop);
  socket.setTimeout(timeout, drop);
  socket.once("data", (first: Buffer) => {
    socket.setTimeout(0, drop);
    socket.pause();
    socket.off("error", drop);
    socket.unshift(first);
    if (first[0] === TLS_HANDSHAKE) secure(socket);
    else plain();
  });
}

export function addressOf(socket: Socket | BareSocket): Address | undefined {
  const host = socket.remoteAddress;
  // The socket may have closed already.
  if (host === undefined) return undefined;
  const plain = host.startsWith("::ffff:") && host.includes(".") ? host.slice(7) : host;
  return joinAddress(plain, socket.remotePort ?? 0);
}

/** The TCP socket below. It knows its peer even after the close that follows an untrusted certificate. */
function rawOf(socket: TLSSocket): Socket {
  // If a later Node has no `_parent`, only open sockets have an address.
  return (socket as unknown as { readonly _parent?: Socket })._parent ?? socket;
}

/** Why the peer's certificate is not trusted, e.g. CERT_HAS_EXPIRED; undefined if it is, or if there is none. */
function verificationError(socket: TLSSocket): string | undefined {
  // Node's types declare an Error, but it is a string.
  const reason = socket.authorizationError as unknown as string | null | undefined;
  return reason === "INVALID_PURPOSE" ? lacksPurpose("clientAuth") : (reason ?? undefined);
}

export function dialError(error: NodeJS.ErrnoException): string {
  return error.code === "INVALID_PURPOSE" ? lacksPurpose("serverAuth") : detailOf(error);
}

function lacksPurpose(purpose: "serverAuth" | "clientAuth"): string {
  return `INVALID_PURPOSE: the peer's certificate, or an issuer of it, does not allow ${purpose}`;
}

/** True for certificate and protocol errors, which a retry will not fix. */
export function isTlsError(error: NodeJS.ErrnoException): boolean {
  return error.syscall === undefined && error.code !== "ECONNRESET" && !(error instanceof AggregateError);
}

export function joinAddress(host: string, port: number): Address {
  return (host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`) as Address;
}

export function splitAddress(address: Address): { host: string; port: number } {
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, colon);
  const bare = host.startsWith("[") && host.endsWith("]") ? host.slice(1, -1) : host;
  return { host: bare, port: Number(address.slice(colon + 1)) };
}
