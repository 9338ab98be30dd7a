/**
 * One real TCP connection (a link): its send queue, flow control and closing. It is used by an actor, the state machine
 * of a server or client. Java: the socket half of NIOServerCnxn.
 *
 * All sends in one turn of the event loop become one write. A second write waits until the kernel has taken the first.
 * So a buffer can be reused as soon as its write is over, and a peer that does not read costs one queue, not one per
 * turn.
 */
import type { Socket } from "node:net";
import type { CloseCause, ConnId, Millis } from "../../core/actor.ts";
import { QUEUED_HIGH_WATER } from "../../core/outbox.ts";
import type { Chunks } from "./buffer-pool.ts";

/** A link's callbacks to its host. They run from the event loop only, never within a call into the link. */
export interface LinkEvents {
  connected(conn: ConnId): void;
  received(conn: ConnId, bytes: Uint8Array): void;
  drained(conn: ConnId): void;
  /** `detail`: the system's error message. */
  closed(conn: ConnId, cause: CloseCause, detail?: string): void;
}

/** Counts the turns of the event loop. All links share one counter. */
export interface TurnCounter {
  turn: number;
}

const NOTHING = Buffer.alloc(0);
/**
 * Closing a socket with unread bytes sends a reset, which may discard data that the peer has not read. So if the peer
 * is sending, the connection is only half-closed, and the peer gets this long to read and close. If the peer sent
 * nothing in this turn, a plain close is safe and cheaper. TLS connections always linger, because records such as
 * session tickets are not visible here.
 */
const LINGER_MS = 1000;
/** After a close, the time that the peer gets to read the queued bytes. */
const FLUSH_MS = 60_000;
/** Below this a loop beats `set`, which has to make a view first. */
const COPY_BY_LOOP = 48;

export class Link {
  readonly conn: ConnId;
  readonly socket: Socket;
  /** In the list of links to flush at the end of this turn. */
  dirty = false;
  readonly #events: LinkEvents;
  readonly #chunks: Chunks;
  readonly #turns: TurnCounter;
  #lastReadTurn = -1;
  #chunk: Buffer = NOTHING;
  #used = 0;
  /** Bytes of the write that the kernel has not taken whole yet. */
  #inFlight = 0;
  #connecting: boolean;
  #hasSent = false;
  #passedHighWater = false;
  #paused = false;
  /** The actor can no longer send or receive on it, and gets only its close event. */
  #over = false;
  /**
   * The close event, delayed until the send queue is empty. The connection limit also bounds memory, so it must count
   * connections whose peer does not read.
   */
  #pendingClose: (() => void) | undefined;
  #ended = false;
  #linger: NodeJS.Timeout | undefined;
  /** The connection was closed with a time limit, which the timer {@link #linger} enforces. */
  #hasCloseTimeout = false;

  constructor(
    conn: ConnId,
    socket: Socket,
    connecting: boolean,
    events: LinkEvents,
    chunks: Chunks,
    turns: TurnCounter,
  ) {
    this.conn = conn;
    this.socket = socket;
    this.#connecting = connecting;
    this.#events = events;
    this.#chunks = chunks;
    this.#turns = turns;
  }

  get over(): boolean {
    return this.#over;
  }
  /** False: stop reading. */
  get wantsBytes(): boolean {
    return !this.#paused;
  }
  get queued(): number {
    return this.#used + this.#inFlight;
  }

  /** Subscribes to the socket's events; bytes come through {@link received}. */
  listen(gone: (link: Link) => void): void {
    const { socket } = this;
    socket.on("error", (error: NodeJS.ErrnoException) => this.#finish(this.#causeOf(error), detailOf(error)));
    socket.on("end", () => this.#peerFinished());
    socket.on("close", () => {
      this.#finish(this.#connecting ? "unreachable" : "peer");
      this.#reportClosed();
      clearTimeout(this.#linger);
      this.#drop();
      gone(this);
    });
  }

  opened(): void {
    this.#connecting = false;
    if (this.#over) return;
    this.#events.connected(this.conn);
    if (this.#used > 0) this.flush();
  }

  received(bytes: Uint8Array): void {
    this.#lastReadTurn = this.#turns.turn;
    if (!this.#over) this.#events.received(this.conn, bytes);
  }

  /** Copies the bytes into the queue. The first call of a turn must be followed by {@link flush}. */
  send(bytes: Uint8Array, start: number, end: number): void {
    if (this.#over) return;
    const length = end - start;
    const needed = this.#used + length;
    if (needed > this.#chunk.length) {
      const larger = this.#chunks.take(Math.max(needed, this.#chunk.length + 1));
      if (this.#used > 0) larger.set(this.#chunk.subarray(0, this.#used));
      this.#chunks.give(this.#chunk);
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
    const { socket } = this;
    const chunk = this.#chunk;
    const length = this.#used;
    this.#chunk = NOTHING;
    this.#used = 0;
    socket.write(length === chunk.length ? chunk : chunk.subarray(0, length));
    if (socket.writableLength === 0) {
      this.#chunks.give(chunk);
      if (this.#passedHighWater) setImmediate(() => this.#written());
      return;
    }
    this.#inFlight = length;
    // An empty write after the real one: the cheapest way to get a callback only if that did not complete at once.
    socket.write(NOTHING, (error) => {
      if (error) return;
      this.#chunks.give(chunk);
      this.#inFlight = 0;
      this.#written();
    });
  }

  pause(): void {
    if (this.#paused || this.#over) return;
    this.#paused = true;
    this.socket.pause();
  }
  resume(): void {
    if (!this.#paused || this.#over) return;
    this.#paused = false;
    this.socket.resume();
  }

  /** The actor's close. `closed` is called in a later turn. */
  close(within?: Millis): void {
    if (this.#over) return;
    this.#finish("local");
    if (this.#connecting || !this.#hasSent) return void this.socket.destroy();
    if (within !== undefined) {
      this.#hasCloseTimeout = true;
      // The immediate lets a shutdown that began in this turn complete.
      this.#linger = setTimeout(() => setImmediate(reset, this.socket), within);
    }
    this.#endAfterFlush();
  }

  /** Drops everything at once, without callbacks. */
  destroy(): void {
    this.#over = true;
    this.#pendingClose = undefined;
    this.socket.destroy();
  }

  #written(): void {
    if (this.#used > 0) this.flush();
    if (this.queued > 0) return;
    if (this.#over) return this.#endAfterFlush();
    if (!this.#passedHighWater) return;
    this.#passedHighWater = false;
    this.#events.drained(this.conn);
  }

  /** Also called when the rest has been written, by {@link #written}. */
  #endAfterFlush(): void {
    this.flush();
    if (this.#ended) return;
    if (this.queued > 0) return this.#destroyAfter(FLUSH_MS);
    this.#ended = true;
    setImmediate(() => this.#reportClosed());
    const isQuiet = this.#lastReadTurn !== this.#turns.turn && !this.#paused && !("encrypted" in this.socket);
    // With a time limit, keep the socket: after a plain close the kernel keeps sending, and a reset is no longer
    // possible.
    if (isQuiet && !this.#hasCloseTimeout) return void this.socket.destroy();
    this.socket.end();
    // What still comes in is read and dropped.
    this.socket.resume();
    this.#destroyAfter(LINGER_MS);
  }

  #destroyAfter(delay: number): void {
    if (this.#hasCloseTimeout) return;
    clearTimeout(this.#linger);
    this.#linger = setTimeout(() => this.socket.destroy(), delay);
  }

  /** A client that has half-closed still gets the bytes sent before, but sends no more requests. */
  #peerFinished(): void {
    this.#finish("peer");
    this.#endAfterFlush();
  }

  #finish(cause: CloseCause, detail?: string): void {
    if (this.#over) return;
    this.#over = true;
    this.#pendingClose = () => this.#events.closed(this.conn, cause, detail);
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
    this.#chunks.give(this.#chunk);
    this.#chunk = NOTHING;
  }

  #causeOf(error: NodeJS.ErrnoException): CloseCause {
    if (!this.#connecting) return "reset";
    return error.code === "ECONNREFUSED" ? "refused" : "unreachable";
  }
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
