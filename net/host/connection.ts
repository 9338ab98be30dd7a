/**
 * One real TCP connection (a link): its send queue, flow control and closing. It is used by an actor, the state machine
 * of a server or client. Java: the socket half of NIOServerCnxn.
 *
 * All sends in one turn of the event loop become one write. A second write waits until the kernel has taken the first.
 * So a buffer can be reused as soon as its write is over, and a peer that does not read costs one queue, not one per
 * turn.
 */
import type { OnReadOpts, Socket } from "node:net";
import type { CloseCause, ConnId, Millis } from "../../core/actor.ts";
import type { BufferPool } from "../../core/base/buffer-pool.ts";
import { QUEUED_HIGH_WATER } from "../../core/outbox.ts";
import { BareSocket, writeNow } from "./bare-socket.ts";
import type { BareReader, Descriptor } from "./bare-socket.ts";
import { callAfter } from "./timer.ts";

/** A link's callbacks to its host. They run from the event loop only, never within a call into the link. */
export interface LinkEvents {
  connected(conn: ConnId): void;
  received(conn: ConnId, bytes: Uint8Array): void;
  drained(conn: ConnId): void;
  /** `detail`: the system's error message. */
  closed(conn: ConnId, cause: CloseCause, detail?: string): void;
}

/**
 * How long a closed link keeps its socket. `brief`: for {@link LINGER_MS} at most, once the kernel has all bytes.
 * `untilPeerCloses`: for up to {@link FLUSH_MS}, because the kernel answers a peer that writes to a closed socket with a
 * reset, and drops the bytes that it has not yet sent.
 */
export type Linger = "brief" | "untilPeerCloses";

/** What all links of a host share. */
export interface LinkHost {
  linger: Linger;
  readonly events: LinkEvents;
  readonly pool: BufferPool;
  /** The actor may use its bytes only during one call. Not a Buffer, whose `slice` does not copy. */
  readonly readBuffer: Uint8Array;
  /** The beginning of that buffer, into which a client's next bytes are read. See {@link clientReadBytes}. */
  clientBuffer: Uint8Array;
  /** Counts the turns of the event loop. */
  turn: number;
  /** The link's socket is closed. */
  gone(link: Link): void;
}

/** The host has dialled a server, or accepted a connection of another member or of a client. */
export type LinkOrigin = "dialled" | "peer" | "client";

const NOTHING = new Uint8Array(0);
/** A send queue grows in these steps, and then doubles. Few sizes make it likely that the pool has a spare. */
const QUEUE_SIZES = [1024, 8 * 1024, 64 * 1024, 512 * 1024];
/**
 * Closing a socket with unread bytes sends a reset, which may discard data that the peer has not read. So if the peer
 * is sending, the connection is only half-closed, and the peer gets this long to read and close. If the peer sent
 * nothing in this turn, a plain close is safe and cheaper. TLS connections always linger, because records such as
 * session tickets are not visible here.
 */
const LINGER_MS = 1000;
/** After a close, the time that the peer gets to read the queued bytes. */
const FLUSH_MS = 60_000;
const CLIENT_READS_BYTES = 16 * 1024 * 1024;
const CLIENT_READ_MIN = 16 * 1024;
/** Below this a loop beats `set`, which has to make a view first. */
const COPY_BY_LOOP = 48;

export class Link implements BareReader {
  readonly conn: ConnId;
  /** Its other end is a server. */
  readonly isToServer: boolean;
  /** In the list of links to flush at the end of this turn. */
  dirty = false;
  readonly #host: LinkHost;
  readonly #isDialled: boolean;
  #socket: Socket | BareSocket;
  /** Set if writes may bypass the stream. */
  #descriptor: Descriptor | undefined;
  #lastReadTurn = -1;
  #chunk: Uint8Array = NOTHING;
  #used = 0;
  /** Bytes of the write that the kernel has not taken whole yet. */
  #inFlight = 0;
  #connecting: boolean;
  #hasSent = false;
  #passedHighWater = false;
  #paused = false;
  /** The peer finished during a pause. Node's streams report that even when they are paused, unless they have `onread`. */
  #isEndHeld = false;
  /** The actor can no longer send or receive on it, and gets only its close event. */
  #over = false;
  /**
   * The close event, delayed until the send queue is empty. The connection limit also bounds memory, so it must count
   * connections whose peer does not read.
   */
  #pendingClose: (() => void) | undefined;
  #ended = false;
  #linger: NodeJS.Timeout | undefined;
  /** Set if the connection was closed with a time limit. */
  #cancelReset: (() => void) | undefined;
  /** Set while the link waits for its peer to close. It is `overdue` once a brief linger would have ended. */
  #wait: { phase: "within" | "overdue"; readonly cancel: () => void } | undefined;

  /** A `Socket` must pass its bytes to {@link received}. */
  constructor(conn: ConnId, socket: Socket | BareSocket, origin: LinkOrigin, host: LinkHost) {
    this.conn = conn;
    this.isToServer = origin !== "client";
    this.#socket = socket;
    this.#isDialled = origin === "dialled";
    this.#connecting = this.#isDialled;
    this.#host = host;
    if (socket instanceof BareSocket) {
      this.#descriptor = socket.descriptor;
      socket.startReading(this);
    } else this.#listen(socket);
  }

  get over(): boolean {
    return this.#over;
  }
  /** False: stop reading. */
  get wantsBytes(): boolean {
    return !this.#paused;
  }
  get nextBuffer(): Uint8Array {
    return this.isToServer ? this.#host.readBuffer : this.#host.clientBuffer;
  }
  get queued(): number {
    return this.#used + this.#inFlight;
  }

  /** The connection as a `net.Socket`. A bare socket is wrapped, and stays so. */
  stream(): Socket {
    if (!(this.#socket instanceof BareSocket)) return this.#socket;
    const onread = readInto(
      () => this.nextBuffer,
      () => this,
    );
    const socket = (this.#socket = this.#socket.wrap(onread));
    this.#listen(socket);
    return socket;
  }

  #listen(socket: Socket): void {
    socket.on("error", (error: NodeJS.ErrnoException) => {
      this.#finish(this.#causeOf(error), detailOf(error));
      // After a bad TLS record, Node leaves the socket open.
      socket.destroy();
    });
    socket.on("end", () => this.#peerFinished());
    socket.on("close", () => this.#closed());
  }

  opened(descriptor?: Descriptor): void {
    this.#connecting = false;
    this.#descriptor = descriptor;
    if (this.#over) return;
    if (this.#paused) this.#stopReading();
    this.#host.events.connected(this.conn);
    if (this.#used > 0) this.flush();
  }

  received(bytes: Uint8Array): void {
    this.#lastReadTurn = this.#host.turn;
    if (!this.#over) this.#host.events.received(this.conn, bytes);
  }
  onRead(length: number): void {
    this.received(this.#host.readBuffer.subarray(0, length));
  }
  onNothingRead(): void {
    this.stream();
  }

  /** Copies the bytes into the queue. The first call of a turn must be followed by {@link flush}. */
  send(bytes: Uint8Array, start: number, end: number): void {
    if (this.#over) return;
    const length = end - start;
    const needed = this.#used + length;
    if (needed > this.#chunk.length) {
      const larger = this.#host.pool.take(queueSize(needed));
      if (this.#used > 0) larger.set(this.#chunk.subarray(0, this.#used));
      this.#host.pool.give(this.#chunk);
      this.#chunk = larger;
    }
    const chunk = this.#chunk;
    const at = this.#used;
    if (length <= COPY_BY_LOOP) for (let i = 0; i < length; i++) chunk[at + i] = bytes[start + i]!;
    else chunk.set(bytes.subarray(start, end), at);
    this.#used = needed;
    this.#hasSent = true;
    if (needed + this.#inFlight > QUEUED_HIGH_WATER) this.#passedHighWater = true;
  }

  /** Hands what is queued to the kernel, if it takes it. */
  flush(): void {
    if (this.#used === 0 || this.#inFlight > 0 || this.#connecting || this.#ended) return;
    const chunk = this.#chunk;
    const length = this.#used;
    this.#chunk = NOTHING;
    this.#used = 0;
    // A write with TLS never completes at once, and an empty one would cost as much as this one.
    if ("encrypted" in this.#socket) return this.#writeThenRelease(chunk.subarray(0, length), chunk, length);
    const taken = this.#descriptor === undefined ? 0 : writeNow(this.#descriptor, chunk, length);
    if (typeof taken !== "number") {
      this.#host.pool.give(chunk);
      return void this.stream().destroy(taken);
    }
    if (taken < length) this.stream().write(chunk.subarray(taken, length));
    if (taken === length || this.stream().writableLength === 0) {
      this.#host.pool.give(chunk);
      if (this.#passedHighWater) setImmediate(() => this.#written());
      return;
    }
    // An empty write after the real one: the cheapest way to get a callback only if that did not complete at once.
    this.#writeThenRelease(NOTHING, chunk, length);
  }

  /** The first `length` bytes of `chunk` are in flight until the kernel has taken `bytes`. */
  #writeThenRelease(bytes: Uint8Array, chunk: Uint8Array, length: number): void {
    this.#inFlight = length;
    this.stream().write(bytes, (error) => {
      if (error) return;
      this.#host.pool.give(chunk);
      this.#inFlight = 0;
      this.#written();
    });
  }

  pause(): void {
    if (this.#paused || this.#over) return;
    this.#paused = true;
    if (!this.#connecting) this.#stopReading();
  }
  #stopReading(): void {
    // A socket that has not begun to read does so a tick after `resume`, even if `pause` came between.
    if (this.#isDialled) this.stream().read(0);
    this.stream().pause();
  }
  resume(): void {
    if (!this.#paused || this.#over) return;
    this.#paused = false;
    if (this.#connecting) return;
    // Bytes may be waiting, so a close in this turn must linger.
    this.#lastReadTurn = this.#host.turn;
    this.stream().resume();
    if (this.#isEndHeld) setImmediate(() => this.#peerFinished());
  }

  /** The actor's close. `closed` is called in a later turn. */
  close(within?: Millis): void {
    if (this.#over) return;
    this.#finish("local");
    if (this.#connecting) return this.#closeSocket();
    if (this.#host.linger === "untilPeerCloses") this.#awaitPeer(within ?? FLUSH_MS);
    if (!this.#hasSent) return this.#release();
    // The immediate lets a shutdown that began in this turn complete.
    if (within !== undefined) this.#cancelReset = callAfter(within, () => setImmediate(reset, this.stream()));
    this.#endAfterFlush();
  }

  /** From now on, the socket closes when a brief linger would have ended. */
  stopAwaitingPeer(): void {
    const wait = this.#wait;
    this.#wait = undefined;
    wait?.cancel();
    if (wait?.phase === "overdue") this.#closeSocket();
  }

  #awaitPeer(limit: Millis): void {
    this.#wait = { phase: "within", cancel: callAfter(limit, () => this.#giveUp()) };
    if (!this.#paused) return;
    // The peer may not read until its own bytes are taken.
    this.#paused = false;
    this.#lastReadTurn = this.#host.turn;
    this.stream().resume();
  }

  /** A reset tells the peer that the stream is incomplete. */
  #giveUp(): void {
    if (this.#cancelReset !== undefined) return;
    if (this.queued > 0) reset(this.stream());
    else this.#closeSocket();
  }

  /** A brief linger ends here. */
  #release(): void {
    if (this.#wait === undefined) return this.#closeSocket();
    this.#wait.phase = "overdue";
    if (!this.#ended && this.queued === 0) this.#halfClose();
  }

  /** Drops everything at once, without callbacks. */
  destroy(): void {
    this.#over = true;
    this.#pendingClose = undefined;
    this.#closeSocket();
  }

  #closeSocket(): void {
    // Only a `net.Socket` reports its own close.
    if (this.#socket instanceof BareSocket && !this.#ended) setImmediate(() => this.#closed());
    this.#ended = true;
    this.#socket.destroy();
  }

  #closed(): void {
    this.#finish(this.#connecting ? "unreachable" : "peer");
    this.#reportClosed();
    clearTimeout(this.#linger);
    this.#cancelReset?.();
    this.#wait?.cancel();
    this.#drop();
    this.#host.gone(this);
  }

  #written(): void {
    if (this.#used > 0) this.flush();
    if (this.queued > 0) return;
    if (this.#over) return this.#endAfterFlush();
    if (!this.#passedHighWater) return;
    this.#passedHighWater = false;
    this.#host.events.drained(this.conn);
  }

  /** Also called when the rest has been written, by {@link #written}. */
  #endAfterFlush(): void {
    this.flush();
    if (this.#ended) return;
    if (this.queued > 0) return this.#releaseAfter(FLUSH_MS);
    const isQuiet = this.#lastReadTurn !== this.#host.turn && !this.#paused && !("encrypted" in this.#socket);
    // With a time limit, keep the socket: after a plain close the kernel keeps sending, and a reset is no longer
    // possible.
    if (isQuiet && this.#cancelReset === undefined) return this.#release();
    this.#halfClose();
    this.#releaseAfter(LINGER_MS);
  }

  #halfClose(): void {
    this.#ended = true;
    setImmediate(() => this.#reportClosed());
    // What still comes in is read and dropped.
    this.#paused = false;
    this.stream().end().resume();
  }

  #releaseAfter(delay: number): void {
    if (this.#cancelReset !== undefined) return;
    clearTimeout(this.#linger);
    this.#linger = setTimeout(() => this.#release(), delay);
  }

  /** A client that has half-closed still gets the bytes sent before, but sends no more requests. */
  #peerFinished(): void {
    this.#isEndHeld = this.#paused && !this.#over;
    if (this.#isEndHeld) return;
    if (!this.#over && this.#host.linger === "untilPeerCloses") this.#awaitPeer(FLUSH_MS);
    this.#finish("peer");
    this.#endAfterFlush();
  }

  #finish(cause: CloseCause, detail?: string): void {
    if (this.#over) return;
    this.#over = true;
    this.#pendingClose = () => this.#host.events.closed(this.conn, cause, detail);
  }

  #reportClosed(): void {
    const reportClosed = this.#pendingClose;
    this.#pendingClose = undefined;
    reportClosed?.();
  }

  #drop(): void {
    this.#ended = true;
    this.#used = 0;
    this.#inFlight = 0;
    this.#host.pool.give(this.#chunk);
    this.#chunk = NOTHING;
  }

  #causeOf(error: NodeJS.ErrnoException): CloseCause {
    if (!this.#connecting) return "reset";
    // The client's own options have kept it from dialling.
    if (error.code === "BADARGUMENTS") return "local";
    return error.code === "ECONNREFUSED" ? "refused" : "unreachable";
  }
}

function queueSize(needed: number): number {
  for (const size of QUEUE_SIZES) if (needed <= size) return size;
  return 2 ** Math.ceil(Math.log2(needed));
}

/**
 * The most that one read takes from a client, as a power of two. An actor can pause a connection only after a read, and
 * must keep those bytes. So reads get shorter as connections get more, and one read of each stays within a bound.
 */
export function clientReadBytes(connections: number): number {
  return Math.max(CLIENT_READ_MIN, CLIENT_READS_BYTES >>> (32 - Math.clz32(connections)));
}

/** The option that makes a socket read into the shared buffer, which saves an allocation of 64 KiB for every read. */
export function readInto(buffer: OnReadOpts["buffer"], link: () => Link): OnReadOpts {
  const callback = (length: number): boolean => {
    link().onRead(length);
    return link().wantsBytes;
  };
  return { buffer, callback };
}

/** Resets the connection, discarding unsent bytes. If Node cannot, the kernel resets it when the peer next sends. */
function reset(socket: Socket): void {
  if (socket.destroyed) return;
  // An accepted TLS socket is reset through its underlying TCP socket.
  const raw = "encrypted" in socket ? (socket as { readonly _parent?: Socket | null })._parent : socket;
  // libuv refuses a reset during a shutdown, and leaves the descriptor open.
  const isShuttingDown = socket.writableEnded && !socket.writableFinished;
  if (!isShuttingDown) raw?.resetAndDestroy();
  socket.destroy();
}

/**
 * With several addresses there are several errors, and their aggregate has no message. OpenSSL's readable text is its
 * `reason`; its message also has memory addresses and source lines.
 */
export function detailOf(error: Error): string {
  const errors: readonly OpenSslError[] = error instanceof AggregateError ? (error.errors as Error[]) : [error];
  return errors.map(({ library, reason, message }) => (library === undefined ? message : reason)).join(", ");
}
type OpenSslError = Error & { readonly library?: string; readonly reason?: string };
