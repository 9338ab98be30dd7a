/**
 * One start of a simulated process. To the simulator it is one actor (an event-driven state machine) on one host, so
 * every host fault applies to it. It owns its timers and its child actors: ZooKeeper clients and sockets. User code
 * never runs inside a host event: callbacks are queued on the {@link Runtime}. A fault point is a place, such as a
 * request or a file write, where a fault can be injected.
 */
import { EventEmitter } from "node:events";
import type { Actor, Address, CloseCause, ConnId, Context, DiskOp, DiskOutcome } from "../../core/actor.ts";
import type { Millis, Port } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { ClientHost } from "../../core/client/zookeeper.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import { isFinal } from "../../core/client/events.ts";
import type { RecipeListener } from "../../core/client/recipe-listener.ts";
import { ChildActor } from "./child-actor.ts";
import { ClockReadings } from "./clock-readings.ts";
import { Deliveries } from "./deliveries.ts";
import type { Acceptor, Link, LinkEvents } from "./link.ts";
import { hostLink } from "./link.ts";
import type { FileUse } from "./file-history.ts";
import { Files } from "./files.ts";
import { Origin, userLine } from "./origin.ts";
import type { Passed } from "./points.ts";
import { Timers } from "./timers.ts";
import { ZooKeeperCalls } from "./zookeeper-calls.ts";
import type { Addresses } from "./addresses.ts";
import { Sessions } from "./sessions.ts";
import { describeError, isAssertion, isBug, NotSimulatedError, ProcessExit, SHARED_CLIENT } from "../base/errors.ts";
import type { Runtime } from "./runtime.ts";
import { outOfSimulation, RUNNING } from "../platform/context.ts";
import type { Micros } from "../../sim/base/time.ts";
import type { RunWarnings } from "../warnings/collect.ts";

/** The host that runs one process of the code under test. It survives the process's restarts. */
export interface ProcessHost {
  readonly name: string;
  /** Milliseconds on a clock that never jumps. */
  readonly now: Millis;
  /** Its wall clock, in milliseconds since 1970. */
  readonly wall: Millis;
  /** The host is paused or slowed, so its events are delayed. */
  readonly paused: boolean;
  /** The host is paused, and not only slowed. */
  readonly stopped: boolean;
  /** When its last pause ended, on the backend's clock; -Infinity if it was never paused. */
  readonly resumedAt: Micros;
  /** See `BackendOptions.earlierTcp`. */
  readonly earlierTcp?: boolean;
  /** Translates `host:port` of the test's network to the address that this host dials. */
  addressOf(address: Address): Address;
  /** Whether packets currently get to the address and back. */
  answers(address: Address): boolean;
  /** Passes connections for `address` to the process's acceptor, until the returned function is called. */
  listen(process: ProcessActor, address: Address): () => void;
  dial(process: ProcessActor, address: Address, events: LinkEvents): Link;
  /** Whether `actor` is the one currently running on it. */
  runs(actor: Actor): boolean;
  /** Runs `event` as an event of the host's actor. */
  run(event: (cx: Context) => void): void;
}

/** After so many I/O operations in a row each takes a millisecond, so that a polling loop lets time pass. */
const IO_STREAK_MAX = 1000;
/** The usual delays and faults outlast a shorter timeout. */
export const TIMEOUT_MIN: Millis = 100;
/** Enough to reach the caller of `sleep`. Each further frame costs time in every run. */
const SLEEP_FRAMES = 5;
const FIRST_EPHEMERAL_PORT = 49_152;
let nextId = 1;

/** An open socket or listening port. */
export interface Handle {
  description: string;
  /** It keeps the process running. */
  ref: boolean;
  dispose(): void;
}

export class ProcessActor implements Actor {
  readonly name: string;
  readonly host: ProcessHost;
  readonly prng: Prng;
  readonly clients: Set<ZooKeeper> = new Set();
  readonly sessions: Sessions = new Sessions();
  readonly pid: number;
  /** Unlike `pid`, unique across runs. */
  readonly id: number = nextId++;
  readonly handles: Set<Handle> = new Set();
  readonly acceptors: Map<Address, Acceptor> = new Map();
  /** Called when the process ends, one for each shared object that it has left state in. */
  readonly cleanups: Map<object, () => void> = new Map();
  /** Kept from the garbage collector, whose timing would otherwise decide when fetch cancels an unread response. */
  readonly retained: unknown[] = [];
  /** Its `process.env` and `process.argv`. The test body has none, and uses the real ones. */
  variables: { env: unknown; argv: unknown } | undefined;
  /** The process has written to another process. */
  hasPeers = false;
  /** The process runs no more code, and its host is still sending its last writes. */
  exiting = false;
  /** The process has started a call or sleep since its last event. If `main` returns now, it was not awaited. */
  hasNewWork = false;
  /** The calls of the kit's clients that their host has not run yet. */
  queuedCalls = 0;
  /** A recipe has begun to watch for a late node, with requests and watches for which nothing waits. */
  hasCleanup = false;
  /** The last error that went to its `uncaughtException` or `unhandledRejection` listener. */
  handledError: unknown;
  exitCode: number | undefined;
  /** The process was killed at a synchronous call, which has thrown. Its code may still run `catch` blocks. */
  isInterrupted = false;
  readonly files: Files = new Files(this);
  readonly deliveries: Deliveries = new Deliveries(this);
  readonly readings: ClockReadings;
  readonly timers: Timers = new Timers(this, this.deliveries);
  /** What its own instance of undici keeps on `globalThis`, oldest first. */
  readonly dispatchers: Map<symbol, unknown[]> = new Map();
  readonly calls: ZooKeeperCalls = new ZooKeeperCalls(
    (passed) => this.passes(passed),
    () => this.now,
    this.deliveries,
  );
  /** When it was last paused, or ended. */
  #frozenAt: Millis = Infinity;
  #hasListened = false;
  #ports = 0;
  #ioStreak = 0;
  #lastIo: Millis = 0;
  /** The listeners on its `process` object. */
  readonly events: EventEmitter = new EventEmitter();
  readonly #runtime: Runtime<ProcessActor>;
  readonly #onStarted: () => void;
  readonly #children: Set<ChildActor> = new Set();
  readonly #owners: Map<ConnId, ChildActor> = new Map();

  constructor(host: ProcessHost, prng: Prng, runtime: Runtime<ProcessActor>, onStarted: () => void) {
    this.name = host.name;
    this.host = host;
    this.readings = new ClockReadings(host);
    this.pid = runtime.nextPid();
    this.prng = prng;
    this.#runtime = runtime;
    this.#onStarted = onStarted;
  }

  /** The process has neither ended nor been killed. */
  get alive(): boolean {
    return !this.#runtime.over && !this.exiting && this.host.runs(this);
  }
  get isOver(): boolean {
    return this.#runtime.over;
  }
  get runId(): object {
    return this.#runtime.id;
  }
  get isRunning(): boolean {
    return running() === this;
  }
  /** Unlike `host.paused`, false for a process that is only slow. */
  get isPaused(): boolean {
    return this.host.stopped;
  }
  /** The process ended or was paused before the current instant, so none of its code may run. */
  get isFrozen(): boolean {
    return !this.isOver && (!this.alive || this.isPaused) && this.now > this.#frozenAt;
  }
  belongsTo(runtime: Runtime<ProcessActor>): boolean {
    return runtime === this.#runtime;
  }
  /** Called by a recipe that has lost what it held. */
  noteLoss(): void {
    this.deliveries.lost("lock");
  }
  noteCleanup(): void {
    this.hasCleanup = true;
  }
  /** The recipes tell it of their locks and errors. */
  get recorder(): RecipeListener | undefined {
    return this.#runtime.recipeListenerOf?.(this);
  }
  notePause(): void {
    if (this.alive && !this.isPaused) this.#frozenAt = this.now;
  }
  get instant(): { readonly monotonic: Millis; readonly wall: Millis } {
    return { monotonic: this.now, wall: this.wall };
  }
  /** Milliseconds on the monotonic clock of its machine. */
  get now(): Millis {
    return this.host.now;
  }
  /** Its machine's wall clock, in milliseconds since 1970. */
  get wall(): Millis {
    return this.host.wall + this.readings.waited;
  }

  /** Reads a clock for user code. Throws in a busy-wait loop, which would never end. */
  readClock(which: "now" | "wall"): Millis {
    if (which === "wall") this.#runtime.onWallReading?.(this);
    this.noteClockReading();
    return this.readings.read(which);
  }
  noteClockReading(): void {
    this.#runtime.clockReadings++;
  }

  /** Descriptions of the handles and timers that would keep a Node process running. */
  get waitsFor(): string[] {
    const clients = [...this.clients]
      .filter(({ state }) => !isFinal(state))
      .map(({ state }) => `a ZooKeeper client (${state})`);
    const handles = [...this.handles].filter(({ ref }) => ref).map(({ description }) => description);
    const timers = [...this.timers].filter(({ ref }) => ref).map(({ delay }) => `a timer of ${delay} ms`);
    return [...clients, ...handles, ...timers];
  }
  /** A Node process would exit now. */
  get idle(): boolean {
    for (const { ref } of this.handles) if (ref) return false;
    return !this.#runtime.busy && this.waitsFor.length === 0;
  }
  /** The process has used a timer or the network. */
  get hasActed(): boolean {
    return this.timers.wereUsed || this.#ports + this.clients.size > 0 || this.#hasListened;
  }

  log(text: string): void {
    this.#runtime.onLog(this.name, text);
  }
  /** Logs an HTTP response to the timeline, and reports the fault point before it is sent. */
  logResponse(text: string): void {
    this.log(text);
    this.passes({ type: "step", text: `response to ${text.replace(/(\?\S*)? from .*/, "")}` });
  }
  get warnings(): RunWarnings {
    return this.#runtime.warnings;
  }
  /** Returns true if the console output must not be printed. */
  output(text: string): boolean {
    return this.#runtime.onOutput(this.name, text);
  }
  /** Reports that the process is at a fault point. True if a fault there loses the data that has just arrived. */
  passes(passed: Passed): boolean {
    return this.alive && this.#runtime.onPoint(this, passed);
  }
  usesFile(file: string, use: FileUse, isListing: boolean): void {
    const history = this.#runtime.fileHistory;
    if (this.variables === undefined) return history?.prepared(file, use);
    const left = outOfSimulation(() => history?.used(this.runId, file, use, isListing));
    if (left !== undefined) this.warnings.raise("shared-file", { file: left, place: userLine() });
  }
  allowsAddon(name: string): boolean {
    return this.#runtime.allowedAddons.includes(name);
  }
  noteWrite(): void {
    this.#runtime.writes++;
  }
  /** The runtime waits for the writes that an HTTP/2 session defers, until the returned function is called. */
  holdNativeSession(): () => void {
    let count = 1;
    this.#runtime.nativeSessions++;
    return () => {
      this.#runtime.nativeSessions -= count;
      count = 0;
    };
  }
  get ip(): string {
    return this.names.ipOf(this.name)!;
  }
  ephemeralPort(): number {
    return FIRST_EPHEMERAL_PORT + (this.#ports++ % (65_536 - FIRST_EPHEMERAL_PORT));
  }
  /** Returns a function that stops listening. */
  listen(address: Address, acceptor: Acceptor): () => void {
    this.#hasListened = true;
    this.acceptors.set(address, acceptor);
    const stop = this.host.listen(this, address);
    this.#runtime.onListen(this);
    return () => void (this.acceptors.delete(address) && stop());
  }
  /** Sends a signal to a simulated process. False if none has this pid. */
  kill(pid: number, signal: string | number): boolean {
    return this.#runtime.onSignal(pid, signal);
  }
  /** Frees what the process holds outside itself, once it has ended. Runs no user code. */
  dispose(): void {
    this.#frozenAt = this.now;
    outOfSimulation(() => {
      // What the test body opens, the test may use afterwards.
      if (this.variables !== undefined) this.files.close();
      for (const handle of this.handles) handle.dispose();
      for (const cleanup of this.cleanups.values()) cleanup();
    });
    this.retained.length = 0;
    this.deliveries.aborts.clear();
    this.handles.clear();
    this.cleanups.clear();
    this.timers.dispose();
  }

  /** Holds virtual time until `start` resolves, and then calls its result as a task. */
  awaitIo(name: string, start: () => Promise<() => void>): void {
    this.#runtime.awaitIo({ process: this, name, start });
  }
  deliverIo(callback: () => void): void {
    this.#ioStreak = this.now - this.#lastIo > 2 ? 0 : this.#ioStreak + 1;
    this.#lastIo = this.now;
    if (this.host.paused || this.#ioStreak > IO_STREAK_MAX) this.setTimer(callback, 1);
    else this.later(callback);
  }

  get names(): Addresses {
    return this.#runtime.names;
  }
  /** Runs `callback` now, as code of this process. */
  run(callback: () => void): void {
    this.#runtime.as(this, callback);
  }
  /** Runs `callback` after the current event. */
  later(callback: () => void): void {
    this.#runtime.later(this, callback);
  }

  /** As `later`, but not before a pause has ended. */
  whenAwake(callback: () => void): void {
    if (this.isPaused) this.setTimer(callback, 0);
    else this.later(callback);
  }

  /** An uncaught error goes to the listeners on `process`. Without any, it ends the process. */
  threw(error: unknown, event: string = "uncaughtException", promise?: unknown): void {
    const handler = [event, "uncaughtException"].find((name) => this.events.listenerCount(name) > 0);
    const isFatal = error instanceof ProcessExit || error instanceof NotSimulatedError || isAssertion(error);
    if (handler === undefined || isFatal) return this.#runtime.onError(this, error);
    this.handledError = error;
    if (isBug(error))
      this.warnings.raise("handled-bug", { event: handler, name: this.name, error: describeError(error) });
    this.later(() => {
      try {
        this.events.emit(handler, error, handler === "unhandledRejection" ? promise : event);
      } catch (thrown) {
        this.#runtime.onError(this, thrown);
      }
    });
  }

  /** Runs a child actor. `accepted`: an incoming connection that it takes over. */
  launch(actor: Actor, accepted?: ConnId): ClientHost {
    const child = new ChildActor(actor, this.host, this.#owners, this.names, {
      dialed: (conn, to) => this.calls.dialed(conn, to),
      sent: (conn, to, bytes) => {
        this.sessions.sent(conn, to, bytes, actor);
        this.#runtime.traffic?.sent(this.name, conn, to, bytes);
        this.calls.sent(conn, to, bytes);
      },
      closing: (conn) => this.calls.ended(conn),
    });
    this.#children.add(child);
    if (accepted !== undefined) this.#owners.set(accepted, child);
    const run = (f: (cx: Context) => void): void => {
      if ((running() ?? this) !== this) throw new Error(SHARED_CLIENT);
      const event = this.#runtime.withPlace?.(f) ?? f;
      if (this.alive) this.host.run((cx) => this.#enter(child, cx, event));
    };
    run((cx) => actor.onStarted(cx));
    // `yield` takes virtual time, so that a retry loop cannot stall the run.
    return { run, close: () => void this.#children.delete(child), yield: (f) => void this.setTimer(f, 1) };
  }

  /** Returns the timer's id, from 1. */
  setTimer(callback: () => void, delay: Millis, every?: Millis, origin?: Origin): number {
    const id = this.timers.add(callback, delay, every, origin);
    // Run an empty event, because a host reads its actor's next deadline only after an event.
    if (this.alive) this.host.run(() => {});
    return id;
  }
  /** Reports a one-time timer of the code under test, which may be a timeout. Call the result if it is cancelled. */
  noteTimer(delay: Millis, isOfModule: boolean = false): (() => void) | undefined {
    const counts = delay >= TIMEOUT_MIN && delay < Infinity && this.alive && this.variables !== undefined;
    return counts ? this.#runtime.onTimer(this, Math.ceil(delay), isOfModule) : undefined;
  }
  /** As with setTimeout, an invalid delay counts as none. */
  sleep(
    delay: Millis,
    origin: Origin = new Origin(undefined, this.tracesSleep(delay) ? SLEEP_FRAMES : 0),
  ): Promise<void> {
    this.noteTimer(delay);
    return new Promise((resolve) => void this.setTimer(resolve, Math.max(0, Number(delay) || 0), undefined, origin));
  }
  /** Loops make many short sleeps, and a stack for each would slow every run. */
  tracesSleep(delay: Millis): boolean {
    return delay >= TIMEOUT_MIN || this.#runtime.tracesAllSleeps;
  }

  onStarted(): void {
    this.#runtime.traffic?.started(this.name);
    this.#runtime.later(this, this.#onStarted);
  }
  onConnected(cx: Context, conn: ConnId): void {
    this.#dispatch(cx, conn, (actor, own) => actor.onConnected(own, conn));
  }
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    if (!this.calls.received(conn, bytes)) return;
    this.#runtime.traffic?.received(this.name, conn, bytes);
    this.sessions.received(conn, bytes);
    this.#dispatch(cx, conn, (actor, own) => actor.onReceived(own, conn, bytes));
  }
  onDrained(cx: Context, conn: ConnId): void {
    this.#dispatch(cx, conn, (actor, own) => actor.onDrained(own, conn));
  }
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.calls.ended(conn);
    this.#dispatch(cx, conn, (actor, own) => actor.onClosed(own, conn, cause));
    this.#owners.delete(conn);
    this.calls.closed(conn);
    this.sessions.closed(conn);
  }
  onStopRequested(): void {
    this.later(() => this.#runtime.onStop(this));
  }
  /** The backend passes the listening address as `port`. */
  onAccepted(_cx: Context, conn: ConnId, port: Port, from: Address): void {
    this.acceptors.get(port as Address)!(from.slice(0, from.lastIndexOf(":")), (events) =>
      hostLink(this, conn, events),
    );
  }
  onDiskDone(_cx: Context, _op: DiskOp, _outcome: DiskOutcome): void {}

  onDeadline(cx: Context): void {
    this.hasNewWork = false;
    for (const child of this.#children) {
      if (child.actor.deadline() <= cx.now) this.#enter(child, cx, (own) => child.actor.onDeadline(own));
    }
    for (const timer of this.timers.takeDue(cx.now)) this.#runtime.later(this, () => this.timers.fire(timer));
  }
  deadline(): Millis {
    let next = this.timers.deadline;
    for (const { actor } of this.#children) next = Math.min(next, actor.deadline());
    return next;
  }

  #dispatch(cx: Context, conn: ConnId, deliver: (actor: Actor, own: Context) => void): void {
    const child = this.#owners.get(conn);
    if (child !== undefined) this.#enter(child, cx, (own) => deliver(child.actor, own));
  }
  #enter(child: ChildActor, cx: Context, f: (own: Context) => void): void {
    this.hasNewWork = false;
    this.#runtime.touched(this);
    this.#runtime.as(this, () => f(child.with(cx)));
  }
}

/** The process whose code is running; undefined outside of simulations. */
export function running(): ProcessActor | undefined {
  return RUNNING.getStore() as ProcessActor | undefined;
}
