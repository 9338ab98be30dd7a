/**
 * Runs a real StandaloneServer on an in-memory host. The test controls the disk and the clock, and its clients are
 * {@link Peer}s that send bytes. {@link ServerBench.settle} runs all pending events in a fixed order.
 */
import type { Actor, Address, ConnId, Context, Facts, Port } from "../../core/actor.ts";
import { NO_FACTS } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { ServerConfig } from "../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { QUEUED_HIGH_WATER } from "../../core/outbox.ts";
import type { ServerState } from "../../core/pipeline/state.ts";
import { StandaloneServer } from "../../core/server/standalone.ts";
import { Inbox } from "./inbox.ts";
import { MemoryDisk } from "./memory-disk.ts";
import { type ConnectOptions, RawClient } from "./raw-client.ts";

/** No test needs this many events to settle, so beyond it the server is in a loop. */
const EVENTS_MAX = 200_000;

/** The client's end of a connection. */
export class Peer extends Inbox {
  readonly conn: ConnId;
  readonly #bench: ServerBench;
  /** The connection is closed. */
  closed = false;
  /** The client closed it. */
  cutByClient = false;
  /** The server has paused reading from it. */
  paused = false;
  #reading = true;
  /** Sent by the server, and queued in its host because the client is not reading. */
  #unread: Uint8Array[] = [];
  unreadBytes = 0;
  /** Bytes sent during the current event. */
  #burst = 0;
  /** Sent by the client while paused. */
  waiting: Uint8Array[] = [];

  constructor(bench: ServerBench, conn: ConnId) {
    super();
    this.#bench = bench;
    this.conn = conn;
  }

  /** Delivers `bytes`, and settles the server. Bytes for a closed connection are dropped. */
  send(bytes: Uint8Array): void {
    if (this.closed) return;
    if (this.paused) this.waiting.push(bytes);
    else this.#bench.deliver(this, bytes);
  }

  /** The client closes its end. */
  cut(): void {
    this.#bench.cut(this);
  }

  stopReading(): void {
    this.#reading = false;
  }

  /** Reads what has come meanwhile, and everything from now on. */
  readAgain(): void {
    this.#reading = true;
    const wasFull = this.unreadBytes > QUEUED_HIGH_WATER;
    for (const bytes of this.#unread) this.add(bytes);
    this.#unread = [];
    this.unreadBytes = 0;
    if (wasFull) this.#bench.drained(this);
  }

  /** Called at the end of each event. */
  endBurst(): void {
    this.#burst = 0;
  }

  /** Receives bytes from the server. */
  arrive(bytes: Uint8Array): void {
    if (this.#burst === 0) this.#bench.bursting.push(this);
    this.#burst += bytes.length;
    if (this.#reading && this.#burst > QUEUED_HIGH_WATER) this.#bench.queueDrained(this);
    if (this.#reading) return this.add(bytes);
    this.#unread.push(bytes.slice());
    this.unreadBytes += bytes.length;
  }
}

export interface BenchOptions {
  readonly seed?: number;
  readonly facts?: Facts;
  /** Wraps the server, so that a test can inject a bug. */
  readonly wrap?: (server: StandaloneServer) => Actor;
  /** Does not start. */
  readonly asleep?: boolean;
}

export class ServerBench extends MemoryDisk {
  readonly config: ServerConfig;
  readonly #options: BenchOptions;
  readonly #peers = new Map<ConnId, Peer>();
  /** Closed by the server, which has not had their `onClosed` yet. */
  #closing: Peer[] = [];
  /** Exceeded the high-water mark in one event, and so need an `onDrained`. */
  #drained: Peer[] = [];
  /** Resumed, with bytes to deliver that the client sent during the pause. */
  #resumed: Peer[] = [];
  #server: StandaloneServer | undefined;
  #actor: Actor | undefined;
  #lastPort = 40_000;
  #runs = 0;
  #settling = false;
  protected override eventTakes = 0;
  /** Disk operations do not complete. */
  diskHeld = false;
  /** Due deadlines are not delivered either, so the server stays in its current turn. */
  turnHeld = false;
  /** How long a client waits for an answer that does not come at once. */
  patience = 0;
  events = 0;
  /** The peers that were sent bytes during the current event. */
  readonly bursting: Peer[] = [];

  constructor(config: Partial<ServerConfig> = {}, options: BenchOptions = {}) {
    super(options.facts ?? NO_FACTS);
    this.config = { ...DEFAULT_SERVER_CONFIG, preAllocSize: 0, ...config };
    this.#options = options;
    const secrets = options.seed === undefined ? undefined : new Prng(options.seed).fork("secrets");
    this.randomBytes = secrets?.bytes.bind(secrets);
    if (options.asleep !== true) this.start();
  }

  /** A new run of the server on the files as they are. */
  start(config: Partial<ServerConfig> = {}): void {
    this.halted = undefined;
    const server = new StandaloneServer({ ...this.config, ...config }, (this.#options.seed ?? 1) + this.#runs++);
    this.#server = server;
    this.#actor = this.#options.wrap?.(server) ?? server;
    this.#dispatch((actor, cx) => actor.onStarted(cx));
    this.settle();
  }

  get running(): boolean {
    return this.halted === undefined && this.#actor !== undefined;
  }
  get server(): StandaloneServer {
    return this.#server!;
  }
  get state(): ServerState {
    const { state } = this.server;
    if (state === undefined) throw new Error(`the server does not serve: ${this.halted ?? "still recovering"}`);
    return state;
  }
  /** Connections the server has not closed. */
  get openPeers(): number {
    return this.#peers.size;
  }

  /** A new connection. Without `from` every one comes from a port of its own on one host. */
  accept(from: string = `10.0.0.1:${++this.#lastPort}`, port: Port = "client", subject?: string): Peer {
    const conn = this.nextConn();
    const peer = new Peer(this, conn);
    this.#peers.set(conn, peer);
    this.#dispatch((actor, cx) => actor.onAccepted(cx, conn, port, from as Address, subject));
    this.settle();
    return peer;
  }

  deliver(peer: Peer, bytes: Uint8Array): void {
    this.#dispatch((actor, cx) => actor.onReceived(cx, peer.conn, bytes));
    this.settle();
  }

  cut(peer: Peer): void {
    if (!this.#peers.delete(peer.conn)) return;
    peer.closed = true;
    peer.cutByClient = true;
    this.#dispatch((actor, cx) => actor.onClosed(cx, peer.conn, "peer"));
    this.settle();
  }

  drained(peer: Peer): void {
    if (peer.closed || !this.#peers.has(peer.conn)) return;
    this.#dispatch((actor, cx) => actor.onDrained(cx, peer.conn));
    this.settle();
  }

  /** Queues an `onDrained`. Called during an event. */
  queueDrained(peer: Peer): void {
    if (!this.#drained.includes(peer)) this.#drained.push(peer);
  }

  requestStop(): void {
    this.#dispatch((actor, cx) => actor.onStopRequested(cx));
    this.settle();
  }

  /** Runs events until none is pending. */
  override settle(): void {
    if (this.#settling) return;
    this.#settling = true;
    try {
      for (let left = EVENTS_MAX; this.running && this.step(); left--) {
        if (left <= 0) throw new Error("the server does not become quiet");
      }
    } finally {
      this.#settling = false;
    }
  }

  /** Runs one pending event; false if there is none. */
  step(): boolean {
    const over = this.#closing.shift();
    if (over !== undefined) {
      this.#dispatch((actor, cx) => actor.onClosed(cx, over.conn, "local"));
      return true;
    }
    const resumed = this.#resumed.shift();
    if (resumed !== undefined) {
      this.#deliverWaiting(resumed);
      return true;
    }
    const drained = this.#drained.shift();
    if (drained !== undefined) {
      this.drained(drained);
      return true;
    }
    if (!this.turnHeld && this.#actor!.deadline() <= this.now) {
      this.#dispatch((actor, cx) => actor.onDeadline(cx));
      return true;
    }
    if (this.diskHeld || this.pendingCount === 0) return false;
    this.events++;
    this.completeOne(this.#actor!);
    return true;
  }

  /** Completes one disk operation despite {@link diskHeld}, and then settles all other events. */
  completeDisk(): void {
    this.completeOne(this.#actor!);
    this.settle();
  }

  /** Ends {@link diskHeld}, and runs all pending events. */
  releaseDisk(): void {
    this.diskHeld = false;
    this.settle();
  }

  /** Advances the clock, and runs the deadlines on the way. */
  pass(milliseconds: number): void {
    const until = this.now + milliseconds;
    this.settle();
    while (this.running) {
      const due = this.#actor!.deadline();
      if (due > until || this.turnHeld) break;
      this.advance(Math.max(0, due - this.now));
      this.settle();
    }
    this.advance(Math.max(0, until - this.now));
  }

  /** A power loss and a restart. */
  crashAndRestart(keep?: (name: string, unsynced: number) => number): void {
    this.#forgetPeers();
    this.crash(keep);
    this.start();
  }

  /** Kills the process if it is running, and restarts it on the same disk. */
  restart(config: Partial<ServerConfig> = {}): void {
    this.#forgetPeers();
    this.kill();
    this.start(config);
  }

  #deliverWaiting(peer: Peer): void {
    while (!peer.closed && !peer.paused) {
      const bytes = peer.waiting.shift();
      if (bytes === undefined) return;
      this.#dispatch((actor, cx) => actor.onReceived(cx, peer.conn, bytes));
    }
  }

  #forgetPeers(): void {
    for (const peer of this.#peers.values()) peer.closed = true;
    this.#peers.clear();
    this.#closing = [];
    this.#resumed = [];
    this.#drained = [];
  }

  #dispatch(call: (actor: Actor, cx: Context) => void): void {
    if (!this.running) return;
    this.events++;
    this.event((cx) => call(this.#actor!, cx));
  }

  override event<T>(body: (cx: Context) => T): T {
    try {
      return super.event(body);
    } finally {
      for (const peer of this.bursting) peer.endBurst();
      this.bursting.length = 0;
    }
  }
  protected override queued(conn: ConnId): number {
    return this.#peers.get(conn)?.unreadBytes ?? 0;
  }
  override send(conn: ConnId, bytes: Uint8Array, start: number, end: number): void {
    this.#peers.get(conn)?.arrive(bytes.subarray(start, end));
  }
  override close(conn: ConnId): void {
    const peer = this.#peers.get(conn);
    if (peer === undefined) return;
    this.#peers.delete(conn);
    peer.closed = true;
    this.#closing.push(peer);
  }
  override pause(conn: ConnId): void {
    const peer = this.#peers.get(conn);
    if (peer !== undefined) peer.paused = true;
  }
  override resume(conn: ConnId): void {
    const peer = this.#peers.get(conn);
    if (peer === undefined || !peer.paused) return;
    peer.paused = false;
    this.#resumed.push(peer);
  }
}

/** A new server, and a client that has a session on it. */
export function serverWithClient(config: Partial<ServerConfig> = {}, options: ConnectOptions = {}) {
  const bench = new ServerBench(config);
  return { bench, client: new RawClient(bench, options) };
}
