/**
 * Uses a plain TCP connection through its handle, the object below a `net.Socket`, which Node does not document. A
 * `net.Socket` is expensive to make, to collect and to write through, and most connections need none of its state.
 *
 * Only the simple cases are handled here: bytes arrive, the kernel takes a write, the server closes. For anything else
 * the handle is wrapped in a `net.Socket`. With `bareSockets=false`, and where handles are not known to work or have
 * failed, every connection is a `net.Socket`. The same switch and fallback govern bare-tls.ts.
 */
import fs from "node:fs";
import net from "node:net";
import { isWindows } from "../system/platform.ts";
import { TLS_METHODS, readDirectly } from "./bare-tls.ts";

/** The members of Node's TCPWrap that are used. Numeric results are 0, or a negative error. */
interface Handle {
  /** Negative once the handle is closed, and on Windows. */
  readonly fd: number;
  readonly bytesRead: number;
  /** Node takes any other result than undefined for the next buffer. */
  onread: () => Uint8Array | undefined;
  onconnection: (error: number, accepted?: Handle) => void;
  useUserBuffer(buffer: Uint8Array): void;
  readStart(): number;
  readStop(): number;
  getpeername(into: { address?: string; port?: number }): number;
  setNoDelay(isOn: boolean): number;
  setKeepAlive(isOn: boolean, delay: number): number;
  close(): void;
}

const METHODS = ["useUserBuffer", "readStart", "readStop", "getpeername", "setNoDelay", "setKeepAlive", "close"];
const NO_ROOM: ReadonlySet<unknown> = new Set(["EAGAIN", "EINTR", "ENOBUFS"]);
/** A later Node could keep these names and change their meaning. Raise this when the tests pass on it. */
const NEWEST_TESTED_NODE = 26;

function handleOf(owner: net.Server | net.Socket): Handle | undefined {
  return (owner as { readonly _handle?: Handle | null })._handle ?? undefined;
}

/** Throws if the handle cannot be used, as in Bun and in a worker of `node:cluster`. */
function usable(handle: Handle | undefined, methods: readonly string[] = METHODS): Handle {
  const { node } = process.versions;
  if (Number.parseInt(node) > NEWEST_TESTED_NODE) throw new Error(`they have not been tested on Node ${node}`);
  if (handle === undefined) throw new Error("a socket has no handle");
  const missing = methods.find((name) => typeof Reflect.get(handle, name) !== "function");
  if (missing !== undefined) throw new Error(`a handle lacks ${missing}`);
  if (typeof handle.bytesRead === "number") return handle;
  throw new Error("a handle lacks bytesRead");
}

function withDescriptor(handle: Handle): Handle {
  if (handle.fd >= 0) return handle;
  throw new Error("a handle has no descriptor");
}

/** One host's use of handles. The first failure ends it, with a warning, for all later connections. */
export class BareSockets {
  /** The handles of Windows have no descriptors. */
  #isOn = !isWindows();
  readonly #readBuffer: Uint8Array;
  readonly #warn: (message: string, fields: Readonly<Record<string, unknown>>) => void;

  constructor(readBuffer: Uint8Array, warn: (message: string, fields: Readonly<Record<string, unknown>>) => void) {
    this.#readBuffer = readBuffer;
    this.#warn = warn;
  }

  /**
   * If it can, makes a listening `server` pass its connections to `accepted` instead of emitting `connection`, but only
   * those whose descriptor it `takes`.
   */
  accept(
    server: net.Server,
    keepAlive: boolean,
    takes: (fd: number) => boolean,
    accepted: (socket: BareSocket) => void,
  ): void {
    this.#attempt(() => {
      const listening = withDescriptor(usable(handleOf(server), [...METHODS, "onconnection"]));
      const { onconnection } = listening;
      listening.onconnection = (error, handle) => {
        const socket =
          error !== 0 || handle === undefined || !takes(handle.fd)
            ? undefined
            : this.#attempt(() => new BareSocket(handle, keepAlive, this.#readBuffer, this));
        if (socket === undefined) onconnection.call(listening, error, handle);
        else accepted(socket);
      };
    });
  }

  /** For {@link writeNow} on a connected socket without TLS. Undefined if that is not possible. */
  descriptorOf(socket: net.Socket): Descriptor | undefined {
    return socket.destroyed ? undefined : this.#attempt(() => withDescriptor(usable(handleOf(socket))));
  }

  /** If it can, makes a `socket` whose TLS handshake is over pass most of its bytes to `reader`; see bare-tls.ts. */
  readTls(socket: net.Socket, reader: Pick<BareReader, "onRead">): void {
    if (socket.destroyed) return;
    this.#attempt(() => {
      const handle = usable(handleOf(socket), TLS_METHODS);
      readDirectly(socket, handle, this.#readBuffer, (length) => reader.onRead(length));
    });
  }

  fail(error: unknown): void {
    if (!this.#isOn) return;
    this.#isOn = false;
    this.#warn("bare sockets failed, so connections use Node's streams; bareSockets=false avoids this warning", {
      error: error instanceof Error ? error.message : String(error),
    });
  }

  #attempt<T>(setUp: () => T): T | undefined {
    try {
      return this.#isOn ? setUp() : undefined;
    } catch (error) {
      this.fail(error);
      return undefined;
    }
  }
}

/** `fd` must be read for each write: after a close, the old number may belong to another file. */
export interface Descriptor {
  readonly fd: number;
}

/**
 * Returns how many of `bytes[0..length)` the kernel took; it never waits. The rest must go through the `net.Socket`,
 * which waits for room. That socket must have no write in progress. The kernel reports a connection's error only once,
 * and EPIPE from then on, so the error is returned.
 */
export function writeNow({ fd }: Descriptor, bytes: Uint8Array, length: number): number | Error {
  try {
    return fs.writeSync(fd, bytes, 0, length);
  } catch (error) {
    const { code, syscall } = error as NodeJS.ErrnoException;
    return syscall === undefined || NO_ROOM.has(code) ? 0 : (error as Error);
  }
}

export interface BareReader {
  /** Where the next read goes: the host's buffer, or its beginning. */
  readonly nextBuffer: Uint8Array;
  /** `length` bytes are at the start of the buffer. */
  onRead(length: number): void;
  /** The peer has finished, or reading has failed. Only the socket from {@link BareSocket.wrap} can tell which. */
  onNothingRead(): void;
}

export class BareSocket {
  /** Undefined if the peer has reset the connection already. */
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly #handle: Handle;
  readonly #sockets: BareSockets;
  #reader: BareReader | undefined;
  #buffer: Uint8Array;

  /** If it throws, the handle is still fit for Node's own `net.Socket`. */
  constructor(handle: Handle, keepAlive: boolean, buffer: Uint8Array, sockets: BareSockets) {
    handle.setNoDelay(true);
    if (keepAlive) handle.setKeepAlive(true, 0);
    const peer: { address?: string; port?: number } = {};
    handle.getpeername(peer);
    this.remoteAddress = peer.address;
    this.remotePort = peer.port;
    this.#handle = handle;
    this.#sockets = sockets;
    this.#buffer = buffer;
    let total = 0;
    handle.onread = () => {
      const length = handle.bytesRead - total;
      total += length;
      const reader = this.#reader!;
      if (length === 0) return void reader.onNothingRead();
      reader.onRead(length);
      return reader.nextBuffer === this.#buffer ? undefined : (this.#buffer = reader.nextBuffer);
    };
    // Last, because it cannot be undone.
    handle.useUserBuffer(buffer);
  }

  /** Stays valid after {@link wrap}. */
  get descriptor(): Descriptor {
    return this.#handle;
  }

  startReading(reader: BareReader): void {
    this.#reader = reader;
    if (this.#handle.readStart() !== 0) reader.onNothingRead();
  }

  /**
   * The new socket owns the connection from now on. If the stream has ended or failed, its first read finds that. It is
   * never made paused: a socket that has not begun to read does so a tick after `resume`, even if `pause` came between.
   */
  wrap(onread: net.OnReadOpts): net.Socket {
    // `handle` is what net.Server itself passes; the types allow only a `BoundSocket`.
    const options = { handle: this.#handle, allowHalfOpen: true, onread };
    try {
      this.#handle.readStop();
      return new net.Socket(options as unknown as net.SocketConstructorOpts);
    } catch (error) {
      // This connection is lost, as if by a reset.
      this.#sockets.fail(error);
      this.destroy();
      return new net.Socket().destroy(error as Error);
    }
  }

  /** Closes the descriptor before it returns. */
  destroy(): void {
    this.#handle.close();
  }
}
