/**
 * Uses a plain TCP connection through its handle, the object below a `net.Socket`, which Node does not document. A
 * `net.Socket` is expensive to make, to collect and to write through, and most connections need none of its state.
 *
 * Only the simple cases are handled here: bytes arrive, the kernel takes a write, the server closes. For anything else
 * the handle is wrapped in a `net.Socket`. Where handles are not known to work, every connection is a `net.Socket`.
 */
import fs from "node:fs";
import net from "node:net";

/** The members of Node's TCPWrap that are used. Numeric results are 0, or a negative error. */
interface Handle {
  /** Negative once the handle is closed, and on Windows. */
  readonly fd: number;
  readonly bytesRead: number;
  /** Node takes any other result than undefined for the next buffer. */
  onread: () => undefined;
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
/** A later Node could keep these names and change their meaning. Raise this when the tests pass on it. */
const NEWEST_TESTED_NODE = 26;

function handleOf(owner: net.Server | net.Socket): Handle | undefined {
  return (owner as { readonly _handle?: Handle | null })._handle ?? undefined;
}

/** False on Windows, in Bun, in a worker of `node:cluster`, and in a Node that has not been tested. */
function isUsable(handle: Handle | undefined): handle is Handle {
  if (handle === undefined || Number.parseInt(process.versions.node) > NEWEST_TESTED_NODE) return false;
  const hasMethods = METHODS.every((name) => typeof Reflect.get(handle, name) === "function");
  return hasMethods && handle.fd >= 0 && typeof handle.bytesRead === "number";
}

/** If it can, makes a listening `server` pass its connections to `accepted` instead of emitting `connection`. */
export function acceptBare(server: net.Server, keepAlive: boolean, accepted: (socket: BareSocket) => void): void {
  const listening = handleOf(server);
  if (!isUsable(listening) || typeof listening.onconnection !== "function") return;
  const { onconnection } = listening;
  listening.onconnection = (error, handle) => {
    if (error !== 0 || handle === undefined) return onconnection.call(listening, error, handle);
    handle.setNoDelay(true);
    if (keepAlive) handle.setKeepAlive(true, 0);
    accepted(new BareSocket(handle));
  };
}

/** For {@link writeNow} on a connected socket without TLS. Undefined if that is not possible. */
export function descriptorOf(socket: net.Socket): Descriptor | undefined {
  const handle = handleOf(socket);
  return isUsable(handle) ? handle : undefined;
}

/** `fd` must be read for each write: after a close, the old number may belong to another file. */
export interface Descriptor {
  readonly fd: number;
}

/**
 * Returns how many of `bytes[0..length)` the kernel took; it never waits. The rest must go through the `net.Socket`,
 * which waits for room or reports the error. That socket must have no write in progress.
 */
export function writeNow({ fd }: Descriptor, bytes: Uint8Array, length: number): number {
  try {
    return fs.writeSync(fd, bytes, 0, length);
  } catch {
    return 0;
  }
}

export interface BareReader {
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

  constructor(handle: Handle) {
    const peer: { address?: string; port?: number } = {};
    handle.getpeername(peer);
    this.remoteAddress = peer.address;
    this.remotePort = peer.port;
    this.#handle = handle;
  }

  /** Stays valid after {@link wrap}. */
  get descriptor(): Descriptor {
    return this.#handle;
  }

  startReading(buffer: Uint8Array, reader: BareReader): void {
    const handle = this.#handle;
    let total = 0;
    handle.onread = () => {
      const length = handle.bytesRead - total;
      total += length;
      if (length > 0) reader.onRead(length);
      else reader.onNothingRead();
    };
    handle.useUserBuffer(buffer);
    if (handle.readStart() !== 0) reader.onNothingRead();
  }

  /**
   * The new socket owns the connection from now on. If the stream has ended or failed, its first read finds that. It is
   * never made paused: a socket that has not begun to read does so a tick after `resume`, even if `pause` came between.
   */
  wrap(onread: net.OnReadOpts): net.Socket {
    this.#handle.readStop();
    // `handle` is what net.Server itself passes; the types name only the rest.
    const options = { handle: this.#handle, allowHalfOpen: true, onread };
    return new net.Socket(options);
  }

  /** Closes the descriptor before it returns. */
  destroy(): void {
    this.#handle.close();
  }
}
